"""Replication under kills, pauses, damaged links and files, full disks and wrong clocks."""
import errno
import os
import random
import shutil
import time

import pytest

from clocks import Clock, needs_preloading
from differential import SEED
from replicas import (PATIENCE_SECONDS, ask, copies, digest, expect_equal, expect_sound, info,
                      offset, paused, point, promote, repeating, send, set_aside, wait_for_error,
                      write_mebibytes)
from servers import wait_until
from workload import PrefixChecker, RandomWriter

SMALL = ["--memory", "16M"]
NO_BACKLOG = [*SMALL, "--repl-backlog-size", 0]
FAULTS = [*[(fault, side) for fault in ["kill", "pause"] for side in ["primary", "replica"]],
          ("kill", "both"), ("cut", "replica"), ("flip", "replica"), ("drop", "replica"),
          ("flip", "primary"), ("disconnect", "both")]


def inflict(fault, side, servers, proxy, generator, let_time_pass):
    victims = list(servers.values()) if side == "both" else [servers[side]]
    if fault == "kill":
        for victim in victims:
            victim.kill()
        for victim in reversed(victims):
            let_time_pass()
            victim.start()
    elif fault == "pause":
        with paused(victims[0]):
            let_time_pass()
    elif fault == "disconnect":
        proxy.disconnect()
        let_time_pass()
        proxy.is_open = True
    else:
        to_primary = side == "primary"
        proxy.strike(fault, generator.randrange(30 if to_primary else 50_000), to_primary)
        assert proxy.has_struck.wait(PATIENCE_SECONDS)


@pytest.mark.parametrize("backlog, rounds", [
    ("256M", 20), (0, 10), pytest.param("256M", 500, marks=pytest.mark.long),
    pytest.param(0, 100, marks=pytest.mark.long)])
