"""The gateway while nodes die, shards split and move, and backups are taken."""
import contextlib
import itertools
import json
import os
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from admin_port import add_admin_ports
from client import Error
from gateways import Bank, keys_on_shards
from servers import UNDER_TSAN, run_to_exit, wait_until
from test_metrics import Scrape


def wait_for_progress(bank, client):
    before = list(bank.done)
    while any(now < then + 2 for now, then in zip(bank.done, before)):
        bank.check(client)
        assert bank.errors == []


def test_transfers_keep_their_total_through_deaths_splits_and_moves(make_cluster):
    cluster = make_cluster(shards=3, gateway=True).start()
    client = cluster.nodes[0].gateway()
    assert client.pipeline([["SELECT", 5], *(["SET", number, 1] for number in range(50)),
                            ["SELECT", 0]])[-1] == "OK"
    with Bank(cluster) as bank:
        wait_for_progress(bank, client)
        cluster.nodes[1].kill()
        wait_for_progress(bank, client)
        cluster.nodes[1].start()
        cluster.settle()
        assert not isinstance(client("ASH.CLUSTER", "SPLIT", 1), Error)
        cluster.join()
        cluster.settle()
        wait_for_progress(bank, client)
    bank.check(client)
    assert client.pipeline([["SELECT", 5], ["DBSIZE"]]) == ["OK", 50]


@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGSTOP])
def test_a_change_of_leader_is_a_pause_and_no_write_runs_twice(make_cluster, fault):
    cluster = make_cluster(shards=3, gateway=True).start()
    keys = keys_on_shards(cluster)
    victim = cluster.leader_of(keys[0])
    gateway = next(node for node in cluster.nodes if node is not victim)
    commands = [["INCR", f"{{{keys[0]}}}{number}"] for number in range(4)] + [
        ["EVAL", "redis.call('INCR', KEYS[2]) return redis.call('INCR', KEYS[1])", 2,
         f"{{{first}}}s{number}", f"{{{second}}}t{number}"]
        for number, (first, second) in enumerate(itertools.permutations(keys, 2))]
    replies = [[] for _ in commands]
    is_over = threading.Event()

    def repeat(client, command, own):
        while not is_over.is_set():
            own.append(client(*command))

    blocked = gateway.gateway()
    blocked.send("BLPOP", keys[0], 0)
    threads = [threading.Thread(target=repeat, args=[gateway.gateway(), *each])
               for each in zip(commands, replies)]
    for thread in threads:
        thread.start()
    try:
        wait_until(lambda: min(map(len, replies)) > 10)
        victim.process.send_signal(fault)
        counts = [len(own) for own in replies]
        wait_until(lambda: all(len(own) > count + 10 for own, count in zip(replies, counts)))
    finally:
        victim.process.send_signal(signal.SIGCONT)
        time.sleep(0.5)
        is_over.set()
        for thread in threads:
            thread.join()
    client = gateway.gateway()
    for command, own in zip(commands, replies):
        assert own == list(range(1, len(own) + 1))
        assert int(client("GET", command[-1])) == len(own)
    assert client("RPUSH", keys[0], "job") == 1
    assert blocked.read() == [keys[0].encode(), b"job"]


def test_the_locks_of_a_dead_coordinator_end_within_five_seconds(make_cluster):
    cluster = make_cluster(shards=3, gateway=True).start()
    keys = keys_on_shards(cluster)
    script = "redis.call('MSET', KEYS[1], 1, KEYS[2], 1, KEYS[3], 1) while true do end"
    observer = cluster.nodes[0].connect()
    cluster.nodes[0].gateway().send("EVAL", script, 3, *keys)
    wait_until(lambda: "cmdstat_mset" in observer.info("commandstats"))
    cluster.nodes[0].kill()
    begun = time.monotonic()
    assert cluster.nodes[1].gateway()("MGET", *keys) == [None] * 3
    assert time.monotonic() - begun < 5


def test_a_backup_under_load_is_restored_whole_by_one_command(make_cluster, tmp_path):
    cluster = make_cluster(shards=4, gateway=True)
    folders = [tmp_path / f"backups{number}" for number in range(3)]
    for node, folder in zip(cluster.nodes, folders):
        folder.mkdir()
        node.set_flag("--backup-dir", folder)
    client = cluster.start().nodes[0].gateway()
    with Bank(cluster) as bank:
        for _ in range(2):
            wait_for_progress(bank, client)
            assert len(client("ASH.CLUSTER", "BACKUP")) == 4
    cluster.stop()

    restored = make_cluster(gateway=True)

    def restore(*sources):
        return run_to_exit("restore", "--dir", restored.nodes[0].dir, "--from", *sources)

    assert "lacks the shard of slot" in restore(folders[0]).stderr
    assert "with 4 shards" in restore(*folders).stdout
    assert "is not empty" in restore(*folders).stderr
    client = restored.start().nodes[1].gateway()
    bank.check(client)
    assert set(client("MGET", *bank.accounts)) != {b"100"}


