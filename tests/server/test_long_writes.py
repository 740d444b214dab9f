"""A long ASH.UPDATE or ASH.DELETE runs beside the writer, and is still one commit."""
import contextlib
import json
import random
import time

import pytest

from client import Error
from replicas import expect_sound, repeating, send
from servers import wait_until

COUNT = 10_000
INCREMENT = ["ASH.UPDATE", "d:", "n >= 0", '{"$inc": {"n": 1}}']


def load(client, pad=""):
    text = json.dumps({"n": 0, "own": 0, "pad": pad})
    for first in range(0, COUNT, 500):
        send(client, ["MSET", *(part for at in range(first, first + 500)
                                for part in (f"d:{at}", text))])


@pytest.mark.parametrize("commands, expected, left", [
    ([INCREMENT], COUNT, 0),
    ([["ASH.DELETE", "d:", "n = 0"]], COUNT, 0),
    ([["MULTI"], INCREMENT, ["SELECT", 1], ["SET", "k", 1], ["EXEC"], ["DBSIZE"]], 1, 0),
    ([["ASH.UPDATE", "d:", "n = 1", '{"$inc": {"n": 1}}']], 0, COUNT)])
def test_it_runs_on_a_worker(server, client, commands, expected, left):
    load(client)
    assert server.connect().pipeline(commands)[-1] == expected
    info = client.info()
    assert int(info["ashlar_optimistic_runs"]) > 0 and info["ashlar_optimistic_conflicts"] == "0"
    assert client("ASH.COUNT", "d:", "n = 0") == left


def test_a_short_one_stays_in_the_writer(client):
    load(client)
    assert client(*INCREMENT, "LIMIT", 10) == 10
    assert client.info()["ashlar_optimistic_runs"] == "0"


def test_one_that_is_too_large_fails_on_the_worker(start_server):
    client = start_server("--memory", "16M").connect()
    load(client, "x" * 300)
    reply = client(*INCREMENT)
    assert isinstance(reply, Error) and str(2 << 20) in reply
    assert client.info()["ashlar_optimistic_runs"] == "2"
    assert client("ASH.COUNT", "d:", "n = 0") == COUNT


@pytest.mark.parametrize("is_cluster", [False, True])
def test_no_concurrent_write_is_lost(start_server, make_cluster, is_cluster):
    server = (make_cluster(nodes=1, shards=1, gateway=True).start().nodes[0] if is_cluster
              else start_server())
    client, rival = server.gateway() if is_cluster else server.connect(), server.connect()
    load(client)
    own, updates = [], []

    def has_conflicted_twice():
        updates.append(client(*INCREMENT))
        return int(client.info()["ashlar_optimistic_conflicts"]) >= 2

    with repeating(lambda: own.append(rival("JSON.NUMINCRBY", "d:5", ".own", 1))):
        wait_until(has_conflicted_twice, 120)
    assert own == [b"%d" % (number + 1) for number in range(len(own))]
    assert set(updates) == {COUNT} == {client("ASH.COUNT", "d:", f"n = {len(updates)}")}
    # The second run of an update has a fence.
    assert int(client.info()["ashlar_optimistic_conflicts"]) <= len(updates)


def test_reads_beyond_the_recorded_keys_are_validated_as_a_range(server, client):
    """Only the index finds these documents, and the last one is read last."""
    load(client)
    send(client, "ASH.INDEX CREATE by_n PREFIX d: FIELD n".split(),
         ["JSON.SET", "d:9999", ".pad", '"last"'])
    update = ["ASH.UPDATE", "d:", 'n = 0 and pad = "last"', '{"$inc": {"own": 1}}',
              "PLAN", "index by_n"]
    rival, replies = server.connect(), []
    with repeating(lambda: replies.append(rival("JSON.NUMINCRBY", "d:9999", ".own", 1))):
        assert client.pipeline([update] * 5) == [1] * 5
    assert json.loads(client("GET", "d:9999"))["own"] == len(replies) + 5
    assert int(client.info()["ashlar_optimistic_runs"]) >= 5


def test_a_kill_leaves_all_of_it_or_nothing(server):
    load(server.connect())
    send(server.connect(), "ASH.INDEX CREATE by_n PREFIX d: FIELD n".split())
    done = 0
    for _ in range(4):
        client, began = server.connect(), time.monotonic()
        assert client(*INCREMENT) == COUNT
        done += 1
        client.socket.settimeout(random.uniform(0.5, 1.1) * (time.monotonic() - began))
        with contextlib.suppress(TimeoutError):
            done += client(*INCREMENT) == COUNT
        server.kill()
        client = server.start().connect()
        stored = json.loads(client("GET", "d:0"))["n"]
        assert stored in (done, done + 1) and client("ASH.COUNT", "d:", f"n = {stored}") == COUNT
        done = stored
    expect_sound(server)
