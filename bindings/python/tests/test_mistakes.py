"""Mistakes and habits from other databases that would lose data or mislead."""
import asyncio
import datetime
import inspect
import itertools
import time
import warnings

import pytest

import ashlar
from support import in_threads


@pytest.mark.parametrize("duration", [3600, datetime.timedelta(hours=1)])
def test_a_duration_does_not_depend_on_a_frozen_clock(db, monkeypatch, duration):
    db.set("a", 1)
    with monkeypatch.context() as frozen:
        frozen.setattr(time, "time", lambda: 1000.0)
        db.expire("a", duration)
    assert 3500 < db.ttl("a") < 3601


@pytest.mark.parametrize("value", [7, "text", [1]])
def test_a_merge_patch_does_not_replace_what_is_no_object(db, value):
    db.set("user:1", {})
    db.set("user:next", value)
    for update in {"plan": "free"}, {}:
        with pytest.raises(ashlar.InvalidArgumentError, match="user:next"):
            db.update_where("user:", {}, update)
        with pytest.raises(ashlar.InvalidArgumentError, match="not an object"):
            db.patch("user:next", update)
    assert (db["user:1"], db["user:next"]) == ({}, value)


@pytest.mark.parametrize("charge", [
    lambda db: db.patch("credit", {"$inc": {"n": -5}}),
    lambda db: db.update({"credit": {"n": db["credit"]["n"] - 5}}),
    lambda db: db.update_where("credit", {}, {"$inc": {"n": -5}}),
    lambda db: db.transact(lambda tx: tx.patch("credit", {"$inc": {"n": -5}}))])
@pytest.mark.filterwarnings("error")
def test_the_first_conflict_with_the_bodys_own_write_warns(db, charge):
    def order(tx):
        tx["order"] = tx["credit"]
        charge(db)

    db["credit"] = {"n": 100}
    with pytest.raises(ashlar.TransactionWarning, match="its own body"):
        db.transact(order)
    assert dict(db) == {"credit": {"n": 95}}


@pytest.mark.filterwarnings("error")
def test_only_a_tasks_own_write_warns(db):
    async def order(tx):
        await tx.set("order", await tx.get("credit"))
        await shared.increment("credit", -5)

    async def count(tx):
        await tx.set("n", await tx.get("n", 0) + 1)

    async def main():
        await asyncio.gather(*(shared.transact(count) for _ in range(10)),
                             *(shared.increment("n") for _ in range(10)))
        with pytest.raises(ashlar.TransactionWarning, match="its own body"):
            await shared.transact(order)

    shared = ashlar.aio.Database(db)
    asyncio.run(main())
    assert dict(db) == {"credit": -5, "n": 20}


@pytest.mark.filterwarnings("error")
def test_a_conflict_with_another_thread_does_not_warn(db):
    def body(tx):
        tx["copy"] = tx.get("n", 0)
        if db.increment("audit") == 1:
            in_threads(lambda: db.increment("n"))

    db.transact(body)
    assert dict(db) == {"audit": 2, "copy": 1, "n": 1}


def test_a_cursor_is_false_without_rows(users):
    for cursor in users.find("user:", {"age": 99}), users.items("x"), users.values("x"):
        assert not cursor
    found = users.find("user:", {"age": 30})
    assert found and len(list(found)) == 1 and found

    async def main():
        cursor = ashlar.aio.Database(users).find("user:", {"age": 99})
        with pytest.warns(ashlar.ArgumentWarning, match="find_one"):
            assert cursor
        async with cursor:
            assert not cursor

    asyncio.run(main())


def test_a_loop_that_feeds_itself_warns(db):
    db.update({"o:1": 1, "o:2": 2})
    with pytest.warns(ashlar.TransactionWarning, match="never end"), db.transaction() as tx:
        for key, value in itertools.islice(tx.items("o:"), 10):
            tx["o:v2:" + key[2:]] = value
    with pytest.warns(ashlar.TransactionWarning, match="never end"), db.transaction() as tx:
        for key, value in itertools.islice(tx.find("o:"), 100):
            tx["o:w:" + key[2:]] = value
    with warnings.catch_warnings(action="error"), db.transaction() as tx:
        for key, value in tx.items("o:"):
            tx[key] = tx["p:" + key] = value + 1


def test_a_warning_comes_once_for_each_place(db):
    db["u:1"] = {"zip": "1"}
    with warnings.catch_warnings(record=True, action="default") as caught:
        for number in range(5):
            db.count_where("u:", {"zip": number})
            db.find_one("u:", {"zip": number})
    assert [each.filename for each in caught] == [__file__] * 2


