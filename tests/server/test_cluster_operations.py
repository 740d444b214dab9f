"""The runbooks of CLUSTER.md: readiness, refused steps, new addresses, zones and recovery."""
import json
import os
import shutil
import subprocess

import pytest

from admin_port import AdminPort, add_admin_ports
from programs import run_program
from remote_programs import ashlar_program
from replicas import paused
from servers import free_port, run_to_exit, wait_until

KEYS = [f"key:{number}" for number in range(30)]


def fill(cluster):
    client = cluster.client()
    for key in KEYS:
        assert client("SET", key, json.dumps({"name": key})) == "OK"


def check(cluster):
    client = cluster.client()
    assert [json.loads(client("GET", key))["name"] for key in KEYS] == KEYS
    fill(cluster)


def wipe(node):
    node.kill()
    shutil.rmtree(node.dir)


def groups_of(node):
    status = node.status_json()
    return [*status["shards"], status["meta"]]


def await_ready(port):
    port.wait()
    wait_until(lambda: port.get("/readyz").status == 200, 90)


def recover(node, *flags, fails=False):
    result = subprocess.run([node.program, "recover", "--dir", node.dir, *flags], text=True,
                            capture_output=True, timeout=120)
    assert result.returncode > 0 if fails else result.returncode == 0, result.stderr
    return result.stdout + result.stderr


@pytest.mark.parametrize("shards, count", [(2, 1), pytest.param(8, 3, marks=pytest.mark.long)])
def test_nodes_can_be_wiped_in_turn_on_the_readiness_signal(make_cluster, shards, count):
    cluster = make_cluster(shards=shards)
    ports = add_admin_ports(cluster)
    fill(cluster.start())
    for port in ports[:count]:
        wipe(port.server)
        port.server.start()
        await_ready(port)
        own = port.server.status_json()["self"]
        assert all(own in group["voters"] and len(group["voters"]) == 3
                   for group in groups_of(port.server))
    check(cluster)


@pytest.mark.parametrize("shards", [1, pytest.param(8, marks=pytest.mark.long)])
def test_a_replacement_at_a_new_address_is_ready_once_another_node_may_fail(make_cluster, shards):
    cluster = make_cluster(shards=shards).start()
    fill(cluster)
    dead = cluster.nodes[0].status_json()["self"]
    cluster.nodes[0].kill()
    port = AdminPort(free_port())
    cluster.flags += ("--admin-port", port.port)
    replacement = cluster.join()
    await_ready(port)
    assert not any(dead in group["voters"] for group in groups_of(replacement))
    cluster.nodes[1].kill()
    check(cluster)


@pytest.mark.long
def test_healthy_nodes_are_ready_while_a_shard_is_down(make_cluster):
    cluster = make_cluster(nodes=5, shards=5)
    ports = add_admin_ports(cluster)
    cluster.start()
    by_id = {port.server.status_json()["self"]: port for port in ports}
    for number in groups_of(cluster.nodes[0])[0]["voters"][:2]:
        by_id.pop(number).server.kill()
    for port in by_id.values():
        wait_until(lambda: groups_of(port.server)[0]["leader"] is None)
        await_ready(port)
    port.server.kill()
    port.server.start()
    await_ready(port)


def test_steps_that_lose_a_quorum_or_the_redundancy_need_force(make_cluster):
    cluster = make_cluster(shards=1).start()
    clients = [node.connect() for node in cluster.nodes]
    for client, node in zip(clients, cluster.nodes):
        client.send("ASH.CLUSTER", "DRAIN", node.cluster_address)
    replies = [client.read() for client in clients]
    assert sum("is drained" in reply and "FORCE" in reply for reply in replies) == 2, replies
    cluster.nodes[replies.index("OK")].kill()
    node = cluster.running()[0]
    clients = {step: node.connect() for step in ("DRAIN", "REMOVE")}
    for step, client in clients.items():
        client.send("ASH.CLUSTER", step, node.cluster_address)
    for client in clients.values():
        assert "no quorum" in client.read()
    assert "syntax" in node.call("ASH.CLUSTER", "DRAIN", node.cluster_address, "PLEASE")
    assert node.call("ASH.CLUSTER", "DRAIN", node.cluster_address, "force") == "OK"


