"""Backups on an operator's bad day: cleared, older, damaged and full folders, and cut links."""
import datetime
import os
import pathlib
import re
import shlex
import shutil
import stat
import subprocess
import time

import pytest

from admin_port import AdminPort
from followers import UPLOAD, ashlar, fill_disk, listed, metrics_in, restore, restore_as_advised
from replicas import offset, send, wait_for_link
from servers import free_port, run_to_exit, wait_until

RELEASED = pathlib.Path(__file__).parents[1] / "format/backups/followed.tar.gz"


@pytest.fixture(autouse=True)
def in_scratch_folder(tmp_path, monkeypatch):
    for name in "ASHLAR_PROGRAM", "ASHLAR_SERVER":
        monkeypatch.setenv(name, os.path.abspath(os.environ[name]))
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def mount(tmp_path):
    """mount(OPTIONS) gives a new tmpfs."""
    folder = tmp_path / "mounted"

    def make(options):
        folder.mkdir()
        if subprocess.run(["mount", "-t", "tmpfs", "-o", options, "tmpfs", folder]).returncode:
            pytest.skip("needs the right to mount")
        return folder

    yield make
    subprocess.run(["umount", "--lazy", folder], capture_output=True)


def restored(folder, *options, key="n"):
    """The key's value after a restore, and the warnings."""
    warnings = restore(folder, "new", *options)
    return ashlar("new", "get", key, code=None).stdout.strip(), warnings


def advised(folder, *options):
    """The value of n after the command that the refusal of a restore gives, and that refusal."""
    refused = restore_as_advised(folder, "new", *options)
    assert refused.returncode == 2
    return ashlar("new", "get", "n").stdout.strip(), refused.stderr


def back_up(number, *options, folder="backups"):
    """Sets n, gives it a table of its own, and makes one backup. Returns the warnings."""
    ashlar("db", "set", "n", number)
    ashlar("db", "compact")
    return ashlar("db", "backup", folder, *options).stderr


def upload(number, keep=9):
    return back_up(number, "--keep", keep, "--after", f"{UPLOAD} bucket")


def in_bucket():
    """The value of n in each backup of each subfolder."""
    return sorted([int(restored(each, "--backup", base["number"])[0])
                   for base in listed("number", each)] for each in pathlib.Path("bucket").iterdir())


def shell(command):
    subprocess.run(command, shell=True, check=True)


