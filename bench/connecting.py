"""Python's connect(): its rates, a takeover's duration and a guest's memory.

Every client is a process with one thread, and a guest's holder is idle. The stores of a row take
turns, and each figure is the median of the turns. Stores hold 20,000 JSON documents. sqlite3 uses
WAL mode. Valkey syncs its append-only file on each write for `disk`, and each second for `process`.
"""
import contextlib
import functools
import importlib
import itertools
import json
import multiprocessing
import os
import random
import signal
import sqlite3
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import Any

from serving.engines import Setup, temporary_engine

DOCUMENTS = 20_000
CALLS_PER_CLOCK_READING = 50
TURN_SECONDS = 0.2
WRITERS = 4
COPIES = 25  # of the documents, in a large store

Entries = list[tuple[str, Any]]
Opener = Callable[[], Any]
dumps = json.JSONEncoder(separators=(",", ":")).encode


def ashlar(function: str, target: Path | str, durability: str, **options: int) -> Opener:
    return lambda: getattr(importlib.import_module("ashlar"), function)(
        target, durability=durability, **options)


class Sqlite:
    def __init__(self, file: Path) -> None:
        self.cursor = sqlite3.connect(file, isolation_level=None, timeout=60).cursor()
        self.cursor.executescript("""
            PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA cache_size = -65536;
            CREATE TABLE IF NOT EXISTS entries (key TEXT PRIMARY KEY, value TEXT) WITHOUT ROWID""")

    def set(self, key: str, value: Any) -> None:
        self.cursor.execute("INSERT OR REPLACE INTO entries VALUES (?, ?)", (key, dumps(value)))

    def get(self, key: str) -> Any:
        row = self.cursor.execute("SELECT value FROM entries WHERE key = ?", (key,)).fetchone()
        return json.loads(row[0])

    def update(self, entries: Entries) -> None:
        self.cursor.execute("BEGIN IMMEDIATE")
        for entry in entries:
            self.set(*entry)
        self.cursor.execute("COMMIT")


class RedisPy:
    def __init__(self, port: int) -> None:
        self.client = importlib.import_module("redis").Redis("127.0.0.1", port)

    def set(self, key: str, value: Any) -> None:
        self.client.set(key, dumps(value))

    def get(self, key: str) -> Any:
        return json.loads(self.client.get(key))

    def update(self, entries: Entries) -> None:
        self.client.mset({key: dumps(value) for key, value in entries})


