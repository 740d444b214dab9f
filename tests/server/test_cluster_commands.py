"""The commands of a single server work in a cluster, within the rules of Redis Cluster."""
import binascii
import hashlib
import itertools
import random

import pytest

import test_hashes
import test_lists
import test_sets
import test_sorted_sets
import test_stream_groups
import test_streams
import test_strings
from client import NULL_ARRAY, Error
from cluster import Cluster, text_of
from differential import STEPS, Pair
from servers import wait_until

TAGS = (f"{{tag{number}}}" for number in itertools.count())


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("cluster"), "--memory", "256M", shards=3)
    try:
        yield made.start()
    finally:
        made.stop()


def slot_of(text):
    return binascii.crc_hqx(text.encode(), 0) % 16384


class Slot:
    """An unused hash tag. slot.a is its key "a"."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.tag = next(TAGS)
        self.number = slot_of(self.tag[1:-1])
        self.a, self.b, self.c = (self.tag + name for name in "abc")
        self.leader = cluster.leader_of(self.tag)
        self.follower = next(node for node in cluster.nodes if node is not self.leader)
        self.moved = f"MOVED {self.number} 127.0.0.1:{self.leader.port}"

    @property
    def shard(self):
        """Its number, and its first and last slot."""
        rows = [[int(row[0]), *map(int, row[1].split("-"))] for row in self.cluster.shards()]
        return next(row for row in rows if row[1] <= self.number <= row[-1])

    def neighbour(self, same_shard=True):
        """A key of another slot."""
        _, first, last = self.shard
        return next(key for key in (f"{self.tag[1:-1]}:{n}" for n in itertools.count())
                    if slot_of(key) != self.number and
                    (first <= slot_of(key) <= last) == same_shard)

    def block(self, *command):
        """A connection on which the command is waiting."""
        client = self.leader.connect()
        client_id = client("CLIENT", "ID")
        client.send(*command)
        wait_until(lambda: " flags=b" in text_of(
            self.leader.call("CLIENT", "LIST", "ID", client_id)))
        return client


def on_a_slot(test):
    """Makes a test of test(slot, a connection to the slot's leader)."""
    def run(cluster):
        def attempt():
            slot = Slot(cluster)
            test(slot, slot.leader.connect())
        cluster.tolerate_elections(attempt)
    return run


def code_of(reply):
    assert isinstance(reply, Error), reply
    return reply.split()[0]


class TaggedPair(Pair):
    """Puts all keys into one slot of database 0, and runs a fraction of the steps."""

    def __init__(self, slot, redis_server, protocol):
        ours, theirs = slot.leader.connect(protocol), redis_server.connect(protocol)
        ours("ASH.SHARD", slot.shard[0])
        tag = slot.tag.encode()

        def tagged(command):
            words = [word if isinstance(word, bytes) else str(word).encode() for word in command]
            if words[0] == b"SREM":  # mirrors SPOP, so a member named like the key stays as it is
                return [words[0], tag + words[1].removeprefix(tag), *words[2:]]
            keys = [b"*"] if words[0] == b"KEYS" else theirs("COMMAND", "GETKEYS", *words)
            keys = [] if isinstance(keys, Error) else keys
            return ["SELECT", 0] if words[0] == b"SELECT" else [
                tag + word.removeprefix(tag) if word in keys else word for word in words]

        super().__init__(lambda *command: ours(*tagged(command)),
                         lambda *command: theirs(*tagged(command)))

    def run(self, step, steps=STEPS):
        super().run(step, STEPS // 30)


def compare_sorted_sets(pair):
    commands = test_sorted_sets.Commands(pair.random, [*test_sorted_sets.NAMES.values()][0], False)
    pair.run(lambda _: pair(*commands.any(), normalize=test_sorted_sets.without_negative_zero))


COMPARISONS = {
    "strings": test_strings.test_strings_match_redis,
    "bitmaps": test_strings.test_bitmaps_match_redis,
    "hashes": lambda pair: test_hashes.test_random_commands_match_redis(
        pair, [*test_hashes.PROFILES][1]),
    "sets": lambda pair: test_sets.test_random_commands_match_redis(
        pair, [*test_sets.PROFILES][-1]),
    "lists": lambda pair: test_lists.test_random_commands(pair, ["", "x", "y" * 700], 10),
    "sorted_sets": compare_sorted_sets,
    "streams": lambda pair: test_streams.test_random_commands(pair, ["", "w" * 3000], 150),
    "stream_groups": test_stream_groups.test_random_commands,
}


@pytest.mark.parametrize("family, protocol", zip(COMPARISONS, itertools.cycle([2, 3])))
def test_replies_match_redis(cluster, redis_server, family, protocol):
    cluster.tolerate_elections(
        lambda: COMPARISONS[family](TaggedPair(Slot(cluster), redis_server, protocol)))


def test_hash_tags_choose_the_slot(cluster):
    hashed = {"123456789": "123456789", "{a}b": "a", "x{a}{b}": "a", "{}a": "{}a", "{{a}}": "{a",
              "a{b": "a{b", "}a{b}": "b", "a{}{b}": "a{}{b}", "": ""}
    for key, part in hashed.items():
        assert cluster.nodes[0].call("CLUSTER", "KEYSLOT", key) == slot_of(part), key


@on_a_slot
def test_other_nodes_redirect(slot, client):
    other = slot.follower.connect()
    for command in (["GET", slot.a], ["SET", slot.a, 1], ["BLPOP", slot.a, 0], ["WATCH", slot.a],
                    ["EVAL", "return 1", 1, slot.a], ["XREAD", "STREAMS", slot.a, 0],
                    ["JSON.GET", slot.a], ["OBJECT", "ENCODING", slot.a]):
        assert other(*command) == slot.moved, command
    replies = other.pipeline([["MULTI"], ["SET", slot.a, 1], ["EXEC"], ["PING"]])
    assert [replies[1], code_of(replies[2]), replies[3]] == [slot.moved, "EXECABORT", "PONG"]
    assert client("EXISTS", slot.a) == 0


@on_a_slot
def test_keys_of_two_slots_are_refused(slot, client):
    a, z = slot.a, slot.neighbour()
    for command in (["MSET", a, 1, z, 2], ["MGET", a, z], ["DEL", a, z], ["RENAME", a, z],
                    ["COPY", a, z], ["SUNIONSTORE", z, a], ["ZUNIONSTORE", z, 1, a],
                    ["LMPOP", 2, a, z, "LEFT"], ["BLPOP", a, z, 1], ["SORT", a, "STORE", z],
                    ["XREAD", "STREAMS", a, z, 0, 0], ["EVAL", "return 1", 2, a, z],
                    ["JSON.MGET", a, z, "$"], ["WATCH", a, z], ["BITOP", "OR", z, a]):
        assert code_of(client(*command)) == "CROSSSLOT", command
    replies = client.pipeline([["MULTI"], ["SET", a, 1], ["SET", z, 1], ["EXEC"]])
    assert [code_of(reply) for reply in replies[2:]] == ["CROSSSLOT", "EXECABORT"]
    assert client.pipeline([["EXISTS", a], ["EXISTS", z]]) == [0, 0]


@on_a_slot
def test_other_databases_and_patterns_of_keys_are_refused(slot, client):
    for command in (["SELECT", 1], ["MOVE", slot.a, 1], ["COPY", slot.a, slot.b, "DB", 1],
                    ["SORT", slot.a, "BY", "w*"], ["SORT_RO", slot.a, "GET", "w*"]):
        assert "not allowed in cluster mode" in client(*command), command
    assert client.pipeline([["SELECT", 0], ["RPUSH", slot.a, 2, 1], ["RENAME", slot.a, slot.b],
                            ["SORT", slot.b, "STORE", slot.c], ["COPY", slot.c, slot.a, "DB", 0],
                            ["LRANGE", slot.a, 0, -1]]) == ["OK", 2, "OK", 2, 1, [b"1", b"2"]]


@on_a_slot
def test_documents_are_edited(slot, client):
    assert client.pipeline([["JSON.SET", slot.a, "$", '{"n":1}'],
                            ["JSON.NUMINCRBY", slot.a, ".n", 2],
                            ["JSON.MGET", slot.a, slot.b, "$.n"]]) == ["OK", b"3", [b"[3]", None]]


@on_a_slot
def test_exec_runs_unless_a_watched_key_has_changed(slot, client):
    transaction = [["MULTI"], ["INCR", slot.a], ["PING"], ["GET", slot.a], ["EXEC"]]
    assert client("WATCH", slot.b) == "OK"
    assert client.pipeline(transaction)[-1] == [1, "PONG", b"1"]
    for body in (transaction, [["MULTI"], ["PING"], ["EXEC"]]):
        assert client.pipeline([["WATCH", slot.b], ["GET", slot.neighbour()]]) == ["OK", None]
        assert slot.leader.call("SET", slot.b, 1) == "OK"
        assert client.pipeline(body)[-1] == NULL_ARRAY
    # Each way to end a transaction frees the connection for another slot.
    other = [["MULTI"], ["GET", slot.neighbour()], ["EXEC"]]
    for ended in ([], [["WATCH", slot.a], ["UNWATCH"]], [["WATCH", slot.a], ["RESET"]],
                  [["MULTI"], ["GET", slot.a], ["DISCARD"]]):
        assert client.pipeline(ended + other)[-1] == [None], ended


@on_a_slot
def test_scripts_use_the_keys_of_one_slot(slot, client):
    script = "redis.call('INCR', KEYS[1]) return redis.call('INCR', ARGV[1])"
    assert client("EVAL", script, 1, slot.a, slot.b) == 1
    for foreign in (slot.neighbour(), slot.neighbour(same_shard=False)):
        assert code_of(client("EVAL", script, 1, slot.c, foreign)) == "CROSSSLOT"
    assert client("EVAL_RO", "return redis.call('GET', KEYS[1])", 1, slot.a) == b"1"
    assert client.pipeline([["MULTI"], ["EVAL", script, 1, slot.a, slot.b], ["EXEC"]])[-1] == [2]
    undeclared = ["EVAL", "return redis.call('INCR', ARGV[1])", 0, slot.b]
    assert client(*undeclared) == 3
    assert slot.follower.call(*undeclared) == slot.moved
    swallowing = ["EVAL", "redis.pcall('INCR', ARGV[1]) return 0", 0, slot.b]
    assert slot.follower.connect().pipeline([["MULTI"], swallowing, ["EXEC"]])[-1] == slot.moved
    assert [node.call("EVAL", "return 7", 0) for node in slot.cluster.nodes] == [7, 7, 7]


@on_a_slot
def test_a_script_is_loaded_and_flushed_on_every_node(slot, client):
    script = f"return '{slot.tag}'"
    digest = hashlib.sha1(script.encode()).hexdigest().encode()
    assert slot.follower.call("SCRIPT", "LOAD", script) == digest
    assert client("EVALSHA", digest, 1, slot.a) == slot.tag.encode()
    assert [node.call("SCRIPT", "EXISTS", digest) for node in slot.cluster.nodes] == [[1]] * 3
    assert "compiling" in client("SCRIPT", "LOAD", "return (")
    assert slot.follower.call("SCRIPT", "FLUSH") == "OK"
    assert code_of(client("EVALSHA", digest, 1, slot.a)) == "NOSCRIPT"


@on_a_slot
def test_an_interactive_transaction_has_savepoints_and_stays_in_its_slot(slot, client):
    assert client.pipeline([["ASH.BEGIN"], ["ASH.SAVEPOINT", "start"], ["SET", slot.c, 1],
                            ["ASH.ROLLBACK", "TO", "start"], ["SET", slot.a, 1],
                            ["ASH.SAVEPOINT", "one"], ["SET", slot.b, 1],
                            ["ASH.ROLLBACK", "TO", "one"]]) == ["OK"] * 8
    assert client("EVAL", "return redis.call('INCR', KEYS[1])", 1, slot.a) == 2
    assert code_of(client("GET", slot.neighbour())) == "CROSSSLOT"
    assert "several shards" in client("DBSIZE")
    assert slot.leader.call("EXISTS", slot.a) == 0
    assert client("ASH.COMMIT") == "OK"
    assert client("MGET", slot.a, slot.b, slot.c) == [b"2", None, None]


@on_a_slot
def test_a_transaction_with_a_redirected_command_does_not_commit(slot, client):
    follower = slot.follower.connect()
    for command in (["SET", slot.a, 1], ["GET", slot.a], ["EVAL", "return 1", 1, slot.a]):
        assert follower.pipeline([["ASH.BEGIN"], command]) == ["OK", slot.moved]
        assert code_of(follower("ASH.COMMIT")) == "TXABORTED"
        assert follower.pipeline([["ASH.BEGIN"], ["ASH.COMMIT"]]) == ["OK", "OK"]
    assert client("EXISTS", slot.a) == 0


@on_a_slot
def test_a_transaction_with_a_refused_command_does_not_commit(slot, client):
    other = slot.neighbour()
    for command in (["SET", other, 1], ["MSET", slot.b, 1, other, 1], ["FLUSHALL"], ["SELECT", 1],
                    ["EVAL", "redis.pcall('SET', ARGV[1], 1)", 1, slot.a, other]):
        client.pipeline([["ASH.BEGIN"], ["SET", slot.a, 1], ["ASH.SAVEPOINT", "s"], command,
                         ["ASH.ROLLBACK", "TO", "s"]])
        assert code_of(client("ASH.COMMIT")) == "TXABORTED", command
        assert client("EXISTS", slot.a) == 0
    # A command's own error does not end the transaction.
    replies = client.pipeline(
        [["ASH.BEGIN"], ["SET", slot.a, "x"], ["LPOP", slot.a], ["ASH.COMMIT"]])
    assert code_of(replies[2]) == "WRONGTYPE" and replies[3] == "OK"


@on_a_slot
def test_an_interactive_transaction_meets_a_conflict(slot, client):
    assert client.pipeline([["ASH.BEGIN"], ["GET", slot.a], ["SET", slot.b, 1]])[-1] == "OK"
    assert slot.leader.call("SET", slot.a, 1) == "OK"
    assert code_of(client("ASH.COMMIT")) == "TXCONFLICT"
    assert client("EXISTS", slot.b) == 0


@on_a_slot
def test_blocked_clients_are_served_or_time_out(slot, client):
    waiting = [slot.block("BLMOVE", slot.a, slot.b, "LEFT", "LEFT", 0),
               slot.block("BRPOP", slot.b, 0),
               slot.block("XREAD", "BLOCK", 0, "STREAMS", slot.c, "$")]
    assert client.pipeline([["RPUSH", slot.a, "x"], ["XADD", slot.c, 1, "f", "v"]]) == [1, b"1-0"]
    assert [each.read() for each in waiting] == [
        b"x", [slot.b.encode(), b"x"], [[slot.c.encode(), [[b"1-0", [b"f", b"v"]]]]]]
    assert client("BZPOPMIN", slot.a, 0.05) == NULL_ARRAY


@on_a_slot
def test_keys_expire_on_the_leader_and_on_followers(slot, client):
    stale = slot.follower.connect()
    assert stale("READONLY") == "OK"
    assert client.pipeline([["SET", slot.a, 1, "PX", 300], ["RPUSH", slot.b, *range(500)],
                            ["PEXPIRE", slot.b, 300], ["SET", slot.c, 1, "EX", 1000]])[-1] == "OK"
    for each in (client, stale):
        wait_until(lambda: each("EXISTS", slot.c) == 1 and each("EXISTS", slot.a, slot.b) == 0)
        assert 900 < each("TTL", slot.c) <= 1000


@on_a_slot
def test_readonly_allows_only_reads_until_it_is_ended(slot, client):
    assert client("SET", slot.a, 1) == "OK"
    stale = slot.follower.connect()
    for ending in ("READWRITE", "RESET"):
        assert stale("READONLY") == "OK"
        wait_until(lambda: stale("GET", slot.a) == b"1")
        assert stale.pipeline([["MULTI"], ["GET", slot.a], ["EXEC"]])[-1] == [b"1"]
        assert stale("EVAL_RO", "return redis.call('GET', KEYS[1])", 1, slot.a) == b"1"
        replies = stale.pipeline([["INCR", slot.a], [ending], ["GET", slot.a]])
        assert replies[0] == replies[2] == slot.moved


def test_values_of_several_mebibytes_reach_the_followers(cluster):
    slot, client = Slot(cluster), cluster.client()
    value = random.Random(1).randbytes(5 << 20)
    # On a slow host such a write may outlast its leader, and be UNCERTAIN.
    wait_until(lambda: client("HSET", slot.b, "f", value[:2 << 20]) in (0, 1), 120)
    wait_until(lambda: client("SET", slot.a, value) == "OK", 120)
    for node in cluster.nodes:
        stale = node.connect()
        stale("READONLY")
        wait_until(lambda: stale("STRLEN", slot.a) == len(value))
        assert stale.pipeline([["GET", slot.a], ["HGET", slot.b, "f"]]) == [value, value[:2 << 20]]


@on_a_slot
def test_the_change_feed_follows_one_shard(slot, client):
    assert "ASH.SHARD" in client("ASH.CHANGES")
    assert client("ASH.SHARD", slot.shard[0]) == "OK"
    token, _ = client("ASH.CHANGES")
    request = ["ASH.CHANGES", "PREFIX", slot.tag, "AFTER", token, "BLOCK", 0]
    client.send(*request)
    assert slot.leader.call("SET", slot.a, 1) == "OK"
    _, commits = client.read()
    assert [commit[2] for commit in commits] == [[[b"set", slot.a.encode(), b"1", 0]]]
    replies = slot.follower.connect().pipeline(
        [["ASH.SHARD", slot.shard[0]], request, ["READONLY"], request])
    assert code_of(replies[1]) == "MOVED" and replies[3][1] == commits


@on_a_slot
def test_messages_reach_subscribers_on_every_node(slot, client):
    channel = slot.a.encode()
    subscribers = [node.connect() for node in slot.cluster.nodes]
    for each in subscribers:
        each.pipeline([["SUBSCRIBE", channel], ["SSUBSCRIBE", channel]])
    large = b"x" * (2 << 20)
    client.pipeline([["PUBLISH", channel, large], ["SPUBLISH", channel, "sharded"],
                     ["MULTI"], ["INCR", slot.b], ["PUBLISH", channel, "exec"], ["EXEC"],
                     ["EVAL", "redis.call('PUBLISH', KEYS[1], 'script')", 1, channel],
                     ["ASH.BEGIN"], ["PUBLISH", channel, "undone"], ["ASH.ROLLBACK"],
                     ["ASH.BEGIN"], ["PUBLISH", channel, "commit"], ["ASH.COMMIT"]])
    for each in subscribers:
        assert [each.read()[::2] for _ in range(5)] == [
            [b"message", large], [b"smessage", b"sharded"], [b"message", b"exec"],
            [b"message", b"script"], [b"message", b"commit"]]


@on_a_slot
def test_a_pipeline_over_all_shards_keeps_its_order(slot, client):
    keys = [f"{slot.tag[1:-1]}:{number}" for number in range(100)]
    commands = [command for key in keys for command in (["SET", key, key], ["GET", key])]
    answers = [node.connect().pipeline(commands) for node in slot.cluster.nodes]
    served = [[reply for reply in replies if not isinstance(reply, Error)]
              for replies in zip(*answers)]
    assert served == [[reply] for key in keys for reply in ("OK", key.encode())]


def test_waits_and_transactions_outlast_a_split(cluster):
    slot = Slot(cluster)
    client = cluster.client()
    popping = slot.block("BLPOP", slot.a, 0)
    reading = slot.block("XREAD", "BLOCK", 0, "STREAMS", slot.b, "$")
    timing_out = slot.block("BLPOP", slot.c, 2)
    writing = slot.leader.connect()
    writing.pipeline([["ASH.BEGIN"], ["SET", slot.c, 1]])
    assert isinstance(client("ASH.CLUSTER", "SPLIT", slot.shard[0], slot.number), int)
    assert code_of(writing("ASH.COMMIT")) in ("TXABORTED", "TXCONFLICT", "MOVED", "TRYAGAIN")
    assert [client("RPUSH", slot.a, "x"), client("XADD", slot.b, 1, "f", "v")] == [1, b"1-0"]
    # If another node leads the new shard, they are redirected.
    for waiter, served in ((popping, [slot.a.encode(), b"x"]), (timing_out, NULL_ARRAY),
                           (reading, [[slot.b.encode(), [[b"1-0", [b"f", b"v"]]]]])):
        reply = waiter.read()
        assert reply == served or code_of(reply) == "MOVED"
    assert client("EXISTS", slot.c) == 0
    cluster.settle()


def test_a_deposed_leader_redirects_its_waiting_clients(cluster):
    cluster.settle()
    slot = Slot(cluster)
    waiting = [slot.block("BLPOP", slot.a, 0),
               slot.block("XREAD", "BLOCK", 0, "STREAMS", slot.b, 0)]
    feed, watching, writing = (slot.leader.connect() for _ in range(3))
    _, (token, _) = feed.pipeline([["ASH.SHARD", slot.shard[0]], ["ASH.CHANGES"]])
    request = ["ASH.CHANGES", "PREFIX", slot.tag, "AFTER", token, "BLOCK", 0]
    feed.send(*request)
    watching("WATCH", slot.c)
    writing.pipeline([["ASH.BEGIN"], ["GET", slot.c], ["SET", slot.c, "lost"]])
    client = cluster.client()
    assert client("ASH.CLUSTER", "DRAIN", slot.leader.cluster_address) == "OK"
    assert [code_of(each.read()) for each in [*waiting, feed]] == ["MOVED"] * 3
    assert client("SET", slot.c, "new") == "OK"

    # A node that leads nothing still runs scripts, and the others lead several shards each.
    assert slot.leader.call("EVAL", "return 7", 0) == 7
    keys = [next(TAGS) for _ in range(12)]
    assert [cluster.leader_of(key).call("EVAL", "return redis.call('INCR', ARGV[1])", 0, key)
            for key in keys] == [1] * len(keys)

    assert client("ASH.CLUSTER", "RESUME", slot.leader.cluster_address) == "OK"
    cluster.settle()
    assert not isinstance(watching.pipeline([["MULTI"], ["DEL", slot.c], ["EXEC"]])[-1], list)
    leads_again = cluster.leader_of(slot.tag) is slot.leader
    assert code_of(writing("ASH.COMMIT")) == ("TXABORTED" if leads_again else "MOVED")
    assert client("GET", slot.c) == b"new"
    _, (_, commits) = cluster.leader_of(slot.tag).connect().pipeline(
        [["ASH.SHARD", slot.shard[0]], request])
    assert [commit[2][0][2] for commit in commits] == [b"new"]
