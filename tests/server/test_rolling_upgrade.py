"""The procedures of docs/guides/UPGRADING.md under load, starting from the previous release.

That is built from git history, unless ASHLAR_PREVIOUS_TOOLS names a folder that has its
ashlar-server and libashlar_raft.so. Its Python package is looked for in ../bindings/python, as in a
build folder.
"""
import contextlib
import os
import pathlib
import shutil
import subprocess
import sys

import pytest

from client import Client, Error
from faulty_cluster import FaultyCluster
from gateways import hold_prefix_in_doubt, keys_on_shards
from linearizability import check
from recorded_load import Workload
from replicas import ask, copies, expect_equal, info, repeating, wait_for_link
from servers import wait_until
from test_cluster_histories import Nemesis, make_faulty_cluster
from test_gateway_histories import check_nodes, index_documents, run_history
from timed_events import TimedEvents
from transaction_load import TransactionLoad, find_anomaly
from upgrades import (BASELINE, NEWEST, check_filled, cluster_on_stored_ports, expect_refusal, fill,
                      format_of, unpack)

pytestmark = pytest.mark.long

PREVIOUS_COMMIT = "8c18b7a79eb950015892a693b4b53e4846f6b4c9"  # 0.6.0
PASSING_ERRORS = {"MOVED", "TRYAGAIN", "CLUSTERDOWN", "UNCERTAIN", "BROKEN", "CONFLICT",
                  "TXCONFLICT", "TXABORTED"}


def build_release(commit, folder):
    git = ["git", "-C", pathlib.Path(__file__).parents[2]]
    if not shutil.which("git") or subprocess.run(
            [*git, "cat-file", "-e", commit], capture_output=True).returncode != 0:
        pytest.skip(f"needs commit {commit[:7]} in git history, or its binaries")
    folder.mkdir(exist_ok=True)
    sources = subprocess.check_output([*git, "archive", commit])
    subprocess.run(["tar", "-x"], input=sources, cwd=folder, check=True)
    subprocess.run(["cmake", "--preset", "release", "-DASHLAR_EXAMPLES=OFF", "-DASHLAR_TOOLS=OFF",
                    "-DASHLAR_SERVER=ON", "-DASHLAR_PYTHON=ON", "-DASHLAR_INSTALL=OFF"],
                   cwd=folder, check=True)
    subprocess.run(["cmake", "--build", "build/release", "--parallel",
                    str(len(os.sched_getaffinity(0)))], cwd=folder, check=True)
    return folder / "build" / "release" / "tools"


@pytest.fixture(scope="module")
def new():
    return os.environ["ASHLAR_SERVER"]


@pytest.fixture(scope="module")
def old(new):
    """The build stays in the build folder for the next run."""
    tools = os.environ.get("ASHLAR_PREVIOUS_TOOLS") or build_release(
        PREVIOUS_COMMIT, pathlib.Path(new).resolve().parents[1] / f"release-{PREVIOUS_COMMIT[:7]}")
    return str(pathlib.Path(tools) / "ashlar-server")


def restart(server, program, kills=False):
    if kills:
        server.kill()
    else:
        assert server.stop() == 0
    server.program = program
    server.start()


def cluster_of(folder, *programs):
    """Its log is so short that restarted nodes also get snapshots."""
    cluster = FaultyCluster(folder, "--cluster-log-size", "16K", shards=3)
    for node, program in zip(cluster.nodes, programs):
        node.program = program
    return cluster


def ask_until_executed(node, *command):
    def attempt():
        reply = ask(node, *command)
        is_refused = isinstance(reply, Error) and reply.split()[0] in ("TRYAGAIN", "CLUSTERDOWN")
        return [] if is_refused else [reply]
    return wait_until(attempt, 60)[0]


