"""`ashlar DB backup --follow`, --every, --keep and --after on servers, folders and clusters."""
import json
import os
import pathlib
import re
import shutil
import signal
import statistics
import subprocess
import time

import pytest

from admin_port import AdminPort
from followers import UPLOAD, ashlar, listed, metrics_in, restore, restore_as_advised
from programs import run_program
from replicas import digest, paused, point, repeating, send, write_mebibytes
from servers import Ashlar, free_port, wait_until


def serve(folder):
    server = Ashlar(folder.with_name(folder.name + ".server"), "--dir", folder)
    return server.start()


def digest_of(folder):
    server = serve(folder)
    try:
        return digest(server)
    finally:
        server.kill()


def test_a_period_within_one_second_is_listed_exactly(start_server, follow, tmp_path):
    server = start_server()
    follower = follow(server.dir, "--follow").catch_up()
    assert follower.stop() == 0
    assert server.connect()("SET", "later", 1) == "OK"
    ashlar(server.dir, "backup", follower.folder)
    listing = ashlar("backups", follower.folder).stdout
    for moment in re.findall(r"restorable from (\S+) to (\S+)", listing)[-1]:
        assert restore(follower.folder, tmp_path / "new", "--to", moment) == ""


def test_a_restore_ends_between_two_writes_in_a_row(server, client, follow, tmp_path):
    follower = follow(server.dir, "--follow").catch_up()
    moments = []
    for count in range(1, 5):
        moments.append(f"@{time.time():.6f}")
        assert client("INCR", "n") == count
    follower.catch_up()
    for count, moment in enumerate(moments):
        restore(follower.folder, tmp_path / "new", "--to", moment)
        assert int(ashlar(tmp_path / "new", "get", "n", code=None).stdout or 0) == count


def test_a_flush_of_all_types_is_undone(start_server, follow, tmp_path):
    port = AdminPort(free_port())
    server = start_server("--admin-port", port.port)
    follower = follow(server.dir, "--follow").catch_up()
    client = server.connect()
    many = [f"element {number}" for number in range(600)]
    send(client, ("ASH.INDEX", "CREATE", "by_age", "PREFIX", "user:", "FIELD", "age"),
         *(("SET", f"user:{age}", json.dumps({"age": age}), "EX", 9000) for age in range(50)),
         ("RPUSH", "list", *many), ("SADD", "set", *many), ("HSET", "hash", *many),
         ("HEXPIRE", "hash", 9000, "FIELDS", 1, many[0]), ("ZADD", "zset", 1, "a"),
         ("XADD", "stream", "1-1", "a", 1), ("XGROUP", "CREATE", "stream", "group", 0),
         ("XREADGROUP", "GROUP", "group", "ann", "STREAMS", "stream", ">"),
         ("SET", "huge", os.urandom(3 << 20)), ("SETRANGE", "sparse", 5 << 20, "end"),
         ("SELECT", 3), ("SET", "elsewhere", 1), ("SELECT", 0))
    reads = [("ASH.DIGEST",), ("PEXPIRETIME", "user:7"), ("XPENDING", "stream", "group"),
             ("HPEXPIRETIME", "hash", "FIELDS", 1, many[0]), ("STRLEN", "sparse"),
             ("ASH.FIND", "user:", "age > 45", "PLAN", "index by_age")]
    expected = client.pipeline(reads)
    moment = int(time.time()) + 1
    wait_until(lambda: time.time() > moment + 0.1)
    assert client("FLUSHALL") == "OK"
    follower.catch_up()

    assert restore(follower.folder, tmp_path / "new", "--to", f"@{moment}") == ""
    restored = start_server("--dir", tmp_path / "new").connect()
    assert restored.pipeline(reads) == expected
    late = ashlar("restore", follower.folder, tmp_path / "late", "--to", "@4000000000", code=2)
    assert "before the time asked for" in late.stderr
    assert re.search(r"\nrestorable from \S+ to \S+\nall good\n$",
                     ashlar("backups", follower.folder, "--verify").stdout)
    assert follower.stop() == 0
    scrape = port.wait().get("/metrics").text
    assert float(re.search(r"(?m)^ashlar_backup_timestamp_seconds (.*)", scrape)[1]) >= moment


