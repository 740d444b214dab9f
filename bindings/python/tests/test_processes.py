"""kill -9, fork, interpreter exit and signals."""
import os
import random
import signal
import subprocess
import time

import pytest

from support import MODE, SCALE, TIMEOUT_SECONDS, python_command, run_python
from targets import Target

DISCARDED = "ashlar: warning: a transaction was never committed; its writes are discarded\n"
in_every_mode = pytest.mark.modes("guest", "server", "gateway")


def in_mode(script):
    """Makes the script reach its first argument as the mode requires."""
    return script if MODE == "exclusive" else script.replace(".open(sys.argv", ".connect(sys.argv")


@pytest.mark.parametrize("durability", ["process", "disk"])
def test_acknowledged_writes_survive_kill_9(target, durability):
    script = """
        import ashlar, itertools, os, sys
        db = ashlar.open(sys.argv[1], durability=sys.argv[2], memory_budget=16 << 20)
        for number in itertools.count(db.get("last", 0) + 1):
            entries = {f"entry:{number:09}": {"n": number, "pad": "x" * 300}, "last": number}
            if number % 2:
                db.update(entries)
            else:
                db.transact(lambda tx: tx.update(entries))
            db.set("acknowledged", number)
            os.write(1, b"%d\\n" % number)
    """
    for _ in range(3 * SCALE):
        with subprocess.Popen(python_command(in_mode(script), target.name, durability),
                              stdout=subprocess.PIPE) as writer:
            first = writer.stdout.readline()
            time.sleep(random.uniform(0, 0.05))
            writer.kill()
            acknowledged = int((first + writer.stdout.read()).split()[-1])
        assert writer.returncode == -signal.SIGKILL
        with target.open() as db, db.snapshot() as view:
            assert acknowledged <= view["acknowledged"] <= view["last"] <= acknowledged + 1
            assert [entry["n"] for entry in view.values("entry:")] == [*range(1, view["last"] + 1)]
            assert db.verify() == []


@pytest.mark.skipif("LD_PRELOAD" in os.environ, reason="a sanitizer keeps freed memory")
def test_a_small_database_at_rest_frees_what_its_rewrites_took(tmp_path):
    run_python("""
        import ashlar, pathlib, sys, time

        def resident_kib():
            status = pathlib.Path("/proc/self/status").read_text()
            return int(status.split("RssAnon:")[1].split()[0])

        with ashlar.open(sys.argv[1]) as db:
            before = resident_kib()
            for number in range(9 * 130):
                db[f"key:{number % 130}"] = "x" * 100 + str(number)
            end = time.monotonic() + 60
            while resident_kib() > before + 4096:
                assert time.monotonic() < end
                time.sleep(0.1)
        """, tmp_path)


@pytest.mark.parametrize("call", ["ashlar.list_backups(backups)", "ashlar.connect(shared).close()"])
def test_a_child_exits_that_was_forked_beside_a_call_on_a_folder(tmp_path, call):
    run_python(f"""
        import ashlar, os, sys, threading
        backups, shared, done = sys.argv[1] + "/backups", sys.argv[1] + "/db", threading.Event()
        with ashlar.open(shared) as db:
            db.backup(backups)

        def work():
            while not done.is_set():
                {call}

        def use_stack(depth=300):
            return depth and list(map(use_stack, [depth - 1]))

        worker = threading.Thread(target=work)
        worker.start()
        try:
            for _ in range(20):
                if os.fork() == 0:
                    heir = threading.Thread(target=use_stack)  # gets the worker's stack
                    heir.start()
                    sys.exit(heir.join())
                assert os.wait()[1] == 0
        finally:
            done.set()
        """, tmp_path)


