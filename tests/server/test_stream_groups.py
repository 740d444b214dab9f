"""Consumer groups: compared with Redis, and through crashes, copies, exports and repair."""
import time

import pytest

from client import NULL_ARRAY, Error
from programs import CLIENTS, run_program
from replicas import expect_equal, expect_sound, promote
from servers import wait_until
from stream_groups import fields_of, groups_of, stable_info, stream_with_groups, without_times
from test_blocking import Scene
from test_folder_tools import ashlar, lines, send

READ = ["XREADGROUP", "GROUP", "g"]


def url_of(server):
    return f"redis://127.0.0.1:{server.port}"


def full_info(client, key="s"):
    return client("XINFO", "STREAM", key, "FULL", "COUNT", 0)


def test_random_commands(pair):
    rng = pair.random
    clock = 1

    def perhaps(*words, chance=0.3):
        return list(words) if rng.random() < chance else []

    def some_id():
        if rng.random() < 0.04:
            return rng.choice(["-", "x", "$", "0", "(3"])
        return max(0, clock - rng.randint(-1, 25))

    def step(pair):
        nonlocal clock
        key = rng.choices(["a", "b", "missing", "text"], [30, 8, 1, 1])[0]
        group, consumer = rng.choices(["g", "", "h"], [8, 2, 1])[0], rng.choice(["c", "", "d" * 99])
        ids = [some_id() for _ in range(rng.randint(1, 4))]
        idle = rng.choice([0, 0, 0, -1, 5_000_000])
        count = perhaps("COUNT", rng.randint(-1, 4), chance=0.8)
        weights, commands = zip(
            (20, ["XADD", key, "NOMKSTREAM", f"{clock}-*", "f", "v" * rng.choice([1, 700])]),
            (2, ["XDEL", key, *ids]), (1, ["XTRIM", key, "MAXLEN", rng.randint(0, 30)]),
            (4, ["XGROUP", "CREATE", key, group, ids[0], *perhaps("ENTRIESREAD", 0)]),
            (1, ["XGROUP", "SETID", key, group, ids[0]]), (0.5, ["XGROUP", "DESTROY", key, group]),
            (2, ["XGROUP", rng.choice(["CREATECONSUMER", "DELCONSUMER"]), key, group, consumer]),
            (20, ["XREADGROUP", "GROUP", group, consumer, *count, *perhaps("NOACK", chance=0.1),
                  "STREAMS", key, rng.choice([">", ">", ids[0]])]),
            (6, ["XACK", key, group, *ids]), (3, ["XPENDING", key, group]),
            (5, ["XPENDING", key, group, *perhaps("IDLE", idle), ids[0], rng.choice(["+", ids[-1]]),
                 rng.randint(-1, 9), *perhaps(consumer)]),
            (8, ["XCLAIM", key, group, consumer, idle, *ids, *perhaps("FORCE"), *perhaps("JUSTID"),
                 *perhaps(rng.choice(["IDLE", "TIME"]), rng.choice([-5, 9_000_000])),
                 *perhaps("RETRYCOUNT", rng.randint(-1, 5)), *perhaps("LASTID", some_id())]),
            (5, ["XAUTOCLAIM", key, group, consumer, idle, ids[0], *count, *perhaps("JUSTID")]),
            (3, ["XINFO", "GROUPS", key]), (3, ["XINFO", "CONSUMERS", key, group]),
            (3, ["XINFO", "STREAM", key, "FULL", *count]), (0.5, ["COPY", "a", "b", "REPLACE"]))
        command = rng.choices(commands, weights)[0]
        clock += command[0] == "XADD" and rng.random() < 0.8
        normalizers = {"XINFO": stable_info, "XPENDING": command[3:] and without_times}
        reply = pair(*command, normalize=normalizers.get(command[0]))
        # Redis 7.0 creates a consumer only when it gets an entry.
        if command[0] in ("XREADGROUP", "XCLAIM", "XAUTOCLAIM") and not isinstance(reply, Error):
            pair.theirs("XGROUP", "CREATECONSUMER", key, group, consumer)

    pair("SET", "text", "v")
    pair("XGROUP", "CREATE", "a", "g", "$", "MKSTREAM")
    pair.run(step)


