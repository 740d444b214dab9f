"""SIGHUP, and what the server tells systemd and the `ashlar` program."""
import os
import signal
import socket
import subprocess
import threading

import pytest

from servers import Ashlar, wait_until


def reload(server):
    """Sends SIGHUP, and returns what is logged until it is handled."""
    before = len(server.log.read_text())
    server.process.send_signal(signal.SIGHUP)
    wait_until(lambda: "reloaded" in server.log.read_text()[before:])
    return server.log.read_text()[before:]


def setting(client, name):
    return client("CONFIG", "GET", name)[1].decode()


@pytest.fixture
def config(tmp_path):
    path = tmp_path / "ashlar.toml"
    path.write_text("maxclients = 100\ntimeout = 500\n")
    return path


def test_changed_limits_are_applied_and_others_keep_their_value(start_server, config):
    server = start_server("--config", config)
    client = server.connect()
    assert client("CONFIG", "SET", "slowlog-max-len", 7) == "OK"
    config.write_text("maxclients = 200\n")
    assert "configuration reloaded" in reload(server)
    assert [setting(client, name) for name in ("maxclients", "timeout", "slowlog-max-len")] == [
        "200", "0", "7"]


@pytest.mark.parametrize("line", ["timeout = = 3", "timeout = -1", "no-such-key = 1",
                                  'password-file = "missing"', 'tls-client-certs = "maybe"'])
def test_a_bad_file_names_its_line_and_changes_nothing(start_server, config, line):
    server = start_server("--config", config)
    config.write_text(f"maxclients = 200\n{line}\n")
    logged = reload(server)
    assert "not reloaded" in logged and f"{config}:2" in logged
    client = server.connect()
    assert (setting(client, "maxclients"), setting(client, "timeout")) == ("100", "500")


def test_a_bad_users_file_keeps_the_limits_too(start_server, config, tmp_path):
    server = start_server("--config", config)
    users = tmp_path / "users"
    users.write_text("user default on nopass ~* &* +@all\nuser ann on +no-such-command\n")
    config.write_text(f'maxclients = 200\nusers-file = "{users}"\n')
    assert f"{users}:2" in reload(server)
    assert setting(server.connect(), "maxclients") == "100"


def test_a_setting_that_needs_a_restart_is_named(start_server, config):
    server = start_server("--config", config)
    config.write_text("threads = 3\n")
    logged = reload(server)
    assert "needs a restart" in logged and 'setting="threads"' in logged


def test_a_new_password_is_required_of_new_connections(start_server, tmp_path):
    password = tmp_path / "password"
    password.write_text("first secret\n")
    server = start_server("--password-file", password)
    password.write_text("second secret\n")
    assert "secret" not in reload(server)
    client = server.connect()
    assert client("AUTH", "first secret").startswith("WRONGPASS")
    assert client("AUTH", "second secret") == "OK"


def test_a_password_from_a_pipe_is_kept(start_server, config, tmp_path):
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    threading.Thread(target=pipe.write_text, args=["secret\n"], daemon=True).start()
    server = start_server("--config", config, "--password-file", pipe)
    config.write_text("maxclients = 200\n")
    assert "configuration reloaded" in reload(server)
    client = server.connect()
    assert client("AUTH", "secret") == "OK" and setting(client, "maxclients") == "200"


def test_a_replica_reconnects_with_the_new_password(start_server, tmp_path):
    password = tmp_path / "password"
    password.write_text("first secret\n")
    primary = start_server("--password-file", password)
    replica = start_server("--password-file", password, "--replicaof", f"127.0.0.1:{primary.port}")
    password.write_text("second secret\n")
    reload(replica)
    primary.stop()
    writer, reader = primary.start().connect(), replica.connect()
    assert [client("AUTH", "second secret") for client in (writer, reader)] == ["OK", "OK"]
    assert writer("SET", "a", "after") == "OK"
    wait_until(lambda: reader("GET", "a") == b"after")


def test_tls_is_not_turned_on_by_a_reload(start_server, config):
    server = start_server("--config", config)
    config.write_text('tls-cert-file = "a.pem"\ntls-key-file = "b.pem"\n')
    assert "needs a restart" in reload(server)
    assert server.connect()("PING") == "PONG"


def test_an_admin_port_that_was_asked_for_must_be_free(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        result = subprocess.run(Ashlar(tmp_path, "--admin-port", port).command(), text=True,
                                capture_output=True, timeout=60)
    assert result.returncode == 5 and str(port) in result.stderr


def test_systemd_is_told_each_change_of_state(start_server):
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        name = f"ashlar-test-{os.getpid()}"
        manager.bind("\0" + name)
        manager.settimeout(60)
        server = start_server(env={**os.environ, "NOTIFY_SOCKET": "@" + name})
        assert manager.recv(100) == b"READY=1"
        assert server.connect()("SET", "a", 1) == "OK"
        reload(server)
        assert server.stop() == 0
        assert [manager.recv(100) for _ in range(3)] == [b"RELOADING=1", b"READY=1", b"STOPPING=1"]


def test_the_folder_names_the_url_while_the_server_runs(server):
    assert server.connect()("PING") == "PONG"
    assert (server.dir / "SERVER").read_text() == f"redis://127.0.0.1:{server.port}\n"
    assert server.stop() == 0
    assert not (server.dir / "SERVER").exists()
