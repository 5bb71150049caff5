"""The filter rules of docs/messages.md in Python, as a check on filters.py. It follows the manual, and shares no
method with rmqtop: Python's own JSON, fractions, dates and expressions do the work.

A verdict is True, False, or None for a message that cannot be judged.
"""

import gzip
import json
import operator
import re
import zlib
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from datetime import UTC, datetime
from decimal import Decimal
from fractions import Fraction
from typing import Any

Verdict = bool | None
MOST_DECODED = 4 << 20
TEXT_PROPERTIES = ("message-id", "correlation-id", "reply-to", "type", "user-id", "app-id", "cluster-id",
                   "content-type", "content-encoding", "expiration")
FIELDS = ("any", "body", "header", "key", "exchange", "reason", "died", "priority", "delivery-mode", "size",
          "timestamp", "age", *TEXT_PROPERTIES)
ORDERS = {"<=": operator.le, ">=": operator.ge, "<": operator.lt, ">": operator.gt}
UNITS = {"k": 1000, "KiB": 1024, "M": 1000_000}
SECONDS = {"s": 1, "m": 60, "h": 3600, "d": 86400}
YEAR_5000 = 10 ** 11
JSON_TOKEN = re.compile(r'"(?:[^"\\]|\\.)*"|[{}\[\]:,]|[^\s{}\[\]:,"]+')


class Pairs(list[tuple[str, Any]]):
    """A table or a JSON object, which may have a name twice."""


@dataclass
class Sent:
    """Text is `str`, and `bytes` only if it is not UTF-8. Every number is a `Decimal`."""

    exchange: str
    key: str | bytes
    body: bytes
    properties: dict[str, Any]
    headers: Pairs = field(default_factory=Pairs)
    # The reason and the queue.
    death: tuple[str, str] | None = None


def some(verdicts: Iterable[Verdict]) -> Verdict:
    seen = set(verdicts)
    return True if True in seen else None if None in seen else False


def as_number(text: str) -> Fraction | None:
    return Fraction(text) if re.fullmatch(r"[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?", text) else None


def as_date(text: str) -> Fraction | None:
    if not re.match(r"\d{4}-\d\d-\d\d", text):
        return None
    moment = datetime.fromisoformat(text)
    return Fraction(moment.replace(tzinfo=moment.tzinfo or UTC).timestamp())


def as_json(text: str) -> Any:
    """None unless it is an object, an array or a string."""
    try:
        value = json.loads(text, object_pairs_hook=Pairs, parse_int=Decimal, parse_float=Decimal)
    except ValueError:
        return None
    return value if isinstance(value, list | str) else None


def spelled(value: Any) -> str:
    if isinstance(value, bytes):
        return value.decode(errors="replace")
    return str(value) if isinstance(value, str | Decimal) else json.dumps(value)


def dumped(value: Any) -> str:
    if isinstance(value, Pairs):
        return "{" + ",".join(f"{json.dumps(name)}:{dumped(it)}" for name, it in value) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(dumped, value)) + "]"
    return json.dumps(spelled(value)) if isinstance(value, str | bytes) else spelled(value)


def leaves(value: Any) -> Iterator[Any]:
    if not isinstance(value, list):
        yield value
        return
    for item in value:
        yield from leaves(item[1] if isinstance(value, Pairs) else item)


def decoded_token(token: str) -> str:
    return f'"{json.loads(token)}"' if token.startswith('"') else token


def json_has(text: str, wanted: str) -> bool:
    """Follows the wanted text through the decoded tokens, from every start; between tokens it may have blanks."""
    tokens = [decoded_token(it).lower() for it in JSON_TOKEN.findall(text)]
    letters = [(letter, at == 0) for token in tokens for at, letter in enumerate(token)]
    unescaped = re.sub(r'(\\u[0-9a-fA-F]{4}|\\["\\/bfnrt])+', lambda it: json.loads(f'"{it[0]}"'), wanted)

    def follows(rest: str, start: int) -> bool:
        for at in range(start, len(letters)):
            letter, begins_token = letters[at]
            rest = rest.lstrip() if begins_token and at > start else rest
            if not rest.startswith(letter):
                break
            rest = rest[1:]
        return not rest

    return any(follows(it.lower(), start) for it in {wanted, unescaped} for start in range(len(letters)))


def content(message: Sent) -> tuple[str, str]:
    """The kind of body, which is text, binary, cut or undecodable, and what can be read of it."""
    body, encoding = message.body, message.properties.get("content-encoding", "").lower()
    if encoding in ("br", "utf-16"):
        return "undecodable", ""
    try:
        if body.startswith(b"\x1f\x8b") or "gzip" in encoding:
            body = gzip.decompress(body)
        elif encoding == "deflate":
            body = zlib.decompress(body, 15 if body.startswith(b"x") else -15)
    except (OSError, EOFError, zlib.error):
        return "undecodable", ""
    if body is not message.body and len(body) > MOST_DECODED:
        return "cut", body[:MOST_DECODED].decode(errors="replace")
    text = body.decode(errors="replace")
    return "text" if text.encode() == body and "\0" not in text else "binary", text


def follow(value: Any, path: list[str], test: Callable[[Any], Verdict]) -> list[Verdict]:
    """One verdict, or none if the path leads nowhere."""
    if not path:
        return [test(value)]
    if isinstance(value, Pairs):
        def found(spell: Callable[[str], str]) -> set[Verdict]:
            return {verdict for name, inner in value for length in range(1, len(path) + 1)
                    if spell(name) == spell(".".join(path[:length]))
                    for verdict in follow(inner, path[length:], test)}
        exact = found(str)
        return list(exact) if len(exact) == 1 else [None] if found(str.lower) else []
    if isinstance(value, list):
        if path[0].isdigit():
            return [it for item in value[int(path[0]):][:1] for it in follow(item, path[1:], test)]
        verdicts = [it for item in value for it in follow(item, path, test)]
        return [some(verdicts)] if verdicts else []
    return [None] if isinstance(value, bytes) or spelled(value).startswith(("{", "[")) else []


