"""--cluster-shared-settings, and one command line that both founds and joins."""
import shutil
import signal

import pytest

from client import Error
from cluster import Node
from programs import run_node_script
from servers import run_to_exit, wait_until

SHARED = "--cluster-shared-settings"
RULES = "on", ">secret", "~*", "+@all"


def logs_in(node, user):
    return node.gateway()("AUTH", user, "secret") == "OK"


def events_of(node):
    return node.gateway()("CONFIG", "GET", "notify-keyspace-events")[1]


def test_users_settings_and_clients_cover_the_cluster(make_cluster):
    cluster = make_cluster(SHARED, gateway=True).start()
    first, second, third = clients = [node.gateway() for node in cluster.nodes]
    for number, client in enumerate(clients):
        client.send("ACL", "SETUSER", f"user{number}", *RULES)
    assert [client.read() for client in clients] == ["OK"] * 3
    assert all(logs_in(node, f"user{number}") for node in cluster.nodes for number in range(3))
    assert third("AUTH", "user0", "secret") == "OK" and first("ACL", "DELUSER", "user0") == 1
    assert not any(logs_in(node, "user0") for node in cluster.nodes)
    with pytest.raises(ConnectionError):
        third("PING")
    own = cluster.nodes[1].gateway()
    assert own("AUTH", "user1", "secret") == "OK" and own("ACL", "DELUSER", "user1") == 1
    with pytest.raises(ConnectionError):
        own("PING")
    assert isinstance(first("ACL", "SETUSER", "bad", "nonsense"), Error)
    assert "outside MULTI" in first.pipeline([["MULTI"], ["ACL", "DELUSER", "x"], ["EXEC"]])[2][0]

    assert isinstance(first("CONFIG", "SET", "notify-keyspace-events", "?"), Error)
    starting = [cluster.nodes[0].gateway() for _ in range(40)]
    for client in starting:
        client.send("CONFIG", "SET", "notify-keyspace-events", "E$")
    assert {client.read() for client in starting} == {"OK"}
    second.pipeline([["CLIENT", "SETNAME", "worker"], ["SUBSCRIBE", "__keyevent@0__:set"]])
    for number in range(30):
        assert first("SET", number, 1) == "OK" and int(second.read()[2]) == number

    lines = first("CLIENT", "LIST").decode().splitlines()
    assert len({line.split()[0] for line in lines}) == len(lines)
    [worker] = [line.split()[0][3:] for line in lines if "name=worker" in line]
    assert first("CLIENT", "KILL", "ID", worker) == 1
    with pytest.raises(ConnectionError):
        second.read()


def test_a_gateway_changes_the_users_of_all_nodes_without_shared_settings(make_cluster, tmp_path):
    cluster = make_cluster(shards=2, gateway=True)
    files = [tmp_path / f"users{number}" for number in range(3)]
    for node, file in zip(cluster.nodes, files):
        file.write_text("user default on nopass ~* &* +@all\n")
        node.set_flag("--users-file", file)
    client = cluster.start().nodes[0].gateway()
    assert client.pipeline([["ACL", "SETUSER", "a", *RULES], ["ACL", "SAVE"]]) == ["OK", "OK"]
    assert all("user a on" in file.read_text() for file in files)
    for keys in [], [["MSET", "a", 1, "b", 2]], [["SET", "a", 1]], [["SET", "b", 1]]:
        replies = client.pipeline([["MULTI"], *keys, ["ACL", "DELUSER", "a"], ["EXEC"]])
        assert "outside MULTI" in str(replies)
    assert client("ACL", "SETUSER", "a", "off", "nonsense").startswith("ERR")
    assert all(logs_in(node, "a") for node in cluster.nodes)
    own, other = (node.gateway() for node in cluster.nodes[1:])
    assert own("AUTH", "a", "secret") == other("AUTH", "a", "secret") == "OK"
    assert own("ACL", "DELUSER", "a") == 1
    assert not any(logs_in(node, "a") for node in cluster.nodes)
    with pytest.raises(ConnectionError):
        other("PING")
    assert client("ACL", "LOAD") == "OK" and all(logs_in(node, "a") for node in cluster.nodes)
    assert cluster.nodes[2].gateway()("AUTH", "a", "secret") == "OK"
    assert client("CLIENT", "KILL", "USER", "a") == 4
    cluster.nodes[2].kill()
    assert client("ACL", "DELUSER", "a").startswith("UNCERTAIN")
    assert not logs_in(cluster.nodes[1], "a")


