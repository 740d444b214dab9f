"""With all disks full, a cluster with default settings reads, deletes and gets its space back."""
import concurrent.futures
import contextlib
import itertools
import os
import shutil
import time

import pytest

from client import Error
from disks import frozen, mount_ext4
from faulty_cluster import FaultyCluster
from servers import wait_until

LONG = pytest.mark.long
TAGS = 32


def tag_of(number):
    """These hash tags reach each of eight shards, which consecutive numbers would not."""
    return f"{{{number % TAGS * 3}}}"


class DirectCluster(FaultyCluster):
    """Without the proxies, which are slow for so much data."""

    def _proxy(self, address):
        return address


@pytest.fixture
def make_cluster(tmp_path):
    def make(mebibytes, last_mebibytes=None, logs_on_disk=False, **options):
        cluster = DirectCluster(tmp_path, **options)
        for node in cluster.nodes:
            size = last_mebibytes if last_mebibytes and node is cluster.nodes[-1] else mebibytes
            node.dir = mount_ext4(node.folder, size, cleanup) / "db"
            if logs_on_disk:
                node.log = node.dir.with_name("log")
            command = [node.program, "--dir", node.dir, "--port", str(node.port),
                       "--admin-port", "0", *node.flags]
            node.command = command.copy
        return cleanup.enter_context(cluster)

    with contextlib.ExitStack() as cleanup:
        yield make


def used_share(cluster):
    usages = [shutil.disk_usage(node.dir) for node in cluster.running()]
    return max(usage.used / usage.total for usage in usages)


def unretained_share(cluster):
    """Without the value files that only the retained WAL needs."""
    shares = []
    for node in cluster.running():
        total, used, _ = shutil.disk_usage(node.dir)
        for path in node.dir.glob("*/.retained/*.values"):
            with contextlib.suppress(FileNotFoundError):
                about = path.stat()
                used -= about.st_size if about.st_nlink == 1 else 0
        shares.append(used / total)
    return max(shares)


def is_refused(reply):
    assert not isinstance(reply, Error) or reply.startswith("NOSPACE"), reply
    return isinstance(reply, Error)


