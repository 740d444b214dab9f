"""What a connection sees through a gateway besides replies: invalidations, messages, counters."""
import pytest

from admin_port import add_admin_ports
from client import Typed
from faulty_cluster import FaultyCluster
from gateways import key_led_by, keys_on_shards


@pytest.fixture(scope="module", params=[(3, 0), pytest.param((5, 0.002), marks=pytest.mark.long)],
                ids=["loopback", "five nodes on slow links"])
def cluster(request, tmp_path_factory):
    made = FaultyCluster(tmp_path_factory.mktemp("cluster"), nodes=request.param[0], gateway=True)
    made.admins = add_admin_ports(made)
    made.network.delay = request.param[1]
    with made:
        yield made


@pytest.fixture
def client(cluster):
    assert cluster.nodes[0].gateway()("FLUSHALL") == "OK"
    yield cluster.nodes[0].gateway(3)
    while cluster.nodes[0].clients:
        cluster.nodes[0].clients.pop().close()


def invalidated_by(client, *commands):
    """The keys of the invalidations that arrive before the last reply."""
    keys = []
    for command in commands:
        client.send(*command)
        while isinstance(frame := client.read(), Typed) and frame[0] == ">":
            keys += [key.decode() for key in frame[1][1] or []]
    return keys


def ways_to_write(key):
    return [[["SET", key, 1]], [["MSET", key, 2, "other", 2]], [["MULTI"], ["INCR", key], ["EXEC"]],
            [["EVAL", "return redis.call('INCR', ARGV[1])", 0, key]],
            [["ASH.BEGIN"], ["SET", key, 3], ["ASH.COMMIT"]]]


def test_a_write_invalidates_before_the_next_reply(cluster, client):
    assert client("CLIENT", "TRACKING", "ON") == "OK"
    other = cluster.nodes[0].gateway()
    for key in keys_on_shards(cluster):
        for commands in ways_to_write(key):
            assert key in invalidated_by(client, ["GET", key], *commands, ["PING"]), commands
        early = invalidated_by(client, ["GET", key])
        other("DEL", key)
        assert key in early + invalidated_by(client, ["PING"])


def test_noloop_leaves_out_own_writes(cluster, client):
    key = key_led_by(cluster, cluster.nodes[len(cluster.nodes) == 3])
    assert client("CLIENT", "TRACKING", "ON", "NOLOOP") == "OK"
    for commands in ways_to_write(key):
        assert invalidated_by(client, ["GET", key], *commands, ["GET", key]) == []
    client("GET", f"{{{key}}}last")
    for each in f"{{{key}}}last", key:
        cluster.nodes[2].gateway()("SET", each, 9)
        assert client.read()[1] == [b"invalidate", [each.encode()]]


def test_a_reader_of_a_lagging_replica_keeps_no_old_value(cluster, client):
    node, reader = cluster.nodes[0], cluster.nodes[0].connect(3)
    assert reader.pipeline([["READONLY"], ["CLIENT", "TRACKING", "ON"]]) == ["OK"] * 2
    key = next(key for key in keys_on_shards(cluster, "lagging")
               if cluster.leader_of(key) is not node and reader("GET", key) is None)
    cluster.network.muted = cluster.links([cluster.leader_of(key)], [node])
    assert client("SET", key, 1) == "OK" and key in invalidated_by(reader, ["PING"])
    again = invalidated_by(reader, ["GET", key], ["PING"])
    cluster.heal()
    assert key in again


def test_the_messages_of_a_connection_keep_their_order(cluster, client):
    subscribers = [node.gateway() for node in cluster.nodes]
    for subscriber in subscribers:
        subscriber("SUBSCRIBE", "news")
    keys, commands = keys_on_shards(cluster), []
    for number in range(0, 400, 4):
        key = keys[number // 4 % 8]
        commands += [["PUBLISH", "news", number],
                     ["MULTI"], ["SET", key, 1], ["PUBLISH", "news", number + 1], ["EXEC"],
                     ["PUBLISH", "news", number + 2],
                     ["EVAL", "redis.call('PUBLISH', 'news', ARGV[1])", 1, key, number + 3]]
    client.pipeline(commands)
    for subscriber in subscribers:
        assert [int(subscriber.read()[2]) for _ in range(400)] == list(range(400))


def observe(connect, keys):
    client, monitor = connect(), connect()
    assert client("CONFIG", "RESETSTAT") == monitor("MONITOR") == "OK"
    for key in keys:
        for command in (["GET", key], ["SET", key, "v"], ["GET", key], ["LPOP", key],
                        ["MGET", key, "other"], ["MULTI"], ["GET", key], ["INCR", key], ["EXEC"],
                        ["MULTI"], ["LPOP", key], ["GET", "other"], ["EXEC"],
                        ["EVAL", "return redis.call('GET', KEYS[1])", 1, key],
                        ["EVAL", "redis.call('GET', KEYS[1]) redis.call('GET', 'other')", 1, key]):
            client(*command)
        client.pipeline([["GET", key], ["LPOP", key]])
    client.pipeline([[name, key] for key in keys for name in ("GET", "LPOP")])
    counters = {name: value for name, value in client.info().items()
                if name.startswith(("keyspace_", "errorstat_", "total_error"))}
    lines = []
    while '"INFO"' not in (line := monitor.read()):
        lines.append(("lua]" in line, line.split("] ", 1)[1]))
    return counters, lines


def test_counters_and_monitor_are_those_of_one_server(cluster, client, server):
    keys = keys_on_shards(cluster)
    (counters, lines), expected = (observe(connect, keys)
                                   for connect in (cluster.nodes[0].gateway, server.connect))
    assert counters == expected[0] and lines == expected[1]
    assert "errorstat_WRONGTYPE" not in cluster.nodes[1].gateway().info("errorstats")


def test_the_console_runs_commands_across_shards(cluster, client):
    admin = cluster.admins[0]
    assert admin("MSET", "a", "1", "b", "2") == admin("SET", "c", "3")
    assert admin.pipeline(["MULTI"], ["INCR", "a"], ["INCR", "b"], ["EXEC"])[-1] == [2, 3]
    assert admin("EVAL", "return redis.call('MGET', 'a', 'b')", "0") == ["2", "3"]
    assert admin("CLUSTER", "KEYSLOT", "a") == 15495
