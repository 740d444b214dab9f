"""Lists, compared with Redis."""
import time

import pytest

from client import Error
from differential import STEPS

KEYS = ["a", "b", "c", "text"]
ENDS = ["LEFT", "right"]
ODD_NUMBERS = ["x", "", "1.5", " 1", 2**63 - 1, -2**63 + 1, 2**63]


def random_command(rng, elements, reach):
    """`reach` is about the largest index and count."""
    def key():
        return rng.choices(KEYS, [10, 6, 2, 1])[0]

    def element():
        return rng.choice(elements)

    def number(limit=reach):
        return rng.choice(ODD_NUMBERS) if rng.random() < 0.03 else rng.randint(-limit, limit)

    def some(make, most):
        return [make() for _ in range(rng.randint(1, most))]

    def perhaps(*words):
        return list(words) if rng.random() < 0.5 else []

    return rng.choice([
        lambda: [rng.choice(["LPUSH", "RPUSH"]), key(), *some(element, reach // 2)],
        lambda: [rng.choice(["LPUSH", "RPUSH", "LPUSHX", "RPUSHX"]), key(), element()],
        lambda: [rng.choice(["LPOP", "RPOP"]), key(), *perhaps(number(5))],
        lambda: ["LLEN", key()],
        lambda: ["LINDEX", key(), number()],
        lambda: ["LSET", key(), number(), element()],
        lambda: ["LRANGE", key(), number(), number()],
        lambda: ["LTRIM", key(), rng.randint(0, 3), -rng.randint(1, 4)],
        lambda: ["LTRIM", key(), number(), number()] if rng.random() < 0.2 else ["LLEN", key()],
        lambda: ["LREM", key(), number(3), element()],
        lambda: ["LINSERT", key(), rng.choice(["BEFORE", "after"]), element(), element()],
        lambda: ["LPOS", key(), element(), *perhaps("RANK", number(3)),
                 *perhaps("COUNT", number(3)), *perhaps("MAXLEN", number())],
        lambda: ["LMOVE", key(), key(), rng.choice(ENDS), rng.choice(ENDS)],
        lambda: ["RPOPLPUSH", key(), key()],
        lambda: ["LMPOP", 2, key(), key(), rng.choice(ENDS), *perhaps("COUNT", number(5))],
    ])()


@pytest.mark.parametrize("elements, reach", [
    (["", "1", "x", b"\0\xff"], 6),
    ([f"element {i}" for i in range(30)], 80),
    (["", "x", "y" * 700, "z" * 5000], 10),
], ids=["inline", "long", "large_elements"])
def test_random_commands(pair, elements, reach):
    pair("SET", "text", "v")
    pair.run(lambda pair: pair(*random_command(pair.random, elements, reach)), STEPS // 2)


def test_bad_arguments(pair):
    words = ["a", "missing", "text", 0, 1, 2, -1, "x", "LEFT", "RIGHT", "COUNT", "RANK", "MAXLEN",
             "BEFORE", 2**63 - 2**20]
    names = ("LPUSH RPUSHX LPOP RPOP LMPOP LLEN LINDEX LRANGE LPOS LSET LINSERT LREM LTRIM LMOVE "
             "RPOPLPUSH").split()

    def step(pair):
        pair("RPUSH", "a", "x")
        pair(pair.random.choice(names), *pair.random.choices(words, k=pair.random.randint(0, 6)))

    pair("SET", "text", "v")
    pair.run(step, STEPS // 2)


def test_a_list_keeps_its_expiry_time_when_its_only_element_is_rotated(pair):
    pair("RPUSH", "a", "x" * 2000)
    pair("EXPIRE", "a", 1000)
    pair("LMOVE", "a", "a", "LEFT", "RIGHT")
    pair.compare_database()


@pytest.mark.parametrize("length", [2, 300])
@pytest.mark.parametrize("pattern", ["before", "after", "chain", "zigzag", "recent"])
def test_insertions_into_one_gap_renumber_its_neighbours(pair, pattern, length):
    pair("RPUSH", "a", *[f"old{i}" for i in range(length)])
    pivots = [f"old{length // 2 - (pattern != 'before')}"]
    for i in range(min(STEPS // 8, 2000)):
        side, pivot = {
            "before": ("BEFORE", pivots[0]),
            "after": ("AFTER", pivots[0]),
            "chain": ("AFTER", pivots[-1]),
            "zigzag": (["AFTER", "BEFORE"][i % 2], pivots[-1]),
            "recent": (pair.random.choice(["AFTER", "BEFORE"]), pair.random.choice(pivots[-2:])),
        }[pattern]
        size = pair("LINSERT", "a", side, pivot, i)
        pivots.append(i)
        pair("LINDEX", "a", pair.random.randrange(size))
    pair.compare_database()
    pair("LPUSH", "a", "first")
    pair("RPUSH", "a", "last")
    while pair("LPOP", "a", 7) and pair("RPOP", "a"):
        pass


def test_gaps_that_fill_up_inside_each_other_widen_the_renumbering(pair):
    pair("RPUSH", "a", *[f"old{i}" for i in range(400)])
    pivot = "old150"
    for level in range(6):
        for i in range(300):
            pair("LINSERT", "a", "AFTER", pivot, f"{level}.{i}")
        pivot = f"{level}.120"
    pair.compare_database()


def test_thousands_of_elements_are_removed_at_once(pair):
    for holes in (False, True):
        pair("RPUSH", "a", *range(10000), *["same"] * 5000, *range(10000))
        if holes:
            pair("LREM", "a", 0, 77)
            pair("LINSERT", "a", "AFTER", 4500, "between")
        pair("LTRIM", "a", 4500, -4500)
        pair("LPUSH", "a", "where", "others", "were")
        pair("LREM", "a", 0, "same")
        pair("RPOP", "a", 4200)
        pair("RPUSH", "a", "where", "others", "were")
        pair.compare_database()
        pair("LTRIM", "a", 1, 0)
        pair.compare_database()


def test_a_list_larger_than_a_commit_is_changed_in_place_and_survives_a_kill(start_server):
    server = start_server("--memory", "32M")
    client = server.connect()
    model = [b"%0400d" % i for i in range(20000)]
    for start in range(0, len(model), 500):
        assert client("RPUSH", "a", *model[start:start + 500]) == start + 500
    for i in range(70):
        model.insert(301, b"new%d" % i)
        assert client("LINSERT", "a", "AFTER", model[300], model[301]) == len(model)
    model.insert(10000, b"middle")
    assert client("LINSERT", "a", "BEFORE", model[10001], "middle") == len(model)
    assert client("LREM", "a", 1, model.pop(9000)) == 1
    assert client("LTRIM", "a", 200, 10100) == "OK"
    server.kill()
    assert server.start().connect()("LRANGE", "a", 0, -1) == model[200:10101]


def test_commands_that_change_nothing_do_not_abort_a_watch(server):
    watcher, other = server.connect(), server.connect()
    other("RPUSH", "a", "x")
    watcher("WATCH", "a", "b")
    other.pipeline([["LREM", "a", 0, "y"], ["LINSERT", "a", "AFTER", "y", "z"], ["LPOP", "a", 0],
                    ["LPUSHX", "b", "x"], ["LPOP", "b"], ["LTRIM", "b", 1, 0]])
    assert watcher.pipeline([["MULTI"], ["EXEC"]])[-1] == []


def cpu_seconds(server):
    """Of all the server's threads. The clock's number is what clock_getcpuclockid() computes."""
    return time.clock_gettime(~server.process.pid << 3 | 2)


@pytest.mark.parametrize("add, take", [
    (lambda key, i: ["RPUSH", key, b"%0100d" % i], lambda key: ["LPOP", key, 2]),
    (lambda key, i: ["ZADD", key, i, b"%0100d" % i], lambda key: ["ZPOPMIN", key, 2]),
    (lambda key, i: ["XADD", key, "*", "f", b"%0100d" % i],
     lambda key: ["XTRIM", key, "MAXLEN", 20]),
], ids=["list", "sorted_set", "stream"])
def test_queues_are_as_fast_after_many_pops_as_at_first(server, client, add, take):
    keys = [f"queue{i}" for i in range(100)]
    client.pipeline([add(key, i) for i in range(20) for key in keys])
    costs = []
    for i in range(20, 20 + max(STEPS // 5, 60), 2):
        before = cpu_seconds(server)
        replies = client.pipeline([c for k in keys for c in (add(k, i), add(k, i + 1), take(k))])
        costs.append(cpu_seconds(server) - before)
        assert all(reply and not isinstance(reply, Error) for reply in replies)
    # Medians, because flushes and compactions fall into some rounds.
    first, last = sorted(costs[:15])[7], sorted(costs[-15:])[7]
    assert last < 4 * first, (first, last)
