"""A move that reports success has the data, and deletes only what the source is known to lack."""
import contextlib
import functools
import itertools
import os
import re
import signal
import time

import pytest

import test_remote_follow
from moves import ChangingLink, Move, state_of, url_at
from proxy import Proxy, shut_down
from redis_versions import reference_version
from remote_programs import ashlar, start_ashlar
from replicas import repeating, send, wait_for_link
from scripted_source import ScriptedSource
from servers import free_port, wait_until
from stream_groups import stream_with_groups
from test_redis_import import RedisCluster, fill_with_every_type
from test_remote_follow import MARKER, RESCAN, long, verify

cluster, link, start = test_remote_follow.cluster, test_remote_follow.link, test_remote_follow.start

IN_SLOT_0 = "user:6858"
DEADLINE_MS = 2**42
UNLISTED = "keys that the server counts but does not list"
IN_USE = "the target may be in use"


@pytest.fixture
def start_with_field_expiry(start):
    def start_source(kind, *flags):
        if kind == "redis" and reference_version() < (7, 4):
            pytest.skip("needs Redis 7.4 as redis-server")
        return start(kind, *flags)

    return start_source


def number_keys(client, count, prefix="key"):
    send(client, *(["SET", f"{prefix}{number}", number] for number in range(count)))


def refusal(target, source, *flags):
    with Move(target, source, *flags) as move:
        wait_until(lambda: move.states or move.notes)
        assert not move.states and move.wait(30) == 2, move.messages
    return move.messages


def counting_expiring_fields(words, real):
    reply = real(*words)
    return reply.replace(b",avg", b",subexpiry=1,avg") if words[0] == b"INFO" else reply


def hiding(name):
    def script(words, real):
        reply = real(*words)
        if words[0] == b"SCAN":
            reply[1] = [each for each in reply[1] if each != name]
        return reply

    return script


# All keys arrive.

@pytest.mark.parametrize("kind", ["server", "redis", "valkey"])
def test_keys_of_slot_0_arrive_beside_a_field_that_expires(start_with_field_expiry, link, kind):
    source, target = start_with_field_expiry(kind), start_with_field_expiry("server")
    client, arrived = source.connect(), target.connect()
    port = source.port
    if kind == "server":
        port = link(ScriptedSource(port, counting_expiring_fields)).port
    send(client, ["HSET", "hash", "a", 1, "b", 2], ["SET", IN_SLOT_0, 1], ["SET", "", 1],
         ["HPEXPIREAT", "hash", DEADLINE_MS, "FIELDS", 1, "a"])

    def follow():
        with Move(target.port, port).follows() as move:
            move.finish()

    for copy in lambda: ashlar(url_at(target.port), "import", url_at(port)), follow:
        send(arrived, ["FLUSHALL"])
        copy()
        assert state_of(arrived) == state_of(client)
        assert arrived("HPEXPIRETIME", "hash", "FIELDS", 2, "a", "b") == [DEADLINE_MS, -1]
    assert verify(target.port, port)[0] == 0
    send(arrived, ["DEL", IN_SLOT_0])
    assert verify(target.port, port)[0] == 1


@pytest.mark.long
@pytest.mark.parametrize("kind", ["redis", "valkey"])
def test_keys_of_slot_0_arrive_from_a_cluster(start_with_field_expiry, kind):
    buses = [free_port() for _ in range(3)]
    redis = RedisCluster([start_with_field_expiry(kind, "--cluster-enabled", "yes",
                                                  "--cluster-port", bus) for bus in buses], buses)
    target = start_with_field_expiry("server")
    redis.reset(5)
    send(redis.clients[0], ["HSET", IN_SLOT_0, "a", 1],
         ["HPEXPIREAT", IN_SLOT_0, DEADLINE_MS, "FIELDS", 1, "a"])
    with Move(target.port, redis.nodes[1].port, "--verify").follows() as move:
        move.finish()
    assert move.states[-1] == {"compared": 11, "different": 0, "left_out": 0}
    assert target.connect()("HPEXPIRETIME", IN_SLOT_0, "FIELDS", 1, "a") == [DEADLINE_MS]


