"""Random values, and wrong arguments for every call. ASHLAR_SEED repeats a run."""
import array
import asyncio
import collections
import dataclasses
import enum
import inspect
import math
import os
import pathlib
import random
import re
import struct
import types
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from fractions import Fraction
from uuid import UUID

import pytest

import ashlar
from ashlar import aio
from support import SCALE

pytestmark = pytest.mark.filterwarnings("error")
REFUSALS = (TypeError, ValueError, OverflowError)
Level = enum.IntEnum("Level", ["LOW", "HIGH"])
Color = enum.StrEnum("Color", ["RED", "BLUE"])
Shape = enum.Enum("Shape", ["ROUND", "SQUARE"])
Point = collections.namedtuple("Point", "x y")


@dataclasses.dataclass
class Box:
    content: object


@pytest.fixture
def chance():
    seed = int(os.environ.get("ASHLAR_SEED", random.randrange(1 << 32)))
    print(f"ASHLAR_SEED={seed}")
    return random.Random(seed)


def text(chance):
    return "".join(chance.choices('ab Z09.:*$-"\\\0\n\x7fé½\uffff😀', k=chance.randrange(5)))


def moment(chance):
    """In whole milliseconds, which is the documented precision."""
    zone = timezone(timedelta(minutes=chance.randrange(-720, 720, 15)))
    span = chance.choice([10**3, 10**8, 6 * 10**13])
    return datetime(2026, 1, 1, tzinfo=zone) + timedelta(milliseconds=chance.randint(-span, span))


def integer(chance, bits):
    return chance.choice([-1, 1]) * chance.getrandbits(chance.choice(bits))


# Within each family, Python orders the values.
ORDERED = {
    "bool": lambda c: c.random() < 0.5,
    "number": lambda c: c.choice([
        integer(c, [3, 53, 63, 64, 200]), 2**53 + c.randrange(3), 2**64 - c.randrange(3),
        Level.HIGH, c.uniform(-9, 9), 2.0**53, -0.0, math.inf,
        struct.unpack("d", c.randbytes(8))[0]]),
    "str": lambda c: c.choice([text(c), text(c), Color.RED]),
    "datetime": moment,
    "naive": lambda c: moment(c).replace(tzinfo=None),
    "date": lambda c: moment(c).date(),
    "time": lambda c: moment(c).time(),
    "timedelta": lambda c: timedelta(seconds=c.randrange(10**6)),
    "decimal": lambda c: Decimal(integer(c, [3, 10, 40])).scaleb(-c.randrange(4)),
    "fraction": lambda c: Fraction(c.randrange(99), 7),
    "uuid": lambda c: UUID(int=c.getrandbits(128)),
    "bytes": lambda c: c.choice([bytes, bytearray])(c.randbytes(2)),
    "path": lambda c: pathlib.PurePath(text(c)),
}
OTHERS = [None, math.nan, 1j, ..., range(2), object(), len, memoryview(b"a"), array.array("b"),
          re.compile("a"), Shape.ROUND, ashlar.MISSING, Decimal("NaN"), time(1, tzinfo=UTC),
          datetime.min.replace(tzinfo=timezone.max), "\ud83d", "\ud83d\ude00", 10**30, date.max]
CONTAINERS = [list, tuple, set, frozenset, collections.deque, iter, lambda each: Box(each),
              lambda each: Point(each, 1)]
MAPPINGS = [dict, dict, collections.OrderedDict, collections.UserDict, collections.ChainMap,
            types.MappingProxyType, lambda each: collections.defaultdict(list, each)]


def any_value(chance, depth):
    if depth == 0 or chance.random() < 0.3:
        if chance.random() < 0.15:
            return chance.choice(OTHERS)
        return ORDERED[chance.choice([*ORDERED, *["number", "str"] * 6])](chance)
    members = [any_value(chance, depth - 1) for _ in range(chance.randrange(3))]
    if chance.random() < 0.5:
        return chance.choice(MAPPINGS)({
            text(chance) if chance.random() < 0.95 else chance.choice([1, None, b"a"]): member
            for member in members})
    try:
        return chance.choice(CONTAINERS)(members)
    except TypeError:  # a set of lists
        return members


