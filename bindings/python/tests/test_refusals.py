"""A mistake is refused with its right spelling and changes nothing, and a right call never is."""
import asyncio
import random

import pytest

import ashlar
from support import MODE

pytestmark = pytest.mark.filterwarnings("error")


def fill(db, count=300):
    db.update({f"p:{n:03}": {"n": n, "zip": str(n)} for n in range(count)})


def refused(words):
    return pytest.raises(ashlar.InvalidArgumentError, match=words)


@pytest.mark.parametrize("key", ["p:000", "p:150", "p:999"])
def test_a_name_that_one_document_has_is_no_mistake(db, key):
    names = ["Weight(kg)", "sum(price)", "Job desc", "Price, USD", "n zip", "desc", "id"]
    fill(db)
    db[key] = dict.fromkeys(names, 1) | {"zip": 7}
    for name in names:
        assert db.find_one("p:", sort=[(name, -1), "n"], fields=name) == (key, {name: 1})
        assert db.find_one("p:", {name: 2}, sort=["n", name], without=name) is None
        assert db.count_by("p:", name)[1] == 1
    db.create_index("odd", "p:", names)


@pytest.mark.parametrize("name, words", [
    ("soundex(zip)", "no expressions"), ("sum(price)", "no expressions"), ("lower(zip)", "nocase"),
    ("n, zip", '"n", "zip"'), ("n zip", "by itself"), ("n + zip", "no expressions"),
    ("n as m", "aliases"), ("p:", "order of the arguments")])
def test_an_odd_name_that_no_document_has_is_refused_everywhere(db, name, words):
    fill(db, 3)
    for call in (lambda: db.find("p:", sort=name), lambda: db.find("p:", sort="-" + name),
                 lambda: db.find("p:", fields=name), lambda: db.find("p:", without=name),
                 lambda: db.distinct("p:", name), lambda: db.count_by("p:", name),
                 lambda: db.group("p:", by=name), lambda: db.group("p:", sum=name),
                 lambda: db.explain("p:", sort=name), lambda: db.create_index("i", "p:", name)):
        with refused(words):
            call()
    assert len(list(db.find("p:", sort=f"$['{name}']"))) == 3
    assert not db.find("none:", sort=name)


@pytest.mark.parametrize("sort", ["n desc", "n DESC", "n:desc", "n -1", ["n", "desc"]])
def test_a_direction_in_a_name_is_refused(db, sort):
    fill(db, 3)
    with refused('write "-n"'):
        db.find("p:", sort=sort)


def test_a_collation_needs_a_sort(db):
    with refused("only to a sort"):
        db.find("p:", {"zip": "1"}, collation="nocase")


def test_a_name_that_may_yet_come_is_no_mistake(db):
    fill(db, 3)
    for name in "First name", "Weight(kg)", "zip code", "e-mail", "id":
        assert db.find_one("p:", sort=name, without=name).key == "p:000"


def test_an_index_may_come_before_its_documents(db):
    db.create_index("weight", "p:", ["Weight(kg)", "length(cm)", "Length(inch)", "$['Job desc']"])
    for name in "Lower(mail)", "LENGTH(name)", "age desc", "a, b":
        with refused("no document has"):
            db.create_index("wrong", "p:", name, unique=True)
    with refused("without wildcards"):
        db.create_index("wrong", "p:*", "n")
    assert [index.name for index in db.indexes()] == ["weight"]


def test_swapped_bounds_are_refused_if_keys_are_between_them(db):
    fill(db, 3)
    with db.transaction() as tx:
        for store in db.outside(), tx:
            assert not store.range("q:9", "q:0", reverse=True)
            with refused("lower bound first"):
                store.range("p:9", "p:0", reverse=True)


@pytest.mark.parametrize("prefix", ["user:*", "user:%", "user*", "*", "user:.*", "user:*:name"])
def test_a_pattern_is_refused(db, prefix):
    assert db.keys(prefix) == []
    db["user:1:name"] = {}
    with db.transaction() as tx:
        for store in db.outside(), tx:
            for call in store.keys, store.items, store.count, store.find, store.count_where:
                with refused("without wildcards"):
                    call(prefix)


def test_a_key_may_have_a_wildcard(db):
    db.delete("none:*")
    db.update({"acl:*": {}, "acl:ann": {}, "role:ann": {}, "size=5": {}, b"\0\0:+": 1, "off:5": 1})
    assert db.keys("acl:*") == ["acl:*"]
    assert db.count_where("acl:*") == db.count_where("size=5") == 1
    assert db.count_where("size=6") == db.count_where("tenant=acme#") == 0
    assert db.count(b"\0\0:*") == db.count("off:5%") == 0
    db.delete("acl:*")
    db.delete("role*")
    with db.transaction() as tx:
        tx["role:%"] = {}
        assert tx.pop("role:%") == {}
        with refused("without wildcards"):
            db.delete("role:*")
    with db.batch() as batch:
        batch.delete("role:*")
    assert db.count("acl:") == db.count("role:") == 1


def test_every_first_byte_of_a_hash_is_a_prefix(db):
    db.raw.update({bytes([first, 7]): b"" for first in (1, 58, 200)})
    assert [db.raw.count(prefix) for prefix in (b"*", b"%", b":*")] == [0] * 3


