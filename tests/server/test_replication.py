"""A primary and its replicas, as processes on loopback: what arrives, and who waits for it."""
import json
import os
import signal
import time

import pytest

from client import NULL_ARRAY, Client, Error
from replicas import (ask, copies, expect_equal, info, offset, paused, point, promote, repeating,
                      send, set_aside, wait_for_error, wait_for_link, write_mebibytes)
from servers import free_port, wait_until


def write_every_kind(client, tag):
    members = [f"member {number}" for number in range(300)]
    send(client,
         ["SET", f"{tag}:empty", ""], ["SET", b"\xff\xff" + tag.encode(), b"\x00\xff"],
         ["SET", f"{tag}:large", os.urandom(5000)], ["SET", f"{tag}:huge", os.urandom(3 << 20)],
         ["SET", f"{tag}:expires", "v", "EX", 1000], ["HSET", f"{tag}:small", "f", "v"],
         ["HSET", f"{tag}:hash", *members], ["RPUSH", f"{tag}:list", *members],
         ["SADD", f"{tag}:set", *members], ["SPOP", f"{tag}:set", 7],
         ["ZADD", f"{tag}:zset", *[part for pair in enumerate(members) for part in pair]],
         ["XADD", f"{tag}:stream", "*", "f", "v"], ["EXPIRE", f"{tag}:list", 1000],
         ["EVAL", "return redis.call('SET', KEYS[1], redis.call('TIME')[2])", 1, f"{tag}:time"],
         ["ASH.INDEX", "CREATE", tag, "PREFIX", f"{tag}:user:", "FIELD", "age"],
         *[["SET", f"{tag}:user:{age}", json.dumps({"age": age})] for age in range(50)],
         ["SELECT", 3], ["MSET", *range(1200)], ["FLUSHDB"], ["SET", tag, "v"], ["SELECT", 0])


def reads_of(tag):
    return [["MGET", *(f"{tag}:{name}" for name in ["empty", "large", "huge", "time"])],
            ["PEXPIRETIME", f"{tag}:expires"], ["PEXPIRETIME", f"{tag}:list"],
            ["HGETALL", f"{tag}:hash"], ["LRANGE", f"{tag}:list", 0, -1],
            ["SMEMBERS", f"{tag}:set"], ["ZRANGE", f"{tag}:zset", 0, -1, "WITHSCORES"],
            ["XRANGE", f"{tag}:stream", "-", "+"], ["ASH.FIND", f"{tag}:user:", "age > 45"],
            ["DBSIZE"], ["SELECT", 3], ["KEYS", "*"], ["SELECT", 0]]


def test_everything_arrives_by_copy_and_by_stream(server, client, start_replica):
    write_every_kind(client, "copied")
    replicas = [start_replica(server) for _ in range(3)]
    write_every_kind(client, "streamed")
    assert client("WAIT", 3, 0) == 3
    for replica in replicas:
        reader = replica.connect()
        for tag in "copied", "streamed":
            assert reader.pipeline(reads_of(tag)) == client.pipeline(reads_of(tag))
            assert f"index {tag}" in str(reader("ASH.EXPLAIN", f"{tag}:user:", "age = 4"))
        assert reader("ASH.INDEX", "LIST") == client("ASH.INDEX", "LIST")
        assert copies(replica) == 1 and set_aside(replica) == []
    send(client, ["ASH.INDEX", "DROP", "copied"], ["FLUSHALL"])
    expect_equal(server, *replicas)
    assert len(reader("ASH.INDEX", "LIST")) == 1 and reader("DBSIZE") == 0


def test_a_commit_may_exceed_the_limit_of_a_smaller_replica(server, client, start_replica):
    replica = start_replica(server, "--memory", "16M")
    send(client, ["MSET", *[part for key in range(60) for part in (key, os.urandom(100_000))]])
    expect_equal(server, replica)
    assert copies(replica) == 1


def test_the_last_write_arrives_without_another(client, replica):
    reader = replica.connect()
    for number in range(3):
        client("SET", "k", number)
        wait_until(lambda: reader("GET", "k") == b"%d" % number, 20)


