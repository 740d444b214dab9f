"""The HyperLogLog commands."""
import pytest

from replicas import expect_equal

KEYS = ["a", "b", "c", "d", ""]
SPARSE = b"HYLL\1" + bytes(10) + b"\x80"


def without_cached_count(sketch):
    return sketch[:8] + sketch[16:] if isinstance(sketch, bytes) else sketch


def step(pair):
    random = pair.random
    key = random.choice(KEYS)
    keys = random.choices(KEYS, k=random.randrange(3))
    elements = [random.randbytes(random.randrange(20))
                for _ in range(random.choice([0, 1, 1, 5, 40, 600]))]
    if random.random() < 0.1:
        pair(*random.choice([["DEL", key]] * 8 + [
            ["SET", key, "HYLL"], ["HSET", key, "f", "v"], ["EXPIREAT", key, 2**33],
            ["PFDEBUG", "TODENSE", key], ["PFDEBUG", "other", key]]))
    pair(*random.choice([["PFADD", key, *elements]] * 3 + [
        ["PFCOUNT", key], ["PFCOUNT", key, *keys], ["PFMERGE", key, *keys]]))
    pair("GET", key, normalize=without_cached_count)
    pair("PFDEBUG", "ENCODING", key)
    pair("EXPIRETIME", key)


def test_hyperloglogs_match_redis(pair):
    for _ in range(600):
        step(pair)
    pair("PFADD", "last", *range(100))
    assert len(pair("PFDEBUG", "GETREG", "last")) == 16384


@pytest.mark.parametrize("count", [0, 300, 50_000])
def test_either_server_extends_the_sketch_of_the_other(client, redis_server, count):
    redis = redis_server.connect()
    for source, target in [(redis, client), (client, redis)]:
        source("DEL", "k")
        source("PFADD", "k", *range(count))
        estimate = source("PFCOUNT", "k")
        assert estimate == pytest.approx(count, rel=0.03)
        target("SET", "k", source("GET", "k"))
        assert target("PFCOUNT", "k") == estimate
        assert target("PFADD", "k", *range(count)) == 0
        for each in (source, target):
            assert each("PFADD", "k", *range(count, count + 200)) == 1
        assert target("PFCOUNT", "k") == source("PFCOUNT", "k") > estimate


@pytest.mark.parametrize("runs", [b"", b"\x7f", b"\x7f\xfe", b"\x7f\xff\x80", b"\x7f\xff" * 9])
def test_malformed_runs_are_refused(client, runs):
    client("SET", "k", SPARSE + runs)
    for command in ["PFCOUNT k", "PFCOUNT k k", "PFMERGE other k", "PFDEBUG GETREG k"]:
        assert client(*command.split()) == "INVALIDOBJ Corrupted HLL object detected"
    assert client("PFADD", "k", *range(5000)).startswith("INVALIDOBJ")
    assert client("MGET", "k", "other") == [SPARSE + runs, None]


def test_the_self_test_passes(client):
    assert client("PFSELFTEST") == "OK"


def test_sketches_and_bit_fields_survive_a_kill_and_reach_a_replica(server, start_replica):
    client = server.connect()
    client("PFADD", "a", *range(20000))
    client("PFMERGE", "b", "a")
    client("BITFIELD", "f", "INCRBY", "u16", "#3", 7)
    reads = [["PFCOUNT", "a"], ["PFCOUNT", "b"], ["BITFIELD_RO", "f", "GET", "u16", 48]]
    expected = client.pipeline(reads)
    assert expected == [pytest.approx(20000, rel=0.03), expected[0], [7]]
    server.kill()
    replica = start_replica(server.start())
    expect_equal(server, replica)
    assert server.connect().pipeline(reads) == replica.connect().pipeline(reads) == expected
    assert replica.connect()("PFADD", "a", "x").startswith("READONLY")


def test_a_cluster_routes_them_by_their_keys(make_cluster):
    client = make_cluster(nodes=1, shards=2).start().nodes[0].connect()
    assert client("PFADD", "{t}a", 1, 2) == client("PFADD", "{t}b", 2, 3) == 1
    assert client("PFMERGE", "{t}c", "{t}a", "{t}b") == "OK"
    assert client("PFCOUNT", "{t}c") == 3
    assert client("PFCOUNT", "a", "b").startswith("CROSSSLOT")
    assert client("BITFIELD", "f", "INCRBY", "u4", 0, 17) == [1]
