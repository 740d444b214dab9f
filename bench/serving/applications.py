"""The CPU and the bytes written for a unit of an application's work, beside Valkey and Kvrocks."""
import contextlib
import dataclasses
import hashlib
import itertools
import os
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator

from serving.application_units import CONNECTIONS, WORKLOADS, Unit, Workload
from serving.command_line import ROOT
from serving.engines import Engine, Setup, temporary_engine
from serving.report import print_table, progress
from serving.wire import Answer, Connection

NAMES = ["bullmq", *WORKLOADS]
CHURN_UNITS = 200_000
UNITS_PER_PIPELINE = 100
# A slice is shorter than the second after which Ashlar counts as idle, and shrinks its WAL's ring.
UNITS_PER_SLICE = 100 * CONNECTIONS
JOBS_PER_SLICE = 1000
KVROCKS_CHURN_SECONDS = 10
KVROCKS_SLICE_SECONDS = 0.3
BULLMQ = """
    const { Queue, Worker } = require("bullmq");
    const [port, jobs] = process.argv.slice(1).map(Number);
    const connection = { host: "127.0.0.1", port };
    const queue = new Queue("jobs", { connection });
    let done = 0;
    new Worker("jobs", async () => {}, { connection, concurrency: 16,
      removeOnComplete: { count: 1000 } }).on("completed", () => ++done === jobs && process.exit());
    for (let lane = 0; lane < 16; lane++) (async () => {
      for (let n = lane; n < jobs; n += 16) await queue.add("mail", { to: `user${n}@example.org` });
    })();
"""

# Runs a slice, and returns its number of units and a digest of its replies.
Slice = Callable[[], tuple[int, bytes]]


@dataclasses.dataclass(frozen=True)
class Cost:
    cpu_us: float
    written_bytes: float


def cost_so_far(engine: Engine) -> Cost:
    """Includes the children that have ended. The clock is that of clock_getcpuclockid()."""
    assert engine.process
    children = sum(map(int, engine.proc_file("stat").rpartition(")")[2].split()[13:15]))
    seconds = time.clock_gettime(~engine.process.pid << 3 | 2) + children / os.sysconf("SC_CLK_TCK")
    return Cost(seconds * 1e6, int(engine.proc_file("io").split("write_bytes:")[1].split()[0]))


def shape_of(answer: Answer) -> str:
    kinds = sorted(set(map(shape_of, answer))) if isinstance(answer, list) else []
    return type(answer).__name__ + "".join(kinds)


def rounds(engine: Engine, count: int, seconds: float) -> Iterator[int]:
    """Kvrocks gets fewer after so many seconds, since it would take many minutes for some."""
    deadline = time.monotonic() + seconds
    return itertools.takewhile(lambda _: engine.title != "Kvrocks" or time.monotonic() < deadline,
                               range(count))


