"""A request through a gateway needs only its own keys and shards, and few round trips."""
import functools
import json
import random
import re
import subprocess
import time

import pytest

from admin_port import add_admin_ports
from client import NULL_ARRAY, Error
from faulty_cluster import FaultyCluster
from gateways import Bystander, key_led_by, keys_on_shards, lose_a_quorum, use_in_every_way
from programs import run_node_script
from replicas import repeating, send
from servers import wait_until
from test_metrics import Scrape

INDEX = "ASH.INDEX", "CREATE", "n", "PREFIX", "doc:", "FIELD", "n"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """Its round trips take 2 ms, so one for each element would exceed the time limits."""
    made = FaultyCluster(tmp_path_factory.mktemp("cluster"), "--memory", "1G", gateway=True)
    made.admin, made.network.delay = add_admin_ports(made)[0], 0.001
    with made:
        assert made.nodes[0].gateway()(*INDEX) == "OK"
        yield made


@pytest.fixture
def client(cluster):
    assert cluster.nodes[0].gateway()("FLUSHALL") == "OK"
    return cluster.nodes[0].gateway()


def add_documents(client, count, text_bytes=0):
    for first in range(0, count, 1000):
        send(client, ["MSET", *[
            part for number in range(first, first + 1000) for part in
            (f"doc:{number}",
             '{"n": %d, "t": "%s"}' % (number, random.randbytes(text_bytes // 2).hex()))]])


def test_a_query_in_a_transaction_sees_its_writes_through_the_index(client):
    add_documents(client, 5000)
    commands = [["SET", "doc:new", '{"n": 7}'], ["DEL", "doc:7"], ["HSET", "doc:hash", *range(600)],
                ["SET", "doc:long", '{"t": "' + "x" * 70_000], ["APPEND", "doc:long", '", "n": 7}'],
                ["ASH.UPDATE", "doc:", "n = 8", '{"n": 7}', "PLAN", "index n"],
                ["ASH.FIND", "doc:", "n = 7", "KEYSONLY"], ["ASH.EXPLAIN", "doc:", "n = 7", "JSON"],
                ["DEL", "doc:new", "doc:long"], ["MSET", "doc:7", '{"n": 7}', "doc:8", '{"n": 8}']]
    script = """local replies = {}
        for i, words in ipairs(cjson.decode(ARGV[1])) do replies[i] = redis.call(unpack(words)) end
        return replies"""
    for replies in (client.pipeline([["MULTI"], *commands, ["EXEC"]])[-1],
                    client("EVAL", script, 0, json.dumps(commands)),
                    *(client.pipeline([["ASH.BEGIN", *option], *commands, ["ASH.COMMIT"]])[1:]
                      for option in ([], ["NOFEED"], ["DEFERRED"]))):
        assert not any(isinstance(reply, Error) for reply in replies), replies
        assert replies[6][1] == [b"doc:8", b"doc:long", b"doc:new"]
        assert json.loads(replies[7])["documents_read"] <= 3


def test_a_query_locks_only_its_prefix(cluster, client):
    add_documents(client, 1000)
    node = cluster.nodes[0]
    client.send("EVAL", "redis.call('ASH.DELETE', 'doc:', 'n < 900') "
                "redis.log(redis.LOG_WARNING, 'looping') while true do end", 0)
    wait_until(lambda: "looping" in node.log.read_text())
    writer = node.gateway()
    writer.send("SET", "doc:phantom", '{"n": 1}')
    with Bystander(node, keys_on_shards(cluster)) as bystander:
        bystander.await_rounds(2)
    use_in_every_way(cluster, node, "other")
    worker, lists = node.gateway(), keys_on_shards(cluster, "list")
    worker.send("BLPOP", *lists, 0)
    time.sleep(0.2)
    assert node.gateway()("RPUSH", lists[3], "job") == 1 and worker.read()[1] == b"job"
    assert node.gateway()("ASH.COUNT", "doc:") == 1000  # a cut waits for no lock
    assert node.gateway()("SCRIPT", "KILL") == writer.read() == "OK" and "killed" in client.read()


def test_a_range_and_its_index_have_the_last_transaction(cluster, client):
    keys = keys_on_shards(cluster, "doc:")
    for number in range(1, 30):
        send(client, ["MULTI"], *(["SET", key, '{"n": %d}' % number] for key in keys),
             ["SADD", f"set:{number}", *range(600)], ["EXEC"])
        assert client.pipeline([
            ["ASH.BEGIN", "NOFEED", *["READONLY"] * (number % 2)], ["DBSIZE"],
            ["ASH.COUNT", "doc:", f"n = {number}", "PLAN", "index n"],
            ["SISMEMBER", f"set:{number}", 5]])[1:] == [8 + number, 8, 1]
        assert client.pipeline([["SET", keys[1], "{}"], ["ASH.COMMIT"]])[1] == "OK"


def test_a_deferred_transaction_takes_no_cut_and_shows_no_mixed_state(cluster, client):
    first, second, *_ = keys_on_shards(cluster)
    client("MSET", first, 1, second, 1, "{t}a", "{}")
    cuts = Scrape(cluster.admin)("cluster_cuts_total")
    send(client, ["ASH.BEGIN", "DEFERRED"], ["INCR", first], ["DECR", second],
         ["ASH.PREFIX", "{t}"], ["ASH.UPDATE", "{t}", "{}", '{"a": 1}'], ["ASH.COMMIT"])
    assert Scrape(cluster.admin)("cluster_cuts_total") == cuts
    for later in ["GET", second], ["GET", f"{{{first}}}near"], ["ASH.PREFIX", "k"]:
        send(client, ["ASH.BEGIN", "DEFERRED"], ["GET", first])
        assert "NOFEED" in client("ASH.CHANGES")
        send(cluster.nodes[1].gateway(), ["MSET", first, 5, second, 5, f"{{{first}}}near", 5])
        assert [reply.split()[0] for reply in client.pipeline([later, ["ASH.COMMIT"]])] == [
            "TXCONFLICT"] * 2


@pytest.mark.parametrize("read", [["GET", "{t}lease"], ["ASH.COUNT", "{t}"]])
def test_a_deferred_transaction_notices_an_expiry(cluster, client, read):
    other = cluster.nodes[1].gateway()
    send(client, ["SET", "{t}lease", "{}", "PX", 1000], ["ASH.BEGIN", "DEFERRED"])
    was_alive = bool(client(*read))
    wait_until(lambda: other("EXISTS", "{t}lease") == 0)
    assert ("TXCONFLICT" in client("MGET", *keys_on_shards(cluster))) == was_alive


def test_a_deferred_transaction_works_while_another_shard_is_down(make_cluster):
    cluster = make_cluster(nodes=5, gateway=True).start()
    _, healthy = lose_a_quorum(cluster)
    send(cluster.running()[0].gateway(timeout=10), ["ASH.BEGIN", "DEFERRED"],
         *(["INCR", key] for key in healthy), ["ASH.COMMIT"])


@pytest.mark.parametrize("size", [20_000, pytest.param(150_000, marks=pytest.mark.long)])
def test_elements_are_fetched_in_batches(cluster, client, size):
    sets = keys_on_shards(cluster)[:3]
    for first in range(0, size, 10_000):
        send(client, *(["SADD", key, *range(first + at, first + at + 10_000)]
                       for at, key in enumerate(sets)))
    assert client("SINTERCARD", 3, *sets) == client("ZINTERCARD", 3, *sets) == size - 2
    assert client("SDIFF", *sets) == [b"0"]
    send(client, ["RPUSH", "list", *range(10_000)],
         ["MSET", *[part for number in range(10_000) for part in (f"weight:{number}", -number)]])
    assert client("SORT", "list", "BY", "weight:*", "LIMIT", 0, 2) == [b"9999", b"9998"]
    assert client("EVAL", """local sum = 0
        for i = 0, 9999 do
          sum = sum + redis.call('SISMEMBER', KEYS[1 + i % 3], i)
          sum = sum + redis.call('DEL', 'weight:' .. i)
        end
        return sum""", 3, *sets) == 20_000
    assert client("EVAL", """local sum = 0
        for i = 1, 5000 do sum = sum + redis.call('RPOP', 'list') - redis.call('LPOP', 'list') end
        return sum""", 3, *sets) == 5000 * 5000


def test_a_script_that_needs_each_value_gets_them_in_batches(client):
    send(client, ["MSET", *[part for number in range(5000) for part in (f"n:{number}", 1)]])
    assert client("EVAL", """local sum = 0
        for i = 0, 4999 do sum = sum + redis.call('GET', 'n:' .. i) end
        return sum""", 0) == 5000


def test_scripts_with_many_undeclared_keys_match_one_server(cluster, client, server):
    chance, single = random.Random(1), server.connect()
    script = """local replies = {}
        for i, words in ipairs(cjson.decode(ARGV[1])) do replies[i] = redis.pcall(unpack(words)) end
        while not redis.call('GET', 'flag') do end
        redis.log(redis.LOG_WARNING, 'flag is ' .. tostring(redis.call('GET', 'other flag')))
        return replies"""
    forms = ["HINCRBY h{k} {m} 1", "HDEL h{k} {m}", "HLEN h{k}", "SMOVE s{k} s0 {m}", "SCARD s{k}",
             "ZINCRBY z{k} 3 {m}", "ZPOPMIN z{k}", "ZRANK z{k} {m}", "ZREM z{k} {m}", "INCR n{m}",
             "RENAME n{m} n{k}", "ZREMRANGEBYRANK z{k} 1 2", "HPEXPIRE h{k} 9000000 FIELDS 1 {m}"]
    for each in client, single:
        send(each, ["MSET", "flag", 1, "other flag", 1], *(
            [name, f"{name[0].lower()}{key}", *[number // 2 for number in range(800)]]
            for name in ("HSET", "SADD", "ZADD") for key in range(3)))
    for _ in range(5):
        commands = json.dumps([chance.choice(forms).format(
            k=chance.randrange(4), m=chance.randrange(500)).split() for _ in range(200)])
        assert client("EVAL", script, 0, commands) == single("EVAL", script, 0, commands)
    assert "flag is false" not in cluster.nodes[0].log.read_text()


def test_trial_runs_leave_no_trace(cluster, client):
    send(client, ["MSET", *[part for number in range(20) for part in (f"n:{number}", 1)]],
         ["CONFIG", "RESETSTAT"])
    count = "EVAL", "local i = 0 while redis.call('EXISTS', 'n:' .. i) == 1 do i = i + 1 end", 0
    assert client(*count) is None
    assert int(re.search(rb"cmdstat_exists:calls=(\d+)", client("INFO", "commandstats"))[1]) < 30
    victim = cluster.nodes[0].gateway()("CLIENT", "ID")
    replies = client.pipeline([["MULTI"], count, ["CLIENT", "KILL", "ID", victim], ["EXEC"]])
    assert replies[-1] == [None, 1]


def test_workers_on_several_queues_get_each_job_once_across_a_failover(make_cluster):
    cluster = make_cluster(gateway=True)
    admin = add_admin_ports(cluster)[0]
    queues, jobs = [key_led_by(cluster, node) for node in cluster.start().nodes], []

    def work(client):
        if (reply := client("BRPOP", *queues, 0.3)) != NULL_ARRAY:
            jobs.append(int(reply[1]))

    producer = admin.server.gateway()
    with repeating(*(functools.partial(work, admin.server.gateway()) for _ in range(50))):
        for first in range(0, 6000, 300):
            send(producer, ["LPUSH", random.choice(queues), *range(first, first + 300)])
            wait_until(lambda: len(jobs) > first)
            if first == 3000:
                cluster.nodes[2].kill()
        wait_until(lambda: len(jobs) >= 6000)
    assert sorted(jobs) == list(range(6000))
    assert Scrape(admin)("cluster_transaction_commits_total") < 2000


@pytest.mark.long
def test_bullmq_cleans_ten_thousand_jobs(make_cluster, node_folder):
    node = make_cluster("--memory", "1G", gateway=True).start().nodes[0]
    run_node_script(node_folder, node.gateway_port, "use_bullmq_cleanup.js", 2, 10_000)
    assert node.gateway()("DBSIZE") == 0


class Queries:
    """Each call checks some queries over unchanged documents, and writes another key."""

    def __init__(self, node, count):
        self.client, self.count, self.longest = node.gateway(), count, 0

    def expect(self, expected, *command):
        begun = time.monotonic()
        reply = self.client(*command)
        self.longest = max(self.longest, seconds := time.monotonic() - begun)
        if seconds > 1:
            print(f"{command[0]} took {seconds:.2f} s until {time.strftime('%X')}")
        assert (reply[1] if isinstance(reply, list) else reply) == expected, command

    def __call__(self):
        low = random.randrange(self.count - 100)
        self.expect(100, "ASH.COUNT", "doc:", f"n >= {low} and n < {low + 100}")
        self.expect([b"doc:%d" % low], "ASH.FIND", "doc:", f"n = {low}", "KEYSONLY")
        self.expect(1, "ASH.UPDATE", "doc:", f"n = {low}", '{"seen": true}')
        self.expect(11, "ASH.PREFIX", f"doc:{self.count // 10 - 1}", "COUNTONLY")
        self.expect([b"doc:0", b"doc:1", b"doc:10"], "ASH.PREFIX", "doc:", "KEYSONLY", "LIMIT", 3)
        self.expect("OK", "SET", f"other:{low}", 1)


def test_the_purge_after_a_split_causes_no_conflict(make_cluster):
    cluster = make_cluster(shards=1, gateway=True).start()
    client = cluster.nodes[0].gateway()
    add_documents(client, 100_000)
    assert not isinstance(cluster.client()("ASH.CLUSTER", "SPLIT", 1), Error)
    for _ in range(20):
        replies = client.pipeline([["ASH.BEGIN", "NOFEED"], ["ASH.COUNT", "doc:", "n = 1"],
                                   ["SET", "other", 1], ["ASH.COMMIT"]])
        assert "another commit changed" not in replies[-1]


def disk_bytes(folder):
    """Files may vanish meanwhile."""
    return int(subprocess.run(["du", "-sB1", folder], capture_output=True).stdout.split()[0])


@pytest.mark.parametrize("count, text_bytes", [
    (60_000, 0), pytest.param(2_000_000, 1000, marks=pytest.mark.long)])
def test_queries_go_on_during_an_adoption_a_split_and_a_join(make_cluster, start_server, count,
                                                             text_bytes):
    cluster = make_cluster("--memory", "1G", shards=8, gateway=True)
    standalone = start_server("--dir", cluster.nodes[0].dir, "--memory", "1G")
    assert standalone.connect()(*INDEX) == "OK"
    add_documents(standalone.connect(), count, text_bytes)
    assert standalone.stop() == 0
    sizes = [disk_bytes(cluster.nodes[0].dir)]
    for node in cluster.nodes:
        node.start()
    queries = Queries(cluster.nodes[1], count)
    wait_until(lambda: queries.client("EXISTS", "doc:0") == 1, 300)

    def measure_disks():
        sizes.extend(disk_bytes(node.dir) for node in cluster.nodes)
        time.sleep(0.5)

    with repeating(queries, measure_disks):
        for step in list, lambda: cluster.client()("ASH.CLUSTER", "SPLIT", 1), cluster.join:
            begun = time.monotonic()
            assert not isinstance(step(), Error)
            cluster.settle(1800)
            print(f"{time.monotonic() - begun:.0f} s; longest wait {queries.longest:.2f} s; "
                  f"{max(sizes) >> 20} MiB for {sizes[0] >> 20} MiB")
    assert len(cluster.shards()) == 9 and queries.client("ASH.COUNT", "doc:", "n >= 0") == count
    assert text_bytes == 0 or (queries.longest < 2 and max(sizes) <= 3 * sizes[0])
