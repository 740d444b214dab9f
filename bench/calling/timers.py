"""The runner of bench/timers for asyncio: timers.py FOLDER WORK DOCUMENTS. It prints the delay."""
import asyncio
import sys
import time
from collections.abc import Awaitable, Callable

import ashlar.aio

TIMER_SECONDS = 0.002


async def main(folder: str, work: str, documents: int) -> None:
    async def gets(store: ashlar.aio.Documents) -> None:
        for number in range(1_000_000):
            await store.get(f"d:{number % documents:05}")

    async def scan(store: ashlar.aio.Documents) -> None:
        assert sum([1 async for _ in store.items("d:")]) == documents

    async with ashlar.aio.connect(folder) as db:
        works: dict[str, Callable[[], Awaitable[None]]] = {
            "idle": lambda: asyncio.sleep(3), "gets": lambda: gets(db), "scan": lambda: scan(db),
            "transaction": lambda: db.transact(gets), "transaction_scan": lambda: db.transact(scan)}
        task, worst = asyncio.ensure_future(works[work]()), 0.0
        while not task.done():
            due = time.perf_counter() + TIMER_SECONDS
            await asyncio.sleep(TIMER_SECONDS)
            worst = max(worst, time.perf_counter() - due)
        await task
    print(f"{worst * 1000:.1f}")


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1], sys.argv[2], int(sys.argv[3])))
