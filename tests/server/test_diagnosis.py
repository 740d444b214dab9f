"""MONITOR, CLIENT PAUSE, LATENCY and MEMORY."""
import re
import time

import pytest

from replicas import repeating
from servers import UNDER_TSAN, wait_until

SPIN = "local t = os.clock() while os.clock() - t < 0.03 do end"


def monitor_of(server):
    monitor = server.connect()
    assert monitor("MONITOR") == "OK"
    return monitor


def lines_until_end(monitor, client):
    """Without their times and ports."""
    client("ECHO", "end")
    lines = []
    while not (line := monitor.read()).endswith('"end"'):
        assert abs(float(line.split()[0]) - time.time()) < 600
        lines.append(re.sub(r"^\d+\.\d{6} |(?<=127.0.0.1):\d+", "", line))
    return lines


def test_a_monitor_gets_the_lines_that_redis_sends(server, redis_server):
    def lines_of(each):
        monitor, client = monitor_of(each), each.connect()
        for command in [
                ["set", "k", bytes(range(256))], ["GET", "k"], ["INCR", "k"], ["NOTHING"], ["GET"],
                ["CONFIG", "GET", "port"], ["AUTH", "default", "secret"], ["SELECT", 2], ["MULTI"],
                ["SET", "a", ""], ["EVAL", "redis.call('incr', 'n')", 0], ["EXEC"],
                ["BLPOP", "none", 0.01], ["PUBLISH", "c", "m"],
                ["EVAL_RO", "redis.call('get', 'n') for i = 1, 2e7 do end", 0]]:
            client(*command)
        return lines_until_end(monitor, client)
    assert lines_of(server) == lines_of(redis_server)


def test_a_monitor_ends_with_reset_and_needs_all_keys(server, client):
    monitor = monitor_of(server)
    assert b"flags=O " in client("CLIENT", "LIST")
    assert monitor("RESET") == "RESET"
    client("SET", "k", "v")
    assert monitor("PING") == "PONG"
    assert client("ACL", "SETUSER", "u", "on", "nopass", "+@all", "~my:*") == "OK"
    assert monitor.pipeline([["AUTH", "u", "any"], ["MONITOR"]])[1].startswith("NOPERM")


def test_a_monitor_that_does_not_read_is_closed(server, client):
    monitor = monitor_of(server)
    client("ECHO", "x" * (9 << 20))
    line = monitor.read()
    assert line.endswith('x..."') and len(line) < (8 << 20) + 100
    wait_until(lambda: client("EXISTS", "x" * (1 << 20)) or
               client.info("stats")["evicted_clients"] == "1", 200 if UNDER_TSAN else 30)


def test_a_node_shows_its_clients_but_not_its_peers(make_cluster):
    node = make_cluster(nodes=1, shards=2).start().nodes[0]
    monitor, client = monitor_of(node), node.connect()
    assert client.pipeline([["SET", "a", 1], ["SET", "b", 2], ["DBSIZE"]]) == ["OK", "OK", 2]
    assert sorted(lines_until_end(monitor, client)) == [
        f"[0 127.0.0.1] {words}" for words in ['"DBSIZE"', '"SET" "a" "1"', '"SET" "b" "2"']]
    assert client("CLUSTER", "MYSHARDID") == client("CLUSTER", "MYID")
    assert client("CLIENT", "PAUSE", 600_000, "WRITE") == "OK"
    writer = node.connect()
    writer.send("MSET", "a", 3)
    await_blocked(client, 1)
    assert client.pipeline([["GET", "a"], ["CLIENT", "UNPAUSE"]]) == [b"1", "OK"]
    assert writer.read() == "OK"


def await_blocked(client, count):
    wait_until(lambda: client.info("clients")["blocked_clients"] == str(count))


def test_a_pause_holds_writes_until_it_is_ended(server, client):
    held = [["SET", "k", 1], ["PUBLISH", "c", "m"], ["EVAL", "return 1", 0], ["EXEC"],
            ["ASH.COMMIT"], ["SET", "gone", 1]]
    clients = [server.connect() for _ in held]
    clients[3].pipeline([["MULTI"], ["INCR", "n"]])
    clients[4].pipeline([["ASH.BEGIN"], ["SET", "t", 1]])
    assert client("CLIENT", "PAUSE", 600_000, "WRITE") == client("CLIENT", "PAUSE", 1, "WRITE")
    for each, command in zip(clients, held):
        each.send(*command)
    await_blocked(client, 6)
    clients.pop().close()
    wait_until(lambda: client.info("clients")["connected_clients"] == "6")
    assert client("DBSIZE") == client("EVAL_RO", "return 0", 0) == 0
    assert client("CLIENT", "UNPAUSE") == "OK"
    assert [each.read() for each in clients] == ["OK", 0, 1, [1], "OK"]
    assert sorted(client("KEYS", "*")) == [b"k", b"n", b"t"]


