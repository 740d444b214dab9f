"""Keys, values, scans, expiry and errors."""
import array
import copy
import gc
import pickle
import sys
import time
from datetime import datetime, timedelta, timezone

import pytest

import ashlar
from support import MODE, run_python
from targets import MODES, Target


@pytest.mark.parametrize("mode", MODES)
def test_the_founding_examples_run_verbatim(tmp_path, monkeypatch, mode):
    monkeypatch.chdir(tmp_path)
    with Target(tmp_path, mode) as target:
        name = target.name if mode in ("server", "gateway") else target.folder.name
        run_founding_examples(getattr(ashlar, target.function)(name))


def run_founding_examples(db):
    db.update({"user:2": 2, "user:3": 3})

    db.set("user:1", {"name": "Alice", "age": 30})
    assert db.get("user:1") == {"name": "Alice", "age": 30}
    db.delete("user:1")
    assert db.exists("user:1") is False
    assert db.get("user:1") is None
    assert db.keys("user:") == ["user:2", "user:3"]

    for end, expected in (db.rollback, [None, None]), (db.commit, [100, 50]):
        db.begin_transaction()
        db.set("balance", 100)
        db.set("pending", 50)
        end()
        assert [db.get("balance"), db.get("pending")] == expected

    assert list(db.range("user:1", "user:999")) == [("user:2", 2), ("user:3", 3)]
    data = {"user": 2}
    db.set("session", data, ttl=3600)
    assert db.get("session") == data and 3000 < db.ttl("session") <= 3600
    db.close()


def test_it_behaves_like_a_dict(db):
    assert not db and len(db) == 0
    db["b"], db["a"] = None, [1]
    assert db and len(db) == 2 and "b" in db and "c" not in db
    assert db["b"] is None and db.get("b", 5) is None and db.get(key="c", default=5) == 5
    assert list(db) == ["a", "b"] and list(reversed(db)) == ["b", "a"]
    assert dict(db) == dict(db.items()) == {"a": [1], "b": None}
    assert list(db.values()) == [[1], None]
    assert db.setdefault("a", 2) == [1] and db.setdefault("c", 2) == 2
    assert db.pop("c") == 2 and db.pop("c", None) is None
    del db["a"]
    for use in db.__getitem__, db.__delitem__, db.pop:
        with pytest.raises(KeyError, match="^'a'$"):
            use("a")
    db.clear()
    assert db.keys() == []


def test_data_survives_reopening_with_any_kind_of_path(tmp_path):
    path = tmp_path / "caf\u00e9 \udcff"
    for count, spelling in enumerate([path, str(path), bytes(path)], 1):
        with ashlar.open(spelling) as db:
            assert db.increment("opened") == count and db.path == path
    assert db.closed
    with pytest.raises(ValueError, match="null byte"):
        ashlar.open(f"{path}\0x")


def test_any_key_survives_a_round_trip(db):
    keys = [b"\0", b"a\0b", "é😀".encode(), b"\xff", b"\xff\xff\xff"]
    db.update((key, 1) for key in keys)
    assert db.raw.keys() == keys
    assert db.keys()[2] == "é😀" and db.get_many(db.keys()) == [1] * len(keys)
    assert db[bytearray(b"\0")] == db[memoryview(b"\xff")] == 1


def test_raw_values_are_an_explicit_choice(db):
    with pytest.raises(TypeError, match="db.raw"):
        db.set("k", b"bytes")
    with pytest.raises(TypeError, match="bytes-like"):
        db.raw.set("k", "text")
    for value in b"", b"\xff\0", bytearray(b"ab"), array.array("B", [1]), bytes(3 << 20):
        db.raw["k"] = value
        assert db.raw["k"] == bytes(value) and list(db.raw.items()) == [(b"k", bytes(value))]
    db["k"] = {"a": [1, "é"]}
    assert db.raw["k"] == '{"a":[1,"é"]}'.encode()


def test_a_scan_goes_on_after_a_value_that_is_not_json(db):
    db.raw.update({"a": pickle.dumps(1), "b": b"2"})
    entries = db.items()
    with pytest.raises(ashlar.DecodeError, match="key 'a'.*db.raw"):
        next(entries)
    assert list(entries) == [("b", 2)]


def test_a_scan_is_lazy_and_sees_one_snapshot(db):
    entries = [(f"k{number:04}", "x" * (number % 500)) for number in range(2000)]
    db.update(entries)
    scan = db.range()
    assert iter(scan) is scan and next(scan) == entries[0]
    db.clear()
    assert list(scan) == entries[1:] and list(scan) == []


def test_pairs_that_the_caller_keeps_do_not_change(db):
    entries = [(b"%03d" % number, b"%d" % number) for number in range(100)]
    db.raw.update(entries)
    assert [pair for pair in db.raw.items() if int(pair[1]) % 3 == 0] == entries[::3]
    assert [(key, value) for key, value in db.raw.items()] == entries


def test_a_closed_scan_ends(users):
    with users.items() as scan:
        next(scan)
    assert list(scan) == []


def test_a_batch_is_atomic(db):
    db["old"] = 0
    with db.batch(durability="disk") as batch:
        value = [1]
        batch.set("a", value, ttl=1000)
        value.append(2)
        batch.delete("old")
        assert db.keys() == ["old"]
    with pytest.raises(ashlar.TooLargeError):
        db.update({"b": 1, "k" * 70_000: 2})
    with pytest.raises(ZeroDivisionError), db.batch() as batch:
        batch.set("c", 1)
        raise ZeroDivisionError
    assert dict(db) == {"a": [1]} and db.ttl("a") > 0


