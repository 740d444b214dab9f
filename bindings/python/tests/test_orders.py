"""The workload of bench/orders gives SQLite's answers, and stays consistent through kills."""
import contextlib
import itertools
import multiprocessing
import os
import pickle
import re
import sys

import pytest

import ashlar
from support import BUILD, ROOT, SCALE, run
from targets import Target, new_server

# support.py finds these in tests/server.
from cluster import Cluster
from servers import wait_until

sys.path.append(str(ROOT / "bench"))
from ordering.ashlar_store import KEYS, AshlarStore  # noqa: E402
from ordering.consistency import Ledger, check  # noqa: E402
from ordering.inputs import NewOrder, requests  # noqa: E402
from ordering.sql_store import SqliteStore  # noqa: E402
from ordering.tables import Scale  # noqa: E402

ROWS = Scale(0.01)
TERMINALS = 4
PROGRESS = 10  # transactions of each terminal between two kills
PROGRESS_SECONDS = 120
NOT_APPLIED = (ashlar.ConflictError, ashlar.AbortedError, ashlar.BusyError, ashlar.StorageError)
pytestmark = pytest.mark.filterwarnings("error::UserWarning")


def loaded(store):
    store.load(ROWS)
    return store


def serve(store, count):
    """Returns the answers to the first requests of both warehouses, and their ledger."""
    answers, ledger = [], Ledger()
    for terminal in range(2):
        for request in itertools.islice(requests(ROWS, terminal, seed=terminal), count):
            answers.append(store.run(request))
            ledger.acknowledge(request, answers[-1])
    return answers, ledger


@pytest.mark.parametrize("mode", ["holder", "guest", "server"])
def test_the_answers_are_sqlites(mode, tmp_path):
    with contextlib.closing(loaded(SqliteStore(":memory:"))) as reference:
        expected, ledger = serve(reference, 500)
        assert check(reference, ROWS, ledger) == {}
    assert None in expected, "no New-Order was rolled back"
    with Target(tmp_path, mode) as place:
        store = loaded(AshlarStore(place.open()))
        assert serve(store, 500)[0] == expected
        assert check(store, ROWS, ledger) == {}


def test_the_check_notices_planted_damage():
    def increment(table, key, field):
        return lambda db: db.patch(KEYS[table](*key), {"$inc": {field: 1}})

    def conditions(*numbers):
        return {f"condition {number}" for number in numbers}

    with ashlar.memory() as db:
        store = loaded(AshlarStore(db))
        _, ledger = serve(store, 50)
        payment = db.find_one("history:", {"h_date": min(ledger.payments)})
        date, (w, d, o, *_) = next(iter(ledger.orders.items()))
        delivered = ledger.deliveries[0][:3]
        waiting = db.keys("new_order:1:01:")
        cases = [
            (increment("warehouse", [1], "w_ytd"), conditions(1, 8)),
            (increment("district", [1, 1], "d_ytd"), conditions(1, 9)),
            (increment("district", [1, 1], "d_next_o_id"), conditions(2)),
            (lambda db: db.delete(waiting[1]), conditions(3, 5, 11)),
            (lambda db: db.delete(KEYS["order_line"](1, 1, 1, 1)), conditions(4, 6)),
            (lambda db: db.patch(KEYS["order_line"](1, 1, 1, 1), {"$set": {"ol_delivery_d": None}}),
             conditions(7)),
            (increment("customer", [1, 1, 1], "c_balance"), conditions(10, 12)),
            (increment("customer", [1, 1, 1], "c_ytd_payment"), conditions(12)),
            (increment("customer", [1, 1, 1], "c_delivery_cnt"), conditions(11)),
            (increment("stock", [2, 7], "s_ytd"), {"stock sums"}),
            (lambda db: db.delete(KEYS["district"](2, 3)), {"table sizes", *conditions(1)}),
            (increment("orders", delivered, "o_carrier_id"), {"acknowledged deliveries"}),
            (lambda db: db.patch(KEYS["orders"](w, d, o), {"o_entry_d": 1}),
             {"acknowledged orders", "unacknowledged orders"}),
            (lambda db: db.delete(payment.key),
             {"acknowledged payments", "payment counts", *conditions(8, 9, 10)}),
            (lambda db: db.add("history:", payment.value),
             {"repeated payments", "payment counts", *conditions(8, 9, 10)}),
        ]
        for damage, expected in cases:
            with ashlar.memory() as copy:
                copy.raw.update(dict(db.raw.items()))
                damage(copy)
                assert set(check(AshlarStore(copy), ROWS, ledger)) == expected

        del ledger.orders[date]
        assert set(check(store, ROWS, ledger)) == {"unacknowledged orders"}
        ledger.doubt(NewOrder(w, d, 1, [], date))
        ledger.doubt(NewOrder(w, d, 1, [], date=1))
        assert check(store, ROWS, ledger) == {}


