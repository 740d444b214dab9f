"""Real clients, unmodified: redis-cli, redis-benchmark, redis-py, hiredis, ioredis, node-redis."""
import concurrent.futures
import csv

import pytest
import redis

from client import encode
from programs import CLIENTS, run_program
from servers import wait_until


@pytest.fixture
def cli(server):
    def run(*arguments, stdin=""):
        return run_program("redis-cli", "-h", "127.0.0.1", "-p", server.port, *arguments,
                           stdin=stdin)
    return run


@pytest.fixture
def connect(server):
    """connect(OPTION=…) gives a client of redis-py."""
    opened = []

    def open_client(**options):
        opened.append(redis.Redis(host="127.0.0.1", port=server.port, socket_timeout=60, **options))
        return opened[-1]

    yield open_client
    for each in opened:
        each.connection_pool.disconnect()


def test_redis_cli_runs_arguments_and_lines(cli):
    assert cli("SET", "greeting", "hello world") == "OK\n"
    lines = 'GET greeting\nRPUSH list a "b\\x21 c"\nLRANGE list 0 -1\nSELECT 2\nEXISTS list\n'
    assert cli(stdin=lines) == "hello world\n2\na\nb! c\nOK\n0\n"
    assert cli("LLEN", "greeting").startswith("WRONGTYPE ")


def test_redis_cli_shows_resp3_types(cli):
    lines = "HSET h f v\nHGETALL h\nSADD s m\nSMEMBERS s\nZINCRBY z 1.5 m\nGET absent\n"
    assert cli("-3", "--no-raw", stdin=lines).splitlines() == [
        "(integer) 1", '1# "f" => "v"', "(integer) 1", '1~ "m"', "(double) 1.5", "(nil)"]


def test_redis_cli_pipes_frames_and_inline_commands(cli, client):
    frames = b"".join(encode("SET", f"key:{number}", number) for number in range(2000)).decode()
    inline = 'SET inline "a b"\r\nINCR key:7\n'
    assert "errors: 0, replies: 2002" in cli("--pipe", stdin=frames + inline)
    assert client("MGET", "inline", "key:7", "key:1999") == [b"a b", b"8", b"1999"]


def test_redis_cli_scans(cli, client):
    client.pipeline([["SET", f"{kind}:{number}", 1] for kind in "ab" for number in range(150)])
    assert len(set(cli("--scan").split())) == 300
    assert set(cli("--scan", "--pattern", "b:*").split()) == {f"b:{n}" for n in range(150)}


def test_redis_cli_finds_big_keys(cli, client):
    client.pipeline([["SET", "small", "x"], ["SET", "big", "x" * 900], ["RPUSH", "l", *range(300)],
                     ["SADD", "s", 1, 2], ["HSET", "h", "f", "v"], ["ZADD", "z", 1, "a", 2, "b"],
                     ["XADD", "x", "*", "f", "v"]])
    report = " ".join(cli("--bigkeys").replace('"', "").replace("'", "").split())
    for biggest in ("string found big has 900 bytes", "list found l has 300 items",
                    "set found s has 2 members", "hash found h has 1 fields",
                    "zset found z has 2 members", "stream found x has 1 entries"):
        assert f"Biggest {biggest}" in report
    assert "Sampled 7 keys" in cli("--memkeys")


@pytest.mark.parametrize("pipeline", [1, 16])
def test_redis_benchmark_runs_its_default_tests(server, client, pipeline):
    output = run_program("redis-benchmark", "-h", "127.0.0.1", "-p", server.port, "-n", 160,
                         "-c", 5, "-P", pipeline, "--csv")
    assert "WARNING" not in output and "ERR" not in output
    rates = {row["test"]: float(row["rps"]) for row in csv.DictReader(output.splitlines())}
    assert {"PING_INLINE", "SET", "GET", "LPUSH", "SPOP", "HSET", "ZADD", "ZPOPMIN"} <= set(rates)
    assert int(client("GET", "counter:__rand_int__")) >= 160


def test_redis_py_reads_and_writes_every_type(connect):
    db = connect(db=3, client_name="tester")
    binary = bytes(range(256))
    pipeline = db.pipeline(transaction=False)
    pipeline.set(binary, binary, ex=100).get(binary).hset("h", mapping={"f": 1}).hgetall("h")
    pipeline.rpush("l", 1, 2).blpop(["absent", "l"], 1).sadd("s", "m").smembers("s")
    pipeline.zadd("z", {"a": 1.5}).zrange("z", 0, -1, withscores=True)
    pipeline.xadd("x", {"f": "v"}, id="1-1").xrange("x").incr("h")
    *replies, error = pipeline.execute(raise_on_error=False)
    assert replies == [True, binary, 1, {b"f": b"1"}, 2, (b"l", b"1"), 1, {b"m"}, 1, [(b"a", 1.5)],
                       b"1-1", [(b"1-1", {b"f": b"v"})]]
    assert isinstance(error, redis.ResponseError) and "WRONGTYPE" in str(error)
    assert [each["db"] for each in db.client_list() if each["name"] == "tester"] == ["3"]
    assert db.info()["loading"] == 0
    assert (db.dbsize(), connect().dbsize()) == (6, 0)


