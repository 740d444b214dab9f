"""Users: their rules, the users file, logins, and what each command may reveal or change."""
import concurrent.futures
import hashlib
import random
import signal
import socket
import struct
import time

import pytest

from client import Client, Error, encode
from differential import unordered
from replicas import wait_for_error, wait_for_link
from redis_versions import as_version_7, checks_key_permissions_again_in_exec
from servers import run_to_exit, wait_until

PASSWORD = "sesame"
HASH = hashlib.sha256(PASSWORD.encode()).hexdigest()
ADMIN = f"user admin on #{HASH} ~* &* +@all\n"


def log_in(server, user, *rules):
    """With rules, first creates the user through `default`."""
    if rules:
        assert server.connect()("ACL", "SETUSER", user, "reset", "on", "#" + HASH, *rules) == "OK"
    client = server.connect()
    assert client("AUTH", user, PASSWORD) == "OK"
    return client


def is_refused(reply):
    return isinstance(reply, Error) and reply.startswith("NOPERM ")


def assert_closed(client):
    with pytest.raises(ConnectionError):
        client.read()


def commands_of(text):
    return [command.split() for command in text.strip().replace("\n", ";").split(";")]


def fields_of(flat):
    return dict(zip(flat[::2], flat[1::2]))


@pytest.fixture
def users_file(tmp_path):
    path = tmp_path / "users.acl"
    path.write_text(ADMIN)
    return path


def check_config(folder, *flags):
    result = run_to_exit("--dir", folder / "db", "--check-config", *flags)
    return result.returncode, result.stdout + result.stderr


# --- As in Redis ---

AS_IN_REDIS = f"""
    ACL LIST; ACL GETUSER default; ACL GETUSER u; ACL SETUSER u; ACL LIST; ACL GETUSER u; ACL USERS
    ACL SETUSER u on >p >q #{HASH} ~a* %R~b* %W~b* %R~c %w~d &c* +@read -get (~x +set); ACL LIST
    ACL GETUSER u; ACL SETUSER u <q !{HASH} +client|id +select|1; ACL SETUSER u +nosuch
    ACL SETUSER u +@nosuch; ACL SETUSER u -select|1; ACL SETUSER u +client|nosuch
    ACL SETUSER u +client|id|x; ACL SETUSER u +get|; ACL SETUSER u foo; ACL SETUSER u %X~a
    ACL SETUSER u %~a; ACL SETUSER u (~a; ACL SETUSER u (on); ACL SETUSER u off allkeys ~a
    ACL SETUSER u allchannels &a; ACL SETUSER v reset %R~* nopass allcommands; ACL GETUSER v
    ACL DELUSER default; ACL DELUSER v x; ACL DRYRUN u get a; ACL DRYRUN u strlen z
    ACL DRYRUN u set x 1 get; ACL DRYRUN u set y 1; ACL DRYRUN u select 1; ACL DRYRUN u select 2
    ACL DRYRUN u client list; ACL DRYRUN x get a; ACL DRYRUN u nosuch; ACL DRYRUN u get
    ACL SETUSER u +publish +psubscribe +multi +exec +eval +sort +acl; ACL DRYRUN u publish z z
    ACL DRYRUN u psubscribe c*; ACL DRYRUN u psubscribe cd*; ACL CAT x; ACL CAT a b; ACL GENPASS 0
    ACL GENPASS x; ACL GENPASS 4097; ACL LOG x; ACL LOG 1 2; ACL LOG; ACL LOG RESET; ACL
    AUTH u q; AUTH x p; AUTH u p; ACL WHOAMI; GET a; STRLEN z; STRLEN d; HGET d f; CLIENT LIST
    PUBLISH z z; PUBLISH c z; SORT a BY x*; SORT a GET #; SORT a BY nosort; SORT a STORE c
    EVAL return(redis.call('get','a')) 0; EVAL return(redis.pcall('strlen','z')) 0
    EVAL return(redis.pcall('publish','z','z')) 0; EVAL return(redis.acl_check_cmd('get','z')) 0
    EVAL return(redis.acl_check_cmd('strlen','a')) 0; EVAL return(1) 1 c; MULTI; GET a; EXEC
    MULTI; STRLEN a; ACL SETUSER u resetkeys -publish
    {"STRLEN a; " * checks_key_permissions_again_in_exec()}PUBLISH c c; EXEC
    ACL SETUSER u -exec; MULTI; EXEC; RESET; ACL WHOAMI; ACL SETUSER default >p; PING; RESET; PING
    HELLO 2 AUTH u x; AUTH p; ACL SETUSER u off; AUTH u p"""


