"""modify() changes one document through a function."""
import asyncio
import dataclasses
from concurrent.futures import ThreadPoolExecutor

import pytest

import ashlar
import ashlar.aio


def count(document):
    document["n"] += 1


def test_it_keeps_the_ttl_and_the_text_of_what_it_does_not_change(db):
    text = b'{"price":0.10000000000000000001,"list":[1.10,%s],"n":%d}'
    db.raw.set("k", text % (b"2", 1), ttl=3600)
    assert db.modify("k", count)["n"] == 2
    db.modify("k", lambda document: {**document, "n": 7})
    db.modify("k", lambda document: document["list"].append(3))
    assert db.raw["k"] == text % (b"2,3", 7)
    assert db.ttl("k") > 3500
    with pytest.raises(ashlar.NotFoundError):
        db.modify("none", count)
    db["n"] = 1
    assert db.modify("n", lambda n: n + 1) == db["n"] == 2


@dataclasses.dataclass
class Part:
    n: int


def test_it_tells_a_new_document_from_other_results(db):
    db["k"] = original = {"list": [{"a": 1}], "n": 1}
    for change in (lambda d: d.setdefault("list", []), lambda d: d["list"][0], lambda d: d["n"]):
        assert db.modify("k", change) == original
    for change in (lambda d: d["list"].pop(), lambda d: Part(d["n"]), {"n": 2}):
        with pytest.raises(TypeError):
            db.modify("k", change)
    assert db["k"] == original


def test_it_is_atomic_and_joins_a_transaction(db):
    async def from_tasks():
        store = ashlar.aio.Database(db)
        await asyncio.gather(*(store.modify("k", count) for _ in range(10)))
        async with store.transaction() as transaction:
            await asyncio.gather(transaction.modify("k", count), store.modify("k", count))

    db["k"] = {"n": 0}
    with ThreadPoolExecutor(4) as threads:
        list(threads.map(lambda _: db.modify("k", count), range(40)))
    asyncio.run(from_tasks())
    with db.transaction() as transaction:
        db.modify("k", count)
        transaction.rollback()
    assert db["k"] == {"n": 52}
