"""Exact decimals, and the refusal of hooked values that do not compare as in Python."""
import asyncio
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from fractions import Fraction
from ipaddress import ip_address
from uuid import UUID

import pytest

import ashlar

PRICES = ["-0.10", "1E-7", "9.50", "20", "100.00", "1E+3", "12345678901234567890.123456789"]


def test_decimals_keep_their_digits_and_compare_as_numbers(target):
    db = target.open(exact_decimals=True, encode=ashlar.encode_common)
    db.update({price: {"price": Decimal(price)} for price in PRICES})
    assert db.raw["9.50"] == b'{"price":9.50}'
    db.create_index("by_price", "", "price")
    for plan in "scan", "index by_price":
        assert [str(each["price"]) for _, each in db.find(sort="price", plan=plan)] == PRICES
        assert set(dict(db.find({"price": {"$gt": Decimal("20")}}, plan=plan))) == set(PRICES[4:])
    assert list(map(str, db.distinct("", "price"))) == PRICES
    with db.changes() as feed:
        db.transact(lambda tx: tx.patch("-0.10", {"$inc": {"price": Decimal("0.3")}}))
        assert next(feed).changes[0].value == {"price": Decimal("0.2")}
    assert asyncio.run(ashlar.aio.Database(db).get_path("-0.10", "price")) == Decimal("0.2")
    assert not db.compare_and_set(PRICES[-1], {"price": Decimal(PRICES[-1] + "1")}, 0)
    assert db.compare_and_set("9.50", {"price": Decimal("9.5")}, 0)
    with pytest.raises(ashlar.InvalidArgumentError, match="more digits"):
        db.count_where({"price": Decimal(PRICES[-1])})
    for text in "NaN", "sNaN", "-Infinity":
        with pytest.raises(ValueError, match="field 'price'"):
            db["bad"] = {"price": Decimal(text)}


def test_an_order_of_decimals_in_text_is_refused(target):
    db = target.open(encode=ashlar.encode_common)
    db.update({"a": {"price": Decimal("20"), "zip": "10115"}, "b": {"price": Decimal("9.50")}})
    with db.snapshot() as snapshot, db.transaction() as tx:
        for store in db.outside(), snapshot, tx:
            for call in (lambda on: on.find(sort="price"), lambda on: on.find_one(sort="-price"),
                         lambda on: on.group(max="price"),
                         lambda on: on.delete_where("", {}, sort="price", limit=1)):
                with pytest.raises(ashlar.InvalidArgumentError, match="exact_decimals"):
                    call(store)
    assert db.find_one(sort="$.price").key == db.find_one(sort="-zip").key == "a"


def test_a_decimal_in_text_is_refused_where_it_is_compared(target):
    db = target.open(encode=ashlar.encode_common)
    price = Decimal("20")
    db.patch("a", {"$set": {"price": price}}, upsert=True)
    assert db["a"] == {"price": "20"}
    for compare in (lambda: db.find({"price": {"$gt": price}}),
                    lambda: db.patch("a", {"$max": {"price": price}}),
                    lambda: db.delete_where("", {"$or": [{"price": {"$in": [price]}}]})):
        with pytest.raises(ashlar.InvalidArgumentError, match="price.*exact_decimals"):
            compare()
    db["limits"] = {"$max": price}  # not an operator
    assert dict(db.find({"price": str(price)})) == {"a": {"price": "20"}}


def test_other_types_are_refused_if_their_text_has_another_order(target):
    db = target.open(encode=lambda value: getattr(value, "isoformat", value.__str__)())
    now = datetime.now(timezone.utc)
    for value in now, date.today(), UUID(int=1):
        db.count_where({"x": {"$lt": value}, "y": Fraction(1, 3)})
    for value in (Fraction(1, 3), timedelta(9), ip_address("127.0.0.1"),
                  now.astimezone(timezone(timedelta(hours=2))).timetz()):
        with pytest.raises(ashlar.InvalidArgumentError):
            db.count_where({"x": {"$lt": value}})
