"""A cluster's main paths: founding, failover, snapshots, growing, splitting and shrinking."""
import json
import os
import shutil
from concurrent.futures import ThreadPoolExecutor, wait

import pytest


def fill(client, name, count):
    for number in range(count):
        assert client("SET", f"{name}:{number}", number) == "OK"


def check(client, name, count):
    for number in range(count):
        assert client("GET", f"{name}:{number}") == str(number).encode()


def test_a_leader_is_replaced_and_catches_up_by_a_snapshot(make_cluster):
    cluster = make_cluster("--cluster-log-size", "16K", shards=1).start()
    client = cluster.client()
    fill(client, "before", 20)
    leader = cluster.leader_of("before:0")
    leader.kill()
    fill(client, "after", 300)
    leader.start()
    cluster.settle()
    assert "snapshot installed" in leader.log.read_text()
    check(client, "before", 20)
    check(client, "after", 300)


def test_growing_splitting_and_shrinking_keep_the_data(make_cluster):
    cluster = make_cluster(shards=4).start()
    client = cluster.client()
    fill(client, "key", 200)
    cluster.join()
    cluster.settle()
    assert client("ASH.CLUSTER", "SPLIT", 1) == 5
    cluster.settle()
    check(client, "key", 200)
    status = json.loads(cluster.nodes[0].call("ASH.CLUSTER", "STATUS", "JSON"))
    assert ({node["cluster_address"] for node in status["nodes"]}
            == {node.cluster_address for node in cluster.nodes})
    assert [[str(shard["id"]), f"{shard['first_slot']}-{shard['last_slot']}",
             ",".join(map(str, shard["voters"]))]
            for shard in status["shards"]] == [[*row[:2], row[3]] for row in cluster.shards()]

    assert client("ASH.CLUSTER", "REMOVE", cluster.nodes[0].cluster_address) == "OK"
    assert cluster.nodes[0].process.wait(120) == 0
    cluster.settle()
    check(client, "key", 200)


def test_a_founder_that_lost_its_folder_is_rebuilt(make_cluster):
    cluster = make_cluster(shards=2).start()
    client = cluster.client()
    fill(client, "key", 50)
    node = cluster.nodes[1]
    node.kill()
    shutil.rmtree(node.dir)
    node.start()
    cluster.settle()
    cluster.nodes[0].kill()
    check(client, "key", 50)


def test_a_standalone_folder_becomes_the_first_shard(make_cluster):
    cluster = make_cluster(shards=2)
    node = cluster.nodes[1]
    flags, node.flags = node.flags, []
    fill(node.start().connect(), "key", 100)
    assert node.stop() == 0
    node.flags = flags
    cluster.start()
    assert node.cluster_info()["cluster_shards"] == "2"
    check(cluster.client(), "key", 100)


def test_script_flush_does_not_free_a_script_that_another_shard_runs(make_cluster):
    """The error quotes the cached script's digest, where a sanitizer finds a use after free."""
    cluster = make_cluster(shards=4).start()
    script = "for i = 1, 1e6 do end error('at the end')"

    def run_scripts():
        client, runs = cluster.client(), 0
        while runs < 12:
            digest = client("SCRIPT", "LOAD", script).decode()
            reply = client("EVALSHA", digest, 1, f"key:{runs}")
            if not reply.startswith(("NOSCRIPT", "UNCERTAIN")):
                assert f"at the end script: {digest}" in reply
                runs += 1

    with ThreadPoolExecutor(1) as pool:
        running, client = pool.submit(run_scripts), cluster.client()
        while wait([running], timeout=0.02).not_done:
            assert client("SCRIPT", "FLUSH") == "OK"
        running.result()
    assert cluster.running() == cluster.nodes


@pytest.mark.long
@pytest.mark.skipif("ASHLAR_SANITIZED" in os.environ, reason="a sanitizer's memory is not bounded")
def test_a_node_stays_within_its_memory_with_three_times_as_much_data(make_cluster):
    setting, value_bytes, keys_per_command = 256 << 20, 500, 400
    cluster = make_cluster("--memory", setting).start()
    batches = range(3 * setting // value_bytes // keys_per_command)

    def keys(batch):
        return [f"{{{batch % 997}}}{batch}:{number}" for number in range(keys_per_command)]

    def load_and_read(part):
        client = cluster.client()
        for batch in batches[part::8]:
            pairs = [text for key in keys(batch) for text in (key, os.urandom(value_bytes))]
            # A slow host may cause an election.
            while (reply := client("MSET", *pairs)) != "OK":
                assert reply.startswith("UNCERTAIN")
        for batch in batches[part::32]:
            assert {len(value) for value in client("MGET", *keys(batch))} == {value_bytes}

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(load_and_read, range(8)))
    cluster.join()
    cluster.settle(600)
    peaks = [node.memory_bytes("VmHWM") for node in cluster.nodes]
    print("peak resident MiB:", [peak >> 20 for peak in peaks])
    assert max(peaks) <= setting * 1.15
