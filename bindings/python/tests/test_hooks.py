"""Types that JSON lacks: the hooks, the errors without them, and numpy's scalars."""
import dataclasses
import enum
import gc
import re
import typing
from datetime import date, datetime, timezone
from decimal import Decimal
from uuid import UUID

import numpy
import pytest

import ashlar

NOON = datetime(2024, 5, 1, 12, tzinfo=timezone.utc)


@dataclasses.dataclass
class Order:
    placed: object
    total: object


def encode(value):
    return {"_decimal": str(value)} if isinstance(value, Decimal) else ashlar.encode_common(value)


def decode(members):
    return Decimal(members["_decimal"]) if "_decimal" in members else members


@pytest.mark.parametrize("value, name", [
    (NOON.replace(tzinfo=None), "datetime.datetime"),
    (Decimal(1), "decimal.Decimal"), (UUID(int=1), "uuid.UUID"),
    ({1}, "set"), (numpy.timedelta64(1, "D"), "timedelta64"), ({1: 2}, "not int"),
    (numpy.complex64(1), "complex64"), (numpy.float32("nan"), "NaN")])
def test_an_error_names_the_field(db, value, name):
    document = {"id": 1, "lines": [{}, {"ok": [], "extra": value}]}
    for write in db.set, db.batch().set, db.setdefault, db.patch, db.count_where:
        with pytest.raises(ValueError if name == "NaN" else TypeError,
                           match=name + ".*" + re.escape("(field 'lines[1].extra')")):
            write("k", document)
    assert db.keys() == []


def test_numpy_scalars_are_numbers(db):
    db["k"] = {"n": [numpy.int8(-1), numpy.uint64(2**64 - 1), numpy.bool_(True), numpy.float16(0.5),
                     numpy.float32(2), numpy.float64(0.1), numpy.longdouble(3), numpy.str_("a")]}
    assert db.raw["k"] == b'{"n":[-1,18446744073709551615,true,0.5,2.0,0.1,3.0,"a"]}'
    assert len(list(db.find({"n": numpy.int64(-1)}, limit=numpy.int32(5)))) == 1
    assert db.increment("n", numpy.int64(2), ttl=numpy.int64(9000)) == 2
    db.expire("n", numpy.float32(1000))
    assert 900 < db.ttl("n") < 1001


def test_a_subclass_without_dataclass_loses_no_attribute(target):
    class Annotated(Order):
        note: str = "gift"

    class Constructed(Order):
        def __init__(self):
            super().__init__(1, 2)
            self.note = "gift"

    class Harmless(Order):
        limit: typing.ClassVar[int] = 3

    for encode in None, ashlar.encode_common:
        with target.open(encode=encode) as db:
            for order in Annotated(1, 2), Constructed():
                with pytest.raises(TypeError, match="note is not a field"):
                    db["k"] = [Order(order, 0)]
            db["k"] = Harmless(1, 2)
            assert db["k"] == {"placed": 1, "total": 2}


def test_common_types(target):
    db = target.open(encode=ashlar.encode_common)
    db["k"] = Order(NOON, [Decimal("1.10"), UUID(int=0), date(2024, 1, 2), numpy.arange(2),
                           enum.Enum("Size", ["S"]).S])
    assert db["k"] == {"placed": "2024-05-01T12:00:00+00:00",
                       "total": ["1.10", str(UUID(int=0)), "2024-01-02", [0, 1], 1]}
    assert [db.count_where({"placed": {test: NOON}}) for test in ("$gte", "$gt")] == [1, 0]
    with pytest.raises(TypeError, match=r"type complex .*'\[0\].total'"):
        db["k"] = [Order(NOON, 1j)]


def test_every_call_uses_the_hooks(target):
    db = target.open(encode=encode, decode=decode)
    price = Decimal("9.90")
    item = {"price": price}
    db["a"] = item
    db.update({"b": item})
    db.patch("c", {"$set": item}, upsert=True)
    db.transact(lambda tx: tx.setdefault("d", item))
    assert set(db.raw.values()) == {b'{"price":{"_decimal":"9.90"}}'}
    with db.snapshot() as snapshot:
        for store in db, snapshot:
            assert store.get_many(list("abcd")) == list(store.values()) == [store["a"]] * 4
            assert dict(store.find({"price": encode(price)})) == dict.fromkeys("abcd", item)
            assert list(store.distinct("", "price")) == [store.get_path("a", "price")] == [price]
    assert db.compare_and_set("a", item, price) and db.pop("a") == price


def test_comparisons_and_reports_bypass_the_decode_hook(target):
    db = target.open(decode=lambda members: object())
    db["k"] = {"a": 1}
    assert db.compare_and_set("k", {"a": 1}, 2)
    assert isinstance(db.statistics(), dict) and isinstance(db.explain().details, dict)


@pytest.mark.parametrize("hook, error, text", [
    (lambda value: value, TypeError, "'at'.*unchanged"),
    (lambda value: object(), ValueError, "nested"),
    (lambda value: 1 / 0, ZeroDivisionError, "field 'at'"),
    ("iso", TypeError, "must be a function")])
def test_a_faulty_encode_hook(target, hook, error, text):
    with pytest.raises(error) as caught:
        target.open(encode=hook)["k"] = {"at": NOON}
    assert re.search(text, f"{caught.value} {getattr(caught.value, '__notes__', '')}")


def test_a_failing_decode_hook_loses_nothing(target):
    db = target.open(decode=decode)
    db["k"] = {"_decimal": "x"}
    with pytest.raises(ArithmeticError):
        db.pop("k")
    assert "k" in db


def test_a_hook_may_change_the_value_and_use_the_database(target):
    db = target.open(encode=lambda value: document.clear() or db.set("inner", [1]) or db["inner"])
    document = db["k"] = {"a" * 50: [NOON, NOON], "dropped": 1}
    assert db["k"] == {"a" * 50: [[1], [1]]}


def test_a_hook_does_not_keep_its_database_open(tmp_path):
    class Repository:
        def __init__(self):
            self.db = ashlar.open(tmp_path, decode=self.decode)

        def decode(self, members):
            return members

    Repository().db["k"] = 1
    gc.collect()
    assert Repository().db["k"] == 1