def test_replies_are_those_of_redis(pair):
    for command in commands_of(AS_IN_REDIS):
        # A script's error also has its position.
        pair(*command, normalize=lambda reply: repr(reply).split(" script: ")[0])
    pair("ACL", "SETUSER", "a b")
    pair("ACL", "SETUSER", "u", "~a b")
    pair("ACL", "GENPASS", normalize=len)
    pair("ACL", "GENPASS", 5, normalize=len)
    pair("ACL", "CAT", normalize=lambda names: names[:21])
    pair("ACL", "CAT", "list", normalize=unordered)
    pair("ACL", "LOG", 100, normalize=lambda entries: sorted({  # reason, context and object
        repr(entry[2:8] if isinstance(entry, list) else entry[1][1:4]) for entry in entries}))


def command_table(client):
    """name: (arity, flags, categories, whether it has key arguments)"""
    infos = client("COMMAND", "INFO", *client("COMMAND", "LIST"))
    return {info[0].decode(): (info[1], info[2], set(info[6]), bool(info[8]))
            for info in infos if not info[9]}


# Other commands get as many arguments as they need, and two more if they take any number.
SAMPLES = {command[0].lower(): command for command in commands_of("""
    EVAL s 2 a b; EVALSHA s 2 a b; EVAL_RO s 2 a b; EVALSHA_RO s 2 a b; FCALL s 2 a b
    FCALL_RO s 2 a b; LMPOP 2 a b LEFT; BLMPOP 0 2 a b LEFT; ZMPOP 2 a b MIN; BZMPOP 0 2 a b MIN
    XREADGROUP GROUP g c STREAMS a b 0 0
    GEORADIUS a 0 0 1 m STORE b; GEORADIUSBYMEMBER a m 1 m STOREDIST b; ZRANK a m; ZREVRANK a m
    SINTERCARD 2 a b; ZINTERCARD 2 a b; ZINTER 2 a b; ZUNION 2 a b; ZDIFF 2 a b; SORT a STORE b
    ZINTERSTORE a 2 b c; ZUNIONSTORE a 2 b c; ZDIFFSTORE a 2 b c; XREAD STREAMS a b 0 0""")}


def sample_of(name, arity):
    words = name.split("|")
    count = arity if arity > 0 else 2 - arity
    return SAMPLES.get(name) or words + list("abcdefgh"[:count - len(words)])


def test_each_command_needs_what_it_needs_in_redis(client, redis_server):
    real = as_version_7(redis_server.connect())
    ours, theirs = command_table(client), command_table(real)
    for name in theirs:
        assert client("ACL", "SETUSER", "any", "+" + name) == "OK", name
    shared = sorted(set(ours) & set(theirs))
    assert len(shared) >= 250
    assert [ours[name][2] for name in shared] == [theirs[name][2] for name in shared]
    samples = [sample_of(name, ours[name][0]) for name in shared
               if ours[name][3] or "@pubsub" in ours[name][2]] + [["SET", "a", "v", "GET"]]
    requests = [["ACL", "DRYRUN", "u", *sample] for sample in samples]
    for rules in ["", "%R~*", "%W~*", "~a &a", "~[ab] &[ab]", "%W~a %R~[b-z]", "%R~a %W~[b-z]",
                  "~a %W~[b-z]", "~[b-z]"]:
        for each in (client, real):
            assert each("ACL", "SETUSER", "u", "reset", "+@all", *rules.split()) == "OK"
        assert (dict(zip(map(" ".join, samples), client.pipeline(requests))) ==
                {" ".join(request[3:]): real(*request) for request in requests}), rules


# --- Commands without key arguments ---

FILTERED = {"ash.tree", "keys", "scan", "randomkey", "dbsize", "ash.index|list"}
WITHOUT_DATA = {"function|flush", "function|load", "function|delete", "function|restore"}
# Ashlar's own commands that neither reveal nor change a key.
HARMLESS = {"ash.begin", "ash.commit", "ash.savepoint", "ash.rollback", "ash.compact", "ash.flush",
            "ash.stats", "ash.shard", "ash.upgrade|status"}


def walk_command_table(client):
    """A user without keys may run no command that uses data, and each has a rule of its own."""
    table = command_table(client)
    assert client("ACL", "SETUSER", "keyless", "+@all") == "OK"
    for name, (arity, flags, categories, has_keys) in table.items():
        sample = ["ASH.INDEX", "CREATE", "i", "FIELD", "f"] if name == "ash.index|create" else (
            sample_of(name, arity))
        assert client("ACL", "SETUSER", "one", "reset", "~*", "&*", "+" + name) == "OK", name
        assert client("ACL", "DRYRUN", "one", *sample) == "OK", name
        assert client("ACL", "SETUSER", "one", "+@all", "-" + name) == "OK"
        assert (client("ACL", "DRYRUN", "one", *sample) == "OK") == ("no_auth" in flags), name
        uses_data = has_keys or categories & {"@read", "@write"} or name.startswith("ash.") or (
            {"readonly", "write"} & set(flags))
        if (uses_data and name not in FILTERED | WITHOUT_DATA | HARMLESS | {"sunsubscribe"} and
                not name.endswith("|help") and not name.startswith("ash.cluster|")):
            assert client("ACL", "DRYRUN", "keyless", *sample) != "OK", name