class Filter:
    """Reads only filters that the manual allows."""

    def __init__(self, typed: str, now: float) -> None:
        self.now = now
        names = "|".join(FIELDS)
        parts = re.fullmatch(rf"(!?)(?:((?:body|header)\.[^:]+|{names}):)?(!?)(.*)", typed)
        assert parts
        self.is_negated = bool(parts[1] or parts[3])
        self.field, *self.path = re.sub(r"\[(\d+)]", r".\1", parts[2] or "any").split(".")
        self.is_search = self.field in ("any", "body", "header") and not self.path
        operators = ("=", "~", "-f ") + (() if self.is_search else tuple(ORDERS))
        self.operator = next((it for it in operators if parts[4].startswith(it)), "")
        self.typed = parts[4][len(self.operator):]
        unquoted = as_json(self.typed)
        is_quoted = isinstance(unquoted, str) and (self.operator == "=" or not self.is_search)
        self.value = unquoted if is_quoted else self.typed
        if self.field == "delivery-mode":
            self.value = {"transient": "1", "persistent": "2"}.get(self.value, self.value)

    def judge(self, message: Sent) -> Verdict:
        verdict = self.find(message)
        return verdict if verdict is None else verdict != self.is_negated

    def find(self, message: Sent) -> Verdict:
        if self.field == "body" and self.path:
            kind, text = content(message)
            document = as_json(text) if kind == "text" else None
            return None if document is None else some(follow(document, self.path, self.on_field))
        if self.path:
            return some(follow(message.headers, self.path, self.on_field))
        if self.is_search:
            return some(self.searches(message))
        values = message.properties | {"key": message.key, "exchange": message.exchange,
                                       "size": Decimal(len(message.body))}
        if message.death:
            values |= {"reason": message.death[0], "died": " in ".join(message.death)}
        name = "timestamp" if self.field == "age" else self.field
        return self.on_field(values[name]) if name in values else False

    def searches(self, message: Sent) -> Iterator[Verdict]:
        if self.field != "header":
            yield self.on_body(message)
        for name, value in message.headers if self.field != "body" else []:
            if name != "x-death":
                yield self.on_text(f"{name}: {'' if isinstance(value, list) else spelled(value)}")
                yield self.within(value)
        if self.field == "any":
            texts = [value for name, value in message.properties.items() if name in TEXT_PROPERTIES]
            yield from map(self.within, [message.exchange, message.key, *texts, *(message.death or ())])

    def on_body(self, message: Sent) -> Verdict:
        kind, text = content(message)
        if kind == "undecodable" or (kind == "cut" and self.operator):
            return None
        if kind != "text":
            return self.on_text(text) or None
        if as_json(text) is not None:
            return self.on_json(text)
        if text.startswith(("{", "[")) and not self.on_text(text):
            return None if self.operator == "=" or self.on_json(text) else False
        return self.on_text(text)

    def on_json(self, text: str) -> Verdict:
        if self.operator == "=":
            return some([self.on_text(text), *map(self.on_field, leaves(as_json(text)))])
        if not self.operator:
            return json_has(text, self.typed)
        tokens = JSON_TOKEN.findall(text)
        return some(map(self.on_text, [
            JSON_TOKEN.sub(lambda it: decoded_token(it[0]), text),
            "".join(map(decoded_token, tokens)),
            "".join(f"{it} " if it in ":," else decoded_token(it) for it in tokens)]))

    def within(self, value: Any) -> Verdict:
        if self.operator == "=":
            return some(map(self.on_field, leaves(value)))
        found = self.on_json(dumped(value)) if isinstance(value, list) else self.on_text(spelled(value))
        return found or (None if any(isinstance(it, bytes) for it in leaves(value)) else False)

    def on_field(self, value: Any) -> Verdict:
        if isinstance(value, Pairs):
            return None if self.operator in ORDERS else self.operator != "=" and self.within(value)
        if isinstance(value, list):
            return some(map(self.on_field, value))
        if self.operator in ORDERS:
            return self.compare(spelled(value))
        if isinstance(value, Decimal) and self.operator in ("", "="):
            day = as_date(self.value)
            if day is None:
                return as_number(self.value) == Fraction(value)
            length = 86400 if len(self.value) == len("2026-03-01") else 1
            return None if value >= YEAR_5000 else day <= Fraction(value) < day + length
        if self.operator == "=":
            return None if isinstance(value, bytes) else self.on_text(spelled(value))
        return self.within(value)

    def on_text(self, text: str) -> bool:
        if self.operator == "=":
            return text in (self.value, self.typed)
        if self.operator == "~":
            return re.search(self.typed, text, re.IGNORECASE) is not None
        if self.operator == "-f ":
            rest = iter(text.lower())
            return all(letter in rest for letter in self.typed.lower())
        return self.value.lower() in text.lower()

    def compare(self, text: str) -> Verdict:
        holds, number = ORDERS[self.operator], as_number(text)
        age = re.fullmatch(r"(\d+)([smhd])( ago)?", self.value)
        time = self.now - int(age[1]) * SECONDS[age[2]] if age else as_date(self.value)
        if time is None:
            amount = re.fullmatch(r"(.*?)(k|KiB|M)?", self.value)
            assert amount
            return None if number is None else holds(number, Fraction(amount[1]) * UNITS.get(amount[2], 1))
        own = as_date(text) if number is None else number if number < YEAR_5000 else None
        if own is None:
            return None
        return holds(time, own) if self.field == "age" else holds(own, time)
