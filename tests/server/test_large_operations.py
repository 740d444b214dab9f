"""Commands whose writes exceed one commit: the STORE forms, COPY and removals of ranges."""
import time

import pytest

from client import NULL_ARRAY, Error
from replicas import expect_equal, expect_sound
from servers import UNDER_TSAN, wait_until
from slow_reads import SlowDisk

# A commit then has at most 2 MiB, which is about 10,000 members of a sorted set.
SMALL_MEMORY = "--memory", "16M"
SIZE = 30_000
FILL = """
for n = tonumber(ARGV[1]), tonumber(ARGV[2]) - 1 do
  if ARGV[3] == 'SADD' then redis.call('SADD', KEYS[1], 'member:' .. n)
  else redis.call('ZADD', KEYS[1], n, 'member:' .. n) end
end"""


def fill(run, command, key, first, end):
    for start in range(first, end, 2000):
        assert run("EVAL", FILL, 1, key, start, min(start + 2000, end), command) is None


def scored(*numbers, factor=1):
    return [part for n in numbers for part in (b"member:%d" % n, b"%d" % (n * factor))]


def ends(run, key):
    return [part for rank in (0, -1) for part in run("ZRANGE", key, rank, rank, "WITHSCORES")]


@pytest.fixture
def server(start_server):
    return start_server(*SMALL_MEMORY)


def test_results_larger_than_a_commit_are_stored(server, client):
    half = SIZE // 2
    fill(client, "ZADD", "z", 0, SIZE)
    fill(client, "SADD", "s", half, half + SIZE)
    client("SADD", "few", "member:0", f"member:{half}")
    for command, size in [("SUNIONSTORE to s few", SIZE + 1), ("SINTERSTORE to s to", SIZE),
                          ("SDIFFSTORE to to few", SIZE - 1), ("SORT s ALPHA STORE to", SIZE)]:
        assert client(*command.split()) == size, command
    assert client("LINDEX", "to", -1) == b"member:%d" % (half + SIZE - 1)
    for command, size, expected in [
            ("ZUNIONSTORE to 3 z s few WEIGHTS 2 0 0", half + SIZE, None),
            ("ZRANGESTORE to to (0 inf BYSCORE", SIZE - 1, scored(1, SIZE - 1, factor=2)),
            ("ZINTERSTORE to 2 z s AGGREGATE MAX", half, scored(half, SIZE - 1)),
            ("ZDIFFSTORE to 2 z s", half, scored(0, half - 1)),
            ("COPY z to REPLACE", 1, scored(0, SIZE - 1))]:
        assert client(*command.split()) == size, command
        assert expected is None or ends(client, "to") == expected, command
    assert client(*"GEOSEARCHSTORE to z FROMMEMBER member:0 BYRADIUS 9 km".split()) == SIZE
    expect_sound(server)


@pytest.mark.parametrize("command, kept", [
    (f"ZREMRANGEBYSCORE z -inf ({SIZE - 10}", range(SIZE - 10, SIZE)),
    (f"ZREMRANGEBYRANK z 7000 {SIZE - 7001}", [*range(7000), *range(SIZE - 7000, SIZE)]),
    ("ZREMRANGEBYSCORE z 0 (3000", range(3000, SIZE)),
    (f"ZPOPMAX z {SIZE - 100}", range(100))])
def test_a_large_range_is_removed(server, client, command, kept):
    fill(client, "ZADD", "z", 0, SIZE)
    client("EXPIRE", "z", 1000)
    watcher = server.connect()
    watcher("WATCH", "z")
    reply = client(*command.split())
    assert reply in (SIZE - len(kept), scored(*range(SIZE - 1, len(kept) - 1, -1)))
    assert client("ZRANGE", "z", 0, -1, "WITHSCORES") == scored(*kept)
    assert client("TTL", "z") > 0
    assert watcher.pipeline([["MULTI"], ["PING"], ["EXEC"]])[-1] == NULL_ARRAY
    expect_sound(server)


@pytest.mark.parametrize("count", [3000, SIZE - 10])
def test_a_large_range_is_removed_after_cache_misses(server, client, tmp_path, count):
    """A worker runs the script. The second range exceeds its commit and goes to the writer."""
    fill(client, "ZADD", "z", 0, SIZE)
    client("ASH.COMPACT")
    assert server.stop() == 0
    client = server.start(env=SlowDisk(tmp_path).env).connect()
    script = """
    for n = 0, 29999, 100 do redis.call('ZSCORE', KEYS[1], 'member:' .. n) end
    return redis.pcall('ZREMRANGEBYRANK', KEYS[1], 5, 4 + ARGV[1])"""
    assert client("EVAL", script, 1, "z", count) == count
    assert int(client.info()["ashlar_optimistic_runs"]) > 0
    assert client("ZRANGE", "z", 0, -1, "WITHSCORES") == scored(*range(5), *range(5 + count, SIZE))
    expect_sound(server)


def test_a_large_range_of_names_is_removed(server, client):
    fill(client, "SADD", "s", 0, SIZE)
    assert client("ZUNIONSTORE", "z", 1, "s") == SIZE
    names = sorted(b"member:%d" % n for n in range(SIZE))
    assert client("ZREMRANGEBYLEX", "z", b"(" + names[9], b"(" + names[-9]) == SIZE - 19
    assert client("ZRANGE", "z", 0, -1) == names[:10] + names[-9:]
    expect_sound(server)


