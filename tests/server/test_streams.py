"""Streams, compared with Redis."""
import time

import pytest

from client import Typed

TOP = 2**64 - 1
ODD_IDS = ["-", "+", "0", "0-0", "x", "", "1-", "-1", "1-2-3", "1-2-*", "007", "+3", "(", "(-",
           "(0-0", f"({TOP}-{TOP}", f"{TOP + 1}", f"1-{TOP}", "$", ">", "0" * 128]


def without_radix_tree(reply):
    """XINFO STREAM without the two fields that describe Redis's memory."""
    if isinstance(reply, Typed):
        return reply[1][:1] + reply[1][3:]
    return reply[:2] + reply[6:] if isinstance(reply, list) else reply


def known_to_redis_7(command):
    return ["-" if (command[0], word) == ("XREAD", "+") else word for word in command]


@pytest.mark.parametrize("values, longest", [(["", "v"], 8), (["", "v" * 40, "w" * 3000], 150)],
                         ids=["inline", "large"])
def test_random_commands(pair, values, longest):
    rng = pair.random
    clock = 1

    def key():
        return rng.choices(["a", "b", "missing", "text"], [12, 5, 1, 1])[0]

    def some_id():
        if rng.random() < 0.05:
            return rng.choice(ODD_IDS)
        return f"{max(0, clock - rng.randint(-1, longest))}" + rng.choice(["", "-0", "-1"])

    def bound():
        return rng.choice(["-", "+", some_id(), some_id(), "(" + some_id()])

    def perhaps(*words, chance=0.5):
        return list(words) if rng.random() < chance else []

    def trimming():
        return rng.choice([["MAXLEN", *perhaps("="), rng.randint(-1, 2 * longest)],
                           ["MINID", *perhaps("="), some_id()]])

    def xadd():
        nonlocal clock
        clock += rng.random() < 0.5
        name = key()
        fields = rng.choices(values, k=rng.choice([2, 2, 2, 4, 3]))
        new_id = rng.choice([f"{clock}-*", f"{clock}-*", clock, some_id()])
        return ["XADD", name, *perhaps("NOMKSTREAM", chance=1 if name == "missing" else 0.1),
                *perhaps(*trimming(), chance=0.05), new_id, *fields]

    def step(pair):
        command = rng.choice([xadd] * 7 + [
            lambda: ["XLEN", key()],
            lambda: ["XDEL", key(), some_id(), *perhaps(some_id())],
            lambda: ["XTRIM", key(), *trimming()] if rng.random() < 0.3 else ["XLEN", key()],
            lambda: [rng.choice(["XRANGE", "XREVRANGE"]), key(), bound(), bound(),
                     *perhaps("COUNT", rng.randint(-1, 5))],
            lambda: ["XREAD", *perhaps("COUNT", rng.randint(-1, 5)), "STREAMS", key(), key(),
                     some_id(), some_id()],
            lambda: ["XSETID", key(), some_id(), *perhaps("ENTRIESADDED", rng.randint(-1, 200)),
                     *perhaps("MAXDELETEDID", some_id())],
            lambda: ["XINFO", "STREAM", key(),
                     *perhaps("FULL", *perhaps("COUNT", rng.randint(-1, 3)))],
            lambda: ["XINFO", "GROUPS", key()],
        ])()
        pair(*known_to_redis_7(command),
             normalize=without_radix_tree if command[1] == "STREAM" else None)

    pair("SET", "text", "v")
    pair.run(step)


def test_bad_arguments(pair):
    words = ["MAXLEN", "MINID", "LIMIT", "=", "NOMKSTREAM", "COUNT", "STREAMS", "GROUP", "NOACK",
             "ENTRIESADDED", "MAXDELETEDID", "FULL", "a", 0, 1, -1, "-", "+", "x"]
    starts = [["XADD", "a"], ["XTRIM", "a"], ["XRANGE", "a", "-"], ["XREAD"], ["XSETID", "a", 5],
              ["XDEL", "a"], ["XLEN"], ["XINFO", "STREAM", "a"]]

    def step(pair):
        start = pair.random.choice(starts)
        pair(*known_to_redis_7(start + pair.random.choices(words, k=pair.random.randint(0, 5))),
             normalize=without_radix_tree if start[0] == "XINFO" else None)

    pair("XADD", "a", 1, "f", "v")
    pair.run(step)


def test_generated_ids_follow_the_clock_and_ascend(client):
    before = int(time.time() * 1000)
    ids = [tuple(map(int, reply.split(b"-")))
           for reply in client.pipeline([["XADD", "a", "*", "f", "v"]] * 200)]
    assert ids == sorted(set(ids))
    assert abs(ids[0][0] - before) < 60000


def test_ids_at_their_limits(pair):
    for new_id in ["0-*", f"{TOP - 1}-{TOP}", "*", f"{TOP}-*", f"{TOP}-{TOP}", "*", f"{TOP}-*"]:
        pair("XADD", "a", new_id, "f", "v")
    pair("XREAD", "STREAMS", "a", "a", f"{TOP - 1}-{TOP}", f"{TOP}-{TOP}")
    pair("XREVRANGE", "a", f"({TOP}-0", "-")
    pair("XTRIM", "a", "MINID", f"{TOP}-{TOP}")
    pair.compare_database()


def test_approximate_trimming_of_small_entries_removes_what_redis_does(pair):
    for i in range(1, 700):
        pair("XADD", "a", "MAXLEN", "~", 250, i, "f", "v")
        pair("XADD", "b", i, "f", "v")
        pair("XLEN", "a")
    for options in (["MINID", "~", 150], ["MINID", "~", 650, "LIMIT", 250], ["MAXLEN", "~", 333],
                    ["MAXLEN", "~", 150, "LIMIT", 0], ["MAXLEN", "~", 0]):
        pair("XTRIM", "b", *options)
    pair.compare_database()


def test_a_small_limit_is_followed_and_still_bounds_the_stream(client):
    client.pipeline([["XADD", "a", "MAXLEN", "~", 10, "LIMIT", 5, "*", "f", "v"]] * 500)
    assert 10 <= client("XLEN", "a") <= 110
    client.pipeline([["XADD", "a", "*", "f", "v"]] * 200)
    assert 0 < client("XTRIM", "a", "MAXLEN", "~", 0, "LIMIT", 5) <= 5


def test_thousands_of_entries_are_trimmed_at_once_and_stay_so_after_a_kill(server, client):
    for start in range(1, 15001, 1000):
        client.pipeline([["XADD", "a", i, "f", i] for i in range(start, start + 1000)])
    assert client("XTRIM", "a", "MINID", 4201) == 4200
    assert client("XTRIM", "a", "MAXLEN", 4500) == 6300
    assert client("XRANGE", "a", "-", "+", "COUNT", 1) == [[b"10501-0", [b"f", b"10501"]]]
    assert client("XTRIM", "a", "MAXLEN", 0) == 4500
    assert client("XSETID", "a", 5) == "OK"
    assert client("XADD", "a", 12000, "g", "new") == b"12000-0"
    server.kill()
    assert server.start().connect()("XRANGE", "a", "-", "+") == [[b"12000-0", [b"g", b"new"]]]


def test_xread_with_plus_gives_the_last_entry_that_is_left(client):
    client.pipeline([*(["XADD", "a", n, "f", n] for n in (1, 2, 3)), ["XDEL", "a", 3]])
    assert client("XREAD", "COUNT", 5, "STREAMS", "missing", "a", "+", "+") == [
        [b"a", [[b"2-0", [b"f", b"2"]]]]]
