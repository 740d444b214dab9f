"""The applications of the soak test, each with a model of its own keys.

A workload's load(), round() and audit() yield (command, expected reply). The expected reply may be
a predicate. Values follow from key and version, so a model holds a few numbers for each key.
"""
import base64
import bisect
import itertools
import random
import time
import zlib
from array import array

_TEXT = base64.b64encode(random.Random(0).randbytes(6 << 20))


def mix(*numbers):
    return zlib.crc32(b"%d" % hash(numbers))


def payload(mean_bytes, *numbers):
    """Random text of 0.2 to 1.8 times the mean size, so that compression hides little."""
    mixed = mix(*numbers)
    start = mixed % (len(_TEXT) - 2 * mean_bytes)
    return _TEXT[start:start + mean_bytes // 5 + (mixed >> 12) % (mean_bytes * 8 // 5)]


def flat(pairs):
    return list(itertools.chain.from_iterable(pairs))


class Workload:
    """`live_bytes` counts the keys, fields, members and values that a client can read now."""

    SHARE = 0  # of all live data

    def __init__(self, all_bytes, rounds_per_second):
        self.target_bytes = int(all_bytes * self.SHARE)
        self.rounds_per_second = rounds_per_second
        self.random = random.Random(type(self).__name__)
        self.live_bytes = 0
        self.written_bytes = 0

    def count(self, size, removed_size=0):
        self.written_bytes += size
        self.live_bytes += size - removed_size


class Documents(Workload):
    """JSON documents under two indexes. Every eighth version of a document is its deletion, and
    each version draws its owner from the eight of its team."""

    SHARE, MEAN_BYTES, BATCH, TEAM_SIZE = 0.4, 940, 90, 64

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.teams = self.target_bytes // (1000 * self.TEAM_SIZE * 7 // 8)
        self.numbers = range(self.teams * self.TEAM_SIZE)
        self.versions = array("I", (mix(number) % 8 for number in self.numbers))
        self.stars = array("I", bytes(4 * len(self.numbers)))

    def owner(self, number):
        return number % self.teams * 8 + mix(number, self.versions[number]) % 8

    def text(self, number):
        version = self.versions[number]
        if version % 8 == 7:
            return None
        return b'{"id":%d,"owner":%d,"version":%d,"stars":%d,"body":"%s"}' % (
            number, self.owner(number), version, self.stars[number],
            payload(self.MEAN_BYTES, number, version))

    def size(self, number):
        text = self.text(number)
        return len(b"doc:%d" % number) + len(text) if text else 0

    def members(self, team):
        return [number for number in self.numbers[team::self.teams]
                if self.versions[number] % 8 != 7]

    def owned_by(self, owner):
        return [number for number in self.members(owner // 8) if self.owner(number) == owner]

    def load(self):
        for name, fields in ("by_owner", ["owner", "FIELD", "id"]), ("by_id", ["id"]):
            yield ["ASH.INDEX", "CREATE", name, "PREFIX", "doc:", "FIELD", *fields], "OK"
        for number in self.numbers:
            if text := self.text(number):
                self.count(self.size(number))
                yield ["SET", b"doc:%d" % number, text], "OK"

    def round(self, turn):
        for number in self.random.sample(self.numbers, self.BATCH):
            old_size = self.size(number)
            self.versions[number] += 1
            self.stars[number] = 0
            self.count(self.size(number), old_size)
            key, text = b"doc:%d" % number, self.text(number)
            yield (["SET", key, text], "OK") if text else (["DEL", key], 1)
        for number in self.random.sample(self.numbers, self.BATCH // 3):
            yield ["GET", b"doc:%d" % number], self.text(number)
        query = [self.find, self.count_team, self.find, self.update][turn % 4]
        yield query(self.random.randrange(self.teams * 8))

    def find(self, owner):
        rows = flat((b"doc:%d" % number, self.text(number)) for number in self.owned_by(owner))
        return ["ASH.FIND", "doc:", f"owner = {owner}", "SORTBY", "id"], [None, rows]

    def count_team(self, owner):
        first = owner - owner % 8
        return (["ASH.COUNT", "doc:", f"owner >= {first} and owner < {first + 8}"],
                len(self.members(owner // 8)))

    def update(self, owner):
        numbers = self.owned_by(owner)
        for number in numbers:
            old_size = self.size(number)
            self.stars[number] += 1
            self.count(self.size(number), old_size)
        return ["ASH.UPDATE", "doc:", f"owner = {owner}", '{"$inc": {"stars": 1}}'], len(numbers)

    def audit(self):
        for number in self.numbers:
            yield ["GET", b"doc:%d" % number], self.text(number)
        existing = sum(version % 8 != 7 for version in self.versions)
        for field in "id", "owner":
            yield ["ASH.COUNT", "doc:", f"{field} >= 0"], existing


class Sessions(Workload):
    """Keys that are written once and expire. Their lifetime keeps their number steady."""

    SHARE, MEAN_BYTES, BATCH = 0.2, 485, 80
    CLOCK_MARGIN_MS = 1000  # this near its deadline, a key may be present or absent

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.population = self.target_bytes // 500
        self.lifetime_ms = 1000 * self.population / (self.BATCH * self.rounds_per_second)
        self.deadlines_ms = array("q")
        self.first_live = 0

    def entry(self, number):
        return b"session:%08x" % (number * 0x9E3779B1 % 2**32), payload(self.MEAN_BYTES, number)

    def create(self, lifetime_ms):
        key, value = self.entry(len(self.deadlines_ms))
        self.deadlines_ms.append(int(1000 * time.time() + lifetime_ms))
        self.count(len(key) + len(value))
        return ["SET", key, value, "NX", "PXAT", self.deadlines_ms[-1]], "OK"

    def read(self, number):
        key, value = self.entry(number)
        deadline_ms, sent_ms = self.deadlines_ms[number], 1000 * time.time()

        def is_the_value_until_its_deadline(reply):
            if reply is None:
                return 1000 * time.time() > deadline_ms - self.CLOCK_MARGIN_MS
            return reply == value and sent_ms < deadline_ms + self.CLOCK_MARGIN_MS
        return ["GET", key], is_the_value_until_its_deadline

    def load(self):
        for number in range(self.population):
            yield self.create(self.lifetime_ms * (number + 1) / self.population)

    def round(self, turn):
        for _ in range(self.BATCH):
            yield self.create(self.lifetime_ms)
        numbers, now_ms = range(len(self.deadlines_ms)), 1000 * time.time()
        while self.first_live in numbers and self.deadlines_ms[self.first_live] < now_ms:
            self.live_bytes -= sum(map(len, self.entry(self.first_live)))
            self.first_live += 1
        near = int(5 * self.BATCH * self.rounds_per_second)  # expiring within 5 s
        for choices in numbers, numbers[max(0, self.first_live - near):self.first_live + near]:
            yield from map(self.read, self.random.choices(choices, k=self.BATCH // 4))

    def audit(self):
        yield from map(self.read, range(len(self.deadlines_ms)))


class Jobs(Workload):
    """Queues with a steady backlog. A job is a hash, whose name moves from list to list."""

    SHARE, MEAN_BYTES, BATCH, QUEUES = 0.19, 955, 40, 8
    TAKE = """local jobs = {}
              for i = 1, ARGV[1] do jobs[i] = redis.call('RPOPLPUSH', KEYS[1], KEYS[2]) end
              return jobs"""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.backlog = self.target_bytes // (1000 * self.QUEUES)
        self.firsts = [0] * self.QUEUES

    def jobs(self, queue, first, count):
        return [(b"job:%d:%d" % (queue, number), payload(self.MEAN_BYTES, queue, number))
                for number in range(first, first + count)]

    @staticmethod
    def size(jobs):
        return sum(2 * len(key) + len(data) + len("dataattempts0") for key, data in jobs)

    def add(self, queue, jobs, length):
        self.count(self.size(jobs))
        for key, data in jobs:
            yield ["HSET", key, "data", data, "attempts", 0], 2
        yield ["LPUSH", f"waiting:{queue}", *(key for key, _ in jobs)], length + len(jobs)

    def slices(self, queue):
        for offset in range(0, self.backlog, 500):
            yield offset, self.jobs(queue, self.firsts[queue] + offset,
                                    min(500, self.backlog - offset))

    def load(self):
        for queue in range(self.QUEUES):
            for offset, jobs in self.slices(queue):
                yield from self.add(queue, jobs, offset)

    def round(self, turn):
        queue = turn % self.QUEUES
        first, waiting, active = self.firsts[queue], f"waiting:{queue}", f"active:{queue}"
        self.firsts[queue] += self.BATCH
        new_jobs = self.jobs(queue, first + self.backlog, self.BATCH)
        steps = list(self.add(queue, new_jobs, self.backlog))
        yield ["MULTI"], "OK"
        yield from ((command, "QUEUED") for command, _ in steps)
        yield ["EXEC"], [reply for _, reply in steps]
        jobs = self.jobs(queue, first, self.BATCH)
        yield ["BLMOVE", waiting, active, "RIGHT", "LEFT", 1], jobs[0][0]
        yield ["EVAL", self.TAKE, 2, waiting, active, self.BATCH - 1], [key for key, _ in jobs[1:]]
        for key, data in jobs:
            yield ["HINCRBY", key, "attempts", 1], 1
            yield ["HGET", key, "data"], data
            yield ["LREM", active, -1, key], 1
            yield ["DEL", key], 1
        self.live_bytes -= self.size(jobs)
        yield ["EXISTS", active, f"job:{queue}:{self.random.randrange(first + self.BATCH)}"], 0

    def audit(self):
        for queue in range(self.QUEUES):
            yield ["LLEN", f"waiting:{queue}"], self.backlog
            for offset, jobs in self.slices(queue):
                yield (["LRANGE", f"waiting:{queue}", -offset - len(jobs), -offset - 1],
                       [key for key, _ in reversed(jobs)])
                for key, data in jobs:
                    yield ["HMGET", key, "data", "attempts"], [data, b"0"]


class Streams(Workload):
    """Capped streams with two consumer groups. Each turn leaves some entries unacknowledged, which
    another consumer claims in the next."""

    SHARE, MEAN_BYTES, BATCH, STREAMS, ABANDONED = 0.2, 480, 80, 8, 4
    GROUPS = "billing", "search"

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.length = self.target_bytes // (500 * self.STREAMS)
        self.firsts = [1] * self.STREAMS

    def entries(self, stream, first, count):
        return [[b"%d-0" % number, [b"data", payload(self.MEAN_BYTES, stream, number, 0)]]
                for number in range(first, first + count)]

    @staticmethod
    def size(entries):
        return sum(16 + len(field) + len(value) for _, (field, value) in entries)

    def add(self, stream, entries, *options):
        self.count(self.size(entries))
        for name, fields in entries:
            yield ["XADD", f"events:{stream}", *options, name, *fields], name

    def slices(self, stream):
        for offset in range(0, self.length, 50):
            yield self.entries(stream, self.firsts[stream] + offset, min(50, self.length - offset))

    def read(self, stream, entries):
        return ["XRANGE", f"events:{stream}", entries[0][0], entries[-1][0]], entries

    def load(self):
        for stream in range(self.STREAMS):
            for entries in self.slices(stream):
                yield from self.add(stream, entries)
            for group in self.GROUPS:
                yield ["XGROUP", "CREATE", f"events:{stream}", group, "$"], "OK"

    def round(self, turn):
        stream = turn % self.STREAMS
        key, first = b"events:%d" % stream, self.firsts[stream]
        end = first + self.length
        self.firsts[stream] += self.BATCH
        entries = self.entries(stream, end, self.BATCH)
        yield from self.add(stream, entries)
        abandoned = self.entries(stream, end - self.ABANDONED, self.ABANDONED) if first > 1 else []
        consumer = b"worker%d" % (turn % 3)
        done = [name for name, _ in abandoned + entries[:-self.ABANDONED]]
        for group in self.GROUPS:
            yield ["XAUTOCLAIM", key, group, consumer, 0, "0-0"], [b"0-0", abandoned, []]
            yield (["XREADGROUP", "GROUP", group, consumer, "COUNT", 1000, "STREAMS", key, ">"],
                   [[key, entries]])
            yield ["XACK", key, group, *done], len(done)
            yield ["XPENDING", key, group], [self.ABANDONED, entries[-self.ABANDONED][0],
                                             entries[-1][0], [[consumer, b"%d" % self.ABANDONED]]]
        start = self.random.randrange(first, end - 10)
        yield self.read(stream, self.entries(stream, start, 10))
        yield ["XTRIM", key, "MAXLEN", self.length], self.BATCH
        self.live_bytes -= self.size(self.entries(stream, first, self.BATCH))

    def audit(self):
        for stream in range(self.STREAMS):
            yield ["XLEN", f"events:{stream}"], self.length
            yield from (self.read(stream, entries) for entries in self.slices(stream))


class Leaderboard(Workload):
    """One large sorted set. A score is league * players + player, so no two are equal."""

    SHARE, MEMBER_BYTES, BATCH, LEAGUES = 0.01, 40, 40, 256

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.players = range(self.target_bytes // self.MEMBER_BYTES)
        self.versions = array("I", bytes(4 * len(self.players)))
        self.leagues = [array("I") for _ in range(self.LEAGUES)]
        for player in self.players:
            self.leagues[self.league(player)].append(player)

    def league(self, player):
        return mix(player, self.versions[player]) % self.LEAGUES

    def score(self, player):
        return self.league(player) * len(self.players) + player

    @staticmethod
    def name(player):
        return b"player:%08x%017d" % (mix(player), player)

    def rank(self, player):
        league = self.league(player)
        return sum(map(len, self.leagues[:league])) + bisect.bisect_left(
            self.leagues[league], player)

    def rows(self, players):
        return flat((self.name(player), b"%d" % self.score(player)) for player in players)

    def load(self):
        for player in self.players:
            self.count(self.MEMBER_BYTES)
            yield ["ZADD", "leaderboard", self.score(player), self.name(player)], 1

    def round(self, turn):
        for player in self.random.sample(self.players, self.BATCH):
            old_score, league = self.score(player), self.leagues[self.league(player)]
            del league[bisect.bisect_left(league, player)]
            self.versions[player] += 1
            bisect.insort(self.leagues[self.league(player)], player)
            self.count(self.MEMBER_BYTES, self.MEMBER_BYTES)
            yield (["ZINCRBY", "leaderboard", self.score(player) - old_score, self.name(player)],
                   b"%d" % self.score(player))
        for player in self.random.sample(self.players, self.BATCH // 8):
            yield ["ZRANK", "leaderboard", self.name(player)], self.rank(player)
        best = itertools.chain.from_iterable(map(reversed, reversed(self.leagues)))
        yield (["ZREVRANGE", "leaderboard", 0, 9, "WITHSCORES"],
               self.rows(itertools.islice(best, 10)))

    def audit(self):
        yield ["ZCARD", "leaderboard"], len(self.players)
        ranked = flat(self.leagues)
        for first in range(0, len(ranked), 500):
            yield (["ZRANGE", "leaderboard", first, first + 499, "WITHSCORES"],
                   self.rows(ranked[first:first + 500]))


# Sessions are loaded last, because they start to expire at once.
WORKLOADS = Documents, Jobs, Streams, Leaderboard, Sessions
