"""[TXN-9] Updates of one key share a sync, and a patch of an unread document does not conflict."""
import asyncio
import itertools
import threading
from concurrent.futures import ThreadPoolExecutor, wait

import pytest

import ashlar
import ashlar.aio
from support import TIMEOUT_SECONDS, in_threads
from targets import MODES, Target, WatchedTarget

# support.py finds this in tests/server.
from servers import wait_until

WRITERS = 8
HOT = "post:hot"
LIKE = {"$inc": {"likes": 1}}
# The bytes of padding, the indexed field, the TTL, and the options of transact().
CASES = {
    "small": (0, None, None, {}),
    "2 KiB": (2 << 10, None, None, {}),
    "100 KiB": (100 << 10, None, None, {}),
    "index": (0, "likes", None, {}),
    "other index": (2 << 10, "author", None, {}),
    "100 KiB and index": (100 << 10, "likes", None, {}),
    "ttl": (0, "likes", 9999, {}),
    "no retries": (0, None, None, {"retries": 0}),
}


def emptied(db):
    for index in db.indexes():
        db.drop_index(index.name)
    db.clear()
    return db


# A gateway does not rebase, and its indexes take long to create.
@pytest.fixture(scope="module",
                params=[*MODES[:-1], pytest.param("gateway", marks=pytest.mark.long)])
def prepared(request, tmp_path_factory):
    with Target(tmp_path_factory.mktemp(request.param), request.param) as target:
        yield target, target.open()


@pytest.fixture
def db(prepared):
    db = emptied(prepared[1])
    db.transact(lambda tx: tx.set(HOT, {"likes": 0, "author": "a"}))
    return db


@pytest.fixture
def rebases(prepared):
    return prepared[0].mode != "gateway"


def prepare(db, case):
    padding, field, ttl, options = CASES[case]
    emptied(db).set(HOT, {"likes": 0, "author": "a", "text": "x" * padding}, ttl=ttl)
    if field:
        db.create_index("field", "post:", field)
    return options


def check(db, case, likes):
    padding, _, ttl, _ = CASES[case]
    assert list(db.find("post:", {"likes": likes, "author": "a"})) == [
        (HOT, {"likes": likes, "author": "a", "text": "x" * padding})]
    assert (db.ttl(HOT) is None) == (ttl is None) and db.verify() == []


@pytest.mark.parametrize("case", CASES)
def test_concurrent_bodies_need_one_attempt_each(db, rebases, case):
    def body(tx):
        tx.patch(HOT, LIKE)
        tx.add("like:", 1)
        if next(attempts) < WRITERS:
            all_have_patched.wait(TIMEOUT_SECONDS)

    options = {**prepare(db, case), **({} if rebases else {"retries": 100})}
    attempts, all_have_patched = itertools.count(), threading.Barrier(WRITERS)
    in_threads(*[lambda: db.transact(body, **options)] * WRITERS)
    assert next(attempts) == WRITERS or not rebases
    assert db.count("like:") == WRITERS
    check(db, case, WRITERS)


def test_asyncio_bodies_need_one_attempt_each(prepared, db, rebases):
    async def main():
        async def body(tx):
            await tx.patch(HOT, LIKE)
            if next(attempts) < WRITERS:
                await all_have_patched.wait()

        all_have_patched = asyncio.Barrier(WRITERS)
        shared = ashlar.aio.Database(db)
        await asyncio.gather(*(shared.transact(body) for _ in range(WRITERS)))

    attempts = itertools.count()
    asyncio.run(main())
    assert db[HOT]["likes"] == WRITERS and (next(attempts) == WRITERS or not rebases)


@pytest.fixture(scope="module", params=["guest", "server"])
def durable(request, tmp_path_factory):
    with WatchedTarget(tmp_path_factory.mktemp("durable"), request.param,
                       durability="disk") as target:
        yield target, target.open()


def share_syncs(target, db, write, read):
    """Runs rounds of writers while the disk is held, each for longer, until one takes few syncs.

    Returns the results of all writers. read() gives the number of writes that it sees.
    """
    results = []
    for seconds in (0.02 * 2 ** n for n in range(10)):
        before = db.statistics()["log_syncs"]
        with ThreadPoolExecutor(WRITERS) as pool:
            with target.holding_syncs():
                writers = [pool.submit(write) for _ in range(WRITERS)]
                assert not wait(writers, seconds).done and read() == len(results)
            results += [writer.result() for writer in writers]
        if db.statistics()["log_syncs"] - before <= 2:
            return results
    pytest.fail("the writers do not share their syncs")


