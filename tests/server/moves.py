"""What the tests of `import --follow` share: the running command, a slow link, and writers."""
import contextlib
import json
import queue
import random
import signal
import socket
import threading
import time

from client import Error
from proxy import Proxy, shut_down
from remote_programs import start_ashlar
from servers import wait_until
from stream_groups import groups_of
from test_redis_import import content


def url_at(port, login=""):
    return f"redis://{login}127.0.0.1:{port}"


class Move(contextlib.AbstractContextManager):
    """A running `ashlar --json TARGET import SOURCE --follow`. Each is a port, a URL or a path."""

    def __init__(self, target, source, *flags, options=()):
        places = [url_at(place) if isinstance(place, int) else place for place in (target, source)]
        self.process = start_ashlar("--json", *options, places[0], "import", places[1], "--follow",
                                    *flags)
        self.states, self.notes = [], []
        self._readers = [threading.Thread(target=lines.extend, args=[stream], daemon=True)
                         for lines, stream in [(self.states, map(json.loads, self.process.stdout)),
                                               (self.notes, self.process.stderr)]]
        for reader in self._readers:
            reader.start()

    def __exit__(self, *_):
        self.process.kill()
        self.wait()

    @property
    def messages(self):
        return "".join(self.notes)

    def wait(self, seconds=600):
        code = self.process.wait(seconds)
        for reader in self._readers:
            reader.join()
        return code

    def until(self, condition, seconds=90):
        def is_met():
            assert self.process.poll() is None, (self.wait(), self.messages)
            return condition()

        try:
            return wait_until(is_met, seconds)
        except AssertionError as error:
            raise AssertionError(self.messages, self.states[-3:]) from error

    def follows(self, seconds=90):
        self.until(lambda: self.states and self.states[-1].get("phase") == "following", seconds)
        return self

    def says(self, text):
        self.until(lambda: text in self.messages)

    def finish(self, code=0):
        """Returns the state with which it has drained."""
        self.process.send_signal(signal.SIGINT)
        assert self.wait() == code, self.messages
        return next(state for state in self.states if state.get("phase") == "drained")


class SlowLink(Proxy):
    """Bytes take `delay` seconds each way, and a connection carries `rate` of them a second."""

    def __init__(self, target, delay, rate):
        self.delay, self.rate = delay, rate
        super().__init__(target)

    def _pump(self, source, sink, to_primary):
        in_flight = queue.SimpleQueue()
        delivery = threading.Thread(target=self._deliver, args=[in_flight, source, sink])
        delivery.start()
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 14):
                time.sleep(len(data) / self.rate)
                in_flight.put((time.monotonic() + self.delay, data))
        in_flight.put(None)
        delivery.join()

    @staticmethod
    def _deliver(in_flight, source, sink):
        with contextlib.suppress(OSError):
            for due, data in iter(in_flight.get, None):
                time.sleep(max(0, due - time.monotonic()))
                sink.sendall(data)
        shut_down(source, sink)


class ChangingLink(Proxy):
    """While `change` is set, each ZSCAN waits until the import has been told of a call of it.

    The import polls for changes every 50 to 100 ms, and a fast host reads a large key sooner.
    """

    def __init__(self, target, change):
        self.change, self._polls = change, 0
        super().__init__(target)

    def _pump(self, source, sink, to_primary):
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                if to_primary and (b"PING" in data or b"ASH.CHANGES" in data):
                    self._polls += 1
                if to_primary and b"ZSCAN" in data and (change := self.change):
                    change()
                    self._await_poll()
                sink.sendall(data)
        shut_down(source, sink)

    def _await_poll(self):
        """The start of a second poll shows that the first has ended."""
        goal = self._polls + 2
        wait_until(lambda: self._polls >= goal)


def state_of(client, databases=16):
    """All keys with their expiry times, and the consumer groups of the streams."""
    found = content(client, databases)
    for database, key in list(found):
        client("SELECT", database)
        if client("TYPE", key) == "stream":
            found[database, key] += (groups_of(client, key),)
    client("SELECT", 0)
    return found


class RandomWriter:
    """Each call writes one of a few keys, which change their types, expire and are renamed."""

    def __init__(self, client, databases=(0, 3)):
        self.client, self.databases = client, databases
        self.chance, self.writes = random.Random(1), 0

    def __call__(self):
        pick = self.chance.randrange
        tag, value = f"{{{pick(20)}}}", pick(50)
        key, other = tag + str(pick(3)), tag + str(pick(3))
        if len(self.databases) > 1:
            self.client("SELECT", self.chance.choice(self.databases))
        reply = self.client(*self.chance.choice([
            ["SET", key, value], ["APPEND", key, "x"], ["DEL", key], ["DEL", key],
            ["RENAME", key, other], ["PEXPIRE", key, 10**8 + value], ["PEXPIRE", key, 5],
            ["PERSIST", key], ["HSET", key, value, pick(9)], ["HDEL", key, value],
            ["RPUSH", key, value], ["LPOP", key], ["SADD", key, value], ["SPOP", key],
            ["ZINCRBY", key, 0.1, value], ["ZPOPMIN", key], ["XADD", key, "MAXLEN", 5, "*", "f", 1],
            ["XGROUP", "CREATE", key, "g", 0],
            ["XREADGROUP", "GROUP", "g", value % 3, "COUNT", 1, "STREAMS", key, ">"]]))
        self.writes += not isinstance(reply, Error)
        time.sleep(0.001)

    def await_writes(self, count):
        goal = self.writes + count
        wait_until(lambda: self.writes >= goal, 90)
