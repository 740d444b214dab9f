"""Random bodies of transact() give the results, errors and data of a transaction begun by hand.

ASHLAR_SEED is the first seed. For two releases, ASHLAR_SERVER names the other one's server.
"""
import contextlib
import functools
import itertools
import os
import random

import pytest

import ashlar
import test_same_everywhere as programs
from support import SCALE, in_threads
from targets import MODES, Target
from test_same_everywhere import SEED, expand, whole

# Loops write ahead of themselves on purpose.
BODIES = 40
# More than the first page of a range.
DOCUMENTS = 150
ERRORS = ashlar.Error, KeyError, TypeError, ValueError

WORDS = {
    **programs.WORDS,
    "key": ["'d:$n'"] * 6 + ["'d:$n$n'", "'d:1$n$n'", "'u:$n'", "'u:$n'", "'c'", "$odd"],
    "value": programs.WORDS["value"] + ["$excess"],
    "change": programs.WORDS["change"] + ["{'$inc': {'n': 1}}", "{'$inc': {'g': 1}}", "$misfit"],
    "misfit": ["{'$push': {'n': 1}}", "{'$inc': {'tags': 1}}", "{'$no': 1}", "'{'", "$excess"],
    # It has too many entries for an index. Only the other side knows that.
    "excess": ["{'tags': list(range(10_001))}"],
    "limit": ["None", "None", "0", "$n", "$n$n", "140"],
    "write": programs.WRITES + [
        "s.insert($key, $value, ttl=$ttl)", "s.compare_and_set(k := $key, s.get(k), MISSING)",
        "s.patch($key, $change, upsert=True, ttl=$ttl)", "s.set($key, $value)",
        *["s.patch($key, $change)"] * 4],
    "statement": ["$read", "$read", "$write", "$write", "$write", "$known", "$known", "$loop",
                  "$savepoint"],
    "savepoint": ["s.savepoint($name)", "s.rollback_to($name)",
                  "s.savepoint('c'), $write, s.rollback_to('c')"],
    "known": ["s.get(k := $key), s.patch(k, $change)", "s.get_many([$key, $key, $key, $key])",
              "s.set(k := $key, $value, ttl=$ttl), s.patch(k, $change)",
              "s.get(k := $key), s.expire(k, $time), s.patch(k, $change)",
              "s.get(k := $key), s.persist(k)", "s.patch(k := $key, $change), s.get(k)",
              "s.get(key := $key), $write, s.patch(key, $change)"],
    "loop": ["some($rows, $count, lambda key: None)",
             "some($rows, $count, lambda key: s.patch(key, $change))",
             "some($rows, $count, s.delete)", "some($range, $n, lambda key: $write)",
             "some($range, $n, lambda key: [$write, s.patch(key, $change)])",
             "some($rows, $n, lambda key: [s.patch(each, {'$inc': {'seen': 1}}) "
             "for each in (key, 'd:$n', 'd:1$n')])"],
    "count": ["$n", "$n", "$n$n", "None"],
    "intrusion": ["s.patch('d:$n', {'$inc': {'n': 1000}}, upsert=True)"] * 3 + [
        "s.patch('d:$n$n', {'g': $n}, upsert=True)", "s.set('d:$n', $document, ttl=9999)",
        "s.delete('d:$n')", "s.set('d:$n', 'text')", "s.set('d:$n-', $document)"],
}
if "ASHLAR_MIXED_RELEASES" in os.environ:  # they differ on a reverse range from high to low
    WORDS["range"] = [WORDS["range"][0], "s.range(*sorted([$key, $key]), reverse=$flag)"]
WITHIN_LIMITS = {**WORDS, "excess": ["{'tags': [$n]}"]}


class OwnError(Exception):
    pass


def some(rows, count, write):
    return [(row, write(row[0])) for row in itertools.islice(rows, count)]


def evaluate(statement, store):
    return whole(eval(statement, {**vars(programs), "some": some, "MISSING": ashlar.MISSING,
                                  "s": store}))


class Body:
    """Each statement's error is caught, let through, or replaced by the body's own."""

    def __init__(self, generator, words=WORDS, describe=type):
        self.describe = describe
        self.steps = [(expand("$statement", generator, words),
                       generator.choices(["catch", "raise", "replace"], [10, 1, 1])[0])
                      for _ in range(generator.randint(1, 8))]
        self.attempts = 0
        print(*self.steps, "", sep="\n")

    def __call__(self, store):
        self.attempts += 1
        self.results = []
        for statement, handling in self.steps:
            try:
                self.results.append(evaluate(statement, store))
            except ERRORS as error:
                # A body that catches a conflict must not commit either.
                self.results.append(self.describe(error))
                if handling == "raise":
                    raise
                if handling == "replace":
                    raise OwnError from error

    def outcome(self, run):
        """The results of the final attempt, and how it has ended."""
        self.attempts, self.results = 0, []
        try:
            run(self)
        except (*ERRORS, OwnError) as error:
            return self.results, self.describe(error)
        return self.results, None


def by_hand(db, body):
    with db.transaction() as transaction:
        body(transaction)