def test_no_command_uses_data_without_a_rule(client):
    walk_command_table(client)


PERMITTED = commands_of("""
    ASH.RANGE my: my:z; ASH.RANGE my:1 my:2 REV; ASH.PREFIX my:; ASH.PREFIX ro:x; ASH.FIND my:
    ASH.COUNT ro:; ASH.GROUP my: n>0 SUM n; ASH.DISTINCT my: n>0 n; ASH.EXPLAIN my: n>0
    ASH.COUNTBY my: n>0 n
    ASH.UPDATE my: n>5 {"a":1}; ASH.DELETE my: n>5; ASH.DELRANGE wo:5 wo:6""") + [
        ["ASH.RANGE", "my:", "my;"], ["ASH.RANGE", b"my:\xff", "my;"]]
REFUSED = commands_of("""
    ASH.RANGE my: mz; ASH.RANGE my my:z; ASH.RANGE my: ro:z; ASH.RANGE wo: wo:z; ASH.PREFIX my
    ASH.PREFIX one; ASH.PREFIX star*; ASH.PREFIX a:x; ASH.FIND m; ASH.FIND wo:; ASH.COUNT other:
    ASH.COUNTBY other: n>0 n; ASH.UPDATE wo: n>0 {"a":1} LIMIT 1 RETURNING
    ASH.GROUP other:; ASH.DISTINCT other: n>0 n; ASH.EXPLAIN other:; ASH.UPDATE ro: n>0 {"a":1}
    ASH.UPDATE wo: n>0 {"a":1}; ASH.DELETE ro: n>0; ASH.DELETE other: n>0; ASH.DELRANGE ro: ro:z
    ASH.DELRANGE my: p; ASH.CHANGES; ASH.CHANGES PREFIX my: PREFIX other:; FLUSHDB; FLUSHALL
    ASH.CHANGES AFTER prefix; ASH.INDEX CREATE i FIELD n; ASH.INDEX DROP theirs; ASH.VERIFY
    ASH.INDEX CREATE i PREFIX my: FIELD n PREFIX other:; ASH.INDEX CREATE i FIELD prefix FIELD my:
    ASH.INDEX REBUILD theirs; ASH.DIGEST; ASH.SYNC a b c d e; REPLICAOF NO ONE; SLOWLOG GET""") + [
        ["ASH.RANGE", "my:", ""], ["ASH.RANGE", "my:", "my;\0"], ["ASH.PREFIX", ""]]
TENANT = ["+@all", "~my:*", "%R~ro:*", "%W~wo:*", "~one", "~star\\*", "~a:*x"]
VISIBLE = [b"a:x", b"my:1", b"my:2", b"one", b"ro:1"]


def fill(admin):
    for number, key in enumerate(VISIBLE + [b"a:y", b"my", b"my;", b"one1", b"other:1", b"other:2",
                                            b"wo:1"]):
        assert admin("SET", key, f'{{"n": {number}}}') == "OK"
    assert admin("ASH.INDEX", "CREATE", "theirs", "PREFIX", "other:", "FIELD", "n") == "OK"


def scan_all(client, *options):
    cursor, keys = client("SCAN", 0, "COUNT", 1, *options)
    while cursor != b"0":
        cursor, page = client("SCAN", cursor, "COUNT", 1, *options)
        keys += page
    return sorted(keys)


def check_tenant(tenant, admin):
    """The same for one server and for a cluster's node."""
    for command in PERMITTED:
        assert not isinstance(tenant(*command), Error), command
    for command in REFUSED:
        assert is_refused(tenant(*command)), command
    assert tenant("ASH.PREFIX", "my:", "KEYSONLY") == [None, [b"my:1", b"my:2"]]
    assert tenant("KEYS", "*") == scan_all(tenant) == VISIBLE
    assert tenant("DBSIZE") == len(VISIBLE)
    assert {tenant("RANDOMKEY") for _ in range(10)} <= set(VISIBLE)
    # A cursor would tell that there are hidden keys.
    assert tenant("SCAN", 0, "MATCH", "other:*", "COUNT", 1) == [b"0", []]
    assert tenant("ASH.INDEX", "CREATE", "mine", "PREFIX", "my:", "FIELD", "n") == "OK"
    assert [index[1] for index in tenant("ASH.INDEX", "LIST")] == [b"mine"]
    assert isinstance(tenant("ASH.UPDATE", "my:", "n=99", "{}", "UPSERT", "KEY", "other:9"), Error)
    assert admin("ASH.INDEX", "CREATE", "wide", "FIELD", "n") == "OK"
    assert is_refused(tenant("ASH.EXPLAIN", "my:", "n = 9"))
    assert tenant("ASH.COUNT", "my:", "n >= 0", "PLAN", "index wide") == 2
    assert admin("ASH.COUNT", "") == 12