def test_bad_arguments(pair):
    words = ["COUNT", "IDLE", "TIME", "LASTID", "JUSTID", "MKSTREAM", "ENTRIESREAD", "NOACK", "g",
             0, 1, -2, "-", "x"]
    starts = ["XGROUP CREATE a g", "XGROUP SETID a g", "XGROUP CREATE b h x", "XACK a g",
              "XPENDING a g", "XCLAIM a g c", "XCLAIM a g c 0 1", "XAUTOCLAIM a g c 0",
              "XREADGROUP GROUP g c"]
    pair("XGROUP", "CREATE", "a", "g", 0, "MKSTREAM")
    pair("XREADGROUP", "COUNT", 1, "NOACK", "STREAMS", "a", ">")
    pair.run(lambda pair: pair(*pair.random.choice(starts).split(),
                               *pair.random.choices(words, k=pair.random.randint(0, 5))), 600)


def test_lag_is_exact_or_unknown(client):
    def position():
        group = fields_of(client("XINFO", "GROUPS", "s")[0])
        return group[b"entries-read"], group[b"lag"]
    send(client, *(["XADD", "s", n, "f", "v"] for n in range(1, 10)))
    read = [*READ, "c", "COUNT", 2, "STREAMS", "s", ">"]
    for command, expected in [(["XGROUP", "CREATE", "s", "g", 0], (None, 9)), (read, (2, 7)),
                              (["XTRIM", "s", "MAXLEN", 5], (2, 5)), (read, (6, 3)),
                              (["XDEL", "s", 8], (6, None)), (read, (9, 0))]:
        send(client, command)
        assert position() == expected, command


def test_an_empty_read_is_seen_but_not_active(client):
    def consumer():
        return fields_of(fields_of(fields_of(full_info(client))[b"groups"][0])[b"consumers"][0])
    read = [*READ, "c", "STREAMS", "s", ">"]
    send(client, ["XGROUP", "CREATE", "s", "g", 0, "MKSTREAM"], read)
    first = consumer()[b"seen-time"]
    wait_until(lambda: client(*read) == NULL_ARRAY and consumer()[b"seen-time"] > first)
    assert consumer()[b"active-time"] == -1
    send(client, ["XADD", "s", 1, "f", "v"], read)
    assert consumer()[b"active-time"] == consumer()[b"seen-time"]
    assert "at most 1024 bytes" in client(*READ, "c" * 5000, "STREAMS", "s", ">")
    assert "at most 1024 bytes" in client("XGROUP", "CREATE", "s", "g" * 1025, 0)


def test_blocked_readers_take_turns_and_end_with_their_group(server):
    scene = Scene(server)
    create = ["XGROUP", "CREATE", "s", "g", 0, "MKSTREAM"]
    scene(*create)
    readers = [scene.block(*READ, name, "BLOCK", 0, "STREAMS", "s", ">") for name in "ab"]
    for number, reader in enumerate(readers, 1):
        assert scene.blocked() > 0
        scene("XADD", "s", number, "f", "v")
        assert reader.read() == [[b"s", [[b"%d-0" % number, [b"f", b"v"]]]]]
    assert scene("XPENDING", "s", "g")[3] == [[b"a", b"1"], [b"b", b"1"]]
    assert scene(*READ, "a", "BLOCK", 5, "STREAMS", "s", ">") == NULL_ARRAY
    scene("MSET", *range(2000))  # so that FLUSHALL deletes a range
    for command in ["XGROUP DESTROY s g", "DEL s", "RENAME s t", "FLUSHALL", "SET s v"]:
        send(scene.client, ["DEL", "s"], create)
        wait_until(lambda: scene.blocked() == 0)
        reader = scene.block(*READ, "a", "BLOCK", 0, "STREAMS", "s", "s", ">", ">")
        scene(*command.split())
        assert reader.read().startswith("WRONGTYPE" if command == "SET s v" else "NOGROUP")


