"""A gateway's backlog takes no threads, runs in order, and drops the work of clients that left."""
import contextlib
import os
import socket
import time

import pytest

from admin_port import add_admin_ports
from client import encode
from cluster import Cluster
from gateways import keys_on_shards
from replicas import send
from servers import wait_until
from test_metrics import Scrape

ENDLESS = "redis.log(redis.LOG_WARNING, 'looping') while true do end"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("cluster"), "--lua-time-limit", 0, gateway=True)
    made.admin = add_admin_ports(made)[0]
    made.keys = keys_on_shards(made.start())
    yield made
    made.stop()


@pytest.fixture
def node(cluster):
    first = cluster.nodes[0]
    send(first.gateway(), ["FLUSHALL"])
    yield first
    while first.clients:
        first.clients.pop().close()


@contextlib.contextmanager
def locked(node, keys):
    script, before = node.gateway(), node.log.read_text().count("looping")
    script.send("EVAL", ENDLESS, len(keys), *keys)
    wait_until(lambda: node.log.read_text().count("looping") > before)
    try:
        yield
    finally:
        node.gateway()("SCRIPT", "KILL")
        script.read()


def metric(cluster, name):
    return Scrape(cluster.admin)(name)


def queue_up(cluster, *pipelines):
    """Sends each pipeline on a connection of its own, and waits until all are queued."""
    goal = metric(cluster, "gateway_queued_requests") + len(pipelines)
    clients = [cluster.nodes[0].gateway() for _ in pipelines]
    for client, commands in zip(clients, pipelines):
        client.socket.sendall(b"".join(encode(*command) for command in commands))
    wait_until(lambda: metric(cluster, "gateway_queued_requests") == goal)
    return clients


@pytest.mark.parametrize("holder", [0, 1], ids=["this gateway", "another gateway"])
def test_waiting_clients_take_no_threads_and_share_commits(cluster, node, holder):
    hot, held, other, *free = cluster.keys
    commits = metric(cluster, "cluster_transaction_commits_total")
    with locked(cluster.nodes[holder], [hot, held]):
        clients = queue_up(cluster, *[[["INCR", hot], ["HINCRBY", other, "n", 1]]] * 400)
        assert len(os.listdir(f"/proc/{node.process.pid}/task")) < 150
        assert node.gateway()("EXISTS", other, *free) == 0
    assert sorted((each.read(), each.read()) for each in clients) == [(n, n) for n in range(1, 401)]
    assert metric(cluster, "cluster_transaction_commits_total") - commits < 100


def test_the_units_of_a_batch_keep_their_order_sessions_and_errors(cluster, node):
    hot, held, other, large = cluster.keys[:4]
    send(node.gateway(), ["SET", large, "x" * 200_000])
    batched = metric(cluster, "gateway_batched_requests_total")
    cases = [([["MSET", hot, 5, other, "text"]], ["OK"]),
             ([["INCR", other], ["INCR", hot]], ["ERR value is not an integer or out of range", 6]),
             ([["SELECT", 1], ["INCR", hot], ["INCR", other]], ["OK", 1, 1]),
             ([["MULTI"], ["INCR", hot], ["DEL", other], ["EXEC"], ["PING"]],
              ["OK", "QUEUED", "QUEUED", [7, 1], "PONG"]),
             ([["RENAME", held, hot]], ["ERR no such key"]),
             ([["MGET", hot, other]], [[b"7", None]]),
             ([["INCR", hot], ["GETDEL", large]], [8, b"x" * 200_000])]
    with locked(node, [hot, held]):
        clients = [queue_up(cluster, commands)[0] for commands, _ in cases]
    for client, (_, replies) in zip(clients, cases):
        assert [client.read() for _ in replies] == replies
    assert metric(cluster, "gateway_batched_requests_total") - batched == 5


