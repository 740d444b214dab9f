"""The program: its settings, refusals, signals and log."""
import json
import os
import pathlib
import re
import resource
import signal
import subprocess

import pytest

from client import Client
from servers import free_port, run_to_exit, server_command, wait_until

MANUAL = pathlib.Path(__file__).parents[2] / "docs/man/ashlar-server.1"
# Reserved for documentation: no machine has these, so even a broken guard cannot listen on them.
REMOTE_ADDRESSES = ["192.0.2.1", "2001:db8::1", "127.0.0.1,192.0.2.1", "::ffff:192.0.2.1"]


def run(*flags, **variables):
    return run_to_exit(*flags, env={**os.environ, **variables})


def setting(client, name):
    return client("CONFIG", "GET", name)[1].decode()


@pytest.fixture
def check(tmp_path):
    """Runs --check-config, which must not create the database."""
    yield lambda *flags, **variables: run("--check-config", "--dir", tmp_path / "db", *flags,
                                          **variables)
    assert not (tmp_path / "db").exists()


@pytest.fixture
def launch(tmp_path):
    """Starts the program with exactly these flags, and returns its "server ready" event."""
    processes = []
    log = tmp_path / "log.txt"

    def start(*flags):
        with log.open("w") as output:
            processes.append(subprocess.Popen(
                server_command("--log-format", "json", "--admin-port", 0, *flags),
                stderr=output, cwd=tmp_path))
        line = wait_until(lambda: re.search(r'.*"server ready".*\n', log.read_text()))
        return json.loads(line[0])

    yield start
    for process in processes:
        process.terminate()
        assert process.wait(60) == 0


def test_version_and_help():
    assert re.fullmatch(r"ashlar-server \d+\.\d+\.\d+\n", run("--version").stdout)
    result = run("--help")
    assert result.returncode == 0
    flags = set(re.findall(r"--([a-z][a-z-]+)", result.stdout))
    assert flags == set(re.findall(r"Fl Fl ([a-z-]+)", MANUAL.read_text()))


def test_the_folder_is_required():
    result = run()
    assert result.returncode == 2 and "--dir is required" in result.stderr


def test_defaults(launch, tmp_path):
    client = Client(int(launch("--dir", "data/", "--port", 0)["port"]))
    assert setting(client, "durability") == "disk"
    assert setting(client, "bind") == "127.0.0.1"
    assert setting(client, "dir") == str(tmp_path.resolve() / "data")
    assert setting(client, "backup-dir") == str(tmp_path.resolve() / "data.backups")
    client.close()


@pytest.mark.parametrize("flag, value", [
    ("--port", 65536), ("--port", "x"), ("--durability", "never"), ("--memory", "1M"),
    ("--memory", "12X"), ("--memory", "nan"), ("--memory", "99999999999T"), ("--threads", 1000),
    ("--client-memory", 5), ("--bind", "example"), ("--bind", ","), ("--log-format", "xml"),
    ("--log-level", "loud"), ("--maxclients", 0), ("--unix-socket", "s" * 200),
    ("--password-file", ""), ("--no-such-flag", 1), ("--password", "secret")])
def test_a_bad_value_is_refused(check, flag, value):
    result = check(flag, value)
    assert result.returncode == 2 and flag in result.stderr


def test_flag_before_variable_before_file(start_server, tmp_path):
    config = tmp_path / "ashlar.toml"
    config.write_text('maxclients = 101\ntimeout = 102\nslowlog_max_len = 103\n'
                      'client-memory = "0.5G"\nbind = ["127.0.0.1", "127.0.0.2"]\n')
    variables = {"ASHLAR_CONFIG": str(config), "ASHLAR_MAXCLIENTS": "201", "ASHLAR_TIMEOUT": "202",
                 "ASHLAR_SLOWLOG_MAX_LEN": "", "ASHLAR_UNRELATED": "x"}
    client = start_server("--maxclients", 301, env={**os.environ, **variables}).connect()
    names = ["maxclients", "timeout", "slowlog-max-len", "client-memory", "bind"]
    assert [setting(client, name) for name in names] == [
        "301", "202", "103", str(1 << 29), "127.0.0.1 127.0.0.2"]