def test_a_group_named_streams_does_not_hide_the_key_from_access_rules(client):
    send(client, ["XGROUP", "CREATE", "secret", "streams", 0, "MKSTREAM"],
         ["ACL", "SETUSER", "u", "on", "nopass", "+@all", "~c", "~STREAMS"], ["AUTH", "u", "x"])
    command = "XREADGROUP COUNT 1 GROUP streams c STREAMS secret >".split()
    assert client("COMMAND", "GETKEYS", *command) == [b"secret"]
    assert client(*command).startswith("NOPERM")


def test_a_backlog_beyond_one_commit_is_delivered_in_parts(start_server):
    server = start_server("--memory", "64M")
    client, name = server.connect(), "c" * 1000
    send(client, *(["XADD", "s", n, "f", "v"] for n in range(1, 9001)),
         ["XGROUP", "CREATE", "s", "g", 0])
    ids = []
    while (reply := client(*READ, name, "STREAMS", "s", ">")) != NULL_ARRAY:
        ids += [entry[0] for entry in reply[0][1]]
    assert client("XACK", "s", "g", *ids[:700]) == 700
    assert client("XCLAIM", "s", "g", name, 0, 5, "FORCE", "JUSTID") == [b"5-0"]
    assert client("XPENDING", "s", "g")[:3] == [8301, b"5-0", b"9000-0"]
    expect_sound(server)
    send(client, ["XGROUP", "DESTROY", "s", "g"], ["XGROUP", "CREATE", "s", "g", 0])
    assert client(*READ, name, "STREAMS", "s", 0) == [[b"s", []]]


def test_groups_survive_a_kill_a_backup_and_a_failover(server, client, start_server, start_replica,
                                                       tmp_path):
    send(client, *stream_with_groups("s"))
    expected = full_info(client)
    server.kill()
    ashlar(server.dir, "backup", tmp_path / "backups")
    ashlar("restore", tmp_path / "backups", tmp_path / "restored")
    primary = start_server("--dir", tmp_path / "restored")
    replica = start_replica(primary)
    assert full_info(primary.connect()) == expected
    assert primary.connect()("XACK", "s", "g", "1-1") == 1
    expect_equal(primary, replica)
    assert replica.connect()("XACK", "s", "g", "4-1").startswith("READONLY")
    promote(replica)
    assert replica.connect()("XACK", "s", "g", "1-1", "4-1") == 1


def test_import_and_export_keep_groups(server, client, redis_server, tmp_path):
    redis = redis_server.connect()
    send(redis, *stream_with_groups("s", 2100), ["XGROUP", "CREATE", "empty", "g", 7, "MKSTREAM"])
    ashlar(tmp_path / "copy", "import", url_of(redis_server))
    exported = ashlar(tmp_path / "copy", "export").stdout
    ashlar(url_of(server), "import", "-", stdin=exported)
    assert ashlar(server.dir, "export").stdout == exported
    ashlar(url_of(server), "import", "-", stdin=ashlar(url_of(server), "export").stdout)
    for key in ["s", "empty"]:
        assert groups_of(client, key) == groups_of(redis, key)
    old = client("XPENDING", "s", "g", "IDLE", 8_000_000, "-", "+", 9)
    assert without_times(old) == [[b"6-1", b"ann", 2]]
    expect_sound(server)


def stream_line(*records):
    return lines({"key": "s", "type": "stream", "elements": [["1-0", "f", "v"], *records]})


def test_bad_group_records_are_named(tmp_path):
    for record, message in [
            ({"group": "g"}, b"a consumer group, a consumer or a pending entry is expected"),
            ({"group": "g", "last_id": "1", "entries_read": -2}, b"a whole number"),
            ({"group": "g", "consumer": "c", "seen_at_ms": 1, "active_at_ms": 1}, b"their group")]:
        done = ashlar(tmp_path / "db", "import", "-", stdin=stream_line(record), code=2)
        assert message in done.stderr