def check_queries_and_indexes(node):
    def call(*command):
        return ask_until_executed(node, *command)

    people = [b"person:%d" % number for number in range(19)]
    assert call("ASH.PREFIX", "person:", "KEYSONLY")[1] == sorted(people)
    by_age = "ASH.FIND", "person:", "age >= 0", "SORTBY", "age", "KEYSONLY", "LIMIT", 10
    token, page = call(*by_age)
    assert page + call(*by_age, "AFTER", token)[1] == people
    assert call("ASH.GROUP", "person:", "", "SUM", "age", "AS", "sum")[1] == [b'{"sum":171}']
    assert call("ASH.DISTINCT", "person:", "age < 3", "age")[1] == [b"0", b"1", b"2"]
    assert call("ASH.INDEX", "CREATE", "via", "PREFIX", "person:", "FIELD", "via",
                "COLLATION", "de") == "OK"
    assert call("ASH.UPDATE", "person:", "age < 12", '{"via": "%d"}' % node.port) == 12
    assert call("ASH.COUNT", "person:", f'via = "{node.port}"', "PLAN", "index via") == 12
    assert call("ASH.INDEX", "DROP", "via") == "OK"
    expect_refusal(call("ASH.COUNT", "person:", "", "PLAN", "index via"), "ERR ", "via")
    cursor, keys = call("SCAN", 0, "MATCH", "person:*", "ALLSHARDS")
    while cursor != b"0":
        cursor, more = call("SCAN", cursor, "MATCH", "person:*", "ALLSHARDS")
        keys += more
    assert set(keys) == set(people)


def check_times(cluster, node):
    """A cluster sorts them as text while it has a node of 0.6.0, and never in a mixed order."""
    by_instant = [b"event:%d" % number for number in range(9)]
    for number, key in enumerate(by_instant):
        at = f"2026-05-04T{20 - number}:0{number}:00+0{8 - number}:00"
        assert cluster.client()("SET", key, '{"at": "%s"}' % at) == "OK"
    by_time = "ASH.FIND", "event:", "", "SORTBY", "at", "KEYSONLY", "LIMIT", 5
    token, page = ask_until_executed(node, *by_time)
    page += ask_until_executed(node, *by_time, "AFTER", token)[1]
    assert page in (by_instant, by_instant[::-1])


def check_scripts_and_messages(cluster, node):
    assert ask(node, "SCRIPT", "FLUSH") == "OK"
    script = ask(node, "SCRIPT", "LOAD", f"return {node.port} + redis.call('LLEN', KEYS[1])")
    assert cluster.client()("EVALSHA", script, 1, "list") == node.port + 200
    for other in cluster.others(node):
        assert ask(other, "SCRIPT", "EXISTS", script) == [1]
        with contextlib.closing(other.connect()) as subscriber:
            channel = b"%d to %d" % (node.port, other.port)
            subscriber("SUBSCRIBE", channel)
            ask(node, "PUBLISH", channel, "text")
            assert subscriber.read() == [b"message", channel, b"text"]


def check_through_each_node(cluster):
    cluster.settle()
    check_filled(cluster.client())
    for node in cluster.members():
        check_queries_and_indexes(node)
        check_scripts_and_messages(cluster, node)
        check_times(cluster, node)


def test_a_cluster_upgrades_node_by_node(tmp_path, old, new):
    with cluster_of(tmp_path, old, old, old) as cluster:
        first, second, third = cluster.nodes
        fill(cluster.client())
        with Workload(cluster, "upgrade") as workload:
            def switch(node, program, kills=False):
                restart(node, program, kills)
                check_through_each_node(cluster)
                assert workload.await_writes(60), cluster.status()

            switch(first, new)
            assert ask_until_executed(first, "ASH.CLUSTER", "SPLIT", 1) >= 4
            switch(second, new, kills=True)
            switch(third, new)
            switch(first, old, kills=True)
            switch(second, old)
            switch(first, new)
            switch(second, new)
        workload.read_all()
        print(len(workload.history), "operations")
        check(workload.history)
        assert set(workload.errors) <= PASSING_ERRORS
        cluster.check_replicas()
        assert not any("damaged" in node.log.read_text() for node in cluster.nodes)