def service_links(protocol):
    """What Kubernetes and Docker set for services whose names begin like any setting's."""
    settings = re.findall(r"--([a-z][a-z-]+)", run("--help").stdout)
    names = [["ASHLAR", *name.upper().split("-")] for name in settings]
    url, port = f"{protocol}://127.0.0.1:1", f"PORT_1_{protocol.upper()}"
    values = {"SERVICE_HOST": "127.0.0.1", "SERVICE_PORT": "1", "SERVICE_PORT_ADMIN": "1",
              "PORT": url, port: url, f"{port}_PROTO": protocol, f"{port}_PORT": "1",
              f"{port}_ADDR": "127.0.0.1", "NAME": "/app/ashlar", "ENV_ASHLAR_PORT": "1"}
    return {"_".join([*words[:length + 1], suffix]): value for words in names
            for length in range(len(words)) for suffix, value in values.items()}


@pytest.mark.parametrize("protocol", ["tcp", "udp", "sctp"])
def test_service_links_are_not_settings(launch, check, tmp_path, monkeypatch, protocol):
    for name, value in service_links(protocol).items():
        monkeypatch.setenv(name, value)
    assert check().returncode == 0
    assert check(ASHLAR_PORT="tcp").returncode == 2
    port = free_port()
    (tmp_path / "a.toml").write_text(f"port = {port}\n")
    assert launch("--dir", "data", "--config", "a.toml")["port"] == str(port)
    assert "ASHLAR_PORT" in (tmp_path / "log.txt").read_text()


@pytest.mark.parametrize("text, message", [
    ("port = 1\n\nprot = 2\n", ":3: prot: unknown key"), ("[server]\nport = 1\n", ":1: server"),
    ("\nport = \n", ":2: "), ("\nport = 70000\n", ":2: port: argument must be between"),
    ("port = [1]\n", ":1: port: expected"), ('bind = "127.0.0.1\\u0000x"\n', "zero byte"),
    ('log-level = "info"\nlog_level = "info"\n', "twice"), ("#" * 40000, "more than")],
    ids=range(8))
def test_a_bad_file_is_refused_with_its_line(check, tmp_path, text, message):
    (tmp_path / "a.toml").write_text(text)
    result = check("--config", tmp_path / "a.toml")
    assert result.returncode == 2 and "a.toml" in result.stderr and message in result.stderr


def test_a_bad_variable_is_named(check):
    assert "ASHLAR_PORT: " in check(ASHLAR_PORT="x").stderr
    assert check("--port", 1, ASHLAR_PORT="x").returncode == 0


@pytest.mark.parametrize("address", REMOTE_ADDRESSES)
def test_listening_beyond_loopback_is_refused_before_anything_is_opened(tmp_path, address):
    result = run("--dir", tmp_path / "db", "--bind", address)
    assert result.returncode == 2 and "without a password" in result.stderr
    assert not (tmp_path / "db").exists()


@pytest.mark.parametrize("address", ["0.0.0.0", "::"])
def test_listening_beyond_loopback_needs_a_password_or_the_flag(check, tmp_path, address):
    (tmp_path / "password").write_text("secret\n")
    assert check("--bind", address).returncode == 2
    assert check("--bind", address, "--bind", "127.0.0.1").returncode == 2
    assert check("--bind", address, ASHLAR_ALLOW_REMOTE_WITHOUT_PASSWORD="false").returncode == 2
    assert check("--bind", address, "--allow-remote-without-password=false").returncode == 2
    assert check("--bind", address, "--allow-remote-without-password").returncode == 0
    assert check("--bind", address, "--password-file", tmp_path / "password").returncode == 0
    assert check("--bind", "localhost,127.1.2.3,::1").returncode == 0


@pytest.mark.parametrize("content", [None, "", "\n", "secret\nmore\n", "secret" * 1000],
                         ids=["missing", "empty", "blank", "two lines", "long"])
def test_a_bad_password_file_is_refused(check, tmp_path, content):
    if content is not None:
        (tmp_path / "password").write_text(content)
    result = check("--password-file", tmp_path / "password")
    assert result.returncode == 2 and str(tmp_path / "password") in result.stderr
    assert "secret" not in result.stderr


