"""Backing up a cluster shard by shard, and founding another from the backups."""
import fcntl
import json
import os
import pathlib
import threading

from client import Error
from programs import run_program
from servers import wait_until

DEADLINE_MS = 4_000_000_000_000
WIDE = [("ASH.PREFIX", ""), ("ASH.FIND", "user:", "age > 5", "PLAN", "index by_age")]


def fields_of(flat):
    return {name.decode(): value for name, value in zip(flat[::2], flat[1::2])}


def index_names(client):
    return sorted(index[1] for index in client("ASH.INDEX", "LIST"))


def fill(client):
    for number in range(20):
        assert client("SET", f"user:{number}", json.dumps({"age": number})) == "OK"
    for number in range(4):
        items = [f"item {item} " * 5 for item in range(300)]
        pairs = [part for score, item in enumerate(items) for part in (score, item)]
        assert client("RPUSH", f"list:{number}", *items) == 300
        assert client("HSET", f"hash:{number}", *pairs) == 300
        assert client("ZADD", f"zset:{number}", *pairs) == 300
        assert client("XADD", f"stream:{number}", "1-1", "a", number) == b"1-1"
        for key in (f"user:{number}", f"hash:{number}"):
            assert client("PEXPIREAT", key, DEADLINE_MS + number) == 1
    for name in ("by_age", "spare"):
        assert client("ASH.INDEX", "CREATE", name, "PREFIX", "user:", "FIELD", "age") == "OK"


def content(client):
    reads = [*WIDE]
    for number in range(4):
        reads += [("LRANGE", f"list:{number}", 0, -1), ("HMGET", f"hash:{number}", 0, 150, 299),
                  ("ZRANGE", f"zset:{number}", 0, -1, "WITHSCORES"),
                  ("XRANGE", f"stream:{number}", "-", "+"),
                  ("PEXPIRETIME", f"user:{number}"), ("PEXPIRETIME", f"hash:{number}")]
    replies = [client(*read) for read in reads]
    assert not any(isinstance(reply, Error) for reply in replies), replies
    return replies


def test_a_cluster_is_restored_from_its_shards_backups(make_cluster):
    cluster = make_cluster(shards=2).start()
    client = cluster.client()
    fill(client)
    child = client("ASH.CLUSTER", "SPLIT", 1)
    backups = [fields_of(backup) for backup in client("ASH.CLUSTER", "BACKUP")]
    assert [(backup["shard"], backup["slots"]) for backup in backups] == [
        (1, b"0-4095"), (child, b"4096-8191"), (2, b"8192-16383")]
    expected = content(client)
    assert client("SET", "after the backup", 1) == "OK"
    cluster.stop()

    restored = make_cluster()
    for backup, node in zip(backups, [restored.nodes[1], restored.nodes[2], restored.nodes[1]]):
        source = next(each for each in cluster.nodes
                      if backup["node"].decode() == f"127.0.0.1:{each.port}")
        name = f"shard-{backup['shard']}"
        assert backup["folder"].decode() == f"{source.dir}.backups/{name}"
        node.dir.mkdir(exist_ok=True)
        run_program(os.environ["ASHLAR_PROGRAM"], "restore", backup["folder"].decode(),
                    node.dir / name)
    client = restored.start().client()
    assert content(client) == expected
    assert index_names(client) == [b"by_age", b"spare"]
    assert client("ASH.INDEX", "DROP", "spare") == "OK"
    assert client("RPUSH", "list:0", "more") == 301
    restored.nodes[1].kill()
    assert client("LLEN", "list:0") == 301
    assert index_names(client) == [b"by_age"]
    assert fields_of(client("ASH.VERIFY"))["problems"] == []


def test_save_backs_up_the_shards_that_a_node_leads(make_cluster, tmp_path):
    folder = tmp_path / "backups"
    cluster = make_cluster("--backup-dir", folder, nodes=1, shards=2).start()
    client = cluster.nodes[0].connect()
    assert client("SAVE") == "OK"
    assert sorted(path.name for path in folder.iterdir()) == ["shard-1", "shard-2"]
    assert client("BGSAVE") == "Background saving started"
    wait_until(lambda: client.info("persistence")["rdb_saves"] == "2")
    assert client("LASTSAVE") == int(client.info("persistence")["rdb_last_save_time"])
    backups = [fields_of(backup) for backup in client("ASH.CLUSTER", "BACKUP")]
    assert [(pathlib.Path(backup["folder"].decode()), backup["number"]) for backup in backups] == [
        (folder / "shard-1", 3), (folder / "shard-2", 3)]

    (folder / "shard-1").rename(folder / "moved")
    (folder / "shard-1").write_text("in the way")
    assert client("SAVE").startswith("ERR the backup failed")
    assert client("ASH.CLUSTER", "BACKUP").startswith("ERR the backup failed")
    assert client.info("persistence")["rdb_last_bgsave_status"] == "err"


def test_the_indexes_of_a_standalone_folder_are_adopted(make_cluster):
    cluster = make_cluster(nodes=1, shards=2)
    node = cluster.nodes[0]
    flags, node.flags = node.flags, []
    client = node.start().connect()
    fill(client)
    expected = content(client)
    assert node.stop() == 0
    node.flags = flags
    client = cluster.start().client()
    assert content(client) == expected
    assert index_names(client) == [b"by_age", b"spare"]
    assert "already" in client("ASH.INDEX", "CREATE", "spare", "FIELD", "x")
    assert client("ASH.INDEX", "REBUILD", "by_age") == client("ASH.INDEX", "DROP", "spare") == "OK"
    assert node.stop() == 0
    assert index_names(cluster.start().client()) == [b"by_age"]


def test_a_backup_waits_a_moment_for_the_lock_of_its_folder(make_cluster):
    cluster = make_cluster(nodes=1, shards=1).start()
    [backup] = cluster.client()("ASH.CLUSTER", "BACKUP")
    client = cluster.nodes[0].connect()
    with open(pathlib.Path(fields_of(backup)["folder"].decode()) / "LOCK", "r+b") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        assert "LOCK: locked by" in str(client("ASH.CLUSTER", "BACKUP"))
        threading.Timer(0.5, lock.close).start()
        [backup] = client("ASH.CLUSTER", "BACKUP")
    assert fields_of(backup)["number"] == 2
