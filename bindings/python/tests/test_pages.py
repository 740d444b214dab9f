"""Pages show each row once, under every plan, and read and send only what they need."""
import collections
import contextlib
import itertools
import random

import pytest

import ashlar
from support import MODE, SCALE

# support.py finds it in tests/server.
from proxy import Proxy

pytestmark = pytest.mark.filterwarnings("error")
INDEXES = {"a": ["a"], "b": ["-b"], "ab": ["a", "b"], "ba": ["-b", "a"], "abc": ["a", "-b", "c"],
           "tags": ["tags", "-b"]}
SORTS = [[], ["a"], ["-a"], ["b"], ["-b"], ["a", "b"], ["-a", "-b"], ["-a", "b"], ["a", "-c"],
         ["-b", "c"], ["b", "-a", "-c"]]
CHOSEN = [f"d:{n:04}" for n in range(0, 2000, 7)]
FILTERS = [
    ({}, lambda key, d: True),
    ({"a": 1}, lambda key, d: d["a"] == 1),
    ({"a": {"$in": [0, 2, 3]}}, lambda key, d: d["a"] != 1),
    ({"a": {"$gt": 0}, "c": {"$lt": 30}}, lambda key, d: d["a"] > 0 and d["c"] < 30),
    ({"b": {"$gte": 2}}, lambda key, d: d["b"] >= 2),
    ({"tags": "x"}, lambda key, d: "x" in d["tags"]),
    ({"tags": {"$in": ["x", "y"]}}, lambda key, d: bool({"x", "y"} & set(d["tags"]))),
    ({"$or": [{"a": 0}, {"b": 1}]}, lambda key, d: d["a"] == 0 or d["b"] == 1),
    ({"$key": {"$in": CHOSEN}, "a": {"$ne": 2}}, lambda key, d: key in CHOSEN and d["a"] != 2),
    ({"$key": {"$nin": CHOSEN, "$gte": "d:0100"}, "a": 1},
     lambda key, d: key not in CHOSEN and key >= "d:0100" and d["a"] == 1),
    ({"$or": [{"$key": "d:0003"}, {"$key": "d:0004"}, {"$key": {"$gt": "d:0290"}}, {"b": 0}]},
     lambda key, d: key in ("d:0003", "d:0004") or key > "d:0290" or d["b"] == 0),
]
PLANS = ["", "scan", "keys", "union", "intersect a b", *(f"index {name}" for name in INDEXES)]


def fill(db, choose, count):
    rows = {f"d:{n:04}": {"a": choose.randrange(4), "b": choose.randrange(5),
                          "c": choose.randrange(60), "tags": choose.choices("xyz", k=n % 4)}
            for n in range(count)}
    db.update({**rows, "e:other": {"a": 1, "b": 1, "c": 1, "tags": ["x"]}})
    for name, fields in INDEXES.items():
        db.create_index(name, "" if name == "b" else "d:", fields)
    return rows


def by_skip(store, size, **query):
    pages = (list(store.find("d:", skip=skip, limit=size, **query))
             for skip in itertools.count(0, size))
    return [row for page in itertools.takewhile(bool, pages) for row in page]


def by_token(store, size, **query):
    rows, after = [], None
    while True:
        rows += (cursor := store.find("d:", limit=size, after=after, **query))
        if (after := cursor.resume_token()) is None:
            return rows


@pytest.mark.parametrize("seed", range(SCALE))
def test_every_plans_pages_are_those_of_a_sort_of_all_rows(db, seed):
    choose, used = random.Random(seed), set()
    rows = fill(db, choose, 300 if seed % 2 == 0 else 1500)
    queries = list(itertools.product(FILTERS, SORTS, PLANS))
    for (where, holds), sort, plan in choose.sample(queries, 1000 if MODE == "exclusive" else 150):
        try:
            db.explain("d:", where, sort=sort, plan=plan, limit=1)
        except ashlar.InvalidArgumentError as error:
            assert "cannot be used" in str(error)
            continue
        used.add(plan)
        fields = choose.choice([None, ["a"]])
        expected = sorted(((key, d) for key, d in rows.items() if holds(key, d)), key=lambda row: [
            -row[1][name[1:]] if name[0] == "-" else row[1][name] for name in sort])
        expected = [(key, {"a": d["a"]} if fields else d) for key, d in expected]
        with db.transaction() if choose.random() < 0.2 else contextlib.nullcontext(db) as store:
            for read in by_skip, by_token:
                found = read(store, len(rows) // choose.choice([3, 7, 15]), where=where, sort=sort,
                             plan=plan, fields=fields)
                assert (found if sort else sorted(found)) == expected, (where, sort, plan, read)
    assert len(used) >= len(INDEXES) + 2