def test_gateways_upgrade_node_by_node(tmp_path, old, new):
    cluster = FaultyCluster(tmp_path, "--backup-dir", tmp_path / "backups", gateway=True)
    first, second, third = cluster.nodes
    first.program = second.program = third.program = old
    with cluster:
        fill(cluster.client())
        with TransactionLoad(cluster, "upgrade") as load:
            for step in [(first, new), (second, new, True), (first, old), (third, new),
                         (first, new, True)]:
                restart(*step)
                check_through_each_node(cluster)
                for node in cluster.nodes:
                    check_filled(node.gateway())
                    assert len(ask_until_executed(node, "ASH.CLUSTER", "BACKUP")) == 8
                assert load.await_writes(60), cluster.status()
        load.read_all()
        print(len(load.history), "transactions")
        assert find_anomaly(load.history, tmp_path / "history.txt") == ""
        assert {error.split()[0] for error in load.errors} <= PASSING_ERRORS
        cluster.check_replicas()


def test_a_cluster_upgrades_with_indexes_on_times_in_mixed_forms(tmp_path, old, new):
    cluster = FaultyCluster(tmp_path, shards=3, gateway=True)
    first, second, third = cluster.nodes
    first.program = second.program = third.program = old
    with cluster:
        ports = [node.gateway_port for node in cluster.nodes]
        events = TimedEvents(ports)
        with repeating(events):
            for step in [(first, new), (second, new, True), (third, new), (second, old),
                         (second, new, True)]:
                restart(*step)
                cluster.settle()
                events.await_writes()
                for port in ports:
                    events.check_either_order(port)
            for port in ports:
                events.check_instants(port)
            events.check_uniqueness(ports[0])
        cluster.check_replicas()


def test_order_entry_continues_while_its_gateways_upgrade(tmp_path, monkeypatch, old, new):
    monkeypatch.syspath_prepend(pathlib.Path(new).resolve().parents[1] / "bindings/python")
    from ashlar import BusyError
    from soak_orders import OrderTerminals, load_orders
    cluster = FaultyCluster(tmp_path, shards=8, gateway=True)
    first, second, third = cluster.nodes
    first.program = second.program = third.program = old
    ports = [first.gateway_port, second.gateway_port]
    with contextlib.ExitStack() as stack:
        stack.enter_context(cluster)
        load_orders(ports)
        terminals = stack.enter_context(OrderTerminals(ports, 0))
        usual_errors = terminals.errors
        steps = (first, new), (second, new), (second, old), (third, new), (second, new)
        for node, program in steps:
            # A gateway of 0.6.0 can report its own stop as busy.
            if node.program == old and node.gateway_port in ports:
                terminals.errors = *usual_errors, BusyError
            restart(node, program)
            cluster.settle()
            terminals.errors = usual_errors
            goal = len(terminals.answered) + 100
            wait_until(lambda: len(terminals.answered) > goal
                       or any(run.done() for run in terminals.runs), 120)
        terminals.finish()


@pytest.mark.parametrize("older_nodes", [1, 2])
def test_histories_under_faults_with_gateways_of_both_releases(tmp_path, old, new, older_nodes):
    cluster = make_faulty_cluster(tmp_path, shards=4, gateway=True)
    for node in cluster.nodes[:older_nodes]:
        node.program = old
    with cluster:
        index_documents(cluster)
        for seed, fault in enumerate([*Nemesis.FAULTS, "split"]):
            run_history(cluster, 100 * older_nodes + seed, [fault])
        check_nodes(cluster)


def test_both_releases_found_join_and_exchange_snapshots(tmp_path, old, new):
    with cluster_of(tmp_path, old, new, new) as cluster:
        fill(cluster.client())
        for node in cluster.nodes[:2]:
            node.kill()
            shutil.rmtree(node.dir)
            node.start()
            wait_until(lambda: "snapshot installed" in node.log.read_text())
            check_through_each_node(cluster)
        cluster.check_replicas()
        assert [format_of(node) for node in cluster.nodes] == [NEWEST] * 3


@pytest.mark.parametrize("upgraded", [0, 1, 2])
def test_one_upgraded_node_raises_a_stored_cluster(tmp_path, old, new, upgraded):
    """In at least one case, the previous release leads the meta group."""
    unpack(f"cluster{BASELINE}", tmp_path)
    with cluster_on_stored_ports(tmp_path, gateway=True) as cluster:
        for node in cluster.nodes:
            node.program = old
        cluster.start()
        assert format_of(cluster.nodes[0]) == BASELINE
        restart(cluster.nodes[upgraded], new)
        wait_until(lambda: all(format_of(node) == NEWEST for node in cluster.nodes), 60)
        cluster.settle()
        keys = keys_on_shards(cluster)
        for node in cluster.nodes:
            check_queries_and_indexes(node)
            assert node.gateway()("MSET", keys[0], node.port, keys[1], node.port) == "OK"
            check_filled(node.gateway())
            assert ask(node, "ASH.VERIFY")[-2:] == [b"problems", []]


