"""Acknowledged writes survive kill -9, SIGTERM and a full disk."""
import json
import os
import random
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from client import Error
from differential import SEED
from servers import Ashlar, wait_until

SCRIPT = "for _, command in ipairs(cjson.decode(ARGV[1])) do redis.call(unpack(command)) end"
# Collections keep this many of the newest steps, which is too much to store them in their heads.
KEPT = 40


def text_of(step):
    return f"{step:06}" + "x" * (step * 37 % 1500)


class Writer:
    """Takes numbered steps. Each changes a key of every type, in one of four ways."""

    def __init__(self, style):
        self.style = style
        self.acknowledged = 0

    def key(self, name):
        return f"{self.style}:{name}"

    def commands(self, step):
        key, text, old = self.key, text_of(step), text_of(step - KEPT)
        return [
            ["SET", key("string"), text], ["JSON.SET", key("json"), "$", f'{{"step":{step}}}'],
            ["HSET", key("hash"), str(step), text], ["HDEL", key("hash"), str(step - KEPT)],
            ["SADD", key("set"), text], ["SREM", key("set"), old],
            ["ZADD", key("zset"), str(step), text], ["ZREM", key("zset"), old],
            ["RPUSH", key("list"), text], ["LTRIM", key("list"), str(-KEPT), "-1"],
            ["XADD", key("stream"), "MAXLEN", str(KEPT), f"{step}-0", "f", text],
            ["INCR", key("steps")]]

    def take_step(self, client):
        step = self.acknowledged + 1
        commands = self.commands(step)
        replies = client.pipeline({
            "multi": [["MULTI"], *commands, ["EXEC"]],
            "script": [["EVAL", SCRIPT, 0, json.dumps(commands)]],
            "begin": [["ASH.BEGIN"], *commands, ["ASH.COMMIT"]],
            "pipeline": commands}[self.style])
        assert not any(isinstance(reply, Error) for reply in replies), replies
        self.acknowledged = step

    def run(self, client):
        with pytest.raises(ConnectionError):
            while True:
                self.take_step(client)

    def check(self, client):
        """The step that was under way may be there, but then completely."""
        stored = int(client("GET", self.key("steps")) or 0)
        assert stored in (self.acknowledged, self.acknowledged + 1), self.style
        if self.style == "pipeline" and stored == self.acknowledged:
            stored = self.finish_step(client, stored + 1)
        self.acknowledged = stored
        steps = range(max(1, stored - KEPT + 1), stored + 1)
        texts = [text_of(step).encode() for step in steps]
        key = self.key
        assert client("GET", key("string")) == texts[-1]
        assert json.loads(client("GET", key("json"))) == {"step": stored}
        assert sorted(client("HVALS", key("hash"))) == texts
        assert sorted(client("SMEMBERS", key("set"))) == texts
        assert client("ZRANGE", key("zset"), 0, -1) == texts
        assert client("ZMSCORE", key("zset"), *texts) == [b"%d" % step for step in steps]
        assert client("LRANGE", key("list"), 0, -1) == texts
        assert [entry[1][1] for entry in client("XRANGE", key("stream"), "-", "+")] == texts
        for command, name in [("HLEN", "hash"), ("SCARD", "set"), ("ZCARD", "zset"),
                              ("LLEN", "list"), ("XLEN", "stream")]:
            assert client(command, key(name)) == len(texts)

    def finish_step(self, client, step):
        """A pipeline is not atomic: any prefix of its commands may have been committed."""
        is_pushed = client("LINDEX", self.key("list"), -1) == text_of(step).encode()
        client.pipeline([command for command in self.commands(step)
                         if not (is_pushed and command[0] == "RPUSH")])
        return step


def stop_under_load(server, writers, signal_number, delay):
    targets = [writer.acknowledged + 15 for writer in writers]
    # The server closes its own clients when it stops, and these are in use on other threads.
    clients = [server.connect() for _ in writers]
    server.clients.clear()
    with ThreadPoolExecutor(len(writers)) as pool:
        futures = [pool.submit(writer.run, client) for writer, client in zip(writers, clients)]
        try:
            wait_until(lambda: any(future.done() for future in futures) or all(
                writer.acknowledged >= target for writer, target in zip(writers, targets)), 120)
            time.sleep(delay)
        finally:
            code = server.stop(signal_number)
    for future, client in zip(futures, clients):
        future.result()
        client.close()
    return code


