"""What the tests of the gateway port share."""
import contextlib
import itertools
import random
import threading
import time

import pytest

from client import NULL_ARRAY, Client, Error
from cluster import Cluster
from faulty_cluster import number_of
from replicas import repeating, send
from servers import wait_until

TRANSFER = """
local amount = tonumber(ARGV[1])
redis.call('DECRBY', KEYS[1], amount)
return redis.call('INCRBY', ARGV[2], amount)"""


@pytest.fixture(scope="module")
def shared_cluster(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("gateway"), "--memory", "256M", shards=8,
                      gateway=True)
    yield cluster.start()
    cluster.stop()


@pytest.fixture
def gateways(shared_cluster):
    """An empty cluster of 8 shards, which the tests of a file share."""
    assert shared_cluster.nodes[0].gateway()("FLUSHALL") == "OK"
    yield shared_cluster
    for node in shared_cluster.nodes:
        while node.clients:
            node.clients.pop().close()


def keys_on_shards(cluster, prefix="k"):
    """One key for each shard, in the order of their slots."""
    node = cluster.running()[0]
    ranges = sorted(row[:2] for row in node.call("CLUSTER", "SLOTS"))
    with contextlib.closing(Client(node.port)) as client:
        names = (f"{prefix}{number}" for number in itertools.count())
        return [next(name for name in names if first <= client("CLUSTER", "KEYSLOT", name) <= last)
                for first, last in ranges]


def key_led_by(cluster, node):
    return next(key for key in keys_on_shards(cluster) if cluster.leader_of(key) is node)


def lose_a_quorum(cluster):
    """Kills two of five nodes. Returns a key without a quorum, and one of each healthy shard."""
    rows = sorted(cluster.shards(), key=lambda row: int(row[1].split("-")[0]))
    voters = {key: set(row[3].split(",")) for key, row in zip(keys_on_shards(cluster), rows)}
    down = next(iter(voters))
    victims = set(sorted(voters[down])[:2])
    healthy = [key for key in voters if not victims <= voters[key]]
    for node in [node for node in cluster.nodes if str(number_of(node)) in victims]:
        node.kill()
    assert cluster.running()[0].gateway()("EXISTS", *healthy) == 0
    return down, healthy


def arrange_doubt(cluster):
    """Keys of two shards. The first loses its quorum once the other has prepared "in doubt"."""
    rows = sorted(cluster.shards(), key=lambda row: int(row[1].split("-")[0]))
    shards = dict(zip(keys_on_shards(cluster), rows))
    home, other, victims = next(
        (home, other, victims) for home, own in shards.items() for other, row in shards.items()
        if len(victims := set(own[3].split(",")) - set(row[3].split(","))) == 2)
    client = cluster.leader_of(other).gateway()
    assert client("MSET", home, 0, other, 0) == "OK" and client("GET", other) == b"0"
    cluster.network.mute_after(b"in doubt", cluster.links(
        [each for each in cluster.nodes if str(number_of(each)) in victims], cluster.nodes))
    return home, other


def hold_prefix_in_doubt(cluster, home, other):
    """Locks "doc:", prepares "in doubt" and decides "decided", until the network is muted."""
    client = cluster.leader_of(other).gateway()
    send(client, ["SET", f"doc:{{{other}}}", "{}"], ["MULTI"], ["SET", home, "decided"],
         ["ASH.UPDATE", "doc:", "{}", '{"state": "in doubt"}'])
    client.send("EXEC")
    wait_until(lambda: cluster.network.muted)


def use_in_every_way(cluster, node, tag):
    """Uses keys with that hash tag in the ways that do not name all their keys in advance."""
    first, second, document = (f"{{{tag}}}{name}" for name in ("first", "second", "doc"))
    for client in node.gateway(), cluster.leader_of(tag).connect():
        assert client("MSET", first, 0, second, 0, document, "{}") == "OK"
        assert client("EVAL", TRANSFER, 1, first, 2, second) == 2
        assert client("EVAL_RO", "return redis.call('GET', ARGV[1])", 1, second, first) == b"-2"
        assert client.pipeline([["WATCH", first], ["GET", first], ["MULTI"], ["INCR", second],
                                ["EXEC"]]) == ["OK", b"-2", "OK", "QUEUED", [3]]
        assert client.pipeline([["ASH.BEGIN", "DEFERRED"], ["GET", first], ["INCR", second],
                                ["ASH.COMMIT"]]) == ["OK", b"-2", 4, "OK"]
        assert client("ASH.UPDATE", document, "{}", '{"n": 1}') == 1
        assert client("ASH.COUNT", document, "n = 1") == 1
        assert client("ASH.PREFIX", second)[1] == [second.encode(), b"4"]


