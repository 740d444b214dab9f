"""Ranges, queries and indexes, against models in Python."""
import collections
import json
import pathlib
import random
import subprocess
import threading
import time

import pytest

from client import Error, Typed
from differential import SEED, STEPS
from servers import wait_until

CITIES = ["Oslo", "Paris", "Rome", "Århus"]


def assert_error(reply, text):
    assert isinstance(reply, Error) and text in reply, reply


def as_dict(flat):
    return {name.decode(): value for name, value in zip(flat[::2], flat[1::2])}


def pairs(flat):
    return list(zip(flat[::2], flat[1::2]))


def all_pages(client, *command):
    """The elements of all pages together."""
    elements, after = [], []
    while True:
        reply = client(*command, *after)
        assert isinstance(reply, list), reply
        token, page = reply
        elements += page
        if token is None:
            return elements
        assert page and token.isalnum()
        after = ["AFTER", token]


def find_keys(client, prefix, filter_text, *options):
    return [key.decode() for key in
            all_pages(client, "ASH.FIND", prefix, filter_text, "KEYSONLY", *options)]


def create_index(client, name, *options):
    assert client("ASH.INDEX", "CREATE", name, *options) == "OK"


def indexes(client):
    return {entry[1].decode(): as_dict(entry) for entry in client("ASH.INDEX", "LIST")}


def assert_sound(client):
    assert as_dict(client("ASH.VERIFY"))["problems"] == []


def load(client, documents):
    flat = [part for key, value in documents.items() for part in (key, json.dumps(value))]
    for start in range(0, len(flat), 1000):
        assert client("MSET", *flat[start:start + 1000]) == "OK"


def random_user(rng, number):
    return {"id": number, "age": rng.randrange(20), "city": rng.choice(CITIES),
            "tags": rng.sample("abcd", rng.randrange(3))}


def random_filter(rng):
    """In either syntax, and as a predicate."""
    age, city, tag = rng.randrange(20), rng.choice(CITIES), rng.choice("abcd")
    text, as_json, holds = rng.choice([
        ("", {}, lambda user: True),
        (f"age > {age}", {"age": {"$gt": age}}, lambda user: user["age"] > age),
        (f"city = '{city}' and age <= {age}", {"city": city, "age": {"$lte": age}},
         lambda user: user["city"] == city and user["age"] <= age),
        (f"tags contains '{tag}' or age = {age}", {"$or": [{"tags": tag}, {"age": age}]},
         lambda user: tag in user["tags"] or user["age"] == age),
    ])
    return rng.choice([text, json.dumps(as_json)]), holds