class Appender:
    """Each call appends a number to a list, on whichever server takes writes."""

    def __init__(self, servers):
        self.servers = servers
        self.sent = 0
        self.acknowledged = []

    def __call__(self):
        for server in self.servers:
            self.sent += 1
            with contextlib.suppress(OSError), contextlib.closing(Client(server.port)) as client:
                while not isinstance(client("RPUSH", "numbers", self.sent), Error):
                    self.acknowledged.append(self.sent)
                    self.sent += 1
                    if self.sent % 100 == 0:
                        return

    def await_writes(self):
        count = len(self.acknowledged)
        wait_until(lambda: len(self.acknowledged) > count + 200, 60)


def follow(replica, primary):
    replica.flags = ["--replicaof", f"127.0.0.1:{primary.port}"]
    assert ask(replica, "REPLICAOF", "127.0.0.1", primary.port).startswith("OK")
    wait_for_link(replica)


def fail_over(primary, successor, *others):
    assert ask(primary, "FAILOVER", "TO", "127.0.0.1", successor.port) == "OK"
    wait_until(lambda: info(primary)["master_failover_state"] == "no-failover")
    successor.flags = []
    for replica in primary, *others:
        follow(replica, successor)


def test_a_primary_and_its_replicas_upgrade_one_by_one(start_server, monkeypatch, old, new):
    monkeypatch.setenv("ASHLAR_SERVER", old)
    servers = first, second, third = [start_server() for _ in range(3)]
    fill(first.connect())
    follow(second, first)
    appender = Appender([first, second])

    def switch(replica, program, kills=False):
        restart(replica, program, kills)
        wait_for_link(replica)
        appender.await_writes()

    with repeating(appender):
        restart(third, new)
        follow(third, first)  # a full copy from the old release
        switch(second, new, kills=True)
        switch(third, old)
        fail_over(first, second, third)
        switch(first, new)
        fail_over(second, first, third)
        switch(second, old, kills=True)  # it has been a primary under the new release
        switch(second, new)
        fourth = start_server()
        follow(fourth, first)  # a full copy from the new release
        switch(third, new)
        switch(fourth, new)
    expect_equal(*servers, fourth)
    assert [copies(server) for server in (*servers, fourth)] == [0, 1, 1, 1]
    print(len(appender.acknowledged), "writes")
    for server in *servers, fourth:
        check_filled(server.connect())
        assert list(map(int, ask(server, "LRANGE", "numbers", 0, -1))) == appender.acknowledged


def test_a_stored_pair_is_raised_when_the_new_release_takes_over(tmp_path, start_server,
                                                                 monkeypatch, old, new):
    unpack(f"replica{BASELINE}", tmp_path)
    monkeypatch.setenv("ASHLAR_SERVER", old)
    first = start_server()
    monkeypatch.setenv("ASHLAR_SERVER", new)
    second = start_server("--replicaof", f"127.0.0.1:{first.port}")
    expect_equal(first, second)
    assert format_of(first) == format_of(second) == BASELINE
    fail_over(first, second)
    expect_equal(second, first)
    for server in first, second:
        assert format_of(server) == NEWEST and copies(server) == 0
        check_filled(server.connect())


def test_a_pair_upgrades_and_goes_back(start_server, monkeypatch, old, new):
    monkeypatch.setenv("ASHLAR_SERVER", old)
    servers = primary, replica = start_server(), start_server()
    fill(primary.connect())
    follow(replica, primary)
    appender = Appender(servers)
    with repeating(appender):
        for step in [new], [new, True], [old, True], [old], [new, True], [new]:
            restart(replica, *step)
            wait_for_link(replica)
            appender.await_writes()
            fail_over(primary, replica)
            primary, replica = replica, primary
            appender.await_writes()
    expect_equal(primary, replica)
    assert [copies(server) for server in servers] == [0, 1]
    print(len(appender.acknowledged), "writes")
    for server in servers:
        check_filled(server.connect())
        assert list(map(int, ask(server, "LRANGE", "numbers", 0, -1))) == appender.acknowledged