@pytest.mark.parametrize("kind", ["redis", "server", long("gateway")])
def test_a_key_that_scan_hides_is_counted(start, link, kind):
    source, target = start(kind), start("server")
    send(source.connect(), ["MSET", "shown", 1, "hidden", 1], ["SET", "passing", 1, "EX", 999])
    port = link(ScriptedSource(source.port, hiding(b"hidden"))).port
    if kind != "redis":  # the script cannot pass on Redis's notices
        with Move(target.port, port).follows() as move:
            assert move.finish(1)["left_out"] == 1 and UNLISTED in move.messages
    code, _, messages = ashlar(url_at(target.port), "import", url_at(port))
    assert code == 1 and f"left out, {UNLISTED}: 1" in messages
    code, _, messages = verify(target.port, port)
    assert code == 1 and f"left out, {UNLISTED}: 1" in messages
    send(source.connect(), ["DEL", "passing"])
    code, _, messages = verify(port, target.port)
    assert code == 1 and f"in the target, left out, {UNLISTED}: 1" in messages


def test_keys_that_ashlar_hides_from_a_user_are_counted(start):
    source, target = start("server"), start("server")
    send(source.connect(), ["MSET", "app:1", 1, "secret", 1],
         ["ACL", "SETUSER", "app", "on", ">p", "~app:*", "+@all"])
    url = url_at(source.port, "app:p@")
    code, _, messages = ashlar(url_at(target.port), "import", url)
    assert code == 1 and f"{UNLISTED}: 1" in messages
    assert verify(target.port, url)[0] == 1


def test_expired_keys_that_redis_still_counts_are_no_failure(start):
    source, target = start(), start("server")
    client = source.connect()
    send(target.connect(), ["SET", "kept", 1])
    send(client, ["MULTI"], ["SET", "kept", 1], ["SET", "gone", 1, "PX", 50],
         ["CLIENT", "PAUSE", 60_000, "WRITE"], ["EXEC"])
    wait_until(lambda: client("EXISTS", "gone") == 0)
    code, _, messages = verify(target.port, source.port)
    assert code == 0 and "perhaps as they have expired: 1" in messages


def test_keys_that_the_source_refuses_stay_in_the_target(start):
    source, target = start(), start()
    client, arrived = source.connect(), target.connect()
    for each in client, arrived:
        send(each, ["SELECT", 2], ["SET", "app:other", 1], ["SELECT", 0], ["SET", "secret", 1])
    send(client, ["ACL", "SETUSER", "app", "on", ">p", "~a*", "&*", "+@all", "-select"])
    before = state_of(arrived)
    send(arrived, ["SET", "app:stale", 1])
    with Move(target.port, url_at(source.port, "app:p@"), "--replace").follows() as move:
        assert move.finish(1)["left_out"] == 2
    assert state_of(arrived) == before


# A target that evicts.

@pytest.mark.parametrize("policy", ["volatile-lru", long("allkeys-lru")])
def test_a_target_that_evicts_fails_the_move(start, policy):
    source, target = start(), start("redis", "--maxmemory", "6mb", "--maxmemory-policy", policy)
    send(source.connect(), *(["SET", number, "x" * 2000, "EX", 9999] for number in range(5000)))
    with Move(target.port, source.port) as move:
        wait_until(lambda: move.process.poll() is not None or "Control-C" in move.messages)
        move.process.send_signal(signal.SIGINT)
        assert move.wait() > 1
    assert f"maxmemory-policy {policy}" in move.notes[0]
    assert re.search("has evicted|has lost the key", move.messages)
    send(target.connect(), ["CONFIG", "SET", "maxmemory", "1gb"])
    with Move(target.port, source.port, "--verify", "--replace").follows() as move:
        move.finish()


# A rerun.

def kill_a_move(target, source, *flags):
    with Move(target, source, *flags).follows():
        pass


@pytest.mark.parametrize("kind", ["redis", "folder", long("server"), long("gateway")])
def test_a_rerun_stops_before_it_undoes_what_others_have_written(start, tmp_path, kind):
    source = start()
    client = source.connect()
    target = tmp_path / "db" if kind == "folder" else start(kind)
    place = target if kind == "folder" else target.port
    fill_with_every_type(client)
    number_keys(client, 10)
    send(client, *stream_with_groups("groups"))

    @contextlib.contextmanager
    def application():
        server = start("server", "--dir", target) if kind == "folder" else target
        yield server.connect()
        assert kind != "folder" or server.stop() == 0

    kill_a_move(place, source.port)
    code, _, messages = verify(place, source.port)
    assert code == 0 and "warning: an import into the target has not finished" in messages
    for write, undo, name in [(["SET", "order", 1], ["DEL", "order"], "the key 'order'"),
                              (["INCR", "key7"], ["DECR", "key7"], "a value of the key 'key7'"),
                              (["RPUSH", "list", 1], ["RPOP", "list"], "the key 'list'"),
                              (["DEL", "key3"], ["SET", "key3", 3], "lacks the key 'key3'")]:
        with application() as app:
            send(app, write)
            before = state_of(app)
        messages = refusal(place, source.port)
        assert name in messages and IN_USE in messages
        with application() as app:
            assert state_of(app) == before
            send(app, undo)
    # Now every value of the target differs from the source's, but is the import's own.
    send(client, ["FLUSHALL"], ["SET", "key1", "new"])
    with Move(place, source.port, "--verify").follows() as move:
        move.finish()
    assert "warning" not in move.messages