@pytest.mark.parametrize("database", [0, 3])
def test_ranges_follow_a_model(client, database):
    rng = random.Random(SEED)

    def random_key():
        return bytes(rng.choices(b"\x00a\xff", k=rng.randrange(5)))

    for other in [0, 2, 3, 4]:
        client("SELECT", other)
        if other != database:
            client("MSET", "", "other", "a", "other", b"\xff\xff\xff", "other")
    client("SELECT", database)
    model = {key: b"v" + key for key in [b"", *(random_key() for _ in range(80))]}
    client.pipeline([["SET", *entry] for entry in model.items()])
    client("HSET", "aa-hash", "f", "v")
    client("RPUSH", b"\xff\xff-list", *range(2000))
    for _ in range(STEPS // 30):
        first, end = random_key(), random_key()
        if rng.random() < 0.5:
            command = ["ASH.RANGE", first, end]
            keys = sorted(key for key in model if first <= key and (not end or key < end))
        else:
            command = ["ASH.PREFIX", first]
            keys = sorted(key for key in model if key.startswith(first))
        if rng.random() < 0.5:
            command.append("rev")
            keys.reverse()
            if command[0] == "ASH.RANGE" and end and any(end <= key < first for key in model):
                assert_error(client(*command), "lower bound first")
                continue
        command += ["LIMIT", rng.choice([1, 3, 100])]
        assert all_pages(client, *command, "KEYSONLY") == keys, command
        assert pairs(all_pages(client, *command)) == [(key, model[key]) for key in keys], command


def test_a_page_without_a_limit_is_bounded(client):
    load(client, {f"small:{number:04}": number for number in range(1500)})
    load(client, {f"large:{number}": "x" * 300000 for number in range(10)})
    for command in ["ASH.PREFIX", "ASH.FIND"]:
        assert len(client(command, "small:")[1]) == 2 * 1000
        assert len(client(command, "large:")[1]) == 2 * 4
    assert len(all_pages(client, "ASH.FIND", "", "")) == 2 * 1510
    assert len(client("ASH.PREFIX", "small:", "LIMIT", 1200)[1]) == 2 * 1200
    assert len(client("ASH.DISTINCT", "small:", "", "$")[1]) == 1000


def check_queries(client, rng, users):
    text, holds = random_filter(rng)
    found = {key: user for key, user in users.items() if holds(user)}
    page = ["LIMIT", rng.choice([3, 20, 500])]
    assert client("ASH.COUNT", "user:", text) == len(found), text
    listed = pairs(all_pages(client, "ASH.FIND", "user:", text, *page))
    assert len(listed) == len(found)
    assert {key.decode(): json.loads(value) for key, value in listed} == found, text

    skip = rng.randrange(4)
    in_order = sorted(found, key=lambda key: (-found[key]["age"], found[key]["id"]))
    sort = ["SORTBY", "age", "DESC", "SORTBY", "id", "ASC"]
    assert find_keys(client, "user:", text, *sort, "SKIP", skip, *page) == in_order[skip:], text

    ages = all_pages(client, "ASH.DISTINCT", "user:", text, "age", *page)
    assert [int(age) for age in ages] == sorted({user["age"] for user in found.values()}), text
    groups = collections.defaultdict(list)
    for user in found.values():
        groups[user["city"]].append(user["age"])
    listed = all_pages(client, "ASH.GROUP", "user:", text, "BY", "city", "COUNT", "SUM", "age",
                       "AS", "years", "MIN", "age", "MAX", "age", "AVG", "age", *page)
    assert [json.loads(group) for group in listed] == [
        {"city": city, "count": len(ages), "years": sum(ages), "min_age": min(ages),
         "max_age": max(ages), "avg_age": pytest.approx(sum(ages) / len(ages))}
        for city, ages in sorted(groups.items())], text


def change_users(client, rng, users):
    text, holds = random_filter(rng)
    keys = sorted((key for key in users if holds(users[key])), key=lambda key: users[key]["id"])
    text = text or "{}"
    if rng.random() < 0.4:
        assert client("ASH.DELETE", "user:", text, "SORTBY", "id", "LIMIT", 2) == len(keys[:2])
        for key in keys[:2]:
            del users[key]
    elif rng.random() < 0.5:
        assert client("ASH.UPDATE", "user:", text, '{"$inc": {"age": 1}}') == len(keys)
        for key in keys:
            users[key]["age"] += 1
    else:
        number = rng.randrange(200)
        users[f"user:{number}"] = random_user(rng, number)
        client("JSON.SET", f"user:{number}", "$", json.dumps(users[f"user:{number}"]))


@pytest.mark.parametrize("in_transaction", [False, True], ids=["alone", "in_transaction"])
@pytest.mark.parametrize("indexed", [False, True], ids=["scanned", "indexed"])
def test_queries_follow_a_model(server, client, indexed, in_transaction):
    rng = random.Random(SEED)
    users = {f"user:{number}": random_user(rng, number) for number in range(150)}
    load(client, {**users, "users": {"age": 5}})
    client("SET", "user:text", "not JSON")
    client("HSET", "user:hash", "age", 5)
    if indexed:
        create_index(client, "age", "PREFIX", "user:", "FIELD", "age")
        create_index(client, "oldest", "PREFIX", "user:", "FIELD", "age", "DESC", "FIELD", "id")
        create_index(client, "city", "PREFIX", "user:", "FIELD", "city", "FIELD", "age")
        create_index(client, "tags", "PREFIX", "user:", "FIELD", "tags")
    for _ in range(STEPS // 300 + 1):
        if in_transaction:
            assert client("ASH.BEGIN") == "OK"
        for _ in range(3):
            change_users(client, rng, users)
            check_queries(client, rng, users)
        if in_transaction:
            assert client("ASH.COMMIT") == "OK"
    assert_sound(client)
    server.kill()
    check_queries(server.start().connect(), rng, users)


def test_counts_by_value_returned_documents_and_tokens_of_rows(client):
    load(client, {"u:1": {"t": ["a", "b", "a"]}, "u:2": {"t": "b"}})
    assert all_pages(client, "ASH.COUNTBY", "u:", "", "t", "LIMIT", 1) == [
        b'{"t[*]":"a","count":1}', b'{"t[*]":"b","count":2}']
    key, token = client("ASH.FIND", "u:", "", "KEYSONLY", "TOKENS")[1][:2]
    assert [key, client("ASH.FIND", "u:", "", "KEYSONLY", "AFTER", token)[1]] == [b"u:1", [b"u:2"]]
    claim = ["ASH.UPDATE", "u:", 't = "a"', '{"t": 1}', "RETURNING"]
    assert "LIMIT 1" in str(client(*claim))
    assert [client(*claim, "LIMIT", 1) for _ in range(2)] == [[b"u:1", b'{"t":1}'], None]


def test_projections_and_plans(server, client):
    load(client, {f"u:{n}": {"a": n, "b": {"c": 1, "d": 2}} for n in range(300)})
    create_index(client, "by_a", "PREFIX", "u:", "FIELD", "a")
    assert client("ASH.FIND", "u:", "a = 7", "FIELD", "a", "FIELD", "b.d") == [
        None, [b"u:7", b'{"a":7,"b":{"d":2}}']]
    assert client("ASH.FIND", "u:", "a = 7", "WITHOUT", "b")[1] == [b"u:7", b'{"a":7}']
    assert client("ASH.COUNT", "u:") == 300
    assert client("ASH.COUNT", "u:", "a < 9", "SKIP", 5, "LIMIT", 9) == 4
    assert all_pages(client, "ASH.GROUP", "u:", "", "LIMIT", 1) == [b'{"count":300}']
    assert b"by_a" in client("ASH.EXPLAIN", "u:", "a = 7")
    for forced, plan in [([], "index by_a"), (["PLAN", "scan"], "scan")]:
        assert json.loads(client("ASH.EXPLAIN", "u:", "a = 7", "JSON", *forced))["plan"] == plan
    resp3 = server.connect(3)
    assert resp3("ASH.FIND", "u:", "a = 7", "KEYSONLY") == [None, [b"u:7"]]
    assert resp3("ASH.VERIFY")[0] == resp3("ASH.INDEX", "LIST")[0][0] == "%"
    assert isinstance(resp3("ASH.EXPLAIN", "u:"), Typed)


def test_a_token_keeps_its_place_across_writes(client):
    load(client, {f"u:{n}": {"a": n} for n in range(6)})
    for command in [["ASH.PREFIX", "u:", "KEYSONLY"],
                    ["ASH.FIND", "u:", "", "SORTBY", "a", "KEYSONLY"],
                    ["ASH.DISTINCT", "u:", "", "a"], ["ASH.GROUP", "u:", "", "BY", "a"]]:
        whole = client(*command)[1]
        token = client(*command, "LIMIT", 2)[0]
        client("ASH.BEGIN")
        client("DEL", "u:0", "u:1")
        assert client(*command, "AFTER", token) == [None, whole[2:]]
        client("ASH.ROLLBACK")


def test_errors_state_the_usage(client):
    for command in [["ASH.RANGE", "a"], ["ASH.RANGE", "a", "b", "LIMIT", 0, 10], ["ASH.PREFIX"],
                    ["ASH.PREFIX", "a", "SORTBY", "x"], ["ASH.FIND"], ["ASH.FIND", "", "", "LIMIT"],
                    ["ASH.COUNT", "", "", "SKIP", -1], ["ASH.GROUP", "", "", "SUM"],
                    ["ASH.DISTINCT", "", ""], ["ASH.UPDATE", "", "{}"], ["ASH.DELETE", ""],
                    ["ASH.EXPLAIN", "", "", "REV"], ["ASH.INDEX", "CREATE", "i"],
                    ["ASH.INDEX", "DROP"], ["ASH.INDEX", "REBUILD", "i", "UNIQUE"]]:
        assert_error(client(*command), "; usage: " + command[0])
    client("SET", "k", "1")
    forward = client("ASH.PREFIX", "", "LIMIT", 1)[0]
    for token in [forward, "r0", "rzz"]:
        assert_error(client("ASH.PREFIX", "", "REV", "AFTER", token), "token")
    assert_error(client("ASH.FIND", "", "", "AFTER", forward), "token")
    assert_error(client("ASH.FIND", "", "age > and"), "column 7")
    assert_error(client("ASH.UPDATE", "", "{}", "{"), "ERR ")
    assert_error(client("ASH.INDEX", "DROP", "none"), "no index")
    client("SELECT", 1)
    assert_error(client("ASH.DELETE", "", "{}"), "database 0")
    assert_error(client("ASH.INDEX", "CREATE", "i", "FIELD", "a"), "database 0")


def test_queries_join_multi_scripts_and_transactions(server, client):
    load(client, {"u:1": {"a": 1}})
    assert client.pipeline([
        ["MULTI"], ["JSON.SET", "u:2", "$", '{"a":"x"}'], ["ASH.UPDATE", "u:", "{}", '{"b":2}'],
        ["ASH.PREFIX", "u:"], ["EXEC"],
    ])[-1] == ["OK", 2, [None, [b"u:1", b'{"a":1,"b":2}', b"u:2", b'{"a":"x","b":2}']]]
    assert_error(client("ASH.UPDATE", "u:", "{}", '{"$inc":{"a":1}}'), "u:2")
    script = "redis.call('ASH.DELETE', 'u:', 'a = 1'); return redis.call('ASH.COUNT', 'u:')"
    assert client("EVAL", script, 0) == 1

    client("ASH.BEGIN")
    assert client("ASH.COUNT", "u:", "a = 5") == 0
    client("SET", "u:3", '{"a":5}')
    assert server.connect()("SET", "u:4", '{"a":5}') == "OK"
    assert_error(client("ASH.COMMIT"), "TXCONFLICT")

    for command in [["ASH.INDEX", "CREATE", "i", "FIELD", "a"], ["ASH.VERIFY"], ["ASH.COMPACT"]]:
        assert isinstance(client.pipeline([["MULTI"], command, ["DISCARD"]])[1], Error)
        assert isinstance(client.pipeline([["ASH.BEGIN"], command, ["ASH.ROLLBACK"]])[1], Error)
        assert isinstance(client("EVAL", "return redis.call(unpack(ARGV))", 0, *command), Error)
        assert not isinstance(client.pipeline([["SET", "k", "v"], command, ["DEL", "k"]])[1], Error)


def test_an_upsert_replies_with_the_inserted_key(client):
    create_index(client, "by_mail", "FIELD", "e-mail", "UNIQUE")
    upsert = ["ASH.UPDATE", "u:", 'e-mail = "a@b.org"',
              '{"$push": {"log": {"$each": [1, 2.50], "$slice": -3}}}', "UPSERT"]
    count, key = client(*upsert)
    assert count == 1 and key.startswith(b"u:")
    assert client(*upsert) == [1, None]
    assert client("GET", key) == b'{"e-mail":"a@b.org","log":[2.50,1,2.50]}'
    assert client("ASH.UPDATE", "u:", "n = 4", '{"$mul": {"n": 2}}', "UPSERT", "KEY", "u:4") == [
        1, b"u:4"]
    assert find_keys(client, "u:", "n % 8 = 0 or e-mail like '%.com'") == ["u:4"]
    client("HSET", "u:hash", "a", "b")
    assert_error(client("ASH.UPDATE", "u:", "false", "{}", "UPSERT", "KEY", "u:hash"), "DUPLICATE")
    assert client("TYPE", "u:hash") == "hash"
    assert_sound(client)


def test_pages_follow_a_collation(client):
    load(client, {f"u:{name}": {"name": name} for name in ["Zoe", "adam", "Émile", "Eva"]})
    assert find_keys(client, "u:", "", "SORTBY", "name", "COLLATION", "en", "LIMIT", 1) == [
        "u:adam", "u:Émile", "u:Eva", "u:Zoe"]
    assert_error(client("ASH.FIND", "u:", "", "COLLATION", "?"), "collation")


def test_changes_abort_a_watch_and_keep_the_expiry(server, client):
    for change in [["ASH.UPDATE", "u:", "{}", '{"b":1}'], ["ASH.DELETE", "u:", "{}"]]:
        client("SET", "u:1", '{"a":1.50}', "EX", 1000)
        client("WATCH", "u:1")
        assert server.connect()(*change) == 1
        assert client.pipeline([["MULTI"], ["PING"], ["EXEC"]])[-1] == Typed("*", None)
        if change[0] == "ASH.UPDATE":
            assert client("GET", "u:1") == b'{"a":1.50,"b":1}' and client("TTL", "u:1") > 0


def test_changes_beyond_one_commit_are_refused(start_server):
    client = start_server("--memory", "64M").connect()
    for start in range(0, 200, 20):
        load(client, {f"{n:03}" + "k" * 50000: {"a": 1} for n in range(start, start + 20)})
    assert_error(client("ASH.UPDATE", "", "{}", '{"a":2}'), "commit")
    assert_error(client("ASH.DELETE", "", "{}"), "commit")
    assert client("ASH.COUNT", "", "a = 1") == 200
    assert client("ASH.DELETE", "", "{}", "LIMIT", 100) == 100
    # Values of 1 MiB are stored outside the commit.
    load(client, {f"small:{number}": {} for number in range(200)})
    assert_error(client("ASH.UPDATE", "small:", "{}", json.dumps({"a": "x" * 2**20})), "memory")
    assert client("ASH.COUNT", "small:", "a exists") == 0


def test_an_index_follows_every_kind_of_write(client):
    create_index(client, "by_a", "PREFIX", "u:", "FIELD", "a")

    def step(command, *expected):
        assert not isinstance(client(*command), Error)
        assert sorted(find_keys(client, "u:", "a = 1", "PLAN", "index by_a")) == list(expected)
        assert_sound(client)

    step(["SET", "u:1", '{"a":1}'], "u:1")
    step(["JSON.SET", "u:2", "$", '{"a":0}'], "u:1")
    step(["JSON.NUMINCRBY", "u:2", "a", 1], "u:1", "u:2")
    step(["RENAME", "u:1", "u:3"], "u:2", "u:3")
    step(["RENAME", "u:3", "elsewhere"], "u:2")
    step(["COPY", "elsewhere", "u:4"], "u:2", "u:4")
    step(["DEL", "u:2"], "u:4")
    step(["HSET", "hash", "a", 1], "u:4")
    step(["RENAME", "hash", "u:4"])
    step(["SET", "u:4", '{"a":1}'], "u:4")
    step(["APPEND", "u:4", "x"])
    step(["SET", "u:5", '{"a":1}', "EX", 1000], "u:5")
    client("PEXPIRE", "u:5", 20)
    wait_until(lambda: client("EXISTS", "u:5") == 0)
    step(["SET", "u:6", '{"a":1}'], "u:6")
    step(["MOVE", "u:6", 1])
    step(["SET", "u:7", '{"a":1}'], "u:7")
    step(["FLUSHDB"])
    step(["SET", "u:8", '{"a":1}'], "u:8")
    step(["ASH.COMPACT"], "u:8")
    step(["ASH.INDEX", "REBUILD", "by_a"], "u:8")
    step(["FLUSHALL"])


def test_index_options(client):
    load(client, {"u:1": {"mail": "a", "on": True}, "u:2": {"mail": "A", "on": True}, "u:3": {}})
    options = ["PREFIX", "u:", "FIELD", "mail", "DESC", "UNIQUE", "SPARSE", "WHERE", "on = true",
               "COLLATION", "en-u-ks-level1"]
    assert_error(client("ASH.INDEX", "CREATE", "mail", *options), "DUPLICATE")
    assert indexes(client)["mail"]["state"] == b"failed"
    assert_error(client("ASH.INDEX", "CREATE", "mail", *options), "already")
    client("JSON.TOGGLE", "u:2", "on")
    assert client("ASH.INDEX", "REBUILD", "mail") == "OK"
    assert {"state": b"ready", "prefix": b"u:", "fields": [[b"mail", b"desc"]], "unique": 1,
            "sparse": 1, "where": b"on = true", "collation": b"en-u-ks-level1",
            }.items() <= indexes(client)["mail"].items()
    before, refused, after = client.pipeline(
        [["SET", "x", 1], ["JSON.TOGGLE", "u:2", "on"], ["SET", "y", 1]])
    assert_error(refused, "DUPLICATE")
    assert before == after == "OK"
    assert_error(client("ASH.UPDATE", "u:", "{}", '{"on":true}'), "DUPLICATE")
    assert client("ASH.COUNT", "u:", "on = true") == 1
    assert client("ASH.INDEX", "DROP", "mail") == "OK"
    assert client("ASH.UPDATE", "u:", "{}", '{"on":true}') == 3
    create_index(client, "later", "FIELD", "on", "NOWAIT")
    wait_until(lambda: indexes(client)["later"]["state"] == b"ready")
    create_index(client, "collated", "PREFIX", "u:", "FIELD", "mail", "COLLATION", "en")
    values = all_pages(client, "ASH.DISTINCT", "u:", "", "mail", "LIMIT", 1)
    assert values == [b"null", b'"A"', b'"a"']


def test_an_index_is_built_under_write_load(server, client):
    count = 5 * STEPS
    model = {f"u:{number}": {"a": number % 50} for number in range(count)}
    load(client, model)
    is_built, failures = threading.Event(), []

    def write(writer, rng):
        while not is_built.is_set():
            keys = [f"u:{rng.randrange(count)}" for _ in range(20)]
            for key in keys:
                model[key]["a"] += 1
            replies = writer.pipeline([["JSON.NUMINCRBY", key, "a", 1] for key in keys])
            failures.extend(reply for reply in replies if isinstance(reply, Error))

    thread = threading.Thread(target=write, args=(server.connect(), random.Random(SEED)))
    thread.start()
    try:
        create_index(client, "by_a", "PREFIX", "u:", "FIELD", "a")
        assert client("ASH.INDEX", "REBUILD", "by_a") == "OK"
        assert client("ASH.COMPACT") == "OK"
        assert_sound(client)
    finally:
        is_built.set()
        thread.join()
    assert not failures
    assert sorted(find_keys(client, "u:", "a < 10", "PLAN", "index by_a")) == sorted(
        key for key, value in model.items() if value["a"] < 10)
    assert_sound(client)


def test_stopping_ends_waits_and_the_build_resumes(server, client):
    load(client, {f"u:{n}": {"a": list(range(n, n + 100))} for n in range(1500)})
    server.connect().send("ASH.INDEX", "CREATE", "by_a", "FIELD", "a")
    wait_until(lambda: indexes(client))
    server.connect().send("ASH.COMPACT")
    server.connect().send("ASH.VERIFY")
    time.sleep(0.02)
    assert server.stop() == 0
    client = server.start().connect()
    wait_until(lambda: indexes(client)["by_a"]["state"] == b"ready", 120)
    assert client("ASH.COUNT", "u:", "a = 1000", "PLAN", "index by_a") == 100


def test_the_demo_of_the_quickstart(server, client):
    load(client, {"pkg:bash": {"version": "5.2"}, "pkg:sqlite3": {"installed_size": 2000000}})
    demo = [pathlib.Path(__file__).parents[2] / "examples/server_demo", server.command()[0]]
    locked = subprocess.run([*demo, server.dir], capture_output=True, text=True)
    assert locked.returncode == 1 and "did not start" in locked.stderr
    server.stop()
    output = subprocess.check_output([*demo, server.dir, "NAME"], text=True)
    for text in [r'"[\"5.2\"]"', '"pkg:sqlite3"', r'"{\"installed_size\":2000000}"', "--dir NAME"]:
        assert text in output
    assert server.start().connect()("ASH.COUNT", "pkg:") == 2
