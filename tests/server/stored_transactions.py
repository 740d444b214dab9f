"""The cluster in tests/format/servers that was killed during transactions across shards.

    ASHLAR_SERVER=PROGRAM python3 stored_transactions.py

writes it again. The stored one is from release 0.3.0, commit 4f49dcfa.
"""
import contextlib
import json
import pathlib
import runpy
import signal
import tempfile
from concurrent.futures import ThreadPoolExecutor

from servers import wait_until
from upgrades import cluster_on_stored_ports, fill, pack

NAME, SHARDS, WRITERS = "transactions5", 3, 12
PREPARE, DECISION = b"\xff\xff\x11", b"\xff\xff\x12"
READER = runpy.run_path(str(pathlib.Path(__file__).parents[1] / "format_reader.py"))


def keys_of(writer):
    return [f"part:{writer}:{part}" for part in range(6)]


def documents_of(writer, turn):
    return [json.dumps({"turn": turn, "code": f"{key}:{turn}"}).encode() for key in keys_of(writer)]


def write(client, writer, turn):
    pairs = zip(keys_of(writer), documents_of(writer, turn))
    assert client("MSET", *(word for pair in pairs for word in pair)) == "OK"


def open_transactions(folder):
    """Counts the prepare records in the shards' WALs that have a decision, and those without."""
    records = {}
    for shard in folder.glob("node*/db/shard-*"):
        state = READER["State"]()
        for commit in READER["read_log"](shard, READER["Manifest"](shard).log_start):
            state.replay(*commit)
        for key, entry in state.entries.items():
            if key.startswith((PREPARE, DECISION)):
                # Some replicas are behind, so a deletion on any of them counts.
                is_gone = entry.kind == READER["DELETE"] or records.get(key, b"") is None
                records[key] = None if is_gone else entry.value
    prepared = [value for key, value in records.items() if value and key.startswith(PREPARE)]
    tokens = [int.from_bytes(key[3:], "little") for key in records if key.startswith(DECISION)]

    def home_token(record):
        fields = READER["Fields"](record)
        fields.varint()
        return fields.varint()

    decided = sum(home_token(record) in tokens for record in prepared)
    return decided, len(prepared) - decided


def check_transactions(client, folder):
    """Each is whole or absent, no acknowledged one is lost, and no lock remains."""
    for writer, acknowledged in enumerate(json.loads((folder / "acknowledged").read_text())):
        found = client("MGET", *keys_of(writer))
        turn = json.loads(found[0])["turn"]
        assert turn - acknowledged in (0, 1) and found == documents_of(writer, turn)
        for key in keys_of(writer):
            assert client("ASH.FIND", "part:", f'code = "{key}:{turn}"', "KEYSONLY",
                          "PLAN", "index by_code")[1] == [key.encode()]
        assert client("SET", "part:other", found[0]).startswith("DUPLICATE")
        write(client, writer, turn + 1)


def store(folder):
    """Returns whether the kill has caught transactions on both sides of their decisions."""
    acknowledged = [0] * WRITERS

    def keep_writing(writer):
        client = cluster.nodes[writer % 3].gateway()
        with contextlib.suppress(OSError, EOFError, ValueError):
            while True:
                write(client, writer, acknowledged[writer] + 1)
                acknowledged[writer] += 1

    with ThreadPoolExecutor(WRITERS) as pool:
        with cluster_on_stored_ports(folder, shards=SHARDS, gateway=True) as cluster:
            client = cluster.start().nodes[0].gateway()
            fill(client)
            assert client("ASH.INDEX", "CREATE", "by_code", "PREFIX", "part:", "FIELD", "code",
                          "UNIQUE") == "OK"
            runs = pool.map(keep_writing, range(WRITERS))
            wait_until(lambda: min(acknowledged) >= 3)
            for node in cluster.nodes:
                node.process.send_signal(signal.SIGSTOP)
        list(runs)
    if not all(open_transactions(folder)):
        return False
    (folder / "acknowledged").write_text(json.dumps(acknowledged))
    pack(NAME, folder, cluster.nodes, "acknowledged")
    return True


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        assert any(store(pathlib.Path(temporary, str(attempt))) for attempt in range(30))
