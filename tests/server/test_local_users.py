"""What other users of the machine can see of a server: its files, arguments and admin port."""
import pathlib
import stat
import subprocess

import pytest

from admin_port import AdminPort
from remote_programs import finish, start_ashlar
from replicas import ask, expect_equal, point, send, set_aside
from servers import free_port, run_to_exit, server_command, wait_until


def open_to_others(*folders):
    paths = [path for folder in folders for path in (folder, *folder.rglob("*"))]
    return [path for path in paths if path.stat().st_mode & stat.S_IRWXO]


def test_the_files_of_a_server_and_its_replica_are_private(start_server):
    primary, replica = start_server(umask=0), start_server(umask=0)
    for server in primary, replica:
        send(server.connect(), ["SET", "k", "v"], ["ASH.COMPACT"], ["SAVE"])
    point(replica, primary)
    expect_equal(primary, replica)
    for server in primary, replica:
        server.kill()
        assert open_to_others(server.dir, server.folder / "db.backups", *set_aside(server)) == []


def test_the_files_of_a_node_are_private(make_cluster):
    cluster = make_cluster("--cluster-shared-settings", nodes=1, shards=2, gateway=True)
    node = cluster.nodes[0].start(umask=0)
    cluster.settle()
    send(node.gateway(), ["SET", "k", "v"], ["ACL", "SETUSER", "u"], ["ASH.CLUSTER", "BACKUP"])
    node.kill()
    backups, restored = node.folder / "db.backups", node.folder / "restored"
    assert run_to_exit("restore", "--dir", restored, "--from", backups, umask=0).returncode == 0
    assert run_to_exit("recover", "--dir", node.dir, umask=0).returncode == 0
    assert open_to_others(node.dir, backups, restored) == []


@pytest.mark.parametrize("password, url", [
    ("sesame", "redis://:sesame@{}"), ("open sesame", "redis://default:open sesame@{}/0"),
    ("sesame", "redis://{}?password=sesame"), ("Q", "redis://:Q@{}")])
def test_the_process_list_shows_no_password(server, password, url):
    assert ask(server, "ACL", "SETUSER", "default", ">" + password) == "OK"
    server.password, address = password, f"127.0.0.1:{server.port}"
    program = start_ashlar(url.format(address))
    program.stdin.write("set k v\n")
    program.stdin.flush()
    wait_until(lambda: ask(server, "GET", "k") == b"v")
    shown = pathlib.Path(f"/proc/{program.pid}/cmdline").read_text().split("\0")[1]
    assert finish(program)[0] == 0
    assert address in shown and password not in shown


@pytest.mark.parametrize("words", ["--requirepass sesame", "--masterauth=sesame",
                                   "--replicaof redis://:sesame@127.0.0.1:1"])
def test_the_server_takes_and_repeats_no_password(tmp_path, words):
    result = run_to_exit("--check-config", "--dir", tmp_path / "db", *words.split())
    assert result.returncode == 2 and "sesame" not in result.stderr


def test_the_admin_port_does_not_follow_bind_beyond_loopback(tmp_path):
    """No machine has that address. Without a TCP port for clients, nothing else needs it."""
    port = free_port()
    process = subprocess.Popen(server_command(
        "--dir", tmp_path / "db", "--port", 0, "--unix-socket", "socket", "--admin-port", port,
        "--bind", "192.0.2.1", "--allow-remote-without-password"), cwd=tmp_path)
    try:
        assert AdminPort(port).wait().get("/healthz").status == 200
    finally:
        process.terminate()
    assert process.wait(60) == 0