def test_a_rerun_tells_a_deleted_key_from_an_expired_one(start):
    source, target = start(), start()
    client, app = source.connect(), target.connect()
    send(client, ["SET", "session", 1, "EX", 999])
    kill_a_move(target.port, source.port)
    send(app, ["DEL", "session"])
    assert "lacks the key 'session'" in refusal(target.port, source.port)
    send(client, ["EXPIRE", "session", 9999])
    with Move(target.port, source.port, "--verify").follows() as move:
        move.finish()


def test_a_replica_is_not_followed(start, tmp_path):
    primary = start("server")
    replica = start("server", "--replicaof", f"127.0.0.1:{primary.port}")
    wait_for_link(replica)
    code, _, messages = ashlar(tmp_path / "db", "import", url_at(replica.port), "--follow")
    assert code == 5 and f"follow its primary, 127.0.0.1:{primary.port}" in messages


@pytest.mark.parametrize("kind", ["server", long("gateway")])
def test_jobs_arrive(start, tmp_path, kind):
    url = url_at(start(kind).port)

    def run_job(place, name):
        assert ashlar(place, "update", "u: where true increment n", "--in-batches", "--job",
                      name)[0] == 0

    ashlar(url, "set", "u:1", "{}")
    run_job(url, "first")
    assert ashlar(tmp_path / "copy", "import", url)[0] == 0
    assert ashlar(tmp_path / "copy", "jobs")[1] == ashlar(url, "jobs")[1] != ""
    with Move(tmp_path / "moved", url, "--verify").follows() as move:
        run_job(url, "second")
        move.finish()
    for name in "first", "second":
        run_job(tmp_path / "moved", name)
    assert ashlar(tmp_path / "moved", "get", "u:1")[1] == '{"n":2}\n'


def test_a_repeated_replace_spares_what_others_have_written_since(start):
    source, target = start(), start()
    send(source.connect(), ["SET", "key", 1])
    app = target.connect()
    send(app, ["SET", "old", 1])
    kill_a_move(target.port, source.port, "--replace")
    send(app, ["SET", "order", 1])
    assert IN_USE in refusal(target.port, source.port, "--replace")
    assert app("EXISTS", "order", "old") == 1
    send(app, ["DEL", "ashlar:import"])
    with Move(target.port, source.port, "--replace", "--verify").follows() as move:
        move.finish()
    assert app("KEYS", "*") == [b"key"]


def test_a_new_scan_spares_what_others_have_written(start, link):
    source, target = start(), start()
    to_source = link(Proxy(source.port))
    with Move(target.port, to_source.port).follows() as move:
        send(target.connect(), ["SET", "order", 1])
        to_source.cut()
        wait_until(lambda: move.process.poll() is not None or not target.connect()("GET", "order"))
    assert target.connect()("GET", "order") == b"1"
    assert move.wait() == 2 and IN_USE in move.messages


def test_a_killed_replacement_resumes_without_its_option(start, link):
    source, target = start(), start()
    number_keys(source.connect(), 3000)
    number_keys(target.connect(), 3000, "old")
    to_source = link(Proxy(source.port))
    to_source.strike("hold", 20_000, to_primary=True)
    with Move(target.port, to_source.port, "--replace") as move:
        move.until(to_source.has_struck.is_set)
    assert target.connect()("KEYS", "old*")
    with Move(target.port, to_source.port, "--verify").follows() as move:
        move.finish()


def test_the_claim_of_release_0_4_is_resumed(start):
    source, target = start(), start()
    client, arrived = source.connect(), target.connect()
    number_keys(client, 3)
    kill_a_move(target.port, source.port)
    send(arrived, ["SET", MARKER, b"\n".join(arrived("GET", MARKER).split(b"\n")[:3])],
         ["SET", "order", 1])
    assert IN_USE in refusal(target.port, source.port)
    send(arrived, ["DEL", "order"])
    send(client, ["INCR", "key1"], ["SET", "new", 1])
    with Move(target.port, source.port, "--verify").follows() as move:
        move.finish()
    assert "whoever has changed them, such as the key 'key1'" in move.messages


