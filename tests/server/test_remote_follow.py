"""`import URL --follow` and `--verify`, between real servers."""
import contextlib
import re
import shutil
import signal
import time

import pytest

from certificates import Authority, connect_with_tls
from cluster import Cluster
from moves import Move, RandomWriter, SlowLink, state_of, url_at
from programs import ROOT
from proxy import Proxy
from remote_programs import ashlar
from replicas import repeating, send
from servers import free_port, wait_until
from stream_groups import groups_of, stream_with_groups
from test_redis_import import ConfiguredRedis, RedisCluster, fill_with_every_type

MARKER = "ashlar:import"
RESCAN = "scanning both sides again"
LIBRARY = "#!lua name=library\nredis.register_function('one', function() return 1 end)"


class Valkey(ConfiguredRedis):
    def command(self):
        return ["valkey-server", *super().command()[1:]]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("gateway"), "--memory", "256M", shards=4, gateway=True)
    yield made.start()
    made.stop()


class Gateway:
    def __init__(self, cluster):
        self.port, self.connect = cluster.nodes[0].gateway_port, cluster.nodes[0].gateway
        send(self.connect(), ["FLUSHALL"], ["FUNCTION", "FLUSH"])


@pytest.fixture
def start(request, tmp_path, start_server):
    """start(KIND, FLAG…) gives an empty server."""
    with contextlib.ExitStack() as stack:
        def start(kind="redis", *flags):
            if kind == "server":
                return start_server(*flags)
            if kind == "gateway":
                return Gateway(request.getfixturevalue("cluster"))
            if kind == "valkey" and not shutil.which("valkey-server"):
                pytest.skip("needs valkey-server")
            folder = tmp_path / f"{kind}{free_port()}"
            made = (Valkey if kind == "valkey" else ConfiguredRedis)(folder, flags).start()
            stack.callback(made.kill)
            return made

        yield start


@pytest.fixture
def link():
    with contextlib.ExitStack() as stack:
        yield lambda proxy: stack.enter_context(contextlib.closing(proxy))


def verify(target, source):
    places = [url_at(place) if isinstance(place, int) else place for place in (target, source)]
    return ashlar(places[0], "import", places[1], "--verify")


def long(*values):
    return pytest.param(*values, marks=pytest.mark.long)


@pytest.mark.parametrize("source_kind, target_kind", [
    ("redis", "folder"), ("redis", "gateway"), ("gateway", "redis"), long("server", "redis"),
    long("redis", "server"), long("server", "gateway"), long("gateway", "folder"),
    long("valkey", "gateway"), long("gateway", "valkey"), long("redis", "valkey")])
def test_a_source_in_use_arrives_whole(start, tmp_path, source_kind, target_kind):
    source = start(source_kind)
    target = None if target_kind == "folder" else start(target_kind)
    client, many = source.connect(), range(6000)
    fill_with_every_type(client)
    send(client, *stream_with_groups("groups"), *stream_with_groups("long", 3000),
         ["HSET", "big:hash", *many, *many], ["RPUSH", "big:list", *many, *many],
         ["ZADD", "big:zset", *many], ["SET", "big:text", "x" * 2_000_000],
         ["XGROUP", "CREATE", "unused", "g", "$", "MKSTREAM"], ["FUNCTION", "LOAD", LIBRARY])
    writer = RandomWriter(source.connect())
    with contextlib.ExitStack() as stack:
        with repeating(writer):
            move = stack.enter_context(
                Move(target.port if target else tmp_path / "db", source.port, "--verify")).follows()
            writer.await_writes(300)
        # No source reports the first three. The next change only a part of a large key.
        send(client, ["XACK", "groups", "g", "1-1"], ["XGROUP", "CREATE", "stream", "late", "$"],
             ["XREADGROUP", "GROUP", "g", "late", "STREAMS", "long", ">"],
             ["HSET", "big:hash", 0, 2], ["LSET", "big:list", 5000, "new"],
             ["ZADD", "big:zset", "1e9", 1], ["SETRANGE", "big:text", 1_000_000, "new"],
             ["SELECT", 9], ["SET", "in a new database", 1])
        move.finish()
    assert RESCAN not in move.messages and move.states[-1]["different"] == 0
    arrived = (target or start("server", "--dir", tmp_path / "db")).connect()
    assert state_of(arrived) == state_of(client)
    assert arrived("FCALL", "one", 0) == 1


