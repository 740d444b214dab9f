"""No client waits for another's disk read, and a request's independent reads run together."""
import concurrent.futures
import contextlib
import json
import os
import resource
import shutil
import socket
import struct
import time

import pytest

from client import NULL_ARRAY, Error, encode
from faulty_cluster import FaultyCluster
from gateways import keys_on_shards
from replicas import expect_equal, repeating, send
from servers import UNDER_TSAN, Ashlar, wait_until
from slow_reads import SlowDisk

# Each of SOME is in another compressed group of pages.
COUNT = 3200
PAD = b"x" * 500
SOME = range(0, COUNT, 32)
SUM = "local n = 0 for i = 0, 99 do n = n + #redis.call('GET', ('s:%04d'):format(32 * i)) end "


def names(prefix, numbers=SOME):
    return [f"{prefix}:{number:04}" for number in numbers]


def document(number, **fields):
    return json.dumps({"id": number, "group": number % 32, "n": 0, "pad": "x" * 450, **fields})


def member(number):
    return b"%04d" % number + PAD


def load(client):
    send(client, ["FLUSHALL"], ["RPUSH", "numbers", *(f"{number:04}" for number in SOME)],
         ["SADD", "few", *map(member, SOME)], ["SADD", "set", *map(member, range(COUNT))],
         ["HSET", "hash", *(part for number in range(COUNT) for part in (number, PAD))],
         ["RPUSH", "list", *map(member, range(800))], ["SET", "counter", 0])
    # Under ThreadSanitizer, one MSET of all keys exceeds a gateway's request timeout.
    step = COUNT // 16 if UNDER_TSAN else COUNT
    for first in range(0, COUNT, step):
        send(client, ["MSET", *(part for number in range(first, first + step) for part in
                                (f"s:{number:04}", PAD, f"d:{number:04}", document(number)))])
    send(client, ["ASH.COMPACT"])


def create_indexes(client):
    send(client, "ASH.INDEX CREATE by_group PREFIX d: FIELD group".split(),
         "ASH.INDEX CREATE by_id PREFIX d: FIELD id UNIQUE".split())


@pytest.fixture(scope="module")
def disk(tmp_path_factory):
    return SlowDisk(tmp_path_factory.mktemp("disk"))


@pytest.fixture(scope="module")
def loaded_folder(tmp_path_factory):
    server = Ashlar(tmp_path_factory.mktemp("loaded")).start()
    create_indexes(server.connect())
    load(server.connect(timeout=600))
    assert server.stop() == 0
    return server.dir


@pytest.fixture
def server(start_server, tmp_path, loaded_folder, disk):
    return start_server("--dir", shutil.copytree(loaded_folder, tmp_path / "db"),
                        "--lua-time-limit", 120000, env=disk.env)


def counter(server, name):
    with contextlib.closing(server.connect()) as client:
        return int(client.info("ashlar")[f"ashlar_{name}"])


def run_in_rounds(disk, client, commands, meanwhile):
    """Calls meanwhile() while reads are held, and lets them end, until the commands are answered.
    Returns the replies and the number of such rounds."""
    gate = disk.gate
    with concurrent.futures.ThreadPoolExecutor(1) as pool, disk.setting("round", 1):
        begun = gate.begun
        replies = pool.submit(client.pipeline, commands)
        while wait_until(lambda: replies.done() or gate.begun != begun) and not replies.done():
            meanwhile()
            while begun != gate.begun:  # the reads of one fetch begin one after another
                begun = gate.begun
                time.sleep(0.01)
            gate.round += 1
        return replies.result(), gate.round - 1


def writing(client, key):
    """A bystander that needs only the writer."""
    return lambda: send(client, ["SET", key, 1])