def test_the_record_does_not_grow_with_the_changes(start):
    source, target = start(), start()
    client, arrived = source.connect(), target.connect()
    with Move(target.port, source.port).follows() as move:
        for turn in range(8):
            send(client, ["MSET", *(part for key in range(5000) for part in (key, turn))])
            move.until(lambda: arrived("MGET", 0, 999) == [b"%d" % turn] * 2)
    assert 8 * 5000 < arrived("STRLEN", MARKER) < 8 * 30_000
    send(client, ["FLUSHALL"])
    with Move(target.port, source.port, "--verify").follows() as move:
        move.finish()


def test_a_target_may_refuse_the_record(start):
    source, target = start(), start()
    number_keys(source.connect(), 3)
    send(target.connect(),
         ["ACL", "SETUSER", "app", "on", ">p", "~*", "+@all", "-setrange", "-getrange"])
    with Move(url_at(target.port, "app:p@"), source.port, "--verify").follows() as move:
        move.finish()
    assert "keeps no record" in move.messages


# Busy keys.

@pytest.mark.parametrize("kind, members", [("redis", 100_000), long("server", 300_000),
                                           long("redis", 2_500_000), long("valkey", 2_500_000)])
def test_a_large_key_that_keeps_changing_is_left_to_the_end(start, link, kind, members):
    source, target = start(kind), start()
    client, writer, turns = source.connect(), source.connect(), itertools.count()
    for first in range(0, members, 5000):
        send(client, ["ZADD", "board", *(part for number in range(first, first + 5000)
                                         for part in (number, f"player:{number}"))])

    def write():
        send(writer, ["ZINCRBY", "board", 1, "player:1"], ["SET", "turn", next(turns)])
        time.sleep(0.002)

    change = functools.partial(source.connect(), "ZINCRBY", "board", 1, "player:1")
    to_source = link(ChangingLink(source.port, change))
    with contextlib.ExitStack() as stack:
        with repeating(write):
            move = stack.enter_context(Move(target.port, to_source.port)).follows(30)
            seen = len(move.states)
            move.until(lambda: len(move.states) > seen)
            assert move.states[-1]["behind_ms"] < 2000 and "left out" not in move.messages
            assert target.connect()("EXISTS", "board") == 0
        to_source.change = None
        print(move.states[-1], move.finish())
    for question in ["ZCARD", "board"], ["ZSCORE", "board", "player:1"]:
        assert target.connect()(*question) == client(*question)
    assert RESCAN not in move.messages


def test_notices_are_read_while_the_target_stalls(start, link):
    source = start("redis", "--client-output-buffer-limit", "pubsub 8mb 0 0")
    target = start()
    client, to_target = source.connect(), link(Proxy(target.port))
    with Move(to_target.port, source.port, "--verify").follows() as move:
        to_target.strike("hold", 0, to_primary=True)
        move.until(to_target.has_struck.is_set)
        for _ in range(20):
            for _ in range(20):
                send(client, ["SET", "k" * 60_000, 1])
            time.sleep(0.05)
        to_target.release()
        move.finish()
    assert RESCAN not in move.messages


# The drain.

def expire_steadily(client, key, fields, every_ms):
    send(client, ["HSET", key, *(part for field in range(fields) for part in (field, "v" * 20))],
         *(["HPEXPIRE", key, every_ms * field + 1, "FIELDS", 1, field]
           for field in range(min(fields, 5000))))


def reap(client, key):
    """Ashlar reports no change when a field expires. This causes one, as Redis does."""
    fields = client("HKEYS", key)[:1000]
    for field, left_ms in zip(fields, client("HPTTL", key, "FIELDS", len(fields), *fields)):
        if 0 < left_ms < 500:
            client("HDEL", key, field)
    time.sleep(0.1)


@pytest.mark.parametrize("source_kind, target_kind, fields", [
    ("server", "server", 1000), ("server", "redis", 1000), ("redis", "server", 1000),
    ("valkey", "server", 1000), long("redis", "redis", 200_000),
    long("valkey", "gateway", 60_000), long("gateway", "valkey", 1000)])
