"""Clients with habits that a migration must notice or keep. Each declares what it needs."""

import sys
from decimal import Decimal

import pika
from pika.adapters.blocking_connection import BlockingChannel

PERSISTENT = pika.BasicProperties(delivery_mode=2)


def habits(channel: BlockingChannel) -> None:
    """Stays connected."""
    for name in ("plain", "sole", "shared", "idle"):
        channel.queue_declare(name, durable=True)
    channel.queue_declare("polled", durable=True, arguments={"x-single-active-consumer": True})
    channel.basic_get("polled")
    channel.basic_consume("plain", print)
    channel.basic_consume("sole", print, exclusive=True)
    other = channel.connection.channel()
    other.basic_qos(prefetch_count=5, global_qos=True)
    other.basic_consume("shared", print)
    channel.start_consuming()


def shop(channel: BlockingChannel) -> None:
    """Two queues get the key `orders`, which is the only one that their dead letters can have."""
    channel.confirm_delivery()
    for name in ("shop", "letters"):
        channel.exchange_declare(name, "direct", durable=True)
    for name in ("orders", "billing", "spare"):
        channel.queue_declare(name, durable=True, arguments={"x-dead-letter-exchange": "letters", "x-max-length": 500})
    for name in ("dead", "typed"):
        channel.queue_declare(name, durable=True)
    for queue, exchange in (("orders", "shop"), ("billing", "shop"), ("dead", "letters")):
        channel.queue_bind(queue, exchange, "orders")
    channel.queue_bind("typed", "amq.headers", "", {"x-match": "any", "k": None, "raw": b"\xff", "sum": Decimal("1.5")})
    for number in range(20):
        channel.basic_publish("shop", "orders", b"%d" % number, PERSISTENT)


def reject(channel: BlockingChannel, queue: str) -> None:
    while delivery := channel.basic_get(queue)[0]:
        channel.basic_reject(delivery.delivery_tag, requeue=False)


def oversized(channel: BlockingChannel) -> None:
    channel.confirm_delivery()
    channel.queue_declare("mixed", durable=True)
    for number in range(30):
        channel.basic_publish("", "mixed", (b"%d" % number).ljust(2 << 20 if number == 10 else 100), PERSISTENT)


def many(channel: BlockingChannel, count: str) -> None:
    """Every tenth has twenty messages."""
    for number in range(int(count)):
        channel.queue_declare(f"q{number}", durable=True)
        channel.queue_bind(f"q{number}", "amq.direct", f"k{number}")
        for message in range(0 if number % 10 else 20):
            channel.basic_publish("amq.direct", f"k{number}", (b"%d" % message).ljust(1000), PERSISTENT)
    channel.queue_declare("q0", passive=True)


def redeclare(channel: BlockingChannel, count: str) -> None:
    """The floor of a migration: it keeps no message."""
    for number in range(int(count)):
        channel.queue_delete(f"q{number}")
        channel.queue_declare(f"q{number}", durable=True, arguments={"x-queue-type": "quorum"})
        channel.queue_bind(f"q{number}", "amq.direct", f"k{number}")


def verify(channel: BlockingChannel, count: str) -> None:
    """Fails unless each of `many` has its binding, and its messages in their order. A kill may repeat some."""
    channel.confirm_delivery()
    for number in range(int(count)):
        channel.basic_publish("amq.direct", f"k{number}", b"20", PERSISTENT, mandatory=True)
        bodies = []
        while (got := channel.basic_get(f"q{number}", auto_ack=True))[0]:
            bodies.append(int(got[2]))
        assert list(dict.fromkeys(bodies)) == list(range(20 if number % 10 else 0, 21)), (number, bodies)


if __name__ == "__main__":
    with pika.BlockingConnection(pika.ConnectionParameters(sys.argv[1])) as connection:
        commands = (habits, shop, reject, oversized, many, redeclare, verify)
        {it.__name__: it for it in commands}[sys.argv[2]](connection.channel(), *sys.argv[3:])
