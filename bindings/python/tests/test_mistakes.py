"""Mistakes and habits from other databases that would lose data or mislead."""
import asyncio
import datetime
import itertools
import time
import warnings

import pytest

import ashlar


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


def test_only_a_number_is_taken_for_a_timestamp(db):
    db.set("k", 1, ttl=datetime.timedelta(seconds=time.time()))
    db.expire("k", datetime.timedelta(seconds=time.time()))
    with pytest.raises(ashlar.InvalidArgumentError, match="timestamp"):
        db.set("k", 2, ttl=time.time() + 60)
    assert db["k"] == 1


def test_durability_in_a_transaction_warns(db):
    with pytest.warns(ashlar.ArgumentWarning):
        db.transact(lambda tx: tx.set("k", 1, durability="disk"))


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
    """Returns None if the call is refused or warned of."""
    with db.transaction() as tx, warnings.catch_warnings(action="error"):
        try:
            result = getattr(tx, name)(*arguments)
            return list(result) if isinstance(result, ashlar.Cursor) else result, dict(tx)
        except (TypeError, ValueError, KeyError, Warning):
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
