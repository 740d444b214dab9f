"""The commands about connections and the server."""
import subprocess
import time

import pytest

from client import NULL_ARRAY, Error, Typed, encode
from redis_versions import as_version_7
from servers import wait_until


def as_dict(reply):
    return dict(reply[1]) if isinstance(reply, Typed) else dict(zip(reply[::2], reply[1::2]))


def clients_of(client, *options):
    lines = client("CLIENT", "LIST", *options).decode().splitlines()
    fields = [dict(field.split("=", 1) for field in line.split(" ")) for line in lines]
    return {int(each["id"]): each for each in fields}


def assert_closed(client):
    with pytest.raises(ConnectionError):
        client.read()


@pytest.fixture
def guarded(start_server, tmp_path):
    (tmp_path / "password").write_text("open sesame\r\n")
    return start_server("--password-file", tmp_path / "password", "--log-level", "debug")


AS_IN_REDIS = """
    PING; PING a; PING a b; ECHO a; ECHO; SELECT 15; SELECT 16; SELECT -1; SELECT x; SELECT 0
    AUTH a; AUTH default a; AUTH other a; AUTH a b c; HELLO 4; HELLO x; HELLO 2 x; HELLO 2 AUTH a
    HELLO 2 AUTH a b; HELLO 2 SETNAME é; CLIENT; CLIENT x; CLIENT GETNAME; CLIENT SETNAME é
    CLIENT SETNAME a; CLIENT GETNAME; CLIENT LIST x; CLIENT LIST TYPE x; CLIENT LIST ID x
    CLIENT LIST ID 99999; CLIENT LIST TYPE master; CLIENT KILL; CLIENT KILL a; CLIENT KILL ID 0
    CLIENT KILL ID 99999; CLIENT KILL ID 1 x; CLIENT KILL USER x; CLIENT KILL SKIPME x
    CLIENT KILL TYPE pubsub; CLIENT UNBLOCK 99999; CLIENT UNBLOCK x; CLIENT UNBLOCK 1 x
    CLIENT REPLY x; CLIENT REPLY ON; CLIENT NO-EVICT ON; CLIENT NO-EVICT x; COMMAND x
    COMMAND INFO x; COMMAND DOCS x; COMMAND LIST x; COMMAND LIST FILTERBY x y
    COMMAND LIST FILTERBY PATTERN hgeta*; COMMAND GETKEYS x y; COMMAND GETKEYS PING a
    COMMAND GETKEYS GET a b; COMMAND GETKEYS MSET a 1 b 2; COMMAND GETKEYS EVAL s 0
    COMMAND GETKEYS EVAL s 1 a b; COMMAND GETKEYS ZUNIONSTORE d 2 a b; COMMAND GETKEYS BLPOP a b 0
    COMMAND GETKEYS ZUNION 9 a; COMMAND GETKEYS XREAD COUNT 1 STREAMS a b 0 0
    COMMAND GETKEYSANDFLAGS GET a; CONFIG GET x; CONFIG GET databases; CONFIG GET maxmemory-policy
    CONFIG SET x 1; CONFIG SET timeout x; CONFIG SET timeout -1; CONFIG SET timeout 1 hz
    CONFIG SET timeout x timeout 2; CONFIG SET databases 3; CONFIG SET proto-max-bulk-len x
    CONFIG SET proto-max-bulk-len 2m; CONFIG GET proto-max-bulk-len
    CONFIG SET proto-max-bulk-len 2MB; CONFIG GET proto-max-bulk-len
    CONFIG SET list-max-ziplist-size -3; CONFIG GET list-max-listpack-size; CONFIG RESETSTAT
    SLOWLOG GET -2; SLOWLOG GET x; SLOWLOG RESET; SLOWLOG GET 0; INFO x; INFO cluster; ROLE
    WAIT 0 0; WAIT x 0; WAIT 0 -1; ACL WHOAMI; BGSAVE x; SHUTDOWN x; SHUTDOWN ABORT; CLUSTER INFO
    MULTI; SELECT 3; SET k v; PING; CLIENT SETNAME b; EXEC; GET k; INFO keyspace
    MULTI; SAVE; EXEC; MULTI; RESET; EXEC; GET k; CLIENT GETNAME"""


def test_replies_are_those_of_redis(pair):
    for command in AS_IN_REDIS.strip().replace("\n", ";").split(";"):
        pair(*command.split())