def test_redis_py_watch_fails_after_another_write(connect):
    db = connect()
    with db.pipeline() as pipeline:
        pipeline.watch("balance")
        db.set("balance", 1)
        pipeline.multi()
        pipeline.set("balance", 2)
        with pytest.raises(redis.WatchError):
            pipeline.execute()
    assert db.get("balance") == b"1"


@pytest.mark.parametrize("guard", ["watch", "lock"])
def test_redis_py_threads_lose_no_update(connect, guard):
    db = connect()

    def add_in_transaction(pipeline):
        count = int(pipeline.get("count") or 0)
        pipeline.multi()
        pipeline.set("count", count + 1)

    def add(_):
        if guard == "watch":
            db.transaction(add_in_transaction, "count")
        else:
            with db.lock("lock", timeout=120, sleep=0.002):
                db.set("count", int(db.get("count") or 0) + 1)

    with concurrent.futures.ThreadPoolExecutor(4) as threads:
        list(threads.map(add, range(100)))
    assert db.get("count") == b"100"


def test_redis_py_lock_is_extended_and_expires(connect):
    db = connect()
    lock = db.lock("lock", timeout=100)
    assert lock.acquire() and not db.lock("lock").acquire(blocking=False)
    assert lock.extend(1000) and db.ttl("lock") > 1000
    lock.extend(0.01, replace_ttl=True)
    wait_until(lambda: not lock.locked())
    with pytest.raises(redis.exceptions.LockNotOwnedError):
        lock.release()


def test_redis_py_receives_messages(connect):
    db = connect(decode_responses=True)
    with db.pubsub() as subscriber:
        subscriber.subscribe("news")
        subscriber.psubscribe("n*")
        messages = subscriber.listen()
        assert [next(messages)["type"] for _ in range(2)] == ["subscribe", "psubscribe"]
        assert db.pubsub_numsub("news") == [("news", 1)]
        assert db.publish("news", "hello") == 2
        assert [next(messages) for _ in range(2)] == [
            {"type": "message", "pattern": None, "channel": "news", "data": "hello"},
            {"type": "pmessage", "pattern": "n*", "channel": "news", "data": "hello"}]
        subscriber.ping("alive")
        assert next(messages)["data"] == "alive"


def test_redis_py_iterates_over_scans(connect):
    db = connect(decode_responses=True)
    names = {f"name:{number}" for number in range(400)}
    db.mset(dict.fromkeys(names, 1))
    db.hset("h", mapping=dict.fromkeys(names, "v"))
    db.sadd("s", *names)
    db.zadd("z", dict.fromkeys(names, 0.5))
    assert set(db.scan_iter(match="name:*", count=37)) == set(db.sscan_iter("s")) == names
    assert set(db.scan_iter(_type="zset")) == {"z"}
    assert dict(db.hscan_iter("h")) == dict.fromkeys(names, "v")
    assert dict(db.zscan_iter("z")) == dict.fromkeys(names, 0.5)


def test_redis_py_edits_json(connect):
    documents = connect(decode_responses=True).json()
    assert documents.set("doc", "$", {"name": "Zoë", "age": 30, "tags": ["a"], "new": True})
    assert documents.get("doc", ".name") == "Zoë"
    assert documents.numincrby("doc", "$.age", 1) == [31]
    assert documents.arrappend("doc", "$.tags", "b", {"c": None}) == [3]
    assert documents.arrpop("doc", ".tags") == {"c": None}
    assert documents.toggle("doc", ".new") is False
    assert documents.objkeys("doc") == ["name", "age", "tags", "new"]
    assert documents.delete("doc", "$.name") == 1
    assert documents.mget(["doc", "absent"], "$.age") == [[31], None]
    assert documents.get("doc") == {"age": 31, "tags": ["a", "b"], "new": False}


def test_hiredis(server, tmp_path):
    flags = run_program("pkg-config", "--cflags", "--libs", "hiredis").split()
    run_program("gcc", CLIENTS / "use_hiredis.c", "-o", tmp_path / "use_hiredis", *flags)
    assert run_program(tmp_path / "use_hiredis", server.port) == "passed\n"


@pytest.mark.parametrize("protocol", [2, 3])
def test_ioredis(run_node, protocol):
    run_node("use_ioredis.js", protocol)


@pytest.mark.parametrize("protocol", [2, 3])
def test_node_redis(run_node, protocol):
    run_node("use_node_redis.js", protocol)
