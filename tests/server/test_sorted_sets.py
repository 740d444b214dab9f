"""Sorted sets, compared with Redis."""
import itertools
import time

import pytest

from client import NULL_ARRAY, Error, Typed
from differential import STEPS, Pair, unordered_pairs
from redis_versions import comparable_numbers
from servers import wait_until

KEYS = ["a", "b", "c"]
SPECIAL_SCORES = ["inf", "-inf", "+inf", "0", "-0", "1e308", "-1e308", "0.1", "5e-324", "-5e-324"]
BAD_WORDS = ["", "x", "nan", "(", "(nan", "[", "+", "-", "1x", " 1", "1e999", "0x10", "-1", "0",
             "1", "2", "9223372036854775807", "-9223372036854775808", "9223372036854775808",
             "WITHSCORES", "LIMIT", "REV", "BYLEX", "BYSCORE", "NX", "XX", "GT", "LT", "INCR",
             "WEIGHTS", "AGGREGATE", "MIN", "COUNT"]

# Names of 1,024 bytes or more are keyed by that much of them and a digest.
NAMES = {
    "inline": [b"", b"a", b"a\0", b"b", b"\xff", b"10", b"9"],
    "large": [b"member:%d" % number for number in range(300)],
    "long": [stem[:length] + tail
             for stem in (b"s" * 1024, b"\xff" * 1024)
             for length in (119, 120, 1022, 1023, 1024)
             for tail in (b"", b"\0", b"a", b"ab", b"b" * 700, b"c", b"\xff", b"\xff\xff")],
}


def without_negative_zero(reply):
    """Redis keeps the sign of a zero score in a large set only."""
    if isinstance(reply, list):
        return [without_negative_zero(element) for element in reply]
    return {b"-0": b"0", Typed(",", "-0"): Typed(",", "0")}.get(reply, reply)


class SignlessPair(Pair):
    def __call__(self, *command, normalize=None):
        if str(command[0]).startswith(("Z", "BZ")):
            normalize = normalize or without_negative_zero
        return super().__call__(*command, normalize=normalize)


