"""Random programs of the whole API give the same results and error classes on every target.

ASHLAR_SEED is the first seed. CONNECT.md lists the differences, which the programs avoid.
"""
import contextlib
import itertools
import os
import random
import re
from collections.abc import Iterator

import pytest

import ashlar
from support import SCALE, TIMEOUT_SECONDS
from targets import MODES, Target

SEED = int(os.environ.get("ASHLAR_SEED", "1"))
STATEMENTS = 150
# More than a page of a server, and many of a guest.
DOCUMENTS = 1300

# `s` is the database or its open transaction. Each $name stands for a choice from WORDS.
READS = [
    "s.get($key, 'absent')", "s[$key]", "$key in s", "s.exists($key)", "s.raw.get($key)",
    "s.get_many([$key, $key, $key])", "s.get_path($key, $field)", "s.get_collection($key)",
    "s.ttl($key) is None", "s.count($prefix)", "len(s)", "s.count_where($prefix, $where)",
    "s.keys($prefix, reverse=$flag, limit=$limit)", "s.values($prefix, limit=$limit)", "$rows",
    "s.raw.items($prefix)", "sorted(key for key, _ in s.find($prefix, $where))",
    "s.find($prefix, $where, sort=$sort, skip=$n, limit=$limit, fields=[$field])",
    "s.find($prefix, $where, sort=$sort, without=[$field])", "pages(s, $where, $sort)",
    "s.distinct($prefix, $field, $where)", "bool(s.explain($prefix, $where))",
    "s.group($prefix, $where, by=$field, sum='n', min='g', max='n')",
]
WRITES = [
    "s.set($key, $value, ttl=$ttl)", "s.raw.set($key, b'\\xff')", "s.delete($key)",
    "s.__delitem__($key)", "s.pop($key)", "s.setdefault($key, $value, ttl=$ttl)",
    "s.increment($key, $amount, ttl=$ttl)", "s.patch($key, $change)",
    "s.patch($key, {'g': $n, 'id': $id}, upsert=True)",
    "s.compare_and_set($key, ashlar.MISSING, $value)", "s.expire($key, $time)", "s.persist($key)",
    "s.compare_and_set(k := $key, s.get(k), $value, ttl=$ttl)",
    "s.update({$key: $value, $key: $value}, ttl=$ttl)", "s.delete_range(k := $key, k + 'z')",
    "batch(s, $key, $key, $value)", "s.update_where($prefix, $where, $change)",
    "s.update_where($prefix, $where, $change, sort=$sort, limit=$n)",
    "s.update_where('d:', 'n = -5 and id = $id', $change, upsert=True, upsert_key='d:$n$n-')",
    "s.delete_where($prefix, $where, sort=$sort, limit=$n)",
]
LOOPS = [
    "loop($rows, lambda key: s.patch(key, $change))", "loop($rows, s.delete)",
    "loop($range, lambda key: s.set(key + '+', $value))", "loop($range, lambda key: $write)",
]
OUTSIDE = [
    "db.create_index('by_n', 'd:', $sort, sparse=$flag)", "db.drop_index('by_n')",
    "db.create_index('by_u', 'u:', 'g', unique=True, exist_ok=True)", "db.rebuild_index('by_n')",
    "sorted((each.name, each.fields, each.state) for each in db.indexes())", "db.commit()",
    "db.flush()", "db.compact()", "db.sync()", "db.verify()", "followed(db, $value)",
    "db.transact(lambda s: [$write, whole($read)])",
    "at_snapshot(db, lambda s: s.set('c', $n), None)",
    "at_snapshot(db, lambda s: $read, lambda: $write)",
]
INSIDE = ["s.savepoint($name)", "s.rollback_to($name)"]
WORDS = {
    "key": ["'d:$n'", "'d:$n$n'", "'d:$n$n$n'", "'u:$n'", "'u:$n'", "'{t}$n'", "'c'", "$odd"],
    "odd": ["''", "'é\\0'", "'k' * 70000", "'c'"],
    "prefix": ["'d:'", "'d:'", "'d:1'", "'u:'", "'{t}'", "''", "'none'"],
    "value": ["$document"] * 4 + ["$n", "None", "'text' * 500", "[$n]", "2 ** 63 - 1", "object()",
                                  "{'n': 'x', 'id': $id}", "{'n': [$n, $n], 'id': $id}"],
    "document": ["{'n': $n, 'g': $n, 'id': $id}"],
    "where": ["'n >= 0'", "'g = $n'", "'n < $n$n'", "'g > $n or n = $n'", "{'g': $n}", "'n >'"],
    "change": ["{'$inc': {'n': 700}}", "{'$set': {'g': $n}}", "{'$unset': {'g': 1}}",
               "{'$push': {'tags': $n}}", "{'tag': $n}"],
    "range": ["s.items($prefix, reverse=$flag, limit=$limit)",
              "s.range($key, $key, reverse=$flag)"],
    "rows": ["$range", "s.find($prefix, $where, sort=$sort, limit=$limit)"],
    # The plan decides the order of ties, so each sort ends with a unique field.
    "id": ["$n$n$n$n$n$n$n$n"],
    "sort": ["['n', 'id']", "['-n', '-id']", "['g', 'id']"], "field": ["'n'", "'g'", "'tags'"],
    "limit": ["None", "None", "0", "$n", "1100"], "ttl": ["None"] * 4 + ["9999", "9999", "-1"],
    "time": ["9999", "-1"], "amount": ["$n", "-$n", "2 ** 62"], "name": ["'a'", "'b'"],
    "flag": ["False", "True"], "n": list("123456789"), "read": READS, "write": WRITES,
}


