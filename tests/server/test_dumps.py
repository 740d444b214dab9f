"""DUMP, RESTORE and the import of dump files, against the real redis-server and saved files."""
import gzip
import os
import random
import struct
import subprocess

import pytest

from client import Error
from dump_files import CORPUS, DEADLINES, LATER_MS, commands
from redis_versions import is_newer, reference_version
from remote_programs import ashlar_program
from replicas import expect_sound
from stream_groups import groups_of, stream_with_groups
from test_field_expiry import content as fields_with_deadlines
from test_folder_tools import ashlar, send
from test_redis_import import url_of, value_of

# The exit code of its import, and whether it has deadlines of fields.
FILES = {"redis-6.2": (0, False), "redis-7.0": (0, False), "redis-8.8": (1, True),
         "valkey-9.1": (0, True)}


def checksum(data):
    value = 0
    for byte in data:
        value ^= byte
        for _ in range(8):
            value = value >> 1 ^ (0x95AC9329AC4BC9B5 if value & 1 else 0)
    return struct.pack("<Q", value)


def payload(body, version=10):
    data = body + struct.pack("<H", version)
    return data + checksum(data)


def dump_file(records):
    data = b"REDIS0011" + records + b"\xff"
    return data + checksum(data)


def content(client, with_deadlines=False):
    found = {}
    for database in (15, 0):
        assert client("SELECT", database) == "OK"
        for key in client("KEYS", "*"):
            kind = client("TYPE", key)
            found[database, key] = [
                value_of(client, key), client("PEXPIRETIME", key),
                kind == "stream" and groups_of(client, key),
                kind == "hash" and with_deadlines and fields_with_deadlines(client, key)]
    return found


def fill(client, with_deadlines):
    many = range(700)
    # Redis 7.0 and 8.0 refuse the listpack that 8.8 writes for a string of 16,378 bytes.
    sizes = [122, 123, 16377, 16379, 2 ** 21, *([16378] if reference_version() >= (8, 8) else [])]
    send(client, *commands(), *(DEADLINES if with_deadlines else []),
         ["RPUSH", "list:long", *many], ["HSET", "hash:long", *many], ["ZADD", "zset:long", *many],
         *stream_with_groups("stream:long", 350), ["XTRIM", "stream:long", "MAXLEN", 200],
         *(["XADD", "stream:wide", f"{n}-{2 ** 64 - n}", "f", "v" * size]
           for n, size in enumerate(sizes, 1)))


def copy_keys(source, target):
    for database in (15, 0):
        assert source("SELECT", database) == target("SELECT", database) == "OK"
        for key in source("KEYS", "*"):
            at = max(source("PEXPIRETIME", key), 0)
            assert target("RESTORE", key, at, source("DUMP", key), "ABSTTL") == "OK", key


def test_payloads_pass_in_both_directions(server, client, redis_server):
    redis = redis_server.connect()
    send(redis, ["CONFIG", "SET", "sanitize-dump-payload", "yes"])
    fill(redis, is_newer())
    expected = content(redis, is_newer())
    copy_keys(redis, client)
    server.kill()
    client = server.start().connect()
    assert content(client, is_newer()) == expected
    expect_sound(server)
    redis("FLUSHALL")
    copy_keys(client, redis)
    assert content(redis, is_newer()) == expected
    backwards = ["XREVRANGE", "stream:wide", "+", "-"]
    assert redis(*backwards) == client(*backwards)


def test_payloads_keep_deadlines(client, start_server):
    fill(client, True)
    other = start_server().connect()
    copy_keys(client, other)
    assert content(other, True) == content(client, True)


def test_values_beyond_one_commit_and_chunked_strings_pass(start_server):
    server = start_server("--memory", "64M", "--client-memory", "256M")
    client = server.connect()
    send(client, ["SETRANGE", "chunks", 200_000, "far"], ["SETRANGE", "chunks", 5, "near"],
         *stream_with_groups("stream"))
    for n in range(100, 1100):
        send(client, ["XADD", "stream", n, "f", "v" * 10_000],
             ["HSETEX", "hash", "PXAT", LATER_MS + n, "FIELDS", 1, n, "v" * 10_000])
    expected = content(client, True)
    for key in ["chunks", "stream", "hash"]:
        data = client("DUMP", key)
        spoiled = data[:-10] + b"x" + data[-10:-8] + bytes(8)
        assert client("RESTORE", key, 0, spoiled, "REPLACE") == "ERR Bad data format"
        send(client, ["RESTORE", "new", 0, data], ["COPY", "new", key, "REPLACE"], ["DEL", "new"])
    server.kill()
    assert content(server.start().connect(), True) == expected
    expect_sound(server)


def test_redis_can_migrate_keys_to_the_server(server, client, redis_server):
    redis = redis_server.connect()
    send(redis, ["SADD", "a", 1], ["SET", "b", 2, "EX", 1000],
         ["MIGRATE", "127.0.0.1", server.port, "", 0, 30_000, "KEYS", "a", "b"])
    assert client("SMEMBERS", "a") == [b"1"] and client("TTL", "b") > 900