def user(mail):
    return json.dumps({"mail": mail})


def test_unique_indexes_hold_across_shards_and_ports(make_cluster):
    cluster = make_cluster(shards=4, gateway=True).start()
    client, direct = cluster.nodes[0].gateway(), cluster.client()
    keys = keys_on_shards(cluster, "user:")
    create = ["ASH.INDEX", "CREATE", "mail", "PREFIX", "user:", "FIELD", "mail", "UNIQUE"]
    assert client("MSET", keys[0], user("a"), keys[1], user("a")) == "OK"
    assert client(*create).startswith("DUPLICATE")
    assert b"failed" in client("ASH.INDEX", "LIST")[0]
    assert client("SET", keys[1], user("b")) == client("ASH.INDEX", "DROP", "mail") == "OK"
    assert client(*create) == "OK"

    for each in (client, direct):
        assert each("SET", keys[2], user("a")) == (
            f"DUPLICATE unique index 'mail': the values (\"a\") of key '{keys[2]}' are those of "
            f"key '{keys[0]}' already")
    assert client("MSET", keys[2], user("c"), keys[3], user("c")).startswith("DUPLICATE")
    assert client.pipeline([["SET", keys[2], user("c")], ["SET", keys[3], user("c")]])[0] == "OK"
    assert client("MSET", keys[0], user("b"), keys[1], user("a")) == "OK"
    assert direct("DEL", keys[0]) == 1 and direct("SET", keys[3], user("b")) == "OK"
    assert client.pipeline([["ASH.BEGIN"], ["SET", keys[0], user("b")],
                            ["ASH.COMMIT"]])[2].startswith("DUPLICATE")

    racers = [node.gateway() for node in cluster.nodes] + [cluster.nodes[0].gateway()]
    for number in range(25):
        if number == 10:
            assert not isinstance(client("ASH.CLUSTER", "SPLIT", 1), Error)
        for at, racer in enumerate(racers):
            racer.send("SET", f"user:{number}:{at}", user(number))
        assert sorted(racer.read().split()[0] for racer in racers) == ["DUPLICATE"] * 3 + ["OK"]


def test_unique_values_of_chunked_expiring_and_pipelined_documents(make_cluster):
    cluster = make_cluster(shards=4, gateway=True)
    admin = add_admin_ports(cluster)[0]
    client, keys = cluster.start().nodes[0].gateway(), keys_on_shards(cluster, "user:")
    assert client("ASH.INDEX", "CREATE", "mail", "PREFIX", "user:", "FIELD", "mail",
                  "UNIQUE") == client("SET", keys[0], user("a")) == "OK"
    for last in (keys[0], keys[1]):
        replies = client.pipeline([["SET", keys[1], user("a")], ["GET", keys[1]], ["DEL", last]])
        assert replies[0].startswith("DUPLICATE") and replies[1] is None
        assert client("SET", keys[0], user("a")) == "OK"

    assert client("SET", keys[1], '{"mail":"a","more":"' + "x" * 70000) == "OK"
    assert client("APPEND", keys[1], '"}').startswith("DUPLICATE")
    assert client("SETRANGE", keys[1], 9, "b") + 2 == client("APPEND", keys[1], '"}')
    assert client("SET", keys[2], user("b")).startswith("DUPLICATE")
    assert client("SETRANGE", keys[1], 9, "c") > 70000 and client("SET", keys[2], user("b")) == "OK"

    def commits():
        return Scrape(admin)("cluster_transaction_commits_total")
    before = commits()
    assert client("EXPIRE", keys[0], 100) == 1 and commits() == before
    assert client("PERSIST", keys[0]) == 1 and commits() > before


