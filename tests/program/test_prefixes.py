"""The command `prefixes` lists one level of the tree of keys."""

import json

import pytest

from imports import json_lines


def fill(ashlar, keys):
    ashlar("import", "-", stdin=json_lines({"key": key, "value": 1} for key in keys))


def test_one_level_is_listed_with_counts(ashlar):
    fill(ashlar, ["alone", "cat:1", "user", "user:", "user:1", "user:1:cart", "user:2:a:b", "a/b"])
    assert ashlar("prefixes").out == "cat:\t1\nuser:\t4\n"
    assert ashlar("prefixes", "user:").out == "user:1:\t1\nuser:2:\t1\n"
    assert ashlar("prefixes", "--separator", "/").out == "a/\t1\n"
    assert ashlar("prefixes", "c", "--json").out == '{"prefix": "cat:", "count": 1}\n'
    assert "'keys' lists" in ashlar("prefixes", "cat:", code=1).err
    assert "one byte" in ashlar("prefixes", "--separator", "::", code=2).err


def test_more_than_100_children_are_grouped_by_the_first_byte_that_differs(ashlar):
    fill(ashlar, [f"u:{n:05}:x" for n in range(100)])
    assert len(ashlar("prefixes", "u:").out.splitlines()) == 100
    fill(ashlar, ["u:00100:x"])
    assert ashlar("prefixes", "u:").out == "u:000\t100\nu:00100:\t1\n"


def test_any_bytes_are_printed_as_keys_prints_them(ashlar):
    for key in [r"\x1b[2J\x09:", "\u202e\u009b:", r"\xff\xff:"]:
        ashlar("set", key, "1")
    assert ashlar("prefixes").out == ashlar("keys").out.replace("\n", "\t1\n")
    assert json.loads(ashlar("prefixes", r"\xff", "--json").out) == {
        "prefix_base64": "//86", "count": 1}
    for options in [[], ["--json"]]:
        shown = ashlar.on_terminal("prefixes", *options).decode()
        assert not set(shown) & set("\x1b\u202e\u009b")


@pytest.mark.parametrize("habit", [".tables", "show tables", "SHOW TABLES;", "show collections",
                                   r"\dt"])
def test_the_habits_of_other_shells_lead_to_it(ashlar, habit):
    for done in [ashlar(*habit.split(), code=2), ashlar(habit, code=2),
                 ashlar(stdin=habit + "\n", code=2)]:
        assert "did you mean 'prefixes" in done.err
