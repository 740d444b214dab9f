"""Deleted data give their space back, on a full disk and under a trickle of writes.

The long cases run with the server's default settings on an ext4 of 1 GiB.
"""
import contextlib
import itertools
import os
import shutil
import time

import pytest

from client import Error
from disks import mount_ext4
from servers import Ashlar, server_command

MIB = 1 << 20
LARGE = pytest.param(1024, marks=pytest.mark.long)


class DefaultServer(Ashlar):
    def command(self):
        return server_command("--port", self.port, "--admin-port", 0, *self.flags)


class Disk:
    """A server on a file system of its own."""

    def __init__(self, root, server):
        self.root = root
        self.server = server
        self.client = server.connect()
        self.size = shutil.disk_usage(root).total

    def used(self):
        return shutil.disk_usage(self.root).used

    def restart_after_kill(self):
        self.server.kill()
        self.client = self.server.start().connect()

    def fill(self, command_for, value_bytes=900, most_bytes=None):
        """Sends command_for(pairs) until NOSPACE. Returns how many pairs were stored."""
        step = max(1, self.size // 500 // value_bytes)
        for count in itertools.count(0, step):
            if most_bytes and count * value_bytes >= most_bytes:
                return count
            pairs = [(key(n), os.urandom(value_bytes)) for n in range(count, count + step)]
            reply = self.client(*command_for(pairs))
            if isinstance(reply, Error):
                assert reply.startswith("NOSPACE") and not most_bytes, reply
                assert count * value_bytes > self.size // 2
                return count

    def expect_space_back(self, share):
        """Sends five INCR a second until one succeeds with at most `share` of the disk in use."""
        start = time.monotonic()
        while isinstance(self.client("INCR", "n"), Error) or self.used() > share * self.size:
            assert time.monotonic() - start < 60, f"{self.used() // MIB} MiB are in use"
            time.sleep(0.2)
        print(f"{self.used() // MIB} MiB in use after {time.monotonic() - start:.1f} s")


@pytest.fixture
def make_disk(tmp_path):
    def make(mebibytes, *flags):
        root = mount_ext4(tmp_path, mebibytes, cleanup)
        server = DefaultServer(tmp_path, "--dir", root / "db", *flags).start()
        cleanup.callback(server.kill)
        return Disk(root, server)

    with contextlib.ExitStack() as cleanup:
        yield make


def key(number):
    """Consecutive numbers give keys in no order."""
    return b"key:%08x" % (number * 2654435761 % 2**32)


def mset(pairs):
    return ["MSET", *itertools.chain(*pairs)]


def hset(pairs):
    return ["HSET", "big", *itertools.chain(*pairs)]


def rpush(pairs):
    return ["RPUSH", "big", *(value for _, value in pairs)]


def xadd(pairs):
    return ["XADD", "big", "*", *itertools.chain(*pairs)]


def delete(client, numbers):
    for first in range(0, len(numbers), 1000):
        keys = [key(number) for number in numbers[first:first + 1000]]
        assert client("UNLINK", *keys) == len(keys)


@pytest.mark.parametrize("mebibytes", [80, LARGE])
def test_flushall_ends_a_full_disk(make_disk, mebibytes):
    disk = make_disk(mebibytes)
    disk.fill(mset)
    assert disk.client("FLUSHALL") == "OK"
    disk.expect_space_back(0.3)
    disk.restart_after_kill()
    assert disk.client("KEYS", "*") == [b"n"]


@pytest.mark.parametrize("mebibytes", [16, LARGE])
@pytest.mark.parametrize("grow, trim, length", [
    (rpush, ["LTRIM", "big", 0, 9], "LLEN"), (xadd, ["XTRIM", "big", "MAXLEN", 10], "XLEN"),
], ids=["list", "stream"])
def test_trimming_ends_a_full_disk(make_disk, mebibytes, grow, trim, length):
    disk = make_disk(mebibytes)
    disk.fill(grow)
    while not isinstance(disk.client("SET", os.urandom(8), os.urandom(2000)), Error):
        pass
    assert not isinstance(disk.client(*trim), Error)
    disk.expect_space_back(0.5)
    disk.restart_after_kill()
    assert disk.client(length, "big") == 10


@pytest.mark.long
@pytest.mark.parametrize("value_bytes, flags", [
    (200, []), (4000, []), (2 * MIB, []), (900, ["--memory", "32M"]), (4000, ["--memory", "32M"]),
], ids=["small", "large", "huge", "small-32M", "large-32M"])
def test_deleting_keys_ends_a_full_disk(make_disk, value_bytes, flags):
    disk = make_disk(1024, *flags)
    assert not isinstance(disk.client("ASH.CHANGES"), Error)  # the WAL is retained from now on
    count = disk.fill(mset, value_bytes)
    disk.restart_after_kill()
    delete(disk.client, range(0, count, 2))
    disk.expect_space_back(0.75)
    patient = disk.server.connect(timeout=60)  # both commands read all data
    assert patient("DBSIZE") == count // 2 + 1
    assert patient("ASH.COMPACT") == "OK"


@pytest.mark.long
def test_a_disk_is_filled_and_emptied_three_times(make_disk):
    disk = make_disk(1024)
    for grow, remove in (hset, ["EXPIRE", "big", 1]), (rpush, ["DEL", "big"]), (mset, ["FLUSHDB"]):
        disk.fill(grow, 2000)
        assert disk.client(*remove) in (1, "OK")
        disk.expect_space_back(0.1)


@pytest.mark.long
@pytest.mark.parametrize("grow, remove", [(mset, ["FLUSHALL"]), (hset, ["EXPIRE", "big", 1])],
                         ids=["flushall", "expired-hash"])
def test_space_returns_under_a_trickle_of_writes(make_disk, grow, remove):
    disk = make_disk(1024)
    disk.fill(grow, 4000, most_bytes=800_000_000)
    assert disk.client(*remove) in (1, "OK")
    disk.expect_space_back(0.05)


def keys_in_info(client):
    return int(client.info("keyspace")["db0"].split(",")[0].removeprefix("keys="))


@pytest.mark.parametrize("flushes", [False, True], ids=["memtable", "sstables"])
def test_info_counts_neither_deleted_keys_nor_old_versions(client, flushes):
    def load(count):
        assert client(*mset((key(number), b"v") for number in range(count))) == "OK"
        assert not flushes or client("ASH.FLUSH") == "OK"

    load(30_000)
    load(10_000)
    assert keys_in_info(client) == pytest.approx(30_000, rel=0.2)
    delete(client, range(0, 30_000, 2))
    assert keys_in_info(client) == pytest.approx(15_000, rel=0.3)
    assert client("FLUSHALL") == "OK"
    load(1000)
    assert keys_in_info(client) == 1000
