"""What `connect` and the CLI need of a gateway: feeds, maintenance, and export and import."""
import json
import time

import pytest

from client import Error
from cluster import Cluster
from gateways import Bank, gateways, keys_on_shards, shared_cluster  # noqa: F401
from remote_programs import ashlar, finish, start_ashlar
from servers import wait_until


@pytest.fixture
def cluster(request):
    return request.getfixturevalue("gateways")


@pytest.fixture
def client(cluster):
    return cluster.nodes[0].gateway()


@pytest.fixture
def own_cluster(tmp_path):
    started = []

    def start(*flags, **options):
        started.append(Cluster(tmp_path / "cluster", *flags, gateway=True, **options))
        return started[0].start()

    yield start
    for node in started[0].running():
        node.kill()


def url_of(*nodes, login=""):
    return f"redis://{login}" + ",".join(f"127.0.0.1:{node.gateway_port}" for node in nodes)


def follow(client, token, until, *options):
    """Returns the token and the changes, once until(changes) holds."""
    changes = []

    def read():
        nonlocal token
        reply = client("ASH.CHANGES", "AFTER", token, "BLOCK", 200, *options)
        assert not isinstance(reply, Error), reply
        token = reply[0]
        changes.extend(change for commit in reply[1] for change in commit[2])
        return until(changes)

    wait_until(read)
    return token, changes


def applied(changes, copy=()):
    copy = dict(copy)
    for kind, key, *rest in changes:
        if kind == b"delrange":
            copy = {name: value for name, value in copy.items()
                    if name < key or (rest[0] is not None and name >= rest[0])}
        elif kind == b"del":
            copy.pop(key, None)
        else:
            copy[key] = rest[0]
    return copy


def test_the_feed_shows_each_change_once_on_any_gateway(cluster, client):
    keys = [key.encode() for key in keys_on_shards(cluster)]
    client("MSET", *[part for key in keys for part in (key, "earlier")])
    start = client("ASH.CHANGES")[0]
    for number in range(5):
        client("MSET", "other", 0, *[part for key in keys for part in (key, number)])
    other = cluster.nodes[1].gateway()
    end, changes = follow(other, start, lambda seen: len(seen) >= 40, "PREFIX", "k", "COUNT", 3)
    for key in keys:
        assert [int(change[2]) for change in changes if change[1] == key] == list(range(5))
    assert other("ASH.CHANGES", "PREFIX", "k", "AFTER", end)[1] == []
    first, second = client("ASH.CHANGES", "AFTER", start, "COUNT", 2)[1]
    assert client("ASH.CHANGES", "AFTER", first[0], "COUNT", 1)[1][0][2] == second[2]
    for words in (["AFTER", "yesterday"], ["AFTER", end + b",x"], ["COUNT", 0], ["BLOCK", -1],
                  ["PREFIX"], ["NO", "SUCH"]):
        assert client("ASH.CHANGES", *words).startswith("ERR"), words


def test_blocked_feeds_hold_no_thread_and_keep_to_their_database(cluster, client):
    token = client("ASH.CHANGES")[0]
    assert client("ASH.CHANGES", "BLOCK", 120)[1] == []
    waiting = [cluster.nodes[0].gateway() for _ in range(66)]
    for each in waiting:
        each("SELECT", 3)
        each.send("ASH.CHANGES", "AFTER", token, "BLOCK", 0)
    assert client.pipeline([["MSET", "a", 1, "b", 2], ["SELECT", 3], ["SET", "c", 3]]) == ["OK"] * 3
    assert all(each.read()[1][0][2] == [[b"set", b"c", b"3", 0]] for each in waiting)


def test_a_snapshot_and_its_feed_make_an_exact_copy(cluster, client):
    with Bank(cluster, clients=3) as bank:
        wait_until(lambda: all(bank.done))
        _, (token, _), (_, rows), _ = client.pipeline([
            ["ASH.BEGIN", "READONLY"], ["ASH.CHANGES"], ["ASH.PREFIX", ""], ["ASH.ROLLBACK"]])
        client("MSET", *[part for number in range(1500) for part in (f"m{number}", 1)])
        client("MSET", *[part for number in range(600) for part in (f"{{t}}{number}", 1)])
        client.pipeline([["MULTI"], ["SET", "m-gone", 1], ["ASH.DELRANGE", "m", "n"],
                         ["MSET", "m1", 2, "m2", 2, "m3", 2], ["EXEC"],
                         ["ASH.DELRANGE", "{t}", "{t~"], ["SET", "m4", 3]])
    now = client("ASH.PREFIX", "")[1]
    copy, expected = (dict(zip(flat[::2], flat[1::2])) for flat in (rows, now))
    assert len(expected) == 24
    _, changes = follow(client, token, lambda seen: applied(seen, copy) == expected and
                        sum(change[0] == b"delrange" for change in seen) >= 2)
    assert sorted(change[1] for change in changes if change[0] == b"delrange") == [b"m", b"{t}"]