def test_hello_switches_the_protocol(client):
    greeting = client("HELLO", 3, "SETNAME", "me")
    assert greeting[0] == "%"
    fields = as_dict(greeting)
    assert list(fields) == b"server version proto id mode role modules".split()
    assert (fields[b"version"], fields[b"proto"]) == (b"7.4.0", 3)
    assert fields[b"id"] == client("CLIENT", "ID")
    assert as_dict(fields[b"modules"][0])[b"name"] == b"ReJSON"
    assert fields[b"modules"] == client("MODULE", "LIST")
    assert client("CLIENT", "GETNAME") == b"me"
    assert as_dict(client("HELLO"))[b"proto"] == 3
    assert isinstance(client("HELLO", 2), list)


def test_nothing_works_before_auth(guarded):
    client = guarded.connect()
    for command in ["GET k", "PING", "INFO", "HELLO 3", "MULTI", "SHUTDOWN", "CLIENT REPLY OFF"]:
        assert client(*command.split()).startswith("NOAUTH"), command
    for wrong in ["", "open", "open sesame\0", "open sesamE", "open sesameopen sesame"]:
        assert client("AUTH", wrong).startswith("WRONGPASS")
    assert client("AUTH", "other", "open sesame").startswith("WRONGPASS")
    assert client("HELLO", 3, "AUTH", "default", "x").startswith("WRONGPASS")
    assert client.pipeline([["AUTH", "open sesame"], ["SET", "k", "v"]]) == ["OK", "OK"]
    assert client("RESET") == "RESET"
    assert client("GET", "k").startswith("NOAUTH")
    assert client("HELLO", 3, "AUTH", "default", "open sesame")[0] == "%"
    assert client("GET", "k") == b"v"


def test_the_password_is_never_shown(guarded):
    client = guarded.connect()
    client("AUTH", "open sesame")
    client("CONFIG", "SET", "slowlog-log-slower-than", 0)
    client("AUTH", "open sesame")
    client("HELLO", 2, "AUTH", "default", "open sesame")
    assert isinstance(client("CONFIG", "SET", "requirepass", "open sesame"), Error)
    shown = [client("SLOWLOG", "GET", -1), client("CONFIG", "GET", "*"), client.info()]
    assert [b"AUTH", b"(redacted)"] in [entry[3] for entry in shown[0]]
    assert "sesame" not in repr(shown) + guarded.log.read_text()


def test_reset_ends_subscriptions_and_transactions(server, client):
    client("SUBSCRIBE", "news")
    assert client("PING") == [b"pong", b""] and client("PING", "a") == [b"pong", b"a"]
    assert client("RESET") == "RESET"
    assert server.connect()("PUBLISH", "news", "x") == 0
    assert client.pipeline([["ASH.BEGIN"], ["SET", "k", "v"], ["RESET"], ["GET", "k"]]) == [
        "OK", "OK", "RESET", None]


@pytest.mark.parametrize("before", [[], [["MULTI"]]])
def test_quit_ends_the_pipeline(server, client, before):
    client.pipeline(before)
    client.socket.sendall(encode("QUIT") + encode("SET", "k", "v"))
    assert client.read() == "OK"
    assert_closed(client)
    assert server.connect()("GET", "k") is None


def test_client_reply(client):
    commands = ["CLIENT REPLY SKIP", "INCR n", "INCR n", "CLIENT REPLY OFF", "CLIENT REPLY SKIP",
                "INCR n", "NOSUCH", "INCR n", "CLIENT REPLY ON", "INCR n"]
    client.socket.sendall(b"".join(encode(*command.split()) for command in commands))
    assert [client.read() for _ in range(3)] == [2, "OK", 5]


def test_client_list_shows_what_others_do(server, client):
    named, subscribed, blocked = server.connect(3), server.connect(), server.connect()
    ids = [each("CLIENT", "ID") for each in (named, subscribed, blocked)]
    named.pipeline([["CLIENT", "SETNAME", "n"], ["CLIENT", "SETINFO", "LIB-NAME", "lib"],
                    ["SELECT", 2], ["MULTI"], ["GET", "k"]])
    subscribed("PSUBSCRIBE", "*")
    blocked.send("BLPOP", "list", 0)
    wait_until(lambda: [clients_of(client)[each]["flags"] for each in ids] == ["x", "P", "b"])
    expected = {"name": "n", "lib-name": "lib", "db": "2", "multi": "1", "resp": "3", "cmd": "get"}
    assert expected.items() <= clients_of(client, "ID", ids[0])[ids[0]].items()
    assert list(clients_of(client, "TYPE", "pubsub")) == [ids[1]]
    assert b" cmd=client|info " in client("CLIENT", "INFO")
    for label in ["a b", "a\nid=1", "x" * 2000]:
        assert isinstance(client("CLIENT", "SETNAME", label), Error)
        assert isinstance(client("CLIENT", "SETINFO", "LIB-VER", label), Error)


