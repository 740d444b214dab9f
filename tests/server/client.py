"""A minimal Redis client that keeps the type of every frame, so that replies can be compared."""
import socket

import elections


class Status(str):
    """A simple string."""

    def __repr__(self):
        return f"+{self}"


class Error(str):
    """An error reply."""

    def __repr__(self):
        return f"-{self}"


class Typed(tuple):
    """A frame without a plain Python counterpart: (type character, content)."""

    def __new__(cls, kind, content):
        return super().__new__(cls, (kind, content))


NULL_ARRAY = Typed("*", None)


def encode(*arguments):
    """One request. Arguments that are not bytes are sent as text."""
    parts = [b"*%d\r\n" % len(arguments)]
    for argument in arguments:
        data = argument if isinstance(argument, bytes) else str(argument).encode()
        parts.append(b"$%d\r\n%s\r\n" % (len(data), data))
    return b"".join(parts)


class Client:
    """client("SET", "k", "v") returns the reply. An error reply is returned, not raised.

    Bulk strings are bytes, arrays lists, and null is None. A map is Typed("%", [[key, value], …]),
    a set Typed("~", […]), a push Typed(">", […]) and a double Typed(",", text).
    """

    def __init__(self, address, protocol=2, timeout=60):
        """`address` is a port on loopback, or the path of a Unix socket."""
        if isinstance(address, int):
            self.socket = socket.create_connection(("127.0.0.1", address), timeout)
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        else:
            self.socket = socket.socket(socket.AF_UNIX)
            self.socket.settimeout(timeout)
            self.socket.connect(str(address))
        self.file = self.socket.makefile("rb")
        if protocol == 3:
            assert not isinstance(self("HELLO", 3), Error)

    def __call__(self, *arguments):
        self.send(*arguments)
        return self.read()

    def send(self, *arguments):
        self.socket.sendall(encode(*arguments))

    def pipeline(self, commands):
        self.socket.sendall(b"".join(encode(*command) for command in commands))
        return [self.read() for _ in commands]

    def read(self):
        line = self.file.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the server closed the connection")
        kind, text = chr(line[0]), line[1:-2].decode("latin-1")
        if kind == "-":
            elections.notice(text)
        if kind in "+-:":
            return {"+": Status, "-": Error, ":": int}[kind](text)
        if kind == "_":
            return None
        if kind in ",#(":
            return Typed(kind, text)
        count = int(text)
        if count < 0:
            return None if kind == "$" else NULL_ARRAY
        if kind in "$=":
            data = self.file.read(count + 2)
            if len(data) < count + 2:
                raise ConnectionError("the server closed the connection")
            assert data.endswith(b"\r\n")
            return data[:-2] if kind == "$" else Typed(kind, data[:-2])
        if kind == "%":
            return Typed(kind, [[self.read(), self.read()] for _ in range(count)])
        assert kind in "*~>", line
        elements = [self.read() for _ in range(count)]
        return elements if kind == "*" else Typed(kind, elements)

    def info(self, section="everything"):
        """The fields of INFO, as text."""
        reply = self("INFO", section)
        text = (reply[1][4:] if isinstance(reply, Typed) else reply).decode()
        return dict(line.split(":", 1) for line in text.splitlines() if ":" in line)

    def close(self):
        self.file.close()
        self.socket.close()
