"""Clients with habits that a migration or an export must notice or keep. Each declares what it needs."""

import gzip
import sys
from decimal import Decimal
from itertools import islice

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


def order(number: int, count: int, state: str) -> tuple[bytes, pika.BasicProperties]:
    """Three are in that state; every hundredth of the others is compressed."""
    is_bad = number in (1, count // 2, count - 1)
    body = b'{"id":%d,"state":"%s"}' % (number, state.encode() if is_bad else b"fine")
    headers = {"n": number, "big": 2**60 + 1, "raw": b"\xff", "sum": Decimal("1.5"), "none": None}
    properties = pika.BasicProperties(delivery_mode=2, message_id=f"m-{number}", headers=headers)
    return gzip.compress(body, mtime=0) if number % 100 == 7 else body, properties


def orders(channel: BlockingChannel, queue: str, count: str) -> None:
    channel.queue_bind(queue, "amq.topic", f"{queue}.#")
    for number in range(int(count)):
        channel.basic_publish("amq.topic", f"{queue}.new", *order(number, int(count), "poison"))
    while channel.queue_declare(queue, passive=True).method.message_count < int(count):
        channel.connection.sleep(0.1)


def ready_count(channel: BlockingChannel, queue: str, queue_type: str) -> None:
    """Prints the queue's first answer. For a quorum leader that takes over 250 ms, the broker answers with zeros."""
    for _ in range(20 if queue_type == "quorum" else 1):
        found = channel.queue_declare(queue, passive=True).method
        if found.message_count or found.consumer_count:
            break
    print(found.message_count)


def mended(channel: BlockingChannel, queue: str, count: str) -> None:
    """Empties the queue, and fails unless it has every order byte for byte, the three mended. Prints how many
    came twice, and whether the others were in their order."""
    ready, numbers = channel.queue_declare(queue, passive=True).method.message_count, []
    for delivery, properties, body in islice(channel.consume(queue, auto_ack=True, inactivity_timeout=60), ready):
        numbers.append(properties.headers["n"])
        for counter in ("x-delivery-count", "x-acquired-count"):
            properties.headers.pop(counter, None)
        due, sent = order(numbers[-1], int(count), "mended")
        assert (delivery.exchange, delivery.routing_key) == ("amq.topic", f"{queue}.new"), delivery
        assert (body, vars(properties)) == (due, vars(sent)), (body, properties)
    assert set(numbers) == set(range(int(count))), f"{len(set(numbers))} of {count}"
    others = [it for it in dict.fromkeys(numbers) if it not in (1, int(count) // 2, int(count) - 1)]
    print(len(numbers) - int(count), "twice,", "in order" if others == sorted(others) else "reordered")


if __name__ == "__main__":
    with pika.BlockingConnection(pika.ConnectionParameters(sys.argv[1])) as connection:
        commands = (habits, shop, reject, oversized, many, redeclare, verify, orders, ready_count, mended)
        {it.__name__: it for it in commands}[sys.argv[2]](connection.channel(), *sys.argv[3:])
