"""Rank indexes of large sorted sets."""
import itertools
import time

import pytest

from client import NULL_ARRAY, Error, Typed
from differential import STEPS
from replicas import ask, expect_equal, expect_sound
from servers import wait_until
from test_sorted_sets import Commands, SignlessPair, members_of


def built(client):
    return int(client.info()["ashlar_rank_indexes_built"])


def fill(run, key, first, count):
    for start in range(first, first + count, 2000):
        numbers = range(start, min(start + 2000, first + count))
        assert run("ZADD", key, *(part for n in numbers for part in (n, f"member:{n}"))) > 0


def index(client, key):
    before = built(client)
    middle = client("ZCARD", key) // 2
    client("ZRANGE", key, middle, middle)
    wait_until(lambda: built(client) > before)


def reads_ranks_on_the_event_loop(client, key, size):
    """Whether they take few steps: a command that reads a thousand records moves to a worker."""
    before = client.info()["ashlar_worker_commands"]
    middle = size // 2
    name = b"member:%d" % middle
    assert client("ZRANK", key, name) == middle
    assert client("ZREVRANK", key, name) == size - 1 - middle
    assert client("ZCOUNT", key, size // 4, middle) == middle - size // 4 + 1
    assert client("ZRANGE", key, middle, middle) == [name]
    assert client("ZREVRANGE", key, -1 - middle, -1 - middle) == [name]
    assert client("ZRANGEBYSCORE", key, 5, "inf", "LIMIT", middle - 5, 1) == [name]
    assert client("ZREVRANGEBYSCORE", key, size - 1, 0, "LIMIT", size - 1 - middle, 1) == [name]
    return client.info()["ashlar_worker_commands"] == before


def test_a_rank_comes_with_its_score(server, client):
    client("ZADD", "z", 1.5, "a", 2, "b")
    assert client("ZRANK", "z", "a", "WITHSCORE") == [0, b"1.5"]
    assert server.connect(3)("ZREVRANK", "z", "a", "withscore") == [1, Typed(",", "1.5")]
    assert client("ZRANK", "z", "x", "WITHSCORE") == NULL_ARRAY
    assert client("ZRANK", "absent", "a", "WITHSCORE") == NULL_ARRAY
    assert client("ZRANK", "z", "a", "WITHSCORES") == "ERR syntax error"
    assert client("ZRANK", "z", "a", "WITHSCORE", "x").startswith("ERR wrong number")


@pytest.mark.parametrize("kind", ["scores", "names", "stems"])
def test_random_commands_on_an_indexed_set_agree_with_redis(server, redis_server, kind):
    both = SignlessPair(server.connect(), redis_server.connect())
    random = both.random
    stems = [b"r" * 1024, b"s" * 1024, b""] if kind == "stems" else [b""]
    names = [random.choice(stems) + b"%d" % n for n in range(1500 if kind == "stems" else 9000)]
    commands = Commands(random, names, by_name=kind == "names")
    if kind == "scores":
        commands.score = lambda: random.randint(-2000, 2000)

    def add(count):
        both("ZADD", "z", *itertools.chain(*((commands.score(), name)
                                             for name in random.sample(names, count))))

    def step(run):
        size, by = run("ZCARD", "z"), "LEX" if commands.by_name else "SCORE"
        add(random.choice([1, 30, len(names) // 10 if size < len(names) // 2 else 1]))
        rank, bounds = random.randint(-size, size), [commands.bound(), commands.bound()]
        run(random.choice(["ZRANK", "ZREVRANK"]), "z", random.choice(names))
        run("ZRANGE", "z", rank, rank + 2 * (rank < -2 or rank > 0), *commands.maybe("REV"))
        run("ZLEXCOUNT" if commands.by_name else "ZCOUNT", "z", *bounds)
        run("ZRANGE", "z", *bounds, "BY" + by, "LIMIT", abs(rank) // 3, 2, *commands.maybe("REV"))
        run(*random.choice([["ZREM", "z", *random.sample(names, 20)], ["ZPOPMIN", "z", 60],
                            ["ZPOPMAX", "z", 60],
                            ["ZREMRANGEBYRANK", "z", abs(rank), abs(rank) + size // 20]]))

    add(len(names))
    index(both.ours, "z")
    both.run(step, STEPS // 15)
    expect_sound(server)


def test_a_long_walk_builds_an_index_that_outlasts_a_kill_and_a_copy(server, client):
    fill(client, "z", 0, 20_000)
    client("EXPIRE", "z", 1000)
    assert client.pipeline([["ZPOPMAX", "z"], ["ZRANK", "z", "member:5"]])[1] == 5
    assert built(client) == 0
    index(client, "z")
    assert client("TTL", "z") > 0
    fill(client, "z", 19_999, 10_001)
    assert client.pipeline([["COPY", "z", "copy"], ["RENAME", "z", "renamed"]]) == [1, "OK"]
    server.kill()
    client = server.start().connect()
    for key in "copy", "renamed":
        wait_until(lambda: reads_ranks_on_the_event_loop(client, key, 30_000))
    assert built(client) == 0
    expect_sound(server)


def test_a_set_that_shrinks_loses_its_index_and_can_get_another(server, client):
    for _ in range(2):
        fill(client, "z", 0, 5000)
        index(client, "z")
        for _ in range(10):
            assert client("ZREMRANGEBYRANK", "z", 5, 503) == 499
            expect_sound(server)
        client("ZPOPMAX", "z", 5)


def test_writes_undone_writes_and_a_kill_during_the_build_keep_the_counts(server, client):
    fill(client, "z", 0, 60_000)
    undone = "redis.call('ZREM', 'z', 'member:7', 'member:50000') return redis.call('NO')"
    for number in range(3):
        assert client("ZCOUNT", "z", 0, 999) == 1000
        client.pipeline([["ZADD", "z", 20_000 * number + 1000.5, "x"], ["ASH.BEGIN"],
                         ["ZADD", "z", *members_of(200, lambda n: 30_000 + n)], ["ASH.ROLLBACK"]])
        assert isinstance(client("EVAL", undone, 0), Error)
        client("ZADD", "z", 7, "member:7", 50_000, "member:50000")
        time.sleep(0.01 * number)
        server.kill()
        client = server.start().connect()
    assert client("ZREM", "z", "x") == 1
    wait_until(lambda: reads_ranks_on_the_event_loop(client, "z", 60_000))
    expect_sound(server)


def test_a_transaction_from_before_the_build_conflicts(server, client):
    fill(client, "z", 0, 3000)
    other = server.connect()
    assert other.pipeline([["ASH.BEGIN", "SNAPSHOT"], ["ZADD", "z", 1, "new"]]) == ["OK", 1]
    index(client, "z")
    assert other("ASH.COMMIT").startswith("TXCONFLICT")
    expect_sound(server)


def test_a_replica_gets_the_index(server, client, replica):
    fill(client, "z", 0, 10_000)
    wait_until(lambda: reads_ranks_on_the_event_loop(client, "z", 10_000))
    fill(client, "z", 10_000, 5000)
    expect_equal(server, replica)
    reader = replica.connect()
    wait_until(lambda: reads_ranks_on_the_event_loop(reader, "z", 15_000))


def test_a_new_leader_has_the_index(make_cluster):
    cluster = make_cluster(nodes=3, shards=1).start()
    client = cluster.client()
    fill(client, "z", 0, 10_000)
    wait_until(lambda: any(built(node.connect()) for node in cluster.nodes))
    fill(client, "z", 10_000, 2000)
    cluster.leader_of("z").stop()
    assert client("ZRANK", "z", "member:11000") == 11_000
    leader = cluster.leader_of("z")
    reader = leader.connect()
    wait_until(lambda: reads_ranks_on_the_event_loop(reader, "z", 12_000))
    assert built(reader) == 0 and ask(leader, "ASH.VERIFY")[-2:] == [b"problems", []]