def test_the_options_of_restore_match_redis(pair):
    good = payload(b"\x00\x01v")
    payloads = [good, good, good, good[:-1] + b"x", b"", payload(b"\x00\x01v", 999),
                payload(b"\x02\x00")]
    options = [["REPLACE"], ["REPLACE"], ["absttl"], ["IDLETIME", 5], ["IDLETIME", -1], ["FREQ", 5],
               ["FREQ", 256], ["FREQ"], ["x"]]
    choose = pair.random.choice
    for _ in range(500):
        pair(*choose([["DEL", "k"], ["RPUSH", "k", 1]]))
        pair("RESTORE", "k", choose([0, 0, 100_000, LATER_MS, -1, "x"]), choose(payloads),
             *sum(pair.random.sample(options, choose([0, 1, 2])), []))
        pair("TYPE", "k")
        pair("TTL", "k", normalize=lambda seconds: min(seconds, 0))
        pair("DUMP", "absent")


def test_a_damaged_payload_is_refused_or_gives_a_sound_key(server, client):
    rng = random.Random(1)
    outcomes = set()
    for path in sorted(CORPUS.glob("type*")):
        for _ in range(40):
            body = bytearray(path.read_bytes())
            body[rng.randrange(len(body))] = rng.choice([0, 1, 0x80, 0xff, rng.randrange(256)])
            key = f"{path.name}:{rng.random()}"
            reply = client("RESTORE", key, 0, payload(bytes(body), 14))
            outcomes.add(reply[:19])
            assert not isinstance(reply, Error) or client("EXISTS", key) == 0
    assert {"OK", "ERR Bad data format"} <= outcomes
    assert client("RESTORE", "k", 0, payload(b"\x00\x81" + b"\xff" * 8)) == "ERR Bad data format"
    assert client("RESTORE", "unchecked", 0, payload(b"\x00\x01v")[:-8] + bytes(8)) == "OK"
    assert "type 99 of RDB version 10" in client("RESTORE", "k", 0, payload(b"\x63\x01v"))
    expect_sound(server)


@pytest.mark.parametrize("name", FILES)
def test_saved_files_are_imported_into_a_folder_and_a_server(name, client, start_server, tmp_path):
    code, with_deadlines = FILES[name]
    send(client, *commands(), *(DEADLINES if with_deadlines else []))
    expected = content(client, True)
    if name == "redis-6.2":  # which does not remember deletions
        expected[0, b"stream"][0] = (*expected[0, b"stream"][0][:3], b"0-0", 10)
    path = CORPUS / f"{name}.rdb"
    messages = ashlar(tmp_path / "copy", "import", path, code=code).stderr
    assert code == 0 or b"type vectorset: 1 (key 'vectors')" in messages and b"'array'" in messages
    remote = start_server()
    ashlar(url_of(remote), "import", "-", stdin=gzip.compress(path.read_bytes()), code=code)
    for target in (start_server("--dir", tmp_path / "copy"), remote):
        assert content(target.connect(), True) == expected
        expect_sound(target)


