"""A restore warns unless the archived log proves that it has all commits up to its time."""

import time


def test_restore_warns_of_commits_that_may_be_missing(ashlar):
    def restore(name, *options):
        return ashlar.run("restore", "backups", name, "--archive", "log", *options).err

    ashlar.run("--log-archive", "log", "db", stdin="set a 1\nbackup backups\n")
    assert "warning: the archived log may end before" in restore("no-log", "--to", "1h")
    ashlar.run("--log-archive", "log", "db", "set", "b", 2)
    moment = int(time.time()) + 1
    assert "may end before" in restore("short-log", "--to", f"@{moment}", "--json")
    no_time = ashlar.run("restore", "backups", "no-time", "--archive", "log", code=2)
    assert "only up to a time" in no_time.err
    while time.time() <= moment:
        time.sleep(0.01)
    ashlar.run("--log-archive", "log", "db", "del", "b")
    assert restore("complete", "--to", f"@{moment}") == ""
    assert ashlar.run("complete", "get", "b").out == "2\n"
