"""A fault that lasts delays only the clients that need what it has hit."""
import contextlib
import json
import os
import resource
import time

import pytest

from admin_port import add_admin_ports
from client import NULL_ARRAY, Error
from clocks import Clock, needs_preloading
from faulty_cluster import FaultyCluster
from gateways import (Bystander, arrange_doubt, hold_prefix_in_doubt, key_led_by, keys_on_shards,
                      lose_a_quorum, use_in_every_way)
from replicas import repeating
from hanging_calls import Hangs
from servers import run_to_exit, wait_until
from test_cluster_operations import recover
from test_metrics import Scrape

with_slow_links = pytest.mark.parametrize("delay", [0, pytest.param(0.01, marks=pytest.mark.long)])
ENDLESS = "redis.log(redis.LOG_WARNING, 'looping') while true do end"


def cut_link(cluster, first, second):
    cluster.cut([first], [second])
    cluster.cut([second], [first])


@with_slow_links
def test_all_gateways_serve_all_keys_while_one_link_is_cut(tmp_path, delay):
    cluster = FaultyCluster(tmp_path, gateway=True)
    admins = add_admin_ports(cluster)
    with cluster:
        first, second, third = cluster.nodes
        keys = keys_on_shards(cluster)
        pair = [key_led_by(cluster, each) for each in (first, second)]
        cluster.network.delay = delay
        cut_link(cluster, first, second)
        assert third.gateway()("MSET", pair[0], 1, pair[1], 1) == "OK"
        for node in cluster.nodes:
            assert node.gateway(timeout=20)("MGET", *pair) == [b"1", b"1"]
        for number, admin in enumerate(admins, 1):
            client = admin.server.gateway()
            assert [client("INCR", f"{{{key}}}n") for key in keys] == [number] * 8
            assert client("DBSIZE") == 10
            wait_until(lambda: admin.get("/readyz").status == 200 and
                       Scrape(admin)("cluster_oldest_prepared_seconds") == 0)
        cluster.heal()
        wait_until(lambda: len({row[2] for row in cluster.shards()}) == 3, 60)


def test_clients_that_wait_for_a_quorum_delay_no_others(make_cluster):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    cluster = make_cluster(nodes=5, gateway=True).start()
    down, healthy = lose_a_quorum(cluster)
    node = cluster.running()[0]
    commands = [["GET", down], ["MSET", down, 1, healthy[0], 1], ["WATCH", down], ["SCAN", 0],
                ["DBSIZE"], ["EVAL", "return redis.call('INCR', ARGV[1])", 1, healthy[0], down],
                ["ASH.INDEX", "LIST"]]
    # Either number gives each command more clients than the 64 requests that run at a time.
    count = 500 if os.environ.get("ASHLAR_SANITIZED") == "address" else 1000
    clients = [node.gateway() for _ in range(count)]
    with Bystander(node, healthy) as bystander:
        for number, client in enumerate(clients):
            client.send(*commands[number % len(commands)])
        begun = time.monotonic()
        assert {client.read().split()[0] for client in clients} == {"CLUSTERDOWN"}
        assert time.monotonic() - begun < 18
    assert bystander.longest < 2


def delete_documents_slowly(node, holder):
    """Locks "doc:" for two seconds of CPU time. The caller reads the reply."""
    holder.send("EVAL", "redis.call('ASH.DELETE', 'doc:', '{}') "
                "redis.log(redis.LOG_WARNING, 'looping') "
                "local goal = os.clock() + 2 while os.clock() < goal do end return 1", 0)
    wait_until(lambda: "looping" in node.log.read_text())


