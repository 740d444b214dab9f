"""MULTI, EXEC and WATCH, and the interactive transactions of ASH.BEGIN."""
import threading
import time

import pytest

from client import NULL_ARRAY, Error
from servers import wait_until


def test_random_transactions_match_redis(pair):
    def step(pair):
        key = pair.random.choice(["a", "b", "c"])
        pair(*pair.random.choice([
            ["MULTI"], ["MULTI"], ["EXEC"], ["EXEC"], ["DISCARD"], ["WATCH", key], ["UNWATCH"],
            ["SET", key, pair.random.choice(["1", "x"])], ["INCR", key], ["GET", key], ["DEL", key],
            ["RPUSH", key, "e"], ["LPOP", key], ["SELECT", pair.random.randrange(2)], ["PING"],
            ["PUBLISH", key, "m"], pair.random.choice([["NOSUCH", key], ["GET"], ["FLUSHDB"]])]))

    for _ in range(3000):
        step(pair)
    pair("DISCARD")
    pair.compare_database()


@pytest.mark.parametrize("change", [
    ["SET", "k", "v"], ["DEL", "k"], ["FLUSHDB"], ["FLUSHALL"], ["RENAME", "k", "other"],
    ["EXPIRE", "k", 100], ["EVAL", "redis.call('SET', 'k', 'x')", 0]])
def test_a_change_by_another_client_aborts_exec(server, client, change):
    client("SET", "k", "v")
    client("WATCH", "k")
    assert not isinstance(server.connect()(*change), Error)
    assert client.pipeline([["MULTI"], ["SET", "done", 1], ["EXEC"]])[-1] == NULL_ARRAY
    assert client("EXISTS", "done") == 0


def test_expiry_aborts_exec(client):
    assert client.pipeline([["SET", "k", "v", "PX", 500], ["WATCH", "k"], ["GET", "k"]])[-1] == b"v"
    wait_until(lambda: client("EXISTS", "k") == 0)
    assert client.pipeline([["MULTI"], ["PING"], ["EXEC"]])[-1] == NULL_ARRAY


def test_flushing_many_keys_aborts_only_those_who_watch_one_of_them(server, client):
    client("MSET", *[part for i in range(5000) for part in (f"k{i}", i)])
    other = server.connect()
    client("WATCH", "k7")
    other("WATCH", "absent")
    server.connect()("FLUSHDB")
    assert client.pipeline([["MULTI"], ["PING"], ["EXEC"]])[-1] == NULL_ARRAY
    assert other.pipeline([["MULTI"], ["PING"], ["EXEC"]])[-1] == ["PONG"]


def test_an_exec_over_the_commit_limit_writes_nothing(start_server):
    client = start_server("--memory", "16M").connect()
    writes = [["SET", f"k{i}", "x" * 10000] for i in range(300)]
    assert client.pipeline([["MULTI"], *writes, ["EXEC"]])[-1].startswith("EXECABORT")
    assert client("DBSIZE") == 0


def test_a_long_read_inside_exec_moves_to_a_worker_and_runs_once(client):
    client("RPUSH", "list", *range(5000))
    replies = client.pipeline([["MULTI"], ["INCR", "n"], ["LRANGE", "list", 0, -1], ["EXEC"],
                               ["MULTI"], ["LRANGE", "list", 0, -1], ["GET", "n"], ["EXEC"]])
    assert replies[3][0] == 1 and replies[3][1] == replies[7][0] and replies[7][1] == b"1"
    assert len(replies[7][0]) == 5000


def test_a_transaction_reads_its_writes_and_hides_them_until_the_commit(server, client):
    other = server.connect()
    assert client("ASH.BEGIN") == "OK"
    client("SET", "k", 1)
    client("HSET", "h", *range(400))
    assert client("EVAL", "return redis.call('INCR', 'k')", 0) == 2
    assert (client("GET", "k"), client("HLEN", "h"), client("DBSIZE")) == (b"2", 200, 2)
    assert other("DBSIZE") == 0
    assert client("ASH.COMMIT") == "OK"
    assert (other("GET", "k"), other("HGET", "h", 398)) == (b"2", b"399")


@pytest.mark.parametrize("read, write", [
    (["GET", "k"], ["SET", "k", 1]), (["KEYS", "k*"], ["SET", "k2", 1]),
    (["DBSIZE"], ["SET", "x", 1]), (["HGET", "h", 0], ["HSET", "h", 0, "new"]),
    (["SCARD", "s"], ["SADD", "s", 1])])
def test_a_write_to_what_was_read_is_a_conflict(server, client, read, write):
    client("HSET", "h", *range(400))
    client(*read)
    client.pipeline([["ASH.BEGIN"], read, ["SET", "result", 1]])
    server.connect()(*write)
    assert client("ASH.COMMIT").startswith("TXCONFLICT")
    assert client("EXISTS", "result") == 0


def test_savepoints_undo_writes_and_messages(server, client):
    subscriber = server.connect()
    subscriber("SUBSCRIBE", "c")
    replies = client.pipeline([
        ["ASH.BEGIN"], ["SET", "a", 1], ["PUBLISH", "c", "kept"], ["ASH.SAVEPOINT", "s"],
        ["SET", "b", 1], ["PUBLISH", "c", "undone"], ["ASH.ROLLBACK", "TO", "s"],
        ["ASH.ROLLBACK", "TO", "unknown"], ["ASH.COMMIT"], ["PUBLISH", "c", "last"]])
    assert [i for i, reply in enumerate(replies) if isinstance(reply, Error)] == [7]
    assert client("KEYS", "*") == [b"a"]
    assert [subscriber.read()[2] for _ in range(2)] == [b"kept", b"last"]