def test_a_map_of_hosts_takes_names_with_dots(db):
    db["h"] = {}
    db.patch("h", {"gone.example.org": None, "Price incl. VAT": None})
    db.patch("h", {"$set": {"$['web.example.org']": 1}})
    db.patch("h", {"mail.example.org": 1, "address": {"geo.lat": 1}})
    assert len(db["h"]) == 3
    for value in "Oslo", None:
        with refused("no paths"):
            db.patch("h", {"address.city": value})


WRITES = {
    "no paths": lambda db: db.patch("p:000", {"address.city": "Oslo"}),
    "has no paths": lambda db: db.update_where("p:", {}, {"tags[0]": 1}),
    "upsert creates": lambda db: db.patch("p:000", {"$inc": {"n": 1}}, ttl=60),
    '"-n"': lambda db: db.update_one("p:", {}, {"$inc": {"n": 1}}, sort="n desc"),
    "write 1 without": lambda db: db.delete_where("p:", 'n != "1"'),
    "would spare none": lambda db: db.delete_where("p:", 'n >= 0 and n != "1"'),
    "strings in 'sku'": lambda db: db.delete_where("p:", 'not any items (sku = "7")'),
    'write "1"': lambda db: db.delete_where("p:", "zip not in (1, 2)", limit=2),
    r"\$nin": lambda db: db.update_where("p:", {"n": {"$ne": [1, 2]}}, {"a": 1}),
    "no document has strings": lambda db: db.delete_where("p:", "not n matches /^1/"),
    r"write \$key": lambda db: db.delete_where("p:", 'id != "p:001"'),
    "whole keys": lambda db: db.delete_where("p:", '$key != "001"'),
    "without wildcards": lambda db: db.delete_where("p:*", {}),
}


@pytest.mark.parametrize("words", WRITES)
def test_a_refused_write_changes_nothing(db, words):
    write = WRITES[words]
    fill(db, 3)
    db["p:none"] = {"items": [{"sku": 7}]}
    before = dict(db)
    with refused(words):
        write(db)
    with refused(words):
        asyncio.run(write(ashlar.aio.Database(db)))
    with db.transaction() as tx, refused(words):
        write(tx)
    assert dict(db) == before


def test_a_job_is_checked_before_its_first_batch(db):
    fill(db, 3)
    with refused("spare none"):
        db.delete_where("p:", 'n != "1"', in_batches=True)
    with refused("no paths"):
        db.update_where("p:", {}, {"a.b": 1}, in_batches=True)
    assert [len(each) for each in db.values()] == [2] * 3


def test_a_negation_is_refused_exactly_if_it_meets_only_other_types(db):
    chance = random.Random(1)
    values = [None, True, 1, 2.5, "1", "x", [], [1], ["1"], {"a": 1}]

    def types(value):
        elements = value if isinstance(value, list) else [value]
        return {float if type(each) is int else type(each) for each in elements} - {type(None)}

    for _ in range(40):
        stored = chance.choices(values, k=chance.randrange(4))
        given = chance.choice(values[1:6])
        db.clear()
        db.update({f"v:{n}": {"v": value} for n, value in enumerate(stored)} | {"v:none": {}})
        present = set().union(*map(types, stored))
        where = {"v": {"$ne": given}}
        if present and not present & types(given):
            with refused("spare none"):
                db.delete_where("v:", where)
            where = {"$or": [where, {"v": {"$type": "bool"}}]}  # its author knows of the types
        assert db.count_where("v:", where) == db.delete_where("v:", where), (stored, given)


@pytest.mark.modes("server", "gateway")
@pytest.mark.skipif(MODE not in ("server", "gateway"), reason="needs a Redis client")
def test_a_server_refuses_alike(target, db):
    fill(db, 40)
    db["p:999"] = {"Job desc": 1, "zip": 7}
    client = target.client()
    for words, command in [
            ("is missing", ["ASH.DELETE", "p:", ""]),
            ("spare none", ["ASH.DELETE", "p:", 'n != "1"']),
            ("spare none", ["ASH.UPDATE", "p:", 'n != "1"', "{}", "LIMIT", 2]),
            ("no paths", ["ASH.UPDATE", "p:", "{}", '{"a.b": 1}']),
            ("by itself", ["ASH.FIND", "p:", "", "WITHOUT", "n, zip"]),
            ("nocase", ["ASH.INDEX", "CREATE", "i", "PREFIX", "p:", "FIELD", "lower(zip)"]),
            ("wildcards", ["ASH.COUNT", "p:*"]), ("wildcards", ["ASH.PREFIX", "p:*"]),
            ("lower bound", ["ASH.RANGE", "p:9", "p:0", "REV"])]:
        assert words in str(client(*command)), command
    assert db.count() == 41
    assert client("ASH.FIND", "p:", "", "SORTBY", "Job desc", "DESC", "LIMIT", 1)[1][0] == b"p:999"
    client("ASH.INDEX", "CREATE", "i", "PREFIX", "p:", "FIELD", "Job desc")
    assert client("ASH.DELETE", "p:", "zip != 7") == 40


def test_a_merge_patch_replaces_null(db):
    db.update({"a": None, "b": None})
    db.patch("a", {"n": 1})
    assert db.update_where("", {}, {"m": 2}) == 2
    assert dict(db) == {"a": {"n": 1, "m": 2}, "b": {"m": 2}}
