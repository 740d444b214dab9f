"""Promotion, FAILOVER, and servers whose histories differ."""
import json
import os
import shutil
import signal
import subprocess

import pytest

from client import NULL_ARRAY, Client
from remote_programs import ashlar_program
from replicas import (ask, copies, expect_equal, expect_sound, info, offset, paused, point, promote,
                      repeating, send, set_aside, wait_for_error, wait_for_link)
from servers import free_port, wait_until


def contents_set_aside(server, start_server):
    (folder,) = set_aside(server)
    assert str(folder) in server.log.read_text()
    client = start_server("--dir", folder).connect()
    return {key: client("GET", key) for key in client("KEYS", "*")}


def wait_for_failover(server, state="no-failover"):
    wait_until(lambda: info(server)["master_failover_state"] == state)


def test_the_others_follow_a_promoted_replica_without_a_copy(server, client, start_replica):
    first, second = start_replica(server), start_replica(server)
    send(client, ["RPUSH", "old", *range(500)], ["WAIT", 2, 0])
    server.kill()
    promote(first)
    assert ask(first, "ROLE")[0] == b"master"
    assert ask(first, "RPUSH", "new", *range(500, 1000)) == 500
    point(second, first)
    point(server.start(), first)
    expect_equal(first, second, server)
    assert ask(server, "LRANGE", "old", 0, -1) == [b"%d" % number for number in range(500)]
    assert info(first)["sync_full"] == "0"


def test_the_same_sequence_with_another_history_is_copied(server, client, replica, start_server):
    send(client, ["SET", "shared", "v"], ["WAIT", 1, 0])
    promote(replica)
    client("SET", "old", "v")
    ask(replica, "MSET", "new", "v", "newer", "v")
    assert offset(server) == offset(replica)
    assert client.pipeline([["DBSIZE"], ["WATCH", "old"]]) == [2, "OK"]
    point(server, replica)
    expect_equal(replica, server)
    assert client.pipeline([["MULTI"], ["PING"], ["EXEC"]])[2] == NULL_ARRAY
    assert client("DBSIZE") == 3
    assert contents_set_aside(server, start_server) == {b"shared": b"v", b"old": b"v"}


@pytest.mark.parametrize("writer", ["server", "embedded"])
def test_a_write_to_a_stopped_replica_is_noticed(server, client, replica, start_server, writer):
    send(client, ["SET", "shared", "v"], ["WAIT", 1, 0])
    assert replica.stop() == 0
    if writer == "embedded":
        subprocess.run([ashlar_program(), replica.dir, "set", "own", "v"], check=True)
    else:
        alone = start_server("--dir", replica.dir)
        ask(alone, "SET", "own", "v")
        alone.kill()
    client("SET", "other", "v")
    replica.start()
    if writer == "embedded":
        wait_for_error(replica, "keeps its data")
        point(replica, server)
    expect_equal(server, replica)
    assert contents_set_aside(replica, start_server) == {b"shared": b"v", b"own": b"v"}


@pytest.mark.parametrize("by_flag", [True, False], ids=["flag", "command"])
def test_unrelated_data_is_set_aside(server, client, start_server, by_flag):
    client("SET", "theirs", "v")
    other = start_server()
    mine = {b"mine": b"v", b"huge": os.urandom(2 << 20)}
    send(other.connect(), *[["SET", *pair] for pair in mine.items()])
    if by_flag:
        other.kill()
        other.flags += ["--replicaof", f"127.0.0.1:{server.port}"]
        other.start()
    else:
        point(other, server)
    expect_equal(server, other)
    assert contents_set_aside(other, start_server) == mine


def restart(server):
    server.kill()
    return server.start()


@pytest.mark.parametrize("folder", ["empty", "older"])
def test_a_replica_keeps_what_its_primary_has_lost(server, client, replica, start_server, folder):
    send(client, ["SET", "early", "v"], ["WAIT", 1, 0])
    server.kill()
    volume = server.dir
    shutil.copytree(volume, server.folder / "older", ignore=shutil.ignore_patterns(".server"))
    send(server.start().connect(), ["SET", "k", "v"], ["WAIT", 1, 0])
    assert ask(replica, "REPLICAOF", "127.0.0.1", server.port).startswith("OK Already")
    server.kill()
    wait_until(lambda: ask(replica, "ROLE")[3] != b"connected")
    assert ask(replica, "REPLICAOF", "127.0.0.1", server.port).startswith("OK Already")
    server.dir = server.folder / folder
    restart(server)
    for _ in range(2):
        wait_for_error(replica, f"REPLICAOF 127.0.0.1 {server.port} to set its data aside")
        assert ask(replica, "GET", "k") == b"v" and set_aside(replica) == []
        restart(replica)
    server.dir = volume
    expect_equal(restart(server), replica)
    server.dir = server.folder / folder
    restart(server)
    wait_for_error(replica, "keeps its data")
    point(replica, server)
    expect_equal(server, replica)
    assert contents_set_aside(replica, start_server) == {b"early": b"v", b"k": b"v"}


