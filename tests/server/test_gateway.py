"""The gateway port: a cluster of 8 shards answers as one Redis does."""
import concurrent.futures
import json
import threading
import time
from types import SimpleNamespace

import pytest
import redis.sentinel

from client import NULL_ARRAY, Error
from differential import STEPS, Pair
from gateways import Bank, gateways, keys_on_shards, shared_cluster  # noqa: F401
from replicas import wait_for_events
from scans import check_scan_overtakes_a_queue
from servers import wait_until
from test_tracking import Cache

pytestmark = pytest.mark.usefixtures("gateways")


@pytest.fixture
def cluster(request):
    return request.getfixturevalue("gateways")


@pytest.fixture
def client(cluster):
    return cluster.nodes[0].gateway()


@pytest.fixture
def other(cluster):
    return cluster.nodes[1].gateway()


def test_it_looks_like_a_single_server(client):
    info = client.info()
    assert (info["cluster_enabled"], info["redis_mode"], info["role"]) == (
        "0", "standalone", "master")
    assert client("ROLE")[0] == b"master"
    assert b"standalone" in client("HELLO")
    assert client("CLUSTER", "SLOTS") == "ERR This instance has cluster support disabled"
    assert client("ASH.PART", "READY").startswith("ERR only the cluster's nodes")


def random_command(chance):
    def key(kind):
        return f"{kind if chance.random() < 0.95 else 's'}{chance.randrange(6)}"

    def text():
        return "v%d" % chance.randrange(40) + "." * chance.choice([0, 0, 150])

    def some(make):
        return [make() for _ in range(chance.randint(1, 4))]

    return chance.choice([
        lambda: ["SET", key("s"), text()],
        lambda: ["APPEND", key("s"), text()],
        lambda: ["SETRANGE", key("s"), chance.choice([3, 3, 70_000]), text()],
        lambda: ["MSET", key("s"), text(), key("s"), text()],
        lambda: ["MSETNX", key("s"), text(), key("s"), text()],
        lambda: ["MGET", *some(lambda: key("s"))],
        lambda: ["BITOP", "XOR", key("s"), key("s"), key("s")],
        lambda: ["DEL", *some(lambda: key(chance.choice("slez")))],
        lambda: ["EXISTS", *some(lambda: key("l"))],
        lambda: ["RPUSH", key("l"), *some(text)],
        lambda: ["LMOVE", key("l"), key("l"), "LEFT", "RIGHT"],
        lambda: ["LMPOP", 2, key("l"), key("l"), "RIGHT", "COUNT", 2],
        lambda: ["LTRIM", key("l"), 1, -2],
        lambda: ["LRANGE", key("l"), 0, -1],
        lambda: ["SORT", key("l"), "ALPHA", "GET", "s*", "GET", "#", "STORE", key("l")],
        lambda: ["SADD", key("e"), *some(text)],
        lambda: ["SMOVE", key("e"), key("e"), text()],
        lambda: [chance.choice(["SUNIONSTORE", "SDIFFSTORE"]), key("e"), key("e"), key("e")],
        lambda: ["SINTERCARD", 2, key("e"), key("e")],
        lambda: ["ZADD", key("z"), chance.randrange(9), text(), chance.randrange(9), text()],
        lambda: ["ZUNIONSTORE", key("z"), 2, key("z"), key("e"), "AGGREGATE", "MAX"],
        lambda: ["ZRANGESTORE", key("z"), key("z"), 0, 5, "REV"],
        lambda: ["ZREVRANGE", key("z"), 0, 3],
        lambda: ["HSET", key("h"), text(), text()],
        lambda: ["HLEN", key("h")],
        lambda: ["XADD", key("x"), f"{chance.randrange(1, 999)}-1", "f", text()],
        lambda: ["XREAD", "STREAMS", key("x"), key("x"), 0, 0],
        lambda: ["RENAME", *(key(kind) for kind in chance.choice("slezhx") * 2)],
        lambda: ["COPY", *(key(kind) for kind in chance.choice("slezh") * 2), "REPLACE"],
        lambda: ["MOVE", key("l"), chance.randrange(2)],
        lambda: ["EXPIRE", key("z"), 1000],
        lambda: ["SELECT", chance.choice([0, 0, 0, 1])],
        lambda: ["DBSIZE"],
        lambda: ["EVAL", "redis.call('RPUSH', ARGV[1], 'x') return redis.call('STRLEN', KEYS[1])",
                 1, key("s"), f"l{chance.randrange(6, 9)}"],
    ])()