def test_an_application_keeps_its_wal_for_a_follower_that_was_killed(follow, tmp_path):
    """The shell has opened the folder as an application does, before the follower is started."""
    database = tmp_path / "db"
    with subprocess.Popen([os.environ["ASHLAR_PROGRAM"], database], text=True, bufsize=1,
                          stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as application:
        def run(key):
            application.stdin.write(f"set {key} 1\ncompact\nset {key}.done 1\n")
            wait_until(lambda: ashlar(database, "get", f"{key}.done", code=None).returncode == 0)

        run("first")
        follower = follow(database, "--follow").catch_up()
        run("second")
        follower.catch_up().stop(signal.SIGKILL)
        run("third")
        follower.start().catch_up()
        assert ashlar(database, "backup", follower.folder, "--follow", code=None).returncode > 1
    ashlar(database, "set", "last", 1)
    assert follower.stop() == 0
    assert len(listed("number", follower.folder)) == len(listed("to_us", follower.folder)) == 1
    assert restore(follower.folder, tmp_path / "new") == ""
    assert ashlar(tmp_path / "new", "export").stdout == ashlar(database, "export").stdout


def test_a_full_disk_drops_the_wal_and_a_new_base_follows(small_disk, start_server, follow,
                                                          tmp_path):
    server = start_server("--dir", small_disk / "db")
    client = server.connect()
    follower = follow(small_disk / "db", "--follow").catch_up()
    assert client("SET", "first", 1) == "OK"
    with paused(follower.catch_up()):
        write_mebibytes(client, 8, keys=4)
        with pytest.raises(OSError), (small_disk / "filler").open("wb", buffering=0) as filler:
            while True:
                filler.write(bytes(1 << 16))
        for _ in range(100):
            client("SET", "bulk:0", os.urandom(1 << 17))
        (small_disk / "filler").unlink()
        wait_until(lambda: client("SET", "last", 1) == "OK")
    follower.wait_for("starting a new base backup")
    assert "the WAL no longer has" in follower.catch_up().log.read_text()
    assert len(listed("to_us", follower.folder)) == 2
    ashlar("backups", follower.folder, "--verify")
    assert restore(follower.folder, tmp_path / "new") == ""
    assert digest_of(tmp_path / "new") == digest(server)


def test_a_replica_is_followed_through_a_full_sync(start_server, start_replica, follow, tmp_path):
    first, second = start_server(), start_server()
    replica = start_replica(first)
    follower = follow(replica.dir, "--follow")
    for primary in first, second:
        if primary is second:
            point(replica, primary)
        send(primary.connect(), *(("SET", f"{primary.port}:{key}", key) for key in range(50)))
        wait_until(lambda: digest(replica) == digest(primary))
        follower.catch_up()
        refusal = restore_as_advised(follower.folder, tmp_path / "new").stderr
        assert ("several databases" in refusal) == (primary is second)
        assert digest_of(tmp_path / "new") == digest(primary)
    assert "the database was replaced" in follower.log.read_text()


def test_uploads_are_pruned_retried_and_never_erased_by_an_empty_database(server, follow, tmp_path):
    bucket, runs, outage = tmp_path / "bucket", tmp_path / "runs", tmp_path / "outage"
    options = ["--follow", "--every", "1s", "--keep", 1, "--after",
               f"echo >>{runs} && ! test -e {outage} && {UPLOAD} {bucket}"]
    client = server.connect()
    outage.touch()
    follower = follow(server.dir, *options)
    with repeating(lambda: client("INCR", "counter") and time.sleep(0.01)):
        follower.wait_for("uploading failed")
    outage.unlink()
    follower.wait_for("uploading works again")
    first = wait_until(lambda: list(bucket.glob("*/*/BACKUP")))
    assert client("INCR", "counter")
    wait_until(lambda: not first[0].exists(), 120)
    now = time.time() + 2
    status = server.dir / ".backup.prom"
    wait_until(lambda: metrics_in(status)["upload_timestamp_seconds"] > now, 120)
    count = runs.stat().st_size
    follower.catch_up().catch_up()
    assert runs.stat().st_size == count, "an idle database sends no request"
    assert follower.stop() == 0
    assert len(listed("number", follower.folder)) == 1
    [uploaded] = bucket.iterdir()
    assert listed("number", uploaded) == listed("number", follower.folder)
    files = sorted(uploaded.rglob("*"))

    ashlar(tmp_path / "empty", "compact")
    once = ["--keep", 1, "--after", f"{UPLOAD} {bucket}"]
    ashlar(tmp_path / "empty", "backup", tmp_path / "on a new host", *once)
    assert sorted(uploaded.rglob("*")) == files
    assert "another database" in ashlar(tmp_path / "empty", "backup", follower.folder, *once).stderr
    assert set(uploaded.rglob("*")) > set(files)
    moment = f"@{int(now)}"
    restore_as_advised(uploaded, tmp_path / "new", "--to", moment)
    assert digest_of(tmp_path / "new") == digest(server)


def test_an_upload_fails_if_its_backup_is_pruned_meanwhile(tmp_path):
    index = tmp_path / "backups/000001/BACKUP"
    index.parent.mkdir(parents=True)
    index.touch()
    (tmp_path / "rclone").write_text(f"#!/bin/sh\nrm -f {index}\n")
    (tmp_path / "rclone").chmod(0o755)
    done = subprocess.run([UPLOAD, tmp_path / "bucket"], capture_output=True, text=True, env={
        "PATH": f"{tmp_path}:{os.environ['PATH']}", "ASHLAR_BACKUP_FOLDER": index.parents[1]})
    assert done.returncode == 1 and "pruned before it was uploaded" in done.stderr


def test_mistakes_are_refused(server, tmp_path):
    folder, url = tmp_path / "backups", f"redis://127.0.0.1:{server.port}"
    for options in (["--keep", 0], ["--keep", "week"], ["--keep", ""], ["--every", "10ms"]):
        ashlar(server.dir, "backup", folder, *options, code=2)
    assert "own folder" in ashlar(server.dir, "backup", server.dir, "--follow", code=2).stderr
    assert "too few" in ashlar(server.dir, "backup", "--follow", code=2).stderr
    for option in (["--follow"], ["--every", "1h"]):
        assert "needs the database's folder" in ashlar(url, "backup", *option, code=2).stderr
    missing = ashlar(tmp_path / "none", "backup", folder, "--follow", code=None)
    assert "no database" in missing.stderr
    assert not folder.exists()
    failed = ashlar(server.dir, "backup", folder, "--after", "exit 3", code=8)
    assert "exited with 3" in failed.stderr


@pytest.mark.parametrize("is_shared", [True, pytest.param(False, marks=pytest.mark.long)])
def test_a_cluster_is_backed_up_on_a_schedule(make_cluster, tmp_path, is_shared):
    shared = tmp_path / "backups"
    cluster = make_cluster(*(["--backup-dir", shared] if is_shared else []), shards=3,
                           gateway=True).start()
    url = f"redis://127.0.0.1:{cluster.nodes[0].gateway_port}"
    folders = [shared] if is_shared else [f"{node.dir}.backups" for node in cluster.nodes]
    client = cluster.nodes[1].gateway()
    assert "--backup-dir" in ashlar(url, "backup", tmp_path / "other", "--keep", 2, code=2).stderr
    assert client("ASH.CLUSTER", "BACKUP", "KEEP", 1, "KEEPFOR", 1).startswith("ERR syntax")
    upload = [shared, "--after", f"{UPLOAD} {tmp_path / 'bucket'}"] if is_shared else []
    command = [os.environ["ASHLAR_PROGRAM"], url, "backup", *upload, "--every", "1s", "--keep", "2"]
    numbers = iter(range(10**9))
    with repeating(lambda: client("MSET", "a", n := next(numbers), "b", n, "c", n)), \
            subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as schedule:
        lines = [schedule.stdout.readline() for _ in range(4)]
        schedule.terminate()
    assert all(line.endswith("3 shards\n") for line in lines)
    assert "warning" not in ashlar(url, "backup", *upload, "--keep", 2).stderr
    assert [cut["complete"] for cut in listed("id", *folders)] == [True, True]
    assert sum(len(list(pathlib.Path(each).glob("*/*/BACKUP"))) for each in folders) == 6
    assert all(metrics_in(node.dir / ".backup.prom")["timestamp_seconds"] for node in cluster.nodes)
    if is_shared:
        folders = list((tmp_path / "bucket").iterdir())
    ashlar("backups", *folders, "--verify")
    oldest = listed("id", *folders)[0]["id"]
    restored = make_cluster(nodes=1)
    run_program(os.environ["ASHLAR_SERVER"], "restore", "--dir", restored.nodes[0].dir,
                "--backup", oldest, "--from", *folders)
    client = restored.start().client()
    assert client("GET", "a") == client("GET", "b") == client("GET", "c") is not None
    next(mark for each in folders for mark in pathlib.Path(each).glob(f"*/cut-{oldest}")).unlink()
    assert "lacks the shard" in ashlar("backups", *folders, "--verify", code=9).stdout


def set_rate(server, *options):
    output = run_program("redis-benchmark", "-h", "127.0.0.1", "-p", server.port, "-t", "set",
                         "--csv", *options, seconds=1200)
    return float(re.search(r'"SET","([\d.]+)"', output)[1])


def cpu_seconds(process):
    fields = pathlib.Path(f"/proc/{process.pid}/stat").read_text().rsplit(")")[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


@pytest.mark.long
@pytest.mark.parametrize("clients, requests", [(1, 10_000), (50, 100_000)])
def test_following_costs_little_durable_throughput(start_server, follow, clients, requests):
    alone, followed = (start_server("--durability", "disk", "--memory", "1G") for _ in range(2))
    follower = follow(followed.dir, "--follow").catch_up()
    load = ["-c", clients, "-n", requests, "-d", 100, "-r", 1_000_000]
    ratios = []
    for turn in range(16):
        rates = {server: set_rate(server, *load) for server in (alone, followed)[::turn % 2 or -1]}
        ratios.append(rates[followed] / rates[alone])
        follower.catch_up()
    print(f"{rates[alone]:.0f} SET/s; ratios", *(f"{ratio:.2f}" for ratio in sorted(ratios)),
          f"; CPU seconds: server alone {cpu_seconds(alone.process)}, followed",
          f"{cpu_seconds(followed.process)}, follower {cpu_seconds(follower.process)}")
    assert statistics.median(ratios) > 0.85
    assert len(listed("to_us", follower.folder)) == 1


@pytest.mark.long
def test_the_follower_of_a_large_busy_database_needs_little_memory(start_server, follow, tmp_path):
    server = start_server("--memory", "4G")
    load = ["-c", 20, "-P", 32, "-d", 200, "-r", 10**9]
    set_rate(server, "-n", 10_000_000, *load)
    follower = follow(server.dir, "--follow", "--every", "20s", "--keep", 2)
    set_rate(server, "-n", 5_000_000, *load)
    peak = Ashlar.memory_bytes(follower.catch_up(), "VmHWM")
    print(f"{peak >> 20} MiB", follower.log.read_text())
    assert follower.stop() == 0
    assert peak < 128 << 20
    assert "warning" not in follower.log.read_text()
    assert restore(follower.folder, tmp_path / "new") == ""
    assert int(ashlar(tmp_path / "new", "count").stdout) == server.connect(timeout=600)("DBSIZE")
    shutil.rmtree(follower.folder)


@pytest.mark.long
def test_at_most_two_seconds_are_missing_after_everything_is_killed(start_server, follow, tmp_path):
    server = start_server("--durability", "disk")
    follower = follow(server.dir, "--follow")
    for turn in range(20):
        client = server.connect()
        assert client("SET", "time", 0) == "OK"
        follower.catch_up()
        start = time.time()
        while time.time() < start + 3 + turn / 20:
            assert client("SET", "time", last := time.time()) == "OK"
        follower.process.kill()
        server.kill()
        restore(follower.folder, tmp_path / "new")
        missing = last - max(start, float(ashlar(tmp_path / "new", "get", "time").stdout))
        print(f"{missing:.2f} s")
        assert missing < 2
        follower.process.wait()
        server.start()
        follower.start()
    assert len(listed("to_us", follower.catch_up().folder)) == 1
