"""Servers without caches on the slow disk of slow_reads.c.

As a pytest plugin (-p slow_reads), it runs any test that way: every server also flushes its
memtable all the time, so that most commands miss.
"""
import contextlib
import ctypes
import mmap
import os
import pathlib
import subprocess
import threading

import pytest

import differential
import servers
from client import Client


class Gate(ctypes.Structure):
    _fields_ = [(name, ctypes.c_int)
                for name in ("delay_us", "fails", "round", "begun", "covers_all")]


class SlowDisk:
    def __init__(self, folder):
        library, file = folder / "slow_reads.so", folder / "gate"
        source = pathlib.Path(__file__).with_suffix(".c")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, source], check=True)
        file.write_bytes(bytes(Gate()))
        with file.open("r+b") as opened:
            self.gate = Gate.from_buffer(mmap.mmap(opened.fileno(), 0))
        self.env = {**os.environ, "LD_PRELOAD": str(library), "ASHLAR_READ_GATE": str(file),
                    "ASHLAR_TEST_WITHOUT_CACHES": "1"}

    @contextlib.contextmanager
    def setting(self, field, value):
        setattr(self.gate, field, value)
        try:
            yield
        finally:
            setattr(self.gate, field, 0)


def flush(server):
    with contextlib.suppress(OSError), contextlib.closing(Client(server.port, timeout=5)) as client:
        client("ASH.FLUSH")
        return int(client.info("ashlar").get("ashlar_disk_reads", 0))
    return 0


@pytest.fixture(scope="session", autouse=True)
def cold_servers(tmp_path_factory):
    disk = SlowDisk(tmp_path_factory.mktemp("disk"))
    disk.gate.delay_us = 100
    start, call = servers.Ashlar.start, differential.Pair.__call__
    is_over, latest, reads = threading.Event(), [], [0]

    def keep_flushing(server, process):
        while process.returncode is None and not is_over.wait(0.2):
            reads.append(flush(server))

    def start_cold(server, **options):
        latest[:] = [start(server, **{"env": disk.env, **options})]
        threading.Thread(target=keep_flushing, args=[server, server.process], daemon=True).start()
        return server

    def flush_and_call(pair, *command, **options):
        pair.calls = getattr(pair, "calls", 0) + 1
        if pair.calls % 16 == 0:
            reads.append(flush(latest[0]))
        return call(pair, *command, **options)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(servers.Ashlar, "start", start_cold)
        patch.setattr(differential.Pair, "__call__", flush_and_call)
        yield
    is_over.set()
    assert max(reads) > 100, "these tests hardly read from the disk"
