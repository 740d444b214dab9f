"""The keys of the dump files in fuzz/corpus/rdb.

To add the file and some payloads of the redis-server on PATH:  python3 dump_files.py NAME
"""
import pathlib
import shutil
import sys
import tempfile

from client import Error
from servers import Redis
from stream_groups import stream_with_groups

CORPUS = pathlib.Path(__file__).resolve().parents[2] / "fuzz" / "corpus" / "rdb"
LATER_MS = 4_000_000_000_000
INTEGERS = [0, 12, 13, -1, 127, 128, -4096, 4096, -2 ** 15, 2 ** 15, -2 ** 23, 2 ** 23, -2 ** 31,
            2 ** 31, -2 ** 63, 2 ** 63 - 1]
TEXTS = [b"", b"007", b"\xff\x00", b"a" * 63, b"b" * 64, b"c" * 300, b"d" * 4096, b"e" * 16378]
SCORES = ["0.1", "-inf", "inf", "1e300", "-7", "4000000000"]


def commands():
    """They make every encoding that Redis and Valkey choose by default."""
    def pairs(names, values):
        return [part for n, name in enumerate(names) for part in (values[n % len(values)], name)]

    return [
        *(["SET", f"string:{n}", value] for n, value in enumerate(INTEGERS[:14:3] + TEXTS[:6])),
        ["SET", "", "empty name"], ["SET", "expires", 1], ["PEXPIREAT", "expires", LATER_MS],
        ["RPUSH", "list", *INTEGERS, *TEXTS], ["PEXPIREAT", "list", LATER_MS + 1],
        *(["SADD", f"set:{count}", *INTEGERS[:count]] for count in (9, 13, 16)),
        ["SADD", "set:small", *TEXTS[:3]], ["SADD", "set:large", *TEXTS[:6]],
        ["ZADD", "zset:small", *pairs(INTEGERS, SCORES)],
        ["ZADD", "zset:large", *pairs(TEXTS[:6], SCORES)],
        ["HSET", "hash:small", *INTEGERS], ["HSET", "hash:large", *TEXTS[:6]],
        *stream_with_groups("stream"), ["XADD", "stream", "99-0", "a", 1, "b", TEXTS[5]],
        ["XGROUP", "CREATE", "stream:empty", "g", 7, "MKSTREAM"],
        ["SELECT", 15], ["SET", "other", 1], ["SELECT", 0]]


DEADLINES = [["HPEXPIREAT", "hash:small", LATER_MS + 2, "FIELDS", 2, 0, 13],
             ["HPEXPIREAT", "hash:large", LATER_MS + 3, "FIELDS", 1, ""],
             ["HPEXPIREAT", "hash:large", LATER_MS + 99, "FIELDS", 1, TEXTS[2]]]
# Of Redis 8.8, and without a counterpart in Ashlar.
FOREIGN = [["ARSET", "array", 0, "text", 1, 3.5, "t" * 20], ["ARINSERT", "array", "x"],
           ["VADD", "vectors", "VALUES", 2, 1, 2, "e"]]


def main(name):
    with tempfile.TemporaryDirectory() as folder:
        server = Redis(pathlib.Path(folder)).start()
        try:
            client = server.connect()
            assert not any(isinstance(reply, Error) for reply in client.pipeline(commands()))
            client.pipeline(DEADLINES + FOREIGN + [["SAVE"]])
            shutil.copy(server.folder / "dump.rdb", CORPUS / f"{name}.rdb")
            for key in ["list", "zset:small", "hash:small", "hash:large", "stream"]:
                body = client("DUMP", key)[:-10]
                (CORPUS / f"type{body[0]}").write_bytes(body)
        finally:
            server.kill()


if __name__ == "__main__":
    main(sys.argv[1])