def churn(engine: Engine, link: Connection, workload: Workload) -> bytes:
    """Returns a digest of the replies."""
    digest, loading = hashlib.sha1(), workload.load()
    while commands := list(itertools.islice(loading, UNITS_PER_PIPELINE)):
        link.pipeline(commands)
    for _ in rounds(engine, CHURN_UNITS // UNITS_PER_PIPELINE, KVROCKS_CHURN_SECONDS):
        commands = [command for number in range(UNITS_PER_PIPELINE)
                    for command in workload.unit(number % CONNECTIONS)]
        for command, reply in zip(commands, link.pipeline(commands)):
            if command[0] == "SMEMBERS" and isinstance(reply, list):
                reply.sort(key=repr)
            digest.update(repr(reply).encode())
    return digest.digest()


def prepare_units(engine: Engine, name: str, stack: contextlib.ExitStack) -> tuple[Slice, bytes]:
    workload = WORKLOADS[name](engine.title)
    links = [stack.enter_context(Connection(engine.port)) for _ in range(CONNECTIONS)]
    if workload.keeps_snapshot and engine.title == "Ashlar":
        stack.enter_context(Connection(engine.port))("ASH.BEGIN", "READONLY")
    if workload.chunks_strings and engine.title == "Ashlar":
        engine.ask("CONFIG", "SET", "chunk-strings", "yes")
    churned = churn(engine, links[0], workload)

    def run_slice() -> tuple[int, bytes]:
        count, shapes = 0, hashlib.sha1()
        for _ in rounds(engine, UNITS_PER_SLICE // CONNECTIONS, KVROCKS_SLICE_SECONDS):
            count += CONNECTIONS
            units: list[Unit] = [workload.unit(number) for number in range(CONNECTIONS)]
            for link, unit in zip(links, units):
                link.send(unit)
            for link, unit in zip(links, units):
                shapes.update(shape_of(link.receive(len(unit))).encode())
        return count, shapes.digest() * workload.has_equal_replies

    return run_slice, churned * workload.has_equal_replies


def prepare_bullmq(engine: Engine) -> tuple[Slice, bytes]:
    modules = subprocess.check_output(
        [ROOT / "scripts/node_packages", ROOT / "tests/server/clients"], text=True).splitlines()[-1]

    def run_slice() -> tuple[int, bytes]:
        subprocess.run(["node", "-e", BULLMQ, str(engine.port), str(JOBS_PER_SLICE)], check=True,
                       env={**os.environ, "NODE_PATH": modules}, timeout=120)
        return JOBS_PER_SLICE, repr(engine.ask("ZCARD", "bull:jobs:completed")).encode()

    return run_slice, run_slice()[1]


def measure(setup: Setup, durability: str, name: str) -> dict[str, Cost]:
    """By engine. Background work between an engine's slices counts too."""
    with contextlib.ExitStack() as stack:
        engines = {kind: stack.enter_context(temporary_engine(setup, kind, durability))
                   for kind in setup.programs if (name, kind) != ("bullmq", "kvrocks")}
        slices, replies = {}, {}
        for kind, engine in reversed(engines.items()):  # Ashlar's slices follow its churn
            engine.start()
            slices[kind], replies[kind] = (prepare_bullmq(engine) if name == "bullmq"
                                           else prepare_units(engine, name, stack))
            engine.settle(most_seconds=30)
        before = {kind: cost_so_far(engine) for kind, engine in engines.items()}
        units = dict.fromkeys(engines, 0)
        for _ in range(setup.repetitions * setup.seconds):
            for kind in engines:
                count, digest = slices[kind]()
                units[kind] += count
                replies[kind] += digest
        engines["ashlar"].expect(replies["ashlar"] == replies["valkey"], f"{name}, beside Valkey")
        costs = {}
        for kind, engine in engines.items():
            engine.settle(most_seconds=30)
            start, end = before[kind], cost_so_far(engine)
            costs[kind] = Cost((end.cpu_us - start.cpu_us) / units[kind],
                               (end.written_bytes - start.written_bytes) / units[kind])
    progress(f"{name}: " + ", ".join(f"{cost.cpu_us:.0f} µs" for cost in costs.values()))
    return costs


def run(setup: Setup, durability: str, names: list[str]) -> None:
    costs = {name: measure(setup, durability, name) for name in names}
    for title, figure in ("µs of CPU", "cpu_us"), ("Bytes written", "written_bytes"):
        rows = {name: {kind: getattr(cost, figure) for kind, cost in by_engine.items()}
                for name, by_engine in costs.items()}
        ratios = {name: max(row["ashlar"], 1) / max(row["valkey"], 1) for name, row in rows.items()}
        counted = [ratio for name, ratio in ratios.items()
                   if not name.endswith("-chunked") or name.removesuffix("-chunked") not in names]
        print_table(
            f"{title} for a unit, durability {durability}",
            ["workload", *map(str.title, setup.programs), "÷ Valkey"],
            [*([name, *(f"{row[kind]:,.0f}" if kind in row else "–" for kind in setup.programs),
                f"{ratios[name]:.2f}"] for name, row in rows.items()),
             ["geometric mean", *[""] * len(setup.programs),
              f"{statistics.geometric_mean(counted):.2f}"]])
