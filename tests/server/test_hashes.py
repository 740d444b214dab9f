"""The hash commands."""
import pytest

from client import Error
from differential import STEPS
from members import (BAD_INTEGERS, BAD_SCANS, HUGE_NAMES, LONG_NAMES, ODD_NAMES, aborts_watch,
                     assert_spread, scan_pages, shape)

NUMBERS = ["0", "1", "-7", "9223372036854775807", "-9223372036854775807", "1.5", "-0.25", "1e3",
           "0x10", "inf", "nan", "1e4932", "3 ", "1\x002"]
PROFILES = {
    "inline": (ODD_NAMES, [b"", b"text"], STEPS // 3),
    "large": ([b"field:%d" % n for n in range(150)], [b"v" * 40], STEPS // 3),
    "long": (LONG_NAMES + [b"a"], [b"", b"v" * 1500, b"w" * 700], STEPS // 6),
    "huge": (HUGE_NAMES + [b"a", b"b"], [b"v" * 140_000, b"w" * 1_100_000], STEPS // 30),
}


def hash_step(pair, fields, texts):
    choose, number = pair.random.choice, pair.random.randint
    key = choose(["a", "a", "a", "b", "b", "text"])
    some = [choose(fields) for _ in range(number(1, max(3, len(fields) // 5)))]
    pairs = [part for field in some for part in (field, choose(choose([texts, NUMBERS])))]
    if number(0, 9) == 0:
        count = choose([[], [number(-9, 9)], [number(-9, 200), "withValues"]])
        pair("HRANDFIELD", key, *count, normalize=shape)
        return
    name, *arguments = choose([
        ["HSET", *pairs], ["HSET", *pairs[:2]], ["HMSET", *pairs], ["HSETNX", *pairs[:2]],
        ["HDEL", *some], ["HDEL", some[0]], ["HGET", some[0]], ["HMGET", *some],
        ["HSTRLEN", some[0]], ["HEXISTS", some[0]], ["HLEN"],
        ["HINCRBY", some[0], choose(NUMBERS)], ["HINCRBYFLOAT", some[0], choose(NUMBERS)],
        choose([["HGETALL"], ["HKEYS"], ["HVALS"]]),
        choose([["EXPIRE", 10_000], ["PERSIST"], ["DEL"], ["HLEN"], ["HLEN"]]),
    ])
    pair(name, key, *arguments)
    if name == "DEL" and key == "text":
        pair("SET", key, "plain")


@pytest.mark.parametrize("profile", PROFILES)
def test_random_commands_match_redis(pair, profile):
    fields, texts, steps = PROFILES[profile]
    pair("SET", "text", "plain")
    pair.run(lambda _: hash_step(pair, fields, texts), steps)


def test_bad_arguments_match_redis(pair):
    pair("HSET", "hash", "f", "1")
    pair("SADD", "set", "f")
    for key in ["hash", "set", "absent"]:
        for name in ["HSET", "HMSET", "HSETNX", "HDEL", "HGET", "HMGET", "HSTRLEN", "HEXISTS",
                     "HLEN", "HKEYS", "HVALS", "HGETALL", "HINCRBY", "HINCRBYFLOAT", "HSCAN"]:
            for extra in ([], ["x"], ["x", "y", "z"]):
                pair(name, key, *extra)
        for count in BAD_INTEGERS:
            pair("HRANDFIELD", key, count)
        for options in ([0], [1, "x"], [1, "WITHVALUES", "x"], ["x", "x"],
                        [2 ** 62, "WITHVALUES"], [-2 ** 62, "WITHVALUES"], [2 ** 63 - 1]):
            pair("HRANDFIELD", key, *options)
        for options in BAD_SCANS + [[0]]:
            pair("HSCAN", key, *options)
    pair.compare_database()


def test_a_small_hash_keeps_insertion_order(client):
    client("HSET", "h", "z", 1, "a", 2, "m", 3, "z", 4)
    assert client("HGETALL", "h") == [b"z", b"4", b"a", b"2", b"m", b"3"]


def fill(client, size):
    content = {b"f%d" % n: b"v%d" % n for n in range(size)}
    assert client("HSET", "h", *[part for pair in content.items() for part in pair]) == size
    return content


@pytest.mark.parametrize("size", [10, 400])
def test_hrandfield_returns_fields_with_their_values(server, client, size):
    content = fill(client, size)
    assert client("HRANDFIELD", "h") in content
    for count in [1, 2, size // 2, size - 1, size, size + 1, -1, -5, -3 * size]:
        flat = client("HRANDFIELD", "h", count, "WITHVALUES")
        nested = server.connect(3)("HRANDFIELD", "h", count, "WITHVALUES")
        for drawn in (list(zip(flat[::2], flat[1::2])), [tuple(pair) for pair in nested]):
            assert len(drawn) == (-count if count < 0 else min(count, size))
            assert count < 0 or len(set(drawn)) == len(drawn)
            assert set(drawn) <= set(content.items())
    assert_spread(client("HRANDFIELD", "h", -200 * size), content, 2)


def test_a_huge_negative_count_is_refused(client):
    client("HSET", "h", "f", "v" * 100_000)
    for arguments in ([-2 ** 63 + 1], [-10 ** 12, "WITHVALUES"], [-100_000, "WITHVALUES"]):
        assert isinstance(client("HRANDFIELD", "h", *arguments), Error)
    assert client("HRANDFIELD", "h", -2) == [b"f", b"f"]


@pytest.mark.parametrize("size", [10, 1000])
def test_hscan_returns_every_matching_field(client, size):
    content = fill(client, size)
    content[LONG_NAMES[-1]] = b"long"
    client("HSET", "h", LONG_NAMES[-1], "long")
    for pattern, prefix in [("*", b""), ("f1*", b"f1")]:
        pages = list(scan_pages(client, "HSCAN", "h", "MATCH", pattern, "COUNT", 20))
        assert max(map(len, pages)) < 200
        found = [pair for page in pages for pair in zip(page[::2], page[1::2])]
        assert sorted(found) == sorted(p for p in content.items() if p[0].startswith(prefix))


@pytest.mark.parametrize("size", [2, 300])
def test_only_writes_abort_a_watch(server, client, size):
    fill(client, size)
    assert not aborts_watch(server, "h", "HDEL", "h", "absent")
    assert not aborts_watch(server, "h", "HSETNX", "h", "f0", "other")
    assert aborts_watch(server, "h", "HSET", "h", "f0", "other")
    assert aborts_watch(server, "h", "HDEL", "h", "f0")


def test_a_large_hash_survives_a_kill(server, client):
    content = fill(client, 500)
    client("HDEL", "h", "f7")
    del content[b"f7"]
    server.kill()
    flat = server.start().connect()("HGETALL", "h")
    assert dict(zip(flat[::2], flat[1::2])) == content
