"""Commands that span shards, compared with a standalone server that has the same data."""
import concurrent.futures
import json
import os
import random

import pytest

from client import Error
from cluster import Cluster, text_of
from servers import Ashlar, wait_until

SEED = int(os.environ.get("ASHLAR_SEED", "1"))
NAMES = ["adam", "Zoe", "Émile", "eve", "Åsa", "file10", "file2", "", None, 7]
FILTERS = ["", "age > 30", 'city = "Rome"', 'city in ("Rome", "Oslo") and age < 60', "false",
           'tags contains "a"', 'age < 10 or city = "Oslo"', '{"tags": {"$all": ["a", "b"]}}']
SORTS = [(), ("SORTBY", "age"), ("SORTBY", "age", "DESC"), ("SORTBY", "tags", "DESC"),
         ("SORTBY", "city", "SORTBY", "score", "DESC"), ("SORTBY", "name", "COLLATION", "sv")]
INDEXES = {"by_age": ("FIELD", "age"), "by_city": ("FIELD", "city", "FIELD", "age", "DESC"),
           "by_tags": ("FIELD", "tags")}


def random_document(rng):
    # Sums of quarters are exact in any order.
    document = {"age": rng.randrange(80), "city": rng.choice(["Rome", "Oslo", "Lima"]),
                "name": rng.choice(NAMES), "score": rng.randrange(-200, 200) / 4 + 0.125,
                "tags": rng.sample("abcd", rng.randrange(4))}
    return json.dumps({name: value for name, value in document.items() if rng.random() < 0.9})


def fields_of(flat):
    return {name.decode(): value for name, value in zip(flat[::2], flat[1::2])}


class Twins:
    """A cluster and a standalone server that get the same writes."""

    def __init__(self, cluster, single):
        self.cluster = cluster
        self.single = single.connect()
        self.client = cluster.client()
        self.rng = random.Random(SEED)

    def wide(self, *command):
        """Runs it on a random node."""
        self.client.port = self.rng.choice(self.cluster.running()).port
        return self.client(*command)

    def same(self, *command):
        reply = self.wide(*command)
        assert reply == self.single(*command), command
        return reply

    def load(self, pairs):
        for key, value in pairs:
            assert self.client("SET", key, value) == self.single("SET", key, value) == "OK"

    def same_pages(self, *command):
        """Including the tokens."""
        page = self.same(*command)
        while not isinstance(page, Error) and page[0] is not None:
            page = self.same(*command, "AFTER", page[0])

    def indexes(self):
        return {index["name"].decode(): index
                for index in map(fields_of, self.wide("ASH.INDEX", "LIST"))}

    def on_shard(self, shard, *command):
        for node in self.cluster.running():
            client = node.connect()
            client("ASH.SHARD", shard)
            if not isinstance(reply := client(*command), Error):
                return reply
        return None

    def on_each_node(self, ask):
        """The results of ask(client) for all nodes, while no leader has changed."""
        def attempt():
            self.cluster.settle()
            clients = [node.connect() for node in self.cluster.running()]
            before = [client("CLUSTER", "SLOTS") for client in clients]
            results = [ask(client) for client in clients]
            after = [client("CLUSTER", "SLOTS") for client in clients]
            return all(slots == before[0] for slots in before + after) and results
        return wait_until(attempt, 120)


@pytest.fixture(scope="module")
def twins(tmp_path_factory):
    folder = tmp_path_factory.mktemp("twins")
    flags = ("--client-memory", "16M")
    single = Ashlar(folder / "single", *flags).start()
    cluster = Cluster(folder / "cluster", *flags, shards=4)
    try:
        made = Twins(cluster.start(), single)
        made.load((f"user:{number}", random_document(made.rng)) for number in range(200))
        made.load([("user:text", "not JSON"), ("", "{}"), (b"\xff\xff\x01", "{}")])
        made.same("HSET", "user:hash", "age", 40)
        yield made
    finally:
        single.stop()
        cluster.stop()


def all_rows(call, *command):
    token, rows = call(*command)
    while token is not None:
        token, more = call(*command, "AFTER", token)
        rows += more
    return rows


def random_find(rng):
    projection = rng.choice([(), ("KEYSONLY",), ("FIELD", "age", "FIELD", "name"),
                             ("WITHOUT", "tags")])
    return ("ASH.FIND", "user:", rng.choice(FILTERS), *rng.choice(SORTS), *projection,
            "SKIP", rng.choice([0, 0, 3, 120]), "LIMIT", rng.choice([23, 70, 500]))