class Bystander(contextlib.ExitStack):
    """A client that keeps using its keys in several ways. `longest` is its longest wait."""

    def __init__(self, node, keys):
        super().__init__()
        self.client, self.rounds, self.longest = node.gateway(), 0, 0
        self.requests = [[["INCR", key] for key in keys], [["PUBLISH", "channel", 1]],
                         [["WATCH", *keys], ["UNWATCH"]], [["INCR", keys[0]]], [["GET", keys[-1]]]]

    def __enter__(self):
        self.enter_context(repeating(self._round))
        self.await_rounds(1)
        return self

    def await_rounds(self, count):
        goal = self.rounds + count
        wait_until(lambda: self.rounds >= goal)

    def _round(self):
        for commands in self.requests:
            begun = time.monotonic()
            send(self.client, *commands)
            self.longest = max(self.longest, time.monotonic() - begun)
        self.rounds += 1


class Bank:
    """Clients that move money between accounts in every way that a transaction can be written."""

    def __init__(self, cluster, accounts=20, clients=6):
        self.cluster = cluster
        self.accounts = [f"account:{number}" for number in range(accounts)]
        self.total = 100 * accounts
        self.done = [0] * clients
        self.errors = []
        self.is_over = threading.Event()
        self.threads = [threading.Thread(target=self._work, args=[number])
                        for number in range(clients)]
        pairs = [part for name in self.accounts for part in (name, 100)]
        assert cluster.running()[0].gateway()("MSET", *pairs) == "OK"

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *details):
        self.is_over.set()
        for thread in self.threads:
            thread.join()

    def check(self, client):
        """Every way of reading all accounts must show the total."""
        by_keys = client("MGET", *self.accounts)
        by_range = client("ASH.PREFIX", "account:", "LIMIT", len(self.accounts) + 1)
        assert not isinstance(by_keys, Error) and not isinstance(by_range, Error), by_range
        assert sum(map(int, by_keys)) == sum(map(int, by_range[1][1::2])) == self.total

    def _work(self, number):
        chance = random.Random(number)
        ways = [self._by_multi, self._by_script, self._by_watch, self._by_begin]
        while not self.is_over.is_set():
            node = chance.choice(self.cluster.running())
            with contextlib.suppress(OSError), contextlib.closing(
                    Client(node.gateway_port)) as client:
                for _ in range(20):
                    replies = ways[number % len(ways)](client, *chance.sample(self.accounts, 2))
                    errors = [reply for reply in replies if isinstance(reply, Error)]
                    self.errors += [error for error in errors if not error.startswith("TX")]
                    self.done[number] += not errors and replies[-1] != NULL_ARRAY
                    if self.is_over.is_set():
                        return

    @staticmethod
    def _by_multi(client, source, target):
        return client.pipeline([["MULTI"], ["DECRBY", source, 3], ["INCRBY", target, 3], ["EXEC"]])

    @staticmethod
    def _by_script(client, source, target):
        return [client("EVAL", TRANSFER, 1, source, 2, target)]

    @staticmethod
    def _by_watch(client, source, target):
        replies = client.pipeline([["WATCH", source, target], ["MGET", source, target]])
        if any(isinstance(reply, Error) for reply in replies):
            return replies + [client("UNWATCH")]
        first, second = map(int, replies[1])
        return client.pipeline([["MULTI"], ["SET", source, first - 5], ["SET", target, second + 5],
                                ["EXEC"]])

    @staticmethod
    def _by_begin(client, source, target):
        replies = client.pipeline([["ASH.BEGIN"], ["GET", source], ["GET", target]])
        if any(isinstance(reply, Error) for reply in replies):
            client("ASH.ROLLBACK")
            return replies
        return client.pipeline([["MSET", source, int(replies[1]) - 7, target, int(replies[2]) + 7],
                                ["ASH.COMMIT"]])
