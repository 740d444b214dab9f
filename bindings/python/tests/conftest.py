"""Fixtures for the tests of the Python binding. PYTHONPATH must lead to the built package."""
import pytest
from hypothesis import HealthCheck, settings

from support import MODE, SCALE
from targets import Target, new_server

settings.register_profile("ashlar", max_examples=100 * SCALE, deadline=None, database=None,
                          suppress_health_check=list(HealthCheck), print_blob=True)
settings.load_profile("ashlar")


def pytest_configure(config):
    config.addinivalue_line("markers", "long: runs only in the long suite")
    config.addinivalue_line("markers", "modes(NAME...): its modes besides exclusive")


def pytest_collection_modifyitems(items):
    """The other modes change only the fixture `target`, and those that build on it."""
    def runs(item):
        modes = item.get_closest_marker("modes")
        return "target" in item.fixturenames if modes is None else MODE in modes.args

    if MODE != "exclusive":
        items[:] = filter(runs, items)


@pytest.fixture
def start_server(tmp_path):
    started = []

    def start(*flags, port=None):
        started.append(server := new_server(tmp_path / f"server{len(started)}", *flags))
        server.port = port or server.port
        return server.start()

    yield start
    for server in started:
        server.kill()


@pytest.fixture
def target(tmp_path):
    with Target(tmp_path) as prepared:
        yield prepared


@pytest.fixture
def db(target):
    return target.open()


@pytest.fixture
def users(db):
    db.update({
        "user:1": {"name": "Alice", "age": 30, "city": "Paris"},
        "user:2": {"name": "Bob", "age": 17, "city": "Rome"},
        "user:3": {"name": "Carol", "age": 45, "city": "Paris"},
        "pet:1": {"name": "Tom", "age": 40},
    })
    return db