def test_a_locked_prefix_changes_no_reply_on_a_nodes_port(make_cluster):
    cluster = make_cluster("--lua-time-limit", 0, gateway=True).start()
    node = cluster.leader_of("t")
    holder, transaction = node.gateway(), node.connect()
    assert holder("ASH.INDEX", "CREATE", "n", "PREFIX", "user:", "FIELD", "n", "UNIQUE") == "OK"
    assert holder("SET", "doc:{t}", "{}") == "OK"
    scripts = [
        ["return redis.call('INCR', 'x')", 1, "t"],
        ["redis.call('GET', 't') return redis.call('INCR', 'x')", 0],
        ["return redis.call('DBSIZE')", 1, "t"],
        ["return redis.call('SELECT', 1)", 1, "t"],
        ["redis.call('SET', KEYS[1], ARGV[1]) return redis.call('SET', 'y', 1)", 1, "user:{t}"],
    ]
    clients = [node.connect() for _ in scripts]
    usual = [client("EVAL", *script, '{"n": 1}') for client, script in zip(clients, scripts)]
    assert [reply.split()[0] for reply in usual] == ["CROSSSLOT", "CROSSSLOT", "ERR", "ERR", "OK"]
    delete_documents_slowly(node, holder)
    for client, script in zip(clients, scripts):
        client.send("EVAL", *script, '{"n": 2}')
    assert transaction.pipeline([["ASH.BEGIN", "READONLY"], ["GET", "t"]]) == ["OK", None]
    assert holder.read() == 1 and holder("MGET", "doc:{t}", "x") == [None, None]
    assert [client.read() for client in clients] == usual
    assert transaction("GET", "t") is None


def test_keys_that_a_request_does_not_name_wait_for_a_locked_prefix(make_cluster):
    cluster = make_cluster("--lua-time-limit", 0, gateway=True).start()
    node = cluster.leader_of("t")
    holder, transaction = node.gateway(), node.connect()
    scripts, watchers = ([node.gateway(), node.connect()] for _ in range(2))
    assert holder("SET", "doc:{t}", "{}") == "OK"
    for client in watchers:
        assert client.pipeline([["WATCH", "doc:{t}"], ["MULTI"], ["INCR", "t"]])[-1] == "QUEUED"
    delete_documents_slowly(node, holder)
    assert transaction.pipeline([["ASH.BEGIN", "DEFERRED"], ["GET", "t"]]) == ["OK", None]
    for client in scripts:
        client.send("EVAL_RO", "return redis.call('EXISTS', ARGV[1])", 1, "t", "doc:{t}")
    for client in watchers:
        client.send("EXEC")
    assert holder.read() == 1
    assert [client.read() for client in scripts + watchers] == [0, 0, NULL_ARRAY, NULL_ARRAY]
    assert transaction("GET", "doc:{t}").startswith("TXCONFLICT")


@pytest.mark.long
def test_a_prefix_in_doubt_delays_no_other_keys(tmp_path):
    with FaultyCluster(tmp_path, nodes=5, gateway=True) as cluster:
        home, other = arrange_doubt(cluster)
        hold_prefix_in_doubt(cluster, home, other)
        node, document = cluster.leader_of(other), f"doc:{{{other}}}"
        use_in_every_way(cluster, node, other)
        assert node.gateway()("GET", document).startswith("TRYAGAIN")
        cluster.heal()
        assert node.gateway()("MGET", home, document) in (
            [b"0", b"{}"], [b"decided", b'{"state":"in doubt"}'])


@pytest.mark.long
def test_a_key_in_doubt_answers_in_time(tmp_path):
    with FaultyCluster(tmp_path, nodes=5, gateway=True) as cluster:
        home, other = arrange_doubt(cluster)
        node = cluster.leader_of(other)
        client = node.gateway()
        client.send("MSET", home, 1, other, "in doubt")
        wait_until(lambda: cluster.network.muted)
        readers, begun = [node.gateway(), node.connect()], time.monotonic()
        for reader in readers:
            reader.send("GET", other)
        assert [reader.read().split()[0] for reader in readers] == ["TRYAGAIN"] * 2
        assert isinstance(client.read(), Error) and time.monotonic() - begun < 18
        cluster.heal()
        assert client("MGET", home, other) in ([b"0", b"0"], [b"1", b"in doubt"])


@with_slow_links
def test_a_cut_that_waits_for_a_script_delays_no_other_keys(tmp_path, delay):
    with FaultyCluster(tmp_path, gateway=True) as cluster:
        node, others = cluster.nodes[0], keys_on_shards(cluster, "other")
        cluster.network.delay = delay
        script = node.gateway()
        with Bystander(node, others) as bystander:
            script.send("EVAL", ENDLESS, 2, *keys_on_shards(cluster)[:2])
            wait_until(lambda: "looping" in node.log.read_text())
            assert cluster.nodes[1].gateway()("DBSIZE") == 8
            assert isinstance(script.read(), Error)
        assert bystander.longest < 2


