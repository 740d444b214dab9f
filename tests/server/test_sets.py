"""The set commands."""
import pytest

from client import Error
from differential import STEPS
from members import (BAD_INTEGERS, BAD_SCANS, HUGE_NAMES, LONG_NAMES, ODD_NAMES, aborts_watch,
                     assert_spread, elements, scan_pages, shape)

KEYS = ["a", "b", "c", "d"] * 5 + ["text", "absent"]
PROFILES = {
    "inline": (ODD_NAMES + [b"1", b"-2"], STEPS // 3),
    "large": ([b"member:%d" % n for n in range(200)], STEPS // 4),
    "long": (LONG_NAMES + [b"a"], STEPS // 6),
    "huge": (HUGE_NAMES + [b"a", b"b"], STEPS // 20),
}


def pop_from_both(pair, key, *count):
    """Pops from Ashlar, and leaves Redis with the same members."""
    pair.theirs("COPY", key, "scratch")
    expected = pair.theirs("SPOP", "scratch", *count)
    pair.theirs("DEL", "scratch")
    actual = pair.ours("SPOP", key, *count)
    assert shape(actual) == shape(expected)
    if actual is not None and not isinstance(actual, Error):
        popped = elements(actual) if count else [actual]
        assert not popped or pair.theirs("SREM", key, *popped) == len(popped)


def set_step(pair, members):
    choose, number = pair.random.choice, pair.random.randint
    key, target = choose(KEYS[:-1]), choose(KEYS[:4])
    keys = [choose(KEYS) for _ in range(number(1, 4))]
    some = [choose(members) for _ in range(number(1, max(3, len(members) // 2)))]
    operation = choose(["SINTER", "SUNION", "SDIFF"])
    kind = number(0, 11)
    if kind == 0:
        pair("SRANDMEMBER", key, *choose([[], [number(-9, 9)], [200]]), normalize=shape)
    elif kind == 1:
        pop_from_both(pair, key, *choose([[], [number(0, 4)], [number(0, 150)]]))
    else:
        pair(*choose([
            ["SADD", key, *some], ["SADD", key, *some], ["SADD", key, some[0]],
            ["SREM", key, *some], ["SMOVE", choose(KEYS), key, some[0]], ["SCARD", key],
            ["SISMEMBER", key, some[0]], ["SMISMEMBER", key, *some], ["SMEMBERS", key],
            [operation, *keys], [operation + "STORE", target, *keys],
            ["SINTERCARD", len(keys), *keys, *choose([[], ["limit", number(0, 5)]])],
            ["EXPIRE", key, 10_000],
        ]))


@pytest.mark.parametrize("profile", PROFILES)
def test_random_commands_match_redis(pair, profile):
    members, steps = PROFILES[profile]
    pair("SET", "text", "plain")
    pair.run(lambda _: set_step(pair, members), steps)


def test_bad_arguments_match_redis(pair):
    pair("SADD", "set", "m")
    pair("HSET", "hash", "m", "")
    for key in ["set", "hash", "absent"]:
        for name in ["SREM", "SCARD", "SISMEMBER", "SMISMEMBER", "SMEMBERS", "SMOVE", "SSCAN"]:
            for extra in ([], ["x"], ["hash", "x"], ["x", "y", "z"]):
                pair(name, key, *extra)
        for options in [[count] for count in BAD_INTEGERS] + [[0], [1, 1]]:
            pair("SPOP", key, *options)
            pair("SRANDMEMBER", key, *options)
        pair("SPOP", key, -1)
        for options in BAD_SCANS + [[0]]:
            pair("SSCAN", key, *options)
        for count in BAD_INTEGERS + [0, -1, 2, 2 ** 63 - 1]:
            pair("SINTERCARD", count, key)
            pair("SINTERCARD", 1, key, "LIMIT", count)
        for options in (["LIMIT"], ["x", 1], ["LIMIT", 1, "LIMIT", 0], ["LIMIT", 1, "x"]):
            pair("SINTERCARD", 1, key, *options)
    pair.compare_database()


@pytest.mark.parametrize("name", ["SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE"])
def test_a_stored_result_replaces_any_type_and_its_expiry(pair, name):
    pair("SADD", "source", *range(300))
    for source in ["source", "absent"]:
        pair("SET", "text", "plain", "EX", 10_000)
        pair(name, "text", source)
        pair.compare_database()


@pytest.mark.parametrize("size", [5, 512])
def test_integers_come_in_ascending_order(pair, size):
    numbers = pair.random.sample(range(-5000, 5000), size - 2) + [2 ** 63 - 1, -2 ** 63]
    pair("SADD", "a", *numbers)
    pair("SADD", "b", *numbers[::2])
    for command in (["SMEMBERS", "a"], ["SINTER", "a", "b"], ["SUNION", "b", "a"],
                    ["SDIFF", "a", "b"], ["SRANDMEMBER", "a", size],
                    ["SSCAN", "a", 0, "COUNT", 1000], ["SPOP", "a", size]):
        pair(*command, normalize=lambda reply: reply)


def test_integers_beyond_the_sorted_limit_are_all_listed(pair):
    for members in (range(513), range(600), [*range(20), "text", *range(20, 40)]):
        pair("DEL", "a")
        pair("SADD", "a", *members)
        pair("SMEMBERS", "a")
        pair("SUNION", "a", "a")


def fill(client, size):
    members = [b"member:%d" % n for n in range(size)]
    assert client("SADD", "s", *members) == size
    return members


@pytest.mark.parametrize("size, count, tolerance", [
    (10, 1, 2), (10, 3, 2), (10, 8, 2), (10, -4, 2), (10, -50, 2),
    (100, 50, 2), (100, 5, 5), (100, -20, 5)])
def test_srandmember_draws_all_members_about_equally(client, size, count, tolerance):
    members = fill(client, size)
    samples = client.pipeline([["SRANDMEMBER", "s", count]] * (150 * size // abs(count)))
    assert all(len(sample) == abs(count) for sample in samples)
    assert count < 0 or all(len(set(sample)) == count for sample in samples)
    assert_spread([member for sample in samples for member in sample], members, tolerance)


@pytest.mark.parametrize("count", [1, 7, 400])
def test_spop_returns_each_member_once(client, count):
    members = fill(client, 1000)
    samples = client.pipeline([["SPOP", "s", count]] * (1000 // count + 1))
    assert sorted(member for sample in samples for member in sample) == sorted(members)
    assert client("EXISTS", "s") == 0


@pytest.mark.parametrize("size", [1, 1000])
def test_a_huge_negative_count_is_refused(client, size):
    fill(client, size)
    for count in [-2 ** 63 + 1, -10 ** 9]:
        assert isinstance(client("SRANDMEMBER", "s", count), Error)
    assert len(client("SRANDMEMBER", "s", -2)) == 2


def test_sscan_misses_no_member_across_writes(client):
    members = fill(client, 1000)
    found = set()
    for number, page in enumerate(scan_pages(client, "SSCAN", "s", "MATCH", "member:*")):
        found.update(page)
        client("SADD", "s", f"new:{number}")
        client("SREM", "s", "absent", *page[::2])
    assert found == set(members)


@pytest.mark.parametrize("size", [2, 300])
def test_only_writes_abort_a_watch(server, client, size):
    member = fill(client, size)[0]
    client("SADD", "other", member)
    for command in (["SADD", "s", member], ["SREM", "s", "x"], ["SPOP", "s", 0],
                    ["SMOVE", "s", "s", member], ["SMOVE", "other", "s", member]):
        assert not aborts_watch(server, "s", *command), command
    assert not aborts_watch(server, "absent", "SINTERSTORE", "absent", "s", "other")
    assert aborts_watch(server, "s", "SMOVE", "s", "other", member)
    assert aborts_watch(server, "s", "SUNIONSTORE", "s", "s")


def test_a_stored_set_survives_a_kill(server, client):
    members = fill(client, 500)
    client("SADD", "excluded", *members[:100])
    assert client("SDIFFSTORE", "s", "s", "excluded") == 400
    server.kill()
    assert sorted(server.start().connect()("SMEMBERS", "s")) == sorted(members[100:])