def test_earlier_right_calls_do_not_use_up_the_checks(db):
    assert not db.find("u:", 'title contains "lamp"')
    db.update({"u:1": {"title": "a lamp", "age": 21}, "u:2": {"title": "a desk", "age": 30}})
    for number in range(2000):
        db.find_one("u:", {"age": 100 + number})
    for words, call in [("matches /lamp/", lambda: db.find("u:", 'title contains "lamp"')),
                        ("reverse range", lambda: db.find("u:", sort=[("_id", -1)])),
                        ("by itself", lambda: db.find("u:", without="title age")),
                        ("write 21", lambda: db.delete_where("u:", 'age != "21"', limit=1))]:
        with pytest.warns(ashlar.ComparisonWarning, match=words):
            call()
    with pytest.raises(ashlar.InvalidArgumentError, match="spare none"):
        db.update_where("u:", 'id nOt in ("u:2")', {"$set": {"owner": {"id": 7}}})


def test_a_timestamp_as_a_ttl_and_durability_in_a_transaction_warn(db):
    for call in (lambda: db.set("k", 1, ttl=time.time() + 60), lambda: db.expire("k", time.time()),
                 lambda: db.transact(lambda tx: tx.set("k", 1, durability="disk"))):
        with pytest.warns(ashlar.ArgumentWarning):
            call()


# A right call of each public method that takes arguments. The others take none.
WHERE = {"age": 30}
RIGHT_CALLS = {
    "add": ("user:", {"age": 1}, 100), "insert": ("user:9", {"age": 1}, 100),
    "set": ("user:1", {"age": 1}, 100, None), "get": ("user:1", 0), "exists": ("user:1",),
    "delete": ("user:1", None), "get_many": (["user:1"], 0), "get_path": ("user:1", "age", 0),
    "get_collection": ("user:1",), "pop": ("user:1", 0), "setdefault": ("user:9", "x"),
    "update": ({"user:9": 1},), "increment": ("n", 2), "compare_and_set": ("n", 5, 6),
    "ttl": ("user:1",), "expire": ("user:1", 100), "persist": ("user:1",),
    "count": ("user:",), "keys": ("user:",), "items": ("user:",), "values": ("user:",),
    "range": ("user:1", "user:3"), "delete_range": ("user:1", "user:3"),
    "patch": ("user:1", {"age": 1}), "find": ("user:", WHERE), "find_one": ("user:", WHERE),
    "explain": ("user:", WHERE), "count_where": ("user:", WHERE), "group": ("user:", WHERE),
    "count_by": ("user:", "age", WHERE), "distinct": ("user:", "age", WHERE),
    "delete_where": ("user:", WHERE), "update_where": ("user:", WHERE, {"$inc": {"age": 1}}),
    "update_one": ("user:", WHERE, {"$inc": {"age": 1}}), "create_index": ("i", "user:", "age"),
    "changes": ("user:",), "items_and_changes": ("user:",), "transact": (len,),
    "drop_index": ("i",), "rebuild_index": ("i",), "remove_batch_job": ("j",), "backup": ("b",),
    "checkpoint": ("c",), "savepoint": ("s",), "rollback_to": ("s",),
}


def outcome(db, name, arguments):
    """Returns None if the call is refused or warned of."""
    with db.transaction() as tx, warnings.catch_warnings(action="error"):
        try:
            result = getattr(tx, name)(*arguments)
            return list(result) if isinstance(result, ashlar.Cursor) else result, dict(tx)
        except (TypeError, ValueError, KeyError, Warning):
            return None
        finally:
            tx.rollback()


def test_no_extra_swapped_or_misspelt_argument_is_ignored(users):
    users["n"] = 5
    functions = [ashlar.open, ashlar.connect, ashlar.new_id, ashlar.words, ashlar.restore_backup,
                 ashlar.list_backups, ashlar.verify_backups, ashlar.encode_common]
    objects = [users, users.raw, users.batch(), users.items(), users.snapshot(), users.changes()]
    methods = [(name, member) for each in objects for name, member in inspect.getmembers(each)
               if inspect.isroutine(member) and not name.startswith("_")]
    for name, call in methods + [(each.__name__, each) for each in functions]:
        right = RIGHT_CALLS.get(name, ())
        with pytest.raises(TypeError):
            call(*right, *["extra"] * (1 if right else 5))
        with pytest.raises(TypeError):
            call(*right, limt=1)
    for name, right in RIGHT_CALLS.items():
        if len(right) > 1 and hasattr(ashlar.Transaction, name):
            expected = outcome(users, name, right)
            assert expected is not None
            for at in range(len(right) - 1):
                swapped = (*right[:at], right[at + 1], right[at], *right[at + 2:])
                assert outcome(users, name, swapped) != expected, (name, swapped)
