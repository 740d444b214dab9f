"""Lua's libraries give equal bytes for equal input, and the results of Redis's Lua 5.1."""
import itertools
import json
import random

import pytest

from differential import IS_X86

ENCODE = """
collectgarbage()
local value = cjson.decode(ARGV[1])
local names = {}
for name in pairs(value) do names[#names + 1] = name end
return {cjson.encode(value), cjson.new().encode(value), cmsgpack.pack(value), names, {set = value}}
"""

# Evaluates each argument as an expression. Error texts are not compared.
EVALUATE = """
local function show(ok, ...)
  local texts = {}
  for i = 1, select('#', ...) do texts[i] = tostring((select(i, ...))) end
  return ok and texts or 'error'
end
local results = {}
for i, source in ipairs(ARGV) do
  results[i] = show(pcall(loadstring("local s, t = 'abcde', {1, 2, 3} return " .. source)))
end
return results
"""

INTEGERS = "0 1 2 -1 -2 7 -7 2.9 -0.5 '2' nil 2^32 2^32+2 -2^32+1 2^53 -2^53".split()
EXTREMES = ["2^63", "2^64", "1/0", "-1/0"] if IS_X86 else []
UNSIGNED = [number for number in INTEGERS if IS_X86 or "-" not in number]
REALS = ("0 0.5 1.5 2.5 -2.5 10.625 0.125 1.005 25 1e15 1e-5 5e-324 1e308 2^53 100000000000005 "
         "1700000000000050 1/3 1/0 -1/0 '0.375'").split()


@pytest.fixture
def compare(client, redis_server):
    reference = redis_server.connect()

    def check(templates, *values):
        sources = [template.format(*chosen) if values else template
                   for template in templates for chosen in itertools.product(*values)]
        ours, theirs = (each("EVAL", EVALUATE, 0, *sources) for each in (client, reference))
        assert len(ours) == len(theirs) == len(sources)
        differences = [row for row in zip(sources, ours, theirs) if row[1] != row[2]]
        assert not differences, "\n".join(map(str, differences[:20]))

    return check


def test_equal_tables_give_equal_bytes_also_after_a_restart(server):
    members = [(f"name{n}", [{"z": n, "y": '},"{\\', "y z": {}}]) for n in range(20)]
    expected = json.dumps(dict(members), sort_keys=True, separators=(",", ":")).encode()
    replies = []
    for _ in range(2):
        client = server.connect()
        for _ in range(20):
            random.shuffle(members)
            replies.append(client("EVAL", ENCODE, 0, json.dumps(dict(members))))
        server.stop()
        server.start()
    assert replies[0][:2] == [expected, expected]
    assert all(reply == replies[0] for reply in replies)


def test_maps_have_their_keys_in_order(client):
    script = "return cmsgpack.pack({7, b = 1, a = 2, [0] = 3, [true] = 4})"
    assert client("EVAL", script, 0) == b"\x85\x01\x07\x00\x03\xc3\x04\xa1a\x02\xa1b\x01"


@pytest.mark.parametrize("size", [10, 2000])
def test_a_loop_may_change_and_remove_fields(client, size):
    script = """local t, size, sum = {}, tonumber(ARGV[1]), 0
                for i = 1, size do t['k' .. i] = i end
                for k, i in pairs(t) do t[k], t['k' .. size + 1 - i] = 1, nil end
                local step = pairs(t)
                for k, v in step, t do step(t) sum = sum + v end
                return sum"""
    assert client("EVAL", script, 0, size) == size // 2


def test_numbers_are_formatted_as_in_redis(compare):
    compare(["string.format('<%{}{}{}>', {})"], ["", "-9", "+09", " #"],
            ["", ".0", ".1", ".2", ".17"], "feEgGs", REALS)
    for letters, numbers in ("di", INTEGERS), ("uoxX", UNSIGNED):
        compare(["string.format('%{}{}', {})"], ["", "-6", "#06", "+.3"], letters,
                numbers + EXTREMES)
    compare(["tostring({})", "table.concat({{{}}})", "cjson.encode({})", "s:gsub('a', {})",
             "string.format('%q %%', {})", "string.format('%99.99f', {})"], REALS)
    compare(["string.format({})"], [
        "'%'", "'%', 1", "'%y', 1", "'%d'", "'%100d', 1", "'%------d', 1", "'%3c', 65",
        r"""'%q', '\0\1\r\n\t"\\\200'""", "'%n', 1", "'%*d', 1, 1"])


def test_numbers_are_parsed_as_in_redis(compare):
    texts = ["", " ", "11", " 11 ", "-11", "+1", "0x1F", "0b11", "1e2", "1e", ".5", "1.", "z",
             "inf", "1 2", "ffffffffff", "9" * 30, "0x1p4"]
    compare(["tonumber('{}', {})"], texts, ["nil", 2, 10, 16, 36, 37, "2^32+2"])
    compare(["tonumber()", "tonumber(nil)", "tonumber(t)", "tonumber(11, 2)", "tostring()"])


def test_integer_arguments_are_read_as_in_redis(compare):
    positions = [*INTEGERS, *EXTREMES, "9999999999", "-9999999999", "2^31"]
    compare(["s:sub({}, {})", "s:byte({}, {})", "table.concat(t, '-', {}, {})"],
            positions, positions)
    compare(["s:find('c', {})", "s:match('.', {})", "s:gsub('.', 'x', {})", "string.char({})",
             "select({}, 1, 2, 3)", "table.remove(t, {}), unpack(t)"], positions)
    compare(["s:rep({})", "table.insert(t, {}, 9), unpack(t, -8, 8)"], INTEGERS + EXTREMES)
    compare(["bit.tohex(1, 2^32+2)"])
    compare(["unpack(t, {}, {})"], INTEGERS, INTEGERS)


def test_unknown_escapes_stand_for_their_character(compare):
    compare([r"'a\{0}g', '\{0}\{0}', [[\{0}]]", r'"\\\{}"'], [*map(chr, range(32, 127)), "é"])
    compare([r"'C:\users\xavier\zoo'", "1 -- it's\n, [[\\.]], '\\.'", r"--[=[ ]] ' ]=] '\-'",
             r"[==[ ]=] '\. ]==], '--\.', '[[\.', t[1]", "'" + r"a\." * 2000 + "'", "'\\", r"\."])


def test_the_additions_of_luajit_remain(client):
    script = r"return {'\x41\u{42}\z  C', ('a'):rep(2, ','), ('%s %s'):format(nil, '\0')}"
    assert client("EVAL", script, 0) == [b"ABC", b"a,a", b"nil \0"]
