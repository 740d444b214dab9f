"""Requests a second under valkey-benchmark, and their ratios to Valkey's and Kvrocks'."""
import collections
import dataclasses
import itertools
import math
import random
import statistics

from serving.engines import ENGINES, VALUE_BYTES, Engine, Setup, temporary_engine
from serving.report import print_table, progress
from serving.wire import Answer, Failure

LOADED_VALUE = random.Random(1).randbytes(VALUE_BYTES // 2).hex().encode()
KEYS_PER_MSET = 100
SAMPLE_KEYS = 1000
LONGEST_SECONDS = 60


@dataclasses.dataclass(frozen=True)
class Test:
    command: str
    connections: int
    pipeline: int
    floor: float  # of the ratio to Valkey
    target: float
    kvrocks_floor: float = 0


# Reads come first, while the data is as it was loaded.
TESTS = {f"{test.command}-{test.connections}-{test.pipeline}": test for test in [
    Test("get", 50, 16, 1.0, 1.3), Test("get", 50, 1, 0.8, 1.1), Test("get", 1, 1, 0.8, 1.1),
    Test("set", 50, 16, 1.0, 2.0), Test("set", 50, 1, 0.8, 1.1), Test("set", 1, 1, 0.8, 1.1),
    *(Test(command, 50, 16, 0.5, 1.0, 1.5) for command in ("hset", "lpush", "zadd"))]}


def load(engine: Engine) -> None:
    """Uses MSET, because Kvrocks syncs each command of a pipeline separately."""
    keys = engine.setup.keys
    pairs = ["key:__rand_int__", LOADED_VALUE.decode()] * KEYS_PER_MSET
    engine.benchmark("-c", 4, "-r", keys, "-n", math.ceil(keys / KEYS_PER_MSET), "--sequential",
                     "MSET", *pairs)
    engine.settle(most_seconds=4)


def is_value(answer: Answer) -> bool:
    return isinstance(answer, bytes) and len(answer) == VALUE_BYTES


def check_strings(engine: Engine, share_written: float) -> None:
    numbers = [random.randrange(engine.setup.keys) for _ in range(SAMPLE_KEYS)]
    values = engine.ask("MGET", *(b"key:%012d" % number for number in numbers))
    assert isinstance(values, list)
    engine.expect(all(map(is_value, values)), "a key has no value of the right size")
    changed = sum(value != LOADED_VALUE for value in values)
    engine.expect(changed >= share_written * SAMPLE_KEYS / 2 - 15, "acknowledged SETs are missing")
    engine.expect(changed == 0 or share_written > 0, "a value is not the one that was loaded")


def check(engine: Engine, test: Test, requests: float, abandoned: float) -> None:
    """Checks a sample. `requests` is an estimate, so sizes are only checked to a factor of two.

    The server may also have run up to `abandoned` requests whose replies were not awaited.
    """
    keys = engine.setup.keys
    share_written = 1 - math.exp(-requests / keys)
    if test.command in ("get", "set"):
        check_strings(engine, share_written if test.command == "set" else 0)
        return
    if test.command == "lpush":
        size, expected = engine.ask("LLEN", "mylist"), requests
        is_right = is_value(engine.ask("LINDEX", "mylist", -1))
    elif test.command == "hset":
        size, expected = engine.ask("HLEN", "myhash"), share_written * keys
        page = engine.ask("HSCAN", "myhash", 0, "COUNT", 100)
        is_right = (isinstance(page, list) and isinstance(page[1], list)
                    and all(map(is_value, page[1][1::2])))
    else:
        size, expected = engine.ask("ZCARD", "myzset"), share_written * keys
        page = engine.ask("ZRANGE", "myzset", 0, 99, "WITHSCORES")
        assert isinstance(page, list)
        scores = [float(score) for score in page[1::2] if isinstance(score, bytes)]
        is_right = bool(scores) and scores == sorted(scores)
    engine.expect(is_right, f"the contents after {test.command}")
    engine.expect(isinstance(size, int) and expected / 2 <= size <= 2 * expected + abandoned,
                  f"{size!r} elements after {test.command}, instead of about {expected:.0f}")


def measure(engine: Engine, test: Test) -> float:
    """Measures for longer if too few pipelines were answered, as on a disk with slow syncs."""
    seconds = engine.setup.seconds
    requests = abandoned = 0.0
    while seconds <= max(engine.setup.seconds, LONGEST_SECONDS):
        rate = engine.benchmark("-t", test.command, "-c", test.connections, "-P", test.pipeline,
                                "-r", engine.setup.keys, "--duration", seconds)
        requests += rate * seconds
        abandoned += test.connections * test.pipeline
        if rate * seconds >= 3 * test.connections * test.pipeline:
            check(engine, test, requests, abandoned)
            return rate
        seconds *= 3
    raise Failure(f"{engine.title} answers too few requests to measure {test.command}")


def row(test: Test, durability: str, rates: dict[str, list[float]]) -> list[str]:
    medians = {name: statistics.median(some) for name, some in rates.items()}
    ratios = {name: medians["ashlar"] / medians[name]
              for name in ("valkey", "kvrocks") if {name, "ashlar"} <= medians.keys()}
    verdict = "–"
    if ratios.get("valkey", math.inf) < test.floor or (
            ratios.get("kvrocks", math.inf) < test.kvrocks_floor):
        verdict = "**below floor**"
    elif "valkey" in ratios:
        verdict = "target" if ratios["valkey"] >= test.target else "floor"
    return [f"{test.command.upper()}, {test.connections}, {test.pipeline}", durability,
            *(f"{medians[name] / 1e3:.1f} ({min(some) / 1e3:.0f}–{max(some) / 1e3:.0f})"
              for name, some in rates.items()),
            *(f"{ratios[name]:.2f}" if name in ratios else "–" for name in ("valkey", "kvrocks")),
            f"{test.floor}" + f", and {test.kvrocks_floor} × Kvrocks" * (test.kvrocks_floor > 0),
            f"{test.target}", verdict]


def run(setup: Setup, durabilities: list[str], tests: list[str]) -> None:
    rates: dict[tuple[str, str], dict[str, list[float]]] = collections.defaultdict(dict)
    for repetition, durability, name in itertools.product(
            range(1, setup.repetitions + 1), durabilities, setup.programs):
        with temporary_engine(setup, name, durability) as engine:
            engine.start()
            if any(TESTS[test].command in ("get", "set") for test in tests):
                load(engine)
            for test in tests:
                rate = measure(engine, TESTS[test])
                rates[test, durability].setdefault(name, []).append(rate)
                progress(f"{repetition}/{setup.repetitions} {durability} {name} {test}: {rate:.0f}")
    print_table(
        f"Thousands of requests a second: median (range) of {setup.repetitions} runs of "
        f"{setup.seconds} s, {setup.keys:,} keys of {VALUE_BYTES} bytes",
        ["test, connections, pipeline", "durability",
         *(ENGINES[name].title for name in setup.programs),
         "÷ Valkey", "÷ Kvrocks", "floor", "target", "reached"],
        (row(TESTS[test], durability, rates[test, durability])
         for durability in durabilities for test in tests))