def compare_queries(twins, rounds):
    rng = twins.rng
    for _ in range(rounds):
        where = rng.choice(FILTERS)
        twins.same_pages(*random_find(rng), "PLAN", "scan")
        twins.same_pages("ASH.RANGE", f"user:{rng.randrange(8)}", rng.choice(["", "user:7"]),
                         *rng.choice([(), ("REV",), ("KEYSONLY",)]), "LIMIT", 37)
        twins.same("ASH.COUNT", "user:", where, "SKIP", rng.choice([0, 50]),
                   *rng.choice([(), ("LIMIT", 30)]))
        twins.same_pages("ASH.DISTINCT", "user:", where, rng.choice(["name", "tags", "age"]),
                         "LIMIT", 30)
        by = rng.choice([(), ("BY", "city"), ("BY", "age"), ("BY", "city", "BY", "tags")])
        twins.same_pages("ASH.GROUP", "user:", where, *by, "COUNT", "AVG", "age", "SUM", "score",
                         "MIN", "name", "MAX", "tags", "AS", "last", "LIMIT", 40)


def test_times_in_unlike_forms_merge_as_instants(twins):
    offsets = [0, 5, -9, 2, -3]
    times = [f"2026-05-04T{12 + offsets[n % 5]:02}:{n:02}:00{offsets[n % 5]:+03}:00"
             for n in range(30)]
    keys = [b"event:%d" % n for n in range(30)]
    for index in (), ("UNIQUE",):
        twins.same("ASH.INDEX", "CREATE", "at", "PREFIX", "event:", "FIELD", "at", *index)
        twins.load((key, json.dumps({"at": at})) for key, at in zip(keys, times))
        for plan in "scan", "index at":
            find = "ASH.FIND", "event:", "", "SORTBY", "at", "KEYSONLY", "PLAN", plan
            assert twins.same(*find)[1] == keys
            twins.same_pages(*find, "LIMIT", 7)
            assert twins.same("ASH.COUNT", "event:", 'at < "2026-05-04T12:10Z"', "PLAN", plan) == 10
        if index:
            for number in range(4):
                taken = twins.client("SET", f"event:x{number}", '{"at": "2026-05-04 12:01Z"}')
                assert "unique index 'at'" in taken
        twins.same("ASH.INDEX", "DROP", "at")
    assert [*map(json.loads, twins.same("ASH.DISTINCT", "event:", "", "at")[1])] == times
    twins.same_pages("ASH.DISTINCT", "event:", "", "at", "LIMIT", 7)
    latest = twins.same("ASH.GROUP", "event:", "", "MAX", "at", "AS", "at")[1]
    assert json.loads(latest[0]) == {"at": times[-1]}
    twins.same("ASH.DELETE", "event:", "{}")


def test_queries_equal_those_of_one_server(twins):
    compare_queries(twins, 12)
    for command in [("ASH.RANGE", "", ""), ("ASH.PREFIX", "", "REV"), ("ASH.PREFIX", "none"),
                    ("ASH.FIND", ""), ("ASH.GROUP", "user:"), ("ASH.GROUP", "none", "", "LIMIT", 1),
                    ("ASH.FIND", "user:", "", "SKIP", 2**63 - 1, "LIMIT", 2**63 - 1)]:
        twins.same_pages(*command)


def test_signs_and_keys_sort_across_shards(twins):
    query = ("ASH.FIND", "user:", "", "KEYSONLY", "LIMIT", 23)
    keys = sorted(all_rows(twins.single, *query))
    assert all_rows(twins.wide, *query, "SORTBY", "-$key") == keys[::-1]
    assert all_rows(twins.wide, *query, "SORTBY", "$key", "SORTBY", "age") == keys
    assert (all_rows(twins.wide, *query, "SORTBY", "-age", "SORTBY", "-$key")
            == all_rows(twins.single, *query, "SORTBY", "age", "DESC", "SORTBY", "$key", "DESC"))


def test_an_explanation_sums_the_fields_of_all_shards(twins):
    query = ("ASH.EXPLAIN", "user:", "agee = 1", "SORTBY", "-age", "PLAN", "scan", "JSON")
    wide, single = (json.loads(call(*query)) for call in (twins.wide, twins.single))
    assert wide["fields"] == single["fields"] and wide["fields"]["age"]["documents"] > 100
    assert wide["documents_examined"] == single["documents_examined"] >= 200
    assert wide["root"] == wide["shards"][0]["root"]