def test_ranges_and_queries_keep_to_the_patterns(server, client):
    fill(client)
    tenant = log_in(server, "tenant", *TENANT)
    for command in REFUSED[:20]:
        script = "return redis.pcall(unpack(ARGV))"
        assert "executing the script can't access" in tenant("EVAL", script, 0, *command)
        assert is_refused(tenant.pipeline([["MULTI"], command, ["DISCARD"]])[1])
        assert is_refused(tenant.pipeline([["ASH.BEGIN"], command, ["ASH.ROLLBACK"]])[1])
    assert tenant("EVAL", "return redis.call('KEYS', '*')", 0) == VISIBLE
    check_tenant(tenant, client)


def test_the_rules_hold_through_a_clusters_fan_out(make_cluster):
    cluster = make_cluster(nodes=1, shards=2).start()
    node = cluster.nodes[0]
    admin = node.connect()
    fill(admin)
    tenant = log_in(node, "tenant", *TENANT)
    check_tenant(tenant, admin)
    assert is_refused(tenant("CLUSTER", "GETKEYSINSLOT", 0, 10))
    assert "only the cluster's nodes" in admin("ASH.PART", "VISIBLE", "~*", "KEYS", "*")
    assert tenant("ASH.SHARD", 1) == "OK"
    assert set(tenant("KEYS", "*")) <= set(VISIBLE) and is_refused(tenant("FLUSHDB"))
    walk_command_table(admin)


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82f63b78 * (crc & 1)
    return crc ^ 0xffffffff


def test_a_forged_token_does_not_leave_the_prefix(server, client):
    fill(client)
    tenant = log_in(server, "tenant", *TENANT)
    body = bytes.fromhex(tenant("ASH.FIND", "my:", "", "LIMIT", 1)[0].decode())[:-4]
    for start, expected in [(b"a:00", [b"my:1", b"my:2"]), (b"n:00", [])]:
        forged = body.replace(b"my:1", start)
        token = (forged + struct.pack("<I", crc32c(forged))).hex()
        assert tenant("ASH.FIND", "my:", "", "KEYSONLY", "AFTER", token) == [None, expected]
        assert tenant("ASH.PREFIX", "my:", "KEYSONLY", "AFTER", "k" + start.hex())[1] == expected
        assert tenant("ASH.PREFIX", "my:", "REV", "KEYSONLY", "AFTER", "r" + start.hex())[1] == (
            [] if expected else [b"my:2", b"my:1"])


def test_a_feed_has_only_its_prefix(server, client):
    tenant = log_in(server, "tenant", *TENANT)
    token = tenant("ASH.CHANGES", "PREFIX", "my:")[0]
    client("MSET", "my:1", 1, "other:1", 2)
    commits = tenant("ASH.CHANGES", "PREFIX", "my:", "AFTER", token)[1]
    assert [commit[2] for commit in commits] == [[[b"set", b"my:1", b"1", 0]]]


def test_a_unique_index_does_not_name_a_hidden_key(server, client):
    client("SET", "other:1", '{"n": 1}')
    client("ASH.INDEX", "CREATE", "u", "FIELD", "n", "UNIQUE")
    write = ["SET", "my:1", '{"n": 1}']
    assert "other:1" in client(*write)
    tenant = log_in(server, "tenant", *TENANT)
    for commands in [[write], [["MULTI"], write, ["EXEC"]], [["ASH.BEGIN"], write, ["ASH.COMMIT"]],
                     [["EVAL", "return redis.call(unpack(ARGV))", 0, *write]]]:
        replies = repr(tenant.pipeline(commands))
        assert "DUPLICATE" in replies and "other:1" not in replies


# --- Changes of the rules ---

