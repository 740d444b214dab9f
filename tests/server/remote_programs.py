"""Runs the ashlar program, which ASHLAR_PROGRAM names, and stands in for servers that misbehave."""
import os
import socket
import subprocess
import threading

import pytest

import elections
from client import Client
from programs import bare_environment

PROGRAM_SECONDS = 90


def ashlar_program():
    """The program's path. Skips the test in a build without it, such as the tsan preset."""
    return os.environ.get("ASHLAR_PROGRAM") or pytest.skip("needs the ashlar program")


def start_ashlar(*words, env=None, **options):
    command = [ashlar_program(), *map(str, words)]
    streams = {name: subprocess.PIPE for name in ("stdin", "stdout", "stderr")}
    sanitizers = {name: value for name, value in os.environ.items() if "SAN_OPTIONS" in name}
    return subprocess.Popen(command, text=True, env=bare_environment(**sanitizers, **(env or {})),
                            **{**streams, **options})


def finish(process, stdin=""):
    """Returns the exit code, the output and the errors."""
    try:
        output, errors = process.communicate(stdin, timeout=PROGRAM_SECONDS)
    finally:
        process.kill()
    elections.notice(errors or "")
    return process.returncode, output, errors


def ashlar(*words, stdin="", **options):
    return finish(start_ashlar(*words, **options), stdin)


def url_of(server):
    return f"redis://127.0.0.1:{server.port}"


class FakeServer:
    """answer(words) gives the bytes of a reply, or None to close the connection.

    The commands with which the program begins are answered here. `seen` has the others.
    """

    def __init__(self, answer, mode=b"standalone"):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.answer = answer
        self.seen = []
        self.greetings = {"HELLO": b"*2\r\n+mode\r\n+%s\r\n" % mode,
                          "INFO": b"+ashlar_version:99.0.0\r\n", "CLUSTER": b"*0\r\n"}
        threading.Thread(target=self._accept, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def _accept(self):
        while True:
            try:
                peer = self.listener.accept()[0]
            except OSError:
                return
            threading.Thread(target=self._serve, args=(peer,), daemon=True).start()

    def _serve(self, peer):
        requests = Client.__new__(Client)  # a request has the form of a reply
        with peer, peer.makefile("rb") as requests.file:
            try:
                while (reply := self._reply(requests.read())) is not None:
                    peer.sendall(reply)
            except ConnectionError:
                return

    def _reply(self, request):
        words = [word.decode() for word in request]
        if words[0] in self.greetings:
            return self.greetings[words[0]]
        self.seen.append(words)
        return self.answer(words)
