"""Fixtures for the tests of the Python binding. PYTHONPATH must lead to the built package."""
import pytest
from hypothesis import HealthCheck, settings

import ashlar
from support import SCALE

settings.register_profile("ashlar", max_examples=100 * SCALE, deadline=None, database=None,
                          suppress_health_check=list(HealthCheck), print_blob=True)
settings.load_profile("ashlar")


def pytest_configure(config):
    config.addinivalue_line("markers", "long: runs only in the long suite")


@pytest.fixture
def db(tmp_path):
    with ashlar.open(tmp_path / "db", durability="process", memory_budget=64 << 20) as database:
        yield database


@pytest.fixture
def users(db):
    db.update({
        "user:1": {"name": "Alice", "age": 30, "city": "Paris"},
        "user:2": {"name": "Bob", "age": 17, "city": "Rome"},
        "user:3": {"name": "Carol", "age": 45, "city": "Paris"},
        "pet:1": {"name": "Tom", "age": 40},
    })
    return db
