"""ASHLAR_COMPAT=0.2 restores SCAN over all shards and the order of pipelines."""
import pytest

from servers import wait_until

KEYS = [b"user:%d" % number for number in range(40)]
READ_CLOCK = "redis.call('INCR', KEYS[1]) local t = redis.call('TIME') return t[1] * 1e6 + t[2]"


@pytest.fixture(autouse=True)
def release_0_2(monkeypatch):
    monkeypatch.setenv("ASHLAR_COMPAT", "0.2")


def scan(client):
    cursor, found = 0, []
    while cursor != b"0":
        cursor, page = client("SCAN", cursor, "COUNT", 7)
        found += page
    return sorted(found)


def test_scan_on_any_node_covers_all_shards(make_cluster):
    cluster = make_cluster(shards=3, gateway=True).start()
    client = cluster.client()
    assert all(client("SET", key, 1) == "OK" for key in KEYS)
    for node in cluster.nodes:
        assert scan(node.connect()) == scan(node.gateway()) == sorted(KEYS)


@pytest.mark.parametrize("flags, is_ordered", [([], True), (["--compat", "0.3"], False)])
def test_a_pipeline_runs_in_order_unless_a_flag_says_otherwise(make_cluster, flags, is_ordered):
    client = make_cluster(*flags, nodes=1, shards=4).start().nodes[0].connect()
    wait_until(lambda: not any(client("GET", key) for key in KEYS))
    times = client.pipeline([["EVAL", READ_CLOCK, 1, key] for key in KEYS])
    assert (times == sorted(times)) == is_ordered
