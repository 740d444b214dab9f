"""MIGRATION.md: its commands, and a BullMQ queue that moves beside a million other keys."""
import contextlib
import json
import os
import re
import shlex
import signal
import subprocess
import time

import pytest

from moves import Move
from programs import ROOT, bare_environment
from proxy import Proxy
from remote_programs import finish, start_ashlar
from replicas import send
from test_redis_import import value_of

KEYS = int(os.environ.get("ASHLAR_MOVE_KEYS", 1_000_000))
COPY_SECONDS = 1800
# Of ten keys, two are hashes, one is a sorted set, and one expires.
FILL = """for n = tonumber(ARGV[1]), ARGV[2] - 1 do
  local key, text = 'other:' .. n, redis.sha1hex(n):rep(2)
  if n % 10 < 2 then redis.call('HSET', key, 'name', text, 'visits', n)
  elseif n % 10 == 2 then redis.call('ZADD', key, n, 'a', -n - 1, text)
  elseif n % 10 == 3 then redis.call('SET', key, text, 'EX', 86400)
  else redis.call('SET', key, text) end
end"""


def test_the_commands_of_the_guide(redis_server, server):
    redis, new = redis_server, server
    send(redis.connect(), ["SET", "first", 1])
    lines = re.findall(r"^ +\$ ashlar (.*)", (ROOT / "docs/guides/MIGRATION.md").read_text(), re.M)
    assert len(lines) == 4
    for line in lines:
        line = line.replace("old:6379", f"127.0.0.1:{redis.port}")
        words = shlex.split(line.replace("new:6479", f"127.0.0.1:{new.port}"))
        process, said = start_ashlar(*words), ""
        if "--follow" in words:
            said = next(note for note in process.stderr if note.startswith("following: "))
            source = redis if words[2].endswith(str(redis.port)) else new
            send(source.connect(), ["INCR", "count"])
            process.send_signal(signal.SIGINT)
        code, _, messages = finish(process)
        assert code == 0, said + messages
    for each in redis, new:
        assert each.connect()("MGET", "first", "count", "ashlar:import") == [b"1", b"2", None]


class Application:
    """`ran` has the number of each job that any of its processes has run."""

    def __init__(self, node_folder):
        self.script, self.added, self.ran = node_folder / "use_bullmq_move.js", 0, []

    @contextlib.contextmanager
    def running_on(self, port, adds_jobs=True):
        command = ["node", self.script, str(port), "2", str(self.added if adds_jobs else -1)]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              env=bare_environment()) as process:
            try:
                yield
                report = json.loads(process.communicate(timeout=COPY_SECONDS)[0])
            finally:
                process.kill()
        self.added = max(self.added, report["next"])
        self.ran += report["ran"]


def move_under_faults(application, source_port, target_port, *flags):
    """Returns the milliseconds that it took to drain."""
    def has_scanned(share):
        return lambda: move.states and move.states[-1]["scanned"] >= share * KEYS

    with contextlib.ExitStack() as stack:
        to_target, to_source = links = [stack.enter_context(contextlib.closing(Proxy(port)))
                                        for port in (target_port, source_port)]
        with application.running_on(source_port):
            with Move(to_target.port, to_source.port, *flags) as move:
                move.until(has_scanned(0.1), COPY_SECONDS)
            begun = time.monotonic()
            move = stack.enter_context(Move(to_target.port, to_source.port, "--verify"))
            for link, share in (to_source, 0.05), (to_target, 0.3), (to_target, 0.6):
                move.until(has_scanned(share), COPY_SECONDS)
                link.strike("cut", 100_000, to_primary=True)
                move.until(link.has_struck.is_set, COPY_SECONDS)
                link.cut()
            move.follows(COPY_SECONDS)
            print(f"copied in {time.monotonic() - begun:.0f} s")
            for link in links:
                link.disconnect()
                time.sleep(3)
                link.is_open = True
                seen = len(move.states)
                move.until(lambda: any(state["phase"] == "following" and state["behind_ms"] < 2000
                                       for state in move.states[seen + 1:]), COPY_SECONDS)
            print(move.states[-1], next(line for line in open(f"/proc/{move.process.pid}/status")
                                        if line.startswith("VmHWM")))
        begun = time.monotonic()
        drained = move.finish()
    print(move.messages, drained, move.states[-1], f"after {time.monotonic() - begun:.0f} s")
    assert move.states[-1]["compared"] > KEYS and move.states[-1]["different"] == 0
    return drained["drain_ms"]


@pytest.mark.long
def test_a_queue_moves_to_a_gateway_and_back(redis_server, make_cluster, node_folder):
    node = make_cluster("--memory", "1G", "--durability", "disk", shards=8,
                        gateway=True).start().nodes[0]
    redis, application = redis_server.connect(), Application(node_folder)
    for first in range(0, KEYS, 10_000):
        send(redis, ["EVAL", FILL, 0, first, first + 10_000])
    names = [f"other:{number}" for number in range(0, KEYS, 997)]
    samples = [value_of(redis, name) for name in names]

    there = move_under_faults(application, redis_server.port, node.gateway_port)
    assert node.gateway()("LLEN", "bull:jobs:wait") > 0
    # So the samples can only come back through the gateway.
    send(redis, ["DEL", *names], ["SET", "stale", 1])
    back = move_under_faults(application, node.gateway_port, redis_server.port, "--replace")
    assert redis("LLEN", "bull:jobs:wait") > 0 and redis("EXISTS", "stale") == 0
    with application.running_on(redis_server.port, adds_jobs=False):
        pass

    print(f"{application.added} jobs; drained in {there} ms and {back} ms")
    assert sorted(application.ran) == list(range(application.added))
    assert [value_of(redis, name) for name in names] == samples
    assert max(there, back) < 5000