@pytest.mark.parametrize("case", CASES)
@pytest.mark.parametrize("way", ["alone", "transact"])
def test_patches_share_a_sync_and_wait_for_it(durable, way, case):
    def write():
        if way == "alone":
            return db.patch(HOT, LIKE)
        return db.transact(lambda tx: [next(attempts), tx.patch(HOT, LIKE)], **options)

    target, db = durable
    options, attempts = prepare(db, case), itertools.count()
    likes = len(share_syncs(target, db, write, lambda: db[HOT]["likes"]))
    assert next(attempts) <= likes
    check(db, case, likes)


@pytest.mark.parametrize("has_index", [False, True])
def test_increments_share_a_sync_and_each_has_its_own_sum(durable, has_index):
    target, db = durable
    emptied(db).set(HOT, 0)
    if has_index:
        db.create_index("field", "post:", "likes")
    sums = share_syncs(target, db, lambda: db.increment(HOT), lambda: db[HOT])
    assert sorted(sums) == list(range(1, db[HOT] + 1))


def test_a_refusal_waits_for_the_sync_of_the_commit_that_causes_it(durable):
    target, db = durable
    emptied(db)
    with ThreadPoolExecutor(WRITERS) as pool:
        with target.holding_syncs():
            writers = [pool.submit(db.insert, HOT, number) for number in range(WRITERS)]
            assert not wait(writers, 0.1).done and HOT not in db
        assert [number for number, writer in enumerate(writers) if writer.result()] == [db[HOT]]


def run_beside(db, body, intrude, **options):
    """Returns the result of each attempt. intrude() commits before the first one does."""
    def attempt(tx):
        results.append(None)
        results[-1] = body(tx)
        tx.set("ticket", 1)
        if len(results) == 1:
            in_threads(intrude)

    results = []
    db.transact(attempt, **options)
    return results


READS = {
    "get": lambda tx: tx[HOT]["likes"],
    "get_many": lambda tx: tx.get_many(["none", HOT])[1]["likes"],
    "get_path": lambda tx: tx.get_path(HOT, "likes"),
    "range": lambda tx: next(tx.values("post:"))["likes"],
    "query": lambda tx: tx.find_one("post:", "author = 'a'").value["likes"],
    "index alone": lambda tx: 10 * tx.count_where("post:", "likes >= 10") + tx.count_where(
        "post:", {"likes": {"$in": [1, 11]}}),
    "update_one": lambda tx: tx.update_one("post:", {}, {"seen": 1}).value["likes"],
}


@pytest.mark.parametrize("read", READS)
@pytest.mark.parametrize("is_before", [True, False], ids=["before", "after"])
@pytest.mark.parametrize("isolation", ["serializable", "snapshot"])
def test_a_body_that_reads_the_document_runs_again(db, read, is_before, isolation):
    def body(tx):
        if is_before:
            return READS[read](tx), tx.patch(HOT, LIKE)
        return tx.patch(HOT, LIKE) or READS[read](tx) - 1, None

    db.create_index("likes", "post:", "likes")
    assert run_beside(db, body, lambda: db.patch(HOT, {"$inc": {"likes": 10}}),
                      isolation=isolation) == [(0, None), (10, None)]
    assert db[HOT]["likes"] == 11 and db.verify() == []


def test_two_patches_conflict_under_snapshot_isolation(db):
    assert len(run_beside(db, lambda tx: tx.patch(HOT, LIKE), lambda: db.patch(HOT, LIKE),
                          isolation="snapshot")) == 2
    assert db[HOT]["likes"] == 2


def test_several_patches_are_made_again_in_their_order(db, rebases):
    def body(tx):
        tx.patch(HOT, LIKE)
        tx.patch("post:new", LIKE, upsert=True, ttl=9999)
        tx.patch("post:quiet", LIKE, upsert=True)
        tx.patch(HOT, {"$mul": {"likes": 2}})

    db.create_index("likes", "post:", "likes")
    attempts = run_beside(db, body, lambda: db.update({HOT: {"likes": 10}, "post:new": {"a": 1}}))
    assert len(attempts) == (1 if rebases else 2)
    assert dict(db.items("post:")) == {HOT: {"likes": 22}, "post:new": {"a": 1, "likes": 1},
                                       "post:quiet": {"likes": 1}}
    assert db.ttl("post:new") is None and db.verify() == []


@pytest.mark.parametrize("patches, padding", [(300, 0), (1, 5 << 20)], ids=["many", "huge"])
def test_what_the_commit_cannot_make_again_is_retried(db, patches, padding):
    db.patch(HOT, {"text": "x" * padding})
    run_beside(db, lambda tx: [tx.patch(HOT, LIKE) for _ in range(patches)],
               lambda: db.patch(HOT, {"likes": 10}))
    assert db[HOT] == {"likes": 10 + patches, "author": "a", "text": "x" * padding}


