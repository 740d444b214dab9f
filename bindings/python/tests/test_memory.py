"""ashlar.memory(). test_calls.py runs every call on it."""
import asyncio
import decimal
import os
import pickle

import pytest

import ashlar

pytestmark = pytest.mark.filterwarnings("error")


def test_each_database_is_new_and_has_no_files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with ashlar.memory(exact_decimals=True) as db, ashlar.memory() as other:
        db["price"] = decimal.Decimal("0.10")
        assert db["price"] == decimal.Decimal("0.10") and "price" not in other
        assert os.listdir() == [] and repr(db) == "<ashlar.Database ':memory:', open>"
        db.checkpoint("saved")
    with pytest.raises(ashlar.ClosedError):
        db.get("price")
    with ashlar.open("saved") as saved:
        assert saved["price"] == 0.1


def test_the_size_limit_stops_writes_but_not_deletions():
    with ashlar.memory(size_limit=4 << 20) as db:
        with pytest.raises(ashlar.NoSpaceError, match="size limit of 4194304 bytes"):
            for number in range(1000):
                db[f"k:{number}"] = os.urandom(5000).hex()
        assert db.count() == number
        db.clear()
        db["again"] = 1
        assert list(db.keys()) == ["again"]


def test_misuse_is_refused():
    for options in {"size_limit": 0}, {"size_limit": -1}, {"memory_budget": 1}:
        with pytest.raises(ashlar.InvalidArgumentError):
            ashlar.memory(**options)
    with pytest.raises(TypeError):
        ashlar.memory("folder")
    with ashlar.memory() as db, pytest.raises(TypeError, match="in memory"):
        pickle.dumps(db)


def test_asyncio():
    async def main():
        async with ashlar.aio.memory() as db, db.changes() as feed:
            await db.set("k", 1)
            assert [change.key for change in (await anext(feed)).changes] == ["k"]

    asyncio.run(main())
