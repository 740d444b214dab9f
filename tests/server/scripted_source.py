"""A proxy in front of Redis that lets a test act between two commands, or answer one itself."""
import contextlib
import socket
import threading

from client import NULL_ARRAY, Client, Error, Status
from proxy import shut_down


def encode_reply(reply):
    if reply is None or reply is NULL_ARRAY:
        return b"$-1\r\n"
    if isinstance(reply, (Status, Error)):
        return repr(reply).encode("latin-1") + b"\r\n"
    if isinstance(reply, int):
        return b":%d\r\n" % reply
    if isinstance(reply, bytes):
        return b"$%d\r\n%s\r\n" % (len(reply), reply)
    return b"*%d\r\n" % len(reply) + b"".join(map(encode_reply, reply))


class ScriptedSource:
    """script(words, redis) returns the reply to a command; `redis` is a Client of the real server.

    It may raise ConnectionError to cut the connection.
    """

    def __init__(self, target, script):
        self._target = target
        self._script = script
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port = self._listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self):
        shut_down(self._listener)
        self._listener.close()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                near = self._listener.accept()[0]
                threading.Thread(target=self._serve, args=[near], daemon=True).start()

    def _serve(self, near):
        near.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with (contextlib.suppress(OSError), near, near.makefile("rb") as requests,
              contextlib.closing(Client(self._target)) as redis):
            while header := requests.readline():
                words = [requests.read(int(requests.readline()[1:]) + 2)[:-2]
                         for _ in range(int(header[1:]))]
                near.sendall(encode_reply(self._script(words, redis)))
