"""A small RESP2 client for checking answers."""
import socket
import ssl
from collections.abc import Sequence
from typing import TypeAlias

Answer: TypeAlias = "bytes | int | None | list[Answer]"


class Failure(Exception):
    """A server did not work, or gave a wrong answer."""


class ErrorReply(Failure):
    """A server answered with an error."""


def encode(*arguments: bytes | str | int) -> bytes:
    parts = [part if isinstance(part, bytes) else str(part).encode() for part in arguments]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(p), p) for p in parts)


def connect(port: int, tls: ssl.SSLContext | None = None) -> socket.socket:
    connection = socket.create_connection(("127.0.0.1", port), timeout=120)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return tls.wrap_socket(connection, server_hostname="127.0.0.1") if tls else connection


class Connection:
    """connection("GET", "k") returns the answer. As a context manager, it closes."""

    def __init__(self, port: int, tls: ssl.SSLContext | None = None) -> None:
        self.socket = connect(port, tls)
        self.file = self.socket.makefile("rb")

    def __enter__(self) -> "Connection":
        return self

    def __exit__(self, *_: object) -> None:
        self.file.close()
        self.socket.close()

    def __call__(self, *arguments: bytes | str | int) -> Answer:
        return self.pipeline([arguments])[0]

    def pipeline(self, commands: Sequence[Sequence[bytes | str | int]]) -> list[Answer]:
        self.send(commands)
        return self.receive(len(commands))

    def send(self, commands: Sequence[Sequence[bytes | str | int]]) -> None:
        self.socket.sendall(b"".join(encode(*command) for command in commands))

    def receive(self, count: int) -> list[Answer]:
        return [self._read() for _ in range(count)]

    def _read(self) -> Answer:
        line = self.file.readline()
        kind, text = line[:1], line[1:-2]
        if not line:
            raise ConnectionError("the server closed the connection")
        if kind == b"-":
            raise ErrorReply(text.decode(errors="replace"))
        if kind == b"+":
            return text
        if kind == b":":
            return int(text)
        if int(text) < 0:
            return None
        return self.file.read(int(text) + 2)[:-2] if kind == b"$" else [
            self._read() for _ in range(int(text))]


def ask(port: int, *arguments: bytes | str | int, tls: ssl.SSLContext | None = None) -> Answer:
    """Sends one command over a new connection."""
    with Connection(port, tls) as connection:
        return connection(*arguments)
