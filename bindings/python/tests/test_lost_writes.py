"""Who owns begin_transaction(), and what happens to writes that are never committed."""
import asyncio
import contextlib
import os
import pathlib

import pytest

import ashlar
from support import in_threads, open_in_mode, run_python
from targets import has_no_transaction

pytestmark = pytest.mark.filterwarnings("error")
LOST = "ashlar: warning: a transaction was never committed; its writes are discarded\n"


@contextlib.contextmanager
def one_warning(words, category):
    with pytest.warns(category, match=words) as caught:
        yield caught
    assert len(caught) == 1


async def in_task(function, *arguments):
    async def call():
        return function(*arguments)

    return await asyncio.create_task(call())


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
def test_a_child_joins_until_the_transaction_ends(db, elsewhere):
    async def main():
        tx = db.begin_transaction()
        await elsewhere(tx.set, "a", 1)
        await elsewhere(db.set, "b", 1)
        await elsewhere(db.outside().set, "outside", 1)
        assert db.keys() == ["a", "b"]
        db.rollback()
        await elsewhere(db.set, "later", 1)

    asyncio.run(main())
    assert db.keys() == ["later", "outside"]


def test_a_threads_transaction_covers_an_event_loop_inside_it(db):
    db.begin_transaction()
    asyncio.run(in_task(db.set, "k", 1))
    assert db.keys() == ["k"]
    db.rollback()
    assert db.keys() == []


@pytest.mark.parametrize("run", [in_threads, lambda body: asyncio.run(in_task(body))])
def test_the_end_of_the_owner_rolls_back_and_logs_lost_writes(db, run, capfd):
    kept = []
    run(lambda: (kept.append(db.begin_transaction()), db.set("lost", 1)))
    run(db.begin_transaction)
    assert has_no_transaction(db) and db.keys() == [] and capfd.readouterr().err == LOST


def test_closing_refuses_to_discard_the_callers_writes(db, capfd):
    handle = db.transaction()
    db.begin_transaction()
    db["kept"] = handle["lost"] = 1
    with pytest.raises(ashlar.InvalidArgumentError, match=r"commit\(\) or rollback"):
        db.close()
    db.commit()
    db.close()
    with pytest.raises(ashlar.ClosedError):
        handle.commit()
    with pytest.raises(KeyError), open_in_mode(db.path) as reopened:
        reopened.begin_transaction()
        assert reopened.pop("kept") == 1 and reopened["lost"]
    with open_in_mode(db.path) as again:
        assert again.keys() == ["kept"]
    del handle
    assert capfd.readouterr().err == ""


def test_dropping_a_transaction_or_its_database_logs_lost_writes(tmp_path, capfd):
    db = ashlar.open(tmp_path)
    db.transaction().set("lost", 1)
    db.begin_transaction()
    db["lost"] = 1
    del db
    assert ashlar.open(tmp_path).keys() == [] and capfd.readouterr().err == 2 * LOST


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


def test_a_url_or_an_address_is_refused(tmp_path, monkeypatch, capfd):
    monkeypatch.chdir(tmp_path)
    for convert in str, os.fsencode, pathlib.Path:
        with pytest.raises(ashlar.InvalidArgumentError, match="is a URL.*Redis client"):
            ashlar.open(convert("redis://127.0.0.1:6479"))
    assert os.listdir() == []
    for path in ":memory:", "127.0.0.1:6479":
        for call in ashlar.open, ashlar.connect:
            with pytest.raises(ashlar.InvalidArgumentError, match=r"memory\(\)|redis://HOST:PORT"):
                call(path)
        assert not os.path.exists(path)
        ashlar.open(f"./{path}")["k"] = 1
        assert ashlar.open(path)["k"] == ashlar.connect(path)["k"] == 1
    assert capfd.readouterr().err == ""