def random_step(pair):
    commands = [random_command(pair.random) for _ in range(pair.random.choice([1, 1, 2, 5]))]
    if len(commands) > 1 and pair.random.random() < 0.5:
        commands = [["MULTI"], *commands, ["EXEC"]]
    pair.history.append(repr(commands)[:1000])

    def kinds(replies):  # the text of a script's error differs
        return [kinds(reply) if isinstance(reply, list) else
                reply.split()[0] if isinstance(reply, Error) else reply for reply in replies]

    assert kinds(pair.ours.pipeline(commands)) == kinds(pair.theirs.pipeline(commands)), (
        "\n".join(pair.history))


@pytest.mark.parametrize("protocol", [2, 3])
def test_random_commands_pipelines_and_transactions_match_redis(cluster, redis_server, protocol):
    pair = Pair(cluster.nodes[protocol - 1].gateway(protocol), redis_server.connect(protocol))
    pair.random.seed(pair.random.random() + protocol)
    pair.run(random_step, STEPS // 3)
    for node in cluster.nodes:
        assert dict(node.call("ASH.VERIFY")[1])[b"problems"] == []


def test_scan_and_keys_cover_all_shards_and_the_selected_database(client, other):
    names = {f"key:{number}".encode() for number in range(300)}
    assert client("SELECT", 3) == "OK"
    assert set(client.pipeline([["SET", name, 1] for name in names])) == {"OK"}
    found, cursor = [], 0
    while cursor != b"0":
        cursor, page = client("SCAN", cursor, "COUNT", 50)
        found += page
    assert set(found) == set(client("KEYS", "*")) == names
    assert (client("DBSIZE"), other("DBSIZE")) == (300, 0)
    assert client("RANDOMKEY") in names
    assert client.pipeline([["MULTI"], ["DBSIZE"], ["FLUSHDB"], ["SET", "a", 1], ["KEYS", "*"],
                            ["EXEC"]])[-1] == [300, "OK", "OK", [b"a"]]


def test_a_pipeline_takes_effect_in_order(cluster, client, other):
    keys = keys_on_shards(cluster)
    assert client("MSET", *(part for key in keys for part in (key, 0))) == "OK"
    for number in range(1, 60):
        client.socket.sendall(b"".join(b"SET %s %d\r\n" % (key.encode(), number) for key in keys))
        values = [int(other("GET", key)) for key in reversed(keys)]
        assert values == sorted(values)
        assert [client.read() for _ in keys] == ["OK"] * len(keys)


@pytest.mark.parametrize("shards", [1, 2])
def test_watch_sees_a_write_from_any_port(cluster, client, other, shards):
    keys = keys_on_shards(cluster)[:shards]
    commands = [["MULTI"], *(["INCR", key] for key in keys), ["EXEC"]]
    for write in (other, cluster.client()):
        assert client("WATCH", *keys) == "OK"
        assert write("SET", keys[-1], 5) == "OK"
        assert client.pipeline(commands)[-1] == NULL_ARRAY
    for _ in range(20):  # the writes of a committed transaction do not count as later ones
        assert other("MSET", keys[0], 1, "elsewhere", 1, keys[-1], 1) == "OK"
        assert client("WATCH", *keys) == "OK"
        assert client.pipeline(commands)[-1] == [2] * shards


def test_a_script_is_known_on_every_shard_after_one_eval(cluster, client):
    script = "return redis.call('INCR', KEYS[1])"
    digest = "61636018f4e6b5817b89791bbed242f93fa089e3"
    assert client("EVAL", "return redis.sha1hex(ARGV[1])", 0, script) == digest.encode()
    assert client("EVALSHA", digest, 1, "k").startswith("NOSCRIPT")
    assert client("EVAL", script, 1, "k") == 1
    assert [client("EVALSHA", digest, 1, key) for key in keys_on_shards(cluster, "n")] == [1] * 8


@pytest.mark.parametrize("shards", [1, 3])
def test_blocking_commands_wait_for_any_shard(cluster, client, other, shards):
    keys = keys_on_shards(cluster)
    awaited = keys[:shards]

    def block(*command):
        client.send(*command)
        wait_until(lambda: cluster.nodes[0].gateway().info("clients")["blocked_clients"] == "1")

    begun = time.monotonic()
    assert client("BLPOP", *awaited, 0.2) == NULL_ARRAY
    assert 0.2 <= time.monotonic() - begun < 3
    block("BLPOP", *awaited, 0)
    assert other("RPUSH", keys[7], "a", "b") == 2
    begun = time.monotonic()
    # The awaited list is written by a prepared branch.
    assert other("LMOVE", keys[7], awaited[-1], "LEFT", "LEFT") == b"a"
    assert client.read() == [awaited[-1].encode(), b"a"]
    assert time.monotonic() - begun < 3

    block("XREAD", "BLOCK", 0, "STREAMS", *awaited, *["$"] * shards)
    assert other("XADD", awaited[0], "1-1", "f", "v") == b"1-1"
    assert client.read() == [[awaited[0].encode(), [[b"1-1", [b"f", b"v"]]]]]
    assert other("DEL", awaited[0]) == 1

    client_id = client("CLIENT", "ID")
    block("BLMOVE", keys[0], awaited[-1], "LEFT", "LEFT", 0)
    assert cluster.nodes[0].gateway()("CLIENT", "UNBLOCK", client_id, "ERROR") == 1
    assert client.read().startswith("UNBLOCKED")

    block("BRPOP", *awaited, 0)
    client.close()
    wait_until(lambda: cluster.nodes[0].gateway().info("clients")["blocked_clients"] == "0")
    assert other.pipeline([["RPUSH", awaited[0], "kept"], ["PING"]])[0] == 1
    assert other("LLEN", awaited[0]) == 1


def test_each_element_goes_to_one_of_many_blocked_clients(cluster, other):
    keys = keys_on_shards(cluster)[:3]
    waiters = [cluster.nodes[number % 3].gateway() for number in range(12)]
    for waiter in waiters:
        waiter.send("BLPOP", *keys, 5)
    assert other("RPUSH", keys[1], *range(12)) == 12
    assert sorted(int(waiter.read()[1]) for waiter in waiters) == list(range(12))


def test_users_rules_hold_on_every_shard(cluster, client):
    rules = ["on", ">pw", "~k*", "+@all", "-incr", "(~s* +get)"]
    assert cluster.nodes[0].call("ACL", "SETUSER", "app", *rules) == "OK"
    assert client("MSET", "secret", 1, "k", 1) == client("AUTH", "app", "pw") == "OK"
    for key in keys_on_shards(cluster):
        assert client("EVAL", "return redis.call('GET', 'secret')", 1, key) == b"1"
        assert "can't" in client("EVAL", "return redis.call('INCR', KEYS[1])", 1, key)
        assert "can't" in client("EVAL", "return redis.call('DEL', 'secret')", 1, key)
    replies = client.pipeline([["SET", "k1", 1], ["SET", "secret", 2], ["SET", "k2", 1]])
    assert replies[0] == replies[2] == "OK" and replies[1].startswith("NOPERM")
    assert client("KEYS", "*") == [b"k", b"k1", b"k2"]


@pytest.mark.parametrize("shards", [1, 2])
def test_a_wait_ends_when_its_user_loses_the_key(cluster, client, shards):
    keys, node = keys_on_shards(cluster)[:shards], cluster.nodes[0]
    assert node.call("ACL", "SETUSER", "waiter", "on", ">pw", "~*", "+@all") == "OK"
    assert client("AUTH", "waiter", "pw") == "OK"
    client.send("BLPOP", *keys, 0)
    wait_until(lambda: node.connect().info("clients")["blocked_clients"] != "0")
    assert node.call("ACL", "SETUSER", "waiter", "resetkeys") == "OK"
    assert client.read().startswith("NOPERM")


@pytest.mark.parametrize("shards", [1, 2])
def test_a_blocked_feed_delivers_nothing_that_its_user_has_lost(make_cluster, shards):
    node = make_cluster(nodes=1, shards=shards, gateway=True).start().nodes[0]
    for command, change in [(["ASH.CHANGES", "BLOCK", 0], ["SETUSER", "app", "resetkeys"]),
                            (["ASH.CHANGES", "BLOCK", 0], ["SETUSER", "app", "-ash.changes"]),
                            (["BLPOP", "list", 0], ["DELUSER", "app"])]:
        client = node.gateway()
        assert node.call("ACL", "SETUSER", "app", "reset", "on", ">pw", "~*", "+@all") == "OK"
        assert client("AUTH", "app", "pw") == "OK"
        client.send(*command)
        wait_until(lambda: node.connect().info("clients")["blocked_clients"] != "0")
        node.call("ACL", *change)
        assert node.gateway()("SET", "secret", 1) == "OK"
        if change[0] == "SETUSER":
            assert client.read()[:6] == "NOPERM"
        wait_until(lambda: node.connect().info("clients")["blocked_clients"] == "0")


@pytest.mark.parametrize("shards", [1, 2])
def test_a_script_waits_for_nothing(cluster, client, shards):
    script = """local popped = redis.call('BLPOP', KEYS[1], 0)
        redis.call('SET', KEYS[#KEYS], 1)
        return {popped, redis.call('WAITAOF', 1, 1, 0)}"""
    assert client("EVAL", script, shards, *keys_on_shards(cluster)[:shards]) == [None, [0, 0]]


def test_a_scan_ends_although_keys_are_added_ahead_of_it(client):
    check_scan_overtakes_a_queue(client, step=100)


def test_a_transaction_that_is_too_old_refuses_a_command_without_keys(client):
    limit = client("CONFIG", "GET", "transaction-time-limit")
    assert client("CONFIG", "SET", limit[0], 50) == client("ASH.BEGIN") == "OK"
    wait_until(lambda: isinstance(client("GET", "a"), Error))
    replies = client.pipeline([["GET", "a"], ["FUNCTION", "LIST"], ["ASH.ROLLBACK"]])
    assert client("CONFIG", "SET", *limit) == "OK"
    assert isinstance(replies[0], Error) and replies[1] == replies[0]


def test_pub_sub_covers_the_cluster(cluster, client, other):
    assert other("SUBSCRIBE", "news") == [b"subscribe", b"news", 1]
    assert client("PUBSUB", "CHANNELS") == [b"news"]
    assert client("PUBSUB", "NUMSUB", "news", "none") == [b"news", 1, b"none", 0]
    assert client("PUBLISH", "news", "one") == 1
    client.pipeline([["MULTI"], ["MSET", "a", 1, "b", 2], ["PUBLISH", "news", "two"], ["EXEC"]])
    assert [other.read()[2], other.read()[2]] == [b"one", b"two"]


def test_keyspace_events_of_all_shards_reach_a_gateway_alone(cluster, client, other):
    own_port, admin = cluster.nodes[1].connect(), cluster.nodes[1].gateway()
    assert admin("CONFIG", "SET", "notify-keyspace-events", "E$x") == "OK"
    try:
        keys = keys_on_shards(cluster)
        for key in keys:
            wait_for_events(cluster.nodes[0].gateway(), cluster.nodes[1].gateway(), key)
        for subscriber in (other, own_port):
            subscriber("PSUBSCRIBE", "__keyevent@0__:*")
        for key in keys:
            client("SET", key, 1, "PX", 100)
        assert sorted(other.read()[2:] for _ in 2 * keys) == sorted(
            [b"__keyevent@0__:" + event, key.encode()]
            for event in (b"set", b"expired") for key in keys)
        own_port.send("PING")
        own_events = len(list(iter(own_port.read, [b"pong", b""])))
        assert own_events < 2 * len(keys)
    finally:
        admin("CONFIG", "SET", "notify-keyspace-events", "")


@pytest.mark.parametrize("mode", ["", "BCAST"])
def test_cached_keys_of_all_shards_are_invalidated(cluster, other, mode):
    cache = Cache(SimpleNamespace(connect=cluster.nodes[0].gateway), *mode.split())
    keys = [key.encode() for key in keys_on_shards(cluster)]
    for key in keys:
        cache.get(key)
    # A follower may still be applying the writes of earlier tests.
    assert cache.take() == [] or mode == "BCAST"
    other("MSET", *[part for key in keys[:4] for part in (key, 1)])
    for key in keys[4:]:
        other("SET", key, 1)
    wait_until(lambda: cache.take() is not None and not cache.values)
    cache.values[b"hidden"] = cache("EVAL", "return redis.call('GET', 'hidden')", 0)
    other("SET", "hidden", 1)
    assert cache.wait() == [[b"hidden"]]


def test_a_sentinel_client_finds_a_gateway(cluster):
    addresses = [("127.0.0.1", node.gateway_port) for node in cluster.nodes]
    master = redis.sentinel.Sentinel(addresses).master_for("mymaster")
    assert master.mset({"a": 1, "b": 2}) and master.mget("a", "b") == [b"1", b"2"]
    listed = cluster.nodes[0].gateway()("SENTINEL", "SENTINELS", "mymaster")
    assert sorted(int(row[5]) for row in listed) == sorted(port for _, port in addresses[1:])
    assert cluster.nodes[0].call("SENTINEL", "MASTERS").startswith("ERR unknown command")


def test_the_transaction_of_begin_has_a_snapshot_savepoints_and_conflicts(client, other):
    assert other("MSET", "balance", 100, "pending", 0) == "OK"
    assert client("ASH.BEGIN") == "OK"
    assert other("SET", "unread", 1) == other("SET", "pending", 1) == "OK"
    assert client("MGET", "balance", "pending") == [b"100", b"0"]
    assert client("SET", "balance", 50) == "OK" and other("GET", "balance") == b"100"
    assert client("ASH.COMMIT").startswith("TXCONFLICT another commit changed key 'pending'")

    assert client.pipeline([["ASH.BEGIN"], ["DECRBY", "balance", 30], ["ASH.SAVEPOINT", "s"],
                            ["RPUSH", "log", *["x" * 100] * 20], ["DEL", "balance"],
                            ["ASH.ROLLBACK", "TO", "s"], ["INCRBY", "pending", 30],
                            ["ASH.PREFIX", "bal"], ["ASH.COMMIT"]])[-2:] == [
        [None, [b"balance", b"70"]], "OK"]
    assert other("MGET", "balance", "pending", "log") == [b"70", b"31", None]

    for begin, outcome in ((["ASH.BEGIN"], "TXCONFLICT"), (["ASH.BEGIN", "SNAPSHOT"], "OK")):
        assert client(*begin) == "OK" and client("ASH.COUNT", "order:") == 0
        assert other("SET", "order:1", "{}") == client("SET", "count", 0) == "OK"
        assert client("ASH.COMMIT").startswith(outcome)
        assert other("DEL", "order:1") == 1
    assert client("ASH.BEGIN", "READONLY") == "OK"
    assert "read-only" in client("SET", "a", 1)


def test_a_range_shows_a_chunked_string_that_its_transaction_has_edited(client):
    assert client("SETRANGE", "big:1", 100_000, "end") == 100_003
    replies = client.pipeline([["MULTI"], ["SETRANGE", "big:1", 0, "begin"], ["ASH.PREFIX", "big:"],
                               ["EXEC"]])
    assert replies[-1][1][1] == [b"big:1", b"begin" + bytes(99_995) + b"end"]


def test_a_transaction_across_shards_may_use_all_memory_of_a_command(cluster, client):
    keys = keys_on_shards(cluster)[:2]
    value = b"x" * 700_000
    for key in keys:
        assert client("SET", key, value) == "OK"
    reads = [["GET", key] for key in keys] * 2
    assert client.pipeline([["MULTI"], *reads, ["EXEC"]])[-1] == [value] * 4
    assert client.pipeline(reads) == client("MGET", *keys, *keys) == [value] * 4
    script = "return redis.call('MGET', KEYS[1], KEYS[2], KEYS[1], KEYS[2])"
    assert client("EVAL", script, 2, *keys) == [value] * 4
    edits = [["SETBIT", key, 80_000_000, 1] for key in keys]
    assert client.pipeline([["MULTI"], *edits, ["EXEC"]])[-1] == [0, 0]


def test_update_and_delete_change_all_shards_or_none(client):
    documents = [part for number in range(200)
                 for part in (f"doc:{number}", json.dumps({"n": number, "odd": number % 2}))]
    assert client("MSET", *documents) == "OK"
    assert client("ASH.INDEX", "CREATE", "odd", "PREFIX", "doc:", "FIELD", "odd") == "OK"
    try:
        assert client("ASH.UPDATE", "doc:", '{"odd": 1}', '{"$inc": {"n": 1000}}') == 100
        assert client("SET", "doc:51", '{"n": "text", "odd": 1}') == "OK"
        assert isinstance(client("ASH.UPDATE", "doc:", '{"odd": 1}', '{"$inc": {"n": 1}}'), Error)
        assert client("GET", "doc:1") == b'{"n":1001,"odd":1}'
        assert client("ASH.DELETE", "doc:", '{"odd": 0}', "SORTBY", "n", "LIMIT", 10) == 10
        assert client.pipeline([["MULTI"], ["SET", "doc:new", '{"odd": 0}'],
                                ["ASH.DELETE", "doc:", '{"odd": 0}'], ["ASH.COUNT", "doc:"],
                                ["EXEC"]])[-1] == ["OK", 91, 100]
    finally:
        assert client("ASH.INDEX", "DROP", "odd") == "OK"


def test_a_transaction_beyond_the_limits_changes_nothing(cluster, client):
    first, second = keys_on_shards(cluster)[:2]
    pairs = [part for number in range(8000) for part in (f"{{{second}}}{number}", "v" * 500)]
    assert "may write" in client("MSET", first, 1, *pairs)
    assert "32 MiB" in client("MSET", f"{{{second}}}", 1, first, 1, *pairs)
    assert client("DBSIZE") == 0
    large = b"v" * (5 << 20)
    assert client("MSET", first, large, second, large) == "OK"
    assert client("MGET", first, second) == [large, large]


def test_a_collection_that_a_transaction_has_seen_outlives_its_deadline(cluster, client):
    first, second = keys_on_shards(cluster)[:2]
    script = """
    redis.call('PERSIST', KEYS[1])
    for i = 1, tonumber(ARGV[1]) do redis.call('HGET', KEYS[1], 'absent') end
    return redis.call('SET', KEYS[2], 1)"""
    assert client("HSET", first, *(f"{number:0100}" for number in range(100))) == 50
    begun = time.monotonic()
    assert client("EVAL", script, 2, first, second, 500) == "OK"
    reads = int(500 * 2.5 / (time.monotonic() - begun))
    assert client.pipeline([["PEXPIRE", first, 500], ["PING"]])[0] == 1
    reply = client("EVAL", script, 2, first, second, reads)
    assert len(client("HGETALL", first)) == (100 if reply == "OK" else 0), reply


@pytest.mark.parametrize("spans_shards", [False, True])
def test_a_slow_client_with_watch_wins_against_fast_ones(cluster, client, spans_shards):
    keys = keys_on_shards(cluster)[:1 + spans_shards]
    is_over = threading.Event()

    def increment(own, pause):
        assert own("WATCH", *keys) == "OK"
        time.sleep(pause)
        replies = own.pipeline([["MULTI"], *(["INCR", key] for key in keys), ["EXEC"]])
        return replies[-1] != NULL_ARRAY

    def compete(node):
        own, wins = node.gateway(), 0
        while not is_over.is_set():
            wins += increment(own, 0)
        return wins

    with concurrent.futures.ThreadPoolExecutor() as pool:
        rivals = [pool.submit(compete, node) for node in cluster.nodes]
        try:
            wait_until(lambda: client("EXISTS", keys[0]))
            wins = sum(increment(client, 0.06) for _ in range(25))
        finally:
            is_over.set()
    assert wins >= 2
    assert int(client("GET", keys[0])) == wins + sum(rival.result() for rival in rivals)


def test_a_watch_with_precedence_fails_no_other_transaction(client, other):
    for _ in range(5):
        assert client("WATCH", "hot") == other("SET", "hot", 0) == "OK"
        assert client.pipeline([["MULTI"], ["EXEC"]])[-1] == NULL_ARRAY
    assert client("WATCH", "hot") == other("WATCH", "hot") == "OK"
    assert other.pipeline([["MULTI"], ["INCR", "hot"], ["EXEC"]])[-1] == [1]
    assert client.pipeline([["MULTI"], ["INCR", "hot"], ["EXEC"]])[-1] == NULL_ARRAY


def test_every_client_of_ten_hot_accounts_makes_progress(cluster, client):
    direct = cluster.client()
    with Bank(cluster, accounts=10, clients=12) as bank:
        while min(bank.done) < 3:
            bank.check(client)
            assert isinstance(direct("INCRBY", bank.accounts[0], 0), int)
            assert bank.errors == []
    bank.check(client)