@pytest.mark.long
def test_a_range_deletion_of_one_shard_ends_the_feed(cluster, client):
    client("MSET", *[part for number in range(600) for part in (f"{{t}}{number}", 1)])
    token = client("ASH.CHANGES")[0]
    assert cluster.nodes[0].call("FLUSHALL") == "OK"  # the other shards have nothing to delete
    assert client("ASH.CHANGES", "AFTER", token, "BLOCK", 0).startswith("TOOOLD only some shards")


def test_the_feed_continues_across_a_split_and_a_failover(own_cluster):
    cluster = own_cluster(shards=1)
    client = cluster.nodes[0].gateway()
    token = client("ASH.CHANGES", "BLOCK", 50)[0]
    assert client.pipeline([["ASH.BEGIN"], ["ASH.CHANGES"], ["ASH.COMMIT"]])[1][1] == []
    keys = [b"k%d" % number for number in range(20)]
    client("MSET", *[part for key in keys for part in (key, 0)])
    cluster.client()("ASH.CLUSTER", "SPLIT", 1)
    wait_until(lambda: len(cluster.shards()) > 1)
    cluster.settle()
    client("MSET", *[part for key in keys for part in (key, 1)])
    cluster.leader_of("k0").kill()
    client = cluster.running()[0].gateway()
    assert client("MSET", *[part for key in keys for part in (key, 2)]) == "OK"
    _, changes = follow(client, token, lambda seen: len(seen) >= 60)
    for key in keys:
        assert [int(change[2]) for change in changes if change[1] == key] == [0, 1, 2]
    report = client("ASH.VERIFY")
    assert len(report[-1]) == 1 and b"not verified" in report[-1][0]


def test_maintenance_covers_the_cluster(cluster, client):
    client("MSET", *[part for number in range(800) for part in (f"k{number}", f"{number}" * 100)])
    client.pipeline([["SELECT", 5], ["SET", "a", 1, "EX", 1000], ["SET", "b", 1], ["SELECT", 0]])
    assert client("ASH.FLUSH") == client("ASH.COMPACT") == "OK"
    for node in cluster.nodes:
        gateway = node.gateway()
        info = gateway.info()
        assert info["db0"].startswith("keys=800,expires=0") and "db1" not in info
        assert info["db5"].startswith("keys=2,expires=1,avg_ttl=9")
        engines = [json.loads(text) for text in gateway("ASH.STATS")]
        assert len(engines) == 8 and all(engine["flushes"] > 0 for engine in engines)
        assert gateway("ASH.SIZE", "k", "l") > 10 * gateway("ASH.SIZE", "k10", "k11") > 0
    report = client("ASH.VERIFY")
    report = dict(zip(report[::2], report[1::2]))
    assert report[b"problems"] == [] and report[b"entries"] >= 3 * 800


def test_commands_about_engines_answer_or_refuse_inside_transactions(cluster, client):
    keys = keys_on_shards(cluster)
    client("HSET", keys[0], *range(1000))
    client("APPEND", keys[1], "x" * 40_000)
    answered = [["MEMORY", "USAGE", keys[0]], ["MEMORY", "USAGE", keys[1]],
                ["OBJECT", "ENCODING", keys[0]], ["OBJECT", "ENCODING", keys[1]], ["DBSIZE"]]
    alone = [client(*words) for words in answered]
    assert alone[0] > 10_000 < alone[1] and alone[2:] == [b"hashtable", b"raw", 2]
    for inside in (client.pipeline([["MULTI"], *answered, ["EXEC"]])[-1],
                   client.pipeline([["ASH.BEGIN"], *answered, ["ASH.COMMIT"]])[1:-1]):
        assert inside[:2] == pytest.approx(alone[:2], rel=0.01) and inside[2:] == alone[2:]

    _, engines, info, indexes, _ = client.pipeline([
        ["ASH.BEGIN"], ["ASH.STATS"], ["INFO", "keyspace"], ["ASH.INDEX", "LIST"], ["ASH.COMMIT"]])
    assert len(engines) == 8 and b"db0:keys=2," in info and indexes == []
    for words in ["ASH.STATS"], ["INFO", "keyspace"], ["ASH.CHANGES"], ["ASH.INDEX", "LIST"]:
        for named in [], keys[:1], keys:
            reads = [["EXISTS", key] for key in named]
            assert "outside MULTI" in client.pipeline([["MULTI"], *reads, words, ["EXEC"]])[-1][-1]
    for info in (client.pipeline([["MULTI"], ["INFO"], ["EXEC"]])[-1][0],
                 client("EVAL", "return redis.call('INFO')", 1, keys[0])):
        assert b"ashlar_gateway:1" in info and b"Keyspace" not in info
    for words in (["ASH.SIZE", "", ""], ["ASH.FLUSH"], ["ASH.VERIFY"], ["ASH.COMPACT"], ["SAVE"],
                  ["ASH.DIGEST"], ["DEBUG", "SLEEP", 0]):
        assert isinstance(client.pipeline([["ASH.BEGIN"], words, ["ASH.ROLLBACK"]])[1], Error)
        assert client.pipeline([["MULTI"], words, ["EXEC"]])[-1].startswith("EXECABORT")
    assert "ASH.CLUSTER BACKUP" in client("SAVE") and "ASH.CLUSTER BACKUP" in client("BGSAVE")
    assert "--port" in client("ASH.DIGEST")


