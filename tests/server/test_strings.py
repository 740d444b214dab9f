"""The string and bitmap commands."""
import threading
import time

import pytest

from client import NULL_ARRAY, Error
from servers import wait_until

KEYS = ["a", "b", "c", "", b"\xff\xff", b"\xff\xff\x05\x01a", b"\xff\xff\xff", b"\0"]
INTEGERS = [0, 1, -1, 2, 7, 8, -8, 63, 64, 100, -100, 2**63 - 1, -2**63, 2**63, "01", "+1", " 1",
            "1.0", "", "x"]
FLOATS = ["0.1", "-2.5", "1e3", "3.0e-5", "1e4000", "1e5000", "inf", "-inf", "nan", "0x10", "1 "]
# Every valid time is far in the future, or in the past.
TIMES = {"EX": [10**6], "PX": [10**9], "EXAT": [1, 2**33], "PXAT": [1, 2**43 + 500]}
BAD_TIMES = [0, -1, "x", 2**63]
TOO_LONG = "ERR string exceeds maximum allowed size (proto-max-bulk-len)"


def random_value(random):
    return random.choice([
        random.choice(INTEGERS), random.choice(FLOATS), random.randbytes(random.randrange(40)),
        random.choice([b"\0", b"\xff"]) * random.randrange(40) + random.randbytes(1),
        random.randbytes(random.randrange(3000))])


def random_time(random, option):
    overflows = [] if option == "PXAT" else [2**63 - 1]
    return random.choice(TIMES[option] if random.random() < 0.8 else BAD_TIMES + overflows)


def random_options(random):
    words = []
    for _ in range(random.randrange(4)):
        word = random.choice([*TIMES, "nx", "XX", "Get", "KEEPTTL", "PERSIST"])
        words += [word, random_time(random, word)] if word in TIMES else [word]
    return words[:-1] if random.random() < 0.05 else words


def disturb(pair):
    """Changes the database, the type or the expiry time of a key."""
    key = pair.random.choice(KEYS)
    pair(*pair.random.choice([
        ["SELECT", pair.random.choice([0, 0, 1])], ["DEL", key], ["DEL", key],
        ["HSET", key, "f", "v"], ["EXPIREAT", key, 2**33]]))


def string_step(pair):
    random = pair.random
    key, other = random.choice(KEYS), random.choice(KEYS)
    value, integer = random_value(random), random.choice(INTEGERS)
    pairs = [key, value, other, integer][:random.choice([2, 3, 4, 4])]
    if random.random() < 0.15:
        disturb(pair)
    pair(*random.choice([
        ["GET", key], ["GETDEL", key], ["STRLEN", key], ["INCR", key], ["DECR", key],
        ["SET", key, value], ["SET", key, integer], ["SETNX", key, value], ["GETSET", key, value],
        ["SET", key, value, *random_options(random)], ["SET", key, value, *random_options(random)],
        ["GETEX", key, *random_options(random)], ["APPEND", key, value],
        ["SETEX", key, random_time(random, "EX"), value],
        ["PSETEX", key, random_time(random, "PX"), value],
        ["MGET", key, other, key], ["MSET", *pairs], ["MSETNX", *pairs],
        [random.choice(["GETRANGE", "SUBSTR"]), key, integer, random.choice(INTEGERS)],
        ["SETRANGE", key, integer, random.choice(["", value])],
        ["INCRBY", key, integer], ["DECRBY", key, integer],
        ["INCRBYFLOAT", key, random.choice(FLOATS + INTEGERS)],
        [random.choice(["GET", "SET", "MSET", "INCRBY", "GETEX"])]]))
    pair("PEXPIRETIME", key, normalize=lambda at_ms: at_ms if at_ms > 2**42 else min(at_ms, 0))


def test_strings_match_redis(pair):
    pair.run(string_step)


def bitmap_step(pair):
    random = pair.random
    key = random.choice(KEYS)

    def position():
        return random.choice([random.choice(INTEGERS), *(random.randint(-n, n) for n in (9, 300))])

    unit = random.choice(["BIT", "bit", "BYTE", "word"])
    bounds = [position(), position(), unit, "x"][:random.choice([0, 1, 2, 3, 3, 3, 4])]
    bit = random.choice([0, 0, 0, 1, 1, 1, 2, "x"])
    if random.random() < 0.1:
        disturb(pair)
    pair(*random.choice([
        ["SET", key, random_value(random)], ["GETBIT", key, position()],
        ["SETBIT", key, position(), bit], ["BITCOUNT", key, *bounds], ["BITCOUNT", key, *bounds],
        ["BITPOS", key, bit, *bounds], ["BITPOS", key, bit, *bounds],
        ["BITOP", random.choice(["AND", "or", "XOR", "NOT", "NAND"]), key,
         *random.choices(KEYS, k=random.randrange(4))]]))


