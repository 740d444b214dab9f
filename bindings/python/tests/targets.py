"""Where a test's database is, in each mode."""
import contextlib
import os
import subprocess

import pytest

import ashlar
from support import MODE, ROOT, python_command, run

# support.py finds these in tests/server.
from cluster import Cluster
from servers import Ashlar, wait_until

MODES = ("exclusive", "holder", "guest", "server", "gateway")
REMOTE_MODES = MODES[2:]
SHARDS = 4
HOLDER = """
    import ashlar, sys
    with ashlar.connect(sys.argv[1], durability="process", memory_budget=64 << 20):
        print(flush=True)
        sys.stdin.read()
"""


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
    """A folder with the holder or server that the mode needs. Closing it closes its databases.

    `variables` are added to the environment of the server, or of a holder in another process.
    """

    def __init__(self, parent, mode=MODE, memory_budget=64 << 20, variables=None,
                 durability="process"):
        super().__init__()
        self.mode = mode
        self.options = {"durability": durability, "memory_budget": memory_budget}
        start = {"env": {**os.environ, **variables}} if variables else {}
        self.function = {"exclusive": "open", "memory": "memory"}.get(mode, "connect")
        self.name = self.folder = parent / "db"
        if mode == "guest" and variables:
            holder = self.enter_context(subprocess.Popen(
                python_command(HOLDER, self.name), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                **start))
            self.callback(holder.kill)
            assert holder.stdout.readline() == b"\n"
        elif mode == "guest":
            self.open()
        elif mode == "server":
            self.server = new_server(parent / "server", "--durability", durability)
            self.callback(self.server.start(**start).kill)
            self.name, self.folder = f"redis://127.0.0.1:{self.server.port}", self.server.dir
        elif mode == "gateway":
            [self.server] = Cluster(parent / "cluster", nodes=1, shards=SHARDS, gateway=True).nodes
            if variables:
                start["env"]["ASHLAR_COUNTED_PORT"] = str(self.server.gateway_port)
            self.callback(self.server.start(**start).kill)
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

    def client(self):
        """A Redis client of the server or gateway."""
        return self.server.gateway() if self.mode == "gateway" else self.server.connect()


class WatchedTarget(Target):
    """The holder or server is another process, which counts its replies and can hold its syncs."""

    def __init__(self, parent, mode, **options):
        if os.environ.get("LD_PRELOAD"):
            pytest.skip("a sanitizer's runtime must be the first library")
        self.replies, self.delay = parent / "replies", parent / "delay"
        library = parent / "watch.so"
        run("cc", "-shared", "-fPIC", "-o", library, ROOT / "tests/server/count_replies.c",
            ROOT / "tests/server/slow_disk.c", "-ldl")
        super().__init__(parent, mode, **options, variables={
            "LD_PRELOAD": str(library), "ASHLAR_REPLIES": str(self.replies),
            "ASHLAR_DISK_DELAY": str(self.delay)})

    def round_trips(self):
        return self.replies.stat().st_size

    @contextlib.contextmanager
    def holding_syncs(self):
        self.delay.write_text(f"{10**9} /db/")
        try:
            yield
        finally:
            self.delay.unlink()
