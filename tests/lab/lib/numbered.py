"""An AMQP client for tests and measurements, independent of rmqtop: fills, watches and counts queues."""

import signal
import sys
import time
from itertools import islice

import pika
from pika.adapters.blocking_connection import BlockingChannel

USAGE = "usage: numbered.py ADDRESS[:PORT][/VHOST] fill|confirm|await|count|drain|list|first QUEUE MESSAGES"
SIZE = 1000
PATIENCE_SECONDS = 1800


def fill(channel: BlockingChannel, queue: str, messages: int) -> None:
    persistent = pika.BasicProperties(delivery_mode=2)
    for number in range(messages):
        channel.basic_publish("", queue, (b"%d" % number).ljust(SIZE), persistent)
    wait_for(channel, queue, messages)


def confirm(channel: BlockingChannel, queue: str, messages: int) -> None:
    """Publishes a few messages, and fails unless each is confirmed soon."""
    signal.alarm(20)
    channel.confirm_delivery()
    for number in range(messages):
        channel.basic_publish("", queue, b"%d" % number, pika.BasicProperties(delivery_mode=2), mandatory=True)


def first(channel: BlockingChannel, queue: str, messages: int) -> None:
    """Prints the first numbers of a queue or stream, whatever the broker's statistics say."""
    signal.alarm(20)
    channel.basic_qos(prefetch_count=messages)
    try:
        deliveries = channel.consume(queue, arguments={"x-stream-offset": "first"})
        print(*(int(next(deliveries)[2]) for _ in range(messages)), sep="\n")
    except pika.exceptions.ChannelClosedByBroker:
        # Only a stream takes an offset.
        show(channel.connection.channel(), queue, messages)


def ready(channel: BlockingChannel, queue: str) -> int:
    return int(channel.queue_declare(queue, passive=True).method.message_count)


def wait_for(channel: BlockingChannel, queue: str, messages: int) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while (found := ready(channel, queue)) < messages:
        if time.monotonic() > deadline:
            sys.exit(f"{queue} has {found} of {messages} messages")
        time.sleep(0.02)


def count(channel: BlockingChannel, queue: str, messages: int) -> None:
    """Empties the queue, and fails unless it held every number once."""
    found = ready(channel, queue)
    numbers: list[int] = []
    for delivery, _, body in channel.consume(queue, auto_ack=True, inactivity_timeout=60):
        if delivery is not None:
            numbers.append(int(body))
        if delivery is None or len(numbers) == found:
            break
    if sorted(numbers) != list(range(messages)):
        sys.exit(f"{queue} held {len(numbers)} messages, {len(set(numbers))} distinct, of {messages}")


def drain(channel: BlockingChannel, queue: str, _messages: int) -> None:
    """Empties the queue, and prints the numbers in their order."""
    found = ready(channel, queue)
    for _, _, body in islice(channel.consume(queue, auto_ack=True, inactivity_timeout=60), found):
        print(int(body))


def show(channel: BlockingChannel, queue: str, most: int) -> None:
    """Prints the numbers in their order. They return to the queue when the connection closes."""
    found = min(ready(channel, queue), most)
    if found == 0:
        return
    # Without a limit, a quorum queue delivers only 2000.
    channel.basic_qos(prefetch_count=found)
    for seen, (delivery, _, body) in enumerate(channel.consume(queue, inactivity_timeout=60), 1):
        if delivery is None:
            sys.exit(f"{queue} gave {seen - 1} of {found} messages")
        print(int(body))
        if seen == found:
            return


def main() -> None:
    verbs = {"fill": fill, "await": wait_for, "count": count, "drain": drain, "list": show, "confirm": confirm, "first": first}
    if len(sys.argv) != 5 or sys.argv[2] not in verbs:
        sys.exit(USAGE)
    address, verb, queue, messages = sys.argv[1:]
    address, _, vhost = address.partition("/")
    host, _, port = address.partition(":")
    with pika.BlockingConnection(pika.ConnectionParameters(host, int(port or 5672), vhost or "/", heartbeat=0)) as connection:
        verbs[verb](connection.channel(), queue, int(messages))
        if verb == "await":
            # In microseconds, and before the connection is closed, which is not part of the wait.
            print(time.time_ns() // 1000)


if __name__ == "__main__":
    main()
