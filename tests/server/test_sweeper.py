"""The members of large collections go away with their keys, and never come back."""
import contextlib
import os

import pytest

from client import encode
from servers import wait_until


def swept(client):
    return int(client.info()["ashlar_swept_collections"])


@pytest.mark.parametrize("removal", [
    ["DEL", "k"], ["SET", "k", "plain"], ["PEXPIRE", "k", 1], ["FLUSHDB"],
    ["RENAME", "small", "k"]])
def test_a_recreated_collection_has_none_of_the_old_members(client, removal):
    client("SADD", "k", *range(3000))
    client("SADD", "small", "one")
    client(*removal)
    wait_until(lambda: swept(client) == 1)
    client("DEL", "k")
    client("SADD", "k", *range(5000, 5500))
    assert sorted(map(int, client("SMEMBERS", "k"))) == list(range(5000, 5500))


@pytest.mark.parametrize("fill", [
    [["SADD", "k", *range(3000)]], [["APPEND", "k", "x" * 500_000]] * 4], ids=["set", "string"])
def test_sweeping_a_deleted_key_is_no_change_for_feeds_and_watch(client, fill):
    client.pipeline([["ASH.UPGRADE", "RAISE"], ["ASH.CHANGES"]])
    for command in fill:
        client(*command)
    token = client("ASH.CHANGES")[0]
    client.pipeline([["DEL", "k"], ["WATCH", "k"]])
    wait_until(lambda: swept(client) == 1)
    assert client.pipeline([["MULTI"], ["EXISTS", "k"], ["EXEC"]])[-1] == [0]
    assert [row[2] for row in client("ASH.CHANGES", "AFTER", token)[1]] == [[[b"del", b"k"]]]


def test_a_renamed_or_moved_collection_is_not_swept(server, client):
    for key in ("renamed", "moved", "deleted"):
        client("SADD", key, *range(1000))
    client.pipeline([["RENAME", "renamed", ""], ["MOVE", "moved", 3], ["DEL", "deleted"]])
    assert server.stop() == 0
    client = server.start().connect()
    wait_until(lambda: swept(client) == 1)
    assert len(client("SMEMBERS", "")) == 1000
    client("SELECT", 3)
    assert len(client("SMEMBERS", "moved")) == 1000


def test_the_space_comes_back(server, client):
    def table_bytes():
        total = 0
        for file in server.dir.glob("*.table"):
            with contextlib.suppress(FileNotFoundError):
                total += file.stat().st_size
        return total

    for _ in range(40):
        client("RPUSH", "k", *(os.urandom(200) for _ in range(500)))
    assert client("ASH.COMPACT") == "OK"
    assert table_bytes() > 4_000_000
    client("DEL", "k")
    wait_until(lambda: swept(client) == 1)
    assert client("ASH.COMPACT") == "OK"
    assert int(client.info()["ashlar_table_bytes"]) < 100_000
    # The last thread that uses an obsolete file removes it.
    wait_until(lambda: table_bytes() < 100_000, seconds=3)


def test_a_busy_key_does_not_starve_the_sweeper(start_server):
    server = start_server("--durability", "disk")
    client, writers = server.connect(), [server.connect() for _ in range(4)]
    client("SADD", "k", *range(1000))
    client("SET", "k", 0)

    def write_and_look():
        for writer in writers:
            writer.socket.sendall(encode("INCR", "k") * 2000)
        result = swept(client)
        for writer in writers:
            for _ in range(2000):
                writer.read()
        return result

    wait_until(write_and_look)