def test_a_duplicate_in_a_batch_fails_alone(cluster, node):
    hot, held, other = cluster.keys[:3]
    send(node.gateway(), ["ASH.INDEX", "CREATE", "n", "PREFIX", "u:", "FIELD", "n", "UNIQUE"])
    with locked(node, [hot, held]):
        clients = queue_up(cluster, *([["MSET", hot, 1, other, 1, f"u:{n}", f'{{"n": {n // 2}}}']]
                                      for n in range(6)))
    assert sorted(each.read().split()[0] for each in clients) == ["DUPLICATE"] * 3 + ["OK"] * 3
    send(node.gateway(), ["ASH.INDEX", "DROP", "n"])


@pytest.mark.parametrize("taking", ["LPOP Q", "DEL Q", "LREM Q 0 job", "SET Q text", "PEXPIRE Q 0"])
def test_a_batch_takes_nothing_that_a_blocked_client_is_owed(cluster, node, taking):
    hot, held, queue = cluster.keys[:3]
    worker = node.gateway()
    worker.send("BLPOP", queue, 10)
    time.sleep(0.2)  # until it waits on the shard
    with locked(node, [hot, held]):
        queue_up(cluster, [["INCR", hot], ["RPUSH", queue, "job"]])
        [taker] = queue_up(cluster, [["INCR", hot],
                                     [queue if word == "Q" else word for word in taking.split()]])
    assert worker.read() == [queue.encode(), b"job"] and taker.read() == 2


def test_a_queued_request_runs_under_the_present_rules(cluster, node):
    hot, held, other = cluster.keys[:3]
    admin, clients = node.gateway(), [node.gateway(), node.gateway()]
    send(admin, ["ACL", "SETUSER", "app", "on", "nopass", "~*", "+@all"])
    with locked(node, [hot, held]):
        for client, commands in zip(clients, [[["MSET", hot, 1, other, 1], ["PING"]],
                                              [["INCR", hot], ["SET", other, 2]]]):
            send(client, ["AUTH", "app", "any"])
            client.socket.sendall(b"".join(encode(*command) for command in commands))
        wait_until(lambda: metric(cluster, "gateway_queued_requests") == 2)
        send(admin, ["ACL", "SETUSER", "app", "-mset", "-set"])
    assert [str(each.read())[:6] for each in clients * 2] == ["NOPERM", "1", "PONG", "NOPERM"]
    assert admin("MGET", hot, other) == [b"1", None]


def test_a_backlog_drops_all_requests_of_closed_connections(cluster, node):
    hot, held, other, later = cluster.keys[:4]
    goal = metric(cluster, "gateway_dropped_requests_total") + 49
    with locked(node, [hot, held]):
        staying, half_closed, *leaving = queue_up(
            cluster, *[[["INCR", hot], ["INCR", other], ["PING"], ["INCR", later]]] * 50)
        queue_up(cluster, *[[["EXISTS", hot, other]]] * 16)
        half_closed.socket.shutdown(socket.SHUT_WR)
        for client in leaving:
            client.close()
        wait_until(lambda: metric(cluster, "gateway_dropped_requests_total") == goal)
    assert half_closed.read().startswith("TRYAGAIN")
    assert [staying.read() for _ in range(4)] == [1, 1, "PONG", 1]
    assert staying("MGET", hot, other, later) == [b"1"] * 3
    wait_until(lambda: metric(cluster, "gateway_queued_requests") == 0)


def test_a_write_before_a_close_runs_without_a_backlog(cluster, node):
    hot, held = cluster.keys[:2]
    client, reader = node.gateway(), node.gateway()
    client.send("MSET", hot, 1, held, 1)
    client.close()
    wait_until(lambda: reader("GET", held) == b"1")
    with locked(node, [hot, held]):
        client, _ = queue_up(cluster, [["MSET", hot, 2, held, 2]], [["MGET", hot, held]])
        client.socket.shutdown(socket.SHUT_WR)
        time.sleep(1.3)  # after which a backlog would drop it
    assert client.read() == "OK" and reader("GET", held) == b"2"


@pytest.mark.long
def test_a_request_is_refused_after_its_time_in_the_queue(cluster, node):
    hot, held = cluster.keys[:2]
    with locked(node, [hot, held]):
        assert node.gateway()("MSET", hot, 1, held, 1).startswith("TRYAGAIN")
    assert metric(cluster, "gateway_refused_requests_total") == 1
    assert node.gateway()("EXISTS", hot, held) == 0