def test_a_move_and_its_way_back_use_tls_and_passwords(start, tmp_path):
    certificate, port = (authority := Authority(tmp_path / "ca")).issue("both"), free_port()
    (tmp_path / "password").write_text("new")
    start("redis", "--requirepass", "old", "--tls-port", port, "--tls-auth-clients", "no",
          "--tls-cert-file", certificate.cert, "--tls-key-file", certificate.key)
    server = start("server", "--password-file", tmp_path / "password", *certificate.flags())
    clients = {}
    for password, port in ("old", port), ("new", server.port):
        client = connect_with_tls(port, authority.context())
        send(client, ["AUTH", password])
        clients[f"rediss://:{password}@127.0.0.1:{port}"] = client
    for source, target in clients, reversed(clients):
        writer = RandomWriter(clients[source])
        with Move(target, source, "--verify", "--replace", "--source-ca-file", certificate.ca,
                  options=["--tls-ca-file", certificate.ca]) as move:
            with repeating(writer):
                move.follows()
                writer.await_writes(300)
            move.finish()
        assert RESCAN not in move.messages
        assert state_of(clients[target]) == state_of(clients[source]) != {}


def test_lost_changes_are_found_by_a_new_scan(start, link):
    source, target = start(), start("server")
    client, arrived = source.connect(), target.connect()
    to_source, to_target = link(Proxy(source.port)), link(Proxy(target.port))

    def change_everything(number):
        send(client, ["DEL", f"old{number - 1}"], ["SET", f"old{number}", 1], ["INCR", "count"])

    def with_a_broken_link():
        to_source.disconnect()
        yield "the link that reports changes broke"
        to_source.is_open = True

    def with_a_flush():
        send(client, ["FLUSHALL"])
        yield "the source was flushed"

    def with_swapped_databases():
        send(client, ["SWAPDB", 0, 1])
        yield "the source has swapped databases"

    def with_a_full_queue():
        to_target.disconnect()
        move.says("trying again")
        for number in range(1100):
            name = str(number).ljust(65_000)
            send(client, ["SET", name, 1], ["DEL", name])
            if number % 100 == 0:  # so that Redis's own buffer does not overflow first
                move.until(lambda: client("CLIENT", "LIST", "TYPE", "pubsub").count(b" omem=0 "))
        yield "too many changed keys are waiting"
        to_target.is_open = True

    def with_a_target_that_lost_writes():
        marker = arrived("GET", MARKER)
        to_target.disconnect()
        assert target.stop() == 0
        send(target.start().connect(), ["FLUSHALL"], ["SET", MARKER, marker])
        to_target.is_open = True
        yield "the target has restarted"

    with Move(to_target.port, to_source.port).follows() as move:
        for number, fault in enumerate([with_a_broken_link, with_a_flush, with_swapped_databases,
                                        with_a_full_queue, with_a_target_that_lost_writes]):
            move.notes.clear()
            for reason in fault():
                change_everything(number)
                move.says(reason)
            arrived = target.connect()
            move.until(lambda: verify(target.port, source.port)[0] == 0)
        move.finish()
    assert state_of(arrived) == state_of(client)


def test_a_feed_resumes_after_a_broken_link_but_not_after_a_range_deletion(start, link):
    source, target = start("server"), start()
    client, to_source = source.connect(), link(Proxy(source.port))
    send(client, *(["SET", f"key{number}", number] for number in range(100)))
    with Move(target.port, to_source.port).follows() as move:
        to_source.disconnect()
        send(client, ["DEL", "key1"], ["SET", "new", 1])
        move.says("trying again")
        to_source.is_open = True
        move.until(lambda: target.connect()("EXISTS", "new"))
        assert RESCAN not in move.messages
        send(client, ["ASH.DELRANGE", "key2", "key9"])
        move.finish()
    assert state_of(target.connect()) == state_of(client)