def load(cluster, value_bytes, count=None, *options):
    """Writes `count` batches of keys, or until NOSPACE outlasts the compactions that take space
    for a moment. Returns the batches that were stored."""
    client, batches, stored_at = cluster.client(), [], time.monotonic()
    for number in itertools.islice(itertools.count(), count):
        keys = [f"{tag_of(number)}{number}:{n}" for n in range(1 + 200_000 // value_bytes)]
        pairs = itertools.chain(*((key, os.urandom(value_bytes)) for key in keys))
        if not is_refused(client("SET" if options else "MSET", *pairs, *options, seconds=20)):
            batches.append(keys)
            stored_at = time.monotonic()
            continue
        assert client("EXISTS", *keys) == 0
        if time.monotonic() - stored_at > 1.5:
            break
        time.sleep(0.1)
    print(f"{len(batches) * len(keys) * value_bytes >> 20} MiB stored, "
          f"{used_share(cluster):.0%} in use")
    return batches


def fill_from_outside(node):
    """Takes the space that is free now."""
    with (node.dir.parent / "filler").open("ab", 0) as file, contextlib.suppress(OSError):
        status = os.statvfs(node.dir)
        os.posix_fallocate(file.fileno(), file.tell(), status.f_bfree * status.f_frsize)


def expect_reads_and_deletions(cluster, batches, value_bytes):
    client = cluster.client()
    for keys in batches[:TAGS]:
        key = keys.pop()
        assert len(client("GET", key, seconds=20)) == value_bytes
        assert client("DEL", key) == 1
        assert client("EXISTS", key) == 0


def expect_space_back(cluster, share, measure=used_share):
    client, start = cluster.client(), time.monotonic()
    wait_until(lambda: measure(cluster) < share, 90)
    for tag in range(TAGS):
        wait_until(lambda: not is_refused(client("SET", f"{tag_of(tag)}new", "v")), 60)
    print(f"{used_share(cluster):.0%} in use after {time.monotonic() - start:.1f} s")
    cluster.settle()
    cluster.check_replicas()


@pytest.mark.parametrize("mebibytes, shards, value_bytes", [
    (32, 2, 4000), pytest.param(64, None, 900, marks=LONG),
    pytest.param(512, None, 4000, marks=LONG), pytest.param(64, None, 2 << 20, marks=LONG)])
def test_flushall_ends_full_disks(make_cluster, mebibytes, shards, value_bytes):
    cluster = make_cluster(mebibytes, shards=shards)
    batches = load(cluster, value_bytes)
    assert sum(map(len, batches)) * value_bytes > (mebibytes << 20) / 4
    expect_reads_and_deletions(cluster, batches, value_bytes)
    assert cluster.command("FLUSHALL") == "OK"
    # Huge values are refused before the disk counts as full, so the retained WAL may stay.
    expect_space_back(cluster, 0.5, used_share if value_bytes < 1 << 20 else unretained_share)


@LONG
@pytest.mark.parametrize("from_outside", [False, True])
def test_deletions_end_full_disks_after_elections_and_restarts(make_cluster, from_outside):
    cluster = make_cluster(48)
    batches = load(cluster, 2000, 60 if from_outside else None)
    if from_outside:
        for node in cluster.nodes:
            fill_from_outside(node)
        wait_until(lambda: is_refused(cluster.client()("SET", "key", "v")))
    cluster.nodes[0].kill()
    expect_reads_and_deletions(cluster, batches, 2000)
    cluster.nodes[1].kill()
    assert cluster.nodes[2].stop() == 0
    for node in cluster.nodes:
        if from_outside:
            fill_from_outside(node)
        node.start()
    expect_reads_and_deletions(cluster, batches, 2000)
    client = cluster.client()
    for keys in batches:
        assert client("DEL", *keys[5:]) == len(keys) - 5
    expect_space_back(cluster, 0.95 if from_outside else 0.6)
    assert all(client("EXISTS", *keys) == 5 for keys in batches)


@LONG
def test_expiry_ends_full_disks_although_nobody_writes(make_cluster):
    cluster = make_cluster(48)
    load(cluster, 300_000, 300, "EX", 20)
    expect_space_back(cluster, 0.5)


@LONG
def test_a_value_that_does_not_fit_is_refused(make_cluster):
    client = make_cluster(48, shards=1).client()
    assert is_refused(client("SET", "large", os.urandom(40 << 20), seconds=20))
    assert client("SET", "small", "v") == "OK"


@LONG
@pytest.mark.parametrize("from_outside, kept_keys", [(False, 0), (False, 3), (True, 0)])
def test_deletions_reach_the_only_node_with_a_full_disk(make_cluster, from_outside, kept_keys):
    cluster = make_cluster(1024, last_mebibytes=96)
    if from_outside:
        load(cluster, 4000, 150)
        fill_from_outside(cluster.nodes[-1])
    batches, client = load(cluster, 4000, 700), cluster.client()
    assert len(batches) == 700
    wait_until(lambda: "no space left" in cluster.status())
    if kept_keys:
        for keys in batches:
            assert client("DEL", *keys[kept_keys:]) == len(keys) - kept_keys
    else:
        assert cluster.command("FLUSHALL") == "OK"
    cluster.settle(60)
    cluster.check_replicas()
    assert all(client("EXISTS", *keys) == kept_keys for keys in batches)


@LONG
def test_a_node_whose_data_and_log_are_frozen_redirects_its_clients(make_cluster):
    cluster = make_cluster(512, logs_on_disk=True)
    node = cluster.nodes[0]

    def repeat_until_moved(tag):
        client = node.connect(timeout=10)
        command = ["SET", tag_of(tag), bytes(1000 * tag)] if tag % 4 else ["GET", tag_of(tag)]
        wait_until(lambda: str(client(*command)).startswith("MOVED"), 20)

    with concurrent.futures.ThreadPoolExecutor(TAGS) as pool:
        ends = pool.map(repeat_until_moved, range(TAGS))
        load(cluster, 4000, TAGS)
        with frozen(node.dir.parent):
            began = time.monotonic()
            list(ends)
            assert time.monotonic() - began < 5
    cluster.settle()
    cluster.check_replicas()
    assert "the disk does not respond" in node.log.read_text()


def test_a_full_disk_fails_batches_of_forwarded_writes_one_by_one(make_cluster):
    cluster = make_cluster(32, shards=1, gateway=True)
    value = os.urandom(4000)

    def write_until_refused(number):
        client, stored, refusals = cluster.nodes[number % 3].gateway(), [], 0
        while refusals < 20:
            key = f"{number}:{len(stored)}"
            if is_refused(client("SET", key, value)):
                refusals += 1
            else:
                stored.append(key)
        assert client("EXISTS", *stored, f"{number}:{len(stored)}") == len(stored)

    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        list(pool.map(write_until_refused, range(16)))
    assert len(cluster.running()) == 3
