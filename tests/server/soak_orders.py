"""The terminals of bench/orders as clients of the soak test. They need the Python package."""
import contextlib
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import ashlar

sys.path.append(str(Path(__file__).resolve().parents[2] / "bench"))
from ordering.ashlar_store import AshlarStore  # noqa: E402
from ordering.consistency import Ledger, check  # noqa: E402
from ordering.inputs import requests  # noqa: E402
from ordering.tables import Scale  # noqa: E402

TERMINALS = 4
ROWS = Scale(0.01)
MOST_FAILURES = 3 * TERMINALS  # a split or a failover can end each terminal's transaction


def connected(ports):
    url = "redis://" + ",".join(f"127.0.0.1:{port}" for port in ports)
    return contextlib.closing(AshlarStore(ashlar.connect(url, timeout=60)))


def load_orders(ports):
    with connected(ports) as store:
        store.load(ROWS)


class OrderTerminals(contextlib.AbstractContextManager):
    """Each terminal runs a transaction and pauses. The consistency conditions hold at the end."""

    def __init__(self, ports, pause_seconds):
        self.errors = ashlar.ConflictError, ashlar.AbortedError, ashlar.UncertainError
        self.ports = ports
        self.pause_seconds = pause_seconds
        self.is_over = threading.Event()
        self.ledger, self.answered, self.failures = Ledger(), [], []
        self.pool = ThreadPoolExecutor(TERMINALS)
        self.runs = [self.pool.submit(self.work, number) for number in range(TERMINALS)]

    def __exit__(self, *_):
        self.is_over.set()
        self.pool.shutdown()

    def work(self, number):
        with connected(self.ports) as store:
            for request in requests(ROWS, number, seed=number):
                try:
                    self.ledger.acknowledge(request, store.run(request))
                    self.answered.append(request)
                except self.errors as error:
                    if isinstance(error, ashlar.UncertainError):
                        self.ledger.doubt(request)
                    self.failures.append(error)
                    assert len(self.failures) <= MOST_FAILURES, self.failures
                if self.is_over.wait(self.pause_seconds):
                    return

    def finish(self):
        self.is_over.set()
        for run in self.runs:
            run.result()
        assert self.ledger.orders and self.ledger.payments
        with connected(self.ports) as store:
            problems = check(store, ROWS, self.ledger)
        assert not problems, problems
        print(f"the order entry's {len(self.answered)} transactions left consistent tables; "
              f"{len(self.failures)} more failed", *self.failures, sep="\n  ", flush=True)
