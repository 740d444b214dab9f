"""ASH.COMMIT conflicts if a key that it has read has expired, unless a whole scan read it."""
import pytest

from client import Error
from clocks import Clock, needs_preloading
from servers import wait_until

# How the key @ is created, and how a transaction reads it.
RENEWALS = [
    ("SET @ v", "PEXPIRE @ 900000"), ("SET @ v", "PERSIST @"), ("SET @ v", "SET @ w XX")]
CASES = [
    ("SET @ v", "GET @"), ("SET @ v", "MGET @ @x"), ("SET @ v", "EXISTS @"),
    ("SET @ v", "RENAME @ @x"), ("SET @ v", "EVAL return(redis.call('get',KEYS[1])) 1 @"),
    ("HSET @ f v", "HGET @ f"), ("ZADD @ 1 m", "ZRANGE @ 0 -1"),
    ('SET @ {"n":1}', "JSON.GET @"), ("SET @ v", "ASH.PREFIX @ LIMIT 1"),
    ("SET @ v", "ASH.PREFIX @ LIMIT 9"), ("SET @ v", "ASH.PREFIX @ COUNTONLY LIMIT 1"),
    ('SET @ {"n":1}', "ASH.FIND @ n=1 LIMIT 9"), ('SET @ {"n":1}', "ASH.COUNT @ n=1 LIMIT 1"),
    ('SET @ {"n":1}', "ASH.DELETE @ n=1 LIMIT 1")]
WHOLE_SCANS = [
    ("SET @ v", "ASH.PREFIX @"), ('SET @ {"n":1}', "ASH.COUNT @ n=1"),
    ('SET @ {"n":1}', "ASH.FIND @ n=1"), ('SET @ {"n":1}', 'ASH.UPDATE @ n=1 {"m":1}')]
# The sweeper deletes these after their expiry, with a commit like any other.
SWEPT_CASES = [("RPUSH @ a b", "LPOP @"), ("XADD @ * f v", "XLEN @"),
               ("SADD @ " + " ".join(map(str, range(900))), "SISMEMBER @ 5")]
STANDALONE_CASES = [("SET @ v", "ASH.RANGE @ @z"), ("HSET @ f v", "KEYS *"), ("SET @ v", "DBSIZE"),
                    ("SET @ v", "SCAN 0 TYPE string")]


def check_commits(connect, cases, expected, then="PING", begin=("ASH.BEGIN",)):
    observer = connect()
    clients = {f"{{t}}{number:02}": connect() for number in range(len(cases))}
    for (key, client), (create, read) in zip(clients.items(), cases):
        def begins_before_expiry():
            # The SET binds a cluster's transaction to its shard, and so takes its snapshot.
            client.pipeline([["ASH.ROLLBACK"], create.replace("@", key).split(),
                             ["PEXPIRE", key, 200], begin, ["SET", "{t}work", 1]])
            return observer("EXISTS", key) == 1

        wait_until(begins_before_expiry)
        for command in read, then:
            assert not isinstance(reply := client(*command.replace("@", key).split()), Error), reply
    wait_until(lambda: observer("EXISTS", *clients) == 0)
    for client, (_, read) in zip(clients.values(), cases):
        reply = client("ASH.COMMIT")
        assert reply.startswith(expected), (read, reply)
    assert observer("EXISTS", *clients) == 0
    assert observer("DEL", "{t}work") == (expected == "OK")


def check_only_renewals_conflict(connect, cases):
    check_commits(connect, cases, "OK")
    check_commits(connect, cases, "TXCONFLICT", then="SET @ renewed")


def check_every_kind_of_read(connect):
    check_commits(connect, CASES, "TXCONFLICT")
    check_only_renewals_conflict(connect, WHOLE_SCANS)


def test_only_whole_scans_commit_after_an_expiry(server):
    check_every_kind_of_read(server.connect)
    for case in STANDALONE_CASES:
        check_only_renewals_conflict(server.connect, [case])
    check_commits(server.connect, SWEPT_CASES, "TXCONFLICT", then="PERSIST @")


