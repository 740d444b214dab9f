"""make_key() and split_key()."""
import json
from datetime import UTC, datetime, timedelta, timezone

import pytest
from hypothesis import given, strategies

import ashlar
from ashlar import make_key, split_key
from call_runners import ADDON, node_environment
from support import ROOT, run

INTEGERS = strategies.integers(-2**63, 2**64 - 1) | strategies.integers(-1100, 1100)
TIMES = strategies.datetimes(timezones=strategies.just(UTC)).map(
    lambda time: time.replace(microsecond=time.microsecond // 1000 * 1000))
TEXTS = strategies.text(":%@*a3\0é") | strategies.binary(max_size=5).map(
    lambda raw: raw.decode(errors="surrogateescape"))
PARTS = strategies.lists(INTEGERS | TIMES | TEXTS, min_size=1, max_size=3).map(tuple)
# Users have stored these bytes. tests/application_header_test.cc has the same in C++.
FIXED = ("a:b", -300, datetime(1970, 1, 1, tzinfo=UTC), 2**64 - 1)
FIXED_KEY = "a%3ab:@X699:@19700101T000000.000Z:@t18446744073709551615"


def test_the_encoding_stays():
    assert make_key(*FIXED) == FIXED_KEY
    assert make_key("@a7", "é x@y{z}", "", "*%\n\udcff", 0, -2**63) == (
        "%40a7:é x@y{z}::%2a%25%0a%ff:@a0:@H0776627963145224191")
    assert make_key(datetime(1970, 1, 1, 2, 0, 0, 999, timezone(timedelta(hours=2)))) == (
        "@19700101T000000.000Z")


@given(PARTS, PARTS)
def test_a_key_and_a_colon_are_the_prefix_of_exactly_its_longer_keys(first, second):
    assert split_key(make_key(*first)) == first
    assert make_key(*first, *second).startswith(make_key(*first) + ":")
    is_longer = len(second) > len(first) and second[:len(first)] == first
    assert make_key(*second).startswith(make_key(*first) + ":") == is_longer


@given(strategies.lists(strategies.tuples(INTEGERS, TIMES, INTEGERS)))
def test_integers_and_times_sort_by_value(rows):
    assert sorted(rows, key=lambda row: make_key("k", *row).encode()) == sorted(rows)


def test_other_parts_are_refused():
    for part in 1.5, True, None, b"a", ("a", 1), datetime(2026, 5, 4):
        with pytest.raises(TypeError):
            make_key("k", part)
    for part in 2**64, -2**63 - 1:
        with pytest.raises(ashlar.InvalidArgumentError, match="64 bits"):
            make_key(part)
    with pytest.raises(ashlar.InvalidArgumentError, match="made from parts"):
        split_key("user:@alice")


@pytest.mark.skipif(not ADDON.exists(), reason="needs the Node addon")
def test_node_makes_the_same_keys():
    last = datetime.max.replace(tzinfo=UTC)
    keys = [FIXED_KEY, make_key("@é\0😀", "", 2**53 - 1, 2**53, -2**63, last)]
    script = f"""
        const assert = require("node:assert");
        const {{ makeKey, splitKey }} = require({json.dumps(str(ROOT))});
        const keys = {json.dumps(keys)};
        assert.deepStrictEqual(splitKey(keys[0]), ["a:b", -300, new Date(0), 2n ** 64n - 1n]);
        for (const part of [1.5, NaN, 2 ** 53, 2n ** 64n, true, undefined, ["a"], "\\ud800",
                            new Date(NaN), new Date(8e15)]) {{
          assert.throws(() => makeKey("k", part), {{ code: "ASHLAR_INVALID_ARGUMENT" }});
        }}
        assert.throws(() => splitKey("@"), {{ code: "ASHLAR_INVALID_ARGUMENT" }});
        console.log(JSON.stringify(keys.map((key) => makeKey(...splitKey(key)))));"""
    assert json.loads(run("node", "-e", script, env=node_environment())) == keys
