"""The JSON encoder and parser, with the json module as the reference."""
import collections
import enum
import json
import math
import sys

import pytest
from hypothesis import example, given, strategies as st

import ashlar
from targets import Target

pytestmark = pytest.mark.modes("guest", "server", "gateway")

scalars = (st.none() | st.booleans() | st.integers() | st.text()
           | st.floats(allow_nan=False, allow_infinity=False))
values = st.recursive(scalars, lambda inner: st.lists(inner) | st.dictionaries(st.text(), inner),
                      max_leaves=10)
fragments = st.sampled_from([
    *(bytes([byte]) for byte in b'{}[]",:\\/-+.eE019 \t\n\0\x1f\x7f\xff\xc3'), b"true", b"null",
    b"false", b"\\u", b"\\ud83d", b"\\ude00", b"\\u00e9", b"\\n", b"\xc3\xa9", b"\xed\xa0\x80",
    b"NaN", b"1e999", b"1e-999", b'"a"'])


@pytest.fixture(scope="module")
def db(tmp_path_factory):
    with Target(tmp_path_factory.mktemp("json")) as target:
        yield target.open()


def assert_parsed_like_json_loads(db, text):
    def refuse(constant):
        raise ValueError(constant)

    db.raw["k"] = text
    try:
        expected = json.loads(text.decode(), parse_constant=refuse)
    except ValueError:
        with pytest.raises(ashlar.DecodeError):
            db["k"]
    else:
        assert repr(db["k"]) == repr(expected)


@given(values)
@example([-0.0, 1e22, 5e-324, -2**63, 2**63, "\x7f\x80\u07ff\u0800\uffff\U00010000\u0122"])
@example([math.nextafter(sign * 10.0**power, toward * 10.0**power) for power in range(-7, 24)
          for sign in (1, -1) for toward in (-2, sign, 2)])
def test_values_are_stored_as_compact_json(db, value):
    db["k"] = value
    assert db.raw["k"] == json.dumps(value, separators=(",", ":"), ensure_ascii=False).encode()
    assert repr(db["k"]) == repr(value)


@given(st.lists(fragments, max_size=8).map(b"".join), st.sampled_from([b"%b", b'"%b"', b"[%b]"]))
@example(b"\\ud83d\\ude00\\ud83d\\u0041\\ud83d", b'"%b"')
@example(b"1e999,-1e-999,-0,1E+2", b"[%b]")
@example(b"\\u-123", b'"%b"')
def test_fuzzed_text(db, text, frame):
    assert_parsed_like_json_loads(db, frame % text)


@given(values, st.booleans(), st.integers(0, 200), st.integers(0, 3), fragments | st.just(b""))
def test_mutated_documents(db, value, escaped, at, removed, inserted):
    text = json.dumps(value, indent=1, ensure_ascii=escaped).encode()
    at %= len(text)
    assert_parsed_like_json_loads(db, text[:at] + inserted + text[at + removed:])


@pytest.mark.parametrize("digits", [19, 20, 600, 603, 4301, 50_000])
def test_integers_of_any_size(db, digits):
    limit = sys.get_int_max_str_digits()
    sys.set_int_max_str_digits(640)
    try:
        db["k"] = numbers = [10**digits + 7, 1 - 10**digits, 7**digits]
        assert db["k"] == numbers
        assert db.raw["k"].startswith(b"[1" + b"0" * (digits - 1) + b"7,-" + b"9" * digits + b",")
    finally:
        sys.set_int_max_str_digits(limit)


def test_lone_surrogates_are_escaped(db):
    db["k"] = "a\ud83db\udc22"
    assert db.raw["k"] == b'"a\\ud83db\\udc22"' and db["k"] == "a\ud83db\udc22"


def test_subclasses_are_stored_as_their_base_type(db):
    ordered = collections.OrderedDict(a=1, b=2)
    ordered.move_to_end("a")
    number = enum.IntEnum("Number", {"SMALL": 1, "LARGE": 2**70})
    db["k"] = (ordered, number.SMALL, number.LARGE, enum.StrEnum("Color", ["RED"]).RED)
    assert db.raw["k"] == b'[{"b":2,"a":1},1,%d,"red"]' % 2**70


def test_a_value_that_changes_while_it_is_encoded(db):
    class Clearing(dict):
        def items(self):
            outer.clear()
            return [("a", 1)]

    outer = [Clearing(), "dropped"]
    db["k"] = outer
    assert db["k"] == [{"a": 1}]


def test_what_json_cannot_hold_is_refused(db):
    cycle = []
    cycle.append(cycle)
    db["k"] = "kept"
    for value, error in [(object(), TypeError), ({1}, TypeError), ({1: 2}, TypeError),
                         (float("nan"), ValueError), ([float("inf")], ValueError),
                         (cycle, ValueError)]:
        with pytest.raises(error):
            db["k"] = value
    assert db["k"] == "kept"


def test_nesting_is_limited(db):
    db.raw["k"] = b"[" * 1000 + b"]" * 1000
    assert len(db["k"]) == 1  # as release 0.6.0 could store it
    with pytest.raises(ashlar.TooLargeError, match="'k'.*nested"):
        db.count_where("k")
    db.raw["k"] = text = b"[" * 256 + b"]" * 256
    db["k"] = deepest = db["k"]
    assert db.count_where("k") == 1
    assert db.raw["k"] == text
    with pytest.raises(ashlar.InvalidArgumentError, match="nested"):
        db["k"] = [deepest]
    db.raw["k"] = b'{"a":[' * 100_000
    with pytest.raises(ashlar.DecodeError, match="nested"):
        db["k"]