def test_a_dump_of_the_real_server_is_imported(server, client, redis_server):
    redis = redis_server.connect()
    fill(redis, is_newer())
    send(redis, ["RPUSH", "list:parts", *range(30_000)],
         ["CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "repl-diskless-sync-delay", 0],
         ["FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() end)"])
    data = subprocess.run(["redis-cli", "-p", str(redis_server.port), "--rdb", "-"], check=True,
                          capture_output=True, timeout=60).stdout
    assert b"left out" not in ashlar(url_of(server), "import", "-", stdin=data).stderr
    assert client("FUNCTION", "LIST", "WITHCODE") == redis("FUNCTION", "LIST", "WITHCODE")
    assert content(client, is_newer()) == content(redis, is_newer())


def test_groups_of_redis_6_get_their_count_where_it_is_known(pair):
    def node(*items):
        body = b"".join(bytes([item, 1]) for item in items) + b"\xff"
        pack = struct.pack("<IH", len(body) + 6, len(items)) + body
        return b"\x10" + struct.pack(">QQ", 5, 0) + bytes([len(pack)]) + pack

    entries = [item for ms in range(3) for item in (2, ms, 0, 7, 4)]
    groups = b"".join(bytes([1, ord("a") + n, 4 + n, 0, 0, 0]) for n in range(5))
    stream = b"\x0f\x01" + node(3, 0, 1, 1, 0, *entries) + b"\x03\x07\x00\x05" + groups
    assert pair("RESTORE", "s", 0, payload(stream, 9)) == "OK"
    pair("XINFO", "GROUPS", "s")


def test_what_is_left_out_is_named(server, client):
    json_type = b"\x81" + bytes.fromhex("45e25238df912c03")
    data = dump_file(b"\x07\x03doc" + json_type + b'\x05\x07{"a":1}\x00' +
                     b"\xfc" + struct.pack("<Q", 5) + b"\x00\x03old\x01v" +
                     b"\xfe\x10\x01\x03far\x01\x01v\xfe\x00\x00\x04last\x01v")
    messages = ashlar(url_of(server), "import", "-", "--prefix", "p:", stdin=data, code=1).stderr
    assert b"databases above 15: 1 (database 16)" in messages and b"1 had expired" in messages
    assert client("KEYS", "*") == [b"p:doc", b"p:last"]
    assert client("JSON.GET", "p:doc", "$.a") == b"[1]"


def test_a_bad_file_is_named_and_nothing_of_it_is_stored(tmp_path):
    first = b"\x00\x01a\x05value"
    good = dump_file(first)
    for data, message in [
            (good.replace(b"value", b"valve"), "the checksum is wrong"),
            (good[:15], "byte 15, in key 'a': the data ends too early"),
            (good[:-3], "the data ends too early"),
            (good + b"*1\r\n$5\r\nMULTI\r\n", "as in an AOF"), (good + good, "bytes follow"),
            (dump_file(first + b"\x63\x01b"), "in key 'b': the type 99 of RDB version 11"),
            (dump_file(first + b"\xf1"), "the record 241"),
            (dump_file(first + b"\x10\x01b\x03abc"), "listpack"),
            (dump_file(first + b"\x00\x01b\x81" + b"\x7f" * 8), "are allowed")]:
        messages = ashlar(tmp_path / "db", "import", "-", stdin=data, code=2).stderr.decode()
        assert message in messages and "nothing was imported" in messages
        assert not (tmp_path / "db").exists()
    unchecked = good[:-8] + bytes(8)
    assert b"no checksum" in ashlar(tmp_path / "db", "import", "-", stdin=unchecked).stderr


@pytest.mark.long
def test_a_file_larger_than_the_memory_setting_is_streamed(redis_server, start_server, tmp_path):
    redis = redis_server.connect()
    for start in range(0, 600_000, 2000):
        pairs = [part for n in range(start, start + 2000) for part in (n, os.urandom(500))]
        send(redis, ["HSET", "h", *pairs])
    send(redis, ["SAVE"])
    importer = subprocess.Popen([ashlar_program(), "--memory", "64M", tmp_path / "db",
                                 "import", redis_server.folder / "dump.rdb"])
    _, status, usage = os.wait4(importer.pid, 0)
    assert status == 0 and usage.ru_maxrss < 128 * 1024
    client = start_server("--dir", tmp_path / "db").connect()
    assert client("HLEN", "h") == 600_000 and client("HGET", "h", 77) == redis("HGET", "h", 77)


def compressed_listpack(start, unit, repeats):
    """An RDB string in LZF: a listpack of `start`, and then `unit` 1 + 264 * `repeats` times."""
    def literal(text):
        return b"".join(bytes([len(text[at:at + 32]) - 1]) + text[at:at + 32]
                        for at in range(0, len(text), 32))

    size = 7 + len(start) + len(unit) * (1 + 264 * repeats)
    lzf = (literal(struct.pack("<IH", size, 0xffff) + start + unit)
           + bytes([0xe0, 0xff, len(unit) - 1]) * len(unit) * repeats + literal(b"\xff"))
    return struct.pack(">BBIBI", 0xc3, 0x80, len(lzf), 0x80, size) + lzf


ONE, BILLION = b"\x01\x01", b"\xf3" + struct.pack("<I", 10 ** 9) + b"\x05"
STREAM_NODE = b"\x13\x01\x10" + bytes(16)
BOMBS = {
    "master fields": (STREAM_NODE, ONE * 2 + BILLION),
    "own fields": (STREAM_NODE, ONE * 4 + b"\x00\x01" * 2 + ONE * 2 + BILLION),
    "truncated list": (b"\x12\x02\x02", b""),
    "odd hash": (b"\x10", b""),
}


@pytest.mark.parametrize("name", BOMBS)
def test_a_bad_payload_that_expands_is_refused_before_any_write(server, client, name):
    head, start = BOMBS[name]
    sequence, peak = client.info("ashlar")["ashlar_sequence"], server.memory_bytes("VmHWM")
    body = head + compressed_listpack(start, ONE, 20_000)
    assert isinstance(client("RESTORE", "k", 0, payload(body)), Error)
    assert client.info("ashlar")["ashlar_sequence"] == sequence
    assert server.memory_bytes("VmHWM") - peak < 100 << 20


def test_a_good_payload_that_expands_is_restored(client):
    body = b"\x12\x01\x02" + compressed_listpack(b"", ONE, 100)
    assert client.pipeline([["RESTORE", "k", 0, payload(body)], ["LLEN", "k"]]) == ["OK", 26401]


def test_repeated_field_names_count_as_decompressed_bytes(client):
    name = b"\xf0" + struct.pack("<I", 60_000) + b"f" * 60_000 + b"\x03\xd4\xe5"
    entries = b"".join(b"\x02\x01\xf1" + struct.pack("<H", ms) + b"\x03" + ONE * 3
                       for ms in range(30_000))
    body = STREAM_NODE + compressed_listpack(ONE * 3 + name + b"\x00\x01" + entries, ONE, 0)
    assert "expands to more than" in client("RESTORE", "k", 0, payload(body))
