"""Compares two configurations in interleaved runs, by throughput and by the server's CPU time."""
import dataclasses
import statistics
from collections.abc import Callable

from serving.engines import Engine, Setup
from serving.report import progress
from serving.throughput import TESTS, measure


@dataclasses.dataclass(frozen=True)
class Sample:
    rate: float
    cpu_us: float  # of the server, for each request


def take_sample(engine: Engine, test: str) -> Sample:
    before = engine.cpu_seconds()
    rate = measure(engine, TESTS[test])
    return Sample(rate, (engine.cpu_seconds() - before) * 1e6 / (rate * engine.setup.seconds))


def heads(first: str, second: str) -> list[str]:
    return ["test, connections, pipeline", first, second, f"CPU, {first}", f"CPU, {second}",
            "ratio", "floor", "target", "reached"]


def title(subject: str, setup: Setup) -> str:
    return (f"{subject}: thousands of requests a second, and the server's CPU time in µs for each; "
            f"median (range) of {setup.repetitions} interleaved runs of {setup.seconds} s, "
            f"{setup.keys:,} keys")


def compare(setup: Setup, test: str, sides: list[Callable[[str], Sample]],
            goals: tuple[float, float] | None) -> list[str]:
    """Returns a row. The goals are the floor and the target for the first side ÷ the second."""
    samples: list[list[Sample]] = [[], []]
    for repetition in range(setup.repetitions):
        # The order alternates, so that a drift favours neither side.
        for side in (1, 0) if repetition % 2 else (0, 1):
            samples[side].append(sides[side](test))
        progress(f"{repetition + 1}/{setup.repetitions} {test}: "
                 + ", ".join(f"{some[-1].rate:.0f}" for some in samples))
    rates = [[sample.rate / 1e3 for sample in some] for some in samples]
    ratio = statistics.median(first / second for first, second in zip(*rates))
    verdict = ["–"] * 3
    if goals:
        reached = "target" if ratio >= goals[1] else "floor"
        verdict = [*map(str, goals), reached if ratio >= goals[0] else "**below floor**"]
    return [test.upper().replace("-", ", "),
            *(f"{statistics.median(some):.1f} ({min(some):.0f}–{max(some):.0f})" for some in rates),
            *(f"{statistics.median(sample.cpu_us for sample in some):.2f}" for some in samples),
            f"{ratio:.2f}", *verdict]
