"""[TXN-10] A loop that stops early conflicts on the rows that it has used, and on no others."""
import contextlib
import itertools

import pytest

import ashlar
from support import in_threads
from targets import MODES, Target

# support.py finds this in tests/server.
from servers import wait_until

ROWS = 300
# Each gives the rows in the order of `n`, or in the reverse order.
RANGES = {
    "forward": lambda tx: tx.items("d:"),
    "reverse": lambda tx: tx.items("d:", reverse=True),
    "limit": lambda tx: tx.items("d:", limit=200),
    "reverse with a limit": lambda tx: tx.range("d:", "d;", reverse=True, limit=200),
}
QUERIES = {
    "scan": lambda tx: tx.find("d:", "m = 1"),
    "index": lambda tx: tx.find("d:", "n >= 0", sort="n", plan="index n"),
    "reverse index": lambda tx: tx.find("d:", "n >= 0", sort="-n", plan="index n", limit=200),
}
SCANS = {**RANGES, **QUERIES}


@pytest.fixture(scope="module", params=MODES)
def prepared(request, tmp_path_factory):
    with Target(tmp_path_factory.mktemp(request.param), request.param) as target:
        db = target.open()
        db.create_index("n", "d:", "n")
        db.transact(lambda tx: tx.set("first", 1))
        yield request.param, db


@pytest.fixture
def db(prepared):
    (db := prepared[1]).clear()
    db.update({key_of(n): {"n": n, "m": 1} for n in range(ROWS)})
    return db


def key_of(n):
    return f"d:{n:03}"


def conflicts_by_hand(db, read, intrude):
    try:
        with db.transaction() as tx:
            tx.set("ticket", bool(read(tx)))
            in_threads(intrude)
    except ashlar.ConflictError:
        return True
    return False


def conflicts_in_transact(db, read, intrude):
    def body(tx):
        tx.set("ticket", bool(read(tx)))
        if next(attempts) == 0:
            in_threads(intrude)

    attempts = itertools.count()
    db.transact(body)
    return next(attempts) > 1


@pytest.fixture(params=[conflicts_by_hand, conflicts_in_transact], ids=["by hand", "transact"])
def conflicts(request, db):
    return lambda read, intrude: request.param(db, read, intrude)


@pytest.mark.parametrize("scan", SCANS)
def test_a_stopped_loop(prepared, db, conflicts, scan):
    def read(tx):
        rows = SCANS[scan](tx)
        kept.append(rows if used % 2 == 0 else None)  # open at the commit, or closed before
        return list(itertools.islice(rows, used))

    def nth(place):
        return ROWS - 1 - place if "reverse" in scan else place

    def changed(place):
        return conflicts(read, lambda: db.patch(key_of(nth(place)), {"$inc": {"v": 1}}))

    def inserted_after(place):
        n = min(nth(place), nth(place + 1))
        answer = conflicts(read, lambda: db.set(key_of(n) + "+", {"n": n + 0.5, "m": 1}))
        db.delete(key_of(n) + "+")
        return answer

    kept = []
    # Around the ends of the first pages of a guest and of a server.
    for used in 1, 2, 5, 64, 65, 128, 129:
        assert changed(0) and changed(used - 1), used
        assert used == 1 or inserted_after(used - 2), used
        # A server's query may conflict on its whole page.
        if scan in RANGES or prepared[0] not in ("server", "gateway"):
            assert not changed(used) and not changed(used + 9), used
            assert not inserted_after(used), used


@pytest.mark.parametrize("reverse", [False, True])
def test_a_loop_that_reaches_the_end_conflicts_on_the_gap_there(db, conflicts, reverse):
    def read(count, limit=None):
        return lambda tx: list(itertools.islice(
            tx.items("d:01", reverse=reverse, limit=limit), count))

    last = "d:01" if reverse else "d:019+"
    for scan, expected in [(read(10), False), (read(11), True), (read(None, 10), False),
                           (read(None, 11), True)]:
        assert conflicts(scan, lambda: db.set(last, 1)) == expected
        db.delete(last)


def test_each_scan_of_a_range_counts(db, conflicts):
    def read(tx):
        return [list(itertools.islice(tx.items("d:"), count)) for count in counts], tx["d:030"]

    for counts in (3, 10), (10, 3):
        assert [conflicts(read, lambda: db.patch(key_of(n), {"$inc": {"v": 1}}))
                for n in (9, 10, 30)] == [True, False, True]


def test_a_loop_that_writes_ahead_of_itself(db, conflicts):
    def read(tx):
        return [tx.set(key + "+", 1) for key, _ in itertools.islice(tx.items("d:"), 6)
                if len(key) == 5]

    def changed(n):
        answer = conflicts(read, lambda: db.patch(key_of(n), {"$inc": {"v": 1}}))
        for each in range(3):
            db.delete(key_of(each) + "+")
        return answer

    assert [changed(n) for n in (0, 2, 3, 20)] == [True, True, False, False]


def test_only_a_used_row_conflicts_when_it_expires(prepared, db):
    """[TXN-6]"""
    def begin(stack):
        """None if the rows have expired too early."""
        for n in 3, ROWS - 4:
            db.set(key_of(n), {"n": n, "m": 1}, ttl=next(lifetimes))
        begun = {}
        for scan, used in itertools.product(scans, (3, 4)):
            tx = begun[scan, used] = db.transaction()
            stack.callback(tx.rollback)
            tx.set(f"ticket {scan} {used}", len(list(itertools.islice(SCANS[scan](tx), used))))
        return begun if db.count("d:") == ROWS else None

    def commits(tx):
        with contextlib.suppress(ashlar.ConflictError):
            return tx.commit() is None

    lifetimes = (0.2 * 1.5 ** n for n in itertools.count())
    scans = RANGES if prepared[0] in ("server", "gateway") else SCANS
    with contextlib.ExitStack() as stack:
        transactions = wait_until(lambda: begin(stack))
        wait_until(lambda: db.count("d:") == ROWS - 2)
        assert [name for name, tx in transactions.items() if commits(tx)] == [
            (scan, 3) for scan in scans]