def test_a_transaction_sees_its_large_results_or_undoes_them(server, client):
    fill(client, "ZADD", "z", 0, SIZE)
    queued = [["ZADD", "z", -1, "new"], ["COPY", "z", "copy"], ["ZREM", "copy", "member:0"],
              ["ZREMRANGEBYRANK", "copy", 2, -2], ["ZRANGE", "copy", 0, -1]]
    assert client.pipeline([["MULTI"], *queued, ["EXEC"]])[-1] == [
        1, 1, 1, SIZE - 3, [b"new", b"member:1", b"member:%d" % (SIZE - 1)]]
    queued = [["COPY", "z", "old"], ["FLUSHALL"], ["SADD", "s", *range(6000)], ["COPY", "s", "new"]]
    assert client.pipeline([["MULTI"], *queued, ["EXEC"]])[-1] == [1, "OK", 6000, 1]
    assert len(client("SMEMBERS", "new")) == 6000
    fill(client, "ZADD", "z", 0, SIZE)
    queued = [["ZREMRANGEBYRANK", "z", 0, SIZE // 2]]
    queued += [["SET", f"k{n}", "x" * 100_000] for n in range(30)]
    reply = client.pipeline([["MULTI"], *queued, ["EXEC"]])
    assert isinstance(reply[-1], Error) and ends(client, "z") == scored(0, SIZE - 1)
    expect_sound(server)


@pytest.mark.parametrize("command, new_size", [
    ("ZUNIONSTORE to 1 z", 2 * SIZE), (f"ZREMRANGEBYRANK to 0 {SIZE // 2 - 1}", SIZE // 2)])
def test_a_kill_between_the_commits_changes_nothing(server, client, command, new_size):
    def commits():
        return int(observer.info("replication")["master_repl_offset"])

    fill(client, "ZADD", "z", 0, 2 * SIZE)
    fill(client, "ZADD", "to", 0, SIZE)
    observer = server.connect()
    before = commits()
    client.send(*command.split())
    wait_until(lambda: commits() > before + 1)
    server.kill()
    client = server.start().connect()
    assert client("ZCARD", "to") in (SIZE, new_size)
    wait_until(lambda: client.info()["ashlar_swept_collections"] == "1")
    assert len(client("ZRANGE", "to", 0, -1)) == client("ZCARD", "to")
    expect_sound(server)


def test_a_replica_shows_a_large_result_whole_or_not_at_all(server, client, replica):
    fill(client, "ZADD", "z", 0, SIZE)
    reader = replica.connect()
    client.send("ZUNIONSTORE", "to", 1, "z")
    both_ends = [["MULTI"], *(["ZRANGE", "to", n, n, "WITHSCORES"] for n in (0, -1)), ["EXEC"]]
    assert wait_until(lambda: sum(reader.pipeline(both_ends)[-1], [])) == scored(0, SIZE - 1)
    assert client.read() == SIZE
    expect_equal(server, replica)


def test_large_results_in_a_cluster_outlast_their_leader(make_cluster):
    cluster = make_cluster("--memory", "64M", nodes=3, shards=1).start()
    kept = SIZE // 3 if UNDER_TSAN else SIZE
    client, size = cluster.client(), 3 * kept
    leader = cluster.leader_of("{a}z")
    assert leader.call("CONFIG", "SET", "lua-time-limit", 50000) == "OK"
    fill(leader.connect(), "ZADD", "{a}z", 0, size)
    assert client("ZUNIONSTORE", "{a}to", 1, "{a}z") == size
    assert client("ZREMRANGEBYRANK", "{a}z", 0, size - kept - 1) == size - kept
    leader.kill()
    assert ends(client, "{a}to") == scored(0, size - 1)
    assert ends(client, "{a}z") == scored(size - kept, size - 1)
    expect_sound(cluster.leader_of("{a}z"))


@pytest.mark.long
def test_five_million_members_within_256_mib(start_server):
    size = 5_000_000
    server = start_server("--memory", "256M")
    client = server.connect(timeout=3600)
    fill(client, "ZADD", "z", 0, size)
    fill(client, "SADD", "s", 0, size)
    client("SADD", "few", "other")
    for command, reply in [("COPY z copy", 1), ("SUNIONSTORE s s few", size + 1),
                           ("ZUNIONSTORE union 2 z few", size + 1),
                           (f"ZREMRANGEBYSCORE copy -inf ({size // 2}", size // 2),
                           ("ZREMRANGEBYRANK z 10 -11", size - 20)]:
        start = time.monotonic()
        assert client(*command.split()) == reply
        print(f"{command}: {time.monotonic() - start:.0f} s, "
              f"peak {server.memory_bytes('VmHWM') >> 20} MiB", flush=True)
    assert server.memory_bytes("VmHWM") < 320 << 20
    server.kill()
    client = server.start().connect(timeout=3600)
    assert ends(client, "copy") == scored(size // 2, size - 1)
    assert client("ZRANK", "union", f"member:{size // 2}") == size // 2 + 1
    assert [client("ZCARD", "z"), client("SCARD", "s")] == [20, size + 1]