# Commands and their last reply. Most need 100 pages.
TOGETHER = {
    "incr": ([["INCR", "counter"]], 1),
    "mget": ([["MGET", *names("s")]], [PAD] * 100),
    "mget on a worker": ([["MGET", *names("s", range(COUNT))]], [PAD] * COUNT),
    "exists": ([["EXISTS", *names("s")]], 100),
    "del": ([["DEL", *names("d")]], 100),
    "hmget": ([["HMGET", "hash", *SOME]], [PAD] * 100),
    "hdel": ([["HDEL", "hash", *SOME]], 100),
    "sadd": ([["SADD", "set", *map(member, SOME), "new"]], 1),
    "sinterstore": ([["SINTERSTORE", "both", "set", "few"]], 100),
    "zintercard": ([["ZINTERCARD", 2, "set", "few"]], 100),
    "sort": ([["SORT", "numbers", "BY", "d:*", "ALPHA", "GET", "s:*", "STORE", "sorted"]], 100),
    "reading pipeline": ([["HSTRLEN", "hash", number] for number in SOME], len(PAD)),
    "writing pipeline": ([["EXPIRE", name, 1000] for name in names("s")], 1),
    "multi": ([["MULTI"], *(["APPEND", name, "y"] for name in names("s")), ["EXEC"]], [501] * 100),
    "watch": ([["WATCH", *names("s")], ["MULTI"], ["INCR", "counter"], ["EXEC"]], [1]),
    "script": ([["EVAL", SUM + "return redis.call('INCRBY', 'sum', n)", 100, *names("s")]], 50000),
    "read-only script": ([["EVAL_RO", SUM + "return n", 100, *names("s")]], 50000),
    "indexed documents": ([["MSET", *(part for number in SOME for part in
                                      (f"d:{number:04}", document(-1 - number)))]], "OK"),
    "query": ([["ASH.COUNT", "d:", "group = 0 and n = 0"]], 100),
    "update": ([["ASH.UPDATE", "d:", "group = 0", '{"$inc": {"n": 1}}']], 100),
    "delete": ([["ASH.DELETE", "d:", "group = 0"]], 100),
}
ONE_BY_ONE = {
    "undeclared keys": ([["EVAL", SUM + "return redis.call('INCRBY', 'sum', n)", 0]], 50000),
    "script in a transaction": ([["ASH.BEGIN"], ["EVAL", SUM + "return n", 0]], 50000),
    "caught misses": ([["EVAL", "pcall(redis.call, 'INCR', 'counter') "
                        "return redis.pcall('INCR', 'counter')", 0]], 2),
    "scan of a list": ([["LREM", "list", 0, member(799)]], 1),
    "blocking pop": ([["BLMOVE", "list", "numbers", "LEFT", "LEFT", 0]], member(0)),
}


def test_the_chunks_of_a_renewed_string_are_read_together(disk, server):
    client, value = server.connect(), os.urandom(60_000)
    send(client, ["CONFIG", "SET", "chunk-strings", "yes"])
    for command in ["SET", "k", value, "EX", 1000], ["EXPIRE", "k", 2000], ["ASH.COMPACT"]:
        send(client, command)
    replies, rounds = run_in_rounds(disk, client, [["GET", "k"]], lambda: None)
    assert replies == [value] and 0 < rounds < 12


@pytest.mark.parametrize("name", [*TOGETHER, *ONE_BY_ONE])
def test_other_writers_go_on_during_each_read(disk, server, name):
    commands, expected = {**TOGETHER, **ONE_BY_ONE}[name]
    waits = counter(server, "writer_disk_reads")
    with contextlib.closing(server.connect()) as client:
        replies, rounds = run_in_rounds(disk, client, commands,
                                        writing(server.connect(timeout=20), "hot"))
    print(rounds, "rounds")
    assert replies[-1] == expected
    assert 0 < rounds and (rounds < 60 or name in ONE_BY_ONE)
    assert counter(server, "writer_disk_reads") == waits