def test_client_kill(server, client):
    first, second = server.connect(), server.connect()
    assert client("CLIENT", "KILL", "ID", first("CLIENT", "ID")) == 1
    assert_closed(first)
    second("PING")
    assert client("CLIENT", "KILL", "%s:%d" % second.socket.getsockname()) == "OK"
    assert_closed(second)
    wait_until(lambda: client.info("clients")["connected_clients"] == "1")
    assert client("CLIENT", "KILL", "TYPE", "normal") == 0
    assert client("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "no") == 1
    assert_closed(client)


def test_client_unblock(server, client):
    blocked = server.connect()
    blocked_id = blocked("CLIENT", "ID")
    assert client("CLIENT", "UNBLOCK", blocked_id) == 0
    blocked.send("BLPOP", "list", 0)
    wait_until(lambda: client("CLIENT", "UNBLOCK", blocked_id))
    assert blocked.read() == NULL_ARRAY
    blocked.send("BLPOP", "list", 0)
    wait_until(lambda: client("CLIENT", "UNBLOCK", blocked_id, "ERROR"))
    assert blocked.read().startswith("UNBLOCKED")


def test_arities_and_key_positions_are_those_of_redis(client, redis_server):
    def by_name(entries):
        return {entry[0]: entry for top in entries for entry in [top, *top[9]]}

    real = as_version_7(redis_server.connect())
    ours, theirs = by_name(client("COMMAND")), by_name(real("COMMAND"))
    assert len(client("COMMAND")) == client("COMMAND", "COUNT")
    assert sorted(ours) == sorted(client("COMMAND", "LIST"))
    assert all(len(entry) == 10 for entry in ours.values())
    # Redis 7.0 wants two arguments after these, although a command may have none.
    shared = set(ours) & set(theirs) - {b"command|getkeys", b"command|getkeysandflags"}
    shared -= {b"zrank", b"zrevrank"}  # it lacks their option WITHSCORE
    assert len(shared) > 200
    assert {name: [ours[name][1], *ours[name][3:6]] for name in shared} == {
        name: [theirs[name][1], *theirs[name][3:6]] for name in shared}
    for name in [b"get", b"mget", b"zunion"]:
        assert ours[name][8] == theirs[name][8]


def test_every_command_has_a_summary(client):
    docs = as_dict(client("COMMAND", "DOCS"))
    for name, fields in docs.items():
        assert as_dict(fields)[b"summary"] and as_dict(fields)[b"group"], name
    assert b"client|kill" in as_dict(as_dict(docs[b"client"])[b"subcommands"])


def test_redis_cli_reads_the_help(server):
    result = subprocess.run(["redis-cli", "-p", str(server.port), "help", "echo"], text=True,
                            capture_output=True, timeout=60, check=True)
    assert "Answers the message." in result.stdout


def test_config_set_changes_all_or_nothing(client):
    assert isinstance(client("CONFIG", "SET", "timeout", 500, "maxclients", 0), Error)
    assert client("CONFIG", "GET", "timeout") == [b"timeout", b"0"]
    assert client("CONFIG", "SET", "TIMEOUT", 500, "busy-reply-threshold", 7) == "OK"
    assert as_dict(client("CONFIG", "GET", "time*", "timeout", "lua-t*")) == {
        b"timeout": b"500", b"lua-time-limit": b"7"}
    for name, value in as_dict(client("CONFIG", "GET", "*")).items():
        assert client("CONFIG", "SET", name, value) == "OK"


@pytest.mark.parametrize("name, value", [
    ("maxmemory", "1gb"), ("maxmemory-policy", "allkeys-lru"),
    ("appendfsync", "always"), ("save", "60 1"), ("dir", "elsewhere"), ("requirepass", "x")])
def test_config_set_refuses_what_would_have_no_effect(client, name, value):
    assert isinstance(client("CONFIG", "SET", name, value), Error)


def test_maxclients_and_timeout_take_effect(server, client):
    wait_until(lambda: client.info("clients")["connected_clients"] == "1")
    client("CONFIG", "SET", "maxclients", 1)
    assert server.connect().read() == "ERR max number of clients reached"
    client("CONFIG", "SET", "timeout", 1)
    assert_closed(client)


def test_info(server, client):
    client.pipeline([["SET", "a", 1], ["SET", "b", 1, "EX", 1000], ["LPUSH", "a", 1], ["GET"]])
    info = client.info()
    expected = {"redis_version": "7.4.0", "redis_mode": "standalone", "loading": "0",
                "role": "master", "cluster_enabled": "0", "connected_slaves": "0",
                "maxmemory_policy": "noeviction", "tcp_port": str(server.port),
                "process_id": str(server.process.pid), "total_error_replies": "2",
                "ashlar_state": "ok", "ashlar_memory_budget_bytes": str(128 << 20)}
    assert expected.items() <= info.items()
    assert info["db0"].startswith("keys=2,expires=1,") and "db1" not in info
    assert info["cmdstat_set"].startswith("calls=2,")
    assert info["cmdstat_lpush"].endswith("rejected_calls=0,failed_calls=1")
    assert info["cmdstat_get"].endswith("rejected_calls=1,failed_calls=0")
    assert "cmdstat_set" not in client.info("default")
    client("CONFIG", "RESETSTAT")
    assert "cmdstat_set" not in client.info() and client.info()["total_error_replies"] == "0"


def test_info_estimates_a_large_database(client):
    client("SELECT", 4)
    client("MSET", *[part for number in range(20000) for part in (f"key:{number}", "v")])
    keys = int(client.info("keyspace")["db4"].split(",")[0].removeprefix("keys="))
    assert 10000 <= keys <= 40000
    client("FLUSHDB")
    assert client.info("keyspace") == {}


def test_the_slow_log_shortens_arguments_and_keeps_the_newest(pair):
    def arguments(reply):
        return [[entry[3], entry[5]] for entry in reply]

    pair("CLIENT", "SETNAME", "me")
    pair("CONFIG", "SET", "slowlog-log-slower-than", 0, "slowlog-max-len", 3)
    pair("SET", "k", "x" * 200)
    pair("DEL", *range(31))
    pair("EXISTS", *range(32))
    pair("SLOWLOG", "GET", -1, normalize=arguments)
    assert pair("SLOWLOG", "LEN") == 3


def test_time(client):
    before = time.time()
    seconds, microseconds = client("TIME")
    assert before - 0.001 <= int(seconds) + int(microseconds) / 1e6 <= time.time()


def test_save_and_bgsave_add_backups(server, client):
    backups = server.folder / "db.backups"
    assert client.pipeline([["SET", "k", "v"], ["SAVE"]]) == ["OK", "OK"]
    assert client("BGSAVE", "SCHEDULE") == "Background saving started"
    wait_until(lambda: client.info()["rdb_saves"] == "2")
    assert client.info()["rdb_last_bgsave_status"] == "ok"
    assert client("LASTSAVE") == int(client.info()["rdb_last_save_time"])
    client("SET", "k", "x" * 5_000_000)
    client("BGSAVE")
    assert server.stop() == 0
    assert server.log.read_text().count("backup finished") == 3
    assert sum(entry.name.isdigit() for entry in backups.iterdir()) == 3


def test_a_failed_backup_is_reported(server, client):
    (server.folder / "db.backups").write_text("in the way")
    assert client("SAVE").startswith("ERR the backup failed")
    assert client.info()["rdb_last_bgsave_status"] == "err"
    assert client("SET", "k", "v") == "OK"


def test_shutdown_answers_what_came_before_it_and_nothing_else(server, client):
    client.socket.sendall(encode("SET", "k", "v") + encode("SHUTDOWN", "NOSAVE"))
    assert client.read() == "OK"
    assert_closed(client)
    assert server.process.wait(60) == 0
    assert server.start().connect()("GET", "k") == b"v"


@pytest.mark.parametrize("name", ["DEBUG", "PSYNC"])
def test_a_missing_command_says_so(client, name):
    assert client(name, "a").startswith(f"ERR unknown command '{name}', Ashlar ")
    assert client("COMMAND", "INFO", name) == [None]
    replies = client.pipeline([["MULTI"], ["SET", "k", "v"], [name], ["EXEC"]])
    assert replies[3].startswith("EXECABORT")


@pytest.mark.parametrize("method", [b"POST", b"PUT"])
def test_the_body_of_an_http_request_is_not_run(server, client, method):
    client.socket.sendall(method + b" / HTTP/1.1\r\nHost: localhost\r\n\r\nSET k v\r\n")
    assert b"does not speak HTTP" in client.file.read()
    assert server.connect()("GET", "k") is None