def is_restored(value, stored):
    """Whether `stored` equals the value once its type is given, as a reading program gives it."""
    if isinstance(value, Box):
        return is_restored({"content": value.content}, stored)
    if isinstance(value, dict):
        return (isinstance(stored, dict) and list(value) == list(stored)
                and all(map(is_restored, value.values(), stored.values())))
    if isinstance(value, (list, tuple, collections.deque, set, frozenset)):
        if not isinstance(stored, list) or len(value) != len(stored):
            return False
        if not isinstance(value, (set, frozenset)):
            return all(map(is_restored, value, stored))
        return all(any(is_restored(member, each) for each in stored) for member in value)
    try:
        if isinstance(value, (date, time)):
            stored = type(value).fromisoformat(stored)
        elif isinstance(value, (Decimal, UUID, Shape, float)) and stored is not None:
            stored = type(value)(stored)
    except (ValueError, TypeError, ArithmeticError, AttributeError):
        return False  # another member of a set
    if isinstance(value, Decimal) and value.is_nan():
        return stored is not None and stored.is_nan()
    return value == stored and isinstance(value, bool) == isinstance(stored, bool)


CODECS = pytest.mark.parametrize("options", [
    {}, {"exact_decimals": True}, {"encode": ashlar.encode_common}], ids=["plain", "exact", "hook"])


@CODECS
def test_a_value_is_refused_or_comes_back_and_is_found(target, chance, options):
    db, found = target.open(**options), 0
    for _ in range(1500 * SCALE):
        value = any_value(chance, 3)
        db["k"] = "before"
        try:
            db["k"] = {"v": value}
        except REFUSALS:
            assert db["k"] == "before"
            continue
        assert is_restored(value, db["k"]["v"]), value
        try:
            assert db.count_where("k", {"v": {"$eq": value}}) == 1, value
            found += 1
        except ashlar.InvalidArgumentError as error:
            assert "does not compare" in str(error), value
    assert found > 300


@CODECS
def test_values_are_refused_or_ordered_as_in_python(target, chance, options):
    db, ordered = target.open(**options), set()
    db.create_index("v", "k", "v")
    for family, make in [*ORDERED.items()] * SCALE:
        db.clear()
        values = {}
        for number in range(40):
            try:
                db[f"k{number:02}"] = {"v": (value := make(chance))}
                values[f"k{number:02}"] = value
            except REFUSALS:
                pass
        for plan in ("scan", "index v") if values else ():
            bound = chance.choice([*values.values()])
            try:
                below = db.find("k", {"v": {"$lt": bound}}, plan=plan)
            except ashlar.InvalidArgumentError as error:
                # A sort has no value by which the binding could know that the text is a Decimal.
                assert family == "decimal" and "exact_decimals" in str(error)
                continue
            assert set(dict(below)) == {key for key in values if values[key] < bound}, bound
            assert [*dict(db.find("k", sort="v", plan=plan))] == sorted(values, key=values.get)
            ordered.add(family)
    assert ordered >= {"bool", "number", "str"}


# For each kind of parameter: a right argument, and wrong ones.
JUNK = [1j, object()]
KEY = "k:1", [*JUNK, None, 1, True, ["k:1"]]
TEXT = "", [*JUNK, 0, 1, False, [], ["a"]]
NAME = "name", [*TEXT[1], None]
FLAG = False, [*JUNK, None, 0, 1, -1, "", "false", []]
COUNT = 1, [*JUNK, True, False, 1.5, "1", "", -1, [], [1]]
SECONDS = 100, [*JUNK, True, False, "100", "", -1, math.nan, [], datetime.now(UTC)]
PATH = "folder", [*JUNK, 0, 1, False, [], "a\0"]
FIELDS = "a", [*JUNK, 0, 1, False, True, b"a", [1], [None], [["a"]]]
ORDER = "a", [*FIELDS[1], {"a", "b"}, {"a": True}, {"a": 0}, {"-a": -1}, ("a", -1), {1: 1}]
FILTER = {"a": 1}, [*JUNK, 0, False, True, [], [{"a": 1}], b"a = 1", {1: 1}, "a ="]
VALUE = 1, [*JUNK, b"a", {1}, math.nan]
HOOK = None, [*JUNK, 0, False, "", "a"]
CHOICE = [*JUNK, 0, False, True, "", "other", []]
ANYTHING = None, []
KINDS = {
    **dict.fromkeys(["key", "prefix", "start", "stop"], KEY),
    **dict.fromkeys(["plan", "collation", "upsert_key", "user", "password", "job"], TEXT),
    **dict.fromkeys(["name", "field", "text"], NAME),
    **dict.fromkeys(["reverse", "upsert", "in_batches", "unique", "sparse", "wait", "exist_ok",
                     "read_only", "create", "exact_decimals", "pickle_password"], FLAG),
    **dict.fromkeys(["limit", "skip", "retries", "memory_budget", "size_limit", "number", "length"],
                    COUNT),
    **dict.fromkeys(["timeout", "lock_wait"], SECONDS),
    **dict.fromkeys(["path", "target", "folder", "destination", "log_archive", "tls_ca_file",
                     "tls_certificate_file", "tls_key_file"], PATH),
    **dict.fromkeys(["fields", "without", "by", "sum", "avg", "min", "max"], FIELDS),
    **dict.fromkeys(["value", "expected", "desired"], VALUE),
    **dict.fromkeys(["encode", "decode", "progress"], HOOK),
    **dict.fromkeys(["durability", "isolation", "compression"], (None, CHOICE)),
    "after": (None, [*TEXT[1], "other"]), "sort": ORDER, "where": FILTER, "default": ANYTHING,
    "ttl": (100, [*SECONDS[1], 0, datetime.now().timestamp(), datetime.now().timestamp() * 1000]),
    "when": (100, [*JUNK, None, True, "100", math.nan, date.max, datetime.now().timestamp()]),
    "amount": (1, [*JUNK, None, True, 1.5, "1"]), "until": (None, [*JUNK, 0, "2026", date.max]),
    "update": ({"b": 1}, [*FILTER[1], None, ""]), "body": (lambda tx: tx.count(), [*JUNK, None]),
    "change": (lambda document: None, [*JUNK, None, {"a": 1}]),
    "keys": (["k:1"], [*JUNK, None, "k:1", "", b"", bytearray(), [1], [None]]),
    "entries": ({"k:9": 1}, [*JUNK, None, "", "ab", ["ab"], [{"a": 1, "b": 2}], [("a",)], {1: 1}]),
    "first": ("a", [*JUNK, None, True, 1.5, b"a", date.max]),
    # Where a name has another meaning.
    "get_path path": NAME, "create_index fields": ORDER, "split_key key": KEY,
    "range start": TEXT, "range stop": TEXT, "encode_common value": (date.max, JUNK),
    "delete_range start": ("k:1", [*KEY[1], "", b""]),
    "delete_range stop": ("k:3", [*KEY[1], "", b""]),
    **{f"{call} where": ({"a": 1}, [*FILTER[1], None, "", " "])
       for call in ("delete_where", "update_where", "update_one")},
}


