"""The admin port while the server starts and stops, and after a failure."""
import contextlib
import fcntl
import signal
import socket
import subprocess

import pytest

from admin_port import add_admin_ports, admin, start_admin  # noqa: F401
from certificates import Authority
from servers import wait_until

# flake8: noqa: F811


def check_alive_but_not_ready(port, reason):
    assert port.get("/healthz").status == port.get("/").status == 200
    assert "\nashlar_ready 0\n" in port.get("/metrics").text
    for response in (port.get("/readyz"), port.get("/api/session"), port.log_in("default", "x"),
                     port.post("/api/commands", {"commands": [["PING"]]})):
        assert response.status == 503 and reason in response.text


@contextlib.contextmanager
def held_file(path):
    """Another process that opens the file waits. Gives a test of whether one does."""
    previous = signal.signal(signal.SIGIO, signal.SIG_IGN)
    with path.open("r+b") as file:
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        yield lambda: fcntl.fcntl(file, fcntl.F_GETLEASE) != fcntl.F_WRLCK
    signal.signal(signal.SIGIO, previous)


def check_recovery(port, folder):
    server = port.server
    assert port("SET", "k", "v") == "OK"
    server.kill()
    with held_file(folder / "CURRENT") as is_awaited, server.log.open("ab") as log:
        server.process = subprocess.Popen(server.command(), stderr=log)
        wait_until(is_awaited)
        check_alive_but_not_ready(port, "starting")
    wait_until(lambda: port.get("/readyz").status == 200)
    assert port("GET", "k") == "v"


def test_probes_are_answered_during_recovery(admin):
    check_recovery(admin, admin.server.dir)


def test_probes_use_tls_during_recovery(start_admin, tmp_path):
    authority = Authority(tmp_path / "ca")
    port = start_admin(*authority.issue("server").flags(), context=authority.context())
    check_recovery(port, port.server.dir)


def test_probes_are_answered_during_shutdown(admin):
    # The server waits for a client that has not read its reply.
    client = admin.server.connect()
    client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
    assert client("SET", "large", bytes(12 << 20)) == "OK"
    client.send("GET", "large")
    client.file.peek()
    admin.server.process.terminate()
    wait_until(lambda: "server stopping" in admin.server.log.read_text())
    check_alive_but_not_ready(admin, "stopping")
    client.close()
    assert admin.server.process.wait(60) == 0


@pytest.mark.long
def test_a_node_is_alive_during_recovery_but_not_without_its_raft_log(make_cluster):
    cluster = make_cluster(nodes=1, shards=1)
    [port] = add_admin_ports(cluster)
    cluster.start()
    check_recovery(port, port.server.dir / "raft-log")
    for segment in port.server.dir.glob("raft-log/*.log"):
        segment.unlink()

    def fails_after_a_write():
        port.server.connect().send("SET", "k", bytes(50_000))
        return port.get("/healthz").status == 503

    wait_until(fails_after_a_write)
    port.server.kill()