def test_a_change_reaches_commands_that_have_begun(server, client):
    queued, interactive, blocked, following = [
        log_in(server, "u", "+@all", "~k*") for _ in range(4)]
    queued.pipeline([["MULTI"], ["SET", "k", 1]])
    interactive.pipeline([["ASH.BEGIN"], ["SET", "k", 1]])
    blocked.send("BLPOP", "kl", 0)
    following.send("ASH.CHANGES", "PREFIX", "k", "BLOCK", 0)
    wait_until(lambda: client.info()["blocked_clients"] == "2")
    client("ACL", "SETUSER", "u", "resetkeys")
    client("RPUSH", "kl", "secret")
    assert is_refused(queued("EXEC")[0]) and is_refused(interactive("ASH.COMMIT"))
    assert is_refused(blocked.read()) and is_refused(following.read())
    assert client.pipeline([["GET", "k"], ["LLEN", "kl"]]) == [None, 1]


def test_a_new_password_leaves_a_transaction_intact(server, client):
    user = log_in(server, "u", "+@all", "~k")
    user.pipeline([["ASH.BEGIN"], ["SET", "k", 1]])
    client("ACL", "SETUSER", "u", "resetpass", ">new")
    assert user("ASH.COMMIT") == "OK"


@pytest.mark.parametrize("command", ["ACL DELUSER u", "ACL SETUSER u off", "CLIENT KILL USER u"])
def test_a_users_connections_can_be_closed(server, client, command):
    idle, blocked = log_in(server, "u", "+@all", "~*"), log_in(server, "u")
    blocked.send("BLPOP", "list", 0)
    wait_until(lambda: client.info()["blocked_clients"] == "1")
    assert client("CLIENT", "LIST").count(b" user=u ") == 2
    assert client(*command.split()) in (1, 2, "OK")
    assert_closed(idle)
    assert_closed(blocked)
    assert client("PING") == "PONG"


def test_a_user_that_deletes_itself_gets_no_other_rights(server, client):
    user = log_in(server, "u", "+@all")
    user.socket.sendall(b"".join(encode(*command) for command in commands_of(
        "MULTI; ACL DELUSER u; ACL SETUSER v on; EXEC; SET k v")))
    replies = [user.read() for _ in range(4)][-1]
    assert replies[0] == 1 and replies[1].startswith("NOAUTH")
    assert_closed(user)
    assert client.pipeline([["ACL", "USERS"], ["GET", "k"]]) == [[b"default"], None]


def test_subscribers_that_lose_a_channel_are_closed(server, client):
    kept, *lost = [log_in(server, "u", "+@all", "&a*", "&b*") for _ in range(4)]
    kept("SUBSCRIBE", "a1")
    for each, command in zip(lost, commands_of("SUBSCRIBE b1; PSUBSCRIBE b*; SSUBSCRIBE b1")):
        assert each(*command)[2] == 1
    assert client.pipeline([["ACL", "SETUSER", "u", "resetchannels", "&a*"], ["PUBLISH", "b1", 1],
                            ["PUBLISH", "a1", 2]]) == ["OK", 0, 1]
    assert kept.read() == [b"message", b"a1", b"2"]
    for each in lost:
        assert_closed(each)


def test_a_replica_needs_all_keys_and_is_cut_off_without_them(start_server, users_file, tmp_path):
    users_file.write_text(ADMIN + f"user copier on #{HASH} %R~* &* +ash.sync\n")
    (tmp_path / "password").write_text(PASSWORD)
    primary = start_server("--users-file", users_file)
    replica = start_server("--replicaof", f"127.0.0.1:{primary.port}", "--primary-user", "copier",
                           "--primary-password-file", tmp_path / "password")
    wait_for_link(replica)
    assert log_in(primary, "admin")("ACL", "SETUSER", "copier", "resetkeys", "~a*") == "OK"
    wait_for_error(replica, "NOPERM")


LISTINGS = ["ASH.RANGE", "ASH.PREFIX k", "ASH.TREE k", "ASH.CHANGES", "ASH.FIND k", "ASH.COUNT k",
            "ASH.EXPLAIN k", "ASH.GROUP k", "ASH.COUNTBY k a=1 f", "ASH.DISTINCT k a=1 f",
            "ASH.UPDATE k a=1 {}", "ASH.DELETE k a=1"]
DELETIONS = ["ASH.DELRANGE a z", "ASH.DELETE k a=1"]


@pytest.mark.parametrize("rules, denied", [
    ("+@all -keys -scan -flushall -flushdb", LISTINGS + DELETIONS),
    ("+@all -keys", LISTINGS), ("+@all -scan +@ashlar", LISTINGS), ("+@all -flushdb", DELETIONS),
    ("+@all -flushall", DELETIONS), ("+@all -del", DELETIONS), ("+@all -mget", ["ASH.MGET k"]),
    ("+@all -keys +ash.range", LISTINGS[1:]), ("+@all +ash.range -keys", LISTINGS[1:]),
    ("+@all -keys +keys", []), ("+@all -keys +@keyspace", []), ("(~* +@all -scan)", LISTINGS),
    ("+@all -@dangerous", DELETIONS[:1])])
