"""Blocking commands with several connections. Most tests also run on Redis, which shows that they
expect the right thing."""
import concurrent.futures
import time

import pytest

import redis_versions
from client import NULL_ARRAY, Error, Typed, encode
from differential import STEPS
from servers import Redis, wait_until


class Scene:
    """A server, a client that never blocks, and a way to add clients that do."""

    def __init__(self, server):
        self.server = server
        self.is_redis = isinstance(server, Redis)
        self.client = server.connect()

    def __call__(self, *command):
        return self.client(*command)

    def blocked(self):
        return int(self.client.info("clients")["blocked_clients"])

    def block(self, *command, then=(), protocol=2):
        """A new client that is blocked in `command`, with the commands `then` sent after it."""
        before = self.blocked()
        waiter = self.server.connect(protocol)
        waiter.socket.sendall(b"".join(encode(*each) for each in [command, *then]))
        wait_until(lambda: self.blocked() == before + 1)
        return waiter


@pytest.fixture(params=["server", "redis_server"], ids=["ashlar", "redis"])
def scene(request):
    return Scene(request.getfixturevalue(request.param))


WAITING = [["BLPOP", "a", "b", 0.02], ["BRPOP", "a", 0.02], ["BLMPOP", 0.02, 2, "a", "b", "LEFT"],
           ["BLMOVE", "a", "b", "LEFT", "RIGHT", 0.02], ["BRPOPLPUSH", "a", "a", 0.02],
           ["XREAD", "BLOCK", 20, "STREAMS", "s", "$"]]


def test_replies_at_a_timeout_inside_multi_and_with_data(pair):
    for command in WAITING:
        pair("FLUSHALL")
        pair(*command)
        pair("MULTI")
        pair(*command)
        pair("EXEC")
        pair("RPUSH", "a", 1, 2)
        pair(*command)
        pair("SET", "b", "text")
        pair(*command)
        pair("MSET", "a", "text", "s", "text")
        pair(*command)


def test_bad_timeouts(pair):
    for timeout in ["x", "", -1, "nan"]:
        pair("BLPOP", "a", timeout)
        pair("BLMPOP", timeout, 1, "a", "LEFT")
        pair("BLMOVE", "a", "b", "LEFT", "LEFT", timeout)
        pair("XREAD", "BLOCK", timeout, "STREAMS", "a", "$")


def test_a_timeout_does_not_come_early_and_is_not_renewed_by_writes(scene):
    scene("XADD", "s", 1, "f", "v")
    started = time.monotonic()
    waiter = scene.server.connect()
    waiter.send("XREAD", "BLOCK", 300, "STREAMS", "s", f"{2**63}")
    while time.monotonic() < started + 0.25 or scene.blocked():
        assert time.monotonic() < started + 30
        scene("XADD", "s", "*", "f", "v")
    assert waiter.read() == NULL_ARRAY
    assert time.monotonic() - started >= 0.29


def test_waiters_are_served_in_order_of_arrival(scene):
    waiters = [scene.block("BLPOP", f"own{i}", "a", "a", 0) for i in range(5)]
    assert scene("RPUSH", "a", 0, 1, 2) == 3
    assert [waiter.read() for waiter in waiters[:3]] == [[b"a", b"%d" % i] for i in range(3)]
    scene("RPUSH", "a", 3, 4, 5)
    assert [waiter.read()[1] for waiter in waiters[3:]] == [b"3", b"4"]
    assert scene("LRANGE", "a", 0, -1) == [b"5"]


def test_a_waiter_is_served_before_the_next_command_of_the_pusher(scene):
    waiter = scene.block("BLMPOP", 0, 1, "a", "RIGHT", "COUNT", 2)
    assert scene.client.pipeline([["RPUSH", "a", 1, 2, 3], ["RPOP", "a"]]) == [3, b"1"]
    assert waiter.read() == [b"a", [b"3", b"2"]]


def test_a_transaction_wakes_waiters_only_with_its_result(scene):
    waiter = scene.block("BLPOP", "a", "b", 0)
    for ending in (["DEL", "a"], ["SET", "a", "text"]):
        scene.client.pipeline([["MULTI"], ["RPUSH", "a", "gone"], ending, ["EXEC"]])
        assert scene.blocked() == 1
    if scene.is_redis and redis_versions.checks_types_again_when_it_wakes_a_client():
        scene("DEL", "a")
    scene.client.pipeline([["MULTI"], ["LPUSH", "b", 1], ["LPUSH", "b", 2], ["EXEC"]])
    assert waiter.read() == [b"b", b"2"]


def test_a_script_wakes_waiters_at_its_end_and_never_waits_itself(scene):
    waiter = scene.block("BLPOP", "a", 0)
    script = "redis.call('LPUSH', 'a', 1); return redis.call('LPUSH', 'a', 2)"
    assert scene("EVAL", script, 0) == 2
    assert waiter.read() == [b"a", b"2"]
    reply = scene("EVAL", "return redis.call('XREAD', 'BLOCK', 0, 'STREAMS', 's', '$')", 0)
    if not scene.is_redis or redis_versions.allows_blocking_commands_in_scripts():
        assert reply is None
    else:
        assert "not allowed with BLOCK option from scripts" in reply