def test_counts_are_those_of_the_rows(db):
    rows = fill(db, random.Random(1), 300)
    for where, holds in FILTERS:
        found = [d for key, d in rows.items() if holds(key, d)]
        assert db.count_where("d:", where) == len(found)
        assert db.count_by("d:", "a", where) == collections.Counter(d["a"] for d in found)
        assert db.count_by("d:", "tags", where) == collections.Counter(
            tag for d in found for tag in set(d["tags"])), where


@pytest.mark.modes("guest", "server")
def test_tokens_of_0_4_0_continue_in_their_own_order(db):
    db.update({f"d:{n}": {"a": n % 3, "b": n % 4} for n in range(10, 30)})
    db.create_index("ab", "d:", ["a", "b"])
    db.create_index("b", "d:", ["b"])
    for where, sort, token, rest in [
        ("", "-b", "020a3adf15fddea8fbadf7b695e22f1fe007696e64657820620a09c0000000000000000104643a"
         "32328351d1fc", "18 14 10 29 25 21 17 13 28 24 20 16 12"),
        ("", "a", "021af899ccfbe0224612ab35702adb919908696e646578206162140980000000000000000109c00"
         "00000000000000104643a3138f37152de", "15 27 16 28 13 25 10 22 19 20 17 29 14 26 11 23"),
        ("a in (0, 1)", "b", "028956a8f632b647c112ab35702adb919908696e6465782061621409bff000000000"
         "0000010980000000000000000104643a32384bd741a9", "21 13 25 18 10 22 15 27 19"),
        ("", "-b", "020a3adf15fddea8fb0000000000000000000af63ffffffffffffffffe04643a3134a733a035",
         "18 22 26 13 17 21 25 29 12 16 20 24 28"),
    ]:
        keys = []
        while token:
            page = db.find("d:", where, sort=sort, after=token, limit=2)
            keys += [key[2:] for key, _ in page]
            token = page.resume_token()
        assert keys == rest.split()


def test_a_token_continues_a_filter_with_other_values(db):
    db.update({f"d:{n}": {"published": n} for n in range(10, 20)})
    for _ in "without", "with an index":
        first = db.find("d:", {"published": {"$lte": 15}}, sort="-published", limit=2)
        assert [key for key, _ in first] == ["d:15", "d:14"]
        later = db.find("d:", {"published": {"$lte": 17}}, sort="-published", limit=2,
                        after=first.resume_token())
        assert [key for key, _ in later] == ["d:13", "d:12"]
        with pytest.raises(ashlar.InvalidArgumentError, match="another query"):
            db.find("d:", {"other": {"$lte": 15}}, sort="-published", after=first.resume_token())
        db.create_index("published", "d:", "published", exist_ok=True)


def test_other_values_continue_after_the_same_place_under_every_index(db):
    rows = fill(db, random.Random(2), 300)
    lists = [[1], [2], [0, 1], [1, 2, 3]]
    for (field, sort, plan), first, second in itertools.product(
            [("a", ["-a"], "index a"), ("a", ["b"], "index ab"), ("a", ["-a", "b"], "index ab"),
             ("tags", ["-b"], "")], lists, lists):
        def where(values):
            return {field: {"$in": ["wxyz"[n] for n in values] if field == "tags" else values}}

        def place(key):
            return [-rows[key][name[1:]] if name[0] == "-" else rows[key][name]
                    for name in sort], key

        page = db.find("d:", where(first), sort=sort, limit=5, plan=plan)
        last = list(page)[-1][0]
        expected = sorted((key for key, _ in db.find("d:", where(second), plan="scan")
                           if place(key) > place(last)), key=place)
        rest = db.find("d:", where(second), sort=sort, after=page.resume_token(), limit=30)
        assert [key for key, _ in rest] == expected[:30], (sort, first, second)


