"""What follows from a command's declaration: COMMAND, ACL categories, and the server's mode."""
import pytest

from client import Error
from redis_versions import as_version_7

MISSING = {"script|debug", "memory|malloc-stats", "lolwut"}
FOR_PEERS = {"ash.meta", "ash.meta|join", "ash.raft|help", "ash.part|rows"}
STANDALONE_ONLY = {"replicaof", "slaveof", "failover", "ash.sync", "ash.takeover"}
CLUSTER_ONLY = {"cluster", "cluster|slots", "cluster|help", "readonly", "asking", "ash.shard",
                "ash.cluster", "ash.cluster|status"}


@pytest.fixture
def node(make_cluster):
    return make_cluster(nodes=1, shards=2).start().nodes[0]


def entries_of(client):
    return {entry[0].decode(): entry for top in client("COMMAND") for entry in [top, *top[9]]}


def test_tips_and_key_specifications_are_those_of_redis(client, redis_server):
    ours, theirs = entries_of(client), entries_of(as_version_7(redis_server.connect()))
    shared = set(ours) & set(theirs)
    assert len(shared) > 250
    for name in shared - {"msetnx"}:
        assert sorted(ours[name][7]) == sorted(theirs[name][7]), name
    assert ours["msetnx"][7] == []
    assert ours["del"][7] == [b"request_policy:multi_shard", b"response_policy:agg_sum"]
    for name in ("sort", "sort_ro"):
        del theirs[name][8][1]  # for the patterns of BY and GET, which are no keys
    for name in ("georadius", "georadiusbymember"):  # one search finds STORE or STOREDIST
        assert ours[name][8][1] == ours["sort"][8][1]
        del ours[name][8][1], theirs[name][8][1:]
    for name in shared:
        without_notes = [spec[-6:] for spec in theirs[name][8]]
        assert ours[name][8] == without_notes, name


def test_each_key_has_flags_of_its_own(pair):
    for command in ["SET a 1", "SET a 1 GET", "RENAME a b", "BITOP AND a b c", "MSET a 1 b 2",
                    "ZUNIONSTORE a 2 b c", "SORT a STORE b", "LMOVE a b LEFT LEFT", "STRLEN a",
                    "XREAD COUNT 1 STREAMS a b 0 0", "EVAL_RO s 1 a b", "DEL a b"]:
        pair("COMMAND", "GETKEYSANDFLAGS", *command.split())


def check_listing(client, present, absent):
    listed = set(entries_of(client))
    assert present <= listed and not absent & listed
    assert listed == {name.decode() for name in client("COMMAND", "LIST")}
    assert listed == {name.decode() for speed in ("fast", "slow")
                      for name in client("ACL", "CAT", speed)}
    assert client("COMMAND", "INFO", *absent) == [None] * len(absent)
    assert client("COMMAND", "DOCS", *absent) == []
    assert "LOAD" in client("SCRIPT", "HELP") and "DEBUG" not in client("SCRIPT", "HELP")
    assert client("ACL", "SETUSER", "u", *("+" + name for name in absent)) == "OK"


def test_a_server_lists_only_what_works(client):
    check_listing(client, STANDALONE_ONLY, MISSING | FOR_PEERS | CLUSTER_ONLY)
    assert client("CLUSTER", "SLOTS") == "ERR This instance has cluster support disabled"
    assert client("ASH.CLUSTER", "STATUS").startswith("ERR unknown command")
    assert client("MEMORY", "MALLOC-STATS").startswith("ERR unknown subcommand")


def test_a_node_lists_only_what_works(node):
    client = node.connect()
    check_listing(client, CLUSTER_ONLY, MISSING | FOR_PEERS | STANDALONE_ONLY)
    for command in ["MOVE a 1", "REPLICAOF NO ONE", "FAILOVER", "ASH.SYNC a", "ASH.TAKEOVER a b"]:
        assert client(*command.split()).endswith("is not allowed in cluster mode")


def test_a_users_file_may_name_the_commands_of_another_mode(start_server, tmp_path):
    path = tmp_path / "users.acl"
    path.write_text("user default on nopass +ping +cluster|slots +ash.shard +ash.engine +pfadd\n")
    assert start_server("--users-file", path).connect()("PING") == "PONG"


@pytest.mark.parametrize("mode", ["server", "node"])
def test_a_deletion_needs_the_categories_of_the_command_that_it_can_replace(request, mode):
    server = request.getfixturevalue(mode)
    admin, user = server.connect(), server.connect()
    assert admin("ACL", "SETUSER", "u", "on", "nopass", "~*") == user("AUTH", "u", "any") == "OK"
    entries = entries_of(admin)
    for command, model in [(["ASH.DELRANGE", "", ""], "flushdb"),
                           (["ASH.DELETE", "", "n = 1"], "del")]:
        assert admin("SET", "k", '{"n": 1}') == "OK"
        for category in entries[model][6]:
            admin("ACL", "SETUSER", "u", "+@all", "-" + category, "+eval", "+exec")
            assert user(*command).startswith("NOPERM "), category
            assert "can't run" in user("EVAL", "return redis.pcall(unpack(ARGV))", 0, *command)
            assert user.pipeline([["MULTI"], command, ["EXEC"]])[1].startswith("NOPERM ")
        assert admin("EXISTS", "k") == 1
        admin("ACL", "SETUSER", "u", "+" + command[0])
        assert not isinstance(user(*command), Error)
        assert admin("EXISTS", "k") == 0


def test_every_write_to_unnamed_keys_is_accounted_for(client):
    writes = {name for name, entry in entries_of(client).items()
              if "write" in entry[2] and not entry[8] and "@keyspace" not in entry[6]}
    assert {name for name in writes if not name.startswith("function|")} == {"ash.update"}  # no DEL