def test_shared_settings_outlast_crashes_and_reach_late_nodes(make_cluster, tmp_path):
    cluster = make_cluster(SHARED, "--backup-dir", tmp_path / "backups", shards=2, gateway=True)
    first, second, third = cluster.start().nodes
    client = first.gateway()
    assert client.pipeline([["ACL", "SETUSER", name, *RULES] for name in "ab"]) == ["OK"] * 2
    third.kill()
    assert client("ACL", "DELUSER", "b").startswith("UNCERTAIN the change is stored")
    assert client("CONFIG", "SET", "notify-keyspace-events", "Ex") == "OK"
    for node in first, second:
        node.kill()
    assert logs_in(second.start(), "a") and not logs_in(second, "b")  # without a quorum
    first.start().process.send_signal(signal.SIGHUP)
    third.start()
    cluster.join()
    cluster.settle()
    assert len(first.gateway()("ASH.CLUSTER", "BACKUP")) == 2
    restored = make_cluster(SHARED, gateway=True)
    assert run_to_exit("restore", "--dir", restored.nodes[0].dir, "--from",
                       tmp_path / "backups").returncode == 0
    for node in cluster.nodes + restored.start().nodes:
        wait_until(lambda: events_of(node) == b"xE")
        assert logs_in(node, "a") and not logs_in(node, "b")


def test_a_recovery_takes_the_newest_users(make_cluster):
    first, *others = make_cluster(SHARED, shards=1, gateway=True).start().nodes
    assert all(first.gateway()("ACL", "SETUSER", name, *RULES) == "OK" for name in "ab")
    assert first.stop() == 0
    assert others[0].gateway()("ACL", "DELUSER", "b").startswith("UNCERTAIN the change is stored")
    for node in others:
        node.kill()
    assert run_to_exit("recover", "--dir", first.dir, "--from", others[0].dir).returncode == 0
    assert logs_in(first.start(), "a") and not logs_in(first, "b")


@pytest.mark.long
def test_bullmq_finds_the_workers_of_all_gateways(make_cluster, node_folder):
    ports = [node.gateway_port for node in make_cluster(SHARED, gateway=True).start().nodes]
    run_node_script(node_folder, ports[0], "use_bullmq.js", 2, ports[1])


def add_with_the_same_flags(cluster):
    node = Node(cluster.folder / f"node{len(cluster.nodes) + 1}")
    node.flags = list(cluster.nodes[0].flags)
    node.set_flag("--cluster-port", node.cluster_port)
    cluster.nodes.append(node)
    return node


def test_one_command_line_founds_and_joins_but_starts_no_second_cluster(make_cluster):
    cluster = make_cluster(shards=2)
    founders = list(cluster.nodes)
    fourth = add_with_the_same_flags(cluster)
    cluster.nodes.reverse()  # it starts before the founders
    assert cluster.start().client()("SET", "k", "v") == "OK"
    assert fourth.cluster_info()["cluster_known_nodes"] == "4"

    def restart_founders_empty(reason, *flags):
        for node in founders:
            node.kill()
            shutil.rmtree(node.dir)
            node.log.unlink()
            node.flags += flags
        for node in founders:
            node.start()
        wait_until(lambda: all(reason in node.log.read_text() for node in founders), 60)
        assert not any("cluster node ready" in node.log.read_text() for node in founders)

    restart_founders_empty(fourth.cluster_address)
    fourth.kill()
    restart_founders_empty("has passed", "--cluster-init-until", "2020-01-01T00:00:00Z")


def test_the_only_founder_rejoins_with_an_empty_folder(make_cluster):
    cluster = make_cluster(nodes=1, shards=1, gateway=True).start()
    [founder] = cluster.nodes
    assert founder.gateway()("SET", "k", "v") == "OK"
    cluster.join()
    cluster.join()
    cluster.settle()
    founder.kill()
    shutil.rmtree(founder.dir)
    founder.start()
    assert wait_until(lambda: founder.gateway()("GET", "k") == b"v", 60)
    cluster.settle()
