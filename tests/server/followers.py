"""Runs `ashlar DB backup` beside a server, and restores what it has written."""
import contextlib
import itertools
import json
import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import time

import pytest

from servers import wait_until

UPLOAD = os.environ.get("ASHLAR_UPLOAD",
                        pathlib.Path(__file__).resolve().parents[2] / "tools/backup/rclone-upload")


def ashlar(*words, code=0):
    done = subprocess.run([os.environ["ASHLAR_PROGRAM"], *map(str, words)], capture_output=True,
                          text=True, timeout=600)
    assert code is None or done.returncode == code, done.stdout + done.stderr
    return done


def listed(field, *folders):
    """The lines of `ashlar backups` that have the field: "number", "to_us" or "id"."""
    lines = ashlar("backups", *folders, "--json", code=None).stdout.splitlines()
    return [row for row in map(json.loads, lines) if field in row]


def restore(folder, destination, *options):
    """Returns its messages."""
    shutil.rmtree(destination, ignore_errors=True)
    return ashlar("restore", folder, destination, *options).stderr


def restore_as_advised(folder, destination, *options):
    """Runs the last command that a refusal gives. Returns the first outcome."""
    shutil.rmtree(destination, ignore_errors=True)
    done = ashlar("restore", folder, destination, *options, code=None)
    if done.returncode == 2 and "run: ashlar " in done.stderr:
        assert not os.path.exists(destination)
        ashlar(*shlex.split(done.stderr.split("run: ashlar ")[-1]), code=None)
    return done


class Follower:
    """`ashlar TARGET backup FOLDER OPTION…`. Its output goes to the file `log`."""

    def __init__(self, target, folder, *options, log=None, **popen_options):
        self.folder = folder
        self.log = log or folder.with_name(folder.name + ".log")
        self.command = [os.environ["ASHLAR_PROGRAM"], str(target), "backup", folder,
                        *map(str, options)]
        self.popen_options = popen_options
        self.process = None

    def start(self):
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log, **self.popen_options)
        return self

    def catch_up(self):
        """Waits until the present moment can be restored."""
        def has_passed(now_us=time.time() * 1e6):
            assert self.process.poll() is None, self.log.read_text()
            time.sleep(0.1)
            return any(period["to_us"] > now_us for period in listed("to_us", self.folder))
        wait_until(has_passed, 120)
        return self

    def wait_for(self, text):
        wait_until(lambda: text in self.log.read_text(), 60)

    def stop(self, signal_number=signal.SIGTERM):
        self.process.send_signal(signal_number)
        return self.process.wait(60)


@pytest.fixture
def follow(tmp_path):
    """follow(TARGET, OPTION…, folder=…) gives a running Follower."""
    started = []

    def start(target, *options, folder=tmp_path / "backups", **more):
        started.append(Follower(target, folder, *options, **more))
        return started[-1].start()

    yield start
    for follower in started:
        if follower.process.poll() is None:
            follower.stop(signal.SIGKILL)


def fill_disk(path, with_files=False):
    """Uses up the disk's space with that file, or its inodes with files in that folder."""
    with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
        if with_files:
            path.mkdir()
        file = None if with_files else stack.enter_context(path.open("wb", buffering=0))
        for number in itertools.count():
            (path / str(number)).touch() if with_files else file.write(bytes(1 << 16))


def metrics_in(path):
    lines = path.read_text().splitlines() if path.exists() else []
    return {name.removeprefix("ashlar_backup_"): int(value)
            for name, value in (line.split() for line in lines if not line.startswith("#"))}
