"""AMQP clients for the tests of message flow, independent of rmqtop. Each runs until it is ended."""

import itertools
import sys
import time
from collections.abc import Callable

import pika
from pika.adapters.blocking_connection import BlockingChannel

USAGE = "usage: traffic.py ADDRESS:PORT faulty|growing|churning|pinning|stalling|consuming|healthy"
QUORUM = {"x-queue-type": "quorum"}
PERSISTENT = pika.BasicProperties(delivery_mode=2)


def connect(name: str) -> pika.BlockingConnection:
    host, port = sys.argv[1].split(":")
    properties = {"connection_name": name}
    return pika.BlockingConnection(pika.ConnectionParameters(host, int(port), heartbeat=0, client_properties=properties))


def dead_letters_to(queue: str) -> dict[str, str]:
    return {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}


def faulty(channel: BlockingChannel) -> None:
    """Publishes where nothing is bound, into a full queue, and into one whose dead letters have no target."""
    rejecting = {"x-overflow": "reject-publish"}
    held = {"x-dead-letter-strategy": "at-least-once", "x-message-ttl": 1}
    channel.exchange_declare("unbound", durable=True)
    channel.queue_declare("full", durable=True, arguments={"x-max-length": 10} | rejecting)
    channel.queue_declare("expiring", durable=True, arguments=QUORUM | rejecting | held | dead_letters_to("missing"))
    for _ in range(300):
        channel.basic_publish("", "expiring", b"0", PERSISTENT)
    leaker = connect("leaker")
    for _ in range(2047):
        leaker.channel()
    while True:
        channel.basic_publish("unbound", "orders", b"0")
        channel.basic_publish("", "full", b"0")
        channel.connection.sleep(0.1)


def growing(channel: BlockingChannel) -> None:
    channel.queue_declare("backlog", durable=True)
    while True:
        channel.basic_publish("", "backlog", b"0", pika.BasicProperties(timestamp=int(time.time())))
        channel.connection.sleep(0.2)


def churning(channel: BlockingChannel) -> None:
    channel.connection.close()
    while True:
        connect("churner").close()
        time.sleep(0.03)


def pinning(channel: BlockingChannel) -> None:
    """Holds one message while many others pass through its quorum queue."""
    channel.queue_declare("pinned", durable=True, arguments=QUORUM)
    channel.confirm_delivery()
    for number in range(200):
        channel.basic_publish("", "pinned", bytes(100_000), PERSISTENT)
        channel.basic_get("pinned", auto_ack=number > 0)
    print("ready", flush=True)
    channel.connection.sleep(3600)


def stalling(channel: BlockingChannel) -> None:
    """Takes one message, and never acknowledges it."""
    channel.basic_qos(prefetch_count=1)
    channel.basic_consume("perishable", lambda *_: None)
    channel.start_consuming()


def consuming(channel: BlockingChannel) -> None:
    """Keeps `orders` empty, and reconnects after a fault."""
    while True:
        try:
            if not channel.is_open:
                channel = connect("consuming").channel()
            channel.basic_consume("orders", lambda own, delivery, *_: own.basic_ack(delivery.delivery_tag))
            channel.start_consuming()
        except (pika.exceptions.AMQPError, pika.adapters.utils.connection_workflow.AMQPConnectorException):
            time.sleep(1)


def healthy(channel: BlockingChannel) -> None:
    """Work that is retried through delay queues, and requests with a reply queue each."""
    channel.queue_declare("work", durable=True, arguments=QUORUM)
    for name, delay in (("retry.5s", 5_000), ("retry.20m", 1_200_000)):
        channel.queue_declare(name, durable=True, arguments={"x-message-ttl": delay} | dead_letters_to("work"))
    channel.basic_consume("work", lambda own, delivery, *_: own.basic_ack(delivery.delivery_tag))
    for number in itertools.count():
        channel.basic_publish("", ("work", "work", "retry.5s", "retry.20m")[number % 4], b"0", PERSISTENT)
        if number % 40 == 0:
            with connect("caller") as caller:
                reply = caller.channel().queue_declare("", exclusive=True).method.queue
                channel.basic_publish("", reply, b"0")
        channel.connection.sleep(0.05)


def main() -> None:
    clients: list[Callable[[BlockingChannel], None]] = [faulty, growing, churning, pinning, stalling, consuming, healthy]
    chosen = [client for client in clients if [client.__name__] == sys.argv[2:]]
    if not chosen:
        sys.exit(USAGE)
    chosen[0](connect(sys.argv[2]).channel())


if __name__ == "__main__":
    main()
