"""A primary with one replica: SET throughput, the time of a full copy, lag, and peak memory."""
import collections
import contextlib
import dataclasses
import random
import statistics
import time
from collections.abc import Callable, Iterator

from serving import lag, large, throughput
from serving.engines import ENGINES, START_SECONDS, VALUE_BYTES, Engine, Setup, temporary_engine
from serving.report import print_table, progress
from serving.wire import ErrorReply, Failure

TESTS = ["set", "copy", "lag"]
SET_TEST = throughput.TESTS["set-50-16"]


def wait_for(replica: Engine, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + START_SECONDS
    while time.monotonic() < deadline:
        with contextlib.suppress(ErrorReply):  # Valkey answers LOADING at first
            if condition():
                return
        time.sleep(0.005)
    raise Failure(f"{replica.title} does not catch up:\n{replica.log.read_text()[-2000:]}")


def follow(primary: Engine, replica: Engine) -> None:
    """Returns when the replica has its copy and answers reads."""
    replica.ask("REPLICAOF", "127.0.0.1", primary.port)
    wait_for(replica, lambda: "master_link_status:up" in str(replica.ask("INFO", "replication"))
             and replica.ask("GET", "absent") is None)


def catch_up(primary: Engine, replica: Engine) -> float:
    """Returns the seconds that it took, and compares a sample of the keys."""
    began = time.monotonic()
    marker = random.randbytes(8).hex().encode()
    primary.ask("SET", "marker", marker)
    wait_for(replica, lambda: replica.ask("GET", "marker") == marker)
    seconds = time.monotonic() - began
    keys = [b"key:%012d" % random.randrange(primary.setup.keys) for _ in range(1000)]
    replica.expect(replica.ask("MGET", *keys) == primary.ask("MGET", *keys), "the replica's keys")
    return seconds


def verdict(figure: float, floor: float, target: float) -> str:
    sign = 1 if target > floor else -1
    if sign * figure < sign * floor:
        return "**below floor**"
    return "target" if sign * figure >= sign * target else "floor"


class Comparison:
    def __init__(self, setup: Setup, durability: str, rate: int, copy_keys: int) -> None:
        self.setup = setup
        self.durability = durability
        self.rate = rate
        self.copy_keys = copy_keys
        # By the name of the figure and of the engine.
        self.figures: dict[tuple[str, str], list[float]] = collections.defaultdict(list)

    def note(self, what: str, name: str, figure: float) -> None:
        self.figures[what, name].append(figure)
        progress(f"{name} {what}: {figure:.2f}")

    @contextlib.contextmanager
    def pair(self, name: str, keys: int) -> Iterator[list[Engine]]:
        """Two running servers, which are not linked yet."""
        with contextlib.ExitStack() as stack:
            engines: dict[str, Engine] = {}
            for role in "primary", "replica":
                setup = dataclasses.replace(self.setup, folder=self.setup.folder / role, keys=keys)
                setup.folder.mkdir(exist_ok=True)
                engines[role] = stack.enter_context(temporary_engine(setup, name, self.durability))
                engines[role].start()
            if name == "valkey":  # by default it waits 5 s for more replicas
                engines["primary"].ask("CONFIG", "SET", "repl-diskless-sync-delay", 0)
            yield list(engines.values())
            for role, engine in engines.items():
                self.note(role, name, engine.peak_resident_mib())

    def measure_stream(self, name: str, tests: list[str]) -> None:
        with self.pair(name, self.setup.keys) as (primary, replica):
            throughput.load(primary)
            follow(primary, replica)
            catch_up(primary, replica)
            replica.settle(most_seconds=4)
            if "lag" in tests:
                lags = lag.measure(primary.port, replica.port, self.rate, self.setup.seconds,
                                   self.setup.keys)
                self.note("lag", name, 1000 * statistics.quantiles(lags, n=100)[98])
                self.note("median lag", name, 1000 * statistics.median(lags))
            if "set" in tests:
                self.note("set", name, throughput.measure(primary, SET_TEST) / 1000)
                self.note("catch-up", name, catch_up(primary, replica))
            primary.expect("sync_full:1\\r" in str(primary.ask("INFO", "stats")),
                           "the replica lost its link and needed another full copy")

    def measure_copy(self, name: str) -> None:
        with self.pair(name, self.copy_keys) as (primary, replica):
            primary.benchmark(*large.load_arguments(self.copy_keys))
            primary.settle(most_seconds=60)
            began = time.monotonic()
            follow(primary, replica)
            self.note("copy", name, time.monotonic() - began)
            large.check_sample(replica)
            replica.expect(replica.ask("DBSIZE") == primary.ask("DBSIZE"), "the number of keys")

    def rows(self) -> Iterator[list[str]]:
        titles = {"set": "SET, 50 connections, pipeline 16, thousands a second",
                  "catch-up": "catching up afterwards, s",
                  "copy": f"full copy of {self.copy_keys:,} keys, s",
                  "lag": f"p99 lag at {self.rate:,} writes a second, ms",
                  "median lag": "median lag, ms",
                  "primary": "primary's peak resident memory, MiB",
                  "replica": "replica's peak resident memory, MiB"}
        most_mib = self.setup.memory_mib + large.MEMORY_ALLOWANCE_MIB
        for what, title in titles.items():
            if (what, "ashlar") not in self.figures:
                continue
            is_memory = what in ("primary", "replica")
            runs = [self.figures[what, name] for name in self.setup.programs]
            ours, theirs = (max(some) if is_memory else statistics.median(some) for some in runs)
            goals = {"set": ["1.0", "1.5", verdict(ours / theirs, 1.0, 1.5)],
                     "copy": ["1.0", "0.3", verdict(ours / theirs, 1.0, 0.3)],
                     "lag": ["50 ms", "5 ms", verdict(ours, 50, 5)]}.get(what, ["–"] * 3)
            if is_memory:
                goals = [f"{most_mib} MiB", "–", "floor" if ours <= most_mib else "**below floor**"]
            yield [title, f"{ours:.2f}", f"{theirs:.2f}", f"{ours / theirs:.2f}", *goals]

    def run(self, tests: list[str], copy_repetitions: int) -> None:
        if {"set", "lag"} & set(tests):
            for name in [*self.setup.programs] * self.setup.repetitions:
                self.measure_stream(name, tests)
        if "copy" in tests:
            for name in [*self.setup.programs] * copy_repetitions:
                self.measure_copy(name)
        print_table(
            f"A primary and one replica: medians, durability {self.durability}, values of "
            f"{VALUE_BYTES} bytes, {self.setup.memory_mib} MiB for each Ashlar server",
            ["figure", *(ENGINES[name].title for name in self.setup.programs), "÷ Valkey", "floor",
             "target", "reached"], self.rows())
