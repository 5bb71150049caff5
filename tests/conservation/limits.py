"""Random limits of queues, and the arguments and policies that they come from."""

from dataclasses import dataclass
from enum import Enum, auto
from random import Random

from messages import DEAD_KEY, HOUR, Shape
from vhost import Settings, Vhost

# An operator policy can set these. Where several places set one, the lowest value counts.
NUMERIC = ("max-length", "max-length-bytes", "message-ttl", "expires", "delivery-limit")
# Some queues count a message's properties as part of its size.
OVERHEAD = 1000
MINUTE = 60_000


class Room(Enum):
    ENOUGH = auto()
    # Too close to tell without knowing how this release counts.
    DOUBTFUL = auto()
    TOO_LITTLE = auto()


@dataclass(frozen=True)
class Limits:
    settings: Settings
    room: Room

    @property
    def drops(self) -> bool:
        return bool(self.settings.get("overflow", "drop-head") == "drop-head")


def queue_type(random: Random) -> str:
    return random.choice(["classic", "classic", "quorum"])


def ample_bytes(shapes: list[Shape]) -> int:
    return 2 * sum(it.size + OVERHEAD for it in shapes)


def overflow(random: Random, kind: str) -> Settings:
    modes = ["drop-head", "reject-publish"] + ["reject-publish-dlx"] * (kind == "classic")
    return {"overflow": random.choice(modes)} if random.random() < 0.5 else {}


def roomy(random: Random, kind: str, shapes: list[Shape]) -> Limits:
    """Limits under which a queue can hold all of `shapes` for as long as anybody needs."""
    choices = {
        "max-length": len(shapes) + random.choice([0, 1, 1000]),
        "max-length-bytes": ample_bytes(shapes),
        "message-ttl": random.choice([10 * MINUTE, 24 * HOUR]),
        "expires": random.choice([10 * MINUTE, 24 * HOUR]),
    }
    settings = {key: value for key, value in choices.items() if random.random() < 0.3}
    return Limits(settings | overflow(random, kind), Room.ENOUGH)


def tight(random: Random, kind: str, has: list[Shape], coming: list[Shape], count: int) -> Limits:
    """A limit that admits `has`, or any one message, but hardly `count` of `coming` on top."""
    least = sum(it.size for it in has) + sum(sorted(it.size for it in coming)[:count])
    floor = max(sum(it.size + OVERHEAD for it in has), *(it.size + OVERHEAD for it in coming))
    if random.random() < 0.5:
        most = random.randint(max(1, len(has)), max(1, len(has) + count - 1))
        room = Room.TOO_LITTLE if most < len(has) + count else Room.ENOUGH
        return Limits({"max-length": most} | overflow(random, kind), room)
    most = max(floor, random.choice([least // 2, least - 1, least, least + 50]))
    room = Room.TOO_LITTLE if most < least else Room.DOUBTFUL
    return Limits({"max-length-bytes": most} | overflow(random, kind), room)


def dead_letter_route(random: Random, vhost: Vhost, queue: str) -> Settings:
    """Declares `queue`, and returns the settings by which dead letters reach it."""
    vhost.queue(queue, queue_type(random))
    if queue == DEAD_KEY and random.random() < 0.3:
        return {"dead-letter-exchange": "", "dead-letter-routing-key": DEAD_KEY}
    exchange = f"to-{queue}"
    if random.random() < 0.5:
        vhost.exchange(exchange, "fanout")
        vhost.bind(queue, exchange)
        return {"dead-letter-exchange": exchange}
    vhost.exchange(exchange, "direct")
    vhost.bind(queue, exchange, DEAD_KEY)
    return {"dead-letter-exchange": exchange, "dead-letter-routing-key": DEAD_KEY}


def declare(random: Random, vhost: Vhost, name: str, kind: str, settings: Settings) -> None:
    """Declares a queue whose effective settings are `settings`, spread over all places."""
    places: dict[str, Settings] = {"arguments": {}, "policies": {}, "operator-policies": {}}
    # A broker takes the dead letter exchange and its key from one place.
    of_route = random.choice(["arguments", "policies"])
    for key, value in settings.items():
        if key in NUMERIC:
            place, other = random.sample(list(places), 2)
            if random.random() < 0.3:
                places[other][key] = 2 * value + 1000
        elif key.startswith("dead-letter-"):
            place = of_route
        else:
            place = random.choice(["arguments", "policies"])
        places[place][key] = value
    for place in ("policies", "operator-policies"):
        if places[place]:
            pattern = random.choice([f"^{name}$", f"^(?={name}$)"])
            vhost.policy(f"of-{name}", pattern, places[place], 1, place)
    vhost.queue(name, kind, places["arguments"])
