"""The sample configuration, the users file and the systemd units of dist/."""
import ctypes
import errno
import os
import pathlib
import re
import shutil
import subprocess
import tomllib

import pytest

from followers import UPLOAD, ashlar, restore
from programs import bare_environment, run_program
from servers import free_port, wait_until

DIST = pathlib.Path(__file__).resolve().parents[2] / "dist"
SAMPLE = (DIST / "ashlar.toml").read_text()
UNIT = DIST / "ashlar-server.service"
BACKUP_UNIT = DIST / "ashlar-backup.service"
needs_systemd = pytest.mark.skipif(not shutil.which("systemd-analyze"), reason="needs systemd")


def sample_values():
    return tomllib.loads(re.sub(r"(?m)^#(?=[a-z])", "", SAMPLE))


def help_lines():
    text = run_program(os.environ["ASHLAR_SERVER"], "--help")
    lines = dict(re.findall(r"(?m)^  --([a-z-]+)(.*)$", text))
    return {name: line for name, line in lines.items()
            if name not in ("version", "config", "check-config", "hash-password")}


def check_config(tmp_path, text):
    (tmp_path / "ashlar.toml").write_text(text)
    run_program(os.environ["ASHLAR_SERVER"], "--config", tmp_path / "ashlar.toml", "--check-config",
                "--dir", tmp_path / "db")


def test_the_sample_has_every_setting_with_the_default_of_the_help():
    values, lines = sample_values(), help_lines()
    assert sorted(values) == sorted(lines)
    for name, line in lines.items():
        if default := re.search(r"\((-?\d+|[a-z]+)\)$", line):
            assert name == "dir" or str(values[name]) == default[1], name


def test_the_sample_is_valid_as_shipped_and_with_its_values(tmp_path):
    check_config(tmp_path, SAMPLE)
    # The others need files, or exclude each other.
    usable = r"(?m)^#(?=[a-z])(?!\S+-file|cluster-init|cluster-join|shards|replicas)"
    check_config(tmp_path, re.sub(usable, "", SAMPLE))


def test_the_sample_users_work_once_they_have_passwords(tmp_path, start_server):
    digest = "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b"  # of "secret"
    text = re.sub(r"(?m)^#(?=user )", "", (DIST / "users.acl").read_text())
    (tmp_path / "users.acl").write_text(text.replace("HASH", digest))
    client = start_server("--users-file", tmp_path / "users.acl").connect()
    assert client("GET", "app:1").startswith("NOAUTH")
    assert client("AUTH", "app", "secret") == "OK"
    assert client("SET", "app:1", "v") == "OK"
    assert client("SET", "other", "v").startswith("NOPERM")
    assert client("AUTH", "reader", "secret") == "OK"
    assert client("GET", "app:1") == b"v"
    assert client("DEL", "app:1").startswith("NOPERM")
    assert client("AUTH", "admin", "secret") == "OK"
    assert client("FLUSHALL") == "OK"


@pytest.mark.long
@needs_systemd
@pytest.mark.parametrize("source", [UNIT, BACKUP_UNIT], ids=["server", "backup"])
def test_systemd_accepts_the_unit_and_rates_it_as_hardened(tmp_path, source):
    unit, tools = tmp_path / source.name, pathlib.Path(os.environ["ASHLAR_SERVER"]).parent
    unit.write_text(source.read_text().replace("/usr/bin/ashlar", f"{tools}/ashlar"))
    assert unit.name not in run_program("systemd-analyze", "verify", "--man=no", unit)
    run_program("systemd-analyze", "security", "--offline=true", "--threshold=20", unit)


def system_calls(names):
    """Expands systemd's groups, such as @system-service."""
    calls = {name for name in names if not name.startswith("@")}
    for group in set(names) - calls:
        listed = subprocess.check_output(["systemd-analyze", "syscall-filter", group], text=True,
                                         env=bare_environment())
        calls |= system_calls(re.findall(r"(?m)^ +([@\w-]+)$", listed))
    return calls


def restrictions_of_the_unit(seccomp, unit=UNIT):
    """A function that applies the unit's system call filter and MemoryDenyWriteExecute=."""
    allowed, denied = re.findall(r"(?m)^SystemCallFilter=~?(.*)$", unit.read_text())
    error = re.search(r"(?m)^SystemCallErrorNumber=(.*)$", unit.read_text())[1]
    rules = seccomp.SyscallFilter(seccomp.ERRNO(getattr(errno, error)))
    for call in system_calls(allowed.split()) - system_calls(denied.split()):
        if seccomp.resolve_syscall(seccomp.Arch.NATIVE, call) >= 0:
            rules.add_rule(seccomp.ALLOW, call)

    def restrict():
        pr_set_mdwe = 65  # Linux 6.3
        ctypes.CDLL(None).prctl(pr_set_mdwe, *map(ctypes.c_ulong, (1, 0, 0, 0)))
        rules.load()

    return restrict


@pytest.mark.long
@needs_systemd
@pytest.mark.parametrize("is_cluster", [False, True], ids=["alone", "cluster"])
def test_the_server_works_under_the_filter_of_the_unit(tmp_path, start_server, is_cluster):
    restrict = restrictions_of_the_unit(pytest.importorskip("seccomp"))
    (tmp_path / "secret").write_text("a secret for the test of the unit")
    port = free_port()
    flags = ["--cluster-init", f"127.0.0.1:{port}", "--cluster-port", port, "--shards", 1,
             "--cluster-secret-file", tmp_path / "secret"] if is_cluster else []
    users = tmp_path / "users.acl"
    users.write_text("user default on nopass ~* +@all\n")
    users.chmod(0o640)
    if os.geteuid() == 0:
        os.chown(users, 1, -1)  # As in the package, the server is not its owner.
    server = start_server("--memory", "32M", "--users-file", users, *flags, preexec_fn=restrict)
    client = server.connect()
    wait_until(lambda: client("SET", "ready", 1) == "OK", 120)
    values = [os.urandom(100_000) for _ in range(600)]
    for number, value in enumerate(values):
        assert client("SET", number, value) == "OK"
    assert [client("GET", number) for number in range(600)] == values
    script = "local n = 0 for i = 1, 1e5 do n = n + i end return cjson.encode({n})"
    assert client("EVAL", script, 0) == b"[5000050000]"
    assert is_cluster or client("SAVE") == "OK"
    assert client("ACL", "SAVE") == "OK" and users.stat().st_mode & 0o777 == 0o640
    assert "level=error" not in server.log.read_text()


@pytest.mark.long
@needs_systemd
def test_a_follower_uploads_under_the_filter_of_its_unit(tmp_path, server, follow):
    restrict = restrictions_of_the_unit(pytest.importorskip("seccomp"), BACKUP_UNIT)
    follower = follow(server.dir, "--follow", "--after", f"{UPLOAD} {tmp_path / 'bucket'}",
                      preexec_fn=restrict).catch_up()
    assert server.connect()("SET", "last", "write") == "OK"
    assert follower.stop() == 0 and "warning" not in follower.log.read_text()
    restore(*(tmp_path / "bucket").iterdir(), tmp_path / "new")
    assert ashlar(tmp_path / "new", "get", "last").stdout == "write\n"