@pytest.mark.parametrize("target_kind", ["folder", "redis"])
def test_it_deletes_only_in_a_target_that_it_has_begun_to_fill(start, tmp_path, target_kind):
    source, other = start(), start()
    client = source.connect()
    target = tmp_path / "db" if target_kind == "folder" else start().port
    send(client, ["SET", "gone", 1], ["SELECT", 2], ["RPUSH", "kept", 1], ["SELECT", 0])

    def refusal(source):
        with Move(target, source.port) as refused:
            assert refused.wait() == 2
        return refused.messages

    with Move(target, source.port).follows():
        send(client, ["SET", "in flight", 1])
    send(client, ["DEL", "gone"])
    assert "--replace" in refusal(other)
    with Move(target, source.port, "--verify").follows() as move:
        move.finish()
    # The application now writes to the target, and the source is out of date.
    send(client, ["FLUSHALL"])
    assert "--replace" in refusal(source)
    assert "key 'kept' of database 2 is only in the target" in verify(target, source.port)[2]
    with Move(target, source.port, "--replace", "--verify").follows() as move:
        move.finish()


def test_it_stops_before_it_can_do_harm(start):
    source, target = start(), start()
    client, arrived = source.connect(), target.connect()
    send(client, *(["SET", number, 1] for number in range(10)))

    def ends_with(move, text):
        with move:
            assert move.wait(90) == 2 and text in move.messages, move.messages

    ends_with(Move(source.port, source.port, "--replace"), "the same server")
    with Move(target.port, source.port).follows() as first:
        ends_with(Move(source.port, target.port, "--replace"), "the target of an unfinished import")
        with Move(target.port, source.port).follows() as second:
            ends_with(first, "another import has taken over")
            send(arrived, ["FLUSHALL"])
            ends_with(second, "the target has lost the key")
    with Move(target.port, source.port).follows() as move:
        source.kill()
        source.start()
        ends_with(move, "the target may hold the only copy")
    ends_with(Move(target.port, source.port), "the target may hold the only copy")
    assert arrived("DBSIZE") == 11


def test_it_drains_only_when_the_writers_have_stopped(start):
    source, target = start(), start("server")
    client, arrived = source.connect(), target.connect()
    send(client, ["RPUSH", "busy", *range(20_000)])
    with Move(target.port, source.port).follows() as move:
        with repeating(lambda: (client("RPUSH", "busy", 1), time.sleep(0.01))):
            move.process.send_signal(signal.SIGINT)
            move.says("the source is still being written to")
            assert move.states[-1]["phase"] == "draining" and move.states[-1]["waiting"] == 1
        assert move.wait() == 0
    assert state_of(arrived) == state_of(client)
    # The large key has not been copied after each of its changes.
    assert int(re.match(r"calls=(\d+)", arrived.info()["cmdstat_rename"])[1]) < 5


def test_verify_names_each_kind_of_difference(start):
    source, target = start(), start("server")
    client, arrived = source.connect(), target.connect()
    for each in client, arrived:
        send(each, *stream_with_groups("stream"), ["RPUSH", "list", 1, 2], ["ZADD", "zset", 1, "a"],
             ["HSET", "hash", "a", "b"], ["MSET", "type", 1, "missing", 1, "time", 1, "text", 1])
    assert verify(target.port, source.port)[0] == 0
    send(arrived, ["XACK", "stream", "g", "1-1"], ["LMOVE", "list", "list", "LEFT", "RIGHT"],
         ["ZADD", "zset", 1.0000001, "a"], ["DEL", "hash", "type", "missing"], ["SET", "text", 2],
         ["HSET", "hash", "b", "a"], ["SADD", "type", 1], ["EXPIRE", "time", 999],
         ["SELECT", 7], ["SET", "extra", 1])
    before = state_of(arrived)
    code, _, messages = verify(target.port, source.port)
    assert code == 1 and "; 9 differ" in messages and state_of(arrived) == before
    assert dict(re.findall(r"key '(\w+)' (.*)", messages)) == {
        **dict.fromkeys(["list", "zset", "hash", "text"], "has another value"),
        "stream": "has other consumer groups or pending entries", "type": "has another type",
        "missing": "is missing in the target", "time": "has another expiry time",
        "extra": "of database 7 is only in the target"}


@pytest.mark.parametrize("target_kind", ["folder", long("gateway")])
def test_indexes_are_copied_or_named(start, tmp_path, target_kind):
    source = start("server")
    target = tmp_path / "db" if target_kind == "folder" else url_at(start("gateway").port)
    client = source.connect()
    send(client, ["ASH.INDEX", "CREATE", "mail", "PREFIX", "u:", "FIELD", "mail", "UNIQUE"],
         ["MSET", "u:1", '{"mail": 1}', "u:2", '{"mail": 2}'])
    with Move(start().port, source.port).follows() as move:
        assert "indexes are left out: mail (unique)" in move.messages
    with Move(target, source.port, "--verify").follows() as move:
        send(client, ["MULTI"], ["SET", "u:1", '{"mail": 2}'], ["SET", "u:2", '{"mail": 1}'],
             ["RPUSH", "list", 1], ["EXEC"],
             ["ASH.INDEX", "CREATE", "late", "PREFIX", "u:", "FIELD", "age"])
        move.finish()
    assert ashlar(target, "set", "u:3", '{"mail": 1}')[0] == 14
    assert [ashlar(target, "index", "drop", name)[0] for name in ("mail", "late")] == [0, 0]


