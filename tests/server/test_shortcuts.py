"""The commands and clauses that save connect() its round trips, on a server and on a gateway."""
import json

import pytest

from client import Error
from cluster import Cluster
from servers import Ashlar

LIKE = '{"$inc": {"likes": 1}}'


@pytest.fixture(scope="module", params=["server", "gateway"])
def connect(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp(request.param)
    if request.param == "gateway":
        cluster = Cluster(folder, nodes=1, shards=4, gateway=True).start()
        yield cluster.nodes[0].gateway
        cluster.stop()
    else:
        server = Ashlar(folder).start()
        yield server.connect
        assert server.stop() == 0


@pytest.fixture
def client(connect):
    client = connect()
    assert client("FLUSHALL") == "OK"
    yield client
    client.close()


def kind_of(reply):
    return reply.split()[0] if isinstance(reply, Error) else reply


def document(client, key):
    return json.loads(client("GET", key))


def test_patch(client):
    assert client("ASH.PATCH", "d", LIKE) == 0 and client("EXISTS", "d") == 0
    assert client("ASH.PATCH", "d", LIKE, "UPSERT", "PX", 9_000_000) == 1
    assert client("ASH.PATCH", "d", '{"tag": "a"}', "upsert", "px", 1) == 1
    # The kinds are those of Update::Kind: set, and increment.
    assert client("ASH.PATCH", "d", "", "CHANGE", 0, "a.b", "[1]", "CHANGE", 2, "likes", 5) == 1
    assert document(client, "d") == {"likes": 6, "tag": "a", "a": {"b": [1]}}
    assert client("PTTL", "d") > 1_000_000
    assert client.pipeline([["MULTI"], ["ASH.PATCH", "d", LIKE], ["EXEC"]])[2] == [1]
    assert client("EVAL", "return redis.call('ASH.PATCH', KEYS[1], ARGV[1])", 1, "d", LIKE) == 1
    assert document(client, "d")["likes"] == 8


@pytest.mark.parametrize("arguments", [
    [], ["{"], ['{"$no": 1}'], ['{"$push": {"likes": 1}}'], [LIKE, "MORE"], [LIKE, "PX"],
    [LIKE, "PX", 0], [LIKE, "PX", -1], [LIKE, "PX", "x"], [LIKE, "PX", 2 ** 63 - 1],
    [LIKE, "CHANGE", 0, "a"], *([LIKE, "CHANGE", kind, "a", 1] for kind in (-1, 13, 256, "set")),
    [LIKE, "CHANGE", 0, "a", "{"], [LIKE, "CHANGE", 0, "likes.a", 1],
    [LIKE, "CHANGE", 2, "a", "[]"],
], ids=str)
def test_a_bad_patch_changes_nothing(client, arguments):
    assert client("SET", "d", '{"likes":1}') == "OK"
    assert isinstance(client("ASH.PATCH", "d", *arguments), Error)
    assert client.pipeline([["GET", "d"], ["TTL", "d"]]) == [b'{"likes":1}', -1]


def test_every_kind_of_change_takes_any_text(client):
    for kind in range(13):
        for path in "", "a", "a..b", "a[9]":
            for text in "", "1", '"a"', "{}", "\xff":
                assert client("SET", "d", '{"a":[1]}') == "OK"
                reply = client("ASH.PATCH", "d", "", "CHANGE", kind, path, text)
                if reply != 1:
                    assert isinstance(reply, Error) and document(client, "d") == {"a": [1]}


def test_other_types_are_refused(client):
    client.pipeline([["RPUSH", "list", "a"], ["SET", "text", "no JSON"]])
    for command in (["ASH.PATCH", "list", LIKE, "UPSERT"], ["ASH.MGET", "text", "list"],
                    ["DELIFEQ", "list", "a"]):
        assert kind_of(client(*command)) == "WRONGTYPE"
    assert isinstance(client("ASH.PATCH", "text", LIKE), Error)
    assert client.pipeline([["LLEN", "list"], ["GET", "text"]]) == [1, b"no JSON"]


def test_mget(client):
    keys = [f"k{n}" for n in range(20)]
    client("MSET", *(word for key in keys for word in (key, key)))
    assert client("ASH.MGET", *keys, "none", "k0") == [*map(str.encode, keys), None, b"k0"]
    assert client.pipeline([["ASH.BEGIN"], ["DEL", "k0"], ["ASH.MGET", "k0", "k1"],
                            ["ASH.ROLLBACK"]])[2] == [None, b"k1"]
    assert "wrong number of arguments" in client("ASH.MGET")


def test_delifeq(client):
    client("MSET", "k", "v", "empty", "")
    assert client.pipeline([["DELIFEQ", "k", "V"], ["DELIFEQ", "k", ""], ["DELIFEQ", "none", ""],
                            ["DELIFEQ", "k", "v"], ["DELIFEQ", "empty", ""], ["DBSIZE"]]) == [
        0, 0, 0, 1, 1, 0]
    for arguments in ["k"], ["k", "v", "more"]:
        assert "wrong number of arguments" in client("DELIFEQ", *arguments)


@pytest.mark.parametrize("options, read, rebases", [
    (["rebase"], [], True), (["SNAPSHOT", "REBASE"], [], False), ([], [], False),
    (["REBASE"], [["GET", "d"]], False), (["REBASE"], [["STRLEN", "d"]], False),
    (["REBASE"], [["JSON.GET", "d"]], False), (["REBASE"], [["ASH.PREFIX", "d"]], False),
    (["REBASE"], [["APPEND", "d", " "]], False), (["REBASE"], [["COPY", "d", "e"]], False),
    (["REBASE"], [["EVAL", "return redis.call('GET', KEYS[1])", 1, "d"]], False),
], ids=str)
def test_only_an_unread_patch_is_rebased(connect, client, options, read, rebases):
    """[TXN-9] A gateway accepts the option, and conflicts."""
    client("SET", "d", '{"likes":0}')
    replies = client.pipeline([["ASH.BEGIN", *options], ["ASH.PATCH", "d", LIKE], *read])
    assert not any(isinstance(reply, Error) for reply in replies), replies
    assert connect()("SET", "d", '{"likes":10}') == "OK"
    outcome = kind_of(client("ASH.COMMIT")), document(client, "d")["likes"]
    assert outcome == (("OK", 11) if rebases and connect.__name__ != "gateway"
                       else ("TXCONFLICT", 10))


def test_a_read_only_transaction_refuses_a_patch(client):
    replies = client.pipeline([["ASH.BEGIN", "READONLY", "REBASE"],
                               ["ASH.PATCH", "d", LIKE, "UPSERT"], ["ASH.COMMIT"], ["DBSIZE"]])
    assert isinstance(replies[1], Error) and replies[3] == 0


@pytest.mark.parametrize("failing", [["INCR", "text"], ["SET", "k"], ["NO.SUCH.COMMAND"]], ids=str)
@pytest.mark.parametrize("count, commits", [(1, True), (2, True), (3, False), (99, False)])
def test_ifok_commits_only_after_so_many_successes(client, failing, count, commits):
    """[QUEUE-1]"""
    client("SET", "text", "a")
    replies = client.pipeline([["ASH.BEGIN"], ["SET", "a", 1], failing, ["SET", "b", 1],
                               ["SET", "c", 1], ["ASH.COMMIT", "IFOK", count]])
    assert isinstance(replies[2], Error) and (replies[5] == "OK") == commits
    assert client("EXISTS", "a", "b", "c") == 3 * commits
    assert "without ASH.BEGIN" in client("ASH.ROLLBACK")


@pytest.mark.parametrize("clauses", [
    ["IFOK"], ["IFOK", 0], ["IFOK", -1], ["IFOK", "x"], ["IFOK", 2 ** 63], ["STOP"], ["STOP", 1],
    ["STOP", 0, "k"], ["STOPREV", "x", "k"], ["STOP", 1, "k", "more"], ["OTHER", 1]], ids=str)
def test_bad_clauses_commit_nothing(client, clauses):
    assert "the usage is ASH.COMMIT" in client.pipeline([
        ["ASH.BEGIN"], ["SET", "k", 1], ["ASH.COMMIT", *clauses]])[2]
    assert client.pipeline([["ASH.ROLLBACK"], ["DBSIZE"]]) == ["OK", 0]


@pytest.mark.parametrize("scan, stop, conflicting", [
    ([], [], "123456"), ([], ["STOP", 7, "k3"], "123"), (["REV"], ["STOPREV", 7, "k3"], "3456"),
    (["LIMIT", 4], ["STOP", 7, ""], "1234"), (["LIMIT", 2], ["STOP", 7, "k9"], "12"),
    ([], ["STOP", 8, "k3"], "123456"), ([], ["stop", 8, "k1", "stop", 7, "k2", "IFOK", 2], "12"),
    ([], ["STOP", 7, "a"], ""),
], ids=str)
def test_a_stopped_scan_conflicts_up_to_its_last_key(connect, client, scan, stop, conflicting):
    """[TXN-10]"""
    def conflicts(key):
        client.pipeline([["ASH.BEGIN"], ["ASH.PREFIX", "k", *scan, "SCAN", 7], ["SET", "t", 1]])
        assert other("INCR", key) > 0
        return {"OK": False, "TXCONFLICT": True}[kind_of(client("ASH.COMMIT", *stop))]

    other = connect()
    client("MSET", *(word for n in "123456" for word in (f"k{n}", 0)))
    assert "".join(n for n in "123456" if conflicts(f"k{n}")) == conflicting


def test_a_stop_leaves_the_other_reads(connect, client):
    client("MSET", "k1", 0, "k2", 0)
    for read in ["GET", "k2"], ["ASH.PREFIX", "k"], ["ASH.RANGE", "k", "l", "SCAN", 2]:
        client.pipeline([["ASH.BEGIN"], ["ASH.RANGE", "k", "l", "SCAN", 1], read, ["SET", "t", 1]])
        assert connect()("INCR", "k2") > 0
        assert kind_of(client("ASH.COMMIT", "STOP", 1, "k1")) == "TXCONFLICT"


def test_the_scan_clause(client):
    client("MSET", *(word for n in range(5) for word in (f"k{n}", "x" * 400_000)))
    assert client("ASH.PREFIX", "k", "KEYSONLY", "SCAN", 1) == client("ASH.PREFIX", "k", "KEYSONLY")
    # With the clause, a page ends at its limit of bytes despite LIMIT.
    token, rows = client("ASH.PREFIX", "k", "LIMIT", 5, "SCAN", 1)
    assert token and rows[::2] == [b"k0", b"k1", b"k2"]
    assert client("ASH.PREFIX", "k", "AFTER", token, "SCAN", 1)[1][::2] == [b"k3", b"k4"]
    for bad in [], [0], [-1], ["x"], [2 ** 64]:
        assert "[SCAN number]" in client("ASH.RANGE", "k", "l", "SCAN", *bad)
    assert isinstance(client("ASH.FIND", "k", "", "SCAN", 1), Error)


@pytest.mark.parametrize("rules, permitted", [
    ("~* +@all", [True] * 3), ("~* +@all -ash.patch -ash.mget -delifeq", [False] * 3),
    ("~* +@read", [False, True, False]), ("%R~* +@all", [False, True, False]),
    ("%W~* +@all", [False] * 3), ("~d +@all", [True, False, False]),
    ("~* +@all -set", [False, True, True]),
])
def test_permissions(connect, client, rules, permitted):
    client("MSET", "d", "{}", "k", "v")
    assert client("ACL", "SETUSER", "some", "reset", "on", ">pw", *rules.split()) == "OK"
    replies = connect().pipeline([["AUTH", "some", "pw"], ["ASH.PATCH", "d", LIKE],
                                  ["ASH.MGET", "d", "k"], ["DELIFEQ", "k", "v"]])
    assert [kind_of(reply) != "NOPERM" for reply in replies] == [True, *permitted]
    assert [client("GET", "d") != b"{}", client("GET", "k") is None] == permitted[::2]