@pytest.mark.parametrize("rounds", [5, pytest.param(100, marks=pytest.mark.long)])
@pytest.mark.parametrize("signal_number", [signal.SIGKILL, signal.SIGTERM], ids=["kill", "term"])
@pytest.mark.parametrize("durability", ["disk", "process"])
def test_acknowledged_writes_survive_and_transactions_are_whole(
        start_server, durability, signal_number, rounds):
    server = start_server("--durability", durability, "--memory", "16M")
    writers = [Writer(style) for style in ["multi", "script", "begin", "pipeline"]]
    generator = random.Random(SEED)
    for _ in range(rounds):
        code = stop_under_load(server, writers, signal_number, generator.random() / 5)
        assert code == (0 if signal_number == signal.SIGTERM else -signal.SIGKILL)
        client = server.start().connect()
        for writer in writers:
            writer.check(client)


def test_sigterm_answers_every_write_that_it_has_taken(start_server):
    server = start_server("--durability", "disk")
    clients = [server.connect() for _ in range(8)]

    def count_up(number):
        last = 0
        with pytest.raises(ConnectionError):
            while True:
                last = clients[number]("INCR", number)
        return last

    with ThreadPoolExecutor(len(clients)) as pool:
        results = pool.map(count_up, range(len(clients)))
        try:
            watcher = server.connect()
            wait_until(lambda: None not in watcher("MGET", *range(len(clients))))
        finally:
            server.process.terminate()
        counts = list(results)
    assert server.process.wait(60) == 0
    assert server.start().connect()("MGET", *range(len(clients))) == [b"%d" % n for n in counts]


def fill(client):
    """Writes until the disk is full. Returns what was stored."""
    stored = {}
    for first in range(0, 200_000, 50):
        values = {b"key:%d" % number: os.urandom(900) for number in range(first, first + 50)}
        replies = client.pipeline([["SET", *pair] for pair in values.items()])
        stored.update(pair for pair, reply in zip(values.items(), replies) if reply == "OK")
        assert all(reply == "OK" or reply.startswith("NOSPACE") for reply in replies), replies
        if "OK" not in replies:
            return stored
    pytest.fail("the disk did not fill up")


@pytest.mark.parametrize("durability", ["disk", "process"])
def test_a_full_disk_refuses_writes_but_not_reads_or_deletes(small_disk, tmp_path, durability):
    ballast = small_disk / "ballast"
    ballast.write_bytes(bytes(28 << 20))
    server = Ashlar(tmp_path, "--dir", small_disk / "db", "--durability", durability,
                    "--memory", "16M").start()
    try:
        client, subscriber = server.connect(), server.connect()
        subscriber("SUBSCRIBE", "news")
        client("HSET", "hash", *range(1000))
        stored = fill(client)
        # Takes what the engine frees or has left, so that the disk stays full.
        with open(small_disk / "rest", "wb", buffering=0) as rest, pytest.raises(OSError):
            while True:
                rest.write(bytes(4096))
        large = os.urandom(2 << 20)
        replies = client.pipeline([
            ["SET", "refused", large], ["DEL", "key:0"], ["GET", "refused"], ["DEL", "hash"],
            ["MULTI"], ["SET", "refused", large], ["PUBLISH", "news", "x"], ["EXEC"],
            ["GET", "key:1"]])
        assert replies[0].startswith("NOSPACE") and replies[7].startswith("NOSPACE")
        assert replies[1:4] == [1, None, 1] and replies[8] == stored[b"key:1"]
        assert subscriber("PING") == [b"pong", b""]
        del stored[b"key:0"]

        ballast.unlink()
        wait_until(lambda: client("SET", "after", "v") == "OK")
        stored[b"after"] = b"v"
        server.kill()
        client = server.start().connect()
        assert sorted(client("KEYS", "*")) == sorted(stored)
        assert client.pipeline([["GET", key] for key in list(stored)[::20]]) == list(
            stored.values())[::20]
        assert server.stop() == 0
    finally:
        server.kill()