def work(target, number, journal, done, is_over):
    """Writes each request to the journal before it runs, and its outcome afterwards."""
    with ashlar.connect(target, timeout=60) as db, open(journal, "wb", buffering=0) as file:
        store = AshlarStore(db)
        for request in requests(ROWS, number, seed=number):
            if is_over.value:
                return
            file.write(pickle.dumps(request))
            try:
                outcome = "acknowledged", store.run(request)
                done.value += 1
            except ashlar.UncertainError:
                outcome = "uncertain", None
            except NOT_APPLIED:
                outcome = "failed", None
            file.write(pickle.dumps(outcome))


def records_of(journal):
    with open(journal, "rb") as file, contextlib.suppress(EOFError, pickle.UnpicklingError):
        while True:
            yield pickle.load(file)


class Terminals(contextlib.ExitStack):
    """Processes that run the workload. They share no lock, since a killed one would keep it."""

    def __init__(self, folder):
        super().__init__()
        self.folder, self.context = folder, multiprocessing.get_context("spawn")
        self.is_over = self.context.RawValue("b", False)
        self.running, self.journals = {}, []

    def add(self, target):
        number, done = len(self.journals), self.context.RawValue("q", 0)
        self.journals.append(self.folder / f"journal{number}")
        process = self.context.Process(
            target=work, args=(target, number, self.journals[-1], done, self.is_over))
        process.start()
        self.callback(process.join)
        self.callback(process.kill)
        self.running[process] = done

    def kill(self, process):
        process.kill()
        process.join()
        del self.running[process]

    def await_progress(self):
        goals = {process: done.value + PROGRESS for process, done in self.running.items()}

        def is_reached():
            assert all(process.is_alive() for process in goals), "a terminal has failed"
            return all(self.running[process].value >= goal for process, goal in goals.items())

        wait_until(is_reached, PROGRESS_SECONDS)

    def finish_and_check(self, target):
        self.await_progress()
        self.is_over.value = True
        for process in self.running:
            process.join(PROGRESS_SECONDS)
            assert process.exitcode == 0
        ledger = Ledger()
        for records in map(records_of, self.journals):
            for request in records:
                outcome, answer = next(records, ("uncertain", None))
                if outcome == "acknowledged":
                    ledger.acknowledge(request, answer)
                elif outcome == "uncertain":
                    ledger.doubt(request)
        assert ledger.orders and ledger.payments
        with ashlar.connect(target, timeout=60) as db:
            assert check(AshlarStore(db), ROWS, ledger) == {}


@pytest.fixture
def terminals(tmp_path):
    with Terminals(tmp_path) as started:
        yield started


def begin(terminals, targets):
    with ashlar.connect(targets[0]) as db:
        AshlarStore(db).load(ROWS)
    for target in itertools.islice(itertools.cycle(targets), TERMINALS):
        terminals.add(target)


def has_engine(process):
    """Only the holder has the folder's WAL open."""
    folder = f"/proc/{process.pid}/fd"
    for descriptor in os.listdir(folder):
        with contextlib.suppress(FileNotFoundError):
            if os.readlink(f"{folder}/{descriptor}").endswith(".log"):
                return True
    return False


def test_kills_of_holders_and_guests(terminals, tmp_path):
    begin(terminals, [folder := tmp_path / "db"])
    for kills in range(8 * SCALE):
        terminals.await_progress()
        [holder] = wait_until(lambda: list(filter(has_engine, terminals.running)))
        guest = next(each for each in terminals.running if each is not holder)
        terminals.kill(guest if kills % 2 else holder)
        terminals.add(folder)
    terminals.finish_and_check(folder)


def test_kills_of_the_server(terminals, tmp_path):
    server = new_server(tmp_path / "server", "--durability", "disk").start()
    terminals.callback(server.kill)
    begin(terminals, [url := f"redis://127.0.0.1:{server.port}"])
    for _ in range(5 * SCALE):
        terminals.await_progress()
        server.kill()
        server.start()
    terminals.finish_and_check(url)


def test_kills_of_a_node(terminals, tmp_path):
    cluster = Cluster(tmp_path / "cluster", "--durability", "disk", shards=8, gateway=True)
    terminals.callback(cluster.stop)
    hosts = [f"127.0.0.1:{node.gateway_port}" for node in cluster.start().nodes]
    urls = ["redis://" + ",".join(hosts[first:] + hosts[:first]) for first in range(len(hosts))]
    begin(terminals, urls)
    for node in itertools.islice(itertools.cycle(cluster.nodes), SCALE):
        cluster.settle()
        terminals.await_progress()
        node.kill()
        terminals.await_progress()
        node.start()
    terminals.finish_and_check(urls[0])


@pytest.mark.long
def test_the_benchmark_prints_every_part():
    output = run(sys.executable, ROOT / "bench/orders", "--build", BUILD, "--sides",
                 "sqlite,folder,guest,server", "--scale", "0.01", "--reps", "1", "--seconds", "0.5",
                 "--transactions", "100", "--processes", "2")
    trips = dict(re.findall(r"^\| (guest|server) \| ([\d.]+)(?: \| [\d.]+){5} \|$",
                            output.split("**CPU")[0], re.MULTILINE))
    assert len(trips) == 2 and 0.5 < float(trips["guest"]) <= 1, output
    assert float(trips["server"]) >= 2, output
    for row in "server | 2 | 1", "folder ÷ sqlite | 2", "server, patch in transact":
        assert f"| {row} |" in output