def test_errors_equal_those_of_one_server(twins):
    for command in [("ASH.RANGE", "a"), ("ASH.PREFIX", "a", "AFTER", "x"), ("ASH.FIND",),
                    ("ASH.FIND", "user:", "age >"), ("ASH.FIND", "user:", "", "AFTER", "00"),
                    ("ASH.FIND", "user:", "", "SORTBY", "a", "COLLATION", "!"),
                    ("ASH.COUNT", "user:", "", "PLAN", "index none"), ("ASH.DISTINCT", "user:"),
                    ("ASH.GROUP", "user:", "", "BY", "a", "BY", "a"), ("ASH.DELETE", "user:"),
                    ("ASH.UPDATE", "user:", "{}", "{"), ("ASH.DELETE", "user:", "(", "LIMIT", 1),
                    ("ASH.UPDATE", "user:", "{}", "{}", "UPSERT", "KEY", "other"),
                    ("ASH.INDEX", "CREATE", "bad"), ("ASH.INDEX", "CREATE", "", "FIELD", "a"),
                    ("ASH.INDEX", "CREATE", "bad", "FIELD", "a", "WHERE", "("),
                    ("ASH.INDEX", "CREATE", "bad", "FIELD", "a", "COLLATION", "!"),
                    ("ASH.INDEX", "DROP", "none"), ("ASH.INDEX", "REBUILD", "none"),
                    ("SCAN", "x"), ("FLUSHALL", "NOW")]:
        assert isinstance(twins.same(*command), Error), command
    assert "bad" not in twins.indexes()
    assert "only the cluster's nodes" in twins.wide("ASH.PART", "READY")


def test_large_values_come_in_pages_and_within_the_allowance(twins):
    twins.load((f"big:{number}", json.dumps({"n": -number, "pad": "x" * 300_000}))
               for number in range(16))
    twins.same_pages("ASH.PREFIX", "big:")
    twins.same_pages("ASH.FIND", "big:", "", "SORTBY", "n", "SKIP", 9)
    assert "memory" in twins.wide("ASH.PREFIX", "big:", "LIMIT", 16)
    assert twins.same("ASH.DELETE", "big:", "{}") == 16


def test_updates_and_deletions_equal_those_of_one_server(twins):
    twins.load((f"job:{number}", random_document(twins.rng)) for number in range(40))
    for command in [("ASH.UPDATE", "job:", "age > 20", '{"$inc": {"n": 1}}'),
                    ("ASH.UPDATE", "job:", "{}", '{"top": 1}', "SORTBY", "age", "DESC", "LIMIT", 5),
                    ("ASH.UPDATE", "job:", "age > 20", '{"old": 1}', "UPSERT"),
                    ("ASH.UPDATE", "job:", '_id = "new"', '{"$inc": {"n": 1}}', "UPSERT"),
                    ("ASH.UPDATE", "job:", '_id = "new"', '{"$inc": {"n": 1}}', "UPSERT"),
                    ("ASH.UPDATE", "job:", "x = 1", "{}", "UPSERT", "KEY", "job:x", "LIMIT", 1),
                    ("ASH.UPDATE", "job:", "x = 2", "{}", "UPSERT", "KEY", "job:x"),
                    ("ASH.UPDATE", "job:{t}", "_id = 5", "{}", "UPSERT"),
                    ("ASH.DELETE", "job:", "age < 50", "SORTBY", "score", "SKIP", 2, "LIMIT", 7),
                    ("ASH.DELETE", "job:", "{}", "SKIP", 30), ("ASH.DELETE", "job:{t}", "{}"),
                    ("ASH.DELETE", "job:", 'city = "Rome"')]:
        twins.same(*command)
        for key in twins.same("ASH.PREFIX", "job:")[1][-6::2]:
            twins.same("GET", key)
    twins.same("ASH.DELETE", "job:", "{}")


def test_a_change_that_fails_on_one_shard_says_that_others_made_it(twins):
    for number in range(20):
        twins.client("SET", f"mixed:{number}", '{"n": "text"}' if number == 0 else '{"n": 1}')
    reply = twins.wide("ASH.UPDATE", "mixed:", "{}", '{"$inc": {"n": 1}}')
    changed = twins.wide("ASH.COUNT", "mixed:", "n = 2")
    assert "mixed:0" in reply and reply.startswith("UNCERTAIN" if changed else "ERR")
    assert twins.wide("ASH.DELETE", "mixed:", "{}") == 20


def test_concurrent_upserts_insert_one_document(twins):
    def upsert(node):
        client = twins.cluster.client()
        client.port = node.port
        return [client("ASH.UPDATE", "hits:", f"page = {page}", '{"$inc": {"n": 1}}', "UPSERT")
                for page in range(8)]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(upsert, twins.cluster.running()))
    found = twins.wide("ASH.FIND", "hits:", "", "SORTBY", "page")[1][1::2]
    assert list(map(json.loads, found)) == [{"page": page, "n": 3} for page in range(8)]
    assert twins.wide("ASH.DELETE", "hits:", "{}") == 8


