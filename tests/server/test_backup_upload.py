"""Continuous backup through rclone to SeaweedFS, a real S3 server, on loopback.

SeaweedFS is not in Debian. `micromamba create -p DIR -c conda-forge seaweedfs` installs its program
`weed`, which must be on PATH.
"""
import collections
import contextlib
import json
import os
import pathlib
import random
import shutil
import signal
import subprocess
import time

import pytest

from client import Client
from followers import UPLOAD, ashlar, metrics_in, restore
from programs import bare_environment, run_program
from replicas import repeating
from servers import Process, free_port, wait_until

pytestmark = [pytest.mark.long, pytest.mark.skipif(not shutil.which("weed"), reason="needs weed")]
KILLS = int(os.environ.get("ASHLAR_KILLS", 100))  # of each process
KEYS = 200


class Bucket(Process):
    """Encrypted, under the remote name `safe`."""

    def __init__(self, folder):
        super().__init__(folder)
        self.ports = {f"-{part}.port{kind}": free_port() for kind in ("", ".grpc")
                      for part in ("master", "volume", "filer", "s3")}
        self.port = self.ports["-s3.port"]
        (folder / "s3.json").write_text(json.dumps({"identities": [{
            "name": "test", "credentials": [{"accessKey": "test", "secretKey": "test"}],
            "actions": ["Admin", "Read", "Write", "List"]}, {
            "name": "limited", "credentials": [{"accessKey": "limited", "secretKey": "test"}],
            "actions": ["Read:backups", "Write:backups", "List:backups"]}]}))
        self.env = bare_environment(
            HOME=folder, RCLONE_CONFIG=folder / "rclone.conf", RCLONE_LOW_LEVEL_RETRIES=1,
            RCLONE_RETRIES=1, RCLONE_TIMEOUT="20s")
        (folder / "rclone.conf").write_text(
            "[s3]\ntype = s3\nprovider = SeaweedFS\naccess_key_id = test\n"
            f"secret_access_key = test\nendpoint = http://127.0.0.1:{self.port}\n"
            "[limited]\ntype = s3\nprovider = SeaweedFS\naccess_key_id = limited\n"
            f"secret_access_key = test\nendpoint = http://127.0.0.1:{self.port}\n"
            "[safe]\ntype = crypt\nremote = s3:backups\n"
            f"password = {run_program('rclone', 'obscure', 'test', env=self.env)}")

    def command(self):
        return ["weed", "server", f"-dir={self.folder}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
                "-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=1024",
                "-volume.max=100", "-volume.minFreeSpace=0", "-s3", "-s3.port.iceberg=0",
                f"-s3.config={self.folder / 's3.json'}",
                *(f"{flag}={port}" for flag, port in self.ports.items())]

    def start(self):
        super().start(env=self.env, cwd=self.folder)
        wait_until(lambda: self.rclone("mkdir", "s3:backups"), 120)
        return self

    def rclone(self, *words):
        return subprocess.run(["rclone", *words], env=self.env, capture_output=True).returncode == 0

    def download(self, folder):
        wait_until(lambda: self.rclone("sync", "safe:", folder, "--transfers", "8"), 120)
        # SeaweedFS keeps emptied folders, so sync leaves those of earlier downloads.
        self.rclone("rmdirs", folder, "--leave-root")
        return sorted(folder.iterdir()) if folder.exists() else []


@pytest.fixture
def bucket(tmp_path):
    process = Bucket(tmp_path / "s3").start()
    yield process
    process.kill()
    for port in process.ports.values():
        for socket in pathlib.Path("/tmp").glob(f"seaweedfs-*-{port}.sock"):
            socket.unlink()


def writer_of(server):
    """A step for repeating(). Commit N sets a counter to N, and so key N modulo KEYS."""
    script = """local n = redis.call('INCR', 'counter')
                redis.call('SET', 'key:' .. n % ARGV[1], n .. string.rep(' ', 2000))
                redis.call('INCRBY', 'sum', n)"""

    def write():
        with contextlib.suppress(OSError, EOFError, AssertionError), \
                contextlib.closing(Client(server.port)) as client:
            for _ in range(20):
                client("EVAL", script, 0, KEYS)
                time.sleep(0.005)
        time.sleep(0.01)

    return write


def restored_commits(folder, destination):
    """Restores, checks that the result is a prefix of the commits, and returns its length."""
    restore(folder, destination)
    rows = map(json.loads, ashlar(destination, "export").stdout.splitlines())
    found = {row["key"]: int(row.get("value", row.get("value_text"))) for row in rows}
    count = found["counter"]
    assert found == {"counter": count, "sum": count * (count + 1) // 2,
                     **{f"key:{n % KEYS}": n for n in range(max(1, count - KEYS), count + 1)}}
    return count


def uploads_of(follower):
    """The process groups of its running --after command."""
    with contextlib.suppress(OSError):
        tasks = pathlib.Path(f"/proc/{follower.process.pid}/task").glob("*/children")
        return [int(pid) for task in tasks for pid in task.read_text().split()]
    return []


