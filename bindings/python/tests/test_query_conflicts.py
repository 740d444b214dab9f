"""A query in a transaction conflicts only with writes that could change its result."""
import contextlib

import pytest

import ashlar
from support import MODE, in_threads


def commit_beside(db, body, key, value):
    with db.transaction() as tx:
        body(tx)
        in_threads(lambda: db.set(key, value))


def claim_by_find(tx):
    tx.patch(tx.find_one("job:", {"state": "ready"}, sort="due").key, {"state": "done"})


def claim_by_update(tx):
    tx.update_one("job:", {"state": "ready"}, {"state": "done"}, sort="due")


@pytest.mark.parametrize("claim", [claim_by_find, claim_by_update])
def test_a_claim_conflicts_only_with_a_job_that_is_due_earlier(db, claim):
    """[QUERY-2]"""
    db.update({f"job:{n:04}": {"state": "done" if n < 1800 else "ready", "due": n}
               for n in range(2000)})
    db.create_index("state", "job:", "state")
    db.create_index("due", "job:", "due")
    commit_beside(db, claim, "job:late", {"state": "ready", "due": 10**9})
    for key in "job:1700", "job:new", "job:1990":
        with pytest.raises(ashlar.ConflictError):
            commit_beside(db, claim, key, {"state": "ready", "due": 1700})
        db.delete(key)


@pytest.mark.parametrize("change", [
    lambda tx: tx.update_where("job:", {"state": "done"}, {"seen": True}),
    lambda tx: tx.delete_where("job:", {"state": "done"})])
def test_a_change_without_an_index_commits_or_names_batches(db, change):
    db.update({f"job:{n}": {"state": "done"} for n in range(10)})
    with pytest.raises(ashlar.ConflictError):
        commit_beside(db, change, "job:match", {"state": "done"})
    with (pytest.raises(ashlar.ConflictError, match="in_batches") if MODE == "gateway"
          else contextlib.nullcontext()):
        commit_beside(db, change, "job:other", {"state": "ready"})
