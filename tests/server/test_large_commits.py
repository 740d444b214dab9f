"""Change feeds deliver a commit that exceeds their memory in parts, and a value in pieces."""
import base64
import itertools
import json
import os

import pytest

from client import Error
from gateways import keys_on_shards
from remote_programs import ashlar, url_of
from replicas import expect_equal, send
from test_cluster_feed import split
from test_gateway_clients import url_of as gateway_url

MIB = 1 << 20
# The reply limit is then 2 MiB.
SMALL = ["--client-memory", "4M"]
# The server accepts such a string, but a reply with it and its tokens would not fit.
HUGE = 2 * MIB - 50


def rows_after(client, token, *options):
    """Yields each commit or part, until the feed has caught up."""
    while True:
        reply = client("ASH.CHANGES", "AFTER", token, *options)
        assert not isinstance(reply, Error), reply
        if reply[0] == token:
            return
        token = reply[0]
        yield from reply[1]


def changes_in(rows):
    """The changes, with a set in place of each value's pieces."""
    pieces = {}
    for kind, key, *rest in (change for row in rows for change in row[2]):
        if kind != b"piece":
            yield [kind, key, *rest]
            continue
        piece, offset, size, expiry = rest
        value = pieces.setdefault(key, bytearray())
        assert offset == len(value)
        value += piece
        if len(value) == size:
            yield [b"set", key, bytes(pieces.pop(key)), expiry]
    assert not pieces


def marks(rows):
    return [row[3:] == [b"more"] for row in rows]


def is_one_commit(rows):
    return len(rows) > 1 and marks(rows) == [True] * (len(rows) - 1) + [False]


def edit(client, sizes, *further):
    """One commit that changes the last byte of each string. Returns the changes for a feed."""
    commands = [["SETRANGE", key, size - 1, "x"] for key, size in sizes.items()]
    send(client, ["MULTI"], *commands, *further, ["EXEC"])
    return [[b"set", key, bytes(size - 1) + b"x", 0] for key, size in sizes.items()]


def strings(count, size, prefix=b"k"):
    return {prefix + b"%02d" % number: size for number in range(count)}


def start_feed(client):
    client("ASH.UPGRADE", "RAISE")
    return client("ASH.CHANGES")[0]


@pytest.mark.parametrize("sizes", [
    pytest.param(strings(40, 10_000_000), id="many"),
    pytest.param(strings(1, 400_000_000), id="one", marks=pytest.mark.long)])
def test_a_commit_above_the_memory_setting_is_read_within_it(start_server, sizes):
    server = start_server("--memory", "64M", "--client-memory", "1G")
    client = server.connect()
    token = start_feed(client)
    send(client, ["MULTI"], *(["SETBIT", key, size * 8 - 1, 1] for key, size in sizes.items()),
         ["EXEC"])
    assert server.stop() == 0
    server.flags = ["--memory", "64M"]
    read = dict.fromkeys(sizes, 0)
    for row in rows_after(server.start().connect(), token):
        for _, key, value, *_ in row[2]:
            read[key] += len(value)
            assert value[-1] == (read[key] == sizes[key])
    assert read == sizes
    assert server.memory_bytes("VmHWM") < 256 * MIB or "ASHLAR_SANITIZED" in os.environ


def test_each_token_inside_a_commit_resumes_after_a_restart_and_on_a_replica(start_server,
                                                                             start_replica):
    server = start_server(*SMALL)
    replica, client = start_replica(server, *SMALL), server.connect()
    token = start_feed(client)
    expected = edit(client, {**strings(12, 200_000), b"m": HUGE, b"n": MIB})
    rows = list(rows_after(client, token))
    assert is_one_commit(rows) and list(changes_in(rows)) == expected
    assert {change[1] for row in rows for change in row[2] if change[0] == b"piece"} == {b"m"}
    expect_equal(server, replica)
    server.kill()
    for client in (server.start().connect(3), replica.connect()):
        for number, row in enumerate(rows):
            assert list(rows_after(client, row[0])) == rows[number + 1:]
    assert list(changes_in(rows_after(client, rows[0][0], "PREFIX", "n"))) == expected[-1:]
    commit = rows[-1][0]
    in_value = next(row[0] for row in rows if not row[0].endswith(b"_0")).removeprefix(commit)
    for place in (b"_1", b"_0_0", b"_1_x", b"_1_1_1", b"_99999_0", in_value + b"00"):
        assert client("ASH.CHANGES", "AFTER", commit + place).startswith("ERR"), place
    assert client("ASH.CHANGES", "STEP", MIB).startswith("ERR syntax error")