def test_a_replica_that_is_started_with_another_primary_copies_it(client, replica, start_server):
    send(client, ["SET", "k", "v"], ["WAIT", 1, 0])
    other = start_server()
    replica.flags = ["--replicaof", f"127.0.0.1:{other.port}"]
    expect_equal(other, restart(replica))
    assert contents_set_aside(replica, start_server) == {b"k": b"v"}


def test_each_change_of_the_role_outlasts_a_crash(server, client, replica):
    send(client, ["SET", "k", "v"], ["WAIT", 1, 0])
    promote(replica)
    assert ask(replica, "SET", "k", "promoted") == "OK"
    assert ask(restart(replica), "ROLE")[0] == b"master"
    point(server, replica)
    expect_equal(replica, restart(server))
    assert ask(replica, "FAILOVER") == "OK"
    wait_for_link(replica)
    assert ask(server, "APPEND", "k", "!") == 9
    expect_equal(restart(server), restart(replica))
    assert ask(replica, "GET", "k") == b"promoted!" and set_aside(replica) == []


def test_a_role_that_cannot_be_stored_is_an_error(server, replica):
    for each in server, replica:
        (each.dir / "CONFIG" / "obstacle").mkdir(parents=True)
    assert "without --replicaof" in ask(replica, "REPLICAOF", "NO", "ONE")
    assert ask(replica, "SET", "k", "v").startswith("READONLY")
    other = "REPLICAOF", "127.0.0.1", free_port()
    assert ask(server, *other).startswith("UNCERTAIN") and ask(server, "ROLE")[0] == b"slave"
    shutil.rmtree(server.dir / "CONFIG")
    assert ask(server, *other).startswith("OK") and ask(restart(server), "ROLE")[0] == b"slave"


@pytest.mark.parametrize("by_flag", [True, False], ids=["flag", "command"])
def test_a_replica_without_a_copy_refuses_reads(client, proxy, start_server, by_flag):
    client("SET", "k", "v")
    proxy.disconnect()
    replica = start_server(*["--replicaof", f"127.0.0.1:{proxy.port}"] * by_flag)
    if not by_flag:
        point(replica, proxy)
    for _ in range(2):
        reader = replica.connect()
        for command in [["GET", "k"], ["DBSIZE"], ["SCAN", 0], ["ASH.COUNT", ""],
                        ["ASH.INDEX", "LIST"], ["EVAL", "return redis.call('get', 'k')", 0]]:
            assert reader(*command).startswith("LOADING"), command
        assert reader("PING") == "PONG" and reader("SET", "k", "w").startswith("READONLY")
        restart(replica)
    proxy.is_open = True
    wait_for_link(replica)
    assert ask(replica, "GET", "k") == b"v"


def test_a_replica_that_is_cut_off_fails_its_backup(server, client, start_server, tmp_path):
    client("SET", "k", "v")
    flags = "--replicaof", f"127.0.0.1:{server.port}", "--backup-dir"
    replica = start_server(*flags, tmp_path / "first")
    wait_for_link(replica)
    assert ask(replica, "SAVE") == "OK"
    server.kill()
    wait_until(lambda: "may lack" in ask(replica, "SAVE"))
    assert "no copy" in ask(start_server(*flags, tmp_path / "second"), "SAVE")
    assert not list(tmp_path.glob("second/*/CURRENT"))


def test_an_empty_replica_serves_after_its_copy_or_a_promotion(server, replica, start_replica):
    server.kill()
    assert ask(restart(replica), "DBSIZE") == 0
    late = start_replica(server, waits=False)
    promote(late)
    assert ask(late, "DBSIZE") == 0


def test_becoming_a_replica_ends_what_clients_were_doing(server, client, start_server):
    popper, waiter, idler = (server.connect() for _ in range(3))
    client("SET", "k", "v")
    popper.send("BLPOP", "list", 0)
    waiter.send("WAIT", 1, 0)
    send(idler, ["ASH.BEGIN"], ["SET", "k", "w"])
    wait_until(lambda: client.info()["blocked_clients"] == "2")
    primary = start_server()
    point(server, primary)
    assert popper.read().startswith("UNBLOCKED") and waiter.read().startswith("ERR")
    expect_equal(primary, server)
    with pytest.raises(ConnectionError):
        idler("ASH.COMMIT")
    assert client("GET", "k") is None


def test_servers_that_follow_each_other_keep_no_link(server, client, replica):
    send(client, ["SET", "k", "v"], ["WAIT", 1, 0])
    point(server, replica)
    for each in server, replica:
        wait_for_error(each, "NOMASTERLINK")
    promote(replica)
    expect_equal(replica, server)
    assert copies(server) == 0


def index_state(server):
    return [index[3] for index in ask(server, "ASH.INDEX", "LIST")]


