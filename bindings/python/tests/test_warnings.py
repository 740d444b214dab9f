"""A warning comes only for a mistake, once for its place, and before the write."""
import asyncio
import warnings
from datetime import datetime, timedelta, timezone

import pytest

import ashlar

pytestmark = pytest.mark.filterwarnings("error")
NOON = datetime(2026, 5, 4, 12, tzinfo=timezone.utc)
NEW_YORK = timezone(timedelta(hours=-4))


def fill(db, count=300):
    db.update({f"p:{n:03}": {"n": n, "zip": str(n)} for n in range(count)})


@pytest.mark.parametrize("key", ["p:000", "p:150", "p:999"])
def test_a_name_that_one_document_has_is_no_mistake(db, key):
    names = ["Weight(kg)", "sum(price)", "Job desc", "Price, USD", "first name", "desc", "id"]
    fill(db)
    db[key] = dict.fromkeys(names, 1) | {"zip": 7}
    for name in names:
        assert db.find_one("p:", sort=[(name, -1), "n"], fields=name) == (key, {name: 1})
        assert db.find_one("p:", {name: 2}, sort=["n", name], without=name) is None
        assert db.count_by("p:", name)[1] == 1
    assert db.count_where("p:", {"zip": 8}) == 0


def test_a_name_that_no_document_has_warns_each_time(db):
    fill(db)
    for name in ["soundex(zip)", "sum(price)", "n desc", "first name", "-id"] * 6:
        with pytest.raises((ashlar.ArgumentWarning, ashlar.ComparisonWarning)):
            db.find("p:", sort=name)


def test_a_general_query_is_no_mistake(db):
    fill(db, 3)
    assert db.count_where("p:", 'zip in (7, "7")') == db.count_where("p:", 'n = 7 or n = "7"') == 0
    assert db.find("p:", sort=None, collation="en")


def test_swapped_bounds_warn_only_if_keys_are_between_them(db):
    fill(db, 3)
    assert not db.range("q:9", "q:0", reverse=True)
    with pytest.raises(ashlar.ArgumentWarning, match="lower bound first"):
        db.range("p:9", "p:0", reverse=True)


def test_an_index_may_come_before_its_documents(db):
    db.create_index("weight", "p:", ["Weight(kg)", "length(cm)", "Length(inch)"])
    assert db.find_one("p:", sort="Max(temp)") is None
    for name in "Lower(mail)", "LENGTH(name)", "Count(*)":
        with pytest.raises(ashlar.ArgumentWarning):
            db.find_one("p:", sort=name)
    db.create_index("id", "p:", "-id")
    fill(db, 3)
    assert db.find_one("p:", sort="-id").key == "p:000"


def test_a_key_may_end_with_a_wildcard(db):
    db.delete("none:*")
    db.update({"acl:*": {}, "acl:ann": {}, "role:ann": {}, "size=5": {}})
    assert db.keys("acl:*") == ["acl:*"]
    assert db.count_where("acl:*") == db.count_where("size=5") == 1
    db.delete("acl:*")
    db.delete("acl:*")
    with db.transaction() as tx:
        tx["role:%"] = {}
        tx.delete("role:%")
    with db.begin_transaction():
        with pytest.raises(ashlar.ArgumentWarning, match="without wildcards"):
            db.delete("role:*")
    assert db.keys() == ["acl:ann", "role:ann", "size=5"]


def test_a_popped_key_may_end_with_a_wildcard(db):
    db.update({"a:*": 1, "a:bob": 1, "b:*": 1, "b:bob": 1})
    assert db.pop("a:*") == db.transact(lambda tx: tx.pop("b:*")) == 1
    db.delete("a:*")
    db.delete("b:*")


def test_names_from_a_variable_warn_once(db):
    db.update({f"h:{n}": {} for n in range(20)})

    async def patch_more():
        for n in range(10, 20):
            await ashlar.aio.Database(db).patch(f"h:{n}", {f"web{n}.example.org": 1})

    with warnings.catch_warnings(record=True, action="default") as caught:
        for n in range(10):
            db.patch(f"h:{n}", {f"web{n}.example.org": 1})
        asyncio.run(patch_more())
    assert [each.filename for each in caught] == [__file__] * 2
    assert dict(db) == {f"h:{n}": {f"web{n}.example.org": 1} for n in range(20)}
    db.patch("h:1", {"mail.example.org": 1})  # by now, the document is a map of such names
    db.patch("h:1", {"address": {}})
    with pytest.raises(ashlar.ArgumentWarning, match="no paths"):
        db.patch("h:1", {"address.city": "Oslo"})