def check_fields_pages_and_watches(connect):
    observer, fields, pages, watcher = (connect() for _ in range(4))

    def reads_before_expiry():
        observer.pipeline([["HSET", "{a}h", "hold", 1, "other", 1],
                           ["HPEXPIRE", "{a}h", 200, "FIELDS", 1, "hold"],
                           ["SET", "{b}hold", 1, "PX", 200]])
        watcher.pipeline([["UNWATCH"], ["WATCH", "{b}hold", "{a}ticket"]])
        for client in fields, pages:
            client.pipeline([["ASH.ROLLBACK"], ["ASH.BEGIN"], ["SET", "{c}work", 1]])
        token, _ = pages("ASH.PREFIX", "{b}", "LIMIT", 1)
        return fields("HGET", "{a}h", "hold") and token

    token = wait_until(reads_before_expiry)
    assert pages("ASH.PREFIX", "{b}", "LIMIT", 1, "AFTER", token) == [None, []]
    wait_until(lambda: observer("EXISTS", "{b}hold") == 0)
    assert fields("ASH.COMMIT").startswith("TXCONFLICT")
    assert pages("ASH.COMMIT") == "OK"
    assert watcher.pipeline([["MULTI"], ["SET", "{a}ticket", 1], ["EXEC"]])[-1] == ("*", None)


def test_a_field_and_a_watch_conflict_but_a_scan_in_pages_commits(server):
    check_fields_pages_and_watches(server.connect)


@pytest.mark.parametrize("options", [[], ["SNAPSHOT"]])
def test_a_renewal_conflicts_under_both_isolations(server, options):
    check_commits(server.connect, RENEWALS, "TXCONFLICT", begin=["ASH.BEGIN", *options])


def test_only_whole_scans_commit_on_a_gateway(make_cluster):
    [node] = make_cluster(nodes=1, shards=2, gateway=True).start().nodes
    check_every_kind_of_read(node.gateway)
    check_commits(node.gateway, CASES, "TXCONFLICT", begin=["ASH.BEGIN", "DEFERRED"])
    check_fields_pages_and_watches(node.gateway)
    check_commits(node.gateway, RENEWALS, "TXCONFLICT")


def test_a_gateway_updates_documents_that_expire_meanwhile(make_cluster):
    [node] = make_cluster(nodes=1, shards=2, gateway=True).start().nodes
    client = node.gateway()
    client.pipeline([["MULTI"], *(["SET", f"d:{n}", "{}", "PX", 1 + n] for n in range(600)),
                     ["EXEC"]])
    while count := client("ASH.UPDATE", "d:", "true", '{"$inc":{"n":1}}'):
        assert not isinstance(count, Error), count


def check_updates_find_a_match(client, *clauses, begin="PING", end="PING"):
    client.pipeline([["MULTI"], ["SET", "d:stays", '{"a":1}'],
                     *(["SET", f"d:{n:03}", '{"a":1}', "PX", 1 + n] for n in range(400)), ["EXEC"]])
    update = ["ASH.UPDATE", "d:", "a = 1", '{"$inc":{"n":1}}', "LIMIT", 1, "RETURNING", *clauses]
    key = None
    while key != b"d:stays":
        replies = client.pipeline([begin.split(), update, [end]])
        key, _ = replies[2][0] if end == "EXEC" else replies[1]
        assert len(key) <= len("d:stays"), "it has inserted a document"


def test_a_gateway_finds_a_match_while_the_first_ones_expire(make_cluster):
    [node] = make_cluster(nodes=1, shards=8, gateway=True).start().nodes
    check_updates_find_a_match(node.gateway())
    check_updates_find_a_match(node.gateway(), "UPSERT")
    check_updates_find_a_match(node.gateway(), begin="MULTI", end="EXEC")


