"""Channels, patterns and shard channels."""
import os

from client import Typed
from servers import wait_until


def test_subscriptions_match_redis(pair):
    def step(pair):
        name = pair.random.choice(["a", "b", "a*"])
        kind = pair.random.choice(["", "P", "S"])
        pair(*pair.random.choice([
            [kind + "SUBSCRIBE", name], [kind + "UNSUBSCRIBE", name], [kind + "UNSUBSCRIBE", name],
            ["PING"], ["GET", "k"], ["PUBSUB", "NUMSUB", "a", "b"], ["PUBSUB", "NUMPAT"],
            ["PUBSUB", "SHARDNUMSUB", "a"], ["PUBSUB", "CHANNELS", "b*"]]))

    for _ in range(1000):
        step(pair)


def test_messages_reach_channels_and_patterns_in_order_across_event_loops(start_server):
    server = start_server("--threads", 3)
    by_channel, by_pattern, by_shard, publisher = (server.connect() for _ in range(4))
    by_channel("SUBSCRIBE", "news")
    by_pattern("PSUBSCRIBE", "n?w[a-z]")
    by_shard("SSUBSCRIBE", "news")
    commands = [each for i in range(500) for each in (["SET", "k", i], ["PUBLISH", "news", i])]
    assert publisher.pipeline(commands)[1::2] == [2] * 500
    assert publisher("SPUBLISH", "news", "sharded") == 1
    for i in range(500):
        assert by_channel.read() == [b"message", b"news", b"%d" % i]
        assert by_pattern.read() == [b"pmessage", b"n?w[a-z]", b"news", b"%d" % i]
    assert by_shard.read() == [b"smessage", b"news", b"sharded"]


def test_a_resp3_subscriber_gets_messages_while_it_is_blocked(server, client):
    subscriber = server.connect(3)
    subscriber("SUBSCRIBE", "c")
    subscriber.send("BLPOP", "q", 0)
    wait_until(lambda: client.info("clients")["blocked_clients"] == "1")
    client("PUBLISH", "c", "m")
    assert subscriber.read() == Typed(">", [b"message", b"c", b"m"])
    client("RPUSH", "q", "job")
    assert subscriber.read() == [b"q", b"job"]


def test_no_message_follows_the_reply_to_unsubscribe(client, server):
    for _ in range(50):
        client("SUBSCRIBE", "c")
        publisher = server.connect()
        publisher.send("PUBLISH", "c", "m")
        client.send("UNSUBSCRIBE")
        while client.read()[0] != b"unsubscribe":
            pass
        publisher.read()
        assert client("PING") == "PONG"


def test_disconnecting_and_reset_unsubscribe(server, client):
    leaving, resetting = server.connect(), server.connect()
    leaving("SUBSCRIBE", "c")
    resetting("PSUBSCRIBE", "*")
    leaving.close()
    assert resetting("RESET") == "RESET"
    wait_until(lambda: client("PUBLISH", "c", "m") == 0)
    assert client("PUBSUB", "CHANNELS") == []


def test_names_over_the_limit_are_refused(client):
    assert "at most" in client("PSUBSCRIBE", "*a" * 1000)
    assert "at most" in client("PUBLISH", "c" * 20000, "m")


def test_subscriptions_are_confirmed_while_replies_are_off(server):
    subscriber = server.connect(3)
    subscriber.send("CLIENT", "REPLY", "OFF")
    subscriber.send("SUBSCRIBE")
    subscriber.send("PING")
    assert subscriber("SUBSCRIBE", "a") == Typed(">", [b"subscribe", b"a", 1])


def test_a_large_message_is_not_copied_for_each_subscriber(server, client):
    subscribers = [server.connect() for _ in range(100)]
    for subscriber in subscribers:
        subscriber("SUBSCRIBE", "c")
    before = server.memory_bytes()
    payload = b"m" * (4 << 20)
    assert client("PUBLISH", "c", payload) == 100
    assert all(subscriber.read()[2] == payload for subscriber in subscribers)
    if "ASHLAR_SANITIZED" not in os.environ:
        assert server.memory_bytes("VmHWM") - before < 128 << 20


def test_patterns_that_take_too_long_fail_the_publisher_and_stall_no_one(server, client):
    server.connect()("PSUBSCRIBE", *(f"*{'a' * 1000}b{i}" for i in range(200)))
    assert "too long" in client("PUBLISH", "a" * 16000, "m")
    assert client("PUBLISH", "short", "m") == 0
