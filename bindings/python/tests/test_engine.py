"""Each feature of the engine, end to end on real files."""
import os
import random
import signal
import subprocess

import pytest

import ashlar
from support import BUILD, ROOT, python_command, run

# support.py finds this in tests/server.
from servers import wait_until

FORMATS = ROOT / "tests/format"


def table_bytes(folder):
    return sum(path.stat().st_size for path in folder.glob("*.table"))


def test_the_basic_calls(tmp_path):
    with ashlar.open(tmp_path) as db:
        db.set("user:1", {"name": "Alice", "age": 30})
        db.update({"user:2": 2, "user:3": 3, "visitor:1": 4})
        assert db.get("user:1") == {"name": "Alice", "age": 30}
        db.delete("user:1")
        assert db.exists("user:1") is False
        assert db.keys("user:") == ["user:2", "user:3"]
        assert list(db.range("user:1", "user:999")) == [("user:2", 2), ("user:3", 3)]
        db.set("session", "data", ttl=3600)
        for end, expected in (db.rollback, [None, None]), (db.commit, [100, 50]):
            db.begin_transaction()
            db.set("balance", 100)
            db.set("pending", 50)
            end()
            assert db.get_many(["balance", "pending"]) == expected
    with ashlar.open(tmp_path) as db:
        assert db.keys() == ["balance", "pending", "session", "user:2", "user:3", "visitor:1"]
        assert 3000 < db.ttl("session") <= 3600


def test_a_killed_process_keeps_its_commits_and_nothing_else(tmp_path):
    killed = subprocess.run(python_command("""
        import os, sys, ashlar
        db = ashlar.open(sys.argv[1], durability="process")
        for number in range(1000):
            db.set(f"{number:03}", number)
        db.delete_range("100", "200")
        db.begin_transaction()
        db.clear()
        os.kill(os.getpid(), 9)""", tmp_path))
    assert killed.returncode == -signal.SIGKILL
    with ashlar.open(tmp_path) as db:
        assert list(db.values()) == [*range(100), *range(200, 1000)]


def test_simulated_power_cuts_lose_no_acknowledged_write():
    program = os.environ.get("ASHLAR_PROGRAM", BUILD / "tools/ashlar")
    output = run(program, "sim", "transactions", env={**os.environ, "LD_PRELOAD": ""})
    assert "none of them promised" in output


@pytest.mark.parametrize("read", [lambda tx: tx.keys("seat:"), lambda tx: tx.get("seat:1")])
def test_a_transaction_conflicts_with_an_insert_into_what_it_has_read(tmp_path, read):
    with ashlar.open(tmp_path) as db:
        with pytest.raises(ashlar.ConflictError), db.transaction() as tx:
            assert not read(tx)
            db.outside().transact(lambda other: other.set("seat:1", "taken"))
            tx.set("free", True)
        assert db.keys() == ["seat:1"]


def test_flushes_and_compactions_keep_the_newest_values_and_free_the_rest(tmp_path):
    chance, model = random.Random(1), {}
    with ashlar.open(tmp_path, durability="process", memory_budget=16 << 20) as db:
        for step in [db.flush, db.flush, db.compact] * 3:
            for _ in range(3000):
                key, doomed = (f"key:{chance.randrange(4000)}" for _ in range(2))
                db[key] = model[key] = chance.randbytes(chance.choice([10, 100, 1000])).hex()
                db.delete(doomed)
                model.pop(doomed, None)
            step()
            assert dict(db.items()) == model
        assert db.verify() == []
    before = table_bytes(tmp_path)
    with ashlar.open(tmp_path, durability="process") as db:
        for key in model:
            db.delete(key)
        db.compact()
    assert table_bytes(tmp_path) < before / 10


def test_an_expired_key_is_gone_and_does_not_uncover_its_old_value(tmp_path):
    with ashlar.open(tmp_path) as db:
        db.update({"brief": "old", "lasting": 1})
        db.compact()
        db.set("brief", "new", ttl=0.05)
        wait_until(lambda: db.keys() == ["lasting"])
        for step in db.sync, db.flush, db.compact:
            step()
            assert db.get("brief") is None


def test_each_compression_saves_space_and_keeps_the_values(tmp_path):
    entries = {f"key:{number}": f"value {number} " * 20 for number in range(5000)}
    for kind in "none", "lz4", "snappy", "zstd":
        with ashlar.open(tmp_path / kind, compression=kind) as db:
            db.update(entries)
            db.compact()
        with ashlar.open(tmp_path / kind) as db:
            assert dict(db.items()) == entries
        assert kind == "none" or table_bytes(tmp_path / kind) < table_bytes(tmp_path / "none") / 2


@pytest.mark.parametrize("archive", sorted(FORMATS.glob("v*/*.tar.gz")), ids=lambda path: path.name)
def test_the_stored_files_of_each_format_version_open_whole(tmp_path, archive):
    run("tar", "-xf", archive, "-C", tmp_path)
    [listing] = tmp_path.glob("*.entries")
    with ashlar.open(listing.with_suffix(""), create=False) as db:
        lines = [f"{key.hex()} {value.hex() or '-'}" for key, value in db.raw.items()]
        assert lines == listing.read_text().splitlines()
        # The heads in that archive are arbitrary bytes, which only the engine stores.
        assert listing.stem == "collections" or db.verify() == []