def public_calls(owner):
    for name in getattr(owner, "__all__", None) or dir(type(owner)):
        if not name.startswith("_") and inspect.isroutine(call := getattr(owner, name, None)):
            yield name, call


def wrong_calls(name, call, chance):
    """Yields positional and keyword arguments, of which exactly one is wrong."""
    parameters = [each for each in inspect.signature(call).parameters.values()
                  if each.kind != each.VAR_POSITIONAL]
    kinds = {each.name: KINDS.get(f"{name} {each.name}") or KINDS[each.name] for each in parameters}
    required = {each.name: kinds[each.name][0] for each in parameters if each.default is each.empty}
    yield [kinds[each.name][0] for each in parameters
           if each.kind != each.KEYWORD_ONLY] + [object()], {}
    yield [*required.values()], {"expires_in": 1}
    for parameter, (right, wrongs) in kinds.items():
        at = chance.randrange(len(parameter))
        yield [*required.values()], {parameter[:at] + parameter[at] + parameter[at:]: right}
        for wrong in wrongs:
            if parameter in required:
                yield [*{**required, parameter: wrong}.values()], {}
            else:
                yield [*required.values()], {parameter: wrong}


async def complete(result):
    if isinstance(result, aio.Cursor):
        result = result.to_list()
    result = await result if inspect.isawaitable(result) else result
    if isinstance(result, (ashlar.Batch, aio.Batch)):
        await complete(result.write())
    return result


@pytest.mark.parametrize("module", [ashlar, aio], ids=["blocking", "asyncio"])
def test_every_wrong_argument_is_refused(db, chance, module, tmp_path, monkeypatch):
    async def accepted_calls():
        store = db if module is ashlar else aio.Database(db)
        tx, feed = await complete(store.transaction()), await complete(store.changes())
        batch, accepted = store.batch(), []
        for owner in module, store, store.raw, store.outside(), tx, batch, store.find(), feed:
            for name, call in public_calls(owner):
                for arguments, options in wrong_calls(name, call, chance):
                    if owner is store.raw and b"a" in arguments[1:]:
                        continue  # a right value there
                    try:
                        await complete(call(*arguments, **options))
                        if owner is batch:
                            await complete(batch)
                        accepted.append((type(owner).__name__, name, arguments, options))
                    except REFUSALS:
                        getattr(batch, "_blocking", batch)._writes.clear()
        await complete(tx.commit())
        return accepted

    (tmp_path / "empty").mkdir()
    monkeypatch.chdir(tmp_path / "empty")
    db.update(before := {"k:1": {"a": 1}, "k:2": {"a": 2}})
    assert asyncio.run(accepted_calls()) == []
    assert dict(db) == before and db.ttl("k:1") is None
    assert db.indexes() == os.listdir() == []