def test_a_commit_wakes_waiters_and_aborts_watchers(server, client):
    waiter, watcher = server.connect(), server.connect()
    waiter.send("BLPOP", "q", 0)
    watcher("WATCH", "k")
    wait_until(lambda: client.info("clients")["blocked_clients"] == "1")
    client.pipeline([["ASH.BEGIN"], ["RPUSH", "q", "job"], ["SET", "k", 1], ["ASH.COMMIT"]])
    assert waiter.read() == [b"q", b"job"]
    assert watcher.pipeline([["MULTI"], ["EXEC"]])[-1] == NULL_ARRAY


def test_disconnecting_rolls_back(server, client):
    leaving = server.connect()
    leaving.pipeline([["ASH.BEGIN"], ["SET", "k", 1]])
    leaving.close()
    wait_until(lambda: client.info("clients")["connected_clients"] == "1")
    assert client("GET", "k") is None


def test_an_old_transaction_is_rolled_back_and_commits_nothing_afterwards(client):
    assert client("CONFIG", "SET", "transaction-time-limit", 100) == "OK"
    client.pipeline([["ASH.BEGIN"], ["SET", "a", 1]])
    wait_until(lambda: client("GET", "a") != b"1")
    assert client("SET", "b", 1).startswith("TXABORTED")
    assert client("ASH.COMMIT").startswith("TXABORTED")
    assert client("DBSIZE") == 0


def test_misuse_gets_errors(client):
    for command in (["ASH.COMMIT"], ["ASH.ROLLBACK"], ["ASH.SAVEPOINT", "s"]):
        assert "without ASH.BEGIN" in client(*command)
    client("ASH.BEGIN")
    for command in (["ASH.BEGIN"], ["MULTI"], ["WATCH", "k"], ["SUBSCRIBE", "c"]):
        assert "not allowed after ASH.BEGIN" in client(*command)
    assert client("BLPOP", "q", 0) == NULL_ARRAY
    assert client.pipeline([["ASH.ROLLBACK"], ["MULTI"], ["ASH.BEGIN"]])[-1].startswith("ERR")


@pytest.mark.parametrize("durability", ["process", "disk"])
def test_concurrent_increments_of_every_kind_are_all_counted(start_server, durability):
    server = start_server("--durability", durability, "--threads", 3)

    def plain(client):
        return client("INCR", "n")

    def watched(client):
        _, value = client.pipeline([["WATCH", "n"], ["GET", "n"]])
        reply = client.pipeline([["MULTI"], ["SET", "n", int(value or 0) + 1], ["EXEC"]])[-1]
        return reply != NULL_ARRAY

    def interactive(client):
        _, value = client.pipeline([["ASH.BEGIN"], ["GET", "n"]])
        return client.pipeline([["SET", "n", int(value or 0) + 1], ["ASH.COMMIT"]])[-1] == "OK"

    def count(client, increment):
        for _ in range(100):
            while not increment(client):
                pass

    threads = [threading.Thread(target=count, args=(server.connect(), increment))
               for increment in [plain, watched, interactive] * 2]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert server.connect()("GET", "n") == b"600"


def test_the_keys_that_a_transaction_has_read_are_limited(start_server):
    client = start_server("--client-memory", "8M").connect()
    client("ASH.BEGIN")
    replies = [client("MGET", "a", *(f"{i}:{j}" + "k" * 60000 for j in range(10)))
               for i in range(9)]
    assert "read too many keys" in replies[-1]


def test_a_key_that_one_client_saw_expire_is_not_revived_by_a_running_script(server, client):
    scripted = server.connect()
    script = """local kept = redis.call('PERSIST', 'k') local t = os.clock()
                while os.clock() - t < 0.6 do end return kept"""
    scripted("SET", "k", "v", "PX", 200)
    scripted.send("EVAL", script, 0)
    time.sleep(0.3)
    during = client("GET", "k")
    scripted.read()
    assert during == client("GET", "k")


def test_a_duplicate_in_a_unique_index_undoes_the_whole_exec(client):
    assert client("ASH.INDEX", "CREATE", "mail", "FIELD", "mail", "UNIQUE") == "OK"
    client("SET", "a", '{"mail": "x"}')
    replies = client.pipeline([["MULTI"], ["INCR", "n"], ["SET", "b", '{"mail": "x"}'], ["EXEC"]])
    assert replies[-1].startswith("DUPLICATE")
    assert client("KEYS", "*") == [b"a"]


def test_a_read_only_transaction_has_a_limit_of_its_own(server):
    client = server.connect()
    client("MSET", "a", 1, "b", 2)
    assert client("ASH.BEGIN", "READONLY") == "OK"
    for write in "SET a 2", "INCR a", "HSET h f v", "DEL a", "ASH.DELRANGE a z":
        assert "read-only" in client(*write.split())
    assert server.connect()("DEL", "b") == 1
    assert client("ASH.RANGE", "a", "", "COUNTONLY") == 2
    assert client("ASH.PREFIX", "", "COUNTONLY", "LIMIT", 1) == 1
    assert client("ASH.COMMIT") == "OK" and client("GET", "a") == b"1"
    assert client("CONFIG", "SET", "snapshot-time-limit", 1) == "OK"
    assert client("ASH.BEGIN", "READONLY") == "OK"
    wait_until(lambda: "TXABORTED" in str(client("GET", "a")))


def test_a_client_cannot_take_one_write_turn_after_another(client):
    def is_refused():
        replies = client.pipeline([["ASH.TURN", 1, 512], ["WAIT", 1, 100], ["ASH.TURN", 1, 0],
                                   ["ASH.TURN", 1, 512], ["ASH.TURN", 1, 0]])
        return (replies[0], replies[3]) == (1, 0)
    wait_until(is_refused)