def test_the_queued_transactions_of_a_dead_gateway_keep_no_locks(make_cluster):
    cluster = make_cluster(gateway=True).start()
    victim, *others = cluster.nodes
    keys = [key_led_by(cluster, node) for node in others]
    victim.gateway().send("EVAL", ENDLESS, 2, *keys)
    wait_until(lambda: "looping" in victim.log.read_text())
    for number in range(30):
        victim.gateway().send("MSET", keys[0], number, keys[1], number)
    assert victim.gateway()("MGET", *keys_on_shards(cluster, "other")) == [None] * 8
    victim.kill()
    begun = time.monotonic()
    assert others[0].gateway()("DEL", *keys) == 0
    assert time.monotonic() - begun < 5


@needs_preloading
def test_known_addresses_work_while_the_name_server_is_silent(make_cluster, tmp_path):
    hangs, cluster = Hangs(tmp_path), make_cluster(gateway=True)
    names = ",".join(f"node{node.port}.test:{node.cluster_port}" for node in cluster.nodes)
    for node in cluster.nodes:
        node.set_flag("--cluster-init", names)
        node.start(env=hangs.environment)
    cluster.settle()
    pairs = [part for key in keys_on_shards(cluster) for part in (key, 1)]
    with hangs:
        for node in 2 * cluster.nodes:
            assert node.gateway(timeout=5).pipeline([["MSET", *pairs], ["DBSIZE"]]) == ["OK", 8]


@needs_preloading
@pytest.mark.parametrize("lasts", [False, pytest.param(True, marks=pytest.mark.long)])
def test_writes_go_on_while_a_backup_folder_hangs(make_cluster, tmp_path, lasts):
    hangs, cluster = Hangs(tmp_path), make_cluster(gateway=True)
    admin = add_admin_ports(cluster)[1]
    for node, name in zip(cluster.nodes, ["first", "second", "hanging"]):
        node.set_flag("--backup-dir", tmp_path / name)
        node.start(env=hangs.environment)
    cluster.settle()

    def outcome():
        return (admin.server.gateway().info("persistence")["rdb_last_bgsave_status"],
                Scrape(admin)("backup_failed"), Scrape(admin)("backups_total"))

    client = cluster.nodes[0].gateway()
    with hangs, Bystander(admin.server, keys_on_shards(cluster)) as bystander:
        client.send("ASH.CLUSTER", "BACKUP")
        if lasts:
            assert f":{cluster.nodes[2].port} does not respond" in client.read()
            assert outcome() == ("err", 1, 0)
            client.send("ASH.CLUSTER", "BACKUP")
        bystander.await_rounds(50)
    assert bystander.longest < 2
    assert len(client.read()) == 8 and outcome() == ("ok", 0, 1)


@needs_preloading
def test_the_newest_backup_is_restored_although_a_clock_is_ahead(make_cluster, tmp_path):
    cluster = make_cluster("--backup-dir", tmp_path / "backups", shards=2, gateway=True)
    ahead, *others = cluster.nodes
    for node in others:
        node.start()
    ahead.start(env=Clock(tmp_path, 3600).environment)
    for node, value in (ahead, "older"), (others[0], "newer"):
        assert node.gateway()("SET", "k", value) == "OK"
        assert len(node.gateway()("ASH.CLUSTER", "BACKUP")) == 2
    restored = make_cluster(nodes=1, gateway=True)
    assert run_to_exit("restore", "--dir", restored.nodes[0].dir, "--from",
                       tmp_path / "backups").returncode == 0
    assert restored.start().nodes[0].gateway()("GET", "k") == b"newer"


