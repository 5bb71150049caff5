"""The clients that are connected while a runbook disrupts the cluster."""

import itertools
import threading
from collections import defaultdict
from collections.abc import Callable
from contextlib import suppress
from typing import Any

import pika
from broker import wait_until
from pika.exceptions import AMQPError, NackError

USER = "app"
PERSISTENT = pika.BasicProperties(delivery_mode=2)
Endpoint = tuple[str, int]


def connect(endpoint: Endpoint, vhost: str) -> pika.BlockingConnection:
    return pika.BlockingConnection(pika.ConnectionParameters(
        *endpoint, vhost, pika.PlainCredentials(USER, USER), heartbeat=60, socket_timeout=30, stack_timeout=30))


def knows(connection: pika.BlockingConnection, queue: str) -> bool:
    """With Khepri, a member may learn of a new queue a moment after the one that declared it."""
    with suppress(pika.exceptions.ChannelClosedByBroker), connection.channel() as channel:
        return bool(channel.queue_declare(queue, passive=True))
    return False


class Application(threading.Thread):
    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.stopping = threading.Event()

    def stop(self) -> None:
        self.stopping.set()
        self.join(30)


class StalledConsumers(Application):
    """One connection whose consumers acknowledge nothing. They do not return after a disconnect."""

    def __init__(self, endpoint: Endpoint, vhost: str) -> None:
        super().__init__()
        self.vhost = vhost
        # Where it connects again, for a runbook that waits for that.
        self.fallback: Endpoint | None = None
        self.connection = connect(endpoint, vhost)
        self.channel = self.connection.channel()
        self.held: dict[str, set[bytes]] = defaultdict(set)

    def consume(self, queue: str, prefetch: int) -> None:
        wait_until("the consumer's member knows the queue", lambda: knows(self.connection, queue))
        self.channel.basic_qos(prefetch_count=prefetch)
        self.channel.basic_consume(queue, lambda *delivery: self.held[queue].add(delivery[-1]))

    def run(self) -> None:
        try:
            while not self.stopping.is_set():
                self.connection.process_data_events(0.5)
            # Only a connection that still answers still holds its messages.
            self.connection.channel()
            self.connection.close()
        except (AMQPError, OSError):
            self.held.clear()
            if self.fallback and not self.stopping.is_set():
                self.connection = connect(self.fallback, self.vhost)
                self.run()


class BusyClient(Application):
    """Publishes with confirms, consumes, keeps a reply queue, and reconnects, like an ordinary service."""

    def __init__(self, endpoints: list[Endpoint], vhost: str, queue: str) -> None:
        super().__init__()
        self.endpoints, self.vhost, self.queue = endpoints, vhost, queue
        self.numbers = itertools.count()
        self.confirmed: set[bytes] = set()
        self.received: set[bytes] = set()

    def receive(self, channel: Any, method: Any, _: Any, body: bytes) -> None:
        self.received.add(body)
        channel.basic_ack(method.delivery_tag)

    def serve(self, connection: pika.BlockingConnection) -> None:
        channel = connection.channel()
        channel.confirm_delivery()
        replies = channel.queue_declare("", exclusive=True).method.queue
        channel.basic_consume(replies, lambda *_: None, auto_ack=True)
        channel.basic_consume(self.queue, self.receive)
        while not self.stopping.is_set():
            body = str(next(self.numbers)).encode()
            with suppress(NackError):
                channel.basic_publish("amq.direct", self.queue, body, PERSISTENT)
                self.confirmed.add(body)
            connection.sleep(0.2)

    def run(self) -> None:
        for endpoint in itertools.cycle(self.endpoints):
            with suppress(Exception), connect(endpoint, self.vhost) as connection:
                self.serve(connection)
            if self.stopping.wait(0.5):
                return


class Auditor:
    """Takes every message that queues still have."""

    def __init__(self, connection: pika.BlockingConnection) -> None:
        self.connection = connection
        self.found: dict[str, set[bytes]] = defaultdict(set)

    def empty(self, queue: str) -> None:
        def take(channel: Any, method: Any, _: Any, body: bytes) -> None:
            self.found[queue].add(body)
            channel.basic_ack(method.delivery_tag)

        try:
            self.connection.channel().basic_consume(queue, take)
        except pika.exceptions.ChannelClosedByBroker as error:
            if error.reply_code != 404:
                raise

    def collect(self, quiet_seconds: int, is_complete: Callable[[], bool] = lambda: False) -> None:
        """Returns when nothing has arrived for a while."""
        quiet = 0
        while quiet < quiet_seconds and not is_complete():
            before = sum(map(len, self.found.values()))
            self.connection.sleep(1)
            quiet = quiet + 1 if before == sum(map(len, self.found.values())) else 0