@pytest.mark.parametrize("target_kind", ["server", long("gateway")])
def test_what_is_left_out_is_named_and_tried_again(start, target_kind):
    source, target = start(), start(target_kind)
    client, arrived = source.connect(), target.connect()
    rights = re.search(r"`(~\* .*?)`", (ROOT / "docs/guides/MIGRATION.md").read_text())[1].split()
    send(arrived, ["ASH.INDEX", "CREATE", "mail", "PREFIX", "u:", "FIELD", "mail", "UNIQUE"])
    send(client, ["ACL", "SETUSER", "mover", "on", ">secret", *rights[1:], "~[ua]*"],
         ["MSET", "u:1", '{"mail": 1}', "u:2", '{"mail": 1}', "hidden", 1, "a" * 70_000, 1],
         ["SADD", "a set", 1])
    with Move(target.port, url_at(source.port, "mover:secret@")).follows() as move:
        for reason in "a unique index refuses", "the user may not read", "exceed 64 KiB":
            assert reason in move.messages
        send(client, ["DEL", "u:1"])
        assert move.finish(1)["left_out"] == 2
    assert sorted(arrived("KEYS", "*")) == [b"a set", b"u:2"]
    send(arrived, ["ASH.INDEX", "DROP", "mail"])


def test_a_url_limits_the_move_to_its_database(start):
    source, target = start(), start()
    client, arrived = source.connect(), target.connect()
    send(client, ["SET", "left", 1], ["SELECT", 2], ["SET", "moved", 1])
    send(arrived, ["SET", "own", 1])
    assert "keep the number" in verify(url_at(target.port) + "/1", url_at(source.port) + "/2")[2]
    with Move(url_at(target.port) + "/2", url_at(source.port) + "/2", "--verify").follows() as move:
        send(client, ["SELECT", 0], ["SET", "own", 2])
        move.finish()
    assert state_of(arrived) == {(0, b"own"): (b"1", -1), (2, b"moved"): (b"1", -1)}


def test_streams_return_to_a_redis_without_their_counters(start):
    source, target = start("server"), start("redis", "--rename-command", "PEXPIRETIME", "")
    send(source.connect(), *stream_with_groups("stream"))
    with Move(target.port, source.port).follows() as move:
        move.finish()
    assert groups_of(target.connect(), "stream") == groups_of(source.connect(), "stream")
    assert "cmdstat_xgroup|setid" not in target.connect().info()


def test_wrong_uses_are_refused(start, tmp_path):
    source, target = start("redis", "--rename-command", "CLIENT", ""), start()
    for words, text in [(["--follow", "--prefix", "a"], "--prefix does not apply"),
                        (["--replace"], "--replace needs --follow"),
                        (["--follow", "--with-indexes"], "needs Ashlar as the target"),
                        (["--follow"], "+client|tracking"), ([], "is not ashlar-server")]:
        code, _, messages = ashlar(url_at(target.port), "import", url_at(source.port), *words)
        assert code > 1 and text in messages
    assert "does not apply to a file" in ashlar(tmp_path / "db", "import", "-", "--follow")[2]
    assert ashlar(tmp_path / "db", "import", url_at(free_port()), "--follow")[0] == 8
    assert target.connect()("DBSIZE") == 0 and not (tmp_path / "db").exists()


