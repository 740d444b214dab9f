"""A client in a process of its own, so that each side can import another build's package."""
import ctypes
import dataclasses
import itertools
import multiprocessing
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any, NamedTuple

from ordering import consistency
from ordering.consistency import Ledger
from ordering.inputs import Request, Store, requests
from ordering.sql_store import PostgresStore, SqliteStore
from ordering.tables import Scale
from serving.wire import Failure

HOT_DOCUMENT, HOT_COUNTER = "hot:document", "hot:counter"
LIKE = {"$inc": {"likes": 1}}
HOT_UPDATES = ["patch", "increment", "patch in transact"]


class Address(NamedTuple):
    system: str  # "ashlar", "sqlite", or an isolation level of PostgreSQL
    target: str
    memory_mib: int


@dataclasses.dataclass
class Run:
    """What one client has done."""
    ledger: Ledger = dataclasses.field(default_factory=Ledger)
    latencies: list[float] = dataclasses.field(default_factory=list)
    in_time: int = 0  # the transactions that ended before the deadline
    aborted: int = 0
    cpu_seconds: float = 0
    answers: list[Any] = dataclasses.field(default_factory=list)
    round_trips: dict[str, list[int]] = dataclasses.field(default_factory=dict)


def connect(address: Address) -> Store:
    if address.system == "sqlite":
        return SqliteStore(address.target)
    if address.system != "ashlar":
        return PostgresStore(address.target, address.system)
    import ashlar
    from ordering.ashlar_store import AshlarStore
    return AshlarStore(ashlar.connect(address.target, durability="disk", timeout=60,
                                      memory_budget=address.memory_mib << 20))


class Client:
    """The calls that a Worker accepts."""

    def connect(self, address: Address) -> None:
        self.store = connect(address)
        self.db: Any = getattr(self.store, "db", None)

    def load(self, scale: Scale) -> None:
        self.store.load(scale)

    def check(self, scale: Scale, ledger: Ledger) -> dict[str, object]:
        return consistency.check(self.store, scale, ledger)

    def run_counted(self, scale: Scale, seed: int, count: int) -> Run:
        """Keeps the answers, and measures the CPU of this process."""
        chosen, run = list(itertools.islice(requests(scale, 0, seed), count)), Run()
        start = time.process_time()
        run.answers = [self.store.run(request) for request in chosen]
        run.cpu_seconds = time.process_time() - start
        for request, answer in zip(chosen, run.answers):
            run.ledger.acknowledge(request, answer)
        return run

    def run_traced(self, scale: Scale, seed: int, count: int) -> Run:
        """Keeps the answers, and counts round trips. round_trips.c must be preloaded."""
        counter, run = ctypes.c_long.in_dll(ctypes.CDLL(None), "round_trips"), Run()
        for request in itertools.islice(requests(scale, 0, seed), count):
            before = counter.value
            run.answers.append(self.store.run(request))
            run.round_trips.setdefault(type(request).__name__, []).append(counter.value - before)
            run.ledger.acknowledge(request, run.answers[-1])
        return run

    def run_timed(self, scale: Scale, terminal: int, seed: int, start: float, end: float) -> Run:
        stream, run = requests(scale, terminal, seed), Run()
        attempts = self.store.attempts
        for _ in timed(run, start, end):
            request: Request = next(stream)
            run.ledger.acknowledge(request, self.store.run(request))
        run.aborted = self.store.attempts - attempts - len(run.latencies)
        return run

    def run_hot(self, update: str, start: float, end: float) -> Run:
        def body(tx: Any) -> None:
            run.aborted += 1
            tx.patch(HOT_DOCUMENT, LIKE)

        def in_transaction() -> None:
            self.db.transact(body)
            run.aborted -= 1

        calls: list[Callable[[], object]] = [lambda: self.db.patch(HOT_DOCUMENT, LIKE),
                                             lambda: self.db.increment(HOT_COUNTER), in_transaction]
        call, run = calls[HOT_UPDATES.index(update)], Run()
        for _ in timed(run, start, end):
            call()
        return run

    def hot_state(self) -> tuple[int, int]:
        """The number of updates of the hot keys, and that of WAL syncs."""
        document = self.db.setdefault(HOT_DOCUMENT, {"title": "Green tea", "likes": 0})
        return document["likes"] + self.db.get(HOT_COUNTER, 0), self.db.statistics()["log_syncs"]


def timed(run: Run, start: float, end: float) -> Iterator[None]:
    """Repeats a loop's body between two times of the monotonic clock, and records its latency."""
    time.sleep(max(0, start - time.monotonic()))
    now = time.monotonic()
    while now < end:
        yield
        before, now = now, time.monotonic()
        run.latencies.append(now - before)
        run.in_time += now < end


class Worker:
    """The parent's end. `build` is the build folder whose Python package the process imports."""

    def __init__(self, build: Path, preload: Path | None = None) -> None:
        self.pipe, far = multiprocessing.Pipe()
        environment = {"PATH": os.environ["PATH"], "LD_PRELOAD": str(preload or ""),
                       "PYTHONPATH": f"{Path(__file__).parents[1]}:{build / 'bindings/python'}",
                       "PYTHONDONTWRITEBYTECODE": "1"}
        with far:
            self.process = subprocess.Popen(
                [sys.executable, "-P", "-c", f"import {__name__} as w; w.serve({far.fileno()})"],
                pass_fds=[far.fileno()], env=environment)

    def __enter__(self) -> "Worker":
        return self

    def __exit__(self, error: object, *_: object) -> None:
        self.pipe.close()
        if error:
            self.process.kill()
        self.process.wait()

    def start(self, method: Callable[..., object], *arguments: object) -> None:
        self.pipe.send((method, arguments))

    def result(self) -> Any:
        try:
            return self.pipe.recv()
        except EOFError:
            raise Failure(f"a client ended with code {self.process.wait()}") from None

    def call(self, method: Callable[..., object], *arguments: object) -> Any:
        self.start(method, *arguments)
        return self.result()


def serve(descriptor: int) -> None:
    pipe, client = Connection(descriptor), Client()
    while True:
        try:
            method, arguments = pipe.recv()
        except EOFError:
            return client.store.close()
        pipe.send(method(client, *arguments))
