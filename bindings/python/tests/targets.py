"""Where a test's database is, in each mode."""
import contextlib
import os

import pytest

import ashlar
from support import MODE

# support.py finds these in tests/server.
from cluster import Cluster
from servers import Ashlar, wait_until

MODES = ("exclusive", "holder", "guest", "server", "gateway")
SHARDS = 4


def new_server(folder, *flags):
    if not os.path.exists(os.environ["ASHLAR_SERVER"]):
        pytest.skip("needs ashlar-server")
    return Ashlar(folder, *flags)


def has_no_transaction(db):
    """A server counts the command that asks. So does each shard, which ends a snapshot later."""
    if MODE == "gateway":
        return wait_until(lambda: db.statistics()["open_transactions"] == SHARDS)
    return db.statistics()["open_transactions"] == (1 if MODE == "server" else 0)


class Target(contextlib.ExitStack):
    """A folder with the holder or server that the mode needs. Closing it closes its databases."""

    def __init__(self, parent, mode=MODE, memory_budget=64 << 20):
        super().__init__()
        self.options = {"durability": "process", "memory_budget": memory_budget}
        self.function = {"exclusive": "open", "memory": "memory"}.get(mode, "connect")
        self.name = self.folder = parent / "db"
        if mode == "guest":
            self.open()
        elif mode == "server":
            self.server = new_server(parent / "server")
            self.callback(self.server.start().kill)
            self.name, self.folder = f"redis://127.0.0.1:{self.server.port}", self.server.dir
        elif mode == "gateway":
            [self.server] = Cluster(parent / "cluster", nodes=1, shards=SHARDS, gateway=True).nodes
            self.callback(self.server.start().kill)
            assert self.server.gateway()("DBSIZE") == 0  # waits for the shards
            self.name = self.folder = f"redis://127.0.0.1:{self.server.gateway_port}"

    def call(self, module, **options):
        if self.function == "memory":
            return module.memory(**options)
        return getattr(module, self.function)(self.name, **{**self.options, **options})

    def open(self, **options):
        db = self.enter_context(self.call(ashlar, **options))
        if isinstance(self.name, str):
            db.path = self.folder  # for the tests that open the folder beside the server
        return db