def test_an_unsorted_page_continues_with_a_shorter_list(db):
    db.update({f"d:{n}": {"a": n % 3} for n in range(10, 40)})
    db.create_index("a", "d:", "a")
    page = db.find("d:", {"a": {"$in": [1, 2]}}, limit=5, plan="index a")
    assert [row["a"] for _, row in page] == [1] * 5
    assert len(list(db.find("d:", {"a": {"$in": [2]}}, after=page.resume_token()))) == 10


def test_pages_cross_a_long_gap_between_matches(db):
    ready = [*range(3), *range(7800, 8000)]
    db.update({f"d:{n:04}": {"due": n // 3, "ready": n < 3 or n >= 7800} for n in range(8000)})
    db.create_index("due", "d:", "due")
    db.create_index("ready", "d:", "ready")
    page = db.find("d:", {"ready": True}, sort="due", limit=2, plan="index due")
    keys = [key for key, _ in page]
    while token := page.resume_token():
        page = db.find("d:", {"ready": True}, sort="due", limit=90, after=token)
        keys += [key for key, _ in page]
    assert keys == [f"d:{n:04}" for n in ready]
    explanation = db.explain("d:", {"ready": True}, sort="due", limit=4)
    assert explanation.details["documents_read"] < 4 * len(ready)


@pytest.mark.modes("guest", "server")
def test_a_query_reads_only_the_documents_that_it_needs(db):
    db.update({f"d:{n:04}": {"day": n // 10, "n": n, "tags": ["all", f"t{n % 7}"], "text": "x" * 99}
               for n in range(5000)})
    db.create_index("day", "d:", "day")
    db.create_index("tags", "d:", ["tags", "-n"])

    def read(where, **options):
        return db.explain("d:", where, **options).details["documents_read"]

    assert read({}, sort="-day", skip=4000, limit=20) == 20
    assert read({"tags": "all"}, sort="-n", skip=4000, limit=20) == 20
    assert read({"day": {"$gte": 1}}, skip=4000, limit=20) == 20
    assert read({}, sort=["-day", "-n"], limit=20) <= 31
    assert read({"$key": {"$in": ["d:0001", "d:0002", "d:none"]}}, sort="-n") <= 3
    assert read({"$key": {"$gte": "d:0010", "$lt": "d:0020"}}) == 10


class CountingProxy(Proxy):
    """A round trip is a reply that the client has waited for."""

    round_trips = bytes_back = 0
    _has_asked = False

    def _due_fault(self, size, to_primary):
        self.round_trips += self._has_asked and not to_primary
        self.bytes_back += 0 if to_primary else size
        self._has_asked = to_primary
        return None, size


@pytest.mark.modes("server", "gateway")
@pytest.mark.skipif(MODE == "exclusive", reason="counts the traffic to a URL")
def test_only_results_travel(target):
    with (contextlib.closing(CountingProxy(int(target.name.rsplit(":")[-1]))) as proxy,
          ashlar.connect(f"redis://127.0.0.1:{proxy.port}") as db):
        db.update({f"d:{n:04}": {"n": n, "tags": ["a"]} for n in range(3000)})
        for call in (lambda: db.count("d:") == 3000, lambda: db.find_one("d:", {"n": 7}),
                     lambda: len(list(db.find("d:", {}, sort="-n", limit=20))) == 20,
                     lambda: db.count_where("d:", {"tags": "a"}) == 3000):
            assert call()
            proxy.round_trips = proxy.bytes_back = 0
            assert call()
            assert proxy.round_trips == 1 and proxy.bytes_back < 3000
        assert db.count_by("d:", "tags") == {"a": 3000} and proxy.bytes_back < 3000
