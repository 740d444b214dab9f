"""The cost of `update --in-batches` with --memory 256M. Run it with -s to see the figures."""
import contextlib
import os
import random
import subprocess
import time

import pytest

import ashlar
from support import BUILD
from targets import new_server

# support.py finds this in tests/server.
from cluster import Cluster

DOCUMENTS = int(os.environ.get("ASHLAR_DOCUMENTS", "5000000"))
BASELINE_SECONDS = 10
WRITER_SECONDS = 60  # the rest of the job runs without pauses
UPDATE = ["update", "user:", "where", "true", "increment", "n", "--in-batches"]

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def users_file(tmp_path_factory):
    path = tmp_path_factory.mktemp("input") / "users.jsonl"
    with path.open("w") as file:
        file.writelines(
            f'{{"key":"user:{i}","value":{{"name":"User {i}","mail":"user{i}@example.org",'
            f'"age":{i % 80},"city":"City {i % 997}","tags":["a","b"],"n":0}}}}\n'
            for i in range(DOCUMENTS))
    yield path
    path.unlink()


@pytest.fixture(params=["folder", "server", "gateway", "node"])
def place(request, tmp_path):
    if request.param == "folder":
        yield str(tmp_path / "db")
        return
    servers = ([new_server(tmp_path / "server", "--memory", "256M")] if request.param == "server"
               else Cluster(tmp_path, "--memory", "256M", gateway=True).nodes)
    with contextlib.ExitStack() as stack:
        for server in servers:
            stack.callback(server.start().kill)
        port = servers[0].gateway_port if request.param == "gateway" else servers[0].port
        yield f"redis://127.0.0.1:{port}"


def start(place, *words):
    memory = [] if place.startswith("redis:") else ["--memory", "256M"]
    return subprocess.Popen([BUILD / "tools/ashlar", *memory, place, *words],
                            stdout=subprocess.DEVNULL)


def measure(place, *words):
    began = time.monotonic()
    with start(place, *words) as process:
        _, status, usage = os.wait4(process.pid, 0)
    seconds = time.monotonic() - began
    assert status == 0
    print(f"\n{words[0]}: {seconds:.1f} s; the CLI took {usage.ru_utime + usage.ru_stime:.1f} s "
          f"of CPU and {usage.ru_maxrss >> 10} MiB")
    return seconds


class Writer:
    """One client without pauses. Every tenth write changes one of the job's documents."""

    def __init__(self, db):
        self.db = db
        self.patches = 0

    def rate_while(self, condition):
        began, before = time.monotonic(), self.patches
        while condition():
            for _ in range(9):
                self.db.set(f"session:{random.randrange(100_000)}", {"seen": self.patches})
            self.db.patch(f"user:{random.randrange(DOCUMENTS)}", {"$inc": {"visits": 1}})
            self.patches += 1
        return 10 * (self.patches - before) / (time.monotonic() - began)

    def rate_alone(self):
        end = time.monotonic() + BASELINE_SECONDS
        return self.rate_while(lambda: time.monotonic() < end)


def test_the_time_of_a_job_and_the_rate_of_another_writer(users_file, place):
    import_seconds = measure(place, "import", users_file)
    update_seconds = measure(place, *UPDATE)
    with ashlar.connect(place, memory_budget=256 << 20, durability="process", timeout=60) as db:
        writer = Writer(db)
        alone = writer.rate_alone()
        end = time.monotonic() + WRITER_SECONDS
        with start(place, *UPDATE) as job:
            beside = writer.rate_while(lambda: job.poll() is None and time.monotonic() < end)
        alone = (alone + writer.rate_alone()) / 2
        print(f"update / import: {update_seconds / import_seconds:.2f}. Another writer kept "
              f"{beside:.0f} of its {alone:.0f} writes/s")
        assert job.returncode == 0
        assert list(db.group("user:", {}, by="n", sum="visits")) == [
            {"n": 2, "count": DOCUMENTS, "sum_visits": writer.patches}]
    assert update_seconds <= 5 * import_seconds
    assert beside >= alone / 2