def test_random_writes_under_faults(start_server, start_replica, start_proxy, backlog, rounds):
    generator = random.Random(SEED)
    primary = start_server(*SMALL, "--repl-backlog-size", backlog)
    proxy = start_proxy(primary)
    replica = start_replica(proxy, *NO_BACKLOG)
    writer, checker = RandomWriter(primary, SEED), PrefixChecker(replica)

    def wait_for_new_commits():
        target = writer.acknowledged + 3
        wait_until(lambda: checker.seen >= target, PATIENCE_SECONDS)

    for _ in range(rounds // len(FAULTS)):
        with repeating(writer, checker):
            for fault, side in generator.sample(FAULTS, len(FAULTS)):
                wait_for_new_commits()
                inflict(fault, side, {"primary": primary, "replica": replica}, proxy, generator,
                        lambda: time.sleep(generator.random() / 8))
            wait_for_new_commits()
        expect_equal(primary, replica)
    assert set_aside(replica) == []
    assert backlog == 0 or copies(replica) == 1


@pytest.mark.parametrize("fault", ["flip", "drop", "cut"])
def test_a_damaged_stream_is_fetched_again(server, client, proxy, start_replica, fault):
    replica = start_replica(proxy)
    for after, size in (0, 10), (40, 100), (30_000, 50_000), (1 << 20, 2 << 20):
        proxy.strike(fault, after)
        client("SET", after, os.urandom(size))
        assert proxy.has_struck.wait(PATIENCE_SECONDS)
        expect_equal(server, replica)
    assert copies(replica) == 1
    assert fault == "cut" or "the stream is damaged" in replica.log.read_text()


def with_token(token):
    return lambda words: [*words[:4], token, *words[5:]] if words[0] == b"ASH.SYNC" else words


def test_a_foreign_stream_is_refused(server, client, proxy, start_server, start_replica):
    replica = start_replica(proxy)
    send(client, ["SET", "k", "ours"], ["WAIT", 1, 0])
    before = digest(replica)
    other = start_server()
    ask(other, "SET", "k", "theirs")
    proxy.edit = with_token(ask(other, "ASH.CHANGES")[0])
    ask(other, "SET", "k", "theirs again")
    proxy.target = other.port
    proxy.cut()
    wait_for_error(replica, "another database")
    assert digest(replica) == before


def test_a_position_that_was_damaged_in_the_handshake_is_noticed(
        server, client, proxy, start_replica):
    replica = start_replica(proxy)
    proxy.disconnect()
    client("SET", "k", "v")
    edits = [with_token(client("ASH.CHANGES")[0])]
    proxy.edit = lambda words: edits.pop()(words) if edits and words[0] == b"ASH.SYNC" else words
    proxy.is_open = True
    wait_until(lambda: ask(replica, "GET", "k") == b"v")
    assert not edits


@pytest.mark.parametrize("name", [b"protocol=", b"format=", b"icu="])
def test_different_versions_are_named(server, client, proxy, start_replica, name):
    client("SET", "k", "v")
    assert client("ASH.INDEX", "CREATE", "names", "FIELD", "name", "COLLATION", "en") == "OK"
    proxy.edit = lambda words: [word.replace(name, name + b"99") for word in words]
    replica = start_replica(proxy, waits=False)
    error = wait_for_error(replica, "not compatible")["master_link_error"]
    assert error.count(name.decode()) == 2 and error.count(name.decode() + "99") == 1
    assert ask(replica, "DBSIZE").startswith("LOADING")
    proxy.edit = None
    expect_equal(server, replica)


@pytest.fixture
def stranger(start_server):
    """A server with data of its own."""
    server = start_server()
    ask(server, "SET", "old", "v")
    return server


def expect_old_data(server):
    assert ask(server, "KEYS", "*") == [b"old"] and set_aside(server) == []
    expect_sound(server)


@pytest.mark.parametrize("fault", ["cut", "flip", "kill primary", "kill replica", "promote"])
def test_an_interrupted_copy_leaves_the_old_data(server, client, proxy, stranger, fault):
    write_mebibytes(client, 3)
    proxy.strike(fault if fault == "flip" else "hold", 1 << 20)
    proxy.edit = lambda words: setattr(proxy, "is_open", False) or words  # one attempt only
    point(stranger, proxy)
    assert proxy.has_struck.wait(PATIENCE_SECONDS)
    expect_old_data(stranger)
    if fault == "promote":
        promote(stranger)
        assert ask(stranger, "SET", "old", "w") == "OK"
    elif fault.startswith("kill"):
        victim = server if fault == "kill primary" else stranger
        victim.kill()
        victim.start()
    proxy.cut()
    wait_until(lambda: info(stranger).get("master_sync_in_progress") != "1")
    expect_old_data(stranger)
    assert not (stranger.dir / ".incoming").exists()
    wait_until(lambda: not list(server.dir.glob(".sending/*")))
    point(stranger, server)
    expect_equal(server, stranger)


@pytest.mark.parametrize("rounds", [6, pytest.param(150, marks=pytest.mark.long)])
def test_a_kill_while_a_copy_is_installed_leaves_one_whole_database(
        server, client, start_server, rounds):
    write_mebibytes(client, 1)
    generator = random.Random(SEED)
    for _ in range(rounds):
        other = start_server(*SMALL)
        ask(other, "SET", "old", "v")
        wanted = [digest(other), digest(server)]
        point(other, server)
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not (other.dir / ".outgoing").exists() and not set_aside(other):
            assert time.monotonic() < deadline
        time.sleep(generator.choice([0, generator.random() / 200]))
        other.kill()
        promote(other.start())  # it would otherwise take the copy again
        assert len(set_aside(other)) == wanted.index(digest(other))
        expect_sound(other)
        other.kill()
        shutil.rmtree(other.folder)


def flip_a_bit(path):
    with path.open("r+b") as file:
        middle = path.stat().st_size // 2
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, middle)[0] ^ 1]), middle)