@pytest.mark.parametrize("command", [["RENAME", "b", "a"], ["COPY", "b", "a"],
                                     ["SORT", "b", "STORE", "a"], ["RPOPLPUSH", "b", "a"]])
def test_other_commands_that_create_the_list_wake_waiters(scene, command):
    scene("RPUSH", "b", 7)
    waiter = scene.block("BLPOP", "a", 0)
    scene(*command)
    assert waiter.read() == [b"a", b"7"]


def test_a_waiter_stays_in_its_database_and_outlasts_a_flush(scene):
    waiter = scene.block("BLPOP", "a", 0)
    scene.client.pipeline([["FLUSHALL"], ["SELECT", 1], ["RPUSH", "a", "x"]])
    assert scene.blocked() == 1
    assert scene("MOVE", "a", 0) == 1
    assert waiter.read() == [b"a", b"x"]


def test_blocked_moves_form_a_chain(scene):
    last = scene.block("BRPOP", "d", 0)
    movers = [scene.block("BLMOVE", source, target, "LEFT", "RIGHT", 0)
              for source, target in ["cd", "ab", "bc", "aa"]]
    scene("RPUSH", "a", "x", "y")
    assert [mover.read() for mover in movers] == [b"x", b"x", b"x", b"y"]
    assert last.read() == [b"d", b"x"]
    assert scene("KEYS", "*") == [b"a"]


def test_a_move_to_a_wrong_type_fails_and_leaves_the_element_to_the_next_waiter(scene):
    mover = scene.block("BRPOPLPUSH", "a", "b", 0)
    popper = scene.block("BLPOP", "a", 0)
    scene("SET", "b", "text")
    scene("RPUSH", "a", "x")
    reply = mover.read()
    assert isinstance(reply, Error) and reply.startswith("WRONGTYPE")
    assert popper.read() == [b"a", b"x"]


def test_a_served_move_aborts_a_watch_of_its_destination(scene):
    mover = scene.block("BRPOPLPUSH", "a", "b", 0)
    scene("WATCH", "b")
    scene("RPUSH", "a", "x")
    assert mover.read() == b"x"
    assert scene.client.pipeline([["MULTI"], ["EXEC"]])[-1] == NULL_ARRAY


@pytest.mark.parametrize("then", [[], [["LPOP", "a"]]], ids=["alone", "with_pipeline"])
def test_a_client_that_disconnects_while_blocked_takes_no_element(scene, then):
    scene.block("BLPOP", "a", 0, then=then).close()
    wait_until(lambda: scene.blocked() == 0)
    scene("RPUSH", "a", "x")
    assert scene("LRANGE", "a", 0, -1) == [b"x"]


def test_a_pipeline_waits_behind_a_blocked_command(scene):
    waiter = scene.block("BLPOP", "a", 0, then=[["SET", "k", "v"], ["BLPOP", "a", 0], ["GET", "k"]])
    waiter.send("PING")
    assert scene("EXISTS", "k") == 0
    scene("RPUSH", "a", 1)
    assert [waiter.read(), waiter.read()] == [[b"a", b"1"], "OK"]
    scene("RPUSH", "a", 2)
    assert [waiter.read() for _ in range(3)] == [[b"a", b"2"], b"v", "PONG"]


def test_replies_before_a_blocked_command_are_sent(scene):
    waiter = scene.server.connect()
    waiter.socket.sendall(encode("SET", "k", "v") + encode("GET", "k") + encode("BLPOP", "a", 0))
    assert [waiter.read(), waiter.read()] == ["OK", b"v"]


def test_every_reader_of_a_stream_gets_what_came_after_it_began_to_wait(scene):
    scene("XADD", "s", 1, "f", "old")
    command = ["XREAD", "BLOCK", 0, "STREAMS", "other", "s", "$", "$"]
    readers = [scene.block(*command), scene.block(*command, protocol=3)]
    later = scene.block("XREAD", "COUNT", 1, "BLOCK", 0, "STREAMS", "s", 3)
    scene("XDEL", "s", 1)
    scene.client.pipeline([["MULTI"], ["XADD", "s", 2, "f", 2], ["XADD", "s", 3, "f", 3], ["EXEC"]])
    news = [[b"s", [[b"2-0", [b"f", b"2"]], [b"3-0", [b"f", b"3"]]]]]
    assert [reader.read() for reader in readers] == [news, Typed("%", news)]
    assert scene.blocked() == 1
    scene("XADD", "s", 4, "f", 4)
    assert later.read() == [[b"s", [[b"4-0", [b"f", b"4"]]]]]


def test_consumers_with_short_timeouts_get_every_element_once(server, client):
    def consume(consumer):
        taken = []
        while (reply := consumer("BLPOP", "a", 0.002)) != [b"a", b"end"]:
            if reply != NULL_ARRAY:
                taken.append(int(reply[1]))
        return taken

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        results = [pool.submit(consume, server.connect()) for _ in range(4)]
        for i in range(STEPS // 3):
            client("RPUSH", "a", i)
            if i % 20 == 0:
                time.sleep(0.002)
        client("RPUSH", "a", *["end"] * 4)
        taken = [result.result() for result in results]
    assert all(part == sorted(part) for part in taken)
    assert sorted(sum(taken, [])) == list(range(STEPS // 3))