def test_bitmaps_match_redis(pair):
    pair.run(bitmap_step)


def random_field_operation(random, offsets):
    def mostly(good, bad):
        return good if random.random() < 0.98 else random.choice(bad)

    width = random.choice([1, 2, 7, 8, 16, 33, 62, 63, 64, random.randint(1, 64)])
    kind = mostly(random.choice("iu") + str(width), ["", "i", "i0", "I8", "i65", "u08"])
    offset = mostly(random.choice([random.choice(offsets), f"#{random.randrange(9)}"]),
                    [-1, "#-1", "#", "", 2**32, f"#{2**32}", "x"])
    edge = random.choice([0, 2**(width - 1), -2**(width - 1), 2**width, random.getrandbits(width)])
    # Redis's check of a signed field overflows for values near -2**63.
    number = mostly(max(min(edge + random.randint(-2, 2), 2**63 - 1), -2**62), ["x", 2**63])
    overflow = mostly(random.choice(["WRAP", "sat", "FAIL"]), ["x"])
    return mostly(random.choice([["GET", kind, offset], ["set", kind, offset, number],
                                 ["INCRBY", kind, offset, number], ["OVERFLOW", overflow]]),
                  [["GET", kind], ["OVERFLOW"], ["DECRBY", kind, offset, 1]])


def bitfield_step(pair):
    random = pair.random
    key = random.choice(KEYS)
    if random.random() < 0.1:
        disturb(pair)
    operations = [random_field_operation(random, range(200)) for _ in range(random.randrange(5))]
    pair(random.choice(["BITFIELD"] * 4 + ["BITFIELD_RO"]), key, *sum(operations, []))
    pair("GET", key)


def test_bit_fields_match_redis(pair):
    pair.run(bitfield_step)
    for operations in ["", "GET u8 0", "OVERFLOW SAT GET u8 0 INCRBY u8 0 1", "SET u8 0 1"]:
        pair("COMMAND", "GETKEYSANDFLAGS", "BITFIELD", "k", *operations.split())


def test_the_widest_field_overflows_at_both_ends(client):
    low, high = -2**63, 2**63 - 1
    assert client("BITFIELD", "k", "SET", "i64", 3, low, "INCRBY", "i64", 3, -1,
                  "OVERFLOW", "SAT", "INCRBY", "i64", 3, high, "SET", "i8", 99, low,
                  "GET", "i8", 99, "OVERFLOW", "FAIL", "INCRBY", "i64", 3, 1
                  ) == [0, high, high, 0, -128, None]


def test_set_ifeq_writes_only_over_that_value(client):
    assert client("SET", "k", "new", "IFEQ", "") is None
    client("SET", "k", "get", "EX", 1000)
    assert client("SET", "k", "new", "IFEQ", "other") is None
    assert client("SET", "k", "new", "IFEQ", "other", "GET") == b"get"
    assert client("SET", "k", "new", "ifeq", "get", "KEEPTTL") == "OK"
    assert client("TTL", "k") > 0
    assert client("SET", "k", "last", "GET", "IFEQ", "new") == b"new"
    assert client.pipeline([["GET", "k"], ["TTL", "k"]]) == [b"last", -1]
    for options in ["IFEQ", "IFEQ a NX", "XX IFEQ a", "IFEQ a IFEQ a"]:
        assert client("SET", "k", "v", *options.split()) == "ERR syntax error"
    client("HSET", "h", "f", "v")
    assert client("SET", "h", "v", "IFEQ", "v").startswith("WRONGTYPE")
    client("ACL", "SETUSER", "writer", "on", "nopass", "%W~*", "+set")
    client("AUTH", "writer", "any")
    assert client("SET", "k", "v", "IFEQ", "last").startswith("NOPERM")


