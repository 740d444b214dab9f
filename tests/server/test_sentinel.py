"""What Sentinel needs of a server, and a failover by the real redis-sentinel."""
import hashlib
import os
import subprocess

import pytest

from client import Error
from replicas import ask, expect_equal, info, paused, point, set_aside, wait_for_link
from servers import Process, wait_until

MASTERDOWN = "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'."
# What the manuals of Redis and Valkey give Sentinel's user: commands and channels, but no keys.
SENTINEL_RULES = ("allchannels +multi +slaveof +ping +exec +subscribe +config|rewrite +role "
                  "+publish +info +client +script|kill +failover")
# Such as valkey-sentinel.
SENTINEL_PROGRAM = os.environ.get("ASHLAR_SENTINEL", "redis-sentinel")


def reconfigure(server, *primary):
    """Sends the transaction that Sentinel sends."""
    replies = server.connect().pipeline([
        ["MULTI"], ["SLAVEOF", *primary], ["CONFIG", "REWRITE"],
        ["CLIENT", "KILL", "TYPE", "normal"], ["CLIENT", "KILL", "TYPE", "pubsub"], ["EXEC"]])
    assert replies[-1][:2] == ["OK", "OK"], replies


def restart(server, *flags):
    server.kill()
    server.flags = [str(flag) for flag in flags] or server.flags
    return server.start()


def roles_after_restart(*servers):
    return [info(restart(each))["role"] for each in servers]


def test_saved_roles_survive_a_crash_and_a_full_copy(server, client, replica):
    reconfigure(replica, "NO", "ONE")
    assert client("SET", "lost", 1) == ask(replica, "SET", "kept", 1) == "OK"
    reconfigure(server, "127.0.0.1", replica.port)
    with pytest.raises(ConnectionError):
        client("PING")
    wait_until(lambda: set_aside(server))
    assert roles_after_restart(server, replica) == ["slave", "master"]
    expect_equal(replica, server)
    assert ask(server, "KEYS", "*") == [b"kept"]
    reconfigure(server, "NO", "ONE")
    assert roles_after_restart(server) == ["master"]
    assert not (server.dir / "CONFIG").exists()


def test_a_changed_configuration_replaces_what_was_saved(server, replica, start_server):
    first_flags, other = replica.flags, start_server()
    assert ask(replica, "CONFIG", "SET", "timeout", 70, "maxclients", 50, "masterauth", "hidden",
               "slave-serve-stale-data", "no") == "OK"
    reconfigure(replica, "NO", "ONE")
    assert "hidden" not in (replica.dir / "CONFIG").read_text()
    assert ask(replica, "CONFIG", "SET", "timeout", 80) == "OK"

    def settings():
        return ask(replica, "CONFIG", "GET", "maxclients", "replica-serve*", "timeout")[1::2]

    restart(replica, "--replicaof", f"127.0.0.1:{other.port}", "--maxclients", 60)
    assert (info(replica)["master_port"], settings()) == (str(other.port), [b"60", b"no", b"70"])
    assert ask(replica, "CONFIG", "REWRITE") == "OK"
    restart(replica, *first_flags)
    assert info(replica)["master_port"] == str(server.port)
    assert settings() == [b"20000", b"no", b"70"]


def test_a_damaged_file_of_settings_is_refused(server):
    server.stop()
    (server.dir / "CONFIG").write_text("timeout\t0\t5\nreplicaof\t")
    run = subprocess.run(server.command(), capture_output=True, text=True, timeout=60)
    assert run.returncode == 9 and "CONFIG: line 2" in run.stdout + run.stderr


@pytest.mark.parametrize("before", [[["MULTI"], ["SET", "k", 1]], [["WATCH", "k"], ["MULTI"]]])
def test_the_role_does_not_change_in_a_transaction_that_writes(server, client, before):
    reply = client.pipeline([*before, ["REPLICAOF", "127.0.0.1", server.port], ["EXEC"]])[-1]
    assert isinstance(reply, Error) and reply.startswith("EXECABORT")
    assert (client("EXISTS", "k"), info(server)["role"]) == (0, "master")


def test_a_replica_can_refuse_stale_reads(server, client, start_replica):
    client("SET", "k", "v")
    replica = start_replica(server, "--replica-serve-stale-data", "no", "--replica-priority", 7)
    reader = replica.connect()
    assert reader.pipeline([["GET", "k"], ["MULTI"], ["GET", "k"]]) == [b"v", "OK", "QUEUED"]
    server.stop()
    wait_for_link(replica, "down")
    assert reader("EXEC").endswith(MASTERDOWN)
    for command in [["GET", "k"], ["PING"], ["EVAL", "return redis.call('get', 'k')", 0]]:
        assert reader(*command) == MASTERDOWN
    assert (reader("PUBLISH", "c", "m"), info(replica)["slave_priority"]) == (0, "7")
    assert "'yes' or 'no'" in reader("CONFIG", "SET", "replica-serve-stale-data", 1)
    for value, reply in [("yes", b"v"), ("no", MASTERDOWN)]:
        assert reader("CONFIG", "SET", "replica-serve-stale-data", value) == "OK"
        assert reader("GET", "k") == reply
    assert reader.pipeline([["REPLICAOF", "NO", "ONE"], ["GET", "k"]]) == ["OK", b"v"]