def test_compare_and_set_compares_values_not_text(db):
    db.raw["k"] = b'{"b": 2, "a": [1]}'
    assert not db.compare_and_set("k", ashlar.MISSING, 1)
    assert db.compare_and_set("k", {"a": (1,), "b": 2}, None)
    assert db.compare_and_set("k", None, ashlar.MISSING) and "k" not in db
    assert not db.compare_and_set("k", None, 1)
    assert db.raw.compare_and_set("k", ashlar.MISSING, b"") and db.raw.pop("k") == b""


@pytest.mark.parametrize("stored, expected", [(1, True), (False, 0), ({"a": [1]}, {"a": [True]})])
def test_compare_and_set_tells_booleans_from_numbers(db, stored, expected):
    db["k"] = stored
    assert not db.compare_and_set("k", expected, "new")
    assert db.compare_and_set("k", stored, "new")


def test_the_class_points_to_open(tmp_path):
    with pytest.raises(TypeError, match="ashlar.open"):
        ashlar.Database(tmp_path)


def test_expiry(db):
    db.set("k", 1, ttl=timedelta(days=1))
    assert db.ttl("k") == pytest.approx(86400, abs=600)
    for when in 7200, timedelta(hours=2), datetime.now(timezone.utc) + timedelta(hours=2):
        db.persist("k")
        assert db.ttl("k") is None
        db.expire("k", when)
        assert db.ttl("k") == pytest.approx(7200, abs=600)
    with pytest.raises(ashlar.InvalidArgumentError):
        db.expire("k", datetime(9000, 1, 1))
    db.expire("k", -1e30)
    with pytest.raises(KeyError):
        db.ttl("k")
    db.set("brief", 1, ttl=1e-9)
    time.sleep(0.05)
    assert db.keys() == []


@pytest.mark.parametrize("call, error", [
    *((f"db.set('k', 1, ttl={ttl})", ashlar.InvalidArgumentError)
      for ttl in ("0", "-1", "1e300", "float('nan')", "timedelta(0)", "timedelta.max")),
    ("db.set('k', 1, ttl='1')", TypeError),
    ("db.set('k', 1, ttl=True)", TypeError),
    ("db.set('k', 1, tll=1)", TypeError),
    ("db.set('k', 1, key='k')", TypeError),
    ("db.set('k')", TypeError),
    ("db.get('k', 1, 2)", TypeError),
    ("db.set('k', 1, durability='never')", ashlar.InvalidArgumentError),
    ("db.set('', 1)", ashlar.InvalidArgumentError),
    ("db.set(1, 1)", TypeError),
    ("db.set('\\ud800', 1)", UnicodeEncodeError),
    ("db.set('k' * 65537, 1)", ashlar.TooLargeError),
    ("db.get_many('k')", TypeError),
    ("db.keys(limit=-1)", ashlar.InvalidArgumentError),
    ("db.increment('k', 2**63)", OverflowError),
    ("db.delete_range('b', 'a')", ashlar.InvalidArgumentError),
    ("copy.copy(db)", TypeError),
    ("pickle.dumps(db.raw)", TypeError),
    ("ashlar.Cursor()", TypeError),
    ("ashlar.Database.__new__(ashlar.Database).get('k')", ashlar.ClosedError),
    ("ashlar.open(db.path)", ashlar.BusyError),
    ("ashlar.open(db.path, lock_wait=0.05)", ashlar.BusyError),
    ("ashlar.open(db.path, read_only=True).set('k', 1)", ashlar.ReadOnlyError),
    ("ashlar.open(db.path.parent / 'none', create=False)", ashlar.NotFoundError),
    ("ashlar.open(db.path.parent / 'new', compression='zip')", ashlar.InvalidArgumentError),
    ("ashlar.open(db.path.parent / 'new', memory_budget=1)", ashlar.InvalidArgumentError),
])
def test_a_wrong_call_raises_and_writes_nothing(db, call, error):
    if MODE == "gateway" and "db.path" in call:
        pytest.skip("needs a folder")
    with pytest.raises(error):
        eval(call, {"db": db, "ashlar": ashlar, "copy": copy, "pickle": pickle,
                    "timedelta": timedelta})
    assert db.keys() == []


def test_damage_is_a_corruption_error(tmp_path):
    ashlar.open(tmp_path).close()
    (tmp_path / "CURRENT").write_bytes(b"\xff" * 40)
    with pytest.raises(ashlar.CorruptionError) as caught:
        ashlar.open(tmp_path)
    assert type(pickle.loads(pickle.dumps(caught.value))) is ashlar.CorruptionError


def test_a_full_disk_is_a_storage_error(tmp_path):
    assert run_python("""
        import ashlar, os, resource, signal, sys
        db = ashlar.open(sys.argv[1])
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20, 1 << 20))
        try:
            db.raw["k"] = os.urandom(4 << 20)
        except OSError as error:
            print(isinstance(error, ashlar.StorageError), flush=True)
        os._exit(0)
    """, tmp_path) == "True\n"


def test_calls_leak_no_objects(users):
    def use():
        users["é"] = {"é": [1.5, 2**3000, "\n"]}
        users.get_many(["é", "none"]), list(users.items()), users.indexes()
        with users.transaction() as tx:
            list(tx.find("user:", {"age": 30})), tx.raw.get(bytearray(b"k"))
        for wrong in lambda: users.set("k", [{"a": object()}]), lambda: users.raw["none"]:
            with pytest.raises((TypeError, KeyError)):
                wrong()

    def blocks_after(rounds):
        for _ in range(rounds):
            use()
        gc.collect()
        return sys.getallocatedblocks()

    before = blocks_after(100)
    assert blocks_after(500) - before < 250
