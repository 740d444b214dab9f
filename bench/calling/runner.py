"""The runner of bench/calls for Python: runner.py blocking|asyncio FOLDER DOCUMENTS_FILE.

Each side has a method for each call. It takes a list with the arguments of each repetition, which
are prepared before the clock starts, and returns the checksum of what it has read.
"""
import asyncio
import itertools
import json
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import ashlar

from .asyncio_calls import AsyncioCalls
from .blocking_calls import BlockingCalls
from .sqlite_calls import SqliteCalls

KEYS_PER_CALL = {"get_many": 20, "batch": 100, "feed": 100}
WRITES = ("set", "batch", "patch", "transaction", "synced_transaction", "modify")


def key_of(number: int) -> str:
    return f"user:{number:07}"


class Documents:
    """The lines of the file, which may be too many to hold as objects."""

    def __init__(self, path: Path) -> None:
        self._file = path.open("rb")
        self._offsets = [0, *itertools.accumulate(map(len, self._file))]

    def __iter__(self) -> Iterator[tuple[str, str]]:
        self._file.seek(0)
        return ((key_of(n), line.decode().rstrip()) for n, line in enumerate(self._file))

    def numbers(self, seed: int, count: int) -> Iterator[int]:
        for _ in range(count):
            seed = seed * 48271 % 2147483647
            yield seed % (len(self._offsets) - 1)

    def argument(self, call: str, number: int, seed: int) -> Any:
        if call in ("set", "batch", "feed"):
            self._file.seek(self._offsets[number])
            return key_of(number), {**json.loads(self._file.readline()), "visits": seed}
        if call in ("page", "count_where"):
            return f"city{number % 100}"
        if call == "find_one":
            return f"user{number}@example.com"
        return 18 + number % 60 if call == "filter" else key_of(number)


def load(folder: Path, documents: Documents) -> ashlar.Database:
    db = ashlar.connect(folder, durability="process")
    entries = iter(documents)
    while part := list(itertools.islice(entries, 1000)):
        db.raw.update((key, text.encode()) for key, text in part)
    db.create_index("by_email", "user:", "email", unique=True)
    db.create_index("by_city", "user:", ["city", "score"])
    db.compact()
    return db


async def answer(side: Any, checker: BlockingCalls | SqliteCalls, documents: Documents, call: str,
                 times: int, seed: int) -> str:
    """`checker` makes the untimed calls on the side's database."""
    if not hasattr(side, call):
        return "unsupported"
    size = KEYS_PER_CALL.get(call, 1)
    numbers = list(documents.numbers(seed, times * size))
    arguments: Any = [documents.argument(call, number, seed) for number in numbers]
    if call == "feed":
        arguments = checker.fill_feed(arguments), len(arguments)
    elif size > 1:
        arguments = [arguments[first:first + size] for first in range(0, len(arguments), size)]
    start = time.process_time_ns()
    checksum = getattr(side, call)(arguments)
    if asyncio.iscoroutine(checksum):
        checksum = await checksum
    spent = time.process_time_ns() - start
    if call in WRITES:
        checksum = checker.get([key_of(number) for number in numbers[-100:]])
    return f"{spent} {checksum}"


async def main(interface: str, folder: Path, file: Path) -> None:
    documents = Documents(file)
    sqlite = SqliteCalls(folder / "sqlite.db", documents)
    with load(folder / "ashlar", documents) as db:
        blocking = BlockingCalls(db)
        ours = {"blocking": blocking, "asyncio": AsyncioCalls(ashlar.aio.Database(db))}[interface]
        print("ready", flush=True)
        for side, call, times, seed in map(str.split, sys.stdin):
            arguments = documents, call, int(times), int(seed)
            print(await (answer(ours, blocking, *arguments) if side == "ashlar"
                         else answer(sqlite, sqlite, *arguments)), flush=True)


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3])))