@pytest.fixture
def guarded_pair(tmp_path, start_server, start_replica):
    """A primary and a replica that have a user for Sentinel."""
    users = tmp_path / "users.acl"
    users.write_text("user default on nopass ~* &* +@all\nuser sentinel on "
                     f"#{hashlib.sha256(b'pw').hexdigest()} {SENTINEL_RULES}\n")
    primary = start_server("--users-file", users)
    return primary, start_replica(primary, "--users-file", users)


def test_a_user_without_keys_changes_roles_as_valkeys_sentinel_does(guarded_pair):
    def run(server, *commands):
        return server.connect().pipeline(
            [["AUTH", "sentinel", "pw"], ["MULTI"], *commands, ["EXEC"]])[-1]

    server, replica = guarded_pair
    assert run(server, ["CLIENT", "PAUSE", 60_000, "WRITE"],
               ["FAILOVER", "TO", "127.0.0.1", replica.port, "TIMEOUT", 60_000]) == ["OK", "OK"]
    expect_equal(replica, server)
    wait_until(lambda: info(server)["master_failover_state"] == "no-failover")
    assert run(server, ["FAILOVER", "ABORT"], ["SLAVEOF", "NO", "ONE"]) == [
        "ERR No failover in progress.", "OK"]
    assert info(server)["role"] == "master"


def test_a_user_without_keys_keeps_replicaof_until_a_rule_denies_it(client):
    for rules, is_permitted in (["+@all"], True), (["+@all", "-replicaof", "-slaveof"], False):
        assert client("ACL", "SETUSER", "operator", "reset", *rules) == "OK"
        reply = client("ACL", "DRYRUN", "operator", "REPLICAOF", "NO", "ONE")
        assert (reply == "OK") == is_permitted


def test_a_user_with_some_keys_cannot_change_the_role_through_a_selector(client):
    assert client("ACL", "SETUSER", "app", "on", ">pw", "+@all", "(~app:* +@all)") == "OK"
    assert client.pipeline([["AUTH", "app", "pw"], ["SLAVEOF", "NO", "ONE"]])[1][:6] == "NOPERM"


def test_a_replica_announces_its_address(server, proxy, start_replica):
    replica = start_replica(server, "--replica-announce-ip", "localhost",
                            "--replica-announce-port", 7)
    assert info(server)["slave0"].startswith("ip=localhost,port=7,")
    assert isinstance(ask(replica, "CONFIG", "SET", "replica-announce-ip", "a,port=1"), Error)
    assert ask(replica, "CONFIG", "SET", "replica-announce-ip", "127.0.0.2",
               "replica-announce-port", 0) == "OK"
    point(replica, proxy)
    wait_until(lambda: [row[:2] for row in ask(server, "ROLE")[2]] == [
        [b"127.0.0.2", b"%d" % replica.port]])


class Sentinel(Process):
    def __init__(self, folder, primary):
        super().__init__(folder)
        (folder / "sentinel.conf").write_text(
            f"bind 127.0.0.1\nport {self.port}\ndir {folder}\n"
            f"sentinel monitor main 127.0.0.1 {primary.port} 1\n"
            "sentinel auth-user main sentinel\nsentinel auth-pass main pw\n"
            "sentinel down-after-milliseconds main 3000\nsentinel failover-timeout main 5000\n")

    def command(self):
        return [SENTINEL_PROGRAM, self.folder / "sentinel.conf"]

    def await_roles(self, primary, replica=None):
        def is_known():
            replicas = [dict(zip(fields[::2], fields[1::2]))
                        for fields in ask(self, "SENTINEL", "REPLICAS", "main")]
            ready = [int(each[b"port"]) for each in replicas
                     if (each[b"flags"], each[b"master-link-status"]) == (b"slave", b"ok")]
            address = ask(self, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main")
            return int(address[1]) == primary.port and (not replica or ready == [replica.port])
        wait_until(is_known, 120)
        assert info(primary)["role"] == "master"


@pytest.mark.long
def test_sentinel_fails_over_and_back(guarded_pair, tmp_path):
    server, replica = guarded_pair
    client = server.connect()
    coordinated = ["COORDINATED"] * ("valkey" in SENTINEL_PROGRAM)
    sentinel = Sentinel(tmp_path / "sentinel", server).start()
    try:
        sentinel.await_roles(server, replica)
        assert client.pipeline([["RPUSH", "log", "first"], ["WAIT", 1, 0]]) == [1, 1]
        server.kill()
        sentinel.await_roles(replica)
        assert ask(replica, "RPUSH", "log", "second") == 2
        server.start()
        sentinel.await_roles(replica, server)
        with paused(sentinel):  # which would correct a wrong role
            assert roles_after_restart(server, replica) == ["slave", "master"]
        expect_equal(replica, server)
        wait_until(lambda: ask(sentinel, "SENTINEL", "FAILOVER", "main", *coordinated) == "OK", 120)
        sentinel.await_roles(server, replica)
        assert ask(server, "RPUSH", "log", "third") == 3
        sentinel.kill()
        assert roles_after_restart(server, replica) == ["master", "slave"]
        expect_equal(server, replica)
        assert ask(replica, "LRANGE", "log", 0, -1) == [b"first", b"second", b"third"]
    finally:
        sentinel.kill()
