"""Random operations on a database and on a dict must give the same results."""
import shutil
import tempfile
from pathlib import Path

import pytest
from hypothesis import settings, strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, precondition, rule

import ashlar
from support import SCALE
from targets import Target

pytestmark = pytest.mark.modes("guest", "server", "gateway")

# The order of code points is that of their UTF-8 bytes.
prefixes = st.text("a\0é😀", max_size=2)
keys = st.text("a\0é😀", min_size=1, max_size=2)
values = (st.none() | st.integers() | st.text(max_size=3) | st.just("large" * 500)
          | st.fixed_dictionaries({"n": st.integers(0, 3)}))
limits = st.none() | st.integers(0, 4)


class Model(RuleBasedStateMachine):
    def __init__(self):
        super().__init__()
        self.folder = tempfile.mkdtemp()
        self.target = Target(Path(self.folder), memory_budget=16 << 20)
        self.model = {}
        self.open()
        self.db.create_index("by_n", "a", "n")

    def open(self):
        self.db = self.target.open()
        self.committed = None  # the model as of begin_transaction()
        self.views = []  # pairs of a reader and what it must return

    def teardown(self):
        self.db.rollback()
        self.target.close()
        shutil.rmtree(self.folder)

    def entries(self, start="", stop=""):
        return [(key, self.model[key]) for key in sorted(self.model)
                if start <= key and (not stop or key < stop)]

    @rule(key=keys, value=values, ttl=st.sampled_from([None, 3600]))
    def set(self, key, value, ttl):
        self.db.set(key, value, ttl=ttl)
        self.model[key] = value
        assert (self.db.ttl(key) is None) == (ttl is None)

    @rule(key=keys)
    def delete(self, key):
        self.db.delete(key)
        self.model.pop(key, None)

    @rule(key=keys)
    def get(self, key):
        assert self.db.get(key, "absent") == self.model.get(key, "absent")
        assert (key in self.db) == (key in self.model)

    @rule(key=keys)
    def pop(self, key):
        assert self.db.pop(key, "absent") == self.model.pop(key, "absent")

    @rule(key=keys, value=values)
    def setdefault(self, key, value):
        assert self.db.setdefault(key, value) == self.model.setdefault(key, value)

    @rule(entries=st.dictionaries(keys, values, max_size=8))
    def update(self, entries):
        self.db.update(entries)
        self.model.update(entries)

    @rule(bounds=st.tuples(keys, keys).map(sorted))
    def delete_range(self, bounds):
        self.db.delete_range(*bounds)
        for key, _ in self.entries(*bounds):
            del self.model[key]

    @rule(start=prefixes, stop=prefixes, reverse=st.booleans(), limit=limits)
    def range(self, start, stop, reverse, limit):
        if reverse and stop and self.entries(stop, start) and start.encode() > stop.encode():
            with pytest.raises(ashlar.InvalidArgumentError, match="lower bound first"):
                self.db.range(start, stop, reverse=True, limit=limit)
            return
        expected = self.entries(start, stop)[::-1 if reverse else 1][:limit]
        assert list(self.db.range(start, stop, reverse=reverse, limit=limit)) == expected

    @rule(prefix=prefixes)
    def keys_with_prefix(self, prefix):
        expected = sorted(key for key in self.model if key.startswith(prefix))
        assert self.db.keys(prefix) == expected and self.db.count(prefix) == len(expected)

    @rule(number=st.integers(0, 3))
    def find(self, number):
        expected = {key: value for key, value in self.entries("a", "b") if value == {"n": number}}
        assert dict(self.db.find("a", {"n": number})) == expected

    @precondition(lambda self: self.committed is None)
    @rule()
    def begin_transaction(self):
        self.db.begin_transaction()
        self.committed = dict(self.model)

    @precondition(lambda self: self.committed is not None)
    @rule(commits=st.booleans())
    def end_transaction(self, commits):
        if commits:
            self.db.commit()
        else:
            self.db.rollback()
            self.model = self.committed
        self.committed = None

    @precondition(lambda self: self.committed is None)
    @rule(is_scan=st.booleans())
    def hold_view(self, is_scan):
        reader = self.db.items().__iter__ if is_scan else self.db.snapshot().items
        self.views.append((reader, self.entries()))

    @precondition(lambda self: self.views)
    @rule()
    def read_view(self):
        reader, expected = self.views.pop(0)
        assert list(reader()) == expected

    @rule(action=st.sampled_from(["flush", "compact"]))
    def maintain(self, action):
        getattr(self.db, action)()

    @rule()
    def reopen(self):
        self.db.rollback()
        self.db.close()
        if self.committed is not None:
            self.model = self.committed
        self.open()

    @invariant()
    def has_the_same_entries(self):
        assert list(self.db.items()) == self.entries()


TestModel = Model.TestCase
TestModel.settings = settings(max_examples=15 * SCALE, stateful_step_count=50)