def test_a_denial_by_name_covers_ashlars_counterparts(client, rules, denied):
    assert client("ACL", "SETUSER", "u", "~*", *rules.split()) == "OK"
    [line] = [line for line in client("ACL", "LIST") if line.startswith(b"user u ")]
    assert client("ACL", "SETUSER", "reloaded", *line.split()[2:]) == "OK"
    for command in [*LISTINGS, *DELETIONS, "ASH.MGET k", "ASH.PATCH k {}", "ASH.BEGIN"]:
        for user in "u", "reloaded":
            reply = client("ACL", "DRYRUN", user, *command.split())
            assert b"no permissions to run" in reply if command in denied else reply == "OK"


def test_a_denied_counterpart_runs_in_no_script(server, client):
    client("SET", "k", "v")
    user = log_in(server, "u", "~*", "+@all", "-flushall")
    assert is_refused(user("ASH.DELRANGE", "", ""))
    assert "can't run" in user("EVAL", "return redis.pcall('ASH.DELRANGE', '', '')", 0)
    assert user("GET", "k") == b"v"


# --- The users file ---

BAD_LINES = [
    (f"user a on >{PASSWORD}", "sha256sum"), (f"user a on {PASSWORD}", "rule 2: Syntax error"),
    (f"user a {HASH}", "Syntax error"), (f"user a #{HASH}0", "64 characters"),
    (f"user a !{HASH}", "does not exist"), (f"user a (+get #{HASH})", "Syntax error"),
    ("user a +gte", "'+gte': Unknown command"), ("user a (+get", "Unmatched"), ("user", "form"),
    (PASSWORD, "form"), ("user admin", "earlier line"), ("user a\0b", "control"),
    ("user a " + "~x " * 30000, "at most")]


def test_a_bad_file_names_its_line_and_changes_nothing(start_server, users_file, tmp_path):
    server = start_server("--users-file", users_file)
    admin = log_in(server, "admin")
    before = admin("ACL", "LIST")
    for line, problem in BAD_LINES:
        users_file.write_text(f"{ADMIN}# comment\r\n\nuser new on nopass\n{line}\n")
        error = admin("ACL", "LOAD")
        assert f"{users_file}:5: " in error and problem in error
        assert PASSWORD not in error and HASH not in error
    server.process.send_signal(signal.SIGHUP)
    wait_until(lambda: f"{users_file}:5: " in server.log.read_text())
    code, output = check_config(tmp_path, "--users-file", users_file)
    assert code != 0 and f"{users_file}:5: " in output
    users_file.unlink()
    assert "cannot read the users file" in admin("ACL", "LOAD")
    assert admin("ACL", "LIST") == before


def test_a_reload_applies_to_open_connections(start_server, users_file):
    users_file.write_text(f"user default on nopass +ping\nuser a on #{HASH} ~a +get\n"
                          f"user b on #{HASH}\n")
    server = start_server("--users-file", users_file)
    anonymous, changed, deleted = server.connect(), log_in(server, "a"), log_in(server, "b")
    assert anonymous("PING") == "PONG" and changed("GET", "a") is None
    users_file.write_text(f"user default on #{HASH} +ping\nuser a on #{HASH} ~b +get\n")
    server.process.send_signal(signal.SIGHUP)
    assert_closed(deleted)
    assert_closed(anonymous)
    assert is_refused(changed("GET", "a")) and changed("GET", "b") is None


def test_default_is_off_unless_it_is_configured(start_server, users_file, tmp_path):
    server = start_server("--users-file", users_file)
    stranger = server.connect()
    assert stranger("PING").startswith("NOAUTH")
    assert stranger("AUTH", "default", "").startswith("WRONGPASS")
    assert "unauthenticated" in server.connect()("PING", *range(20))
    admin = log_in(server, "admin")
    assert admin("RESET") == "RESET" and admin("PING").startswith("NOAUTH")

    password_file = tmp_path / "password"
    password_file.write_text("first")
    server = start_server("--users-file", users_file, "--password-file", password_file)
    assert server.connect().pipeline([["AUTH", "first"], ["ACL", "SAVE"]]) == ["OK", "OK"]
    password_file.write_text("second")
    server.process.send_signal(signal.SIGHUP)
    wait_until(lambda: server.connect()("AUTH", "second") == "OK")
    assert server.connect()("AUTH", "first").startswith("WRONGPASS")