def test_a_pair_upgrades_with_indexes_on_times_in_mixed_forms(start_server, monkeypatch, old, new):
    monkeypatch.setenv("ASHLAR_SERVER", old)
    servers = primary, replica = start_server(), start_server()
    follow(replica, primary)
    events = TimedEvents([server.port for server in servers])
    with repeating(events):
        for step in [new], [new, True], [old, True], [old], [new, True], [new]:
            restart(replica, *step)
            wait_for_link(replica)
            events.await_writes()
            events.check_either_order(replica.port)
            fail_over(primary, replica)
            primary, replica = replica, primary
            events.await_writes()
            for server in servers:
                events.check_either_order(server.port)
        for server in servers:
            events.check_instants(server.port)
        events.check_uniqueness(primary.port)
    expect_equal(primary, replica)


# Prints its release, and then the number of each commit, until its input ends.
FOLDER_WORKER = """
import ashlar, itertools, select, sys

def order(transaction):
    transaction.increment("total:" + name)
    transaction.set(f"order:{name}:{number}", {"worker": name})

print(ashlar.__version__)
folder, name = sys.argv[1:]
with ashlar.connect(folder, timeout=60) as db:
    for number in itertools.count(1):
        db.transact(order)
        print(number, flush=True)
        assert db["total:" + name] == number
        if select.select([sys.stdin], [], [], 0)[0]:
            break
"""


def test_the_processes_of_a_shared_folder_upgrade_together(tmp_path, request, start_server,
                                                           old, new):
    workers = []

    def output_of(number):
        return (tmp_path / f"{number}.txt").read_text().split()

    def start_worker(program):
        package = pathlib.Path(program).parents[1] / "bindings/python"
        with (tmp_path / f"{len(workers)}.txt").open("w") as output:
            workers.append(subprocess.Popen(
                [sys.executable, "-c", FOLDER_WORKER, tmp_path / "db", str(len(workers))],
                stdin=subprocess.PIPE, stdout=output, env={**os.environ, "PYTHONPATH": package}))
        request.addfinalizer(workers[-1].kill)
        for number in range((len(workers) - 1) // 3 * 3, len(workers)):
            goal = len(output_of(number)) + 200
            wait_until(lambda: len(output_of(number)) > goal, 60)

    def stop_worker(number):
        if number % 2:
            workers[number].kill()
        workers[number].communicate(timeout=60)
        assert workers[number].returncode == (-9 if number % 2 else 0)

    # Three run at a time: all are upgraded, go back, and are upgraded again.
    for program in old, new, old, new:
        for _ in range(3):
            start_worker(program)
        for number in range(len(workers))[-3:]:
            stop_worker(number)
    assert output_of(0)[0] != output_of(3)[0]
    client = start_server("--dir", tmp_path / "db").connect()
    for number in range(len(workers)):
        total = int(client("GET", f"total:{number}"))
        assert 0 <= total - int(output_of(number)[-1]) <= number % 2
        assert client("ASH.COUNT", "order:", f'worker = "{number}"') == total
    print(client("DBSIZE"), "keys")
    assert client("ASH.VERIFY")[-2:] == [b"problems", []]


def test_the_previous_release_ends_a_transaction_with_a_prefix(tmp_path, old):
    with FaultyCluster(tmp_path, gateway=True) as cluster:
        home, other, *_ = keys_on_shards(cluster)
        cluster.network.mute_after(b"decided", cluster.links(cluster.nodes, cluster.nodes))
        hold_prefix_in_doubt(cluster, home, other)
        assert isinstance(cluster.nodes[0].gateway()("GET", f"doc:{{{other}}}"), Error)
        for node in cluster.nodes:
            node.kill()
        cluster.heal()
        for node in cluster.nodes:
            node.program = old
            node.start()
        client = cluster.nodes[0].gateway()
        wait_until(lambda: client("DBSIZE") == 2, 60)
        assert client("MGET", home, f"doc:{{{other}}}") == [b"decided", b'{"state":"in doubt"}']
