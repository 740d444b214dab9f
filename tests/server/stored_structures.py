"""A folder with each structure that format version 5 has added for the server's types.

    ASHLAR_SERVER=PROGRAM python3 stored_structures.py

writes it to tests/format/servers. Some records are in an SSTable, and later changes in the WAL.
"""
import pathlib
import tempfile

from replicas import send
from servers import Ashlar, wait_until
from stream_groups import stream_with_groups, without_times
from upgrades import DEADLINE_MS, pack

NAME = "structures5"
LIBRARY = "#!lua name=stored\nredis.register_function('answer', function() return 42 end)"
MEMBERS = 3000


def store_structures(server):
    client = server.connect()
    send(client, *stream_with_groups("stream"), ["FUNCTION", "LOAD", LIBRARY],
         ["HSETEX", "together", "PXAT", DEADLINE_MS, "FIELDS", 2, "a", 1, "b", 2],
         ["PEXPIREAT", "together", DEADLINE_MS + 1],
         ["HSETEX", "hash", "PXAT", DEADLINE_MS, "FIELDS", 2, "a", 1, "n" * 2000, 2],
         ["SETRANGE", "chunks", 200_000, "far"],
         ["ZADD", "ranks", *(part for n in range(MEMBERS) for part in (n, n))],
         ["ZRANK", "ranks", MEMBERS // 2])
    wait_until(lambda: client.info()["ashlar_rank_indexes_built"] == "1")
    send(client, ["ASH.COMPACT"], ["XACK", "stream", "g", "1-1"], ["SETRANGE", "chunks", 5, "near"],
         ["ZREM", "ranks", 7], ["HSET", "hash", "b", 3],
         ["HSETEX", "hash", "PX", 100, "FIELDS", 1, "expired", 4])


def check_structures(client):
    assert without_times(client("XPENDING", "stream", "g", "-", "6-1", 9)) == [
        [b"3-1", b"ann", 1], [b"4-1", b"ann", 1], [b"5-1", b"", 1], [b"6-1", b"ann", 2]]
    assert client("FCALL", "answer", 0) == 42
    assert client("HPEXPIRETIME", "together", "FIELDS", 2, "a", "b") == [DEADLINE_MS] * 2
    assert client("PEXPIRETIME", "together") == DEADLINE_MS + 1
    assert client("HPEXPIRETIME", "hash", "FIELDS", 4, "a", "n" * 2000, "b", "expired") == [
        DEADLINE_MS, DEADLINE_MS, -1, -2]
    assert client("GET", "chunks") == (bytes(5) + b"near").ljust(200_000, b"\0") + b"far"
    assert client("ZRANK", "ranks", MEMBERS // 2) == MEMBERS // 2 - 1


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        folder = pathlib.Path(temporary)
        source = Ashlar(folder / "server0").start()
        try:
            store_structures(source)
        finally:
            source.kill()
        pack(NAME, folder, [source])