def test_a_busy_port_a_locked_folder_and_a_foreign_folder(server, tmp_path):
    result = run("--dir", tmp_path / "other", "--port", server.port)
    assert result.returncode == 5 and str(server.port) in result.stderr
    result = run("--dir", server.dir, "--port", free_port())
    assert result.returncode == 5 and str(server.process.pid) in result.stderr
    assert run("--dir", server.folder, "--port", free_port()).returncode == 2
    assert server.connect()("PING") == "PONG"


def test_a_unix_socket_is_replaced_after_a_kill_and_removed_at_the_end(start_server, tmp_path):
    server = start_server("--unix-socket", "socket", cwd=tmp_path)
    server.kill()
    server.start(cwd=tmp_path)
    client = wait_until(lambda: server.connect()("PING") and Client(tmp_path / "socket"))
    assert b" flags=U " in client("CLIENT", "INFO")
    client.close()
    assert server.stop() == 0
    assert not (tmp_path / "socket").exists()


def test_port_0_with_a_unix_socket_turns_tcp_off(launch, tmp_path):
    launch("--dir", "db", "--port", 0, "--unix-socket", "socket")
    client = Client(tmp_path / "socket")
    assert setting(client, "port") == "0"
    client.close()


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_stops_it_cleanly(server, client, number):
    server.process.send_signal(signal.SIGHUP)
    server.process.send_signal(signal.SIGPIPE)
    assert client("SET", "k", "v") == "OK"
    server.connect().send("BLPOP", "list", 0)
    assert server.stop(number) == 0
    assert server.start().connect()("GET", "k") == b"v"


def test_the_descriptor_limit_is_raised(start_server):
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    server = start_server(
        preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (100, hard)))
    assert resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE) == (hard, hard)


@pytest.mark.parametrize("log_format", ["text", "json"])
def test_a_clients_text_stays_inside_one_value_of_the_log(start_server, log_format):
    server = start_server("--log-format", log_format, "--log-level", "debug")
    text = b'marker" a="b\\\nlevel=error \x1b[2J\xff\x00{}%v' + b"x" * 10000
    server.connect()("EVAL", "redis.log(redis.LOG_WARNING, ARGV[1])", 0, text)
    assert server.stop() == 0
    lines = server.log.read_bytes().decode("ascii").splitlines()
    assert sum("marker" in line for line in lines) == 1
    for line in lines:
        assert line.isprintable() and len(line) < 5000
        if log_format == "json":
            assert {"time", "level", "event"} <= set(json.loads(line))
        else:
            assert re.fullmatch(r'time=\S+Z level=\w+( \w+="([^"\\]|\\.)*")+', line)


def test_the_log_level_drops_events(start_server):
    server = start_server("--log-level", "error")
    assert server.stop() == 0
    assert server.log.read_text() == ""


@pytest.mark.parametrize("words, counterpart", [
    ("--appendonly yes", "--durability"), ("--maxmemory=1gb", "--memory"),
    ("--maxmemory-policy allkeys-lru", "evicts no keys"), ("--save 60 1", "--backup-dir"),
    ("--daemonize yes", "systemd"), ("--slave-priority 1", "--replica-priority"),
    ("--replicaof 127.0.0.1 1", "HOST:PORT"), ("--bind 127.0.0.1 ::1", "commas"),
    ("redis.conf", "--config FILE takes TOML"), ("redis.conf --loglevel debug", "--log-level")])
def test_arguments_for_redis_get_their_counterpart(check, words, counterpart):
    result = check(*words.split())
    assert result.returncode == 2 and counterpart in result.stderr


@pytest.mark.parametrize("comments", [0, 10000])
def test_a_redis_conf_gets_its_counterparts(check, tmp_path, comments):
    (tmp_path / "settings").write_text("# comment\n" * comments + "port 1\nrequirepass hunter2\n")
    message = check("--config", tmp_path / "settings").stderr
    assert "redis.conf" in message and "--password-file" in message and "hunter2" not in message


@pytest.mark.parametrize("name", ["dump.rdb", "appendonlydir", "appendonly.aof"])
def test_redis_files_in_the_data_directory_get_a_hint(tmp_path, server, name):
    server.stop()
    for folder in tmp_path, server.dir:
        (folder / name).write_text("REDIS")
    assert "ashlar FOLDER import" in run("--dir", tmp_path, "--port", 0, "--admin-port", 0).stderr
    assert server.start().connect()("PING") == "PONG"
    assert "ashlar FOLDER import" in server.log.read_text()