class Client:
    """The state of one client process."""

    current: "Client"

    def __init__(self, opener: Opener, entries: Entries) -> None:
        Client.current = self
        self.store = opener()
        self.entries = random.sample(entries, len(entries))
        self.upcoming = itertools.cycle(self.entries)

    def load(self, count: int = 0) -> None:
        for _ in range(max(1, count // len(self.entries))):
            for start in range(0, len(self.entries), DOCUMENTS // 4):
                self.store.update(self.entries[start:start + DOCUMENTS // 4])

    def sets(self, count: int) -> None:
        put = self.store.set
        for key, value in itertools.islice(self.upcoming, count):
            put(key, value)

    def batches(self, count: int) -> None:
        self.store.update(list(itertools.islice(self.upcoming, count)))

    def gets(self, count: int) -> None:
        get = self.store.get
        for key, value in itertools.islice(self.upcoming, count):
            if get(key) != value:
                raise AssertionError(f"{key} has a wrong value")

    def repeat(self, workload: str, deadline: float) -> tuple[int, float]:
        """Returns the number of calls, and the time of the last one."""
        calls = 0
        while time.monotonic() < deadline:
            getattr(self, workload)(CALLS_PER_CLOCK_READING)
            calls += CALLS_PER_CLOCK_READING
        return calls, time.monotonic()

    def take_over(self, holder: int) -> float:
        start = time.monotonic()
        os.kill(holder, signal.SIGKILL)
        self.sets(1)
        return time.monotonic() - start


def call_client(method: str, *arguments: object) -> Any:
    return getattr(Client.current, method)(*arguments)


def start_client(opener: Opener, entries: Entries) -> None:
    Client(opener, entries)


Group = list[ProcessPoolExecutor]


@contextlib.contextmanager
def clients(opener: Opener, entries: Entries, count: int = 1) -> Iterator[Group]:
    """The first one loads the store, and is the holder of a shared folder."""
    with contextlib.ExitStack() as stack:
        group = [stack.enter_context(ProcessPoolExecutor(
            1, multiprocessing.get_context("fork"), start_client, (opener, entries)))
            for _ in range(count)]
        group[0].submit(call_client, "load").result()
        for process in group:
            process.submit(call_client, "sets", 1).result()
        yield group


def rate(group: Group, workload: str) -> float:
    start = time.monotonic()
    running = [process.submit(call_client, "repeat", workload, start + TURN_SECONDS)
               for process in group]
    calls, ends = zip(*(each.result() for each in running))
    return float(sum(calls) / (max(ends) - start))


def print_row(setup: Setup, title: str, workload: str, own: Group, peer: Group, goal: str) -> None:
    turns = [(rate(own, workload), rate(peer, workload)) for _ in range(setup.repetitions)]
    rates = " | ".join(f"{statistics.median(side):,.0f}" for side in zip(*turns))
    ratios = [ours / theirs for ours, theirs in turns]
    print(f"| {workload}, {title} | {rates} | {statistics.median(ratios):.2f} | "
          f"{min(ratios):.2f}–{max(ratios):.2f} | {goal} |", flush=True)


def compare_with_open(setup: Setup, entries: Entries) -> None:
    with (clients(ashlar("connect", setup.folder / "holder", "process"), entries) as holder,
          clients(ashlar("open", setup.folder / "exclusive", "process"), entries) as exclusive):
        for workload in "gets", "sets":
            print_row(setup, "one process, `process` | `open`", workload, holder, exclusive,
                      "0.9, 1")


def compare_with_sqlite(setup: Setup, entries: Entries) -> None:
    with (clients(ashlar("connect", setup.folder / "shared", "disk"), entries, WRITERS) as own,
          clients(functools.partial(Sqlite, setup.folder / "sqlite"), entries, WRITERS) as peer):
        print_row(setup, f"{WRITERS} processes, `disk` | sqlite3", "sets", own, peer, "1.5, 3")
        print_row(setup, "a guest | sqlite3", "gets", own[-1:], peer[-1:], "2, 5")


def multiply(entries: Entries) -> Entries:
    return [(f"{copy}:{key}", value) for copy in range(COPIES) for key, value in entries]


def compare_beyond_memory(setup: Setup, entries: Entries) -> None:
    opener = ashlar("connect", setup.folder / "small", "process", memory_budget=16 << 20)
    with (clients(opener, entries, 2) as own,
          clients(functools.partial(Sqlite, setup.folder / "large"), entries) as peer):
        print_row(setup, f"a guest, {len(entries):,} documents in 16 MiB | sqlite3", "gets",
                  own[-1:], peer, "0.6, 1")


def compare_holders(setup: Setup, entries: Entries) -> None:
    with (clients(ashlar("connect", setup.folder / "visited", "process"), entries, 2) as visited,
          clients(ashlar("connect", setup.folder / "alone", "process"), entries) as alone):
        visited[1].submit(call_client, "gets", len(entries)).result()
        for workload, floor in ("gets", "0.85"), ("sets", "0.75"), ("batches", "0.75"):
            print_row(setup, f"a holder with a guest, {len(entries):,} documents | without",
                      workload, visited[:1], alone, floor)


def compare_with_valkey(setup: Setup, entries: Entries, durability: str) -> None:
    with (temporary_engine(setup, "ashlar", durability) as server,
          temporary_engine(setup, "valkey", durability) as valkey):
        server.start()
        valkey.start()
        url = f"redis://127.0.0.1:{server.port}"
        with (clients(ashlar("connect", setup.folder / durability, durability), entries, 2) as pair,
              clients(ashlar("connect", url, durability), entries) as remote,
              clients(functools.partial(RedisPy, valkey.port), entries) as peer):
            for workload in ("sets",) if durability == "disk" else ("gets", "sets"):
                for name, own in ("a guest", pair[1:]), ("a URL", remote):
                    print_row(setup, f"{name}, `{durability}` | redis-py", workload, own, peer,
                              "1, 2")


def takeover_seconds(folder: Path, entries: Entries, writes: int) -> float:
    with clients(ashlar("connect", folder, "disk"), entries, 2) as (holder, guest):
        holder.submit(call_client, "load", writes).result()
        seconds = guest.submit(call_client, "take_over", holder.submit(os.getpid).result()).result()
        guest.submit(call_client, "gets", len(entries)).result()
        return float(seconds)


def own_mib(script: str) -> float:
    status = subprocess.check_output(
        [sys.executable, "-c", f"{script}\nprint(open('/proc/self/status').read())"], text=True,
        env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)})
    return int(status.split("RssAnon:")[1].split()[0]) / 1024


def guest_mib(folder: Path, entries: Entries) -> float:
    with clients(ashlar("connect", folder, "process"), entries):
        return own_mib(f"import ashlar\ndb = ashlar.connect({str(folder)!r})\n"
                       "for key, _ in db.items(): db.set(key, db[key], durability='process')")


def report(setup: Setup, entries: Entries) -> None:
    """`setup.keys` is the number of writes before the longer takeover."""
    parser = "with" if importlib.import_module("redis.utils").HIREDIS_AVAILABLE else "without"
    print(f"Python's connect(), JSON values, ops/s; redis-py {parser} hiredis\n\n"
          "| workload | peer | Ashlar | peer's | ratio | range | floor, target |\n"
          "|---|---|--:|--:|--:|--:|--:|", flush=True)
    compare_with_open(setup, entries)
    compare_with_sqlite(setup, entries)
    compare_beyond_memory(setup, multiply(entries))
    compare_holders(setup, multiply(entries))
    if setup.programs.keys() >= {"ashlar", "valkey"}:
        for durability in "process", "disk":
            compare_with_valkey(setup, entries, durability)
    else:
        print("\nSkipped redis-py: it needs ashlar-server in the build and valkey-server on PATH.")
    print("\nFrom the holder's SIGKILL to a guest's next durable write (floor 2 s, target 0.5 s):")
    for writes in sorted({len(entries), max(len(entries), setup.keys)}):
        seconds = takeover_seconds(setup.folder / f"takeover{writes}", entries, writes)
        print(f"  {seconds:.3f} s after {writes:,} overwrites", flush=True)
    guest, bare = guest_mib(setup.folder / "memory", entries), own_mib("")
    print(f"A guest that scans, gets and sets has {guest:.1f} MiB of its own, "
          f"{guest - bare:.1f} MiB above the interpreter (limit 16).\n", flush=True)
