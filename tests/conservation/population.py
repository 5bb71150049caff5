"""Generated queues on three members, with their consumers, and links that have a backlog."""

import random
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote

import pika
from applications import PERSISTENT, USER, BusyClient, Endpoint, StalledConsumers, knows
from broker import CLIENT, Broker, SetupError, wait_until
from product import OPERATOR

# No disruption may cost these a persistent message, or be refused because of them.
ORDINARY = ["plain", "quorum", "roomy", "long-expiry", "unused-auto-delete", "transient"]
FRAGILE = ["auto-delete", "over-limit", "full", "auto-delete", "short-expiry", "over-bytes",
           "full-dead-lettering", "over-limit-dead-lettering", "last-delivery"]
LIMIT = 10
BODY_BYTES = 50
DEAD = "dead"


@dataclass
class Situation:
    """A queue, or a link with the queue that it feeds."""
    name: str
    shape: str
    description: str = ""
    persistent: set[bytes] = field(default_factory=set)


def arguments_of(shape: str, kind: str) -> dict[str, Any]:
    arguments: dict[str, Any] = {"x-queue-type": kind} | {
        "roomy": {"x-max-length": 1000},
        "long-expiry": {"x-expires": 3_600_000},
        "last-delivery": {"x-delivery-limit": 0},
    }.get(shape, {})
    if shape.startswith("full"):
        arguments["x-max-length"] = LIMIT
    if shape.startswith("over"):
        arguments["x-overflow"] = "reject-publish"
    if shape.endswith("dead-lettering"):
        arguments |= {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": DEAD}
    return arguments


class Population:
    def __init__(self, members: list[Broker], vip: Endpoint, vhost: str, chance: random.Random) -> None:
        self.members, self.vip, self.vhost, self.chance = members, vip, vhost, chance
        self.api = members[0].api
        self.api("PUT", f"users/{USER}", {"password": USER, "tags": ""})
        self.api("PUT", f"vhosts/{vhost}", {})
        for user in (CLIENT, OPERATOR, USER):
            self.api("PUT", f"permissions/{vhost}/{user}", dict.fromkeys(["configure", "write", "read"], ".*"))
        for member in members:
            wait_until("the member knows the permissions", lambda it=member: any(
                (row["vhost"], row["user"]) == (vhost, USER) for row in it.api("GET", "permissions")))
        self.channels = [it.connect(vhost).channel() for it in members]
        for channel in self.channels:
            channel.confirm_delivery()
        self.direct = [(it.address, 5672) for it in members]
        # HAProxy gives each member one of the three connections at the VIP.
        self.stalled = [StalledConsumers(it, vhost) for it in self.direct + [vip] * 3]
        self.busy: list[BusyClient] = []
        self.situations: list[Situation] = []
        self.channels[0].queue_declare(DEAD, durable=True)

    def policy(self, name: str, pattern: str, definition: dict[str, Any], member: int = 0) -> None:
        self.members[member].api("PUT", f"policies/{self.vhost}/{name}", {"pattern": pattern, "definition": definition})

    def publish(self, situation: Situation, exchange: str, count: int, member: int = 0) -> None:
        is_transient = situation.shape == "transient"
        for number in range(count):
            body = f"{situation.name} {number}".ljust(BODY_BYTES).encode()
            self.channels[member].basic_publish(
                exchange, situation.name, body, pika.BasicProperties() if is_transient else PERSISTENT)
            if not is_transient:
                situation.persistent.add(body)
        self.situations.append(situation)

    def add_queue(self, shape: str, homes: list[int]) -> None:
        chance = self.chance
        name = f"{shape}.{len(self.situations)}"
        may_replicate = shape in ("full", "roomy", "long-expiry", "over-limit") and chance.random() < 0.3
        kind = "quorum" if may_replicate or shape in ("quorum", "last-delivery") else "classic"
        home, prefetch = chance.choice(homes), chance.randint(1, 4)
        needs_consumer = shape in ("auto-delete", "short-expiry", "last-delivery", "transient") or "full" in shape
        number = 0 if shape == "unused-auto-delete" else chance.choice([1, 1, 1, 2] if needs_consumer else [0, 1])
        # Most rounds disrupt the third member.
        consumers = chance.choices(range(len(self.stalled)), [1, 1, 3, 1, 1, 1], k=number)
        self.channels[home].queue_declare(name, durable=True, arguments=arguments_of(shape, kind),
                                          auto_delete=shape.endswith("auto-delete") or shape == "transient")
        for consumer in consumers:
            self.stalled[consumer].consume(name, prefetch)
        count = LIMIT + prefetch * number if "full" in shape else chance.randint(LIMIT + 5, LIMIT + 12)
        description = f"{kind} on node{home + 1}, consumers {consumers} with prefetch {prefetch}"
        self.publish(Situation(name, shape, description), "", count, home)

    def add_link(self, shape: str, is_stuck: bool) -> None:
        """Its destination rejects everything, so the messages wait in the link's own queue."""
        channel, uri, member = self.channels[2], f"amqp:///{self.vhost}", self.members[2]
        self.channels[0].queue_declare(shape, durable=True, arguments={"x-overflow": "reject-publish"})
        wait_until("the link's member knows the queue", lambda: knows(channel.connection, shape))
        channel.exchange_declare(f"to-{shape}", "fanout", durable=True)
        if is_stuck:
            self.policy("closed", "^(shovel|federation)$", {"max-length": 0})
        if shape == "shovel":
            member.api("PUT", f"parameters/shovel/{self.vhost}/relay", {"value": {
                "src-uri": uri, "src-exchange": "to-shovel", "src-exchange-key": "#", "src-prefetch-count": 1,
                "dest-uri": uri, "dest-queue": shape}})
        else:
            channel.exchange_declare("federated", "fanout", durable=True)
            channel.queue_bind(shape, "federated")
            member.api("PUT", f"parameters/federation-upstream/{self.vhost}/origin", {"value": {
                "uri": uri, "exchange": "to-federation", "prefetch-count": 1}})
            self.policy("federate", "^federated$", {"federation-upstream": "origin"}, member=2)
        wait_until("the link is bound", lambda: self.api("GET", f"exchanges/{self.vhost}/to-{shape}/bindings/source"))
        self.publish(Situation(shape, shape if is_stuck else "plain"), f"to-{shape}", 20, member=2)

    def add_traffic(self, kind: str, home: int) -> None:
        name = f"busy-{kind}"
        self.channels[home].queue_declare(name, durable=True, arguments={"x-queue-type": kind})
        self.channels[home].queue_bind(name, "amq.direct", name)
        self.busy.append(BusyClient(self.direct, self.vhost, name))

    def start(self) -> None:
        self.policy("limit", "^over-limit", {"max-length": LIMIT})
        self.policy("bytes", "^over-bytes", {"max-length-bytes": LIMIT * BODY_BYTES})
        self.policy("expiry", "^short-expiry", {"expires": 1000})
        for channel in self.channels:
            channel.connection.close()
        for application in self.stalled + self.busy:
            application.start()
        transient = {it.name for it in self.situations if it.shape == "transient"}
        wait_until("the statistics tell transient messages", lambda: transient <= {
            row["name"] for row in self.api("GET", f"queues/{self.vhost}?columns=name,messages")
            if row.get("messages")}, pause=0.5)

    def stop(self) -> None:
        for application in self.stalled + self.busy:
            application.stopping.set()
        for application in self.stalled + self.busy:
            application.stop()

    def close_orphans(self) -> int:
        """A client that was cut off with the VIP holds its unacknowledged messages until its heartbeats time out."""
        names = [it["name"] for it in self.api("GET", f"vhosts/{self.vhost}/connections") if it["user"] == USER]
        for name in names:
            with suppress(SetupError):
                self.api("DELETE", f"connections/{quote(name, safe='')}")
        return len(names)