def test_a_pause_of_writes_lets_scripts_that_cannot_write_run(server, client):
    reading = "#!lua flags=no-writes\nreturn 7"
    digest, writing_digest = (client("SCRIPT", "LOAD", code) for code in (reading, "return 1"))
    client("FUNCTION", "LOAD", "#!lua name=l\nlocal function f() return 7 end "
           "redis.register_function{function_name='r', callback=f, flags={'no-writes'}} "
           "redis.register_function('w', f)")
    running = [["EVAL", reading, 0], ["EVALSHA", digest, 0], ["FCALL", "r", 0]]
    held = [["EVAL", "#!lua\nreturn 2", 0], ["EVALSHA", writing_digest, 0], ["FCALL", "w", 0],
            ["EXEC"]]
    clients = [server.connect() for _ in held]
    clients[3].pipeline([["MULTI"], running[0], held[2]])
    client = server.connect(timeout=10)
    assert client("CLIENT", "PAUSE", 600_000, "WRITE") == "OK"
    assert client.pipeline(running) == [7] * 3
    assert client.pipeline([["MULTI"], *running, ["EXEC"]])[-1] == [7] * 3
    for each, command in zip(clients, held):
        each.send(*command)
    await_blocked(client, 4)
    assert client("CLIENT", "UNPAUSE") == "OK"
    assert [each.read() for each in clients] == [2, 1, 7, [7, 7]]


def test_expired_keys_are_hidden_but_kept_during_a_pause(server, client):
    client("CONFIG", "SET", "notify-keyspace-events", "Ex")
    subscriber = server.connect()
    subscriber("SUBSCRIBE", "__keyevent@0__:expired")
    client("SADD", "s", *range(3000))
    client.pipeline([["MULTI"], ["PEXPIRE", "s", 50], ["CLIENT", "PAUSE", 600_000, "WRITE"],
                     ["EXEC"]])
    time.sleep(1.5)  # longer than the sweeper's interval
    info = client.info()
    assert client("EXISTS", "s") == 0 and subscriber("PING") == [b"pong", b""]
    assert info["expired_keys"] == info["ashlar_swept_collections"] == "0"
    assert client("CLIENT", "UNPAUSE") == "OK"
    assert subscriber.read()[2] == b"s"
    wait_until(lambda: client.info()["ashlar_swept_collections"] == "1")


def test_a_pause_of_all_commands_ends_by_itself(server, client):
    started = time.monotonic()
    assert client.pipeline([["MULTI"], ["CLIENT", "PAUSE", 300], ["INCR", "n"], ["EXEC"]])[3] == [
        "OK", 1]
    assert server.connect()("PING") == "PONG"
    assert time.monotonic() - started >= 0.3
    assert client("CLIENT", "PAUSE", 2**62) == "OK"
    assert client.pipeline([["CLIENT", "UNPAUSE"], ["CLIENT", "PAUSE", 2**62]]) == ["OK", "OK"]
    client.send("GET", "n")  # which must not keep the server from stopping


def test_nothing_commits_after_a_pause_was_confirmed(start_server):
    server = start_server("--durability", "disk")
    client, writer = server.connect(), server.connect()
    with repeating(lambda: writer("EVAL", "redis.call('incr', 'n') " + SPIN, 0)):
        for _ in range(5):
            client("CLIENT", "PAUSE", 600_000, "WRITE")
            count = client("GET", "n")
            await_blocked(client, 1)
            later = client("GET", "n")
            client("CLIENT", "UNPAUSE")
            assert later == count
            time.sleep(0.01)


def test_arguments_are_checked_as_in_redis(pair):
    for command in ["CLIENT PAUSE x", "CLIENT PAUSE -1", "CLIENT PAUSE 1 READ", "CLIENT PAUSE 0",
                    "CLIENT UNPAUSE", "LATENCY LATEST", "LATENCY HISTORY none", "LATENCY RESET",
                    "LATENCY GRAPH none", "LATENCY HISTOGRAM none get", "MEMORY PURGE",
                    "CONFIG GET latency-monitor-threshold", "CONFIG GET slave-priority"]:
        pair(*command.split())


