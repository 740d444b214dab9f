"""A restore has all commits up to its time, or is refused with a command that works."""
import shlex
import shutil
import time


def follow_advice(ashlar, *words, code=2):
    """Returns the refusal, after it has run the last command in that."""
    refusal = ashlar.run("restore", "backups", *words, code=code).err
    assert not (ashlar.folder / words[0]).exists()
    ashlar.run(*shlex.split(refusal.split("run: ashlar ")[-1]))
    return refusal


def write(ashlar, script):
    ashlar.run("--log-archive", "log", "db", stdin=script)


def test_a_time_that_the_archive_may_not_reach_is_refused(ashlar):
    write(ashlar, "set a 1\nbackup backups\n")
    assert "may end before" in follow_advice(ashlar, "no log", "--archive", "log", "--to", "0s")
    write(ashlar, "set b 2\n")
    moment = f"@{time.time():.6f}"
    assert "may end before" in follow_advice(ashlar, "short", "--archive", "log", "--to", moment)
    write(ashlar, "del b\n")
    assert ashlar.run("restore", "backups", "whole", "--archive", "log", "--to", moment).err == ""
    assert [ashlar.run(name, "keys").out for name in ("no log", "short", "whole")] == [
        "a\n", "a\nb\n", "a\nb\n"]


def test_an_archive_alone_is_replayed_up_to_a_gap(ashlar):
    write(ashlar, "set a 1\nbackup backups\nset b 2\n")
    ashlar.run("restore", "backups", "all", "--archive", "log")
    for key in "cd":
        ashlar(stdin=f"set {key} 3\nflush\n")
    write(ashlar, "set e 4\n")
    follow_advice(ashlar, "part", "--archive", "log", code=9)
    assert ashlar.run("all", "keys").out == "a\nb\n"
    assert ashlar.run("part", "keys").out.startswith("a\nb\n")


def test_an_incomplete_backup_is_not_passed_over(ashlar):
    for key in "ab":
        ashlar(stdin=f"set {key} 1\nbackup backups --keep 9\n")
    shutil.move(ashlar.folder / "backups/000002/BACKUP", ashlar.folder)
    assert "000002 is incomplete" in follow_advice(ashlar, "older")
    assert ashlar.run("older", "keys").out == "a\n"


def test_a_time_needs_its_zone_outside_utc(ashlar):
    ashlar("set", "k", 1)
    ashlar.environment["TZ"] = "IST-5:30"
    assert "'2200-01-01T00:00:00+05:30'" in ashlar("expire", "k", "2200-01-01", code=2).err
    assert "@1900000000" in ashlar("expire", "k", 1900000000, code=2).err
    assert ashlar("ttl", "k").out == "never expires\n"