def test_a_replica_refuses_every_way_to_write(server, client, replica):
    send(client, ["SET", "k", "v"], ["RPUSH", "list", "a"], ["WAIT", 1, 0])
    reader = replica.connect()
    for command in [["SET", "k", "w"], ["SET", "k", bytes(2 << 20)], ["DEL", "k"], ["FLUSHALL"],
                    ["GETEX", "k", "EX", 5], ["BLPOP", "list", 0], ["JSON.SET", "j", "$", "1"],
                    ["ASH.DELETE", "", "{}"], ["ASH.INDEX", "CREATE", "i", "FIELD", "f"],
                    ["EVAL", "return redis.call('DEL', 'k')", 0]]:
        assert reader(*command).startswith("READONLY"), command
    queued, executed = reader.pipeline([["MULTI"], ["DEL", "k"], ["EXEC"]])[1:]
    assert queued.startswith("READONLY") and executed.startswith("EXECABORT")
    for write in ["DEL", "k"], ["EVAL", "return redis.pcall('DEL', 'k')", 0]:
        replies = reader.pipeline([["ASH.BEGIN"], write, ["GET", "k"], ["ASH.COMMIT"]])
        assert replies[1].startswith("READONLY") and replies[2] == b"v"
        assert replies[3].startswith("TXABORTED")
    assert reader.pipeline([["ASH.BEGIN"], ["GET", "k"], ["ASH.COMMIT"]]) == ["OK", b"v", "OK"]
    assert reader("EVAL", "return redis.call('GET', 'k')", 0) == b"v"
    assert reader("WAIT", 0, 0).startswith("ERR WAIT cannot be used with replica")
    expect_equal(server, replica)


def test_clients_of_a_replica_notice_its_commits(client, replica):
    watcher, waiter, subscriber = (replica.connect() for _ in range(3))
    watcher("WATCH", "k")
    subscriber("SUBSCRIBE", "news")
    waiter.send("XREAD", "BLOCK", 0, "STREAMS", "stream", "0")
    wait_until(lambda: watcher.info()["blocked_clients"] == "1")
    send(client, ["MULTI"], ["SET", "k", "v"], ["PUBLISH", "news", "k is set"], ["EXEC"])
    assert subscriber.read() == [b"message", b"news", b"k is set"]
    assert watcher("GET", "k") == b"v"
    assert watcher.pipeline([["MULTI"], ["GET", "k"], ["EXEC"]])[2] == NULL_ARRAY
    client("XADD", "stream", "1-1", "f", "v")
    assert waiter.read() == [[b"stream", [[b"1-1", [b"f", b"v"]]]]]


def test_keys_expire_on_a_replica_without_its_primary(server, client, replica):
    send(client, ["SET", "brief", "v", "PX", 500], ["SET", "long", "v", "EX", 999], ["WAIT", 1, 0])
    server.kill()
    wait_until(lambda: ask(replica, "KEYS", "*") == [b"long"])


def test_a_copy_shows_its_progress_while_writes_go_on(server, client, proxy, start_replica):
    write_mebibytes(client, 4)
    proxy.strike("hold", 2 << 20)
    replica = start_replica(proxy, waits=False)
    wait_until(lambda: int(info(replica).get("master_sync_read_bytes", 0)) > 1 << 20)
    fields = info(replica)
    assert (fields["master_sync_in_progress"], fields["master_link_status"]) == ("1", "down")
    assert 0 < float(fields["master_sync_perc"]) < 60
    assert "state=send_bulk" in info(server)["slave0"]
    assert ask(replica, "ROLE")[3] == b"sync"
    assert ask(replica, "ASH.CHANGES").startswith("LOADING")
    assert client.pipeline([["SET", "meanwhile", "v"], ["WAIT", 1, 10]]) == ["OK", 0]
    time.sleep(2)  # the interval of the log's lines
    proxy.release()
    expect_equal(server, replica)
    log = replica.log.read_text()
    assert all(f"full copy {event}" in log for event in ["started", "in progress", "finished"])
    assert not list(server.dir.glob(".sending/*")) and not (replica.dir / ".incoming").exists()


def test_role_and_info_tell_the_lag(server, client, proxy, start_replica):
    replica = start_replica(proxy)
    send(client, ["SET", "k", "v"], ["WAIT", 1, 0])
    last = offset(server)
    assert client("ROLE") == [b"master", last, [[b"127.0.0.1", b"%d" % replica.port, b"%d" % last]]]
    assert ask(replica, "ROLE") == [b"slave", b"127.0.0.1", proxy.port, b"connected", last]
    assert ask(replica, "CONFIG", "GET", "replicaof")[1] == b"127.0.0.1 %d" % proxy.port
    assert b"replica" in ask(replica, "HELLO")
    fields = info(replica)
    assert (fields["role"], fields["lag_commits"], fields["lag_seconds"]) == ("slave", "0", "0.000")
    assert fields["master_replid"] == info(server)["master_replid"]

    def listed():
        return dict(field.split("=") for field in info(server)["slave0"].split(","))

    with paused(replica):
        for number in range(5):
            client("SET", "k", number)
        wait_until(lambda: float(listed()["lag_seconds"]) > 0.2)
        assert listed()["lag_commits"] == "5"
    wait_until(lambda: (listed()["lag_commits"], listed()["lag_seconds"]) == ("0", "0.000"))
    proxy.disconnect()
    wait_until(lambda: float(info(replica)["lag_seconds"]) > 0.2)
    wait_until(lambda: info(server)["connected_slaves"] == "0")