def test_latency_events_are_recorded_above_the_threshold(client):
    client("EVAL", SPIN, 0)
    assert client("LATENCY", "LATEST") == [] and b"is off" in client("LATENCY", "DOCTOR")
    assert client("CONFIG", "SET", "latency-monitor-threshold", 10) == "OK"
    client("EVAL", SPIN, 0)
    client("CONFIG", "SET", "latency-monitor-threshold", 0)
    events = {name: rest for name, *rest in client("LATENCY", "LATEST")}
    second, newest, longest = events[b"command"]
    assert abs(second - time.time()) < 600 and 10 <= newest <= longest
    assert client("LATENCY", "HISTORY", "command")[-1] == [second, newest]
    for report in (["GRAPH", "command"], ["DOCTOR"]):
        assert b"command - high %d ms" % longest in client("LATENCY", *report)
    assert client("LATENCY", "RESET", "command", "none") == 1
    assert client("LATENCY", "HISTORY", "command") == []


def test_histograms_and_percentiles_describe_each_command(client):
    client.pipeline([["EVAL", SPIN, 0], ["CLIENT", "ID"]] + [["EVAL", "return 1", 0]] * 9)
    reply = client("LATENCY", "HISTOGRAM", "EVAL", "client")
    assert reply[::2] == [b"client|id", b"eval"]
    assert reply[3][:3] == [b"calls", 10, b"histogram_usec"]
    bounds, counts = reply[3][3][::2], reply[3][3][1::2]
    assert bounds == sorted(bounds) and bounds[-1] > 10_000 and counts[-1] == 10
    text = client.info("latencystats")["latency_percentiles_usec_eval"]
    median, high, highest = map(float, re.fullmatch(r"p50=(.*),p99=(.*),p99.9=(.*)", text).groups())
    assert median < high <= highest <= bounds[-1] + 1 and high >= bounds[-1] / 2


@pytest.mark.parametrize("keys", [0, 100])
def test_memory_statistics(client, keys):
    client.pipeline([["SET", number, "v" * 1000] for number in range(keys)])
    reply = client("MEMORY", "STATS")
    stats = dict(zip(reply[::2], reply[1::2]))
    assert stats[b"keys.count"] == keys and stats[b"ashlar.budget"] == 128 << 20
    assert keys * 1000 <= stats[b"dataset.bytes"] <= stats[b"total.allocated"]
    assert 0 < float(stats[b"peak.percentage"]) <= 100
    assert b"of 128 MiB" in client("MEMORY", "DOCTOR")


def test_the_version_is_that_of_redis_7_4(client):
    assert client("EVAL", "return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM}", 0) == [
        client.info("server")["redis_version"].encode(), 0x070400]
    assert client("CLIENT", "NO-TOUCH", "on") == "OK"
    assert client("CLIENT", "NO-TOUCH", "maybe") == "ERR syntax error"


def test_acl_log_has_the_fields_of_redis_7_2(client):
    for user in ("default", "nobody", "default"):
        client("ACL", "SETUSER", "default", "resetpass", ">right")
        assert client("AUTH", user, "wrong").startswith("WRONGPASS")
        time.sleep(0.002)
    newest, other = [dict(zip(entry[::2], entry[1::2])) for entry in client("ACL", "LOG")]
    assert (newest[b"count"], newest[b"entry-id"], other[b"entry-id"]) == (2, 0, 1)
    created, updated = newest[b"timestamp-created"], newest[b"timestamp-last-updated"]
    assert created < other[b"timestamp-created"] < updated <= time.time() * 1000


@pytest.mark.long
def test_memory_that_is_freed_between_other_blocks_returns_to_the_system(server):
    staying, leaving = server.connect(), server.connect()
    before = server.memory_bytes()
    for client in staying, leaving:
        client("MULTI")
    for _ in range(100):
        leaving.pipeline([["ECHO", bytes(50_000)]] * 10)
        staying("ECHO", bytes(50_000))
    assert server.memory_bytes() > before + 50_000_000
    leaving("DISCARD")
    wait_until(lambda: server.memory_bytes() < before + 25_000_000)