@pytest.mark.skipif(UNDER_TSAN, reason="the load takes minutes")
def test_planning_a_query_reads_no_table_that_lies_within_its_prefix(disk, start_server):
    server = start_server("--memory", "16M", env=disk.env)
    client = server.connect()
    create_indexes(client)
    send(client, *(["SET", f"d:{number:05}", document(number, group=number // 100)]
                   for number in range(60000)), ["ASH.COMPACT"])
    reads = counter(server, "disk_reads")
    assert client("ASH.COUNT", "d:", "group = 7 and n = 0") == 100
    assert 0 < counter(server, "disk_reads") - reads < 80


def test_a_random_pick_repeats_its_choice(server, client):
    runs = counter(server, "optimistic_runs")
    script = "return #redis.call('GET', ('s:%04d'):format(math.random(3000)))"
    assert {client("EVAL", script, 0) for _ in range(20)} == {len(PAD)}
    assert len({client("SPOP", "set") for _ in range(20)}) == 20
    assert counter(server, "optimistic_runs") - runs < 15


@pytest.mark.parametrize("changed, outcome", [("s:0001", "OK"), ("s:0320", "TXCONFLICT")])
def test_a_commit_is_validated_against_new_tables(disk, server, client, changed, outcome):
    send(client, ["ASH.BEGIN"], ["MGET", *names("s")], ["LRANGE", "list", 0, -1], ["SET", "t", 1])
    other = server.connect(timeout=20)
    send(other, ["SET", changed, 1], ["ASH.COMPACT"])
    replies, rounds = run_in_rounds(disk, client, [["ASH.COMMIT"]], writing(other, "hot"))
    assert replies[0].split()[0] == outcome and rounds > 0
    assert client("EXISTS", "t") == (outcome == "OK")


def test_a_repeated_command_is_counted_logged_and_monitored_once(server, client):
    monitor, subscriber = server.connect(), server.connect()
    send(subscriber, ["SUBSCRIBE", "channel"])
    send(monitor, ["MONITOR"])
    script = "redis.log(redis.LOG_WARNING, 'only once') redis.call('PUBLISH', 'channel', 'first') "
    assert client("EVAL", script + SUM + "return redis.call('INCR', 'counter')", 0) == 1
    client("PUBLISH", "channel", "last")
    shown = [monitor.read().split('"')[1] for _ in range(104)]
    monitor.close()
    assert shown == ["EVAL", "PUBLISH", *["GET"] * 100, "INCR", "PUBLISH"]
    assert [subscriber.read()[2] for _ in range(2)] == [b"first", b"last"]
    info = client.info()
    assert info["cmdstat_get"].startswith("calls=100,") and info["keyspace_hits"] == "100"
    assert info["cmdstat_eval"].startswith("calls=1,") and info["total_error_replies"] == "0"
    assert all(info[name].endswith("failed_calls=0") for name in ("cmdstat_get", "cmdstat_eval"))
    assert int(info["ashlar_optimistic_runs"]) > 0
    assert wait_until(lambda: server.log.read_text().count("only once")) == 1


def test_a_read_error_fails_only_its_command(disk, server, client):
    send(client, ["SET", "hot", 0])
    failing = [["INCR", "counter"], ["GET", "s:0000"], ["SET", "d:0000", "{}"],
               ["EVAL", "redis.call('INCR', 'hot') " + SUM, 0], ["ASH.DELETE", "d:", "n = 0"]]
    with disk.setting("fails", 1):
        replies = client.pipeline([each for bad in failing for each in (bad, ["INCR", "hot"])])
    assert all(isinstance(reply, Error) and "Input/output" in reply for reply in replies[::2])
    assert replies[1::2] == [1, 2, 3, 4, 5]
    assert client.pipeline([["INCR", "counter"], ["ASH.COUNT", "d:", "n = 0"]]) == [1, COUNT]


@pytest.mark.parametrize("change, expected", [
    (["INCR", "hot"], [102]),
    (["PEXPIRE", "hot", 0], [1]),
    (["SET", "watched", 1], NULL_ARRAY)])
def test_a_write_on_a_worker_notices_what_has_changed(disk, server, client, change, expected):
    other = server.connect(timeout=20)
    send(other, ["SET", "hot", 100])
    script = ("local old = redis.call('GET', 'hot') or 0 " + SUM +
              "redis.call('SET', 'hot', old + 1) return old + 1")
    send(client, ["WATCH", "watched"], ["MULTI"], ["EVAL", script, 0])
    conflicts = counter(server, "optimistic_conflicts")
    replies, _ = run_in_rounds(disk, client, [["EXEC"]],
                               lambda: disk.gate.round == 30 and send(other, change))
    assert replies == [expected]
    assert counter(server, "optimistic_conflicts") > conflicts


def test_a_write_on_a_worker_notices_a_new_key_in_its_count(disk, server, client):
    other = server.connect(timeout=20)
    before = other("DBSIZE")
    script = "local size = redis.call('DBSIZE') " + SUM + "return redis.call('INCRBY', 'n', size)"
    replies, _ = run_in_rounds(disk, client, [["EVAL", script, 0]],
                               lambda: disk.gate.round == 60 and send(other, ["SET", "new", 1]))
    assert replies == [before + 1]


def test_an_exec_that_changes_the_script_cache_runs_once(client):
    digest = client("SCRIPT", "LOAD", "return 7")
    assert client.pipeline([["MULTI"], ["EVALSHA", digest, 0], ["SCRIPT", "FLUSH"],
                            ["EVAL", SUM + "return n", 0], ["EXEC"]])[-1] == [7, "OK", 50000]


def test_workers_of_one_cold_queue_each_get_their_own_jobs(disk, server):
    script = ("local job = redis.call('LPOP', KEYS[1]) "
              "return {job, #redis.call('GETDEL', 's:' .. job)}")
    clients = [server.connect() for _ in range(25)]
    with disk.setting("delay_us", 1000), concurrent.futures.ThreadPoolExecutor(25) as pool:
        taken = pool.map(lambda each: each.pipeline([["EVAL", script, 1, "numbers"]] * 4), clients)
        assert sorted(sum(taken, [])) == [[b"%04d" % number, len(PAD)] for number in SOME]


def test_a_write_on_a_worker_does_not_extend_what_has_expired(disk, server, client):
    other = server.connect(timeout=20)
    send(other, ["HSET", "leases", "a", 1, "b", 2], ["HPEXPIRE", "leases", 1500, "FIELDS", 1, "a"])
    script = "local result = redis.call('HPERSIST', 'leases', 'FIELDS', 1, 'a') " + SUM
    replies, _ = run_in_rounds(
        disk, client, [["EVAL", script + "return result", 0]],
        lambda: disk.gate.round == 30 and wait_until(lambda: not other("HEXISTS", "leases", "a")))
    assert replies == [[-2]]


def test_a_replica_applies_writes_without_reading(disk, start_server, start_replica, loaded_folder,
                                                  tmp_path):
    primary = start_server("--dir", shutil.copytree(loaded_folder, tmp_path / "db"))
    client = primary.connect()
    replica = start_replica(primary, env=disk.env)
    with disk.setting("round", 1):
        for name in "del", "hdel", "indexed documents", "update", "writing pipeline":
            send(client, *TOGETHER[name][0])
        assert client("WAIT", 1, 20000) == 1
    expect_equal(primary, replica)


def test_a_server_stops_while_clients_wait_for_the_disk(disk, server):
    with disk.setting("delay_us", 5000):
        for commands, _ in [*TOGETHER.values(), *ONE_BY_ONE.values()]:
            server.connect().send(*commands[0])
        wait_until(lambda: counter(server, "disk_reads") > 500)
        assert server.stop() == 0


@pytest.mark.parametrize("ending", ["reset", "stop"])
def test_writes_that_wait_for_the_disk_outlive_their_connection(disk, server, client, ending):
    commands = [["INCR", "counter"], ["EVAL", SUM + "redis.call('INCR', 'counter')", 0],
                ["MULTI"], ["HDEL", "hash", 7], ["INCR", "counter"], ["EXEC"]]
    other = server.connect()
    with disk.setting("round", 1):
        begun = disk.gate.begun
        client.socket.sendall(b"".join(encode(*command) for command in commands))
        wait_until(lambda: disk.gate.begun != begun)
        if ending == "stop":
            server.process.terminate()
            assert other.socket.recv(1) == b""
        else:
            client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            client.close()
            wait_until(lambda: other.info("clients")["connected_clients"] == "1")
    if ending == "stop":
        assert server.process.wait(60) == 0
        other = server.start().connect()
    wait_until(lambda: other("GET", "counter") == b"3", 10)


@pytest.mark.parametrize("command, field", [
    (["PEXPIRE", "set", 500], "ashlar_swept_collections"),
    (["HPEXPIRE", "hash", 500, "FIELDS", 100, *SOME], "expired_subkeys")])
def test_the_sweeper_reads_without_holding_up_writes(disk, server, client, command, field):
    def has_swept():
        send(other, ["SET", "hot", 1])
        disk.gate.round += 1
        return {**other.info("ashlar"), **other.info("stats")}[field] != "0"

    other = server.connect(timeout=20)
    send(client, command, ["ASH.FLUSH"])
    with disk.setting("round", 1):
        wait_until(has_swept, 120)
    assert counter(server, "writer_disk_reads") == 0


@pytest.fixture(scope="module",
                params=[(3, 0), pytest.param((8, 0.001), marks=pytest.mark.long)], ids=str)
def cluster(request, tmp_path_factory, disk):
    shards, delay = request.param
    cluster = FaultyCluster(tmp_path_factory.mktemp("cluster"), shards=shards, gateway=True)
    request.addfinalizer(cluster.close)
    cluster.network.delay = delay
    for node in cluster.nodes:
        node.start(env=disk.env)
    cluster.settle()
    create_indexes(cluster.nodes[0].gateway())
    yield cluster
    cluster.stop()


@pytest.mark.parametrize("name", ["incr", "del", "hdel", "watch", "script", "indexed documents",
                                  "scan of a list"])
def test_the_writers_of_a_cluster_do_not_wait(disk, cluster, name):
    commands, expected = {**TOGETHER, **ONE_BY_ONE}[name]

    def check():
        client = cluster.nodes[0].gateway()
        load(client)
        others = [writing(cluster.leader_of(key).connect(timeout=20), key)
                  for key in keys_on_shards(cluster)]
        waits = [counter(node, "writer_disk_reads") for node in cluster.nodes]
        replies, rounds = run_in_rounds(disk, client, commands,
                                        lambda: [write() for write in others])
        print(rounds, "rounds")
        assert replies[-1] == expected
        assert 0 < rounds and (rounds < 60 or name in ONE_BY_ONE)
        assert [counter(node, "writer_disk_reads") for node in cluster.nodes] == waits

    cluster.tolerate_elections(check)


def test_writes_on_workers_respect_transactions_across_shards(disk, cluster):
    """The script's account is undeclared, so neither a fence nor the first lock check covers it."""
    slow, quick, client = (node.gateway() for node in cluster.nodes)
    accounts = ["{a}account", *keys_on_shards(cluster, "account")]
    send(client, ["FLUSHALL"], ["SADD", "{a}set", *map(member, range(800))], ["ASH.COMPACT"])
    script = ("local old = redis.call('GET', '{a}account') or 0 redis.call('SMEMBERS', KEYS[1]) "
              "return redis.call('SET', '{a}account', old + 1)")
    deposit = [["MULTI"], *(["INCR", account] for account in accounts), ["EXEC"]]
    runs = sum(counter(node, "optimistic_runs") for node in cluster.nodes)
    with disk.setting("delay_us", 200), repeating(lambda: send(quick, *deposit)):
        for _ in range(10):
            send(slow, ["EVAL", script, 1, "{a}set"])
    first, *others = map(int, client("MGET", *accounts))
    assert set(others) == {first - 10}
    assert sum(counter(node, "optimistic_runs") for node in cluster.nodes) > runs


def test_parallel_reads_go_on_when_clients_take_all_descriptors(start_server, tmp_path):
    disk = SlowDisk(tmp_path)
    server = start_server(
        "--memory", "16M", env=disk.env,
        preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256)))
    client, *crowd = [server.connect() for _ in range(250)]
    assert crowd[-1].read() == "ERR max number of clients reached"
    keys = names("s", range(100_000))
    for first in range(0, len(keys), 500):
        send(client, *(["SET", key, os.urandom(400)] for key in keys[first:first + 500]))
    assert client("ASH.COMPACT") == "OK"
    with disk.setting("delay_us", 10_000), disk.setting("covers_all", 1):
        with concurrent.futures.ThreadPoolExecutor(100) as pool:
            replies = pool.map(lambda n: crowd[n]("MGET", *keys[200 * n::20_000]), range(100))
            assert {len(value) for reply in replies for value in reply} == {400}


def test_the_server_stops_while_it_verifies_a_large_collection(start_server, disk):
    server = start_server(env=disk.env)
    client, members = server.connect(), 20000
    send(client, ["ZADD", "ranking", *(part for number in range(members)
                                       for part in (number * 7919 % members, number))],
         ["ASH.COMPACT"])
    begun, address = disk.gate.begun, ("127.0.0.1", server.port)
    with disk.setting("delay_us", 1000), socket.create_connection(address) as raw:
        raw.sendall(b"ASH.VERIFY\r\n")
        # The files take few reads. Then each member takes one.
        wait_until(lambda: disk.gate.begun > begun + members // 10)
        assert server.stop() == 0
    assert disk.gate.begun < begun + members // 2
