"""Clients that use what 4.3 and 4.4 have added. Usage: ADDRESS COMMAND ARGUMENT..."""

import itertools
import socket
import struct
import sys
import time

import pika
from pika.adapters.blocking_connection import BlockingChannel

ADDRESS = sys.argv[1]
SASL_INIT, OPEN = 0x41, 0x10
NULL = b"\x40"


def open_channel() -> BlockingChannel:
    return pika.BlockingConnection(pika.ConnectionParameters(ADDRESS)).channel()


def delay(queue: str, how: str) -> None:
    """Publishes 20 messages a second, and consumes them. Every other one is `scheduled` for later, or `requeued`."""
    channel = open_channel()

    def handle(_: BlockingChannel, delivery: pika.spec.Basic.Deliver, __: object, body: bytes) -> None:
        if int(body) % 2:
            channel.basic_reject(delivery.delivery_tag)
        else:
            channel.basic_ack(delivery.delivery_tag)

    channel.basic_consume(queue, handle)
    due = {"x-opt-delivery-time": int(time.time() + 3600) * 1000}
    for number in itertools.count():
        headers = due if how == "scheduled" and number % 2 else None
        channel.basic_publish("", queue, b"%d" % number, pika.BasicProperties(headers=headers))
        channel.connection.sleep(0.05)


def schedule(queue: str, count: str) -> None:
    """Publishes messages that are due in an hour."""
    channel = open_channel()
    channel.confirm_delivery()
    due = pika.BasicProperties(headers={"x-opt-delivery-time": int(time.time() + 3600) * 1000})
    for _ in range(int(count)):
        channel.basic_publish("", queue, b"later", due, mandatory=True)


def stomp(queue: str) -> None:
    """Sends ten messages a second to a queue, and consumes them."""
    with socket.create_connection((ADDRESS, 61613)) as link:
        link.sendall(b"CONNECT\nlogin:guest\npasscode:guest\naccept-version:1.2\nhost:/\n\n\0")
        link.recv(4096)
        link.sendall(f"SUBSCRIBE\nid:1\ndestination:/queue/{queue}\n\n\0".encode())
        while True:
            link.sendall(f"SEND\ndestination:/queue/{queue}\n\nx\0".encode())
            link.recv(4096)
            time.sleep(0.1)


def short(code: int, value: bytes) -> bytes:
    return bytes([code, len(value)]) + value


def frame(kind: int, performative: int, fields: list[bytes]) -> bytes:
    """A frame of AMQP 1.0; `kind` is 1 for SASL."""
    body = bytes([0, 0x53, performative]) + short(0xC0, bytes([len(fields)]) + b"".join(fields))
    return struct.pack(">IBBH", len(body) + 8, 2, kind, 0) + body


def sole(container: str) -> None:
    """Opens a connection of AMQP 1.0 that no other may share its container id with, and fails unless it gets one."""
    capability = b"sole-connection-for-container"
    with socket.create_connection((ADDRESS, 5672), timeout=10) as link, link.makefile("rb") as replies:

        def read_frame() -> bytes:
            return replies.read(int.from_bytes(replies.read(4)) - 4)

        link.sendall(b"AMQP\3\1\0\0" + frame(1, SASL_INIT, [short(0xA3, b"PLAIN"), short(0xA0, b"\0guest\0guest")]))
        replies.read(8)
        read_frame()
        read_frame()
        wishes = short(0xE0, b"\1" + short(0xA3, capability))
        link.sendall(b"AMQP\0\1\0\0" + frame(0, OPEN, [short(0xA1, container.encode()), *[NULL] * 7, wishes]))
        replies.read(8)
        opened = read_frame()
    if capability not in opened or b"connection-establishment-failed" in opened:
        sys.exit(f"refused: {opened!r}")


if __name__ == "__main__":
    {"delay": delay, "schedule": schedule, "stomp": stomp, "sole": sole}[sys.argv[2]](*sys.argv[3:])
