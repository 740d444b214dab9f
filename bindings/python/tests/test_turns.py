"""A slow transaction commits beside writers that keep changing its key."""
import asyncio
import threading
import time

import pytest

import ashlar
from support import in_threads

BODY_SECONDS = 0.02
RETRIES = 1000  # on a busy host a turn can run out, and the next is granted only after a rest


@pytest.mark.parametrize("write", [
    lambda db: db.increment("hot"),
    lambda db: db.transact(lambda tx: tx.increment("hot"), retries=RETRIES)])
def test_transact_gets_its_turn(db, write):
    done, has_written = threading.Event(), threading.Event()

    def rival():
        while not done.wait(0.001):
            write(db)
            has_written.set()

    def body(tx):
        tx["copy"] = tx["hot"]
        time.sleep(BODY_SECONDS)

    def slow():
        try:
            has_written.wait()
            db.transact(body, retries=RETRIES)
        finally:
            done.set()

    in_threads(rival, slow)
    assert db["copy"] > 0


def test_a_task_gets_its_turn_while_rivals_occupy_all_threads(db):
    async def rival():
        while not await shared.exists("copy"):
            await shared.set("hot", 1)

    async def body(tx):
        await tx.set("copy", await tx.get("hot"))
        await asyncio.sleep(BODY_SECONDS)

    async def main():
        rivals = [rival() for _ in range(ashlar.aio.THREADS_PER_DATABASE + 1)]
        await asyncio.gather(*rivals, shared.transact(body, retries=RETRIES))

    shared = ashlar.aio.Database(db)
    asyncio.run(main())


def test_the_pauses_of_a_crowd_of_tasks_keep_their_attempts_few(db):
    async def add(tx):
        attempts.append(None)
        await tx.set("n", await tx.get("n", 0) + 1)

    async def main():
        await asyncio.gather(*(shared.transact(add, retries=RETRIES) for _ in range(200)))

    attempts, shared = [], ashlar.aio.Database(db)
    asyncio.run(main())
    assert db["n"] == 200 and len(attempts) < 200 * 20


def test_transact_commits_while_listed_keys_expire_in_each_attempt(db):
    with db.transaction() as tx:
        for number in range(3000):
            tx.set(f"lease:{number:04}", 1, ttl=(1 + number) * BODY_SECONDS / 2)

    def body(tx):
        tx["oldest"] = list(tx.keys("lease:", limit=10))
        time.sleep(BODY_SECONDS)

    db.transact(body)
    assert len(db["oldest"]) == 10