def test_a_promoted_replica_finishes_an_index_build(server, client, proxy, start_replica):
    documents = [(f"user:{n}", json.dumps({"name": f"{n:0100}"})) for n in range(12_000)]
    send(client, *[["MSET", *sum(documents[at:at + 100], ())] for at in range(0, 12_000, 100)])
    replica = start_replica(proxy)
    proxy.strike("hold", 700_000)
    assert client("ASH.INDEX", "CREATE", "name", "PREFIX", "user:", "FIELD", "name") == "OK"
    assert proxy.has_struck.wait(60)
    wait_until(lambda: index_state(replica) == [b"building"])
    proxy.disconnect()
    replica.kill()
    last = offset(replica.start())
    assert ask(replica, "ASH.COUNT", "user:", f'name = "{7:0100}"') == 1
    assert index_state(replica) == [b"building"] and offset(replica) == last < offset(server)
    promote(replica)
    ask(replica, "SET", "user:new", '{"name": "new"}')
    wait_until(lambda: index_state(replica) == [b"ready"])
    assert ask(replica, "ASH.INDEX", "CREATE", "second", "PREFIX", "x", "FIELD", "f") == "OK"
    assert ask(replica, "ASH.COUNT", "user:", 'name >= ""') == 12_001
    expect_sound(replica)


@pytest.mark.parametrize("sync_replicas", [0, 1])
@pytest.mark.parametrize("rounds", [4, pytest.param(100, marks=pytest.mark.long)])
def test_failover_under_load_loses_nothing(server, start_replica, rounds, sync_replicas):
    servers = [server, start_replica(server)]
    third = start_replica(server)
    for each in servers:
        ask(each, "CONFIG", "SET", "sync-replicas", sync_replicas)
    styles = {"plain": [["INCR", "plain"]], "multi": [["MULTI"], ["INCR", "multi"], ["EXEC"]],
              "begin": [["ASH.BEGIN"], ["INCR", "begin"], ["ASH.COMMIT"]],
              "script": [["EVAL", "return redis.call('INCR', 'script')", 0]]}
    counts = dict.fromkeys(styles, 0)

    def counter(style):
        clients = [Client(each.port) for each in servers]

        def step():
            replies = str(clients[0].pipeline(styles[style]))
            if "READONLY" in replies or "NOREPLICAS" in replies:
                clients.reverse()
            else:
                counts[style] += 1
                assert "-" not in replies and str(counts[style]) in replies, replies
        return step

    with repeating(*map(counter, styles)):
        for number in range(rounds):
            old, new = servers[number % 2], servers[1 - number % 2]
            targets = {style: count + 5 for style, count in counts.items()}
            wait_until(lambda: all(counts[style] > targets[style] for style in styles))
            assert ask(old, "FAILOVER", "TO", "127.0.0.1", new.port) == "OK"
            wait_for_link(old)
            wait_for_failover(old)
            assert ask(new, "ROLE")[0] == b"master"
    assert ask(new, "MGET", *counts) == [b"%d" % count for count in counts.values()]
    expect_equal(new, old, third)
    assert [copies(each) for each in [*servers, third]] == [0, 1, 1]


def test_a_failover_that_cannot_finish_gives_the_writes_back(server, client, replica):
    writer = server.connect()
    with paused(replica):
        client("INCR", "n")
        assert client("FAILOVER", "TIMEOUT", 100) == "OK"
        assert writer("INCR", "n") == 2
        wait_for_failover(server)
        assert client("FAILOVER") == "OK"
        writer.send("INCR", "n")
        wait_until(lambda: client.info()["blocked_clients"] == "1")
        assert client("GET", "n") == b"2"
        assert client("FAILOVER") == "ERR FAILOVER already in progress."
        assert client("REPLICAOF", "NO", "ONE").startswith("ERR")
        assert client("FAILOVER", "ABORT") == "OK"
        assert writer.read() == 3
    expect_equal(server, replica)
    assert client("FAILOVER") == "OK"
    wait_for_link(server)
    assert ask(replica, "INCR", "n") == 4
    expect_equal(replica, server)


def test_a_forced_failover_sets_the_lost_writes_aside(
        server, client, proxy, start_replica, start_server):
    replica = start_replica(proxy)
    proxy.strike("hold", 0)
    proxy.has_struck.wait(60)
    client("SET", "lost", "v")
    assert client("FAILOVER", "TO", "127.0.0.1", replica.port, "TIMEOUT", 50, "FORCE") == "OK"
    expect_equal(replica, server)
    assert contents_set_aside(server, start_server) == {b"lost": b"v"}


def test_a_server_stops_during_a_failover(server, client, replica):
    with paused(replica):
        assert client.pipeline([["SET", "k", "v"], ["FAILOVER"]]) == ["OK", "OK"]
        client.send("SET", "k", "never")
        server.process.send_signal(signal.SIGTERM)
        wait_until(lambda: "failover given up" in server.log.read_text())
    assert server.process.wait(60) == 0
    expect_equal(server.start(), replica)
    assert ask(replica, "GET", "k") == b"v"


def test_failover_is_refused_as_in_redis(pair):
    for words in ["", "ABORT", "x", "TIMEOUT 0", "TO 127.0.0.1", "TO 127.0.0.1 1", "ABORT x"]:
        pair("FAILOVER", *words.split())
    pair("REPLICAOF", "NO", "ONE")
