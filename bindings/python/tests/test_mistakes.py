"""Mistakes and habits from other databases that would lose data or mislead."""
import asyncio
import datetime
import time

import pytest

import ashlar
from support import MODE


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


def test_a_cursor_is_false_without_rows(users):
    for cursor in users.find("user:", {"age": 99}), users.items("x"), users.values("x"):
        assert not cursor
    found = users.find("user:", {"age": 30})
    assert found and len(list(found)) == 1 and found

    async def main():
        cursor = ashlar.aio.Database(users).find("user:", {"age": 99})
        with pytest.raises(TypeError, match="find_one"):
            assert cursor
        async with cursor:
            assert not cursor

    asyncio.run(main())


def test_a_resume_token_needs_the_rows_before_it(users):
    async def main():
        page = ashlar.aio.Database(users).find("user:", limit=2)
        with pytest.raises(ashlar.InvalidArgumentError, match="read the rows"):
            await page.resume_token()
        assert len(await page.to_list()) == 2 and await page.resume_token()
        assert await ashlar.aio.Database(users).find("none:").resume_token() is None

    asyncio.run(main())
    (closed := users.find("user:")).close()
    for cursor in users.find("user:"), closed, users.items():
        with pytest.raises(ashlar.InvalidArgumentError, match="resume token"):
            cursor.resume_token()
    assert users.find("none:").resume_token() is None


def test_an_open_end_of_a_deleted_range_is_spelled_out(db):
    db.update(dict.fromkeys("abcd", 1))
    db.delete_range(..., "b")
    db.delete_range("d", ...)
    assert db.keys() == ["b", "c"]


@pytest.mark.parametrize("scan", ["items", "find"])
def test_a_loop_that_feeds_itself_is_refused(db, scan):
    db.update({"o:1": 1, "o:2": 2})
    # A gateway's record of the scans is full first.
    refusal = ashlar.Error if MODE == "gateway" else ashlar.TooLargeError
    with pytest.raises(refusal, match="transaction|commit"), db.transaction() as tx:
        for number, (key, value) in enumerate(getattr(tx, scan)("o:")):
            tx["o:v2:" + "x" * 200 + key[2:]] = value
            assert number < 5000
    with db.transaction() as tx:
        for key, value in tx.items("o:"):
            if len(key) < 20:
                tx[key + "x"] = value
    assert db.count() == 36


def test_a_write_does_not_exclude_by_a_field_that_means_the_key(db):
    db.update({"u:1": {}, "u:2": {}})
    with pytest.raises(ashlar.InvalidArgumentError, match="spare none"):
        db.update_where("u:", 'id nOt in ("u:2")', {"$set": {"owner": {"id": 7}}})


def test_a_timestamp_is_no_ttl(db):
    db.set("k", 1, ttl=datetime.timedelta(days=36500))
    for ttl in time.time() + 60, datetime.timedelta(seconds=time.time()):
        with pytest.raises(ashlar.InvalidArgumentError, match="timestamp"):
            db.set("k", 2, ttl=ttl)
    assert db["k"] == 1


@pytest.mark.skipif(MODE == "gateway", reason="its commits are in the Raft log")
@pytest.mark.parametrize("write", [
    lambda db: db.set("k", 1, durability="disk"), lambda db: db.delete("k", durability="disk"),
    lambda db: db.transact(lambda tx: tx.set("k", 1), durability="disk")])
def test_a_commit_takes_the_strongest_durability(db, write):
    for _ in range(20):  # the periodic sync alone would not keep up
        db["k"] = 0
        before = db.statistics()["log_syncs"]
        db.transact(lambda _: write(db))
        assert db.statistics()["log_syncs"] > before


# A right call of each method of a transaction that takes several arguments.
WHERE = {"age": 30}
RIGHT_CALLS = {
    "add": ("user:", {"age": 1}, 100), "insert": ("user:9", {"age": 1}, 100),
    "set": ("user:1", {"age": 1}, 100, None), "get": ("user:1", 0),
    "delete": ("user:1", None), "get_many": (["user:1"], 0), "get_path": ("user:1", "age", 0),
    "pop": ("user:1", 0), "setdefault": ("user:9", "x"),
    "increment": ("n", 2), "compare_and_set": ("n", 5, 6),
    "expire": ("user:1", 100),
    "range": ("user:1", "user:3"), "delete_range": ("user:1", "user:3"),
    "patch": ("user:1", {"age": 1}), "find": ("user:", WHERE), "find_one": ("user:", WHERE),
    "explain": ("user:", WHERE), "count_where": ("user:", WHERE), "group": ("user:", WHERE),
    "count_by": ("user:", "age", WHERE), "distinct": ("user:", "age", WHERE),
    "delete_where": ("user:", WHERE), "update_where": ("user:", WHERE, {"$inc": {"age": 1}}),
    "update_one": ("user:", WHERE, {"$inc": {"age": 1}}),
}


def outcome(db, name, arguments):
    """Returns None if the call is refused."""
    with db.transaction() as tx:
        try:
            result = getattr(tx, name)(*arguments)
            return list(result) if isinstance(result, ashlar.Cursor) else result, dict(tx)
        except (TypeError, ValueError, KeyError):
            return None
        finally:
            tx.rollback()


def test_no_swapped_argument_is_ignored(users):
    users["n"] = 5
    for name, right in RIGHT_CALLS.items():
        expected = outcome(users, name, right)
        assert expected is not None
        for at in range(len(right) - 1):
            swapped = (*right[:at], right[at + 1], right[at], *right[at + 2:])
            assert outcome(users, name, swapped) != expected, (name, swapped)
