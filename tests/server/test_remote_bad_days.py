"""Random sequences of what an operator does around a move, beside a writer, against a model.

After each step:
1. Whatever has exited with 0 and without a warning has left the target equal to the model.
2. The target still has what the application has written there, unless --replace was given since.
3. A rerun that has nothing to lose is not refused.

ASHLAR_SEED chooses the days. A failure shows the steps that have led to it.
"""
import contextlib
import os
import random
import signal
import struct
import threading
import time

import pytest

import test_remote_follow
from client import Error
from moves import Move, url_at
from proxy import Proxy
from remote_programs import ashlar
from replicas import repeating, send
from servers import wait_until
from test_remote_follow import MARKER, long, verify

cluster, link, start = test_remote_follow.cluster, test_remote_follow.link, test_remote_follow.start

SEED = int(os.environ.get("ASHLAR_SEED", 1))
LIFETIME_SECONDS = 99_999


def keys_of(client):
    """Strings and lists by name, read with other commands than the import's."""
    names = [name for name in client("KEYS", "*") if name != MARKER.encode()]
    strings = client.pipeline([["GETEX", name] for name in names])
    return {name.decode(): client("SORT_RO", name, "BY", "nosort") if isinstance(value, Error)
            else value for name, value in zip(names, strings) if value is not None}


def has_open_batch(target):
    """Whether the marker has an intent, an entry without a value (tools/migrate/marker.h)."""
    entries = b"".join(target("GETRANGE", MARKER, 0, -1).split(b"\n", 3)[3:])
    return any(entry and entry % 2**20 == 0 for entry, in struct.iter_unpack("<Q", entries))


class Writer:
    """Writes to the source, and to `model`, whenever nobody holds `pause`."""

    def __init__(self, client, seed):
        self.client, self.chance, self.model = client, random.Random(seed), {}
        self.pause = threading.Lock()
        for number in range(300):
            self.set(f"cold:{number}", b"x" * 2000)

    def set(self, key, value):
        send(self.client, ["SET", key, value, "EX", LIFETIME_SECONDS])
        self.model[key] = value

    def __call__(self):
        pick = self.chance.randrange
        key, value = f"hot:{pick(40)}", b"%d" % pick(10**9)
        with self.pause:
            if pick(3) == 0:
                send(self.client, ["DEL", key])
                self.model.pop(key, None)
            elif isinstance(self.model.get(key, []), list) and pick(2):
                send(self.client, ["RPUSH", key, value])
                self.model.setdefault(key, []).append(value)
            else:
                self.set(key, value)
        time.sleep(0.003)


class Day(contextlib.ExitStack):
    def __init__(self, source, target, links, seed, can_evict):
        super().__init__()
        self.chance, self.steps = random.Random(seed), []
        self.writer, self.target = Writer(source.connect(), seed), target.connect()
        self.links, self.can_evict = links, can_evict
        self.ports = [each.port for each in links]
        self.move = None
        self.protected = {}  # what the application has written to the target
        self.may_refuse = self.is_replacing = False

    def is_running(self):
        return self.move is not None and self.move.process.poll() is None

    def expect_model(self, code, messages, extra=()):
        if code != 0 or "warning" in messages:
            return
        found = {key: value for key, value in keys_of(self.target).items() if key not in extra}
        wrong = {key for key in [*found, *self.writer.model]
                 if key not in extra and found.get(key) != self.writer.model.get(key)}
        assert not wrong, (sorted(wrong)[:9], messages)

    def import_again(self, *flags):
        self.kill()
        self.is_replacing = "--replace" in flags
        if self.is_replacing:
            self.protected, self.may_refuse = {}, False
        self.move = move = self.enter_context(Move(*self.ports, *flags))
        wait_until(lambda: not self.is_running() or "Control-C" in move.messages, 90)
        assert self.is_running() or self.may_refuse, (move.wait(), move.messages)

    def import_and_verify(self):
        self.import_again("--verify")

    def replace(self):
        self.kill()
        if b" replacing\n" in self.target("GETRANGE", MARKER, 0, 99):
            self.target("DEL", MARKER)
        self.import_again("--replace")

    def kill(self):
        if self.move is not None:
            self.move.process.kill()
            self.move.wait()

    def drain(self):
        if not self.is_running():
            return
        with self.writer.pause:
            self.move.process.send_signal(signal.SIGINT)
            code = self.move.wait(90)
            assert code == 0 or self.may_refuse, self.move.messages
            # It has said that it scans again, and has done so.
            messages = "".join(note for note in self.move.notes if not note.endswith(" again\n"))
            self.expect_model(code, messages, self.protected)
        self.may_refuse = True

    def verify(self):
        self.kill()
        with self.writer.pause:
            code, _, messages = verify(*self.ports)
            self.expect_model(code, messages)
            assert code != 0 or "warning" in messages or not self.target("EXISTS", MARKER)

    def check(self):
        self.kill()
        before = keys_of(self.target)
        ashlar(url_at(self.ports[0]), "import", url_at(self.ports[1]), "--follow", "--check")
        assert keys_of(self.target) == before

    def application_writes(self):
        # A running import may replace what it is told to, and cannot see an overwritten key.
        if self.is_replacing or self.chance.randrange(2):
            self.kill()
        overwrites = not self.is_running() and self.chance.randrange(2)
        # Nor can a rerun see that among the keys that were being copied at the kill.
        overwrites = overwrites and not has_open_batch(self.target)
        key = f"{'cold' if overwrites else 'order'}:{self.chance.randrange(300)}"
        send(self.target, ["SET", key, len(self.steps)])
        self.protected[key], self.may_refuse = b"%d" % len(self.steps), True

    def cut_a_link(self):
        self.chance.choice(self.links).cut()
        time.sleep(0.3)

    def shrink_the_target(self):
        if not self.can_evict or not self.target("EXISTS", "cold:0"):
            return
        limit = int(self.target.info("memory")["used_memory"]) - 200_000
        for setting in [limit, "maxmemory-policy", "volatile-lru"], [0]:
            send(self.target, ["CONFIG", "SET", "maxmemory", *setting], ["PING"])
        self.may_refuse = True
        self.drain()

    def step(self):
        steps = [self.import_again] * 3 + [self.application_writes, self.cut_a_link] * 2 + [
            self.import_and_verify, self.replace, self.kill, self.drain, self.verify, self.check,
            self.shrink_the_target]
        # A refused import stays refused, so the operator soon gives in.
        is_stuck = self.move is not None and self.move.process.poll() == 2
        step = self.replace if is_stuck and self.chance.randrange(2) else self.chance.choice(steps)
        self.steps.append(step.__name__)
        step()
        for key, value in self.protected.items():
            assert self.target("GET", key) == value, key


@pytest.mark.parametrize("source_kind, target_kind, steps, seed", [
    ("redis", "redis", 20, 1), *(long(*kinds, 60, seed) for seed in range(2, 5) for kinds in [
        ("redis", "redis"), ("redis", "server"), ("server", "redis")]),
    long("redis", "gateway", 60, 5)])
def test_a_bad_day(start, link, source_kind, target_kind, steps, seed):
    source, target = start(source_kind), start(target_kind)
    links = [link(Proxy(each.port)) for each in (target, source)]
    with Day(source, target, links, 100 * SEED + seed, target_kind == "redis") as day:
        with repeating(day.writer):
            try:
                day.import_again()
                for _ in range(steps):
                    day.step()
            finally:
                print(day.steps)