@pytest.mark.long
@pytest.mark.parametrize("step, nodes", [("DRAIN", 3), ("REMOVE", 4)])
def test_a_step_is_refused_right_after_another_node_has_frozen(make_cluster, step, nodes):
    cluster = make_cluster(shards=1, nodes=nodes).start()
    node, frozen, *_ = sorted(cluster.nodes, key=lambda each: each.cluster_port)
    with paused(frozen):
        assert "add FORCE" in node.call("ASH.CLUSTER", step, node.cluster_address)


def test_a_node_without_replicas_learns_of_its_removal_after_a_restart(make_cluster):
    cluster = make_cluster(shards=1).start()
    node = cluster.join()
    cluster.settle()
    assert node.call("ASH.CLUSTER", "REMOVE", node.cluster_address) == "OK"
    assert node.process.wait(60) == 0
    node.set_flag("--cluster-join", f"127.0.0.1:{free_port()}")
    node.start()
    assert node.process.wait(20) == 0
    assert node.log.read_text().count("its folder can be deleted") == 2


def test_founders_with_empty_databases_form_a_cluster(make_cluster):
    cluster = make_cluster(shards=1)
    for node in cluster.nodes:
        flags, node.flags = node.flags, []
        assert node.start().connect().pipeline([["SET", "tried", 1], ["DEL", "tried"]]) == ["OK", 1]
        assert node.stop() == 0
        node.flags = flags
    # This node has crashed while it deleted its database.
    (node.dir / "CURRENT").rename(node.dir / "standalone.empty")
    fill(cluster.start())
    assert not any(path for node in cluster.nodes for path in node.dir.glob("MANIFEST-*"))


def move(node, advertises=True):
    node.kill()
    node.cluster_port = free_port()
    node.set_flag("--cluster-port", node.cluster_port)
    if advertises:
        node.set_flag("--cluster-advertise", node.cluster_address)


def check_addresses(cluster):
    cluster.settle(60)
    for node in cluster.nodes:
        assert ({each["cluster_address"] for each in node.status_json()["nodes"]}
                == {each.cluster_address for each in cluster.nodes})
    check(cluster)


def test_a_node_is_up_only_once_it_advertises_an_address_that_works(make_cluster):
    cluster = make_cluster(shards=1).start()
    fill(cluster)
    node, other, _ = cluster.nodes
    move(node, advertises=False)
    node.start()
    wait_until(lambda: any(not each["up"] and "unreachable" in each["problem"]
                           for each in other.status_json()["nodes"]))
    move(node)
    node.start()
    check_addresses(cluster)


@pytest.mark.long
@pytest.mark.parametrize("flag, advertises", [("--cluster-init", True), ("--cluster-init", False),
                                              ("--cluster-join", True), ("--cluster-join", False)])
def test_all_nodes_change_their_addresses_at_once(make_cluster, flag, advertises):
    cluster = make_cluster(shards=2).start()
    fill(cluster)
    for node in cluster.nodes:
        move(node, advertises)
    seeds = cluster.nodes if flag == "--cluster-init" else cluster.nodes[:1]
    for node in cluster.nodes:
        node.flags[node.flags.index("--cluster-init")] = flag
        node.set_flag(flag, ",".join(seed.cluster_address for seed in seeds))
        node.start()
    check_addresses(cluster)
    wipe(node)
    node.start()
    check_addresses(cluster)


