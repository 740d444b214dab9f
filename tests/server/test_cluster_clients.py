"""Real cluster clients, unmodified, with a password and across a failover.

ASHLAR_CLIENT_PYTHON may name another Python, to test the redis-py that it has.
"""
import csv
import json
import os
import sys

import pytest

from cluster import Cluster
from programs import CLIENTS, ROOT, bare_environment, copy_clients, run_node_script, run_program
from servers import wait_until

PASSWORD = "open sesame"


@pytest.fixture(scope="module")
def shared_cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("cluster"), shards=4)
    made.require_password(PASSWORD)
    try:
        yield made.start()
    finally:
        made.stop()


@pytest.fixture
def cluster(shared_cluster):
    """With all nodes up, also after a script has killed one."""
    for node in shared_cluster.nodes:
        if not node.is_running:
            node.start()
    shared_cluster.settle()
    return shared_cluster


def redis_cli(*arguments, stdin=""):
    return run_program("redis-cli", *arguments, stdin=stdin,
                       env=bare_environment(REDISCLI_AUTH=PASSWORD))


def failover_arguments(cluster):
    """With these a script kills a leader: see clients/support.js."""
    return [PASSWORD, json.dumps({node.port: node.process.pid for node in cluster.nodes})]


def test_nothing_is_told_without_the_password(cluster):
    client = cluster.nodes[0].connect()
    for command in (["CLUSTER", "SLOTS"], ["GET", "a"], ["GET", "b"], ["ASH.CLUSTER", "STATUS"],
                    ["SCRIPT", "LOAD", "return 1"], ["ASH.SHARD", 1]):
        assert client(*command).startswith("NOAUTH "), command


def test_every_shard_has_one_row_with_its_master(cluster):
    rows = cluster.nodes[0].call("CLUSTER", "SLOTS")
    assert [row[:2] for row in rows] == [[first, first + 4095] for first in range(0, 16384, 4096)]
    assert [len(row) for row in rows] == [3] * 4
    assert {row[2][1] for row in rows} == {node.port for node in cluster.nodes}


def test_redis_cli_follows_redirections(cluster):
    def ask(node, command):
        lines = "".join(command.format(number) + "\n" for number in range(20))
        output = redis_cli("-c", "-h", "127.0.0.1", "-p", node.port, stdin=lines)
        return [line for line in output.splitlines() if not line.startswith("-> Redirected")]

    def check():
        assert ask(cluster.nodes[0], "SET cli:{0} {0}") == ["OK"] * 20
        assert ask(cluster.nodes[1], "GET cli:{0}") == [str(number) for number in range(20)]

    cluster.tolerate_elections(check)


def test_redis_cli_reads_and_writes_after_a_failover(cluster):
    leader = cluster.leader_of("cli:failover")
    other = next(node for node in cluster.nodes if node is not leader)
    start = ["-c", "-h", "127.0.0.1", "-p", other.port]
    cluster.tolerate_elections(lambda: redis_cli(*start, "SET", "cli:failover", "kept"))
    leader.kill()
    wait_until(lambda: all(row[2][1] != leader.port for row in other.call("CLUSTER", "SLOTS")))
    assert redis_cli(*start, "GETSET", "cli:failover", "new") == "kept\n"


def test_redis_cli_checks_the_cluster(cluster):
    def check():
        report = redis_cli("--cluster", "check", f"127.0.0.1:{cluster.nodes[0].port}")
        assert "All nodes agree" in report and "All 16384 slots covered" in report

    cluster.tolerate_elections(check)


def test_redis_benchmark_loads_all_nodes(cluster):
    def check():
        output = run_program("redis-benchmark", "--cluster", "-h", "127.0.0.1", "-p",
                             cluster.nodes[0].port, "-a", PASSWORD, "-n", 60, "-c", 6, "--csv",
                             "-t", "set,get,incr,lpush,hset,mset")
        assert "Cluster has 3 master nodes" in output and "ERR" not in output
        assert len(list(csv.DictReader(output[output.index('"test"'):].splitlines()))) == 6

    cluster.tolerate_elections(check)


def test_redis_py(cluster):
    output = run_program(os.environ.get("ASHLAR_CLIENT_PYTHON", sys.executable),
                         CLIENTS / "use_redis_py_cluster.py", cluster.nodes[0].port, 2,
                         *failover_arguments(cluster))
    assert output.endswith("passed\n") and len(cluster.running()) == 2, output


def newest_protocol_by_default(script, protocols):
    return [*(pytest.param(script, older, marks=pytest.mark.long) for older in protocols[:-1]),
            (script, protocols[-1])]


@pytest.mark.parametrize("script, protocol", [
    *newest_protocol_by_default("use_ioredis_cluster.js", [2, 3]),
    *newest_protocol_by_default("use_node_redis_cluster.js", [2, 3])])
def test_node_clients(cluster, node_folder, script, protocol):
    run_node_script(node_folder, cluster.nodes[0].port, script, protocol,
                    *failover_arguments(cluster))
    assert len(cluster.running()) == 2


@pytest.fixture(params=[1, 2, 8], ids="{} shards".format)
def any_cluster(request, make_cluster):
    """Its nodes include two replicas, one, or none."""
    made = make_cluster("--memory", "256M", shards=request.param)
    made.require_password(PASSWORD)
    return made.start()


@pytest.mark.long
@pytest.mark.parametrize("overlay, script, package", [
    (None, "use_ioredis_cluster.js", "ioredis"), (None, "use_node_redis_cluster.js", "redis"),
    ("valkey", "use_ioredis_cluster.js", "iovalkey"), ("valkey", "use_glide_cluster.js", "glide")])
def test_node_clients_in_each_layout(any_cluster, node_folder, tmp_path, overlay, script, package):
    folder = copy_clients(tmp_path, overlay) if overlay else node_folder
    run_node_script(folder, any_cluster.nodes[0].port, script, 2, *failover_arguments(any_cluster),
                    package)
    assert len(any_cluster.running()) == 2


@pytest.mark.long
def test_redis_py_in_each_layout(any_cluster):
    test_redis_py(any_cluster)


@pytest.mark.long
def test_phpredis_in_each_layout(any_cluster):
    output = run_program("php", CLIENTS / "use_phpredis_cluster.php", any_cluster.nodes[0].port, 2,
                         *failover_arguments(any_cluster))
    assert output.endswith("passed\n") and len(any_cluster.running()) == 2, output


def test_the_quickstart_demo_loses_nothing(tmp_path):
    index = tmp_path / "index"
    index.write_text("".join(f"Package: {name}\nVersion: 1\nInstalled-Size: {size}\nTag: a,\n b\n\n"
                             for size, name in enumerate(["bash", "bash", *range(200)])))
    output = run_program(ROOT / "examples/cluster_demo", os.environ["ASHLAR_SERVER"], index,
                         env=bare_environment(TMPDIR=tmp_path))
    assert "201 packages" in output and ", 0 lost." in output
    assert "200 transfers were sent and 200 stored. The total was 2000 after each." in output
    assert list(tmp_path.iterdir()) == [index]
