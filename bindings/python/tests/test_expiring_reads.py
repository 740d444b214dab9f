"""Which reads make a commit conflict when their key expires, on every kind of target."""
import contextlib
import time

import pytest

import ashlar
from targets import MODES, Target

# support.py finds this in tests/server.
from servers import wait_until


def first(rows):
    return next(iter(rows))


def take_first(tx, prefix):
    key, _ = first(tx.find(prefix, "n = 1"))
    return tx.delete(key) or True


def peek_and_scan(tx, prefix):
    return tx.keys(prefix, limit=1) and tx.keys(prefix)


# The prefix has the expiring document `hold`, and after it a lasting one. Field n has an index.
DEPENDENT_READS = {
    "get": lambda tx, p: tx.get(p + "hold"),
    "exists": lambda tx, p: p + "hold" in tx,
    "ttl": lambda tx, p: tx.ttl(p + "hold"),
    "get_many": lambda tx, p: tx.get_many([p + "x", p + "hold"])[1],
    "range that fills its limit": lambda tx, p: tx.keys(p, limit=1),
    "range within its limit": lambda tx, p: tx.keys(p, limit=10),
    "stopped range": lambda tx, p: first(tx.items(p)),
    "range before a whole one": peek_and_scan,
    "query with a limit": lambda tx, p: list(tx.find(p, "m = 1", limit=10)),
    "sorted query with a limit": lambda tx, p: list(tx.find(p, {}, sort="m", limit=1)),
    "index with a limit": lambda tx, p: list(tx.find(p, "n = 1", limit=1)),
    "stopped query": lambda tx, p: first(tx.find(p, "m = 1")),
    "stopped query that deletes": take_first,
    "update with a limit": lambda tx, p: tx.update_where(p, "n = 1", {"x": 1}, limit=1),
    "delete with a limit": lambda tx, p: tx.delete_where(p, "n = 1", limit=1),
}
INDEPENDENT_READS = {
    "range": lambda tx, p: list(tx.items(p)),
    "count": lambda tx, p: tx.count(p),
    "query": lambda tx, p: list(tx.find(p, "m = 1")),
    "index": lambda tx, p: list(tx.find(p, "n = 1")),
    "sorted query": lambda tx, p: list(tx.find(p, {}, sort="m")),
    "count_where": lambda tx, p: tx.count_where(p, "n = 1"),
    "update_where": lambda tx, p: tx.update_where(p, "n = 1", {"x": 1}),
    "delete_where": lambda tx, p: tx.delete_where(p, "n = 1"),
    "other match": lambda tx, p: list(tx.find(p, "m = 2", limit=1)),
    "count and other key": lambda tx, p: tx.count(p) and tx.keys(p, reverse=True, limit=1),
}


def read_before_expiry(db, stack, reads):
    """Returns each read's open transaction, or None if the keys have expired too early."""
    prefixes = {name: f"d:{{t}}{number:02}:" for number, name in enumerate(reads)}
    db.update({prefix + "later": {"n": 2, "m": 2} for prefix in prefixes.values()})
    transactions = {}
    for name, prefix in prefixes.items():
        db.set(prefix + "hold", {"n": 1, "m": 1}, ttl=0.3)
        deadline = time.monotonic() + 0.15
        tx = transactions[name] = db.transaction()
        stack.callback(tx.rollback)
        tx.set(f"ticket:{{t}}{name}", 1)
        has_seen = False
        with contextlib.suppress(StopIteration, KeyError):
            has_seen = reads[name](tx, prefix)
        if time.monotonic() > deadline:
            return None
        assert has_seen, name
    return transactions


def commits(tx):
    try:
        tx.commit()
    except ashlar.ConflictError:
        return False
    return True


@pytest.mark.parametrize("mode", MODES)
def test_only_whole_scans_commit_after_their_key_has_expired(tmp_path, mode):
    with Target(tmp_path, mode) as target:
        db = target.open()
        db.create_index("n", prefix="d:", fields="n")
        reads = {**DEPENDENT_READS, **INDEPENDENT_READS}
        transactions = wait_until(lambda: read_before_expiry(db, target, reads))
        wait_until(lambda: db.count_where("d:", "m = 1") == 0)
        assert [name for name, tx in transactions.items() if commits(tx)] == [*INDEPENDENT_READS]