def test_a_feed_has_a_chunked_string_that_was_made_across_shards(make_cluster):
    cluster = make_cluster(shards=2, gateway=True).start()
    client, keys = cluster.nodes[0].gateway(), keys_on_shards(cluster)
    feed = cluster.leader_of(keys[0]).connect()
    feed("ASH.SHARD", next(row[0] for row in cluster.shards() if row[1].startswith("0-")))
    token = feed("ASH.CHANGES")[0]
    client("SET", keys[0], "a" * 70000)
    assert client.pipeline([["APPEND", keys[0], "b"], ["SET", keys[1], 1]]) == [70001, "OK"]
    client("DEL", keys[0])
    wait_until(lambda: feed.info("ashlar")["ashlar_swept_collections"] != "0")
    changes = feed("ASH.CHANGES", "AFTER", token)
    assert "aab" in str(changes) + str(feed("ASH.CHANGES", "AFTER", changes[0]))


@pytest.mark.parametrize("shards", [1, 2])
def test_large_replies_to_many_clients_take_turns(make_cluster, shards):
    def size_of_reply(client):
        # On a slow host the last turns come after a request's time limit.
        for _ in range(4):
            reply = client("MGET", *keys)
            if isinstance(reply, list):
                return len(reply[0])
            assert reply.startswith("TRYAGAIN")
        return reply

    cluster = make_cluster(shards=2, gateway=True).start()
    keys = keys_on_shards(cluster)[:shards]
    leader = cluster.leader_of(keys[0])
    node = next(node for node in cluster.nodes if node is not leader)
    clients, size = (8, 1 << 20) if UNDER_TSAN else (40, 8 << 20)
    assert node.gateway()("SET", keys[0], "v" * size) == "OK"
    before = leader.memory_bytes("VmHWM")
    with ThreadPoolExecutor(clients) as pool:
        sizes = pool.map(size_of_reply, [node.gateway() for _ in range(clients)])
        assert list(sizes) == [size] * clients
    if "ASHLAR_SANITIZED" not in os.environ:
        assert leader.memory_bytes("VmHWM") < before + (160 << 20)


def test_a_standalone_folder_with_a_unique_index_and_databases_becomes_a_cluster(
        make_cluster, start_server):
    cluster = make_cluster(shards=4, gateway=True)
    standalone = start_server("--dir", cluster.nodes[0].dir)
    replies = standalone.connect().pipeline([
        ["ASH.INDEX", "CREATE", "mail", "PREFIX", "user:", "FIELD", "mail", "UNIQUE"],
        *(["SET", f"user:{number}", user(number)] for number in range(100)),
        ["SELECT", 2], *(["SET", number, 1] for number in range(100))])
    assert set(replies) == {"OK"} and standalone.stop() == 0
    client = cluster.start().nodes[1].gateway()
    for number in range(0, 100, 10):
        assert client("SET", "user:new", user(number)).startswith("DUPLICATE")
    assert client("ASH.COUNT", "user:") == 100
    assert client.pipeline([["SELECT", 2], ["DBSIZE"]]) == ["OK", 100]


@pytest.mark.parametrize("through", ["gateway", "client port"])
def test_a_command_that_a_shutdown_cancels_can_be_tried_again(make_cluster, through):
    cluster = make_cluster(nodes=1, shards=2, gateway=True).start()
    [node], keys = cluster.nodes, keys_on_shards(cluster)
    endless = "redis.log(redis.LOG_WARNING, 'looping') while true do redis.call('GET', KEYS[1]) end"
    if through == "gateway":
        client = node.gateway()
        client.send("EVAL", "redis.call('SET', KEYS[2], 1) " + endless, 2, *keys)
    else:
        client = node.connect()
        client.send("EVAL_RO", endless, 1, keys[0])
    wait_until(lambda: "looping" in node.log.read_text())
    node.process.terminate()
    assert client.read().startswith("TRYAGAIN")
    client.close()
    assert node.stop() == 0
    assert node.start().gateway()("EXISTS", *keys) == 0


def test_requests_that_a_stop_cancels_are_not_reported_as_busy(make_cluster):
    """Clients go to another gateway only if the error names the stop."""
    cluster = make_cluster(shards=8, gateway=True).start()
    keys = keys_on_shards(cluster)
    writes = [["MSET", *(word for key in keys for word in (key, 1))]]
    reads = [["ASH.BEGIN", "READONLY"], ["GET", keys[0]], ["ASH.ROLLBACK"]]

    def repeat(client, commands):
        errors = set()
        with contextlib.suppress(OSError):
            while True:
                errors.update(each for each in client.pipeline(commands) if isinstance(each, Error))
        return errors

    for node in cluster.nodes:
        with ThreadPoolExecutor(8) as pool:
            runs = [pool.submit(repeat, node.gateway(), each) for each in [reads, writes] * 4]
            time.sleep(0.2)
            assert node.stop() == 0
        assert not [error for run in runs for error in run.result() if "held the keys" in error]
        node.start()
        cluster.settle()