def test_a_server_beyond_loopback_never_becomes_open(start_server, users_file, tmp_path):
    flags = ["--users-file", users_file, "--bind", "0.0.0.0"]
    admin = log_in(start_server(*flags), "admin")
    for name in ["default", "other"]:
        assert "needs a password" in admin("ACL", "SETUSER", name, "on", "nopass")
        users_file.write_text(f"{ADMIN}user {name} on nopass\n")
        assert ":2: an enabled user needs a password" in admin("ACL", "LOAD")
    assert admin("ACL", "SETUSER", "u", "nopass") == "OK"
    assert "needs a password" in admin("ACL", "SETUSER", "u", "on")
    assert check_config(tmp_path, *flags)[0] != 0
    assert check_config(tmp_path, *flags, "--allow-remote-without-password")[0] == 0


def test_save_keeps_the_users_and_the_files_permissions(start_server, users_file, tmp_path):
    users_file.chmod(0o640)
    (tmp_path / "link").symlink_to(users_file)
    admin = log_in(start_server("--users-file", tmp_path / "link"), "admin")
    assert admin("ACL", "SETUSER", "é", "on", ">" + PASSWORD, "%R~*", "%W~*", "&a", "+@all",
                 "-@admin", "+config|get", "-select", "+select|2", "(%W~ +set)") == "OK"
    assert "Syntax error" in admin("ACL", "SETUSER", "é", "~a\nuser")
    assert "Syntax error" in admin("ACL", "SETUSER", "é", "(~a) +get)")
    before = admin("ACL", "LIST")
    assert admin.pipeline([["ACL", "SAVE"], ["ACL", "DELUSER", "é"], ["ACL", "LOAD"],
                           ["ACL", "LIST"]]) == ["OK", 1, "OK", before]
    assert users_file.read_bytes().splitlines() == before
    assert users_file.stat().st_mode & 0o777 == 0o640


def test_a_crash_during_save_leaves_a_whole_file(start_server, users_file):
    users_file.write_text(ADMIN + "".join(f"user u{i} ~{'x' * 4000}\n" for i in range(50)))
    server = start_server("--users-file", users_file)
    for _ in range(4):
        admin = log_in(server, "admin")
        assert len(admin("ACL", "USERS")) == 52 and admin("ACL", "SAVE") == "OK"
        whole = users_file.read_bytes()
        admin.socket.sendall(encode("ACL", "SAVE") * 1000)
        time.sleep(random.random() / 20)
        server.kill()
        assert users_file.read_bytes() == whole
        server.start()


def test_a_full_disk_leaves_the_file_as_it_was(small_disk, start_server):
    path = small_disk / "users.acl"
    path.write_text(ADMIN)
    admin = log_in(start_server("--users-file", path), "admin")
    with pytest.raises(OSError):
        (small_disk / "filler").write_bytes(bytes(64 << 20))
    assert "error trying to save" in admin("ACL", "SAVE")
    assert path.read_text() == ADMIN and len(list(small_disk.iterdir())) == 2


# --- Guesses, secrets and paths ---

def connect_from(server, host):
    client = Client(server.port)
    client.close()
    client.socket = socket.create_connection(("127.0.0.1", server.port), 60, (host, 0))
    client.file = client.socket.makefile("rb")
    server.clients.append(client)
    return client


def test_guesses_are_slowed_however_they_are_sent(start_server, users_file):
    server = start_server("--users-file", users_file, "--threads", 2)
    guesses = [guess for n in range(3) for guess in (
        ["AUTH", "admin", f"a{n}"], ["AUTH", f"nobody{n}", "b"],
        ["HELLO", 3, "AUTH", "admin", f"c{n}"])]

    def time_guesses(host, pipelines):
        clients = [connect_from(server, host) for _ in pipelines]
        begin = time.monotonic()
        for client, pipeline in zip(clients, pipelines):
            client.socket.sendall(b"".join(encode(*command) for command in pipeline))
        replies = [client.read() for client, each in zip(clients, pipelines) for _ in each]
        assert sum(reply.startswith("WRONGPASS") for reply in replies) == len(guesses)
        return time.monotonic() - begin

    with_logins = [each for guess in guesses for each in (guess, ["AUTH", "admin", PASSWORD])]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        durations = pool.map(time_guesses, ["127.0.0.2", "127.0.0.3", "127.0.0.4"],
                             [[guesses], [[guess] for guess in guesses], [with_logins]])
        assert min(durations) >= 0.05 + 0.1 + 0.2 + 0.4 + 0.4


def test_guesses_delay_no_other_client(start_server, users_file):
    server = start_server("--users-file", users_file, "--threads", 1)
    earlier = connect_from(server, "127.0.0.2")
    assert earlier("AUTH", "admin", PASSWORD) == "OK"
    # These take hours in all.
    for first in range(0, 25_000, 500):
        connect_from(server, "127.0.0.2").socket.sendall(
            b"".join(encode("AUTH", "admin", first + n) for n in range(500)))
    wait_until(lambda: "failed logins are throttled" in server.log.read_text())
    assert earlier("SET", "k", "v") == "OK"
    admin = log_in(server, "admin")
    assert admin("GET", "k") == b"v" and fields_of(admin("ACL", "LOG")[0])[b"count"] < 300