@contextlib.contextmanager
def lagging_survivor(folder):
    """Gives a cluster with two accounts, which the first two nodes lead, and one unique value."""
    with FaultyCluster(folder, gateway=True) as cluster:
        keys = [key_led_by(cluster, node) for node in cluster.nodes[:2]]
        assert cluster.nodes[0].gateway().pipeline([
            ["ASH.INDEX", "CREATE", "seat", "FIELD", "seat", "UNIQUE"],
            ["MSET", keys[0], json.dumps({"money": 100, "seat": 1}), keys[1], '{"money": 0}'],
            ["DBSIZE"]]) == ["OK", "OK", 2]
        cluster.check_replicas()
        yield cluster, keys


def transfer_and_recover(cluster, keys, order):
    """Returns the report and the balances."""
    client, survivor = cluster.nodes[0].gateway(), cluster.nodes[2]
    writes = [["SET", keys[0], '{"money": 0, "paid": true}'],
              ["SET", keys[1], json.dumps({"money": 100, "seat": 1})]][::order]
    assert client.pipeline([["MULTI"], *writes, ["EXEC"]])[-1] == ["OK", "OK"]
    reader = survivor.connect()
    wait_until(lambda: b"seat" in reader.pipeline([["READONLY"], ["GET", keys[1]]])[1])
    assert client("EXISTS", *keys) == 2
    with repeating(lambda: client("INCR", f"{{{keys[1]}}}later")):  # home forgets its decision
        wait_until(lambda: int(reader("GET", f"{{{keys[1]}}}later") or 0) > 50)
    for node in reversed(cluster.nodes):
        node.kill()
    report = recover(survivor)
    cluster.heal()
    documents = survivor.start().gateway()("MGET", *keys)
    return report, [json.loads(text)["money"] for text in documents]


@pytest.mark.parametrize("order", [1, pytest.param(-1, marks=pytest.mark.long)])
def test_a_recovery_reports_a_partial_transaction(tmp_path, order):
    with lagging_survivor(tmp_path) as (cluster, keys):
        cluster.network.muted = cluster.links(cluster.nodes[:1], cluster.nodes[2:])
        report, balances = transfer_and_recover(cluster, keys, order)
        assert balances == [100, 100]
        assert "MAY BE PARTIAL: 1." in report and f'"{keys[1]}"' in report
        wait_until(lambda: any(all(f"'{key}'".encode() in problem for key in keys)
                               for problem in cluster.nodes[2].gateway()("ASH.VERIFY")[-1]))


def test_a_recovery_completes_a_transaction_from_the_logs(tmp_path):
    with lagging_survivor(tmp_path) as (cluster, keys):
        link = cluster.links(cluster.nodes[:1], cluster.nodes[2:])
        cluster.network.mute_after(b"paid", link, seen_on=link)
        report, balances = transfer_and_recover(cluster, keys, -1)
        assert balances == [0, 100] and "PARTIAL" not in report and "from the logs: 1." in report
        assert cluster.nodes[2].gateway()("ASH.VERIFY")[-1] == []


@pytest.mark.parametrize("flags", [[], ["--cluster-shared-settings"]], ids=["default", "shared"])
def test_sentinels_announce_the_successor_of_a_dead_gateway(make_cluster, flags):
    """Jedis asks once, and then only listens."""
    cluster = make_cluster(*flags, shards=2, gateway=True).start()

    def masters():
        return [int(node.gateway()("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "app")[1])
                for node in cluster.running()]

    def next_switch(listener):
        """If another node was up earlier, a switch to `first` may be announced only now."""
        message = listener.read()[2]
        return next_switch(listener) if int(message.split()[-1]) == first else message

    by_port = {node.gateway_port: node for node in cluster.nodes}
    first = masters()[0]
    assert masters() == ([first] * 3 if flags else list(by_port))
    listeners = [node.gateway(timeout=15) for port, node in by_port.items() if port != first]
    for listener in listeners:
        listener("SUBSCRIBE", "+switch-master")
    by_port[first].kill()
    [message] = {next_switch(listener) for listener in listeners}
    name, _, old, _, new = message.split()
    assert (name, int(old)) == (b"app", first)
    assert by_port[int(new)].gateway()("MSET", "a", 1, "b", 2) == "OK"
    assert not flags or masters() == [int(new)] * 2