def fill(db, has_unique=True):
    db.clear()
    db.update({f"d:{n}": {"n": n, "g": n % 10, "id": n} for n in range(DOCUMENTS)})
    db.update({f"u:{n}": {"n": n, "g": n, "id": -n} for n in range(1, 5)}, ttl=9999)
    db.create_index("by_n", "d:", ["n", "id"], exist_ok=True)
    db.create_index("by_tags", "", "tags", sparse=True, exist_ok=True)
    if has_unique:
        db.create_index("by_g", "u:", "g", unique=True, exist_ok=True)
    elif len(db.indexes()) == 3:
        db.drop_index("by_g")


def data_of(db):
    rows = dict(db.raw.items())
    # Asking for every key's TTL would take most of the test's time.
    return rows, [key for key in rows if len(key) <= 3 and db.ttl(key) is not None]


def refill_if_sparse(databases, **options):
    if databases[0].count("d:") < DOCUMENTS // 2:
        for db in databases:
            fill(db, **options)


@pytest.fixture(scope="module")
def targets(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        yield functools.cache(lambda mode, *_: stack.enter_context(Target(
            tmp_path_factory.mktemp(mode), mode)))


@pytest.fixture(scope="module")
def database(targets):
    return functools.cache(lambda *name: targets(*name).open())


@pytest.mark.parametrize("seed", range(SEED, SEED + SCALE))
@pytest.mark.parametrize("mode", MODES)
def test_random_bodies(database, mode, seed):
    """[QUEUE-1]"""
    generator, endings = random.Random(seed), set()
    fill(plain := database("exclusive", "reference"))
    fill(db := database(mode))
    for _ in range(BODIES):
        # A gateway checks an index's limits at the commit.
        body = Body(generator, WITHIN_LIMITS if mode == "gateway" else WORDS)
        options = {"isolation": generator.choice(["serializable"] * 3 + ["snapshot"]),
                   "retries": generator.choice([100, 100, 100, 1, 0])}
        expected = body.outcome(functools.partial(by_hand, plain))
        assert body.outcome(functools.partial(db.transact, **options)) == expected, options
        assert body.attempts <= 2
        assert data_of(db) == data_of(plain)
        endings.add(expected[1])
        refill_if_sparse([plain, db])
    assert None in endings and len(endings) > 1
    assert db.verify() == []


@pytest.mark.parametrize("seed", range(SEED, SEED + SCALE))
@pytest.mark.parametrize("mode", MODES)
def test_random_bodies_are_serialized_after_a_commit_that_comes_between(database, mode, seed):
    """[TXN-9] [TXN-10] With or without a second attempt, the outcome is that of a second one."""
    generator, retried = random.Random(seed), 0
    # Every error comes at its call, so each target's first attempt gets equally far.
    words = {**WITHIN_LIMITS, "statement": WORDS["statement"] + ["s.patch('d:$n', $change)"] * 6}
    fill(plain := database("exclusive", "reference"), has_unique=False)
    fill(db := database(mode), has_unique=False)

    def intrude(store):
        in_threads(lambda: [evaluate(each, store) for each in intrusions])

    def twice_by_hand(body):
        with plain.transaction() as first:
            body(first)
            first.rollback()
        intrude(plain)
        by_hand(plain, body)
        plain.set("done", 1)

    def interrupted(body, transaction):
        body(transaction)
        transaction.set("done", 1)  # one without writes is serialized at its beginning
        if body.attempts == 1:
            intrude(db)

    for _ in range(BODIES):
        body = Body(generator, words)
        print(intrusions := [expand("$intrusion", generator, words) for _ in range(2)])
        expected = body.outcome(twice_by_hand)
        assert body.outcome(lambda it: db.transact(functools.partial(interrupted, it))) == expected
        retried += body.attempts > 1
        assert data_of(db) == data_of(plain)
        refill_if_sparse([plain, db], has_unique=False)
    assert 0 < retried < BODIES


RULES = {
    "some keys": "~d:* +@all",
    "read-only keys": "%R~* ~d:[1-6]* +@all",
    "no deletions": "~* +@all -del -unlink -persist",
    "no SET": "~* +@all -set",
    "no savepoints": "~* +@all -ash.savepoint",
    "no new commands": "~* +@all -ash.patch -ash.mget -delifeq",
}


@pytest.mark.parametrize("seed", range(SEED, SEED + SCALE))
@pytest.mark.parametrize("rules", RULES)
@pytest.mark.parametrize("mode", ["server", "gateway"])
def test_random_bodies_of_a_restricted_user(targets, database, mode, rules, seed):
    """[QUEUE-1] A refused write gives its error at its call, and leaves no partial commit."""
    generator, db, target = random.Random(seed), database(mode), targets(mode)
    assert target.client()("ACL", "SETUSER", "some", "reset", "on", ">pw",
                           *RULES[rules].split()) == "OK"
    bodies = [Body(generator, describe=repr) for _ in range(BODIES // 2)]
    with target.call(ashlar, user="some", password="pw") as restricted:
        fill(db)
        expected = [(body.outcome(functools.partial(by_hand, restricted)), data_of(db))
                    for body in bodies]
        fill(db)
        for body, (outcome, data) in zip(bodies, expected):
            assert body.outcome(restricted.transact) == outcome, body.steps
            assert data_of(db) == data and body.attempts <= 2, body.steps
