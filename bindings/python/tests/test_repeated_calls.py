"""A call that is safe to repeat outlasts the holder or server that it was sent to."""
import contextlib
import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from support import python_command
from test_connect import url_of
from test_folder_faults import connect, started

# support.py finds this in tests/server.
from servers import wait_until

HOLDER = """
    import ashlar, signal, sys
    signal.signal(signal.SIGINT, lambda *_: sys.exit())
    with ashlar.connect(sys.argv[1], durability="process"):
        print(flush=True)
        sys.stdin.read()
"""
CALLS = {
    "create": lambda db: db.create_index("new", "row:", "n", exist_ok=True),
    "rebuild": lambda db: db.rebuild_index("old"),
    "compact": lambda db: db.compact(),
}


@pytest.fixture(params=["guest", "server"])
def scene(request, tmp_path, start_server):
    """A database, the process that runs its calls, and a function that replaces that process."""
    with contextlib.ExitStack() as stack:
        if request.param == "guest":
            process = stack.enter_context(started(python_command(HOLDER, tmp_path / "db")))
            target, replace = tmp_path / "db", lambda: None
        else:
            server = start_server()
            process, target, replace = server.process, url_of(server), server.start
        db = stack.enter_context(connect(target))
        db.create_index("old", "row:", "m")
        yield db, process, replace


@pytest.mark.parametrize("call", CALLS)
def test_a_call_without_an_answer_is_repeated(scene, call):
    db, process, replace = scene
    process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, process.pid, os.WSTOPPED)
    with ThreadPoolExecutor(1) as pool:
        sent = pool.submit(CALLS[call], db)
        time.sleep(0.2)  # until it has been sent
        process.kill()
        process.wait()
        replace()
        sent.result()
    assert [index.state for index in db.indexes()] == ["ready"] * (1 + (call == "create"))


# At SIGINT the holder closes the database.
@pytest.mark.parametrize("ending", [signal.SIGTERM, signal.SIGINT], ids=["term", "int"])
def test_a_build_outlasts_the_process_that_began_it(scene, ending):
    db, process, replace = scene
    for part in range(6):
        db.update({f"row:{part}:{n}": {"n": n} for n in range(5000)})
    with ThreadPoolExecutor(1) as pool:
        sent = pool.submit(CALLS["create"], db)
        wait_until(lambda: len(db.indexes()) == 2)
        process.send_signal(ending)
        process.wait()
        replace()
        sent.result()
    assert [index.state for index in db.indexes()] == ["ready"] * 2
    assert db.count_where("row:", "n = 7") == 6


@pytest.mark.parametrize("in_transaction", [False, True])
def test_a_long_read_outlasts_a_server_that_stops(start_server, in_transaction):
    def count(reader):
        return reader.count_where("row:", "n >= 0")

    server = start_server()
    with connect(url_of(server)) as db, ThreadPoolExecutor(1) as pool:
        db.update({f"row:{n}": {"n": n} for n in range(20_000)})
        stopping = pool.submit(lambda: (time.sleep(0.1), server.stop(), server.start()))
        while not stopping.done():
            assert (db.transact(count) if in_transaction else count(db)) == 20_000
        stopping.result()