@needs_preloading
def test_a_gateway_whose_clock_is_ahead_finds_a_match(make_cluster):
    cluster = make_cluster(nodes=3, shards=3, gateway=True)
    for node, seconds in zip(cluster.nodes, (0.04, 0, 0)):  # too little to be corrected
        node.folder.mkdir(parents=True, exist_ok=True)
        node.start(env=Clock(node.folder, seconds).environment)
    cluster.settle()
    check_updates_find_a_match(cluster.nodes[0].gateway(), begin="ASH.BEGIN DEFERRED",
                               end="ASH.ROLLBACK")


def check_attempts_with_the_turn(connect, connect_rival):
    """The rival sees that the lease is gone, and writes in other slots than the holder."""
    holder, rival = connect(), connect_rival()

    def commit_after_expiry(command, rival_commits):
        def reads_before_expiry():
            holder.pipeline([["ASH.ROLLBACK"], ["SET", "{t}lease", 1, "PX", 150],
                             ["ASH.BEGIN", "TURN", 7], ["SET", "{t}ticket", 1]])
            return holder("GET", "{t}lease")

        wait_until(reads_before_expiry)
        holder(*command)
        wait_until(lambda: rival("EXISTS", "{t}lease") == 0)
        if rival_commits:
            assert rival.pipeline([["ASH.BEGIN"], ["EXISTS", "{t}lease"], ["SET", "{b}ticket", 1],
                                   ["ASH.COMMIT"]]) == ["OK", 0, "OK", "OK"]
        return holder("ASH.COMMIT").split()[0]

    # A commit of the server's own may cost an attempt.
    assert "OK" in (commit_after_expiry(["ASH.PREFIX", "{t}", "LIMIT", 9], False) for _ in range(5))
    assert commit_after_expiry(["PING"], True) == "TXCONFLICT"
    assert commit_after_expiry(["PERSIST", "{t}lease"], False) == "TXCONFLICT"


def test_an_attempt_with_the_turn_outlives_its_keys_unless_another_commits(server):
    check_attempts_with_the_turn(server.connect, server.connect)


def test_an_attempt_with_the_turn_notices_a_commit_on_any_shard(make_cluster):
    [node] = make_cluster(nodes=1, shards=8, gateway=True).start().nodes
    assert node.gateway()("DBSIZE") == 0  # waits for the shards
    check_attempts_with_the_turn(node.gateway, node.gateway)
    check_attempts_with_the_turn(node.connect, node.gateway)


@pytest.mark.parametrize("nodes", [1, pytest.param(3, marks=pytest.mark.long)])
def test_only_whole_scans_commit_in_a_cluster(make_cluster, nodes):
    cluster = make_cluster(nodes=nodes, shards=1).start()
    check_every_kind_of_read(cluster.leader_of("{t}").connect)


def test_ordinary_writes_do_not_fail_when_their_keys_expire(client):
    slow = "redis.call('incr', 'k') for i = 1, 2e6 do end return redis.call('persist', 'k')"
    for _ in range(20):
        assert client("SET", "k", 1, "PX", 3) == "OK"
        assert client("EVAL", slow, 0) in (0, 1)


@pytest.mark.long
def test_a_lease_is_not_missing_while_its_renewal_is_being_synced(start_server):
    server = start_server("--durability", "disk", "--threads", 2)
    holder, reader = server.connect(), server.connect()
    outcomes = set()
    for attempt in range(1500):
        holder("SET", "lease", "v", "PX", 1 + attempt % 10)
        holder.pipeline([["ASH.BEGIN"], ["PERSIST", "lease"], ["SET", "large", "x" * 500_000]])
        holder.send("ASH.COMMIT")
        seen = [reader("EXISTS", "lease") for _ in range(20)]
        outcomes.add(holder.read().split()[0])
        seen.append(reader("EXISTS", "lease"))
        assert seen == sorted(seen, reverse=True)
    assert outcomes == {"OK", "TXCONFLICT"}
