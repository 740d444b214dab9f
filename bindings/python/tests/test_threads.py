"""Threads, the GIL, and objects that outlive their database."""
import gc
import itertools
import sys
import threading

import pytest

import ashlar
from support import MODE, in_threads, open_in_mode, run_python


def test_transfers_keep_the_total(db):
    db.update({f"account:{number}": 100 for number in range(3)})

    def transfer(tx, number):
        tx[f"account:{number % 3}"] -= 1
        tx[f"account:{(number + 1) % 3}"] += 1
        tx.increment("transfers")

    def write():
        for number in range(100):
            db.transact(lambda tx: transfer(tx, number), retries=10_000)

    def read():
        assert {sum(db.values("account:")) for _ in range(300)} == {300}

    in_threads(write, write, write, read)
    assert db["transfers"] == 300


def test_each_key_is_popped_once(db):
    db.update({str(number): number for number in range(300)})
    popped = in_threads(*[lambda: [db.pop(str(number), None) for number in range(300)]] * 3)
    assert sorted(each for each in itertools.chain(*popped) if each is not None) == [*range(300)]


def test_threads_may_share_a_transaction(db):
    def work():
        for _ in range(200):
            tx.increment("n")
            next(tx.items())

    with db.transaction() as tx:
        in_threads(work, work, work)
    assert db["n"] == 600


def test_a_shared_iterator_yields_each_key_once(db):
    db.update({f"{number:04}": 0 for number in range(5000)})
    scan, seen = iter(db), []

    def consume():
        while True:
            try:
                seen.append(next(scan))
            except ashlar.BusyError:
                continue
            except StopIteration:
                return

    in_threads(consume, consume, consume)
    assert sorted(seen) == db.keys()


@pytest.mark.parametrize("call", [
    "db.set('k', 1, durability='disk')", "db.get('k')", "db.keys()", "db.count_where('', 'a > 1')",
    "db.transaction().commit()", "db.compact()"])
def test_calls_release_the_gil(db, call):
    """With this switch interval, the other thread can run only if a call releases the GIL."""
    may_run, ran = threading.Event(), []
    other = threading.Thread(target=lambda: ran.append(may_run.wait()))
    code = compile(call, "call", "eval")
    interval = sys.getswitchinterval()
    sys.setswitchinterval(1000)
    try:
        other.start()
        may_run.set()
        assert any(eval(code, {"db": db}) is NotImplemented or ran for _ in range(2_000_000))
    finally:
        sys.setswitchinterval(interval)
        other.join()


def test_a_thread_that_python_did_not_start_releases_the_gil(tmp_path):
    assert run_python("""
        import ashlar, ctypes, sys, threading
        db, started, ran = ashlar.open(sys.argv[1]), threading.Event(), []

        @ctypes.CFUNCTYPE(None)
        def read():
            started.set()
            print(any(db.get("k") or ran for _ in range(2_000_000)))

        sys.setswitchinterval(1000)
        libc, thread = ctypes.CDLL(None), ctypes.c_ulong()
        libc.pthread_create(ctypes.byref(thread), None, read, None)
        ran.append(started.wait())
        libc.pthread_join(thread, None)
    """, tmp_path) == "True\n"


def test_closing_under_busy_threads(users):
    shared = users.transaction()
    calls = [lambda: users.increment("n"), lambda: list(users.items()), users.compact,
             lambda: list(shared.find("user:", sort="age")), lambda: next(shared.items())]
    started = threading.Barrier(len(calls) + 2)

    def repeat(call):
        call()
        started.wait()
        with pytest.raises(ashlar.ClosedError):
            while True:
                call()

    def close():
        started.wait()
        users.close()
        if MODE != "gateway":
            ashlar.open(users.path, read_only=True).close()

    in_threads(*(lambda call=call: repeat(call) for call in calls), close, close)
    assert open_in_mode(users.path)["n"] >= 1


def test_everything_raises_after_close(users):
    tx, snapshot, raw = users.transaction(), users.snapshot(), users.raw
    tx["uncommitted"] = 1
    cursors = [users.items(), iter(users), users.find(sort="age"), tx.items(), tx.find()]
    for cursor in cursors:
        next(cursor)
    users.begin_transaction()
    users.close()
    users.close()
    for use in (*(cursor.__next__ for cursor in cursors), tx.commit, snapshot.keys, raw.keys,
                users.commit, users.rollback, users.transaction, users.statistics, users.__len__,
                lambda: users["k"], lambda: users.set("k", 1), cursors[2].resume_token):
        with pytest.raises(ashlar.ClosedError):
            use()
    tx.rollback(), snapshot.close(), cursors[2].close()
    assert "uncommitted" not in open_in_mode(users.path)


def test_an_iterator_keeps_an_unreferenced_database_open(tmp_path):
    ashlar.open(tmp_path).update({"a": 1, "b": 2})
    scan = ashlar.open(tmp_path).snapshot().items()
    gc.collect()
    assert list(scan) == [("a", 1), ("b", 2)]
    del scan
    assert len(ashlar.open(tmp_path)) == 2


def test_a_finalizer_may_close_the_database_during_a_read(db):
    class Closer:
        def __del__(self):
            db.close()

    db["k"] = value = [[number] for number in range(5000)]
    scan = db.items()
    gc.collect()
    closer = Closer()
    closer.cycle = closer
    del closer
    assert next(scan) == ("k", value)
    gc.collect()
    assert db.closed
