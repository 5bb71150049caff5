"""The applications of the recorded outages; independent of rmqtop.

Each QUEUE has a publisher of five numbered messages a second, and a worker; QUEUE.quorum is a quorum queue. The file
FOLDER/QUEUE.fault names the bug that they have now. Confirmed numbers go to QUEUE.sent, finished ones to QUEUE.done,
and the time of each broken connection to `cuts`.
"""

import contextlib
import itertools
import ssl
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path

import pika
from pika.adapters.blocking_connection import BlockingChannel

USAGE = "usage: outage_clients.py URL FOLDER QUEUE[.quorum]..."
EXCHANGE = "events"
LARGE = 1_000_000
PERSISTENT = pika.BasicProperties(delivery_mode=2)


def note(name: str, *words: object) -> None:
    with Path(sys.argv[2], name).open("a") as notes:
        print(*words, file=notes)


class Application:
    def __init__(self, name: str) -> None:
        self.queue, _, kind = name.partition(".")
        self.numbers = itertools.count()
        with pika.BlockingConnection(pika.URLParameters(sys.argv[1])) as connection:
            channel = connection.channel()
            channel.exchange_declare(EXCHANGE, "topic", durable=True)
            channel.queue_declare(self.queue, durable=True, arguments={"x-queue-type": kind or "classic"})
            channel.queue_bind(self.queue, EXCHANGE, self.queue)

    def fault(self) -> str:
        file = Path(sys.argv[2], f"{self.queue}.fault")
        return file.read_text().strip() if file.exists() else ""

    def publisher_fault(self) -> str:
        return self.fault() if self.fault() in ("tls", "burst", "enough") else ""

    def worker_fault(self) -> str:
        return "" if self.publisher_fault() else self.fault()

    def keep_running(self, work: Callable[[BlockingChannel, str], None], fault: Callable[[], str]) -> None:
        name = f"{self.queue}-{work.__name__}"
        while True:
            bug = fault()
            parameters = pika.URLParameters(sys.argv[1])
            parameters.heartbeat, parameters.client_properties = 10, {"connection_name": name}
            if bug == "tls":
                parameters.ssl_options = pika.SSLOptions(ssl.create_default_context())
            if bug == "mute" and work == self.worker:
                parameters.heartbeat = 0
            if work == self.intruder:
                parameters.credentials = pika.PlainCredentials("staging", "word")
            if bug == "vhost":
                parameters.virtual_host = "staging"
            if bug not in ("away", "enough"):
                with contextlib.suppress(Exception), pika.BlockingConnection(parameters) as connection:
                    try:
                        work(connection.channel(), bug)
                    except pika.exceptions.AMQPConnectionError:
                        note("cuts", time.time(), name)
            time.sleep(2)

    def publisher(self, channel: BlockingChannel, bug: str) -> None:
        channel.confirm_delivery()
        large = 20 if bug == "burst" else 0
        while self.publisher_fault() == bug:
            number = next(self.numbers)
            is_large = large > 0 or self.fault() == "hoard"
            large -= 1
            body = (b"%d" % number).ljust(LARGE if is_large else 0)
            channel.basic_publish(EXCHANGE, self.queue, body, PERSISTENT)
            note(f"{self.queue}.sent", number)
            channel.connection.sleep(0.2)

    def worker(self, channel: BlockingChannel, bug: str) -> None:
        if bug == "missing":
            channel.queue_declare(f"{self.queue}.retry", passive=True)
        if bug == "plugin":
            channel.exchange_declare("later", "x-delayed-message", arguments={"x-delayed-type": "direct"})
        if bug == "mute":
            note(f"{self.queue}.port", channel.connection._impl._transport._sock.getsockname()[1])
        channel.basic_qos(prefetch_count={"loop": 1, "hoard": 0}.get(bug, 20))
        for delivery, _, body in channel.consume(self.queue, inactivity_timeout=0.5):
            if self.worker_fault() != bug:
                return
            if delivery and bug == "loop":
                time.sleep(0.03)
                channel.basic_nack(delivery.delivery_tag)
            elif delivery and (bug == "retry" or (bug == "picky" and int(body) % 4 == 0)):
                channel.basic_reject(delivery.delivery_tag, requeue=False)
            elif delivery and bug != "hoard":
                note(f"{self.queue}.done", int(body))
                channel.basic_ack(delivery.delivery_tag)

    def intruder_fault(self) -> str:
        return "" if Path(sys.argv[2], f"{self.queue}.intruder").exists() else "away"

    def intruder(self, channel: BlockingChannel, _bug: str) -> None:
        """A worker of another environment, which takes messages and does nothing with them."""
        for _ in channel.consume(self.queue, auto_ack=True, inactivity_timeout=0.5):
            if self.intruder_fault():
                return


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(USAGE)
    for application in map(Application, sys.argv[3:]):
        for part in (
            (application.publisher, application.publisher_fault),
            (application.worker, application.worker_fault),
            (application.intruder, application.intruder_fault),
        ):
            threading.Thread(target=application.keep_running, args=part).start()