def test_it_drains_while_hash_fields_expire(start, start_with_field_expiry, source_kind,
                                            target_kind, fields):
    source, target = start_with_field_expiry(source_kind), start(target_kind)
    client = source.connect()
    expire_steadily(client, "sessions", fields, 100)
    for number in range(200):  # each loses its only field with an expiry time
        send(client, ["HSET", number, "kept", 1, "passing", 1],
             ["HPEXPIRE", number, 200 * number + 1, "FIELDS", 1, "passing"])
    keeps_deadlines = target_kind != "redis" or reference_version() >= (7, 4)
    reapers = [lambda: reap(client, "sessions")] * (source_kind in ("server", "gateway"))
    with repeating(*reapers), Move(target.port, source.port,
                                   *["--verify"] * keeps_deadlines).follows() as move:
        move.process.send_signal(signal.SIGINT)
        assert move.wait(15 if fields <= 1000 else 90) == int(not keeps_deadlines), move.messages
    assert target.connect()("HEXISTS", "sessions", fields - 1) == 1


def test_a_writer_of_a_hash_with_expiring_fields_holds_up_the_drain(start):
    source, target = start("server"), start("server")
    client = source.connect()
    expire_steadily(client, "sessions", 1000, 100)
    with Move(target.port, source.port, "--verify").follows() as move:
        fields = itertools.count(999, -1)
        with repeating(lambda: (client("HDEL", "sessions", next(fields)), time.sleep(0.1))):
            move.process.send_signal(signal.SIGINT)
            move.says("still being written to, such as key 'sessions'")
        assert move.wait(30) == 0, move.messages


@pytest.mark.parametrize("options", [[], long(["--json"])])
def test_it_drains_when_control_c_has_ended_its_reader(start, options):
    source, target = start(), start()
    reader, writer = os.pipe()
    with start_ashlar(*options, url_at(target.port), "import", url_at(source.port), "--follow",
                      "--verify", stdout=writer, stderr=writer, start_new_session=True) as process:
        os.close(writer)
        with open(reader) as output:
            next(line for line in output if "following" in line)
        send(source.connect(), ["SET", "last", 1])
        process.send_signal(signal.SIGINT)
        try:
            assert process.wait(30) == 0
        finally:
            process.kill()
    assert state_of(target.connect()) == {(0, b"last"): (b"1", -1)}


# What the source offers.

class Misspelling(Proxy):
    """Makes the server refuse the words that a client sends."""

    def __init__(self, target, *words):
        self.words = words
        super().__init__(target)

    def _pump(self, source, sink, to_primary):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                for word in self.words if to_primary else []:
                    data = data.replace(word, word.replace(b"E", b"X"))
                sink.sendall(data)
        shut_down(source, sink)


def check(target, source, *flags):
    code, _, messages = ashlar(target, "import", source, "--check", *flags)
    return code, messages


@pytest.mark.parametrize("kind", ["redis", long("valkey")])
def test_a_source_without_redirect_is_followed_over_resp3(start, link, kind):
    source, target = start(kind), start()
    client, port = source.connect(), link(Misspelling(source.port, b"REDIRECT")).port
    assert "note: --follow can use this source" in check(url_at(target.port), url_at(port))[1]
    with Move(target.port, port).follows() as move:
        send(client, ["SET", "flushed", 1])
        move.until(lambda: target.connect()("EXISTS", "flushed"))
        send(client, ["FLUSHALL"])
        move.says("the source was flushed")
        send(client, ["SELECT", 3], ["SET", "last", 1])
        move.finish()
    assert state_of(target.connect()) == state_of(client)


def test_check_tells_whether_follow_can_start(start, link, tmp_path):
    redis, server, folder = start(), start("server"), tmp_path / "db"
    rights = ["ACL", "SETUSER", "app", "on", ">p", "~*", "+@all"]
    send(redis.connect(), ["SET", "k", 1], [*rights, "-info"])
    send(server.connect(), [*rights, "-ash.changes"])
    for source, reason in [
            (url_at(start("redis", "--rename-command", "CLIENT", "").port), "CLIENT"),
            (url_at(link(Misspelling(redis.port, b"REDIRECT", b"HELLO")).port), "CLIENT"),
            (url_at(redis.port, "app:p@"), r"\+info"),
            (url_at(server.port, "app:p@"), "ASH.CHANGES")]:
        code, messages = check(folder, source)
        assert code == 0 and re.search(f"warning: --follow cannot .*{reason}", messages), messages
        code, messages = check(folder, source, "--follow")
        assert code == 2 and re.search(reason, messages)
    assert check(folder, url_at(server.port), "--follow", "--verify")[0] == 0
    assert server.connect().info()["ashlar_wal_retention_active"] == "0" and not folder.exists()
    code, messages = check(url_at(redis.port), url_at(server.port), "--follow")
    assert code == 2 and "the target has keys" in messages
    assert check(url_at(redis.port), url_at(server.port), "--follow", "--replace")[0] == 0
    assert redis.connect()("KEYS", "*") == [b"k"]
