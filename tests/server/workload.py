"""Random writes of every kind, and a reader that checks that a replica shows a prefix of them."""
import json
import random
import time

from client import Client, Error

MARKS_DATABASE = 9  # which no random write touches


class Reconnecting:
    """step() goes on with a new connection after the server was killed."""

    def __init__(self, server):
        self.server = server
        self.client = None
        self.steps = 0

    def __call__(self):
        try:
            self.client = self.client or Client(self.server.port)
            self.step(self.client)
            self.steps += 1
        except ConnectionError:
            if self.client:
                self.client.close()
            self.client = None
            time.sleep(0.01)

    def step(self, client):
        raise NotImplementedError


class RandomWriter(Reconnecting):
    """Each step also writes its number to "first", then to three keys at once, then to "last"."""

    def __init__(self, server, seed):
        super().__init__(server)
        self.random = random.Random(seed)
        self.number = 0
        self.acknowledged = 0

    def value(self):
        size = self.random.choices([0, 20, 700, 5000, 100_000, 1_100_000], [3, 90, 20, 9, 2, 1])[0]
        return self.random.randbytes(size)

    def key(self, kind):
        return f"{kind}:{self.random.randrange(6)}"

    def members(self):
        return [f"member {self.random.randrange(300)}" for _ in range(self.random.choice([2, 80]))]

    def any_key(self):
        return self.key(self.random.choice(["string", "hash", "list", "set", "zset", "stream"]))

    def write(self):
        key, value, members, pick = self.key, self.value, self.members, self.random.randrange
        return self.random.choice([
            lambda: ["SET", key("string"), value()],
            lambda: ["SET", key("string"), value(), "PX", self.random.choice([20, 10**7])],
            lambda: ["MSET", key("string"), value(), b"\xff\xff%d" % pick(4), value()],
            lambda: ["MSET", *(f"unique:{self.number}:{n}" for n in range(pick(1, 400) * 2))],
            lambda: ["INCR", key("counter")],
            lambda: ["HSET", key("hash"), *members(), "large", value()],
            lambda: ["HDEL", key("hash"), *members()],
            lambda: ["RPUSH", key("list"), *members()],
            lambda: ["LTRIM", key("list"), pick(50), 200],
            lambda: ["SADD", key("set"), *members()],
            lambda: ["SPOP", key("set"), pick(20)],
            lambda: ["ZADD", key("zset"), *[x for member in members() for x in (pick(9), member)]],
            lambda: ["ZPOPMIN", key("zset"), pick(20)],
            lambda: ["XADD", key("stream"), "MAXLEN", 30, "*", "f", value()],
            lambda: ["JSON.SET", f"user:{pick(200)}", "$", json.dumps({"age": pick(90)})],
            lambda: ["SET", f"user:{pick(200)}", json.dumps({"age": pick(90)}), "EX", 10**4],
            lambda: ["PEXPIRE", self.any_key(), self.random.choice([20, 10**7])],
            lambda: ["DEL", self.any_key(), f"user:{pick(200)}"],
            lambda: ["COPY", self.any_key(), key("copy"), "REPLACE"],
            lambda: ["EVAL", "redis.call('SET', KEYS[1], redis.call('TIME')[2])", 1, key("time")],
        ])()

    def rare_write(self):
        name = f"age{self.random.randrange(2)}"
        return self.random.choice([
            ["FLUSHDB"], ["ASH.COMPACT"], ["RENAME", self.key("copy"), self.key("copy")],
            ["ASH.UPDATE", "user:", "age < 30", '{"young": true}'], ["ASH.INDEX", "DROP", name],
            *[["ASH.INDEX", "CREATE", name, "PREFIX", "user:", "FIELD", "age", "NOWAIT"]] * 2])

    def step(self, client):
        self.number += 1
        if self.random.randrange(8) == 0:
            client.pipeline([["SELECT", 0], self.rare_write()])  # which may not be possible now
        begin, end = self.random.choice([("MULTI", "EXEC"), ("ASH.BEGIN", "ASH.COMMIT")])
        replies = client.pipeline([
            ["SELECT", self.random.choice([0, 0, 1])], *(self.write() for _ in range(6)),
            ["SELECT", MARKS_DATABASE], ["SET", "first", self.number]])
        replies += client.pipeline([
            [begin], ["SET", "a", self.number], ["SET", "pad", self.value()],
            ["HSET", "b", "f", self.number], ["SET", "c", self.number], [end]])
        replies.append(client("SET", "last", self.number))
        assert not any(isinstance(reply, Error) for reply in replies), replies
        self.acknowledged = self.number


class PrefixChecker(Reconnecting):
    def __init__(self, server):
        super().__init__(server)
        self.seen = 0

    def step(self, client):
        replies = client.pipeline([
            ["SELECT", MARKS_DATABASE], ["MULTI"], ["GET", "first"], ["GET", "a"],
            ["HGET", "b", "f"], ["GET", "c"], ["GET", "last"], ["EXEC"]])
        first, a, b, c, last = (int(reply or 0) for reply in replies[-1])
        assert first >= a == b == c >= last >= self.seen, (replies[-1], self.seen)
        self.seen = last
        time.sleep(0.001)