def test_repair_keeps_the_remaining_pending_entries(server, client, start_server, tmp_path):
    send(client, *stream_with_groups("s", 600),
         ["XAUTOCLAIM", "s", "g", "c" * 400, 0, 0, "COUNT", 600])
    assert server.stop() == 0
    ashlar("--compression", "none", server.dir, "compact")
    table, = server.dir.glob("*.table")
    data = bytearray(table.read_bytes())
    data[data.index(b"c" * 400, len(data) // 2)] ^= 1
    table.write_bytes(data)
    assert b"stream was rebuilt" in ashlar(server.dir, "repair", tmp_path / "new", code=1).stdout
    repaired = start_server("--dir", tmp_path / "new")
    expect_sound(repaired)
    assert 500 < repaired.connect()("XPENDING", "s", "g")[0] < 596


@pytest.mark.long
def test_symfony_messenger(server, client):
    program = ["php", CLIENTS / "use_symfony_messenger.php", server.port]
    assert run_program(*program, "send") == "passed\n"
    server.kill()
    server.start()
    assert run_program(*program, "consume") == "passed\n"


@pytest.mark.parametrize("entries, kept", [(40_000, 0), (6000, 600), (40_000, 4000)])
def test_a_consumer_with_more_pending_entries_than_a_commit_holds_is_removed(
        start_server, start_replica, entries, kept):
    server = start_server("--memory", "16M")
    client, replica = server.connect(), start_replica(server)
    assert client("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM") == "OK"
    ten = [*[["XADD", "s", "*", "f", 1]] * 10, [*READ, "gone", "COUNT", 9, "STREAMS", "s", ">"],
           [*READ, "stays" if kept else "gone", "STREAMS", "s", ">"]]
    for _ in range(entries // 1000):
        client.pipeline(ten * 100)
    others = without_times(client("XPENDING", "s", "g", "-", "+", entries, "stays"))
    assert client("EXPIRE", "s", 9000) == 1
    assert client("XGROUP", "DELCONSUMER", "s", "g", "gone") == entries - kept
    server.kill()
    client = server.start().connect()
    assert without_times(client("XPENDING", "s", "g", "-", "+", entries)) == others
    assert (len(others), client("XLEN", "s")) == (kept, entries) and client("TTL", "s") > 0
    expect_equal(server, replica)


@pytest.mark.parametrize("poll", [[*READ, "c", "BLOCK", 1, "STREAMS", "s", ">"],
                                  ["XAUTOCLAIM", "s", "g", "c", 0, 0]])
def test_an_empty_poll_writes_nothing_but_the_consumer_is_seen(client, poll):
    def seen_after_poll():
        client(*poll)
        group = fields_of(fields_of(full_info(client))[b"groups"][0])
        return fields_of(group[b"consumers"][0])[b"seen-time"]

    assert client("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM") == "OK"
    first_ms = seen_after_poll()
    sequence = client.info("ashlar")["ashlar_sequence"]
    wait_until(lambda: seen_after_poll() > first_ms + 200)
    assert client.info("ashlar")["ashlar_sequence"] == sequence


@pytest.mark.parametrize("read", [["NOACK", "STREAMS", "s", ">"], ["STREAMS", "s", 0]])
def test_every_delivery_stores_the_seen_time(client, read):
    client.pipeline([["XADD", "s", 1, "f", "v"], ["XGROUP", "CREATE", "s", "g", 0],
                     [*READ, "c", "STREAMS", "s", ">"], ["XADD", "s", 2, "f", "v"]])
    time.sleep(0.02)
    assert len(client(*READ, "c", *read)[0][1]) == 1 and client("COPY", "s", "copy") == 1
    assert full_info(client, "copy") == full_info(client)