def test_pieces_have_the_bytes_of_their_commit(start_server):
    client = start_server(*SMALL).connect()
    value = bytearray(os.urandom(HUGE))
    start_feed(client)
    for offset in range(0, len(value), MIB // 2):
        client("APPEND", "k", bytes(value[offset:offset + MIB // 2]))
    token, expected = client("ASH.CHANGES")[0], []
    for offset in (0, 400_000, 900_001, HUGE - 300_000):
        value[offset:offset + 300_000] = part = os.urandom(300_000)
        client("SETRANGE", "k", offset, part)
        expected.append([b"set", b"k", bytes(value), 0])
    client("PEXPIREAT", "k", 4_000_000_000_000)
    client("DEL", "k")
    assert list(changes_in(rows_after(client, token))) == [
        *expected, [b"set", b"k", value, 4_000_000_000_000], [b"del", b"k"]]


def test_plain_values_and_small_changes_are_divided_too(server):
    client = server.connect()
    token, value = client("ASH.CHANGES")[0], os.urandom(3 * MIB)
    small = {b"s%05d" % number: b"v" * 200 for number in range(12_000)}
    send(client, ["SET", "k", value], ["PING"])
    send(client, ["MSET", *itertools.chain(*small.items())])
    whole = list(rows_after(client, token))
    assert marks(whole) == [False, False]
    assert server.stop() == 0
    server.flags += SMALL
    rows = list(rows_after(server.start().connect(), token))
    assert list(changes_in(rows)) == list(changes_in(whole))
    assert [row[0] for row in rows if len(row) == 3] == [row[0] for row in whole]


def test_a_commit_that_fits_alone_stays_whole(start_server):
    client = start_server(*SMALL).connect()
    token = start_feed(client)
    expected = [edit(client, strings(3, size, b"%d:" % size)) for size in (250_000, 650_000)]
    assert [row[2:] for row in rows_after(client, token)] == [[changes] for changes in expected]


@pytest.mark.parametrize("count", [0, 40_000])
def test_a_commit_stays_whole_up_to_the_last_byte_of_the_reply_limit(server, count):
    def encoded_size(reply):
        if isinstance(reply, int):
            return len(f":{reply}\r\n")
        content = len(reply) + 2 if isinstance(reply, bytes) else sum(map(encoded_size, reply))
        return len(f"*{len(reply)}\r\n") + content

    def commit(size):
        token = client("ASH.CHANGES")[0]
        assert client("MSET", "k", bytes(size), *range(2 * count)) == "OK"
        return token, client("ASH.CHANGES", "AFTER", token)

    client = server.connect()
    size = 2 * MIB - 41 * count
    size += 2 * MIB - encoded_size(commit(size)[1])
    (fitting, whole), (exceeding, larger) = commit(size), commit(size + 1)
    assert encoded_size(whole) == 2 * MIB
    assert server.stop() == 0
    server.flags += SMALL
    client = server.start().connect()
    reply = client("ASH.CHANGES", "AFTER", fitting)
    assert marks(reply[1]) == [False] and reply == whole
    rows = list(rows_after(client, exceeding))
    assert is_one_commit(rows) and list(changes_in(rows)) == larger[1][0][2]


def watch(target, token, *flags):
    """The lines of `ashlar watch` as rows of ASH.CHANGES, one for each change."""
    code, output, errors = ashlar(*flags, "--json", target, "watch", "--no-follow", "--after",
                                  token.decode())
    assert code == 0, errors
    rows = []
    for line in map(json.loads, output.splitlines()):
        value = (base64.b64decode(line["value_base64"]) if "value_base64" in line
                 else line["value_text"].encode())
        place = [line["offset"], line["size"]] if line["change"] == "piece" else []
        change = [line["change"].encode(), line["key"].encode(), value, *place, 0]
        rows.append([line["token"].encode(), 0, [change], *[b"more"] * line.get("more", 0)])
    return rows


@pytest.mark.parametrize("is_remote", [True, pytest.param(False, marks=pytest.mark.long)],
                         ids=["url", "folder"])
def test_the_program_prints_the_parts_as_one_commit(start_server, is_remote):
    server = start_server(*SMALL * is_remote)
    client = server.connect()
    token = start_feed(client)
    size = HUGE if is_remote else 17 * MIB
    expected = edit(client, {b"a": 100_000, b"b": size, b"c": 9 * size // 10})
    if not is_remote:
        assert server.stop() == 0
    target, flags = (url_of(server), []) if is_remote else (server.dir, ["--memory", "16M"])
    rows = watch(target, token, *flags)
    assert is_one_commit(rows) and list(changes_in(rows)) == expected
    output = ashlar(*flags, target, "watch", "b", "--no-follow", "--after", rows[-3][0].decode())[1]
    _, kind, key, _, *place = output.rstrip("\n").split("\t")
    assert [kind, key, *map(int, place)] == ["piece", "b", rows[-2][2][0][3], size]


def test_the_parts_of_a_shard_are_not_interrupted_by_other_shards(make_cluster):
    cluster = make_cluster(*SMALL, nodes=1, shards=3, gateway=True).start()
    [node] = cluster.nodes
    gateway, keys = node.gateway(), [key.encode() for key in keys_on_shards(cluster)]
    token = gateway("ASH.CHANGES")[0]
    expected = [edit(gateway, {**strings(4, 400_000, b"{%s}" % key), b"{%s}z" % key: HUGE})
                for key in keys]
    for rows in (list(rows_after(gateway, token)), watch(gateway_url(node), token)):
        ends = [number + 1 for number, more in enumerate(marks(rows)) if not more]
        commits = [list(changes_in(rows[begin:end])) for begin, end in zip([0, *ends], ends)]
        assert sorted(commits) == sorted(expected)


def test_a_gateway_takes_turns_at_commits_that_do_not_fit_together(make_cluster):
    cluster = make_cluster(*SMALL, nodes=1, shards=3, gateway=True).start()
    gateway, keys = cluster.nodes[0].gateway(), keys_on_shards(cluster)
    token = gateway("ASH.CHANGES")[0]
    expected = [[edit(gateway, {key.encode(): 1_200_000})] for key in keys]
    assert sorted(row[2:] for row in rows_after(gateway, token)) == sorted(expected)


def test_a_gateway_shows_the_range_deletions_of_a_divided_commit_once(make_cluster):
    cluster = make_cluster(*SMALL, nodes=1, shards=2, gateway=True).start()
    gateway, key = cluster.nodes[0].gateway(), keys_on_shards(cluster)[0].encode()
    for prefix in "ac":
        gateway("MSET", *[part for number in range(1500) for part in (f"{prefix}{number}", 1)])
    token = gateway("ASH.CHANGES")[0]
    expected = edit(gateway, strings(50, 50_000, b"{%s}" % key), ["ASH.DELRANGE", "a", "b"],
                    ["SET", "a1", 2], ["ASH.DELRANGE", "c", "d"], ["SET", "c1", 2])
    gateway("ASH.BEGIN")  # its cut waits for the transaction on all shards
    rows = list(rows_after(gateway, token))
    changes = list(changes_in(rows))
    assert [change for change in changes if change[1].startswith(b"{")] == expected
    for first, end in (b"a", b"b"), (b"c", b"d"):
        assert [change for change in changes if change[1].startswith(first)] == [
            [b"delrange", first, end], [b"set", first + b"1", b"2", 0]]
    assert not marks(rows)[-1]


def test_a_token_inside_a_commit_continues_on_both_halves_of_a_shard(make_cluster):
    cluster = make_cluster(*SMALL, nodes=1, shards=1, gateway=True).start()
    gateway = cluster.nodes[0].gateway()
    token = gateway("ASH.CHANGES")[0]
    expected = edit(gateway, strings(20, 200_000))
    first = next(rows_after(gateway, token))
    split(cluster, 1)
    rows = [first, *rows_after(gateway, first[0])]
    assert is_one_commit(rows) and sorted(changes_in(rows)) == expected


@pytest.mark.long
def test_a_token_inside_a_commit_continues_after_a_failover(make_cluster):
    cluster = make_cluster(*SMALL, shards=2, gateway=True).start()
    gateway = cluster.nodes[0].gateway()
    token = gateway("ASH.CHANGES")[0]
    expected = edit(gateway, {**strings(8, 200_000, b"{t}"), b"{t}z": HUGE})
    begun = list(itertools.islice(rows_after(gateway, token), 6))
    cluster.leader_of("t").kill()
    gateway = cluster.running()[0].gateway()
    assert gateway("STRLEN", "{t}z") == HUGE
    assert list(changes_in([*begun, *rows_after(gateway, begun[-1][0])])) == expected