def test_upserts_with_one_filter_share_a_slot_so_that_no_split_parts_them(twins):
    slots = set()
    for _ in range(5):
        _, key = twins.wide("ASH.UPDATE", "hits:", "page = 1", '{"$inc": {"n": 1}}', "UPSERT")
        slots.add(twins.wide("CLUSTER", "KEYSLOT", key))
        assert twins.wide("ASH.DELETE", "hits:", "{}") == 1
    assert len(slots) == 1


def scan_all(client, *options):
    cursor, keys = client("SCAN", 0, *options)
    while cursor != b"0":
        cursor, more = client("SCAN", cursor, *options)
        keys += more
    return keys


def check_keys_of_nodes(twins):
    def ask(client):
        slot = client("CLUSTER", "KEYSLOT", "user:1")
        return {"keys": client("KEYS", "*"), "size": client("DBSIZE"), "any": client("RANDOMKEY"),
                "scanned": scan_all(client, "COUNT", 17), "info": client.info(),
                "hashes": scan_all(client, "TYPE", "hash", "COUNT", 1000),
                "in_slot": client("CLUSTER", "GETKEYSINSLOT", slot, 100),
                "slot_size": client("CLUSTER", "COUNTKEYSINSLOT", slot)}
    nodes = twins.on_each_node(ask)
    assert sorted(key for node in nodes for key in node["keys"]) == twins.single("KEYS", "*")
    for node in nodes:
        keys = node["keys"]
        assert node["size"] == len(keys) and sorted(set(node["scanned"])) == keys
        assert node["any"] in (keys or [None])
        assert node["hashes"] == [key for key in keys if key == b"user:hash"]
        assert (b"user:1" in node["in_slot"]) == (b"user:1" in keys)
        assert node["slot_size"] == len(node["in_slot"])
        assert node["info"].get("db0", "keys=0,").startswith(f"keys={len(keys)},")
    return nodes


def test_commands_on_all_keys_cover_the_slots_that_a_node_leads(twins):
    check_keys_of_nodes(twins)
    assert twins.wide("CLUSTER", "COUNTKEYSINSLOT", 16384) == "ERR Invalid slot"
    drained = twins.cluster.nodes[0]
    wait_until(lambda: twins.wide("ASH.CLUSTER", "DRAIN", drained.cluster_address) == "OK", 120)
    idle = check_keys_of_nodes(twins)[0]
    assert idle["keys"] == [] and int(idle["info"]["ashlar_memory_budget_bytes"]) >= 64 << 20
    client = drained.connect()
    assert client("ASH.COMPACT") == "OK"
    report = fields_of(client("ASH.VERIFY"))
    assert report["problems"] == [] and report["entries"] >= twins.single("DBSIZE")
    assert twins.wide("ASH.CLUSTER", "RESUME", drained.cluster_address) == "OK"
    twins.cluster.settle()


def compare_indexed_queries(twins):
    for where, sort, index in [("age > 30", (), "by_age"), ("", SORTS[2], "by_age"),
                               (FILTERS[3], SORTS[1], "by_city"), (FILTERS[3], SORTS[2], "by_city"),
                               (FILTERS[2], SORTS[5], "by_city"), (FILTERS[5], (), "by_tags")]:
        twins.same_pages("ASH.FIND", "user:", where, *sort, "LIMIT", 41, "PLAN", f"index {index}")
    # Where the planners choose, only the sort fields' order is defined.
    for where in FILTERS:
        find = ("ASH.FIND", "user:", where, "LIMIT", 29)
        for options in [("KEYSONLY",), ("KEYSONLY", *SORTS[2])]:
            assert (sorted(all_rows(twins.wide, *find, *options)) ==
                    sorted(all_rows(twins.single, *find, *options))), where
        ages = (*find, *SORTS[2], "FIELD", "age")
        assert all_rows(twins.wide, *ages)[1::2] == all_rows(twins.single, *ages)[1::2], where