def flip_a_bit(path):
    content = bytearray(path.read_bytes())
    content[len(content) // 2] ^= 1
    path.write_bytes(content)


def commit_files(folder):
    return sorted(pathlib.Path(folder).glob("commits/*/*/0*"))


@pytest.mark.parametrize("mishap, left, backups_before_upload", [
    ("rm -r backups/*", [], 0), ("rm -r backups/0*", [], 3),
    ("rm -r backups; mv image backups", [1], 0), ("rm -r backups; mv image backups", [1], 3)])
def test_a_cleared_or_older_folder_gets_a_new_subfolder(mishap, left, backups_before_upload):
    upload(1)
    shutil.copytree("backups", "image")
    upload(2)
    upload(3)
    shell(mishap)
    later = list(range(4, 4 + backups_before_upload))
    for number in later:
        back_up(number)
    assert "was cleared or set back" in upload(7)
    assert in_bucket() == [[1, 2, 3], [*left, *later, 7]]
    assert "warning" not in upload(8, keep=1)
    assert in_bucket() == [[1, 2, 3], [8]]


def test_the_bucket_loses_only_what_is_pruned():
    for number in 1, 2, 3:
        upload(number)
    shell("rm -r backups/000001 backups/shared")
    flip_a_bit(next(pathlib.Path("backups/000002").glob("MANIFEST*")))
    shell("echo junk >> backups/000003/CURRENT")
    upload(4)
    upload(5)
    assert in_bucket() == [[1, 2, 3, 4, 5]]
    upload(6, keep=2)
    assert in_bucket() == [[5, 6]]
    [subfolder] = pathlib.Path("bucket").iterdir()
    assert sorted(os.listdir(subfolder / "shared")) == sorted(os.listdir("backups/shared"))


def test_a_database_that_was_set_back_is_backed_up_with_a_warning():
    back_up(1)
    shutil.copytree("db", "image")
    back_up(2)
    shell("rm -r db; mv image db")
    assert "the database was set back" in ashlar("db", "backup", "backups", "--keep", 5).stderr


def test_a_repaired_file_replaces_the_damaged_one_in_the_bucket():
    upload(1)
    for copy in pathlib.Path().glob("**/shared/*"):
        flip_a_bit(copy)
    ashlar("db", "backup", "backups", "--after", f"{UPLOAD} bucket")
    assert in_bucket() == [[1, 1]]


def test_an_upload_that_was_cut_off_is_repeated(tmp_path):
    upload(1)
    [copy] = tmp_path.glob("bucket/*/shared/*")
    os.truncate(copy, 10)
    (tmp_path / "backups/.uploading").write_text(f"shared/{copy.name}\n")
    ashlar("db", "backup", "backups", "--after", f"{UPLOAD} bucket")
    assert in_bucket() == [[1, 1]]


def test_an_upload_that_delivers_nothing_fails(tmp_path, monkeypatch):
    upload(1)
    (tmp_path / "rclone").write_text(
        f'#!/bin/sh\ncase "$1 $2" in "copy .") exit ;; esac\nexec {shutil.which("rclone")} "$@"\n')
    (tmp_path / "rclone").chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    ashlar("db", "set", "n", 2)
    failed = ashlar("db", "backup", "backups", "--keep", 1, "--after", f"{UPLOAD} bucket", code=8)
    assert "has not arrived" in failed.stderr
    assert in_bucket() == [[1]]


def test_a_released_folder_and_bucket_continue_with_merged_files(follow, tmp_path):
    subprocess.run(["tar", "-xf", RELEASED], check=True)
    [subfolder] = (tmp_path / "bucket").iterdir()
    ends = [path.name.split("-") for path in commit_files("backups")[1::12]]
    expected = [(f"@{int(end[1]) // 1000 + 1}ms", end[-1]) for end in ends]
    assert len(commit_files(subfolder)) > 110

    def check(folder, newest):
        assert restored(folder) == (newest, "")
        for moment, number in expected:
            assert restored(folder, "--to", moment) == (number, "")
        ashlar("backups", folder, "--verify")

    check(subfolder, "125")
    shutil.copytree("backups", "image")
    options = ["--follow", "--every", "36500d", "--after", f"{UPLOAD} bucket"]
    follower = follow("db", *options).catch_up()
    ashlar("db", "set", "n", 126)
    wait_until(lambda: len(commit_files("backups")) < 40)
    assert follower.catch_up().stop() == 0
    assert "warning" not in follower.log.read_text()
    assert list((tmp_path / "bucket").iterdir()) == [subfolder]
    assert len(commit_files(subfolder)) == len(commit_files("backups"))
    check(subfolder, "126")

    # The older folder numbers other commits as the bucket's.
    shell("rm -r backups; mv image backups")
    ashlar("db", "set", "n", 127)
    assert follower.start().catch_up().stop() == 0
    assert "was cleared or set back" in follower.log.read_text()
    assert sorted(restored(each)[0] for each in (tmp_path / "bucket").iterdir()) == ["126", "127"]


def test_a_merge_during_an_upload_of_the_whole_folder_is_followed_by_another(follow, tmp_path):
    subprocess.run(["tar", "-xf", RELEASED], check=True)
    outlast_merge = "while [ $(ls backups/commits/*/0* | wc -l) -gt 40 ]; do sleep 0.1; done"
    follow("db", "--follow", "--every", "36500d", "--after",
           f"{outlast_merge}; sleep 1; echo $ASHLAR_BACKUP_FILES >> runs")
    runs = tmp_path / "runs"
    wait_until(lambda: runs.exists() and runs.read_text().startswith("\n\n"))


def test_a_damaged_merged_file_does_not_replace_its_parts_in_the_bucket(follow, tmp_path):
    subprocess.run(["tar", "-xf", RELEASED], check=True)
    follower = follow("db", "--follow", "--every", "36500d")
    wait_until(lambda: len(commit_files("backups")) < 40)
    follower.stop()
    flip_a_bit(next(tmp_path.glob("backups/commits/*/*/*_*")))
    assert "is damaged" in ashlar("db", "backup", "backups", "--after", f"{UPLOAD} bucket").stderr
    ashlar("backups", *(tmp_path / "bucket").iterdir(), "--verify")


def test_a_schedule_replaces_removed_commit_files_once(server, follow):
    follow(server.dir, "--follow").catch_up().stop()
    shell("rm -r backups/commits")
    schedule = follow(server.dir, "--every", "1h", "--keep", 1)
    schedule.wait_for("000002")
    time.sleep(2.5)
    assert len(listed("number", "backups")) == 2
    ashlar("backups", "backups", "--verify")


@pytest.mark.parametrize("name", ["MANIFEST*", "BACKUP"])
def test_damage_does_not_hide_a_database_behind_an_empty_one(name):
    back_up(1)
    ashlar("empty", "compact")
    ashlar("empty", "backup", "backups")
    flip_a_bit(next(pathlib.Path("backups/000001").glob(name)))
    assert "000001" in ashlar("restore", "backups", "new", code=None).stderr


def test_of_several_databases_only_empty_ones_are_passed_over(follow):
    ashlar("db", "set", "n", 0)
    follower = follow("db", "--follow").catch_up()
    ashlar("db", "set", "n", 1)
    follower.catch_up().stop()
    shell("mv db volume")
    ashlar("db", "compact")
    follower.start().catch_up().stop()
    shell("mv db empty; mv volume db")
    follower.start().catch_up().stop()
    full, empty = (base["database"] for base in listed("number", "backups"))
    assert restored("backups") == ("1", "")
    assert restored("backups", "--database", empty) == ("", "")
    assert restored("backups", "--database", full) == ("1", "")
    assert "16 hexadecimal" in ashlar("restore", "backups", "x", "--database", 2, code=2).stderr
    assert "of database" in ashlar("restore", "backups", "x", "--database", "0" * 16, code=1).stderr

    ashlar("empty", "set", "n", 2)
    ashlar("empty", "backup", "backups")
    value, refusal = advised("backups")
    assert value == "2"
    assert f"--database {full}" in refusal and f"--database {empty}" in refusal


def test_commits_without_their_base_are_not_passed_over(follow):
    ashlar("old", "set", "n", 0)
    ashlar("old", "backup", "backups")
    ashlar("db", "set", "n", 1)
    follower = follow("db", "--follow").catch_up()
    ashlar("db", "set", "n", 2)
    follower.catch_up().stop()
    shell("rm -r backups/000002")
    value, refusal = advised("backups")
    assert value == "0" and "no base backup" in refusal


@pytest.mark.parametrize("is_chained", [False, True])
def test_the_backup_of_a_replica_ends_with_its_knowledge(server, proxy, start_replica, follow,
                                                         is_chained):
    replica = start_replica(proxy)
    if is_chained:
        replica = start_replica(replica)
    client = server.connect()
    assert client("SET", "n", 1) == "OK"
    follower = follow(replica.dir, "--follow", "--metrics", "metrics").catch_up()
    proxy.strike("hold", 0)
    cut = time.time()
    time.sleep(1.1)
    assert client("SET", "n", 2) == "OK"
    moment = f"@{time.time() + 0.1:.3f}"
    assert "behind its primary" in ashlar(replica.dir, "backup", "once", code=5).stderr
    follower.wait_for("behind its primary")
    assert listed("to_us", follower.folder)[-1]["to_us"] < (cut + 1.1) * 1e6
    ashlar(replica.dir, "backup", "once", "--keep", 1, code=5)
    assert listed("number", "once")[0]["taken_us"] < (cut + 1.3) * 1e6
    value, warning = advised(follower.folder, "--to", moment)
    assert value == "1" and "before the time asked for" in warning
    follower.stop()
    assert cut - 2 < metrics_in(pathlib.Path("metrics"))["timestamp_seconds"] < cut + 1.1
    proxy.release()
    wait_for_link(replica)
    wait_until(lambda: offset(replica) == offset(server))
    follower.start().catch_up()
    assert restored(follower.folder, "--to", moment) == ("2", "")
    assert len(listed("to_us", follower.folder)) == 1
    ashlar(replica.dir, "backup", "once")
    assert replica.connect()("REPLICAOF", "NO", "ONE") == "OK"
    follower.catch_up()


def test_a_restore_names_a_backup_that_works(server, follow):
    client = server.connect()
    follower = follow(server.dir, "--follow").catch_up()
    for number in 1, 2:
        assert client("SET", "n", number) == "OK"
        follower.catch_up()
    follower.stop()
    ashlar(server.dir, "backup", "backups")

    def follow_advice():
        error = ashlar("restore", "backups", "failed", code=9).stderr
        return restored("backups", *shlex.split(error.split("restore it with ")[1]))

    flip_a_bit(next(pathlib.Path("backups/000002").glob("MANIFEST*")))
    assert follow_advice() == ("2", "")
    flip_a_bit(commit_files("backups")[-1])
    assert follow_advice() == ("1", "")


@pytest.mark.parametrize("mishap, is_running", [
    ("damage", False), ("rm -r backups/commits", False), ("rm backups/commits/*/*/*2-1*", False),
    ("rm backups/0*/BACKUP", False), ("rm -r backups/0*", True),
    ("rm backups/commits/*/*/*2-1*", True)])
def test_a_broken_backup_gets_a_warning_and_a_new_base(server, follow, mishap, is_running):
    client = server.connect()
    follower = follow(server.dir, "--follow").catch_up()
    assert client("SET", "n", 1) == "OK"
    follower.catch_up()
    if not is_running:
        follower.stop()
    flip_a_bit(commit_files("backups")[1]) if mishap == "damage" else shell(mishap)
    if not is_running:
        ashlar("backups", "backups", "--verify", code=9)
        assert ashlar("restore", "backups", "new", code=None).stderr
        follower.start()
    follower.wait_for("starting a new base backup")
    wait_until(lambda: follower.log.read_text().count(" new\n") == 2)
    assert client("SET", "n", 2) == "OK"
    follower.catch_up()
    assert restored("backups") == ("2", "")


@pytest.mark.parametrize("options", ["size=16m", "size=16m,nr_inodes=40"])
def test_keep_makes_room_on_a_full_disk(mount, options):
    disk = mount(options)
    for number in 1, 2, 3:
        back_up(number, folder=disk / "backups")
    fill_disk(disk / "filler", with_files="inodes" in options)
    back_up(4, "--keep", 1, folder=disk / "backups")
    assert len(listed("number", disk / "backups")) == 1
    assert restored(disk / "backups") == ("4", "")


def test_a_full_disk_keeps_the_last_sound_backup(mount):
    disk = mount("size=16m")
    for number in 1, 2:
        back_up(number, folder=disk / "backups")
    flip_a_bit(next(disk.glob("backups/000002/*.log")))
    fill_disk(disk / "filler")
    ashlar("db", "set", "n", 3)
    assert "space" in ashlar("db", "backup", disk / "backups", "--keep", 1, code=None).stderr
    assert restored(disk / "backups", "--backup", 1) == ("1", "")


def test_times_are_read_as_they_are_meant(server, follow, monkeypatch):
    client = server.connect()
    follower = follow(server.dir, "--follow").catch_up()
    assert client("SET", "n", 1) == client("SAVE") == "OK"
    logged = re.search(r'time=(\S+).*backup finished', server.log.read_text())[1]
    second = datetime.datetime.fromtimestamp(int(time.time()) + 1, datetime.timezone.utc)
    time.sleep(1.1)
    assert client("SET", "n", 2) == "OK"
    follower.catch_up()
    plain = f"{second:%F %T}"
    monkeypatch.setenv("TZ", "UTC")
    assert restored("backups", "--to", plain) == ("1", "")
    monkeypatch.setenv("TZ", "IST-5:30")
    refusal = ashlar("restore", "backups", "x", "--to", plain, code=2).stderr
    assert f"For local time write '{plain}+05:30'" in refusal
    local = second.astimezone(datetime.timezone(datetime.timedelta(hours=-7)))
    for moment in local.isoformat(), logged, f"time={logged}":
        assert restored("backups", "--to", moment) == ("1", "")
    for past in "10 minutes ago", "10m":
        assert "old enough" in ashlar("restore", "backups", "x", "--to", past, code=1).stderr


def open_to_others(folder):
    return [path for path in [pathlib.Path(folder), *pathlib.Path(folder).rglob("*")]
            if path.stat().st_mode & 0o77 and path.name not in ("LOCK", "SCHEDULE", "IDLE")
            and (path.is_dir() or path.stat().st_size) and not path.name.startswith(".")]


def test_copies_are_as_private_as_the_database(follow, request):
    request.addfinalizer(lambda umask=os.umask(0o22): os.umask(umask))
    back_up(1, folder="usual")
    restore("usual", "new")
    assert stat.S_IMODE(os.stat("usual").st_mode) == stat.S_IMODE(os.stat("new").st_mode) == 0o750
    os.chmod("db", 0o700)
    follower = follow("db", "--follow", "--after", f"{UPLOAD} bucket").catch_up()
    ashlar("--log-archive", "archive", "db", "set", "n", 2)
    assert follower.catch_up().stop() == 0
    ashlar("db", "backup", "once")
    ashlar("db", "checkpoint", "checkpoint")
    ashlar("db", "repair", "repaired")
    ashlar("db", "export", "export")
    ashlar("db", "find", "--output", "found.csv")
    assert {stat.S_IMODE(os.stat(name).st_mode) for name in ("export", "found.csv")} == {0o600}
    shell("cp -r --no-preserve=mode bucket/* downloaded; mkdir empty")
    ashlar("restore", "backups", "empty")
    restore("downloaded", "new")
    for folder in "backups", "once", "bucket", "checkpoint", "repaired", "empty", "new":
        assert open_to_others(folder) == []
    assert stat.S_IMODE(os.stat("archive").st_mode) == 0o700


def test_a_follower_that_is_stopped_names_its_unfinished_upload(follow):
    ashlar("db", "set", "n", 1)
    follower = follow("db", "--follow", "--after", "sleep 600").catch_up()
    assert follower.stop() == 12
    assert "the --after command was stopped before it had finished" in follower.log.read_text()


def test_a_disk_without_inodes_is_full(mount, start_server):
    disk, port = mount("size=512m,nr_inodes=100"), AdminPort(free_port())
    start_server("--dir", disk / "db", "--admin-port", port.port)
    wait_until(lambda: port.wait().get("/readyz").status == 200)
    fill_disk(disk / "filler", with_files=True)
    assert "the disk is full" in port.get("/readyz").text
    scrape = port.get("/metrics").text
    assert "\nashlar_disk_full 1" in scrape and "\nashlar_disk_inodes 100" in scrape
    shutil.rmtree(disk / "filler")
    assert port.get("/readyz").status == 200


def test_an_empty_folder_or_mount_is_restored_into(mount):
    back_up(1)
    os.mkdir("empty")
    for folder in "empty", mount("size=256m"):
        ashlar("restore", "backups", folder)
        assert ashlar(folder, "get", "n").stdout == "1\n"
        assert "there already" in ashlar("restore", "backups", folder, code=2).stderr


def test_a_private_cluster_with_a_full_backup_disk(small_disk, mount, make_cluster):
    folder = small_disk / "backups"
    cluster = make_cluster("--backup-dir", folder, nodes=1, shards=2, gateway=True).start()
    cluster.nodes[0].dir.chmod(0o700)
    url, client = f"redis://127.0.0.1:{cluster.nodes[0].gateway_port}", cluster.nodes[0].gateway()
    for number in 1, 2, 3, 4:
        values = [word for key in "abcd" for word in (key, os.urandom(99999))]
        send(client, ("MSET", "n", number, *values), ("ASH.COMPACT",))
        if number == 4:
            fill_disk(small_disk / "filler")
        ashlar(url, "backup", "--keep", 1 if number == 4 else 9)
    assert len(listed("id", folder)) == 1
    assert stat.S_IMODE(folder.stat().st_mode) == 0o700

    (small_disk / "filler").unlink()
    ashlar(url, "backup", "--keep", 2)
    older = listed("id", folder)[0]["id"]
    flip_a_bit(max(folder.glob("shard-*/0*/MANIFEST*")))
    volume = mount("size=512m")
    (volume / "lost+found").mkdir()
    command = ["restore", "--dir", volume, "--from", folder]
    assert f"intact: --backup {older}" in run_to_exit(*command).stderr
    assert run_to_exit(*command, "--backup", older).returncode == 0
    assert stat.S_IMODE(volume.stat().st_mode) & 0o77 == 0
    assert make_cluster("--dir", volume, nodes=1).start().client()("GET", "n") == b"4"


@pytest.mark.long
def test_a_cluster_makes_room_while_a_shard_is_still_in_the_failed_backup(mount, make_cluster):
    disk = mount("size=512m,nr_inodes=200")
    folder = disk / "backups"
    cluster = make_cluster("--backup-dir", folder, nodes=1, shards=2, gateway=True).start()
    url = f"redis://127.0.0.1:{cluster.nodes[0].gateway_port}"
    for _ in range(3):
        ashlar(url, "backup", "--keep", 9)
    fill_disk(disk / "filler", with_files=True)
    # One shard gets the last inode, and keeps its folder locked while it waits for the other.
    (disk / "filler/0").unlink()
    ashlar(url, "backup", "--keep", 1)
    assert len(listed("id", folder)) == 1
    assert len(list(folder.glob("shard-*/0*"))) == 2
