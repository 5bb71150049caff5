"""Deletes an exchange behind a hash exchange, again and again, under a publisher. The hash exchange also feeds a queue,
so every confirmed message must arrive. tests/e2e/cases/forecast.sh runs it."""

import argparse
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from broker import Broker, SetupError
from product import OPERATOR, Product

QUEUES = ("direct", "indirect")
EVERYTHING = {"configure": ".*", "write": ".*", "read": ".*"}


@dataclass(frozen=True)
class Count:
    confirmed: int
    arrived: int


def declare_site(broker: Broker, vhost: str) -> None:
    broker.api("PUT", f"vhosts/{vhost}")
    broker.api("PUT", f"permissions/{vhost}/{OPERATOR}", EVERYTHING)
    broker.api("PUT", f"exchanges/{vhost}/hash", {"type": "x-consistent-hash", "durable": True})
    for queue in QUEUES:
        broker.api("PUT", f"queues/{vhost}/{queue}", {"durable": True})
    broker.api("POST", f"bindings/{vhost}/e/hash/q/direct", {"routing_key": "1"})


def declare_inner(broker: Broker, vhost: str) -> None:
    broker.api("PUT", f"exchanges/{vhost}/inner", {"type": "fanout", "durable": True})
    broker.api("POST", f"bindings/{vhost}/e/inner/q/indirect", {})
    broker.api("POST", f"bindings/{vhost}/e/hash/e/inner", {"routing_key": "9"})


def publish(broker: Broker, vhost: str, done: threading.Event, pause: float) -> Count:
    with broker.connect(vhost) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        confirmed = 0
        while not done.wait(pause):
            channel.basic_publish("hash", str(confirmed), b"")
            confirmed += 1
        return Count(confirmed, sum(channel.queue_declare(queue, passive=True).method.message_count for queue in QUEUES))


def delete_repeatedly(broker: Broker, vhost: str, options: argparse.Namespace) -> Count:
    declare_site(broker, vhost)
    done = threading.Event()
    with ThreadPoolExecutor(1) as pool, tempfile.TemporaryDirectory() as folder:
        product = Product(options.binary, broker, Path(folder))
        publisher = pool.submit(publish, broker, vhost, done, 1 / options.rate)
        try:
            for _ in range(options.deletions // options.workers):
                declare_inner(broker, vhost)
                if options.by_hand:
                    broker.api("DELETE", f"exchanges/{vhost}/inner")
                elif (ended := product.run(["exchange-delete", "inner", "--vhost", vhost])).code != 0:
                    raise SetupError(ended.text)
        finally:
            done.set()
    count = publisher.result()
    broker.api("DELETE", f"vhosts/{vhost}")
    return count


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("address")
    parser.add_argument("--deletions", type=int, default=200)
    parser.add_argument("--workers", type=int, default=2)
    parser.add_argument("--rate", type=int, default=500, help="messages a second of each worker, at most")
    parser.add_argument("--by-hand", action="store_true", help="for comparison, delete with one request to the API")
    options = parser.parse_args()
    broker = Broker(options.address)
    with ThreadPoolExecutor(options.workers) as pool:
        counts = list(pool.map(lambda number: delete_repeatedly(broker, f"hash{number}", options), range(options.workers)))
    confirmed = sum(count.confirmed for count in counts)
    lost = confirmed - sum(count.arrived for count in counts)
    print(f"{options.deletions} deletions lost {lost} of {confirmed} confirmed messages")
    return int(lost != 0 or confirmed == 0)


if __name__ == "__main__":
    sys.exit(main())