def test_indexes_are_defined_once_for_all_shards(twins):
    for name, fields in INDEXES.items():
        assert twins.same("ASH.INDEX", "CREATE", name, "PREFIX", "user:", *fields) == "OK"
    assert "already" in twins.same("ASH.INDEX", "CREATE", "by_age", "FIELD", "x")
    assert twins.same("ASH.INDEX", "REBUILD", "by_age") == "OK"
    listed = twins.indexes()
    for index in map(fields_of, twins.single("ASH.INDEX", "LIST")):
        assert {**listed.pop(index["name"].decode()), "entries": 0} == {**index, "entries": 0}
    assert listed == {}
    compare_indexed_queries(twins)
    compare_queries(twins, 3)

    query = ("ASH.EXPLAIN", "user:", "age > 70", "PLAN", "index by_age", "SKIP", 2)
    explained = json.loads(twins.wide(*query, "JSON"))
    assert explained["rows"] == json.loads(twins.single(*query, "JSON"))["rows"]
    assert [shard["plan"] for shard in explained["shards"]] == ["index by_age"] * 4
    assert text_of(twins.wide(*query)).count("plan: index by_age") == 4


def test_shards_that_cannot_share_an_index_order_are_still_merged(twins):
    twins.load((f"odd:{number}", json.dumps({"n": number})) for number in range(30))
    twins.load([("odd:many", '{"n": [100, -1]}')])
    assert twins.same("ASH.INDEX", "CREATE", "odd", "PREFIX", "odd:", "FIELD", "n") == "OK"
    find = ("ASH.FIND", "odd:", "", "SORTBY", "n", "DESC", "LIMIT", 4)
    assert all_rows(twins.wide, *find) == all_rows(twins.single, *find)
    assert twins.same("ASH.INDEX", "DROP", "odd") == "OK"
    assert "odd" not in twins.indexes()


def test_an_index_that_cannot_be_built_is_listed_as_failed(twins):
    twins.load([("long:1", json.dumps({"text": "x" * 70_000}))])
    reply = twins.same("ASH.INDEX", "CREATE", "long", "PREFIX", "long:", "FIELD", "text")
    assert isinstance(reply, Error) and twins.indexes()["long"]["state"] == b"failed"
    assert twins.same("ASH.INDEX", "DROP", "long") == "OK"


def test_queries_survive_a_split_and_a_failover(twins):
    if "by_age" not in twins.indexes():
        test_indexes_are_defined_once_for_all_shards(twins)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        split = pool.submit(twins.cluster.client(), "ASH.CLUSTER", "SPLIT", 2)
        while not split.done():
            twins.same("ASH.PREFIX", "user:")
    twins.same("ASH.UPDATE", "user:", "{}", '{"$inc": {"visits": 1}}')
    compare_queries(twins, 2)
    check_keys_of_nodes(twins)
    inherited = wait_until(lambda: twins.on_shard(split.result(), "ASH.INDEX", "LIST"))
    assert len(inherited) == len(INDEXES)

    lost = twins.cluster.leader_of("user:1")
    lost.kill()
    compare_queries(twins, 2)
    compare_indexed_queries(twins)
    lost.start()
    twins.cluster.settle()


def test_a_crash_in_the_middle_of_a_change_leaves_the_shards_equal(twins):
    def shards_with(name):
        shards = range(1, int(twins.cluster.nodes[0].cluster_info()["cluster_shards"]) + 1)
        return {name in [index[1] for index in wait_until(
            lambda: twins.on_shard(shard, "ASH.INDEX", "LIST"))] for shard in shards}

    assert twins.same("ASH.INDEX", "CREATE", "other", "FIELD", "other") == "OK"
    twins.cluster.nodes[0].connect().send("ASH.INDEX", "CREATE", "late", "FIELD", "age")
    wait_until(lambda: True in shards_with(b"late"))
    for node in twins.cluster.nodes:
        node.kill()
    twins.cluster.start()
    wait_until(lambda: shards_with(b"late") == {True})
    assert twins.wide("ASH.INDEX", "DROP", "late") == "OK"
    assert shards_with(b"late") == {False}


def test_flushall_on_every_node_empties_the_cluster(twins):
    assert twins.on_each_node(lambda client: client("FLUSHALL")) == ["OK"] * 3
    assert twins.single("FLUSHALL") == "OK"
    assert twins.same("ASH.PREFIX", "") == [None, []]
    check_keys_of_nodes(twins)


def test_shards_with_equal_sequences_count_their_own_keys(make_cluster):
    cluster = make_cluster(nodes=1, shards=2).start()
    client = cluster.client()
    assert cluster.nodes[0].call("CLUSTER", "KEYSLOT", "b") < 8192
    assert client("MSET", "{a}1", 1, "{a}2", 2) == client("SET", "b", 1) == "OK"
    sizes = []
    for shard in (1, 2):
        client("ASH.SHARD", shard)
        sizes.append(client("DBSIZE"))
    assert sizes == [1, 2]
