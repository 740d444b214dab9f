"""What Redis 7.2 and 7.4 have added or corrected, which Redis 7.0 as the reference cannot show."""
import pytest

from client import Typed
from servers import wait_until


def statistics(client, *names):
    fields = client.info("everything")
    return [float(fields[name]) for name in names]


@pytest.mark.parametrize("command", [
    "BLPOP list 0", "BRPOP list 0", "BRPOPLPUSH list to 0", "BLMOVE list to LEFT LEFT 0",
    "BZPOPMIN zset 0", "BZPOPMAX zset 0", "XREAD BLOCK 0 STREAMS stream 0",
    "XREADGROUP GROUP g c BLOCK 0 STREAMS stream >"])
def test_a_blocking_command_in_a_script_does_not_wait(client, command):
    script = "EVAL", "return redis.call(unpack(ARGV))", 0, *command.split()
    assert client("XGROUP", "CREATE", "stream", "g", 0, "MKSTREAM") == "OK"
    assert client(*script) is None
    client.pipeline([["RPUSH", "list", "found"], ["ZADD", "zset", 1, "found"],
                     ["XADD", "stream", "*", "f", "found"]])
    assert "b'found'" in repr(client(*script))


def test_a_script_does_not_wait_for_replicas(client):
    assert client("EVAL", "return redis.call('WAIT', 1, 0)", 0) == 0
    assert client("EVAL", "return redis.call('WAITAOF', 0, 1, 0)", 0) == [1, 0]
    after_write = "redis.call('SET', 'k', 1); return redis.call('WAITAOF', 1, 0, 0)"
    assert client("EVAL", after_write, 0) == [0, 0]


@pytest.mark.parametrize("command, error", [
    ("BITCOUNT none 0", "syntax"), ("BITPOS none 0 a b", "not an integer"),
    ("LPOS none a RANK -9223372036854775808", "out of range"),
    ("COMMAND GETKEYS ZINTERSTORE to 9 a", "Invalid arguments"),
    ("CLIENT KILL MAXAGE 0", "greater than 0"), ("CLIENT KILL MAXAGE x", "not an integer"),
    ("CONFIG SET latency-tracking-info-percentiles 101", "between 0 and 100")])
def test_bad_arguments_are_refused(client, command, error):
    assert error in client(*command.split())


def test_a_deleted_id_cannot_be_used_again(client):
    assert client.pipeline([["XADD", "s", "5-0", "a", "b"], ["XDEL", "s", "5-0"]]) == [b"5-0", 1]
    for options in [], ["MAXDELETEDID", "3-0"]:
        assert "smaller than current max_deleted" in client("XSETID", "s", "4-0", *options)
    assert client("XSETID", "s", "5-0") == "OK"
    assert "equal or smaller" in client("XADD", "s", "5-0", "a", "b")


def test_only_the_last_login_of_a_hello_counts(client):
    assert client("ACL", "SETUSER", "app", "on", ">pw", "+@all") == "OK"
    good, bad = ["AUTH", "app", "pw"], ["AUTH", "app", "bad"]
    for logins, user in (good + bad, b"default"), (bad + good, b"app"):
        assert client.pipeline([["HELLO", 2, *logins], ["ACL", "WHOAMI"]])[1] == user


def test_clients_are_killed_by_age(server, client):
    old = server.connect()
    wait_until(lambda: b" age=0 " not in old("CLIENT", "INFO"))
    assert [client("CLIENT", "KILL", "MAXAGE", seconds) for seconds in (1000, 1)] == [0, 1]
    with pytest.raises(ConnectionError):
        old.read()


def test_a_script_replies_before_its_own_message_arrives(server):
    client = server.connect(3)
    client("SUBSCRIBE", "c")
    assert client("EVAL", "return redis.call('PUBLISH', 'c', 'm')", 0) == 1
    assert client.read() == Typed(">", [b"message", b"c", b"m"])