def test_the_change_feed_has_only_the_patch_that_was_committed(db):
    feed, likes = db.changes("post:"), []
    run_beside(db, lambda tx: tx.patch(HOT, LIKE), lambda: db.patch(HOT, {"likes": 10}))
    while len(likes) < 2:
        likes += [change.value["likes"] for change in feed.poll(TIMEOUT_SECONDS).changes]
    assert likes == [10, 11]


def test_a_patch_keeps_the_newest_expiry_time(db):
    run_beside(db, lambda tx: tx.patch(HOT, LIKE), lambda: db.expire(HOT, 9999))
    assert db.ttl(HOT) is not None
    run_beside(db, lambda tx: tx.patch(HOT, LIKE), lambda: db.persist(HOT))
    assert db.ttl(HOT) is None and db[HOT]["likes"] == 2


def test_a_patch_does_not_revive_a_document_that_has_expired_meanwhile(db):
    def intrude():
        db.expire(HOT, 0.01)
        wait_until(lambda: HOT not in db)

    with pytest.raises(ashlar.NotFoundError):
        run_beside(db, lambda tx: tx.patch(HOT, LIKE), intrude)
    assert db.count() == 0


def test_a_patch_that_was_rolled_back_is_not_made_again(db):
    def body(tx):
        tx.savepoint("before")
        tx.patch(HOT, LIKE)
        tx.rollback_to("before")
        tx.set("other", 1)

    assert len(run_beside(db, body, lambda: db.set(HOT, {"likes": 10}))) == 2
    assert db[HOT] == {"likes": 10} and db["other"] == 1


@pytest.mark.parametrize("isolation", ["serializable", "snapshot"])
def test_a_later_write_of_the_body_wins_over_its_patch(db, isolation):
    run_beside(db, lambda tx: [tx.patch(HOT, LIKE), tx.set(HOT, {"likes": -1})],
               lambda: db.set(HOT, {"likes": 10}), isolation=isolation)
    assert db[HOT] == {"likes": -1}
    run_beside(db, lambda tx: [tx.patch(HOT, LIKE), tx.delete_range("post:", "post;")],
               lambda: db.set(HOT, {"likes": 10}), isolation=isolation)
    assert HOT not in db


@pytest.mark.parametrize("value, error", [
    (None, ashlar.NotFoundError), ({"likes": "many"}, ashlar.InvalidArgumentError),
], ids=["deleted", "wrong type"])
def test_a_patch_that_no_longer_fits_fails_at_its_call(db, value, error):
    def body(tx):
        try:
            return tx.patch(HOT, LIKE)
        except ashlar.Error as caught:
            return type(caught)

    assert run_beside(db, body, lambda: db.set(HOT, value) if value else db.delete(HOT)) == [
        None, error]
    assert db.get(HOT) == value
    # The failure is a read too.
    assert run_beside(db, body, lambda: db.set(HOT, {"likes": 10})) == [error, None]
    assert db[HOT] == {"likes": 11}


def test_a_patch_that_is_made_again_keeps_values_unique(db):
    db.set("post:rival", {"likes": 11})
    db.create_index("likes", "post:", "likes", unique=True)
    with pytest.raises(ashlar.DuplicateError):
        run_beside(db, lambda tx: tx.patch(HOT, LIKE), lambda: db.set(HOT, {"likes": 10}))
    assert db[HOT] == {"likes": 10} and "ticket" not in db
    # Another document takes the new value meanwhile.
    with pytest.raises(ashlar.DuplicateError):
        run_beside(db, lambda tx: tx.patch(HOT, {"likes": 20}),
                   lambda: db.update({HOT: {"likes": 9}, "post:rival": {"likes": 20}}))
    # The body itself takes it.
    with pytest.raises(ashlar.DuplicateError):
        run_beside(db, lambda tx: [tx.patch(HOT, LIKE), tx.set("post:own", {"likes": 31})],
                   lambda: db.set(HOT, {"likes": 30}))
    assert db.count("post:") == 2 and db[HOT] == {"likes": 30} and db.verify() == []


def test_an_index_that_is_created_meanwhile_gets_the_patch(db):
    def intrude():
        db.patch(HOT, LIKE)
        db.create_index("likes", "post:", "likes")

    run_beside(db, lambda tx: tx.patch(HOT, LIKE), intrude)
    assert len(list(db.find("post:", "likes = 2", plan="index likes"))) == 1 and db.verify() == []


@pytest.mark.parametrize("isolation", ["serializable", "snapshot"])
@pytest.mark.parametrize("begin", ["transaction", "begin_transaction"])
def test_a_transaction_that_is_begun_by_hand_conflicts(db, begin, isolation):
    tx = getattr(db, begin)(isolation=isolation)
    tx.patch(HOT, LIKE)
    in_threads(lambda: db.patch(HOT, {"likes": 10}))
    with pytest.raises(ashlar.ConflictError):
        tx.commit()
    assert db[HOT]["likes"] == 10