def test_lcs_matches_redis(pair):
    random = pair.random
    options = [["LEN"], ["IDX"], ["idx"], ["WITHMATCHLEN"], ["MINMATCHLEN", 2],
               ["MINMATCHLEN", -1], ["MINMATCHLEN"]]
    pair("HSET", "hash", "f", "v")
    for _ in range(300):
        a, b = (bytes(random.choices(b"abc", k=random.randrange(30))) for _ in range(2))
        pair("MSET", "a", a, "b", b)
        words = sum(random.choices(options, k=random.randrange(4)), [])
        pair("LCS", "a", random.choice(["b"] * 8 + ["a", "absent", "hash"]), *words)
    pair("MSET", "a", "x" * 20000, "b", "y" * 20000)
    assert isinstance(pair("LCS", "a", "b"), Error)


def test_large_values_survive_a_kill(server, client):
    value = bytes(range(256)) * 8192
    assert client("SET", "k", value, "EXAT", 2**33) == "OK"
    assert client("APPEND", "k", "end") == len(value) + 3
    assert client("SETRANGE", "k", 1, "xy") == len(value) + 3
    assert client("SETBIT", "k", 0, 1) == 0
    server.kill()
    client = server.start().connect()
    assert client("GET", "k") == b"\x80xy" + value[3:] + b"end"
    assert client("EXPIRETIME", "k") == 2**33


def test_growth_is_refused_before_allocating(server, client):
    client("SET", "k", "v")
    before = server.memory_bytes("VmHWM")
    assert client("SETRANGE", "k", 2**29, "x") == TOO_LONG
    assert client("SETRANGE", "k", 2**63 - 1, "x") == TOO_LONG
    assert "client-memory" in client("SETRANGE", "k", 2**29 - 1, "x")
    assert "client-memory" in client("SETBIT", "k", 2**32 - 1, 1)
    assert server.memory_bytes("VmHWM") - before < 2**26
    assert client("GET", "k") == b"v"


def test_mset_with_an_overlong_key_writes_nothing(client):
    assert isinstance(client("MSET", "a", 1, "k" * 65537, 2), Error)
    assert client("MGET", "a", "k" * 65537) == [None, None]


def test_an_expired_string_is_absent(client):
    client("PSETEX", "n", 20, 41)
    client("SET", "s", "old", "PX", 20)
    wait_until(lambda: client("EXISTS", "n", "s") == 0)
    assert client("INCR", "n") == 1
    assert client("SET", "s", "new", "NX", "GET", "KEEPTTL") is None
    assert client.pipeline([["TTL", "n"], ["TTL", "s"], ["GET", "s"]]) == [-1, -1, b"new"]


@pytest.mark.parametrize("command", [
    ["SET", "k", "v", "EX", 1000], ["SETEX", "k", 1000, "v"], ["PSETEX", "k", 10**6, "v"],
    ["GETEX", "k", "PX", 10**6]])
def test_relative_times_count_from_now(client, command):
    client("SET", "k", "v")
    before = time.time()
    client(*command)
    assert before - 1 <= client("PEXPIRETIME", "k") / 1000 - 1000 <= time.time() + 1


def test_commands_that_change_nothing_do_not_abort_a_watcher(server, client):
    client("SET", "k", "\x01")
    watcher = server.connect()
    watcher("WATCH", "k", "absent")
    client.pipeline([
        ["SETNX", "k", 1], ["SET", "absent", 1, "XX"], ["GETEX", "k"], ["GETEX", "k", "PERSIST"],
        ["GETDEL", "absent"], ["MSETNX", "absent", 1, "k", 1], ["SETRANGE", "absent", 5, ""],
        ["SETBIT", "k", 7, 1], ["INCR", "k"], ["BITOP", "OR", "absent", "none"],
        ["BITFIELD", "k", "SET", "u8", 0, 1], ["BITFIELD", "absent", "GET", "u8", 0]])
    assert watcher.pipeline([["MULTI"], ["EXEC"]])[1] == []
    watcher("WATCH", "k")
    client("SETBIT", "k", 8, 0)
    assert watcher.pipeline([["MULTI"], ["EXEC"]])[1] == NULL_ARRAY


def test_concurrent_increments_are_all_counted(server):
    seen = []
    threads = [
        threading.Thread(target=lambda c: seen.extend(c("INCR", "n") for _ in range(200)),
                         args=[server.connect()])
        for _ in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert sorted(seen) == list(range(1, 801))
