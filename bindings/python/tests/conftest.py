"""Fixtures for the tests of the Python binding. PYTHONPATH must lead to the built package."""
import contextlib
import os
import sys

import pytest
from hypothesis import HealthCheck, settings

import ashlar
from support import BUILD, MODE, ROOT, SCALE, open_in_mode

sys.path.append(str(ROOT / "tests/server"))
os.environ.setdefault("ASHLAR_SERVER", str(BUILD / "tools/ashlar-server"))

settings.register_profile("ashlar", max_examples=100 * SCALE, deadline=None, database=None,
                          suppress_health_check=list(HealthCheck), print_blob=True)
settings.load_profile("ashlar")


def pytest_configure(config):
    config.addinivalue_line("markers", "long: runs only in the long suite")
    config.addinivalue_line("markers", "modes(NAME...): its modes besides exclusive")


def pytest_collection_modifyitems(items):
    """The other modes change only the fixture `db`."""
    def runs(item):
        modes = item.get_closest_marker("modes")
        return "db" in item.fixturenames and (modes is None or MODE in modes.args)

    if MODE != "exclusive":
        items[:] = filter(runs, items)


@pytest.fixture
def start_server(tmp_path):
    from servers import Ashlar
    started = []

    def start(*flags, port=None):
        if not os.path.exists(os.environ["ASHLAR_SERVER"]):
            pytest.skip("needs ashlar-server")
        started.append(server := Ashlar(tmp_path / f"server{len(started)}", *flags))
        server.port = port or server.port
        return server.start()

    yield start
    for server in started:
        server.kill()


@pytest.fixture
def db(tmp_path, start_server):
    options = {"durability": "process", "memory_budget": 64 << 20}
    server = start_server() if MODE == "server" else None
    target = f"redis://127.0.0.1:{server.port}" if server else tmp_path / "db"
    with ashlar.connect(target, **options) if MODE == "guest" else contextlib.nullcontext():
        with open_in_mode(target, **options) as opened:
            if server:
                opened.path = server.dir  # for the tests that open the folder beside it
            yield opened


@pytest.fixture
def users(db):
    db.update({
        "user:1": {"name": "Alice", "age": 30, "city": "Paris"},
        "user:2": {"name": "Bob", "age": 17, "city": "Rome"},
        "user:3": {"name": "Carol", "age": 45, "city": "Paris"},
        "pet:1": {"name": "Tom", "age": 40},
    })
    return db