@pytest.mark.parametrize("signal_number", [signal.SIGKILL, signal.SIGTERM], ids=["kill", "term"])
def test_restarts_and_cuts_need_no_copy(server, replica, signal_number):
    replica.stop(signal_number)
    write_every_kind(server.connect(), "missed")
    assert ask(server, "ASH.COMPACT") == "OK"
    for _ in range(2):
        server.stop(signal_number)
        ask(server.start(), "INCR", "restarts")
    expect_equal(server, replica.start())
    for side, kind in (server, "replica"), (replica, "master"):
        resumptions = int(info(server)["sync_partial_ok"])
        assert ask(side, "CLIENT", "KILL", "TYPE", kind) == 1
        wait_until(lambda: int(info(server)["sync_partial_ok"]) > resumptions)
        ask(server, "INCR", "cuts")
        expect_equal(server, replica)
    assert copies(replica) == 1


def test_a_replica_can_have_replicas(server, client, replica, start_replica):
    write_every_kind(client, "a")
    last = start_replica(replica)
    write_every_kind(client, "b")
    expect_equal(server, replica, last)
    server.kill()
    wait_for_link(last, "down")
    promote(replica)
    ask(replica, "SET", "k", "v")
    expect_equal(replica, last)
    assert copies(last) == 1


def test_the_link_needs_the_password(start_server, start_replica, tmp_path):
    secret = tmp_path / "secret"
    secret.write_text("open sesame\n")
    primary = start_server("--password-file", secret)
    primary.password = "open sesame"
    ask(primary, "SET", "k", "v")
    late = start_replica(primary, waits=False)
    wait_for_error(late, "NOAUTH")
    ask(late, "CONFIG", "SET", "masterauth", "guess")
    wait_for_error(late, "WRONGPASS")
    assert ask(late, "DBSIZE").startswith("LOADING")
    ask(late, "CONFIG", "SET", "masterauth", primary.password)
    flagged = start_replica(primary, "--primary-password-file", secret)
    alike = start_replica(primary, "--password-file", secret, waits=False)
    alike.password = primary.password
    expect_equal(primary, late, flagged, alike)
    assert "sesame" not in late.log.read_text() + str(ask(late, "CONFIG", "GET", "*"))


def test_bad_targets_are_errors_and_lose_nothing(server, client, redis_server):
    client("SET", "k", "v")
    for words in [["127.0.0.1", 0], ["127.0.0.1", 65536], ["127.0.0.1", "x"], ["a b", 1], ["", 1]]:
        assert client("REPLICAOF", *words).startswith("ERR"), words
    assert info(server)["role"] == "master"
    for port, error in [(free_port(), "cannot connect"), (server.port, "cannot follow itself"),
                        (redis_server.port, "not an Ashlar server")]:
        assert client("REPLICAOF", "127.0.0.1", port) == "OK"
        wait_for_error(server, error)
    assert client("SLAVEOF", "127.0.0.1", port).startswith("OK Already connected")
    promote(server)
    assert client("APPEND", "k", "w") == 2


def test_wait_counts_the_replicas_that_have_the_writes(server, client, replica, start_replica):
    slow = start_replica(server)
    with paused(slow):
        assert client.pipeline([["SET", "k", "v"], ["WAIT", 1, 0], ["WAIT", 2, 50]]) == ["OK", 1, 1]
        assert ask(replica, "GET", "k") == b"v"
        assert client("WAITAOF", 1, 1, 0) == client("WAITAOF", 0, 2, 50) == [1, 1]
        assert client.pipeline([["MULTI"], ["WAIT", 2, 0], ["EXEC"]])[2] == [1]
        leaver = server.connect()
        leaver("SET", "k", "w")
        leaver.send("WAIT", 2, 0)
        wait_until(lambda: client.info()["blocked_clients"] == "1")
        leaver.close()
        wait_until(lambda: client.info()["blocked_clients"] == "0")
        client.send("WAITAOF", 1, 2, 0)
        assert ask(server, "INCR", "others go on") == 1
    assert client.read() == [1, 2]
    assert all(isinstance(client("WAITAOF", *words), Error) for words in [(2, 0, 0), (0, 0, -1)])