def test_a_redis_cluster_moves_while_its_slots_do_and_comes_back(start):
    buses = [free_port() for _ in range(3)]
    redis = RedisCluster([start("redis", "--cluster-enabled", "yes", "--cluster-port", bus)
                          for bus in buses], buses)
    target = start("server")
    redis.reset(50)

    def keys_in_redis():
        return {key: value for each in redis.clients for key, value in state_of(each, 1).items()}

    with Move(target.port, redis.nodes[0].port, "--verify").follows() as move:
        send(redis.clients[0], ["DEL", "{b}1"], *stream_with_groups("{b}stream"))
        redis.open_migration("a", 2)
        redis.migrate("a", 2, range(50))
        for node in 2, 1, 0:
            redis.set_slot(node, "a", "NODE", redis.ids[2])
        send(redis.clients[2], ["DEL", "{a}1"], ["SET", "{a}2", "on a new master"])
        move.finish()
    arrived = target.connect()
    assert state_of(arrived) == keys_in_redis()
    with Move(redis.nodes[0].port, target.port, "--replace", "--verify").follows() as move:
        send(arrived, ["DEL", "{a}2"], ["SADD", "new", 1], ["FUNCTION", "LOAD", LIBRARY])
        move.finish()
    assert state_of(arrived) == keys_in_redis()
    assert [each("FCALL", "one", 0) for each in redis.clients] == [1, 1, 1]


def test_collections_share_a_gateways_commits(start):
    source, target = start(), start("gateway")
    send(source.connect(), *(command for number in range(1000) for command in (
        ["HSET", f"hash{number}", "a", 1], ["SET", f"text{number}", 1])))
    arrived = target.connect()

    token = arrived("ASH.CHANGES")[0]
    assert ashlar(url_at(target.port), "import", url_at(source.port))[0] == 0
    assert 4 <= len(arrived("ASH.CHANGES", "AFTER", token, "COUNT", 1000)[1]) < 100
    assert verify(target.port, source.port)[0] == 0


@pytest.mark.long
@pytest.mark.parametrize("source_kind, target_kind", [("redis", "gateway"), ("gateway", "redis")])
def test_a_slow_link_that_breaks(start, link, source_kind, target_kind):
    source, target = start(source_kind), start(target_kind)
    client = source.connect()
    send(client, ["RPUSH", "list", *range(50_000)],
         *(["HSET", f"hash{number}", "a", "x" * 100] for number in range(10_000)))
    links = [link(SlowLink(each.port, delay=0.04, rate=1_250_000)) for each in (target, source)]
    writer = RandomWriter(source.connect())
    with Move(links[0].port, links[1].port, "--verify") as move:
        with repeating(writer):
            for each in links:
                wait_until(lambda: move.states and move.states[-1]["scanned"] > 2000, 120)
                each.cut()
                writer.await_writes(500)
            move.follows(600)
            writer.await_writes(3000)
        print(move.states[-1], move.finish())
    assert state_of(target.connect()) == state_of(client)


@pytest.mark.long
def test_a_gateway_dies_under_a_move_in_each_direction(start, make_cluster):
    cluster = make_cluster("--memory", "256M", shards=4, gateway=True).start()
    gateways = "redis://" + ",".join(f"127.0.0.1:{node.gateway_port}" for node in cluster.nodes)
    redis = start()
    send(redis.connect(), *(["SADD", f"set{number}", number] for number in range(5000)))
    for target, source, connect in [(gateways, redis.port, redis.connect),
                                    (redis.port, gateways, cluster.nodes[2].gateway)]:
        writer = RandomWriter(connect())
        with Move(target, source, "--replace", "--verify").follows() as move:
            with repeating(writer):
                writer.await_writes(200)
                cluster.nodes[0].kill()
                writer.await_writes(500)
            move.finish()
        assert state_of(redis.connect()) == state_of(cluster.nodes[1].gateway())
        cluster.nodes[0].start()
        cluster.settle()


@pytest.mark.long
def test_the_expiry_times_of_fields_move_or_are_named(start):
    valkey, server = start("valkey"), start("server")
    send(valkey.connect(), ["HSET", "hash", *range(2000)])
    for field, target, source in (0, server, valkey), (2, valkey, server):
        with Move(target.port, source.port, "--replace", "--verify").follows() as move:
            send(source.connect(), ["HPEXPIREAT", "hash", 2**42 + field, "FIELDS", 1, field])
            move.finish()
    assert valkey.connect()("HPEXPIRETIME", "hash", "FIELDS", 3, 0, 2, 4) == [2**42, 2**42 + 2, -1]
    send(server.connect(), ["HPEXPIREAT", "hash", 2**41, "FIELDS", 1, 0])
    assert "another expiry time" in verify(valkey.port, server.port)[2]
    with Move(start("valkey", "--rename-command", "HPEXPIREAT", "").port, server.port) as move:
        move.follows().finish()
    assert "left out, expiry times of hash fields" in move.messages
