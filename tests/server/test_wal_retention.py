"""The operator sees that a change feed has turned WAL retention on, and turns it off."""
import contextlib
import signal

import pytest

from admin_port import add_admin_ports, start_admin  # noqa: F401
from client import Error
from replicas import write_mebibytes
from servers import wait_until

# flake8: noqa: F811
MIB = 1 << 20


@pytest.fixture
def config(tmp_path):
    (tmp_path / "ashlar.toml").touch()
    return tmp_path / "ashlar.toml"


@pytest.fixture(params=["alone", pytest.param("cluster", marks=pytest.mark.long)])
def port(request, start_admin, make_cluster, config):
    if request.param == "alone":
        return start_admin("--config", config, "--memory", "16M")
    cluster = make_cluster("--config", config, "--memory", "64M", nodes=1, shards=1)
    [port] = add_admin_ports(cluster)
    cluster.start()
    return port


def is_active(port):
    value = port.server.connect().info()["ashlar_wal_retention_active"]
    assert f"\nashlar_wal_retention_active {value}\n" in port.get("/metrics").text
    return value == "1"


def disk_bytes(server):
    total = 0
    for path in server.dir.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            total += 0 if "raft-log" in path.parts else path.stat().st_size
    return total


def follow_and_overwrite(server):
    """Returns the retained bytes."""
    client = server.connect()
    assert not isinstance(reply := client("ASH.CHANGES", "PREFIX", "{a}"), Error), reply
    write_mebibytes(client, 24, keys=1)
    write_mebibytes(client, 8, keys=1, value_bytes=2 * MIB)
    assert client("ASH.COMPACT") == "OK"
    return int(client.info()["ashlar_wal_retained_bytes"])


def crash(port):
    port.server.kill()
    port.server.log.unlink()
    port.server.start()
    wait_until(lambda: port.get("/readyz").status == 200)


def test_retention_is_shown_and_stays_off(port, config):
    server = port.server
    is_node = "--cluster-init" in server.flags
    assert is_active(port) == is_node
    assert 20 * MIB < follow_and_overwrite(server) < 40 * MIB and is_active(port)
    assert is_node or "ASH.CHANGES by the user default at 127.0.0.1:" in server.log.read_text()
    crash(port)
    assert is_active(port)
    wait_until(lambda: "WAL retention is on" in server.log.read_text())

    before = disk_bytes(server)
    config.write_text("repl-backlog-size = 0\n")
    server.process.send_signal(signal.SIGHUP)
    wait_until(lambda: disk_bytes(server) < before - 26 * MIB)
    assert not is_active(port)
    crash(port)
    assert server.connect()("GET", "bulk:0").startswith(b"3")
    assert follow_and_overwrite(server) == 0 and not is_active(port)
    assert "WAL retention" not in server.log.read_text()


@pytest.mark.long
def test_a_token_outlives_a_restart(port):
    token = port.server.connect()("ASH.CHANGES")[0]
    follow_and_overwrite(port.server)
    crash(port)
    reply = port.server.connect()("ASH.CHANGES", "AFTER", token, "COUNT", 1)
    assert not isinstance(reply, Error), reply
    assert reply[1][0][2][0][:2] == [b"set", b"bulk:0"]