def test_a_replica_counts_once_although_its_old_link_lingers(server, client, proxy, start_replica):
    replica = start_replica(proxy)
    send(client, ["SET", "k", "v"], ["WAIT", 1, 0])
    # As after a power loss, the primary does not hear that the connection has ended.
    proxy.strike("hold", 0, to_primary=True)
    proxy.has_struck.wait(60)
    proxy.strike("hold", 0)
    proxy.has_struck.wait(60)
    replica.kill()
    wait_for_link(replica.start())
    assert client("WAIT", 2, 500) == 1


def test_a_durable_acknowledgement_follows_a_sync(client, replica):
    before = int(info(replica)["ashlar_log_syncs"])
    for number in range(100):
        assert client.pipeline([["SET", "k", number], ["WAITAOF", 0, 1, 0]]) == ["OK", [1, 1]]
    assert int(info(replica)["ashlar_log_syncs"]) >= before + 100


def test_a_transaction_with_a_refused_write_does_not_commit_the_others(server, client):
    operator = server.connect()
    assert client.pipeline([["ASH.BEGIN"], ["SET", "debit", 1]]) == ["OK", "OK"]
    assert operator("CONFIG", "SET", "sync-replicas", 1) == "OK"
    assert client("SET", "credit", 1).startswith("NOREPLICAS")
    assert operator("CONFIG", "SET", "sync-replicas", 0) == "OK"
    assert client("ASH.COMMIT").startswith("TXABORTED")
    assert client("EXISTS", "debit", "credit") == 0


def test_sync_replicas_holds_replies_or_refuses_writes(start_server, start_replica):
    primary = start_server("--sync-replicas", 1)
    client, subscriber = primary.connect(), primary.connect()
    assert client("SET", "k", "refused").startswith("NOREPLICAS")
    assert client("GET", "k") is None
    replica = start_replica(primary)
    assert client("SET", "k", "v") == "OK" and ask(replica, "GET", "k") == b"v"
    subscriber("SUBSCRIBE", "news")
    client("CONFIG", "SET", "sync-timeout", 100)
    with paused(replica):
        for commands in [[["SET", "k", "w"]], [["SET", "k", "w", "NX"]],
                         [["MULTI"], ["INCR", "n"], ["PUBLISH", "news", "x"], ["EXEC"]],
                         [["ASH.BEGIN"], ["INCR", "m"], ["ASH.COMMIT"]],
                         [["ASH.INDEX", "CREATE", "i", "FIELD", "f"]]]:
            assert str(client.pipeline(commands)[-1]).startswith("UNCERTAIN"), commands
        assert subscriber("PING") == [b"pong", b""]
        client("CONFIG", "SET", "sync-timeout", 60_000)
        client.send("SET", "k", "held")
        assert ask(primary, "PING") == "PONG"
    assert client.read() == "OK"
    expect_equal(primary, replica)


@pytest.mark.parametrize("rounds", [2, pytest.param(40, marks=pytest.mark.long)])
def test_promotion_loses_no_write_that_sync_replicas_acknowledged(
        start_server, start_replica, start_proxy, rounds):
    primary = start_server("--sync-replicas", 1)
    proxy = start_proxy(primary)
    replica = start_replica(proxy, "--sync-replicas", 1)
    counts = dict.fromkeys("abc", 0)

    def counter(key):
        client = Client(primary.port)

        def step():
            try:
                if isinstance(reply := client("INCR", key), int):
                    counts[key] = reply
            except ConnectionError:
                time.sleep(0.01)
        return step

    for _ in range(rounds):
        target = max(counts.values()) + 20
        with repeating(*map(counter, counts)):
            wait_until(lambda: min(counts.values()) > target)
            proxy.strike("hold", 0)
            time.sleep(0.2)
            primary.kill()
        promote(replica)
        assert all(int(ask(replica, "GET", key)) >= count for key, count in counts.items())
        primary, replica = replica, primary
        proxy = start_proxy(primary)
        replica.flags = ["--sync-replicas", "1"]
        point(replica.start(), proxy)
        expect_equal(primary, replica)
