"""A cluster's main paths: founding, failover, snapshots, growing, splitting and shrinking."""
import shutil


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