def whole(result):
    return list(result) if isinstance(result, Iterator) else result


def loop(rows, write):
    seen = []
    for number, row in enumerate(rows):
        seen.append(row)
        if number % 199 == 0:
            write(row[0])
    return seen


def pages(store, where, sort):
    first = store.find("d:", where, sort=sort)
    rows = list(itertools.islice(first, 70))
    return rows, list(store.find("d:", where, sort=sort, after=first.resume_token()))


def batch(store, stored, deleted, value):
    with store.batch() as writes:
        writes.set(stored, value)
        writes.delete(deleted)


def at_snapshot(db, read, write):
    with db.snapshot() as snapshot:
        return write and write(), whole(read(snapshot))


def followed(db, value):
    items, feed = db.items_and_changes("f")
    db["f"] = value
    return list(items), [(each.key, each.value) for each in feed.poll(TIMEOUT_SECONDS).changes]


def expand(text, generator, words=WORDS):
    def choose(word):
        choices = words.get(word[1])
        return expand(generator.choice(choices), generator, words) if choices else word[0]

    return re.sub(r"\$([a-z]+)", choose, text)


def program(generator):
    yield "db.rollback(), db.clear(), [db.drop_index(each.name) for each in db.indexes()]"
    yield "db.update({f'd:{n}': {'n': n, 'g': n % 10, 'id': n} for n in range(DOCUMENTS)})"
    for _ in range(STATEMENTS // 10):
        begin = generator.choice([None, None, None, "db.begin_transaction()",
                                  "(s := db.transaction())",
                                  "(s := db.transaction(isolation='snapshot'))"])
        yield f"(s := db, {begin}) and None"
        for _ in range(10):
            kinds = [READS, READS, WRITES, WRITES, LOOPS, INSIDE if begin else OUTSIDE]
            yield expand(generator.choice(generator.choice(kinds)), generator)
        if begin:
            yield generator.choice(["s.commit()", "s.commit()", "s.rollback()"])
        yield "db.raw.items()"


def outcome(statement, names):
    try:
        return whole(eval(statement, names))
    except (ashlar.Error, KeyError, TypeError, ValueError) as error:
        return type(error)


@pytest.fixture(scope="module")
def databases(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        yield {mode: stack.enter_context(Target(tmp_path_factory.mktemp(mode), mode)).open()
               for mode in MODES}


@pytest.mark.parametrize("seed", range(SEED, SEED + 3 * SCALE))
def test_a_random_program(databases, seed):
    names = {mode: {**globals(), "db": db} for mode, db in databases.items()}
    errors = 0
    for statement in program(random.Random(seed)):
        print(statement)
        expected = outcome(statement, names["exclusive"])
        errors += isinstance(expected, type)
        for mode in MODES[1:]:
            assert outcome(statement, names[mode]) == expected, f"{mode}: {statement}"
    assert 0 < errors < STATEMENTS * 0.6