@pytest.mark.parametrize("connections", [1, 200])
@pytest.mark.parametrize("login", [["AUTH"], ["HELLO", 2, "AUTH"]], ids=["auth", "hello"])
def test_old_passwords_delay_no_login(start_server, users_file, login, connections):
    server = start_server("--users-file", users_file)
    stale = encode(*login, "admin", "old") + encode(*login, "deleted", PASSWORD)
    clients = [server.connect() for _ in range(connections)]
    for client in clients:
        client.socket.sendall(stale * (200 // connections))
    for client in clients:
        for _ in range(400 // connections):
            assert client.read().startswith("WRONGPASS")
            assert "throttled" not in server.log.read_text()
    assert log_in(server, "admin")("ACL", "SETUSER", "admin", ">old") == "OK"
    assert not isinstance(clients[0](*login, "admin", "old"), Error)


def test_no_secret_is_shown(start_server, users_file):
    server = start_server("--users-file", users_file, "--log-level", "debug")
    admin = log_in(server, "admin")
    shown = admin.pipeline(commands_of(f"""
        CONFIG SET slowlog-log-slower-than 0 masterauth {PASSWORD}; AUTH {PASSWORD} admin
        AUTH admin {PASSWORD}x; HELLO 2 AUTH admin {PASSWORD}; ACL SETUSER u >{PASSWORD} #{HASH}
        ACL SETUSER v <{PASSWORD}; ACL SETUSER v !{HASH}; ACL SETUSER v #{HASH}0
        ACL SETUSER v {HASH}; ACL SETUSER v (>{PASSWORD}); ACL SETUSER v (>{PASSWORD}
        ACL DRYRUN u AUTH {PASSWORD}; ACL LOG; SLOWLOG GET -1; CLIENT LIST; CONFIG GET *; INFO"""))
    text = repr(shown) + server.log.read_text()
    assert "SETUSER" in repr(shown[-4]) and len(shown[-5]) == 2
    assert PASSWORD not in text and HASH[:16] not in text


def test_no_command_takes_a_path(start_server, users_file, tmp_path):
    """Each command gets a path in each position, and each setting gets one."""
    outside = tmp_path / "outside"
    outside.mkdir()
    (outside / "file").write_text("private")
    server = start_server("--users-file", users_file, "--backup-dir", tmp_path / "backups",
                          cwd=outside)
    admin = log_in(server, "admin")
    settings = fields_of(admin("CONFIG", "GET", "*"))
    table = command_table(admin)
    skipped = ("quit", "reset", "multi", "ash.begin", "auth", "acl|setuser", "monitor")
    for path in [outside / "file", outside / "new", "new"]:
        replies = admin.pipeline([["CONFIG", "SET", name, path] for name in settings
                                  if not name.endswith(b"auth")
                                  and not (path == "new" and name.endswith(b"announce-ip"))])
        assert all(isinstance(reply, Error) for reply in replies)
        commands = [name.split("|") + [path] * (count - 1 - name.count("|"))
                    for name, (arity, *_) in table.items()
                    if name not in skipped and not name.endswith("subscribe")
                    for count in ([arity] if arity > 0 else [1 - arity, 2 - arity])]
        scripts = [["EVAL", f"return {call}(ARGV[1])", 0, path] for call in [
            "io.open", "dofile", "loadfile", "require", "os.remove", "package.loadlib"]]
        assert all(isinstance(reply, Error) for reply in admin.pipeline(scripts))
        assert "private" not in repr(admin.pipeline(commands + [
            ["ASH.FIND", "", "", "SORTBY", "n", "COLLATION", path], ["MODULE", "LOAD", path]]))
    assert fields_of(admin("CONFIG", "GET", "*")) == settings
    assert [(each.name, each.read_text()) for each in outside.iterdir()] == [("file", "private")]


@pytest.mark.parametrize("rule", ["resetkeys", "-monitor"])
def test_a_monitor_is_closed_when_its_user_loses_the_permission(server, client, rule):
    assert client("ACL", "SETUSER", "app", "on", ">pw", "~*", "+@all") == "OK"
    monitor = server.connect()
    assert monitor("AUTH", "app", "pw") == monitor("MONITOR") == "OK"
    assert client("ACL", "SETUSER", "app", rule) == client("SET", "secret", 1) == "OK"
    with pytest.raises(ConnectionError):
        monitor.read()
