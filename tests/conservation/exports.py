"""Reads a file of exported messages by its description in docs/messages.md, without rmqtop."""

import base64
import json
from pathlib import Path
from typing import Any

from messages import Copy

EXPORT = "saved.jsonl"
# The file as a place of messages, beside the queues.
FILE = "the file"
MARK = "\U0010fffd"


def short(text: str) -> str | bytes:
    if not text.startswith(MARK):
        return text
    return text.removeprefix(MARK).encode().decode("unicode_escape").encode("latin-1")


def table(fields: dict[str, Any]) -> dict[str | bytes, Any]:
    return {short(name): value(it) for name, it in fields.items()}


def value(field: Any) -> Any:
    if isinstance(field, list):
        return [value(it) for it in field]
    if not isinstance(field, dict):
        return field
    ((kind, content),) = field.items()
    if kind == "table":
        return table(content)
    return base64.b64decode(content) if kind.endswith("_base64") else int(content)


def read_export(folder: Path) -> list[Copy]:
    path = folder / EXPORT
    copies = []
    for line in map(json.loads, path.read_bytes().splitlines() if path.exists() else []):
        body = line["body"].encode() if "body" in line else base64.b64decode(line["body_base64"])
        properties = {name: short(it) if isinstance(it, str) else it for name, it in line["properties"].items()}
        headers = {"headers": table(line.get("headers", {}))}
        copies.append(Copy(FILE, body, properties | headers, short(line["routing_key"])))
    return copies
