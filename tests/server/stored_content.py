"""The data in the examples of tests/format/releases, and the replies that it must give.

The archives hold what these commands wrote. A change here needs new archives from the old programs.
"""
import sys
from typing import NamedTuple

from client import Error
from upgrades import DEADLINE_MS


class Part(NamedTuple):
    """`reads` has pairs of a command and its reply. `keys` are those of database 0."""
    keys: list
    writes: list
    reads: list


def strings(values, deadline=-1):
    expiry = ["PXAT", deadline] if deadline > 0 else []
    return Part(list(values), [["SET", *pair, *expiry] for pair in values.items()],
                [read for key, value in values.items()
                 for read in [(["GET", key], value), (["PEXPIRETIME", key], deadline)]])


def joined(*parts):
    return Part(*(sum(lists, []) for lists in zip(*parts)))


def flat(pairs):
    return [cell for pair in pairs for cell in pair]


# Ascending: integers that no double holds, huge doubles, and numbers beyond all doubles.
POSITIVE = [1.5, 2**53 + 1, 2**63 + 1, 2**64 - 1, 2**64, 2**64 + 1, 10**30 + 1, 2**200 - 1,
            int(1e300) - 1, 1e300, int(1e300) + 1, sys.float_info.max,
            int(sys.float_info.max) + 1, 2 * 10**308 + 1, "1.25e400"]
NUMBERS = [f"-{number}" for number in reversed(POSITIVE)] + ["0", *map(str, POSITIVE)]
NUMBER_KEYS = [b"number:%02d" % (place * 7 % len(NUMBERS)) for place in range(len(NUMBERS))]
PEOPLE = {b"person:%02d" % n: b'{"age":%d,"city":"%s","mail":"%d@example.org"}' % (
    n % 4, ["Köln", "=Rome", "Oslo, NO"][n % 3].encode(), n) for n in range(20)}
# A name above 1,024 bytes is stored under its SHA-256. The lengths surround a block's padding.
NAMES = [b"short", *(b"n" * length for length in (1024, 1025, 1079, 1080, 1087, 1088, 3000))]
SCORES = [b"%d" % place for place in range(len(NAMES))]

STRINGS = joined(
    strings(PEOPLE),
    strings({key: b'{"n":%s}' % number.encode() for key, number in zip(NUMBER_KEYS, NUMBERS)}),
    strings({b"text": b"not JSON\n", b"empty": b"", b"\xff\xff\x00": bytes(range(256)),
             b"large": b"in a value file " * 200}),
    strings({b"expiring": b"1"}, DEADLINE_MS))

INDEXED_FIELDS = {"by_age": ("person:", "age"), "by_n": ("number:", "n")}
INDEXES = Part(
    [], [["ASH.INDEX", "CREATE", name, "PREFIX", prefix, "FIELD", field]
         for name, (prefix, field) in INDEXED_FIELDS.items()],
    [(["ASH.COUNT", "person:", "age >= 1", "PLAN", "index by_age"], 15),
     (["ASH.FIND", "number:", "", "SORTBY", "n", "KEYSONLY", "PLAN", "index by_n"],
      [None, NUMBER_KEYS]),
     *((["ASH.FIND", "number:", f"n = {number}", "KEYSONLY", "PLAN", "index by_n"], [None, [key]])
       for key, number in zip(NUMBER_KEYS, NUMBERS))])

COLLECTIONS = Part(
    [b"hash", b"set", b"zset", b"list", b"stream", b"inline"],
    [["HSET", "hash", *flat(zip(NAMES, SCORES))], ["SADD", "set", *NAMES],
     ["ZADD", "zset", *flat(zip(SCORES, NAMES))], ["RPUSH", "list", *NAMES],
     ["XADD", "stream", "1-1", "field", NAMES[-1]], ["HSET", "inline", "field", "value"],
     ["PEXPIREAT", "list", DEADLINE_MS]],
    [(["HLEN", "hash"], len(NAMES)), (["HMGET", "hash", *NAMES], SCORES),
     (["SCARD", "set"], len(NAMES)), (["SMISMEMBER", "set", *NAMES], [1] * len(NAMES)),
     (["ZRANGE", "zset", 0, -1], NAMES), (["ZMSCORE", "zset", *NAMES], SCORES),
     (["LRANGE", "list", 0, -1], NAMES), (["PEXPIRETIME", "list"], DEADLINE_MS),
     (["XRANGE", "stream", "-", "+"], [[b"1-1", [b"field", NAMES[-1]]]]),
     (["HGETALL", "inline"], [b"field", b"value"])])

OTHER_DATABASE = Part(
    [], [["SELECT", 3], ["SET", "text", "in database 3"], ["SELECT", 0]],
    [(["SELECT", 3], "OK"), (["KEYS", "*"], [b"text"]), (["GET", "text"], b"in database 3"),
     (["SELECT", 0], "OK")])

FIELDS = ["FIELDS", len(NAMES), *NAMES]
VERSION_5 = Part(
    [b"deadlines", b"grouped"],
    [["HSET", "deadlines", *flat(zip(NAMES, SCORES))],
     ["HPEXPIREAT", "deadlines", DEADLINE_MS, *FIELDS],
     ["XADD", "grouped", "1-1", "field", "value"], ["XGROUP", "CREATE", "grouped", "group", 0],
     ["XREADGROUP", "GROUP", "group", "ann", "STREAMS", "grouped", ">"],
     ["FUNCTION", "LOAD",
      "#!lua name=stored\nredis.register_function('answer', function() return 42 end)"]],
    [(["HMGET", "deadlines", *NAMES], SCORES),
     (["HPEXPIRETIME", "deadlines", *FIELDS], [DEADLINE_MS] * len(NAMES)),
     (["XRANGE", "grouped", "-", "+"], [[b"1-1", [b"field", b"value"]]]),
     (["XPENDING", "grouped", "group"], [1, b"1-1", b"1-1", [[b"ann", b"1"]]]),
     (["FCALL", "answer", 0], 42)])

# An example is backed up, and its feed tokens are taken, between these two parts. The WAL holds
# only a pointer to a value of 1 MiB.
EARLIER = strings({b"deleted": b"later"})
LATER_VALUES = {**{b"later:%d" % n: b"%d" % n for n in range(6)}, b"later:huge": b"h" * 2**20}
LATER = joined(Part([], [["DEL", "deleted"]], []), strings(LATER_VALUES))
LATER_CHANGES = [[b"del", b"deleted"], *([b"set", *pair, 0] for pair in LATER_VALUES.items())]


def server_data(release):
    """The data of a server or a cluster, without indexes."""
    return joined(STRINGS, COLLECTIONS, *([VERSION_5] if release >= (0, 3, 0) else []))


def write(client, *parts):
    for command in joined(*parts).writes:
        reply = client(*command)
        assert not isinstance(reply, Error), (command, reply)


def check(client, *parts):
    """Database 0 has no other keys than those of the parts."""
    whole = joined(*parts)
    assert sorted(client("KEYS", "*")) == sorted(whole.keys)
    for command, reply in whole.reads:
        assert client(*command) == reply, command
    assert client("ASH.VERIFY")[-2:] == [b"problems", []]