def test_a_monitor_sees_a_blocking_command_once_when_it_begins(server, client):
    monitor, waiter = server.connect(), server.connect()
    assert monitor("MONITOR") == "OK"
    waiter.send("BLPOP", "list", 0)
    assert "BLPOP" in monitor.read()
    assert (client("RPUSH", "list", 1), waiter.read()[1], client("PING")) == (1, b"1", "PONG")
    assert "RPUSH" in monitor.read() and "PING" in monitor.read()


@pytest.mark.parametrize("classes, events", [
    ("Kh", "hexpired"), ("Kx", "expired"), ("KA", "hexpired del expired")])
@pytest.mark.parametrize("value", ["small", "large" * 200], ids=["small", "large"])
def test_the_last_fields_of_a_hash_give_hexpired(server, client, classes, events, value):
    listener = server.connect()
    assert client("HSET", "h", "a", value, "b", value) == 2
    assert client("CONFIG", "SET", "notify-keyspace-events", classes) == "OK"
    listener("SUBSCRIBE", "__keyspace@0__:h")
    assert client("HPEXPIRE", "h", 20, "FIELDS", 2, "a", "b") == [1, 1]
    expected = ["hexpire"] * (classes != "Kx") + events.split()
    assert [listener.read()[2].decode() for _ in expected] == expected
    assert statistics(client, "expired_subkeys") == [2]


def test_rates_rise_and_fall(client):
    def rates_after(count):
        client.pipeline([["ECHO", "x" * 100]] * count)
        return statistics(client, "instantaneous_ops_per_sec", "instantaneous_input_kbps",
                          "instantaneous_output_kbps")
    wait_until(lambda: min(rates_after(2000)) > 200)
    wait_until(lambda: rates_after(0)[0] <= 100)


def test_watchers_subscribers_and_waiters_are_counted(server, client):
    names = ("watching_clients", "total_watched_keys", "pubsub_clients", "total_blocking_keys",
             "total_blocking_keys_on_nokey")
    assert client("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM") == "OK"
    commands = ["WATCH a b c a", "WATCH a", "SUBSCRIBE a b", "BLPOP a b c s2 0",
                *["XREADGROUP GROUP g c BLOCK 0 STREAMS s >"] * 2]
    others = [server.connect() for _ in commands]
    for other, command in zip(others, commands):
        other.send(*command.split())
    wait_until(lambda: statistics(client, *names) == [2, 3, 1, 5, 1])
    assert b" watch=3\n" in client("CLIENT", "LIST")
    for other in others:
        other.close()
    wait_until(lambda: statistics(client, *names) == [0] * 5)


def test_errors_inside_transactions_and_scripts_count_once(client):
    client.pipeline([["SET", "k", 1], ["MULTI"], ["LLEN", "k"], ["HLEN", "k"], ["EXEC"],
                     ["EVAL", "redis.pcall('LLEN', 'k')", 0],
                     ["EVAL", "redis.call('LLEN', 'k')", 0]])
    assert client.info("errorstats") == {"errorstat_WRONGTYPE": "count=4"}


def test_refusals_are_counted_by_reason_and_their_log_is_bounded(server, client):
    assert client("ACL", "SETUSER", "app", "on", ">pw", "+get", "+publish") == "OK"
    assert client("CONFIG", "SET", "acllog-max-len", 2) == "OK"
    server.connect().pipeline([["AUTH", "app", "bad"], ["AUTH", "app", "pw"], *[["PING"]] * 2,
                               *[["GET", "k"]] * 3, *[["PUBLISH", "c", "m"]] * 4])
    names = [f"acl_access_denied_{reason}" for reason in ("auth", "cmd", "key", "channel")]
    assert statistics(client, *names) == [1, 2, 3, 4] and len(client("ACL", "LOG")) == 2


def test_the_percentiles_of_latency_can_be_chosen(client):
    assert client("CONFIG", "SET", "latency-tracking-info-percentiles", "0.0 99.99") == "OK"
    shown = client.info("latencystats")["latency_percentiles_usec_config|set"]
    assert [part.split("=")[0] for part in shown.split(",")] == ["p0", "p99.99"]
    assert client("CONFIG", "SET", "latency-tracking", "no") == "OK"
    assert client.info("latencystats") == {}
