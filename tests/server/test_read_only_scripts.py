"""EVAL_RO runs at a snapshot on a worker, beside writes and other scripts."""
import pytest

from client import Error
from servers import wait_until

# Runs until the channel "go" has a subscriber, which is no part of the snapshot.
WAITING = """
local first = redis.call('get', KEYS[1])
while redis.call('pubsub', 'numsub', 'go')[2] == 0 do end
return {first, redis.call('get', KEYS[1])}
"""


def calls_of(client, name):
    statistics = client.info("commandstats").get("cmdstat_" + name, "calls=0,")
    return int(statistics.split(",")[0][len("calls="):])


def wait_for_last_run(client):
    """Only the run without a limit on its steps gets this far."""
    wait_until(lambda: calls_of(client, "pubsub|numsub") > 100_000, 120)
    assert calls_of(client, "get") == 1


@pytest.mark.parametrize("in_exec", [False, True])
def test_writes_go_on_while_a_script_reads_its_snapshot(start_server, in_exec):
    server = start_server("--lua-time-limit", 0)
    client, reader = server.connect(), server.connect()
    client("SET", "k", "old")
    request = ["EVALSHA_RO", client("SCRIPT", "LOAD", WAITING), 1, "k"]
    if in_exec:
        reader.pipeline([["MULTI"], request])
    reader.send(*(["EXEC"] if in_exec else request))
    wait_for_last_run(client)
    assert client("SET", "k", "new") == client("SCRIPT", "FLUSH") == "OK"
    assert client("EVAL", "return server.call('get', 'k')", 0) == b"new"
    assert client("EVAL_RO", "return server == redis and redis.call('get', 'k')", 0) == b"new"
    server.connect()("SUBSCRIBE", "go")
    assert reader.read() == ([[b"old", b"old"]] if in_exec else [b"old", b"old"])


def test_a_script_sees_the_writes_before_it_in_a_pipeline(client):
    script = "for i = 1, ARGV[1] do end return redis.call('get', 'n')"
    commands = [command for loops in [0, 10**5, 2 * 10**7] * 3 for command in
                (["INCR", "n"], ["EVAL_RO", script, 0, loops],
                 ["EVAL", "return redis.call('incr', 'n')", 0], ["EVAL_RO", script, 0, loops])]
    replies = client.pipeline(commands)
    assert [int(reply) for reply in replies[1::2]] == replies[::2] == list(range(1, 19))


def test_many_scripts_share_the_memory_and_one_may_use_all_of_it(server):
    clients = [server.connect() for _ in range(24)]
    for number, client in enumerate(clients):
        client.send("EVAL_RO", "return #('x'):rep(ARGV[1])", 0, number << 19)
    assert [client.read() for client in clients] == [number << 19 for number in range(24)]
    assert "memory" in clients[0]("EVAL_RO", "return #('x'):rep(2^27)", 0)


def test_a_reading_script_can_be_killed(start_server):
    server = start_server("--lua-time-limit", 0)
    client, reader = server.connect(), server.connect()
    reader.send("EVAL_RO", WAITING, 1, "k")
    wait_for_last_run(client)
    assert client("SCRIPT", "KILL") == "OK"
    reply = reader.read()
    assert isinstance(reply, Error) and "killed" in reply
