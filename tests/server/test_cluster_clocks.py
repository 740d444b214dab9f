"""Keys expire by the clocks of the majority, and alike on every replica."""
import contextlib
import time

import pytest

from admin_port import add_admin_ports
from clocks import Clock, needs_preloading
from faulty_cluster import FaultyCluster, number_of
from servers import wait_until

pytestmark = needs_preloading
KEYS = [f"key{number}" for number in range(30)]
HOUR = 3600
LONG = pytest.mark.long


@pytest.fixture
def cluster(tmp_path):
    """Each node leads one shard and has a `clock`. KEYS expire in ten minutes."""
    with contextlib.closing(FaultyCluster(tmp_path, shards=3)) as cluster:
        for node, admin in zip(cluster.nodes, add_admin_ports(cluster)):
            node.admin, node.clock = admin, Clock(node.folder, 0)
            node.start(env=node.clock.environment)
        cluster.settle()
        client = cluster.client()
        for key in KEYS:
            assert client("SET", key, "v", "EX", 600) == "OK"
        yield cluster


def restart(node, seconds):
    node.kill()
    node.clock.shift(seconds)
    node.start(env=node.clock.environment)


def compact(node):
    wait_until(lambda: node.call("ASH.COMPACT") == "OK")


def expect_keys_intact(cluster):
    client = cluster.client()
    for key in KEYS:
        assert 400 < client("TTL", key) <= 600


def expect_expiry_on_time(cluster):
    client = cluster.client()
    for key in KEYS:
        assert client("SET", f"brief:{key}", "v", "PX", 100) == "OK"
        assert client("SET", f"dated:{key}", "v", "EXAT", int(time.time()) + 600) == "OK"
    for key in KEYS:
        wait_until(lambda: client("EXISTS", f"brief:{key}") == 0, 10)
        assert 500 < client("TTL", f"dated:{key}") <= 601


def metric(node, name):
    lines = node.admin.get("/metrics").text.splitlines()
    return next(float(line.split()[-1]) for line in lines if line.startswith(f"ashlar_{name}"))


@pytest.mark.parametrize("seconds, restarts", [
    (HOUR, False), pytest.param(HOUR, True, marks=LONG), pytest.param(-HOUR, False, marks=LONG),
    pytest.param(-HOUR, True, marks=LONG), pytest.param(5, False, marks=LONG)])
def test_a_node_with_a_wrong_clock_stops_leading_and_drops_nothing(cluster, seconds, restarts):
    node = cluster.nodes[-1]
    restart(node, seconds) if restarts else node.clock.shift(seconds)
    compact(node)
    expect_keys_intact(cluster)
    reason = f"its clock is {abs(seconds)} s {'ahead' if seconds > 0 else 'behind'}"
    wait_until(lambda: reason in cluster.status())
    wait_until(lambda: all(row[2] != str(number_of(node)) for row in cluster.shards()))
    assert reason in node.log.read_text()
    assert metric(node, "cluster_clock_wrong") == 1
    assert metric(node, "cluster_clock_offset_seconds") == pytest.approx(seconds, abs=1)
    expect_expiry_on_time(cluster)
    compact(node)

    node.clock.shift(0)
    cluster.settle()
    assert metric(node, "cluster_clock_wrong") == 0
    expect_keys_intact(cluster)
    cluster.check_replicas()


@LONG
def test_expiry_goes_on_after_a_leader_with_a_wrong_clock_dies(cluster):
    node = cluster.nodes[-1]
    node.clock.shift(HOUR)
    time.sleep(1.5)  # for its reports to reach the others, which show no sign of that
    node.kill()
    expect_expiry_on_time(cluster)
    expect_keys_intact(cluster)


@LONG
@pytest.mark.parametrize("seconds", [HOUR, -HOUR])
def test_two_survivors_with_different_clocks_go_by_the_right_one(cluster, seconds):
    cluster.nodes[2].kill()
    restart(cluster.nodes[1], seconds)
    expect_expiry_on_time(cluster)
    wait_until(lambda: "its clock is" in cluster.nodes[1].log.read_text())
    restart(cluster.nodes[0], 0)
    expect_keys_intact(cluster)
    assert "its clock is" not in cluster.nodes[0].log.read_text()


@LONG
@pytest.mark.parametrize("restarts, many", [(False, 0), (True, 0), (False, 20_000)])
def test_expired_keys_stay_away_when_all_clocks_are_set_back(cluster, restarts, many):
    client = cluster.client()
    script = "for n = 1, 100 do redis.call('SET', KEYS[1] .. n, 'v', 'EX', 600) end"
    for number in range(many // 100):
        client("EVAL", script, 1, f"{{many}}{number:0300}")
    assert client("EXISTS", f"{{many}}{0:0300}1") == min(many, 1)
    for node in cluster.nodes:
        node.clock.shift(HOUR)
    for key in KEYS:
        wait_until(lambda: client("EXISTS", key) == 0)
        assert client("SET", f"{{{key}}}lasting", "v") == "OK"
    compact(cluster.nodes[0])
    for node in cluster.nodes:
        restart(node, 0) if restarts else node.clock.shift(0)

    def has_right_time(key):
        client("SET", key, "v", "EXAT", int(time.time()) + 600)
        return client("EXISTS", key)

    wait_until(lambda: all(has_right_time(f"{{{key}}}probe") for key in KEYS))
    cluster.settle()
    assert not any(client("EXISTS", key) for key in [*KEYS, f"{{many}}{0:0300}1"])
    expect_expiry_on_time(cluster)
    cluster.check_replicas()
