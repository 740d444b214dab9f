"""Application workloads: their data, and their units of work. Each keeps its size constant."""
import collections
import itertools
import json
import random
from collections.abc import Iterator

Command = list[bytes | str | int]
Unit = list[Command]
CONNECTIONS = 32


class Workload:
    """Two objects for the same kind of server give the same commands."""

    keeps_snapshot = False  # Ashlar has a read-only transaction open meanwhile
    chunks_strings = False  # a setting of Ashlar that is off by default
    has_equal_replies = True

    def __init__(self, server: str) -> None:
        self.has_json = server != "Valkey"
        self.stream_cap: Command = [1000] if server == "Kvrocks" else ["~", 1000]
        self.random = random.Random(1)
        self.serial = itertools.count(1_000_000)
        self._weights: dict[int, list[float]] = {}

    def zipfian(self, count: int) -> int:
        if count not in self._weights:
            self._weights[count] = list(itertools.accumulate(
                rank ** -0.99 for rank in range(1, count + 1)))
        return self.random.choices(range(count), cum_weights=self._weights[count])[0]

    def text(self, size: int) -> str:
        return self.random.randbytes(size // 2).hex()

    def load(self) -> Iterator[Command]:
        raise NotImplementedError

    def unit(self, connection: int) -> Unit:
        raise NotImplementedError


class RateLimiter(Workload):
    """A sliding window of the last 50,000 requests of 2,000 callers."""

    def load(self) -> Iterator[Command]:
        for _ in range(50_000):
            now = next(self.serial)
            yield ["ZADD", f"limit:{self.zipfian(2000)}", now, f"request{now}"]

    def unit(self, connection: int) -> Unit:
        key, now = f"limit:{self.zipfian(2000)}", next(self.serial)
        return [["MULTI"], ["ZREMRANGEBYSCORE", key, 0, now - 50_000],
                ["ZADD", key, now, f"request{now}"], ["ZCARD", key], ["EXPIRE", key, 600], ["EXEC"]]


class Leaderboard(Workload):
    def load(self) -> Iterator[Command]:
        for player in range(100_000):
            yield ["ZADD", "board", self.random.randrange(100_000), f"player{player}"]

    def unit(self, connection: int) -> Unit:
        kind, player = self.random.random(), f"player{self.zipfian(100_000)}"
        if kind < 0.7:
            return [["ZINCRBY", "board", self.random.randint(1, 100), player],
                    ["ZREVRANK", "board", player]]
        first, rows = (0, 10) if kind < 0.9 else (self.random.randrange(99_000), 20)
        return [["ZREVRANGE", "board", first, first + rows - 1, "WITHSCORES"]]


class Timelines(Workload):
    def load(self) -> Iterator[Command]:
        for user in range(5000):
            yield ["RPUSH", f"timeline:{user}", *itertools.islice(self.serial, 100)]

    def unit(self, connection: int) -> Unit:
        key = f"timeline:{self.random.randrange(5000)}"
        if self.random.random() < 0.2:
            return [["LRANGE", key, 0, 29]]
        return [["LPUSH", key, next(self.serial)], ["LTRIM", key, 0, 99]]


class Streams(Workload):
    """Each connection has a stream."""

    def load(self) -> Iterator[Command]:
        for stream in range(CONNECTIONS):
            for entry in itertools.islice(self.serial, 1000):
                yield ["XADD", f"stream:{stream}", f"{entry}-0", "data", self.text(200)]
            yield ["XGROUP", "CREATE", f"stream:{stream}", "workers", "$"]

    def unit(self, connection: int) -> Unit:
        key, entry = f"stream:{connection}", f"{next(self.serial)}-0"
        return [["XADD", key, "MAXLEN", *self.stream_cap, entry, "data", self.text(200)],
                ["XREADGROUP", "GROUP", "workers", "worker", "COUNT", 1, "STREAMS", key, ">"],
                ["XACK", key, "workers", entry]]


class Sessions(Workload):
    def store(self, key: str) -> Command:
        size = min(2000 + int(self.random.expovariate(1 / 8000)), 50_000)
        return ["SET", key, self.text(size), "EX", 3600]

    def load(self) -> Iterator[Command]:
        return (self.store(f"session:{number}") for number in range(5000))

    def unit(self, connection: int) -> Unit:
        key = f"session:{self.random.randrange(5000)}"
        return [["GET", key],
                self.store(key) if self.random.random() < 0.05 else ["EXPIRE", key, 3600]]


class Cache(Workload):
    def load(self) -> Iterator[Command]:
        return (["SET", f"page:{number}", self.text(800), "EX", 3600] for number in range(100_000))

    def unit(self, connection: int) -> Unit:
        key = f"page:{self.zipfian(100_000)}"
        is_read = self.random.random() < 0.87
        return [["GET", key] if is_read else ["SET", key, self.text(800), "EX", 3600]]


class JsonFields(Workload):
    """Documents of 20 KB, whose even fields are numbers. Without JSON commands they are hashes."""

    has_equal_replies = False

    def load(self) -> Iterator[Command]:
        for number in range(1000):
            fields: dict[str, str | int] = {f"field{n}": self.text(174) if n % 2 else n
                                            for n in range(200)}
            yield (["JSON.SET", f"doc:{number}", "$", json.dumps(fields, separators=(",", ":"))]
                   if self.has_json else
                   ["HSET", f"doc:{number}", *itertools.chain.from_iterable(fields.items())])

    def unit(self, connection: int) -> Unit:
        key, even = f"doc:{self.random.randrange(1000)}", 2 * self.random.randrange(100)
        kind, number, text = self.random.randrange(3), f"field{even}", f"field{even + 1}"
        value = self.text(174)
        on_documents: Unit = [["JSON.NUMINCRBY", key, f"$.{number}", 1],
                              ["JSON.SET", key, f"$.{text}", f'"{value}"'],
                              ["JSON.GET", key, f"$.{text}"]]
        on_hashes: Unit = [["HINCRBY", key, number, 1], ["HSET", key, text, value],
                           ["HGET", key, text]]
        return [(on_documents if self.has_json else on_hashes)[kind]]


class Presence(Workload):
    def load(self) -> Iterator[Command]:
        self.rooms = [collections.deque(f"user{n}" for n in itertools.islice(self.serial, 50))
                      for _ in range(20)]
        return (["SADD", f"room:{room}", *members] for room, members in enumerate(self.rooms))

    def unit(self, connection: int) -> Unit:
        room, number = self.random.randrange(20), next(self.serial)
        self.rooms[room].append(f"user{number}")
        unit: Unit = [["SADD", f"room:{room}", f"user{number}"],
                      ["SREM", f"room:{room}", self.rooms[room].popleft()]]
        return unit if number % 5 else [*unit, ["SMEMBERS", f"room:{room}"]]


class PresenceBesideSnapshot(Presence):
    keeps_snapshot = True


class ChunkedSessions(Sessions):
    chunks_strings = True


class ChunkedJsonFields(JsonFields):
    chunks_strings = True


WORKLOADS: dict[str, type[Workload]] = {
    "rate-limiter": RateLimiter, "leaderboard": Leaderboard, "timelines": Timelines,
    "streams": Streams, "sessions": Sessions, "cache": Cache, "json-fields": JsonFields,
    "presence": Presence, "presence-snapshot": PresenceBesideSnapshot,
    "sessions-chunked": ChunkedSessions, "json-fields-chunked": ChunkedJsonFields}
