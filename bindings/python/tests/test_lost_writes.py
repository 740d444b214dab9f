"""Who owns begin_transaction(), and the warnings about writes that go astray."""
import asyncio
import contextlib
import os
import pathlib

import pytest

import ashlar
from support import in_threads, open_in_mode, run_python
from targets import has_no_transaction

pytestmark = pytest.mark.filterwarnings("error")


@contextlib.contextmanager
def one_warning(words, category=ashlar.TransactionWarning):
    with pytest.warns(category, match=words) as caught:
        yield caught
    assert len(caught) == 1


async def in_task(function, *arguments):
    async def call():
        return function(*arguments)

    return await asyncio.create_task(call())


def test_every_write_past_an_unused_transaction_warns(db):
    for write in (
            lambda: db.set("k", {}), lambda: db.raw.set("r", b"1"), lambda: db.increment("n"),
            lambda: db.patch("k", {"a": 1}), lambda: db.expire("k", 99), lambda: db.persist("k"),
            lambda: db.update_where("k", {}, {"a": 2}), lambda: db.delete_where("k", {}),
            lambda: db.pop("n"), lambda: db.delete("r"), lambda: db.update({"last": 1})):
        with one_warning("never used") as caught, db.transaction():
            write()
        assert caught[0].filename == __file__
    with one_warning("never used"):
        db.transact(lambda tx: db.increment("last"))
    with one_warning("never used"), pytest.raises(KeyError), db.transaction():
        db.increment("last")
        raise KeyError
    assert dict(db) == {"last": 3}


def test_deliberate_calls_beside_a_transaction_do_not_warn(db, tmp_path):
    with db.transaction() as tx:
        db["audit"] = 1
        tx.raw.get("k")
    with db.transaction(), ashlar.open(tmp_path / "other", memory_budget=16 << 20) as other:
        other["k"] = db["audit"]
        in_threads(lambda: db.increment("audit"))
    with db.snapshot(), db.transaction(read_only=True):
        assert db.increment("audit") == 3


def test_a_begin_transaction_block_covers_calls_on_the_database(db):
    def count():
        done = 0
        while done < 200:
            with contextlib.suppress(ashlar.ConflictError):
                with db.begin_transaction():
                    db["n"] += 1
                done += 1

    db["n"] = 0
    in_threads(*[count] * 4)
    with pytest.raises(KeyError), db.begin_transaction() as tx:
        db["n"] = -1
        assert tx["n"] == -1
        raise KeyError
    assert db["n"] == 800 and not db.in_transaction


def test_a_transaction_belongs_to_its_task(db):
    async def transact(key, end, barrier):
        db.begin_transaction()
        db[key] = 1
        await barrier.wait()
        await barrier.wait()
        end()

    async def write(barrier):
        await barrier.wait()
        assert not db.in_transaction and db.keys() == []
        db["plain"] = 1
        db.rollback()
        with pytest.raises(ashlar.InvalidArgumentError, match="task has no transaction"):
            db.commit()
        await barrier.wait()

    async def main():
        barrier = asyncio.Barrier(3)
        await asyncio.gather(transact("undone", db.rollback, barrier),
                             transact("kept", db.commit, barrier), write(barrier))

    asyncio.run(main())
    assert db.keys() == ["kept", "plain"]


@pytest.mark.parametrize("elsewhere", [in_task, asyncio.to_thread])
def test_a_child_joins_only_through_the_transaction_object(db, elsewhere):
    async def main():
        tx = db.begin_transaction()
        await elsewhere(tx.set, "joined", 1)
        with one_warning("not part of the transaction begun at .*test_lost_writes"):
            await elsewhere(db.set, "outside", 1)
        assert db.keys() == ["joined"]
        db.rollback()

    asyncio.run(main())
    assert db.keys() == ["outside"]


def test_a_threads_transaction_covers_an_event_loop_inside_it(db):
    db.begin_transaction()
    asyncio.run(in_task(db.set, "k", 1))
    assert db.keys() == ["k"]
    db.rollback()
    assert db.keys() == []


@pytest.mark.parametrize("run", [in_threads, lambda body: asyncio.run(in_task(body))])
def test_the_end_of_the_owner_rolls_back_and_warns(db, run):
    kept = []
    with one_warning("never committed"):
        run(lambda: (kept.append(db.begin_transaction()), db.set("lost", 1)))
    with one_warning("ended unused"):
        run(db.begin_transaction)
    assert has_no_transaction(db) and db.keys() == []


def test_a_write_that_joins_an_old_transaction_warns(db, monkeypatch):
    monkeypatch.setattr("ashlar._transactions.OLD_TRANSACTION_SECONDS", 0)
    db.begin_transaction()
    with one_warning("begun at .*test_lost_writes.* has been open"):
        db["a"] = db["b"] = 1
    db.commit()
    with db.begin_transaction():
        db["c"] = 1
    db.begin_transaction(timeout=3600)
    db["d"] = 1
    db.commit()
    assert db.keys() == list("abcd")


@pytest.mark.parametrize("begin", ["transaction", "begin_transaction"])
def test_closing_warns_only_if_it_discards_writes(db, begin):
    tx = getattr(db, begin)()
    tx["lost"] = 1
    with one_warning("closed with a transaction open"):
        db.close()
    with open_in_mode(db.path) as reopened:
        tx = getattr(reopened, begin)()
        assert tx.keys() == []


def test_dropping_a_transaction_or_its_database_warns(tmp_path):
    db = ashlar.open(tmp_path)
    with one_warning("dropped without commit"):
        db.transaction().set("lost", 1)
    db.begin_transaction()
    db["lost"] = 1
    with one_warning("never committed"):
        del db
    assert ashlar.open(tmp_path).keys() == []


def test_a_forked_child_and_a_commit_at_exit_do_not_warn(tmp_path):
    run_python("""
        import os, sys
        import ashlar

        class CommitsAtExit:
            def __del__(self):
                self.db["b"] = 1
                self.db.commit()

        db = ashlar.open(sys.argv[1])
        db.begin_transaction()
        db["a"] = 1
        if os.fork() == 0:
            sys.exit()
        os.wait()
        last = CommitsAtExit()
        last.db = db
    """, tmp_path)
    assert ashlar.open(tmp_path).keys() == ["a", "b"]


def test_a_url_is_refused_and_an_address_warns(tmp_path, monkeypatch, capfd):
    monkeypatch.chdir(tmp_path)
    for convert in str, os.fsencode, pathlib.Path:
        with pytest.raises(ashlar.InvalidArgumentError, match="is a URL.*Redis client"):
            ashlar.open(convert("redis://127.0.0.1:6479"))
    assert os.listdir() == []
    for path in ":memory:", "127.0.0.1:6479":
        with one_warning("local folder", ashlar.PathWarning):
            ashlar.open(path)["k"] = 1
        assert ashlar.open(path)["k"] == 1
    assert capfd.readouterr().err == ""