class Commands:
    """Random commands. With `by_name`, all scores are equal and ranges are of names."""

    def __init__(self, random, names, by_name=False):
        self.random = random
        self.pick = random.choice
        self.names = names
        self.by_name = by_name

    def maybe(self, *words, chance=0.4):
        return list(words) if self.random.random() < chance else []

    def score(self):
        if self.by_name:
            return 7
        return self.pick(self.maybe(*SPECIAL_SCORES, chance=0.15) or range(-4, 5))

    def rank(self):
        return self.random.randint(-len(self.names), len(self.names)) // self.pick([1, 2, 8])

    def bound(self):
        if self.by_name:
            name = self.pick(self.names) + self.pick([b"", b"", b"0"])
            return self.pick([b"-", b"+", b"[" + name, b"[" + name, b"(" + name, b"(" + name])
        return self.pick(["", "("]) + str(self.score())

    def limit(self):
        return self.maybe("LIMIT", self.pick([-1, 0, 0, 1, 2, 9]), self.pick([-2, -1, 0, 1, 3, 50]))

    def operands(self):
        keys = self.random.choices(KEYS * 4 + ["absent", "set", "set"], k=self.pick([1, 2, 3]))
        return [len(keys), *keys]

    def add(self):
        options = self.maybe(self.pick(["NX", "XX", "GT", "LT"])) + self.maybe("CH")
        count = self.pick([1, 2, len(self.names) // 3])
        pairs = [(self.score(), self.pick(self.names)) for _ in range(count)]
        return ["ZADD", self.pick(KEYS), *options, *itertools.chain(*pairs)]

    def increment(self):
        key, options = self.pick(KEYS), self.maybe(self.pick(["NX", "XX", "GT", "LT"]))
        start = self.pick([["ZINCRBY", key], ["ZADD", key, "INCR", *options]])
        return [*start, self.score(), self.pick(self.names)]

    def member(self):
        name, count = self.pick([("ZSCORE", 1), ("ZRANK", 1), ("ZREVRANK", 1), ("ZMSCORE", 3),
                                 ("ZREM", 1), ("ZREM", 3), ("ZCARD", 0)])
        return [name, self.pick(KEYS), *self.random.choices(self.names, k=count)]

    def range(self):
        key, by = self.pick(KEYS), "LEX" if self.by_name else "SCORE"
        ranks, bounds = [self.rank(), self.rank()], [self.bound(), self.bound()]
        scores = [] if self.by_name else self.maybe("WITHSCORES")
        general = self.pick([ranks, [*bounds, "BY" + by, *self.limit()]]) + self.maybe("REV")
        return self.pick([
            ["ZRANGE", key, *general, *scores],
            ["ZRANGE", key, *general, *scores],
            ["ZREVRANGE", key, *ranks, *scores],
            [self.pick(["ZRANGEBY", "ZREVRANGEBY"]) + by, key, *bounds, *self.limit(), *scores],
            ["ZLEXCOUNT" if self.by_name else "ZCOUNT", key, *bounds],
            self.pick([["ZRANGESTORE", self.pick(KEYS + ["stored"]), key, *general],
                       ["ZREMRANGEBYRANK", key, *ranks], ["ZREMRANGEBY" + by, key, *bounds]]),
        ])

    def pop(self):
        end, count = self.pick(["MIN", "MAX"]), self.pick([0, 1, 2, 20])
        return self.pick([["ZPOP" + end, self.pick(KEYS), *self.maybe(count)],
                          ["ZMPOP", *self.operands(), end, *self.maybe("COUNT", count)]])

    def algebra(self):
        name, operands = self.pick(["ZUNION", "ZINTER", "ZDIFF"]), self.operands()
        options = []
        if name != "ZDIFF":
            options = self.maybe("WEIGHTS", *(self.score() for _ in range(operands[0])))
            options += self.maybe("AGGREGATE", self.pick(["SUM", "MIN", "MAX"]))
        return self.pick([[name, *operands, *options, *self.maybe("WITHSCORES", chance=0.8)],
                          [name + "STORE", self.pick(KEYS + ["stored"]), *operands, *options],
                          ["ZINTERCARD", *operands, *self.maybe("LIMIT", self.pick([0, 1, 5]))]])

    def any(self):
        kinds = [self.add] * 4 + [self.range] * 6 + [self.member] * 3 + [self.pop]
        return self.pick(kinds + ([] if self.by_name else [self.increment, self.algebra] * 2))()

    def damaged(self):
        name, *arguments = self.any()
        at = self.random.randrange(len(arguments) + 1)
        bad_word = self.pick(comparable_numbers(BAD_WORDS))
        replacement = self.pick([[], [bad_word], [self.pick(["string", "set"])]])
        arguments[at:at + self.pick([0, 1, 1])] = replacement
        if name in ("ZRANK", "ZREVRANK") and len(arguments) == 3:
            arguments.append("surplus")  # Redis 7.0 lacks the option WITHSCORE
        return [name, *arguments]


@pytest.fixture
def both(pair):
    return SignlessPair(pair.ours, pair.theirs)


def members_of(count, score=lambda number: number):
    return [part for number in range(count) for part in (score(number), f"member:{number}")]


@pytest.mark.parametrize("by_name", [False, True], ids=["scores", "names"])
@pytest.mark.parametrize("names", NAMES)
def test_random_commands_agree_with_redis(both, names, by_name):
    both("SADD", "set", *NAMES[names][::2])
    commands = Commands(both.random, NAMES[names], by_name)
    both.run(lambda run: run(*commands.any()), STEPS // 3)


@pytest.mark.parametrize("by_name", [False, True], ids=["scores", "names"])
def test_bad_arguments_and_wrong_types_agree_with_redis(both, by_name):
    both("SADD", "set", "a", "b")
    commands = Commands(both.random, NAMES["inline"], by_name)

    def step(run):
        if run.random.random() < 0.1:
            run("SET", "string", "value")
        run(*run.random.choice([commands.add, commands.damaged, commands.damaged])())

    both.run(step, STEPS // 2)


def test_names_in_a_small_set_with_mixed_scores_agree_with_redis(both):
    scored, named = (Commands(both.random, NAMES["inline"], by_name) for by_name in (False, True))
    both.run(lambda run: run(*run.random.choice([scored.add, named.range])()), STEPS // 5)


def test_a_queue_with_adds_among_popped_scores_agrees_with_redis(both):
    """Removes enough at both ends for the set to split its bounds into spans, and join them."""
    random, serial = both.random, itertools.count()
    commands = Commands(random, NAMES["large"])
    commands.score = lambda: random.randint(-1000, 1000)

    def step(run):
        wanted = 400 - run("ZCARD", "a")
        for _ in range(random.choice([0, 1, 12])):
            name = f"job:{next(serial)}" + "x" * random.choice([0, 150])
            run("ZADD", "a", commands.score(), name)
        if wanted > 300:
            run("ZADD", "a", *members_of(wanted, lambda _: random.randint(-50, 50)))
        run(random.choice(["ZPOPMIN", "ZPOPMAX"]), "a", random.choice([1, 1, 5, 40]))
        for name in run("ZRANGE", "a", 0, 0, *commands.maybe("REV")):
            run(*random.choice([["ZREM", "a", name], ["ZADD", "a", commands.score(), name]]))
        run("ZCOUNT", "a", commands.bound(), commands.bound())
        run("ZRANGE", "a", commands.rank(), commands.rank(), *commands.maybe("REV"))

    both.run(step, STEPS // 10)


def test_names_with_one_stem_are_ordered_when_they_exceed_the_sort_buffer(client):
    names = [b"s" * 1024 + b"%02d" % number + b"x" * (number % 3 * 300_000) for number in range(32)]
    for name in names:
        client("ZADD", "z", 1, name)
    assert client("ZRANGE", "z", 0, -1) == names
    assert client("ZREVRANGE", "z", 2, -1) == names[-3::-1]
    assert client("ZRANK", "z", names[20]) == 20
    assert client("ZREMRANGEBYRANK", "z", 1, 29) == 29
    assert client("ZRANGE", "z", 0, -1) == [names[0], *names[30:]]


@pytest.mark.parametrize("size", [5, 500])
def test_scanning_finds_every_member(both, size):
    both("ZADD", "z", *members_of(size, lambda number: -number / 4))
    found = []
    for client in (both.ours, both.theirs):
        cursor, page = client("ZSCAN", "z", 0, "MATCH", "*[1-3]", "COUNT", 30)
        while cursor != b"0":
            cursor, more = client("ZSCAN", "z", cursor, "MATCH", "*[1-3]", "COUNT", 30)
            page += more
        found.append(set(unordered_pairs(page)))
    assert found[0] == found[1] != set()
    for arguments in (["z", "x"], ["z", 0, "COUNT", 0], ["z", 0, "MATCH"], ["absent", 0, "x"]):
        both("ZSCAN", *arguments)


@pytest.mark.parametrize("size", [5, 500])
def test_random_members_are_members_with_their_scores(client, size):
    client("ZADD", "z", *members_of(size))
    for count in (0, 1, 3, size - 1, size + 9, -1, -2 * size):
        pairs = unordered_pairs(client("ZRANDMEMBER", "z", count, "WITHSCORES"))
        assert len(pairs) == (min(count, size) if count >= 0 else -count)
        assert count < 0 or len(set(pairs)) == len(pairs)
        assert all(name == b"member:" + score for name, score in pairs)
    assert len({client("ZRANDMEMBER", "z") for _ in range(200)}) >= 5
    assert isinstance(client("ZRANDMEMBER", "z", -2**62), Error)


def test_random_member_replies_agree_with_redis(both):
    both("ZADD", "one", 1.5, "a")
    both("SET", "string", "value")
    for key, arguments in itertools.product(["one", "absent", "string"], [
            [], [0], [2], [-2, "WITHSCORES"], [1, "x"], ["x"], [-2**63], [2**62, "WITHSCORES"]]):
        both("ZRANDMEMBER", key, *arguments)


@pytest.mark.parametrize("size", [5, 500])
def test_changes_keep_the_expiry_time_and_stores_drop_it(both, size):
    both("ZADD", "z", *members_of(size))
    for command in (["ZADD", "z", -1, "new"], ["ZPOPMIN", "z"], ["ZREMRANGEBYRANK", "z", 1, 1],
                    ["ZRANGESTORE", "z", "z", 1, -1], ["ZUNIONSTORE", "z", 2, "z", "z"],
                    ["COPY", "z", "copy"], ["RENAME", "copy", "z"], ["ZPOPMAX", "z"],
                    ["ZREMRANGEBYSCORE", "z", "-inf", "inf"], ["ZADD", "z", 1, "a"]):
        both("EXPIRE", "z", 1000)
        both(*command)
        both.compare_database()


@pytest.mark.parametrize("size", [5, 500])
def test_a_command_that_changes_nothing_does_not_abort_a_watch(server, client, size):
    watcher = server.connect()
    client("ZADD", "z", *members_of(size))
    watcher("WATCH", "z", "absent")
    client.pipeline([["ZADD", "z", 1, "member:1"], ["ZADD", "z", "GT", 0, "member:1"],
                     ["ZINCRBY", "z", 0, "member:1"], ["ZREM", "z", "x"], ["ZPOPMIN", "z", 0],
                     ["ZREMRANGEBYSCORE", "z", -9, -1], ["ZADD", "absent", "XX", 1, "a"],
                     ["ZINTERSTORE", "absent", 2, "z", "absent"]])
    assert watcher.pipeline([["MULTI"], ["PING"], ["EXEC"]])[-1] == ["PONG"]
    watcher("WATCH", "z")
    client("ZADD", "z", 2.5, "member:2")
    assert watcher.pipeline([["MULTI"], ["PING"], ["EXEC"]])[-1] == NULL_ARRAY


def test_blocking_pops_that_need_not_wait_agree_with_redis(both):
    both("ZADD", "z", *members_of(20))
    both("SET", "string", "value")
    for timeout, keys in itertools.product([0.01, -1, "x"], ["absent z", "absent", "string z"]):
        both("BZPOPMIN", *keys.split(), timeout)
        both("BZPOPMAX", *keys.split(), timeout)
        for options in (["MIN"], ["MAX", "COUNT", 3], ["MAX", "COUNT", 0], ["x"]):
            both("BZMPOP", timeout, len(keys.split()), *keys.split(), *options)
    for command in (["MULTI"], ["BZPOPMIN", "absent", 0], ["BZMPOP", 0, 1, "x", "MIN"], ["EXEC"]):
        both(*command)


def test_blocked_clients_are_served_in_order(server, client):
    waiters = []
    for command in (["BZPOPMAX", "other", "z", 0], ["BZMPOP", 0, 1, "z", "MIN", "COUNT", 2],
                    ["BZPOPMIN", "z", 0]):
        waiters.append(server.connect())
        waiters[-1].send(*command)
        wait_until(lambda: client.info("clients")["blocked_clients"] == str(len(waiters)))
    client("SET", "other", "a string wakes no client")
    assert client("ZADD", "z", 1, "a", 2, "b", 3, "c") == 3
    assert waiters[0].read() == [b"z", b"c", b"3"]
    assert waiters[1].read() == [b"z", [[b"a", b"1"], [b"b", b"2"]]]
    client("ZADD", "source", 4, "d")
    assert client("ZUNIONSTORE", "z", 1, "source") == 1
    assert waiters[2].read() == [b"z", b"d", b"4"]
    assert client("EXISTS", "z") == 0


def test_a_set_and_its_bounds_survive_a_kill(server, redis_server):
    both = SignlessPair(server.connect(), redis_server.connect())
    both("ZADD", "z", *members_of(500))
    both("ZPOPMIN", "z", 100)
    both("ZADD", "z", 5, "urgent", 1e9, b"long" * 500)
    server.kill()
    both.ours = server.start().connect()
    both.compare_database()
    both("ZPOPMIN", "z", 2)
    both("ZPOPMAX", "z")


QUEUE_STEPS = {
    "in_order": lambda n: [["ZADD", "q", 1e6 + n, f"job:{n}"], ["ZPOPMIN", "q"]],
    "from_the_top": lambda n: [["ZADD", "q", -n, f"job:{n}"], ["ZPOPMAX", "q"]],
    "by_name": lambda n: [["ZADD", "q", 1e6 + n, f"job:{n}"], ["ZRANGE", "q", 0, 0],
                          ["ZREM", "q", f"member:{n}", f"job:{n - 1000}"]],
    "before_popped": lambda n: [["ZADD", "q", 1e6 + n, f"job:{n}", -1, "urgent"],
                                ["ZPOPMIN", "q"], ["ZPOPMIN", "q"]],
    "among_popped": lambda n: [["ZADD", "q", 1e6 + n, f"job:{n}", 1e6 + n // 2 - 1000, n],
                               ["ZPOPMIN", "q", 2]],
}


@pytest.mark.parametrize("kind", QUEUE_STEPS)
def test_a_queue_does_not_slow_down_on_tombstones(client, kind):
    """Compares a used queue with a new one, in alternation, so that load affects both alike."""
    def run(key, first, count):
        commands = [[name, key, *rest] for n in range(first, first + count)
                    for name, _, *rest in QUEUE_STEPS[kind](n)]
        start = time.monotonic()
        assert not any(isinstance(reply, Error) for reply in client.pipeline(commands))
        return time.monotonic() - start

    for key in ("used", "new"):
        client("ZADD", key, *members_of(1000))
    used = 4 * STEPS // 500 * 500
    for first in range(0, used, 500):
        run("used", first, 500)
    rounds = [(run("used", used + n, 50), run("new", n, 50)) for n in range(0, 500, 50)]
    used_seconds, new_seconds = map(min, zip(*rounds))
    assert client("ZCARD", "used") == 1000
    assert used_seconds < 4 * new_seconds