def test_a_forked_child_cannot_use_or_harm_the_parents_database(tmp_path):
    assert run_python("""
        import ashlar, os, sys, threading
        db = ashlar.open(sys.argv[1] + "/parent", durability="process")
        db.update({"a": 1, "b": 2})
        tx, scan, done = db.transaction(), db.items(), threading.Event()
        tx["c"] = 3

        def write():
            while not done.is_set():
                db.set("busy", list(tx.find()))

        writer = threading.Thread(target=write)
        writer.start()
        for closes in False, True:
            if os.fork() == 0:
                for use in db.keys, tx.commit, scan.__next__, lambda: db.set("a", 0):
                    try:
                        use()
                        sys.exit("no error")
                    except ashlar.ForkError:
                        pass
                if closes:
                    tx.rollback(), scan.close(), db.close()
                ashlar.open(sys.argv[1] + "/child").increment("n")
                sys.exit(0)
            assert os.wait()[1] == 0
        done.set()
        writer.join()
        print(db["a"], next(scan), db.verify(), ashlar.open(sys.argv[1] + "/child")["n"])
    """, tmp_path, stderr=DISCARDED) == "1 ('a', 1) [] 2\n"


def test_a_child_can_open_the_folder_after_the_parent_closed_it(tmp_path):
    assert run_python("""
        import ashlar, multiprocessing, sys
        db = ashlar.open(sys.argv[1])
        child = multiprocessing.get_context("fork").Process(
            target=lambda: ashlar.open(sys.argv[1], lock_wait=200).increment("n"))
        child.start()
        db.increment("n")
        db.close()
        child.join()
        print(ashlar.open(sys.argv[1])["n"])
    """, tmp_path) == "2\n"


ENDINGS = {
    "open objects": "tx = db.transaction(); tx['no'] = 1; scans = db.items(), tx.find()",
    "open transaction": "db.begin_transaction(); db['no'] = 1",
    "leaked transaction": "import ctypes; ctypes.pythonapi.Py_IncRef(ctypes.py_object(db)); "
                          "db.begin_transaction(); db['no'] = 1",
    "cycle": "db.cycle = db, db.snapshot(), db.items()",
    "leak": "import ctypes; ctypes.pythonapi.Py_IncRef(ctypes.py_object((db, db.snapshot())))",
    "index build": "db.create_index('by_n', '', 'n', wait=False)",
    "daemon threads": """
import threading
shared = db.transaction()
calls = [lambda: db.set("busy", 1), lambda: list(db.items()), lambda: shared.count_where("", "n>0"),
         lambda: next(shared.items()), lambda: ashlar.open(sys.argv[1], read_only=True), db.compact]
started = threading.Barrier(len(calls) + 1)
def repeat(call):
    started.wait()
    while True:
        try:
            call()
        except ashlar.BusyError:
            pass
for call in calls:
    threading.Thread(target=repeat, args=[call], daemon=True).start()
started.wait()
db.sync()
""",
}


@in_every_mode
@pytest.mark.parametrize("ending", ENDINGS)
def test_exit_without_close(tmp_path, ending):
    script = ("import ashlar, sys\n"
              "db = ashlar.open(sys.argv[1], durability='process')\n"
              "db.update({f'k{n}': {'n': n} for n in range(3000)})\n") + ENDINGS[ending]
    for attempt in range(SCALE):
        (folder := tmp_path / str(attempt)).mkdir()
        with Target(folder) as target:
            run_python(in_mode(script), target.name, stderr=DISCARDED if "['no']" in script else "")
            db = target.open()
            assert db.count("k") == 3000 and "no" not in db


@pytest.mark.parametrize("call", ["collect_in_get", "encode_in_set", "free_in_set"])
def test_exit_while_a_daemon_thread_runs_python_code_inside_a_call(tmp_path, call):
    run_python("""
        import gc, sys, threading, time
        import ashlar

        db = ashlar.open(sys.argv[1], durability="process")
        is_inside = threading.Event()

        def linger(*_):
            is_inside.set()
            while True:
                time.sleep(0.001)

        class Lingers(list):
            __del__ = linger

        class SlowItems(dict):
            items = linger

        class NewItems(dict):
            def items(self):
                return [("a", Lingers())]

        def collect_in_get():
            db["k"] = [[[]]] * 5000
            gc.collect()
            garbage = Lingers()
            garbage.append(garbage)
            del garbage
            db["k"]
            gc.collect()

        def encode_in_set():
            db["k"] = type("Outer", (dict,), {})(a=SlowItems())

        def free_in_set():
            db["k"] = NewItems()

        # Gives the thread time to wake up during finalization.
        sys.delay = type("Delay", (), {"__del__": lambda _, sleep=time.sleep: sleep(0.2)})()
        threading.Thread(target=globals()[sys.argv[2]], daemon=True).start()
        is_inside.wait()
    """, tmp_path, call)


