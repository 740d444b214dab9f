"""--wait: processes take turns at the lock of a database."""

import contextlib
import os
import pty
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

QUICK = ["--memory", "32M", "--durability", "process"]


@contextlib.contextmanager
def lock_held(ashlar):
    with subprocess.Popen([ashlar.path, "db"], cwd=ashlar.folder, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as holder:
        holder.stdin.write(b"increment n\n")
        holder.stdin.flush()
        assert holder.stdout.readline() == b"1\n"
        yield holder


@pytest.mark.parametrize("at_once", [4, 20])
def test_every_waiter_gets_a_turn_also_at_creation(ashlar, at_once):
    def increment(_):
        return int(ashlar.run("--wait", "4m", *QUICK, "db", "increment", "n").out)

    with ThreadPoolExecutor(at_once) as pool:
        assert sorted(pool.map(increment, range(20))) == list(range(1, 21))


def test_the_wait_ends_with_the_usual_error(ashlar):
    with lock_held(ashlar) as holder:
        assert "--wait" in ashlar("increment", "n", code=5).err
        start = time.monotonic()
        done = ashlar.run("--wait", "300ms", "db", "increment", "n", code=5)
        assert time.monotonic() - start >= 0.3
        assert f"locked by process {holder.pid}" in done.err
        assert ashlar.run("--wait", "1h", "db", "get", "n").out == "1\n"


def test_commands_that_do_not_wait_share_the_folder(ashlar):
    def increment(_):
        return int(ashlar.run(*QUICK, "db", "increment", "n").out)

    with ThreadPoolExecutor(4) as pool:
        assert sorted(pool.map(increment, range(40))) == list(range(1, 41))


@pytest.mark.parametrize("command", [["increment", "n"], ["repair", "repaired"]])
def test_a_waiter_goes_on_when_the_holder_is_killed(ashlar, command):
    with ThreadPoolExecutor(1) as pool, lock_held(ashlar) as holder:
        waiter = pool.submit(ashlar.run, "--wait", "4m", "db", *command)
        time.sleep(0.3)
        assert not waiter.done()
        holder.kill()
        waiter.result()


def test_control_c_ends_the_wait_but_not_the_shell(ashlar):
    ours, theirs = pty.openpty()
    os.set_blocking(ours, False)
    with lock_held(ashlar), subprocess.Popen(
            [ashlar.path, "--wait", "1h", "db"], cwd=ashlar.folder, stdin=theirs, stdout=theirs,
            stderr=theirs, env={**ashlar.environment, "XDG_STATE_HOME": ""}) as shell:
        shown = b""
        deadline = time.monotonic() + 120
        while b"interrupted" not in shown and time.monotonic() < deadline:
            time.sleep(0.1)
            with contextlib.suppress(BlockingIOError):
                shown += os.read(ours, 65536)
            if b"db> " in shown:
                os.write(ours, b"set k v\n")
                time.sleep(0.3)
                shell.send_signal(signal.SIGINT)
        is_alive = shell.poll() is None
        shell.kill()
    os.close(ours)
    os.close(theirs)
    assert b"interrupted" in shown and is_alive


@pytest.mark.parametrize("time_text", ["soon", "-1s"])
def test_a_bad_time_is_refused(ashlar, time_text):
    assert time_text in ashlar.run(f"--wait={time_text}", "db", "set", "k", "v", code=2).err