@pytest.mark.parametrize("options, written, conflicts", [
    (["LIMIT", 2], "b", True), (["LIMIT", 2], "c", True), (["LIMIT", 2], "f", False),
    (["LIMIT", 2, "REV"], "f", True), (["LIMIT", 2, "REV"], "b", False),
    ([], "x", True), ([], "z", False), (["REV"], "1", True)])
def test_a_range_conflicts_only_on_the_keys_that_it_has_passed(cluster, client, options, written,
                                                               conflicts):
    def check():
        client("DEL", written)
        client("MSET", *"a1c1e1g1")
        client("ASH.BEGIN")
        assert len(client("ASH.RANGE", "0", "y", *options)[1]) == (4 if "LIMIT" in options else 8)
        cluster.nodes[1].gateway()("SET", written, 2)
        client("SET", "~", 1)
        reply = client("ASH.COMMIT")
        assert reply.split()[0] == ("TXCONFLICT" if conflicts else "OK"), reply

    cluster.tolerate_elections(check)


def test_import_and_export_keep_all_types_and_databases(cluster, client, tmp_path):
    for database in 0, 1, 15:
        client.pipeline([
            ["SELECT", database], ["MSET", *[f"k{number // 2}" for number in range(200)]],
            ["SET", "brief", database, "EX", 5000], ["HSET", "hash", *range(2000)],
            ["RPUSH", "list", *["x" * 1000] * 400], ["SADD", "set", 1, 2], ["ZADD", "zset", 1, "a"],
            ["XADD", "stream", "1-1", "f", "v"], ["XGROUP", "CREATE", "stream", "g", 0]])
    url, file = url_of(*cluster.nodes), tmp_path / "all.jsonl"
    assert ashlar(url, "export", file)[0] == 0
    lines = file.read_text().splitlines()
    assert len({(row.get("db"), row["key"]) for row in map(json.loads, lines)}) == 3 * 106
    client("FLUSHALL")
    code, _, errors = ashlar(url, "import", file)
    assert code == 0, errors
    assert client("LLEN", "list") == 400 and client("GET", "brief") == b"15"
    # A user who may not run INFO gets the snapshot too.
    assert client("ACL", "SETUSER", "app", "on", ">pw", "~*", "+@all", "-@dangerous") == "OK"
    for source in url, url_of(cluster.nodes[0], login="app:pw@"):
        assert ashlar(source, "export", "-")[1].splitlines() == lines


def total_in(text):
    rows = map(json.loads, text.splitlines())
    return sum(row["value"] for row in rows)


def test_an_export_is_one_snapshot_while_money_moves_and_a_node_dies(own_cluster, tmp_path):
    cluster = own_cluster(shards=4)
    url, file = url_of(*cluster.nodes), tmp_path / "bank.jsonl"
    # The accounts lie on several pages.
    filler = [part for number in range(3000) for part in (f"account:{number % 20}:{number}", 0)]
    assert cluster.nodes[0].gateway()("MSET", *filler) == "OK"
    with Bank(cluster, clients=3) as bank:
        wait_until(lambda: all(bank.done))
        for victim in None, None, cluster.nodes[0]:
            export = start_ashlar(url, "export", file)
            wait_until(lambda: list(tmp_path.glob("*.part")) or export.poll() is not None)
            if victim:
                time.sleep(0.05)
                victim.kill()
            code, _, errors = finish(export)
            assert code == 0, errors
            assert total_in(file.read_text()) == bank.total


@pytest.mark.long
def test_a_read_only_transaction_reads_more_keys_than_it_can_remember(own_cluster):
    client = own_cluster("--client-memory", "16M", nodes=1, shards=2).nodes[0].gateway()
    names = [f"{number:0800}" for number in range(10_000)]
    parts = [names[at:at + 200] for at in range(0, len(names), 200)]
    for part in parts:
        assert client.pipeline([["SADD", name, 1] for name in part]) == [1] * 200
    assert client("ASH.BEGIN", "READONLY") == "OK"
    for part in parts:
        assert client.pipeline([["SCARD", name] for name in part]) == [1] * 200