def test_exit_handlers_and_finalizers_can_still_write(target):
    run_python(in_mode("""
        import atexit, sys
        atexit.register(lambda: db.set("atexit", 1))
        import ashlar

        class Saver:
            def __del__(self):
                self.db.set("finalizer", 1)

        saver = Saver()
        db = saver.db = ashlar.open(sys.argv[1])
    """), target.name)
    assert target.open().keys() == ["atexit", "finalizer"]


@pytest.fixture(scope="module")
def slow_target(tmp_path_factory):
    with Target(tmp_path_factory.mktemp("slow")) as target:
        with target.open() as db:
            for start in range(0, 50_000, 10_000):
                db.update({f"k{start + number}": {"a": [0] * 50} for number in range(10_000)})
        yield target.name


# Each document takes thousands of comparisons and none matches, so the query runs for seconds.
SLOW_QUERY = """
import ashlar, signal, sys
db = ashlar.open(sys.argv[1])
slow = " or ".join(f"any a ($ > {n} and $ < {n + 1})" for n in range(1, 40))
"""


@pytest.mark.parametrize("query", [
    *(pytest.param(read, marks=in_every_mode) for read in (
        "list(db.find('k', slow, sort='a'))", "db.transaction().count_where('k', slow)",
        "list(db.group('k', slow, by='a'))")),
    # A server finishes a write that it has received.
    pytest.param("db.delete_where('k', slow)", marks=pytest.mark.modes("guest"))])
def test_an_exception_from_a_signal_handler_ends_a_long_query(slow_target, query):
    script = SLOW_QUERY + f"""
places = []
def interrupt(_, frame):
    # It runs twice at one instruction only if the call itself looks for signals.
    places.append((frame.f_code, frame.f_lasti))
    if places.count(places[-1]) == 2:
        raise KeyboardInterrupt
    signal.setitimer(signal.ITIMER_REAL, 0.01)
signal.signal(signal.SIGALRM, interrupt)
signal.setitimer(signal.ITIMER_REAL, 0.01)
try:
    {query}
except KeyboardInterrupt:
    print(len(db))
"""
    assert run_python(in_mode(script), slow_target) == "50000\n"


@in_every_mode
def test_control_c_ends_the_program_as_usual(slow_target):
    script = SLOW_QUERY + """
signal.signal(signal.SIGINT, signal.default_int_handler)
print(flush=True)
while True:
    db.count_where("k", slow)
"""
    with subprocess.Popen(python_command(in_mode(script), slow_target), stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as process:
        process.stdout.readline()
        process.send_signal(signal.SIGINT)
        assert process.communicate(timeout=TIMEOUT_SECONDS)[1].endswith(b"KeyboardInterrupt\n")
    assert process.returncode == -signal.SIGINT


@in_every_mode
def test_a_signal_handler_may_close_the_database_during_a_query(slow_target):
    assert run_python(in_mode(SLOW_QUERY + """
tx = db.transaction()
def handle(*_):
    try:
        tx.get("k1")
        signal.setitimer(signal.ITIMER_REAL, 0.01)  # the query has not started yet
    except ashlar.BusyError:
        print(db.exists("k1"))
        db.close()
signal.signal(signal.SIGALRM, handle)
signal.setitimer(signal.ITIMER_REAL, 0.01)
try:
    tx.count_where("k", slow)
except ashlar.ClosedError:
    print(len(ashlar.open(sys.argv[1])))
"""), slow_target) == "True\n50000\n"