def kill_group(group):
    with contextlib.suppress(ProcessLookupError):
        os.killpg(group, signal.SIGKILL)


def wait_for_upload(server):
    now = time.time()
    status = server.dir / ".backup.prom"
    wait_until(lambda: metrics_in(status).get("upload_timestamp_seconds", 0) > now, 180)


def test_every_restore_from_the_bucket_is_a_prefix(start_server, follow, bucket, tmp_path):
    """Each round kills all four processes, each at a random moment, and then restores."""
    server = start_server("--memory", "16M")
    chance = random.Random(os.environ.get("ASHLAR_SEED"))
    seen, killed = [], collections.Counter()

    def kill(victim):
        if victim == "upload":
            kill_group(wait_until(lambda: uploads_of(follower), 60)[0])
        elif victim == "follower":
            orphans = uploads_of(follower)
            follower.stop(signal.SIGKILL)
            if chance.random() < 0.5:
                list(map(kill_group, orphans))
            follower.start()
        else:
            process = {"server": server, "s3": bucket}[victim]
            process.kill()
            process.start()
        killed[victim] += 1

    def restore_from_bucket():
        # A download is no snapshot, so the uploads must rest.
        with subprocess.Popen(["flock", follower.folder, "sh", "-c", "echo; cat"],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as lock:
            lock.stdout.readline()
            [folder] = bucket.download(tmp_path / "download")
        seen.append(restored_commits(folder, tmp_path / "new"))
        return folder

    with repeating(writer_of(server)):
        wait_until(lambda: server.connect()("GET", "counter"))
        follower = follow(server.dir, "--follow", "--every", "4s", "--keep", 8, "--after",
                          f"{UPLOAD} safe:", env=bucket.env)
        for turn in range(KILLS):
            if turn % 3 == 0:
                wait_for_upload(server)  # or the kills would allow hardly any to end
            for victim in chance.sample(["server", "follower", "upload", "s3"], 4):
                time.sleep(chance.uniform(0, 1))
                kill(victim)
            restore_from_bucket()
            assert follower.process.poll() is None, follower.log.read_text()
    wait_for_upload(server)
    assert follower.stop() == 0
    folder = restore_from_bucket()
    print(dict(killed), f"{len(seen)} restores, {len(set(seen))} states, {seen[-1]} commits")
    assert seen == sorted(seen) and len(set(seen)) > KILLS // 4
    assert seen[-1] == int(server.connect()("GET", "counter"))
    ashlar("backups", folder, "--verify")
    assert len(list(folder.glob("*/BACKUP"))) <= 8


def test_an_outage_stops_no_write_and_a_new_host_erases_nothing(start_server, follow, bucket,
                                                                tmp_path):
    server = start_server("--durability", "disk")
    client = server.connect()
    options = ["--follow", "--every", "5s", "--keep", 2, "--after", f"{UPLOAD} safe:"]
    with repeating(writer_of(server)):
        wait_until(lambda: client("GET", "counter"))
        follower = follow(server.dir, *options, env=bucket.env)
        wait_for_upload(server)
        bucket.process.send_signal(signal.SIGSTOP)
        for _ in range(30):
            before = client("GET", "counter")
            follower.catch_up()
            assert client("GET", "counter") != before
        status = metrics_in(server.dir / ".backup.prom")
        assert status["timestamp_seconds"] > status["upload_timestamp_seconds"] + 10
        assert len(list(follower.folder.glob("0*/BACKUP"))) <= 3
        bucket.process.send_signal(signal.SIGCONT)
    wait_for_upload(server)
    assert follower.stop() == 0
    [first] = bucket.download(tmp_path / "download")

    shutil.rmtree(follower.folder)
    empty = start_server()
    follower = follow(empty.dir, *options, env=bucket.env)
    wait_for_upload(empty)
    assert follower.stop() == 0
    assert len(bucket.download(tmp_path / "download")) == 2
    assert restored_commits(first, tmp_path / "new") == int(client("GET", "counter"))


@pytest.mark.parametrize("remote", ["limited:backups/shop", "s3:created/shop"])
def test_a_key_need_not_create_buckets_but_may(server, follow, bucket, tmp_path, remote):
    assert not bucket.rclone("mkdir", "limited:another")
    client = server.connect()
    with repeating(writer_of(server)):
        wait_until(lambda: client("GET", "counter"))
        follower = follow(server.dir, "--follow", "--every", "4s", "--keep", 2, "--after",
                          f"{UPLOAD} {remote}", env=bucket.env)
        follower.wait_for("000004")
    wait_for_upload(server)
    assert follower.stop() == 0
    assert "AccessDenied" not in follower.log.read_text()
    assert bucket.rclone("copy", remote, tmp_path / "download")
    [folder] = (tmp_path / "download").iterdir()
    assert restored_commits(folder, tmp_path / "new") == int(client("GET", "counter"))
    assert len(list(folder.glob("*/BACKUP"))) == 2