WRITES = {
    "patch": lambda db: db.patch("p:000", {"address.city": "Oslo"}),
    "ttl": lambda db: db.patch("p:000", {"$inc": {"n": 1}}, ttl=60),
    "update_one": lambda db: db.update_one("p:", {}, {"$inc": {"n": 1}}, sort="n desc"),
    "delete_where": lambda db: db.delete_where("p:", 'n != "1"'),
    "in_batches": lambda db: db.update_where("p:", {}, {"a.b": 1}, in_batches=True),
    "create_index": lambda db: db.create_index("i", "p:", "lower(zip)"),
}


@pytest.mark.parametrize("name", WRITES)
def test_a_warning_comes_before_the_write(db, name):
    write = WRITES[name]
    fill(db, 3)
    before = dict(db), db.indexes()
    with pytest.raises(UserWarning):
        write(db)
    with pytest.raises(UserWarning):
        asyncio.run(write(ashlar.aio.Database(db)))
    if name not in ("in_batches", "create_index"):
        with db.transaction() as tx, pytest.raises(UserWarning):
            write(tx)
    assert (dict(db), db.indexes()) == before
    with pytest.warns(UserWarning) as caught:
        write(db)
    assert len(caught) == 1 and (dict(db), db.indexes()) != before
    assert db.get_path("p:000", "n") in (None, 0, 1)  # it ran once


def test_a_merge_patch_replaces_null(db):
    db.update({"a": None, "b": None})
    db.patch("a", {"n": 1})
    assert db.update_where("", {}, {"m": 2}) == 2
    assert dict(db) == {"a": {"n": 1, "m": 2}, "b": {"m": 2}}


def test_a_time_in_another_form_warns(db):
    db["t:1"] = {"at": NOON - timedelta(hours=5)}
    for text in (str(NOON), "2026-05-04 12:00:01", "2026-05-04 12:01", "2026-05-04 12:00:00 UTC",
                 "2026-05-04 12:00:00+00", "2026-05-04T12:00:00+05:30", "2026-05-04T12:00:00-0400"):
        with pytest.raises(ashlar.ComparisonWarning, match="another form"):
            db.count_where("t:", f'at > "{text}"')
    with pytest.raises(ashlar.ComparisonWarning, match="another form"):
        db.count_where("t:", {"at": "2026-05-04T07:00:00"})
    for bound in NOON, "2026-05-05", "2026-05-04T12:00":
        assert db.count_where("t:", {"at": {"$lt": bound}}) == 1
    db["s:1"] = {"at": str(NOON)}
    assert db.count_where("s:", {"at": {"$lte": str(NOON + timedelta(seconds=0.5))}}) == 1
    with pytest.raises(ashlar.ComparisonWarning, match="another form"):
        db.count_where("s:", {"at": {"$gt": NOON}})


def test_unlike_offsets_warn_where_they_are_compared_or_sorted(target):
    db = target.open(encode=ashlar.encode_common)
    tomorrow = {"due": NOON + timedelta(days=1), "city": "Accra"}
    db.update({f"job:{n:03}": tomorrow for n in range(300)})
    assert db.find_one("job:", sort="due").key == "job:000"
    db["job:new"] = {"due": (NOON + timedelta(hours=3)).astimezone(NEW_YORK), "city": "Boston"}
    for call in (lambda: db.update_one("job:", {"due": {"$lte": NOON}}, {"taken": True}),
                 lambda: db.update_one("job:", {}, {"taken": True}, sort="due"),
                 lambda: db.find("job:", sort="-due", limit=1),
                 lambda: db.find("job:", sort="due", fields="city"),
                 lambda: db.group("job:", min="due")):
        with pytest.raises(ashlar.ComparisonWarning, match="as text"):
            call()
    assert db.count_where("job:", "taken exists") == 0
    assert db.find_one("job:", {"city": "Accra", "due": {"$gt": NOON}}, sort="due")
    assert db.find_one("job:", {"due": db["job:new"]["due"]}).key == "job:new"


@pytest.mark.parametrize("first", [{}, {"due": None}])
def test_unlike_offsets_warn_after_a_row_without_a_time(db, first):
    db.update({"job:0": first, "job:1": {"due": NOON.isoformat()},
               "job:2": {"due": NOON.astimezone(NEW_YORK).isoformat()}})
    with pytest.raises(ashlar.ComparisonWarning, match="as text"):
        db.find("job:", sort="due")