@pytest.mark.parametrize("suffix, value_bytes", [("table", 100), ("values", 2 << 20)])
def test_a_damaged_file_is_refused_and_fetched_again(server, client, stranger, suffix, value_bytes):
    keys = range(200_000 // value_bytes + 1)
    send(client, *[["SET", key, os.urandom(value_bytes)] for key in keys], ["ASH.COMPACT"])
    path = max(server.dir.glob(f"*.{suffix}"), key=lambda path: path.stat().st_size)
    flip_a_bit(path)
    point(stranger, server)
    wait_until(lambda: copies(stranger) > 1 or set_aside(stranger), PATIENCE_SECONDS)
    expect_old_data(stranger)
    assert "does not verify" in stranger.log.read_text()
    flip_a_bit(path)
    expect_equal(server, stranger)


def test_a_copy_ends_although_the_writes_outrun_the_backlog(
        start_server, start_replica, start_proxy):
    primary = start_server(*NO_BACKLOG)
    client, proxy = primary.connect(), start_proxy(primary)
    write_mebibytes(client, 2)
    proxy.strike("hold", 1 << 20)
    replica = start_replica(proxy, waits=False)
    assert proxy.has_struck.wait(PATIENCE_SECONDS)
    write_mebibytes(client, 40, keys=4)
    assert client("ASH.COMPACT") == "OK"
    proxy.release()
    expect_equal(primary, replica)
    assert copies(replica) == 1


def test_overwritten_huge_values_reach_a_replica_that_was_behind(server, client, replica):
    replica.kill()
    send(client, ["ASH.INDEX", "CREATE", "f", "FIELD", "f"], ["SET", "document", '{"f": 1}'])
    write_mebibytes(client, 8, keys=1, value_bytes=2 << 20)
    assert client("ASH.COMPACT") == "OK"
    server.kill()
    assert ask(server.start(), "ASH.COMPACT") == "OK"
    expect_equal(server, replica.start())
    assert copies(replica) == 1
    assert ask(replica, "ASH.INDEX", "LIST") == ask(server, "ASH.INDEX", "LIST")


def disk_mebibytes(folder):
    sizes = {}
    for path in folder.rglob("*"):
        try:
            sizes[path.stat().st_ino] = path.stat().st_blocks / 2048
        except FileNotFoundError:
            continue
    return sum(sizes.values())


@pytest.mark.parametrize("value_bytes", [1 << 17, 2 << 20], ids=["large", "huge"])
def test_a_stuck_replica_costs_only_the_backlog(start_server, start_replica, value_bytes):
    primary = start_server(*SMALL, "--repl-backlog-size", "8M")
    replica = start_replica(primary, *NO_BACKLOG)
    client = primary.connect()
    with paused(replica):
        write_mebibytes(client, 120, keys=2, value_bytes=value_bytes)
        assert client("ASH.COMPACT") == "OK"
        wait_until(lambda: disk_mebibytes(primary.dir) < 50)
        if "ASHLAR_SANITIZED" not in os.environ:
            assert primary.memory_bytes("VmHWM") < (16 + 64) << 20
    expect_equal(primary, replica)
    assert copies(replica) == 2 and set_aside(replica) == []


def test_silent_links_are_closed(server, client, replica):
    for victim, other in (replica, server), (server, replica):
        ask(other, "CONFIG", "SET", "repl-timeout", 1)
        wait_until(lambda: info(server)["connected_slaves"] == "1")
        client.pipeline([["INCR", "n"], ["WAIT", 1, 0]])
        time.sleep(0.3)  # so that a read begins under the new limit
        with paused(victim):
            wait_until(lambda: "was silent" in other.log.read_text(), PATIENCE_SECONDS)
        ask(other, "CONFIG", "SET", "repl-timeout", 60)
    expect_equal(server, replica)
    assert copies(replica) == 1


def fill_up(folder):
    with open(folder / "filler", "ab", buffering=0) as filler, pytest.raises(OSError) as raised:
        while True:
            filler.write(bytes(1 << 16))
    assert raised.value.errno == errno.ENOSPC


@pytest.mark.parametrize("value_bytes", [1 << 14, 2 << 20], ids=["large", "huge"])
def test_a_replica_with_a_full_disk_falls_behind_and_says_so(
        small_disk, server, client, start_replica, value_bytes):
    replica = start_replica(server, *SMALL, "--dir", small_disk / "db")
    send(client, ["SET", "k", "v"], ["WAIT", 1, 0])
    fill_up(small_disk)
    write_mebibytes(client, 16, value_bytes=value_bytes)
    wait_for_error(replica, "space")
    wait_until(lambda: int(info(replica)["lag_commits"]) == offset(server) - offset(replica) > 0)
    assert float(info(replica)["lag_seconds"]) > 0 and "space" in replica.log.read_text()
    assert client("WAIT", 1, 50) == 0
    assert ask(replica, "GET", "k") == b"v"
    assert ask(replica, "DBSIZE") == offset(replica)  # each commit has added one key
    expect_sound(replica)
    (small_disk / "filler").unlink()
    expect_equal(server, replica)
    assert copies(replica) == 1


def test_a_copy_that_does_not_fit_leaves_the_old_data(small_disk, server, client, start_server):
    other = start_server(*SMALL, "--dir", small_disk / "db")
    ask(other, "SET", "old", "v")
    write_mebibytes(client, 6)
    fill_up(small_disk)
    os.truncate(small_disk / "filler", (small_disk / "filler").stat().st_size - (2 << 20))
    point(other, server)
    wait_for_error(other, "space")
    expect_old_data(other)
    (small_disk / "filler").unlink()
    expect_equal(server, other)


@needs_preloading
@pytest.mark.parametrize("seconds", [3600, -3600], ids=["ahead", "behind"])
def test_a_replica_with_a_wrong_clock_says_so_and_stays_right(
        server, client, start_replica, tmp_path, seconds):
    clock = Clock(tmp_path, seconds)
    send(client, ["SET", "copied", "v", "EX", 1000])
    replica = start_replica(server, env=clock.environment)
    send(client, ["SET", "streamed", "v", "EX", 1000], ["SET", "brief", "v", "PX", 50],
         ["RPUSH", "list", *range(500)], ["EXPIRE", "list", 1000], ["WAIT", 1, 0])
    live = [b"copied", b"list", b"streamed"]
    wait_until(lambda: ask(replica, "KEYS", "*") == live, 10)
    assert ask(replica, "ASH.COMPACT") == "OK"
    assert abs(int(info(replica)["clock_ahead_of_master_ms"]) / 1000 - seconds) < 100
    assert "the clock differs" in replica.log.read_text()
    client("SET", "later", "v", "EX", 1000)
    expect_equal(server, replica)
    # After a restart it has not heard the primary's time.
    server.kill()
    replica.kill()
    replica.start(env=clock.environment)
    assert ask(replica, "ASH.COMPACT") == "OK"
    clock.shift(0)
    promote(replica)
    assert ask(replica, "KEYS", "*") == sorted([*live, b"later"])
    assert ask(replica, "LLEN", "list") == 500 and 800 < ask(replica, "TTL", "copied") <= 1000
    expect_sound(replica)


def expire_an_hour_early(start_server, start_replica, clock):
    """Returns a primary whose clock has jumped past the deadline of two keys, and its replica."""
    primary = start_server(env=clock.environment)
    replica = start_replica(primary)
    send(primary.connect(), ["SET", "kept", "v"], ["SET", "lock", "v", "EX", 600],
         ["RPUSH", "list", "a"], ["EXPIRE", "list", 600], ["WAIT", 1, 0])
    clock.shift(3600)
    wait_until(lambda: ask(replica, "KEYS", "*") == [b"kept"])
    return primary, replica


@needs_preloading
def test_expiry_goes_on_after_a_primary_with_a_wrong_clock(start_server, start_replica, tmp_path):
    primary, replica = expire_an_hour_early(start_server, start_replica, Clock(tmp_path, 0))
    primary.kill()
    promote(replica)
    assert ask(replica, "SET", "brief", "v", "PX", 50) == "OK"
    wait_until(lambda: ask(replica, "KEYS", "*") == [b"kept"], 10)
    replica.kill()
    assert ask(replica.start(), "KEYS", "*") == [b"kept"]


@needs_preloading
def test_a_primary_that_restarts_with_the_right_time_shows_its_keys_again(
        start_server, start_replica, tmp_path):
    primary, replica = expire_an_hour_early(start_server, start_replica, Clock(tmp_path, 0))
    assert ask(primary, "GET", "lock") is None
    assert ask(replica, "ASH.COMPACT") == "OK"
    primary.kill()
    assert sorted(ask(primary.start(), "KEYS", "*")) == [b"kept", b"list", b"lock"]
    wait_until(lambda: ask(replica, "EXISTS", "list", "lock") == 2)
    assert ask(primary, "SET", "brief", "v", "PX", 50) == "OK"
    wait_until(lambda: ask(primary, "EXISTS", "brief") == 0, 10)
    assert ask(primary, "EXISTS", "list", "lock") == 2


@needs_preloading
@pytest.mark.parametrize("compacted, restarts", [
    (0, True), pytest.param(1, True, marks=pytest.mark.long), (0, False),
], ids=["primary-restarted", "replica-restarted", "primary-running"])
def test_a_replica_equals_a_primary_whose_clock_was_corrected(
        start_server, start_replica, tmp_path, compacted, restarts):
    clock = Clock(tmp_path, 0)
    primary, replica = servers = expire_an_hour_early(start_server, start_replica, clock)
    assert ask(servers[compacted], "ASH.COMPACT") == "OK"
    if restarts:
        primary.kill()
        primary.start()
    clock.shift(0)
    wait_until(lambda: abs(int(info(replica).get("clock_ahead_of_master_ms", 1e6))) < 60_000)
    expect_equal(primary, replica)
    assert ask(primary, "SET", "brief", "v", "PX", 50) == "OK"
    wait_until(lambda: ask(primary, "EXISTS", "brief") == 0, 10)


@needs_preloading
@pytest.mark.parametrize("compacted", [pytest.param(0, marks=pytest.mark.long), 1])
def test_a_replica_that_restarts_notices_the_correction(
        start_server, start_replica, tmp_path, compacted):
    clock = Clock(tmp_path, 0)
    servers = expire_an_hour_early(start_server, start_replica, clock)
    assert ask(servers[compacted], "ASH.COMPACT") == "OK"
    for server in servers:
        server.kill()
    for server in servers:
        server.start()
    expect_equal(*servers)


@needs_preloading
@pytest.mark.long
@pytest.mark.parametrize("restarts", [False, True])
def test_a_replica_that_missed_the_wrong_time_equals_its_primary(
        start_server, start_replica, tmp_path, restarts):
    clock = Clock(tmp_path, 0)
    primary = start_server(env=clock.environment)
    replica = start_replica(primary)
    send(primary.connect(), ["SET", "kept", "v"], ["SET", "lock", "v", "EX", 600], ["WAIT", 1, 0])
    replica.stop()
    clock.shift(3600)
    assert ask(primary, "ASH.COMPACT") == "OK"
    record = primary.dir / ".expired"
    wait_until(lambda: record.exists() and
               int.from_bytes(record.read_bytes()[:8], "little") / 1000 > time.time() + 300)
    if restarts:
        primary.kill()
        primary.start()
    clock.shift(0)
    wait_until(lambda: int.from_bytes(record.read_bytes()[:8], "little") / 1000 < time.time() + 60)
    expect_equal(primary, replica.start())
    assert ask(replica, "KEYS", "*") == [b"kept"]