@pytest.mark.long
@pytest.mark.parametrize("replicas", [3, 5])
def test_the_loss_of_any_zone_loses_no_quorum(make_cluster, replicas):
    cluster = make_cluster("--replicas", replicas, nodes=6, shards=3)
    nodes = sorted(cluster.nodes, key=lambda node: node.cluster_port)
    for node, zone in zip(nodes, "aabbcc"):
        node.set_flag("--zone", zone)
    port = add_admin_ports(cluster)[0]
    fill(cluster.start())
    metrics = port.wait().get("/metrics").text
    assert f"ashlar_cluster_replicas {replicas}\n" in metrics
    for name, value in ("survives_zone_loss", 1), ("tolerated_failures", replicas // 2):
        assert f'ashlar_cluster_shard_{name}{{shard="1"}} {value}\n' in metrics
    assert {len(group["voters"]) for group in groups_of(nodes[0])} == {replicas}
    assert nodes[0].status_json()["warnings"] == []
    for zone in nodes[:2], nodes[2:4], nodes[4:]:
        for node in zone:
            node.kill()
        check(cluster)
        for node in zone:
            node.start()
        cluster.settle()


@pytest.mark.long
def test_a_rolling_restart_sets_zones_and_replicas(make_cluster):
    cluster = make_cluster(nodes=5, shards=2).start()
    fill(cluster)
    for node, zone in zip(cluster.nodes, "aaabb"):
        assert node.stop() == 0
        node.flags += ["--zone", zone, "--replicas", "5"]
        node.start()
        cluster.settle()
        assert ("has --replicas 5" in cluster.status()) == (node is not cluster.nodes[-1])
    assert {len(group["voters"]) for group in groups_of(node)} == {5}
    assert "warning: the loss of one zone" in cluster.status()
    check(cluster)
    cluster.stop()
    node.start()
    wait_until(lambda: sorted(each["zone"] for each in node.status_json()["nodes"]) == [*"aaabb"])


@pytest.mark.long
def test_a_dead_nodes_replicas_are_rebuilt_and_it_may_return(make_cluster):
    cluster = make_cluster("--cluster-rebuild-after", 2, nodes=4, shards=4).start()
    fill(cluster)
    dead, second, watcher, _ = sorted(cluster.nodes, key=lambda node: node.cluster_port)
    dead.kill()
    wait_until(lambda: all(set(group["voters"]) == {2, 3, 4} for group in groups_of(watcher)), 90)
    second.kill()
    check(cluster)
    second.start()
    dead.start()
    cluster.settle()
    assert [node["replicas"] for node in watcher.status_json()["nodes"]] == [3] * 4
    check(cluster)


def test_one_survivor_recovers_the_cluster_and_old_nodes_stay_out(make_cluster):
    cluster = make_cluster(shards=2).start()
    survivor, *lost = cluster.nodes
    assert cluster.client()("ASH.INDEX", "CREATE", "by_name", "FIELD", "name") == "OK"
    assert "stop its server" in recover(survivor, fails=True)
    assert lost[0].stop() == 0  # so every write needs the survivor
    fill(cluster)
    survivor.kill()
    lost[1].kill()
    identity = (survivor.dir / "NODE").read_bytes()
    assert recover(survivor, "--dry-run").count("Z may be lost") == 2
    assert (survivor.dir / "NODE").read_bytes() == identity
    assert "only member of a new cluster" in recover(survivor)
    survivor.start()
    check(cluster)
    for node in lost:
        assert "was removed" in run_program(*node.command(), env=os.environ)
        shutil.rmtree(node.dir)
        node.start()
    cluster.settle()
    assert survivor.stop() == 0
    check(cluster)
    assert cluster.client()("ASH.COUNT", "", 'name = "key:1"', "PLAN", "index by_name") == 1


@pytest.mark.long
def test_recovery_combines_survivors_and_backups(make_cluster, tmp_path):
    cluster = make_cluster("--backup-dir", tmp_path / "backups", nodes=5, shards=5).start()
    fill(cluster)
    assert len(cluster.client()("ASH.CLUSTER", "BACKUP")) == 5
    for node in cluster.nodes:
        node.kill()
    first, second, *_ = sorted(cluster.nodes, key=lambda node: node.cluster_port)
    assert "no sound copy" in recover(first, "--from", second.dir, fails=True)
    restored = tmp_path / "restored"
    restored.mkdir()
    for backup in (tmp_path / "backups").iterdir():
        run_program(ashlar_program(), "restore", backup, restored / backup.name)
    report = recover(first, "--from", second.dir, "--from", restored)
    assert report.count(f"from {restored}") == 1 and "has every acknowledged write" in report
    first.start()
    check(cluster)


@pytest.mark.parametrize("flag, value, message", [
    ("--replicas", "4", "one of 3, 5"), ("--zone", "a b", "a zone's name"),
    ("--cluster-announce-host", "db:1", "--cluster-announce-port"),
    ("--cluster-announce-host", "0.0.0.0", "wildcard"), ("--replicas", "5", "--cluster-init"),
    ("recover", "--dry-run", "not the folder of a cluster's node")])
def test_bad_arguments_are_explained(tmp_path, flag, value, message):
    result = run_to_exit("--dir", tmp_path, flag, value)
    assert result.returncode > 0 and message in result.stderr
