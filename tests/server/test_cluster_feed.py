"""Change feeds across splits, moves and failovers."""
import collections
import concurrent.futures
import contextlib
import itertools
import random
import threading

import pytest

from client import Error
from servers import wait_until

SLOTS = 16384


def shard_slots(cluster):
    """The first and last slot by shard, once the shards cover all slots."""
    def attempt():
        reply = random.choice(cluster.running()).call("CLUSTER", "SHARDS")
        shards = {shard[b"shard"]: tuple(shard[b"slots"])
                  for shard in (dict(each[1]) for each in reply)}
        return sum(last - first + 1 for first, last in shards.values()) == SLOTS and shards
    return wait_until(attempt)


def changes(cluster, shard, *options):
    """The reply of the shard's leader to ASH.CHANGES."""
    def attempt():
        with contextlib.closing(random.choice(cluster.running()).connect()) as client:
            reply = client.pipeline([["ASH.SHARD", shard], ["ASH.CHANGES", *options]])[1]
        is_refused = isinstance(reply, Error) and reply.startswith(
            ("MOVED", "TRYAGAIN", "CLUSTERDOWN", "ERR there is no such shard"))
        return not is_refused and reply
    return wait_until(attempt, 60)


class Consumer:
    """Follows all shards as docs/reference/CLUSTER.md describes, and keeps each key's events."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.slots = shard_slots(cluster)
        self.tokens = {shard: changes(cluster, shard)[0] for shard in self.slots}
        self.events = collections.defaultdict(list)

    def find_new_shards(self):
        known = dict(self.slots)
        for shard, slots in shard_slots(self.cluster).items():
            if shard not in known:
                below = max((each for each in known if known[each][0] < slots[0]), key=known.get)
                self.slots[shard], self.tokens[shard] = slots, self.tokens[below]

    def read(self, shard, count=1000):
        reply = changes(self.cluster, shard, "AFTER", self.tokens[shard], "COUNT", count)
        assert not isinstance(reply, Error), (shard, self.tokens[shard], reply)
        token, commits = reply
        self.tokens[shard] = commits[-1][0] if commits else token
        for kind, key, *rest in (change for commit in commits for change in commit[2]):
            self.events[key].append(rest[0] if kind == b"set" else kind)
        return commits

    def catch_up(self):
        self.find_new_shards()
        for shard in sorted(self.tokens, reverse=True):
            while self.read(shard):
                pass
        return self.events


class Writer:
    """Each write has a new value, and `events` has those that took effect."""

    def __init__(self, cluster):
        self.client = cluster.client()
        self.numbers = itertools.count()
        self.events = collections.defaultdict(list)

    def set(self, key, size=0):
        value = (b"%d" % next(self.numbers)).ljust(size)
        once = "return redis.call('GET', KEYS[1]) == ARGV[1] or redis.call('SET', KEYS[1], ARGV[1])"
        wait_until(lambda: self.client("EVAL", once, 1, key, value) in ("OK", 1), 60)
        self.events[key].append(value)

    def delete(self, key):
        wait_until(lambda: self.client("DEL", key) in (0, 1), 60)
        self.events[key].append(b"del")

    def write_round(self, size=0):
        for number in range(24):
            self.set(b"key:%d" % number, size)
        self.delete(b"key:%d" % (next(self.numbers) % 24))

    @contextlib.contextmanager
    def running(self, size):
        stopping = threading.Event()

        def write():
            while not stopping.is_set():
                self.write_round(size)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writing = pool.submit(write)
            try:
                yield
            finally:
                stopping.set()
            writing.result()


def split(cluster, shard):
    count = len(cluster.shards())
    reply = cluster.client()("ASH.CLUSTER", "SPLIT", shard)
    assert not isinstance(reply, Error), reply
    wait_until(lambda: all(int(node.cluster_info()["cluster_shards"]) > count
                           for node in cluster.running()))
    cluster.settle()


def flush_memtables(cluster):
    for node in cluster.running():
        assert node.call("ASH.COMPACT") == "OK"


def test_a_feed_continues_on_all_parts_of_a_split_shard(make_cluster):
    cluster = make_cluster(nodes=1, shards=2).start()
    writer = Writer(cluster)
    asleep, unaware, current = (Consumer(cluster) for _ in range(3))
    for key in b"", b"\xff\xff\x01", b"a", b"b", b"c":
        writer.set(key, 1_100_000)
        writer.set(key)
    for shard in 1, 1, 3:
        writer.write_round()
        flush_memtables(cluster)
        unaware.read(1, count=3)
        split(cluster, shard)
        writer.write_round()
        assert current.catch_up() == writer.events
    while unaware.read(1):
        pass
    cluster.nodes[0].kill()
    cluster.start()
    for consumer in asleep, unaware, current:
        assert consumer.catch_up() == writer.events

    own = current.tokens[3]
    future = own.rsplit(b"-", 1)[0] + b"-999999"
    foreign = (b"0" if own[:1] != b"0" else b"1") + own[1:]
    for token in (current.tokens[2], changes(cluster, 1)[0], future, foreign, own + b".",
                  own + b"." + own, b""):
        assert changes(cluster, 3, "AFTER", token).startswith("ERR "), token


def test_a_blocked_feed_sees_no_event_of_a_split(make_cluster):
    cluster = make_cluster(nodes=1, shards=1).start()
    writer = Writer(cluster)
    writer.write_round()
    assert writer.client("HSET", "a", "field", 1) == 1  # in the upper half
    request = "ASH.CHANGES", "AFTER", changes(cluster, 1)[0], "BLOCK", 0
    plain, pinned = (cluster.nodes[0].connect() for _ in range(2))
    for client, slots in (plain, []), (pinned, [0, SLOTS - 1]):
        assert client("ASH.SHARD", 1, *slots) == "OK"
        client.send(*request)
    split(cluster, 1)
    assert pinned.read().startswith("TRYAGAIN ")
    assert writer.client("SET", "b", "lower") == "OK"
    assert [commit[2] for commit in plain.read()[1]] == [[[b"set", b"b", b"lower", 0]]]


def test_a_new_replica_serves_the_commits_before_its_snapshot(make_cluster):
    cluster = make_cluster(nodes=1, shards=1).start()
    writer, consumer = Writer(cluster), Consumer(cluster)
    writer.set(b"a", 1_100_000)
    writer.set(b"a")
    writer.write_round()
    flush_memtables(cluster)
    cluster.join()
    cluster.settle()
    founder = cluster.nodes[0].cluster_address
    assert writer.client("ASH.CLUSTER", "DRAIN", founder, "FORCE") == "OK"
    assert consumer.catch_up() == writer.events


@pytest.mark.long
def test_feeds_under_writes_splits_moves_and_failovers(make_cluster):
    cluster = make_cluster("--memory", "256M", shards=1).start()
    writer = Writer(cluster)
    asleep, slow, current = (Consumer(cluster) for _ in range(3))

    def fail_over():
        leader = cluster.leader_of("key:0")
        leader.kill()
        current.read(1)
        leader.start()

    def replace(node):
        cluster.join()
        cluster.settle()
        assert cluster.client()("ASH.CLUSTER", "REMOVE", node.cluster_address) == "OK"
        assert node.process.wait(120) == 0

    with writer.running(size=2000):
        for founder, shard in zip(cluster.nodes[:], (1, 2, 1)):
            for fault in lambda: split(cluster, shard), fail_over, lambda: replace(founder):
                fault()
                slow.read(1, count=20)
                current.find_new_shards()
                for each in current.tokens:
                    current.read(each)
                cluster.settle()
    for consumer in asleep, slow, current:
        assert consumer.catch_up() == writer.events
