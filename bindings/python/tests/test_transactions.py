"""Transactions and snapshots."""
import time

import pytest

import ashlar
from support import in_threads
from targets import has_no_transaction


def test_a_with_block_commits_or_rolls_back(db):
    with db.transaction() as tx:
        tx["a"] = 1
        tx.raw["b"] = b"2"
        assert dict(tx) == {"a": 1, "b": 2} and dict(db.outside()) == {}
    with pytest.raises(ZeroDivisionError), db.transaction() as tx:
        tx.clear()
        raise ZeroDivisionError
    with db.transaction() as tx:
        del tx["a"]
        tx.rollback()
    assert dict(db) == {"a": 1, "b": 2}
    for use in tx.commit, tx.keys, lambda: tx.set("a", 1):
        with pytest.raises(ashlar.InvalidArgumentError):
            use()


@pytest.mark.parametrize("isolation", ["serializable", "snapshot"])
def test_only_serializable_transactions_validate_reads(db, isolation):
    tx = db.transaction(isolation=isolation)
    tx["b"] = tx.get("a")
    db["a"] = 1
    if isolation == "snapshot":
        tx.commit()
    else:
        with pytest.raises(ashlar.ConflictError):
            tx.commit()
    assert ("b" in db) == (isolation == "snapshot")


def test_transact_retries_conflicts_only(db):
    attempts = []

    def body(tx):
        attempts.append(tx.get("n", 0))
        if len(attempts) < 4:
            db.outside().increment("n")
        tx["n"] = attempts[-1] * 10
        return "done"

    with pytest.raises(ashlar.ConflictError):
        db.transact(body, retries=1)
    assert attempts == [0, 1]
    assert db.transact(body) == "done" and db["n"] == 30
    with pytest.raises(KeyError):
        db.transact(lambda tx: (tx.set("n", 0), tx["absent"]))
    assert db["n"] == 30


def test_begin_transaction_belongs_to_its_thread(db):
    db.begin_transaction()
    db["a"] = 1
    db.raw["b"] = b"2"
    assert in_threads(lambda: (db.keys(), db.in_transaction)) == [([], False)]
    for nested in db.begin_transaction, lambda: db.drop_index("i"):
        with pytest.raises(ashlar.InvalidArgumentError, match="already"):
            nested()
    db.commit()
    assert in_threads(db.keys) == [["a", "b"]]
    with pytest.raises(ashlar.InvalidArgumentError, match="no transaction"):
        db.commit()


def test_a_failed_commit_ends_the_transaction(db):
    db.begin_transaction()
    db.increment("n", 10)
    in_threads(lambda: db.increment("n"))
    with pytest.raises(ashlar.ConflictError):
        db.commit()
    assert not db.in_transaction and db["n"] == 1
    db.rollback()


def test_forgotten_transactions_roll_back(db):
    db.transaction().set("a", 1)
    in_threads(lambda: (db.begin_transaction(), db.set("b", 1)))
    assert has_no_transaction(db)
    assert in_threads(db.keys) == [[]]


@pytest.mark.modes("guest")
def test_a_savepoint_for_each_row_takes_linear_time(db):
    def import_rows(tx, rows):
        for row in range(rows):
            tx.savepoint(name := f"row {row:06}")
            tx[name] = row
            tx.rollback_to(name)

    def seconds(rows):
        start = time.process_time()
        db.transact(lambda tx: import_rows(tx, rows))
        return time.process_time() - start

    assert seconds(40_000) < 25 * seconds(4000)


def test_savepoints(db):
    def begin_on_thread():
        db.begin_transaction()
        return db

    for begin in db.transaction, begin_on_thread:
        tx = begin()
        tx.increment("a")
        tx.savepoint("first")
        tx["b"] = 1
        tx.rollback_to("first")
        with pytest.raises(ashlar.NotFoundError):
            tx.rollback_to("other")
        tx.commit()
    assert dict(db) == {"a": 2}


def test_a_scan_in_a_transaction_does_not_read_ahead(db):
    db.update({key: 0 for key in "abcdefgh"})
    with db.transaction() as tx:
        scan = iter(tx)
        assert [next(scan) for _ in range(4)] == list("abcd")
        tx["d2"] = 1
        assert next(scan) == "d2"
        db.outside()["g"] = "unread, so no conflict"


def test_timeout_and_read_only(db):
    tx = db.transaction(timeout=0.001)
    time.sleep(0.05)
    with pytest.raises(ashlar.AbortedError):
        tx.get("a")
    with pytest.raises(ashlar.InvalidArgumentError):
        db.transaction(read_only=True).set("a", 1)


def test_a_snapshot_keeps_its_point_in_time(users):
    with users.snapshot() as snapshot:
        users.clear()
        users.compact()
        assert len(snapshot) == 4 and snapshot["user:2"]["name"] == "Bob"
        assert snapshot.count_where("user:", "age > 18") == 2
    with pytest.raises(ashlar.InvalidArgumentError):
        snapshot.get("user:2")


def test_a_close_between_attempts_is_not_reported_as_a_conflict(db):
    def conflict_and_close(tx):
        tx["a"] = tx.get("b", 0)
        db.outside()["b"] = 1
        try:
            tx.commit()
        finally:
            db.close()

    with pytest.raises(ashlar.ClosedError):
        db.transact(conflict_and_close)
