"""Data larger than the memory setting: resident memory, Zipfian GETs and the time to restart."""
import base64
import collections
import contextlib
import math
import random
import statistics
import subprocess
import time

from serving import zipf
from serving.engines import ENGINES, VALUE_BYTES, Engine, Setup, temporary_engine
from serving.report import print_table, progress

# One MSET writes a group of keys. A value is the group's number and random text that differs within
# the group, so that it can be checked and does not compress away.
GROUP_KEYS = 1000
FILLERS = [base64.b64encode(random.Random(member).randbytes(VALUE_BYTES))[:VALUE_BYTES - 12]
           for member in range(GROUP_KEYS)]
MOST_GETS = 2_000_000  # in one measurement
MEMORY_ALLOWANCE_MIB = 64
RESTART_SECONDS = 2

LOAD = "load, s"
DISK = "folder after the load, MiB"
MEMORY = "peak resident memory, MiB"
GETS = "Zipfian GETs, thousands a second"
GENERATOR = "CPU of the load generator, % of a core"
RESTART = "first reply after a clean stop, s"
RECOVERY = "first reply after kill -9, s"

Figures = dict[str, list[float]]


def key_of(number: int) -> bytes:
    return b"key:%015d" % number


def value_of(number: int) -> bytes:
    return b"%012d%s" % (number // GROUP_KEYS, FILLERS[number % GROUP_KEYS])


def load_arguments(keys: int) -> list[object]:
    groups = math.ceil(keys / GROUP_KEYS)
    pairs = [word for member, filler in enumerate(FILLERS)
             for word in (f"key:__rand_1st__{member:03d}", f"__rand_1st__{filler.decode()}")]
    return ["-c", 4, "-r", groups, "-n", groups, "--sequential", "MSET", *pairs]


def check_sample(engine: Engine) -> None:
    numbers = [random.randrange(engine.setup.keys) for _ in range(1000)]
    engine.expect(engine.ask("MGET", *map(key_of, numbers)) == list(map(value_of, numbers)),
                  "a sample of the loaded keys")


def load(engine: Engine, figures: Figures) -> None:
    engine.start()
    began = time.monotonic()
    engine.benchmark(*load_arguments(engine.setup.keys))
    figures[LOAD].append(time.monotonic() - began)
    engine.settle(most_seconds=120)
    check_sample(engine)
    figures[MEMORY].append(engine.peak_resident_mib())
    engine.stop()
    figures[DISK].append(sum(path.stat().st_blocks for path in engine.folder.rglob("*")) / 2048)


def kill_while_writing(engine: Engine, figures: Figures) -> None:
    """The writes repeat the load, so the data stays the same."""
    command = engine.benchmark_command("-l", *load_arguments(engine.setup.keys))
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as writer:
        try:
            time.sleep(1)
            engine.expect(writer.poll() is None, "the writes before the kill failed")
            figures[MEMORY].append(engine.peak_resident_mib())
            engine.kill()
        finally:
            writer.kill()


def measure(engine: Engine, pipelines: list[zipf.Pipeline], figures: Figures) -> None:
    last = engine.setup.keys - 1
    figures[RESTART].append(engine.start(key_of(last), value_of(last)))
    warm_up = len(pipelines) // 3
    zipf.send_all(engine, pipelines[:warm_up], engine.setup.seconds)
    rate, generator_share = zipf.send_all(engine, pipelines[warm_up:], engine.setup.seconds)
    figures[GETS].append(rate / 1000)
    figures[GENERATOR].append(100 * generator_share)
    kill_while_writing(engine, figures)
    figures[RECOVERY].append(engine.start(key_of(last), value_of(last)))
    check_sample(engine)
    engine.settle(most_seconds=30)
    figures[MEMORY].append(engine.peak_resident_mib())
    engine.stop()


def row(setup: Setup, label: str, figures: dict[str, Figures]) -> list[str]:
    values = {name: max(some[label]) if label == MEMORY else statistics.median(some[label])
              for name, some in figures.items()}
    most = {MEMORY: setup.memory_mib + MEMORY_ALLOWANCE_MIB, RESTART: RESTART_SECONDS,
            RECOVERY: RESTART_SECONDS}.get(label)
    target, verdict = "", ""
    if most and "ashlar" in values:
        target, verdict = f"≤ {most}", "yes" if values["ashlar"] <= most else "**no**"
    elif label == GETS and {"ashlar", "kvrocks"} <= values.keys():
        ratio = values["ashlar"] / values["kvrocks"]
        target, verdict = "≥ Kvrocks", f"{'yes' if ratio >= 1 else '**no**'}, {ratio:.2f} ×"
    return [label, *(f"{value:.{2 if value < 10 else 0}f}" for value in values.values()),
            target, verdict]


def run(setup: Setup, durability: str) -> None:
    figures: dict[str, Figures] = {name: collections.defaultdict(list) for name in setup.programs}
    with contextlib.ExitStack() as stack:
        engines = {name: stack.enter_context(temporary_engine(setup, name, durability))
                   for name in setup.programs}
        for name, engine in engines.items():
            progress(f"loading {name}")
            load(engine, figures[name])
        for repetition in range(1, setup.repetitions + 1):
            count = 3 * math.ceil(min(MOST_GETS, setup.keys) / 2 / zipf.PIPELINE)
            numbers = zipf.key_numbers(setup.keys, seed=repetition)
            pipelines = zipf.make_pipelines(count, numbers, key_of, value_of)
            for name, engine in engines.items():
                measure(engine, pipelines, figures[name])
                progress(f"{repetition}/{setup.repetitions} {name}: " + "; ".join(
                    f"{label}: {some[-1]:.2f}" for label, some in figures[name].items()))
    print_table(
        f"{setup.keys:,} keys of {VALUE_BYTES} bytes, {setup.memory_mib} MiB for Ashlar and "
        f"Kvrocks, durability {durability}: medians of {setup.repetitions} runs after one load",
        ["", *(ENGINES[name].title for name in setup.programs), "target", "met"],
        (row(setup, label, figures)
         for label in (LOAD, DISK, MEMORY, GETS, GENERATOR, RESTART, RECOVERY)))
