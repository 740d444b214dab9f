"""connect() across processes, and on servers that need a login, fail, or redirect."""
import os
import signal
import socket
import subprocess
import time

import pytest

import ashlar
from support import BUILD, TIMEOUT_SECONDS, in_threads, python_command, run, run_python

# support.py finds these in tests/server.
from certificates import Authority
from cluster import Cluster
from gateways import lose_a_quorum
from servers import wait_until

PROGRAM = BUILD / "tools/ashlar"


@pytest.fixture
def program(monkeypatch):
    if not PROGRAM.exists():
        pytest.skip("needs the ashlar program")
    # A sanitized program has its own copy of the runtime that Python preloads.
    monkeypatch.delenv("LD_PRELOAD", raising=False)


def url_of(*servers, login=""):
    return f"redis://{login}" + ",".join(f"127.0.0.1:{server.port}" for server in servers)


def eventually(action, error):
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while True:
        try:
            return action()
        except error:
            assert time.monotonic() < deadline
            time.sleep(0.01)


def test_a_notebook_cell_runs_again(tmp_path):
    for expected in 1, 2, 3:
        db = ashlar.connect(tmp_path / "db")
        assert db.increment("runs") == expected
    with pytest.raises(ashlar.BusyError, match="connect.*lock_wait"):
        ashlar.open(db.path)
    db.close()


def test_a_holder_serves_without_the_gil(tmp_path):
    script = """
        import ashlar, ctypes, sys
        db = ashlar.connect(sys.argv[1])
        print(flush=True)
        ctypes.PyDLL(None).pause()
    """
    with subprocess.Popen(python_command(script, tmp_path), stdout=subprocess.PIPE) as holder:
        try:
            holder.stdout.readline()
            with ashlar.connect(tmp_path) as db:
                assert [db.increment("n") for _ in range(20)][-1] == 20
                holder.kill()
                assert db.increment("n") == 21
        finally:
            holder.kill()


@pytest.mark.parametrize("kind", ["folder", "url"])
def test_forked_workers_use_the_parents_database(tmp_path, start_server, kind):
    assert run_python("""
        import ashlar, os, sys
        db = ashlar.connect(sys.argv[1], durability="process")
        db["n"] = 0
        items = db.items()
        bound = db.begin_transaction()
        db["parent"] = 1
        for _ in range(3):
            if os.fork() == 0:
                for use in lambda: next(items), lambda: bound.get("n"):
                    try:
                        sys.exit(f"inherited: {use()}")
                    except ashlar.ForkError:
                        pass
                assert not db.in_transaction and "parent" not in db
                db.transact(lambda transaction: transaction.increment("n"))
                sys.exit()
        assert [os.wait()[1] for _ in range(3)] == [0, 0, 0]
        db.commit()
        print(dict(items), dict(db.items()))
    """, tmp_path / "db" if kind == "folder" else url_of(start_server())) == (
        "{'n': 0} {'n': 3, 'parent': 1}\n")


@pytest.mark.usefixtures("program")
def test_the_cli_writes_beside_an_application(tmp_path):
    rows = tmp_path / "rows.csv"
    rows.write_text("age\n5\n5\n")
    with ashlar.connect(tmp_path / "db") as db:
        db["n"] = 1
        assert run(PROGRAM, db.path, "increment", "n") == "2\n"
        run(PROGRAM, db.path, "import", rows, "--prefix", "row:")
        script = "begin\ndel n\nset k 1\ncommit\nindex create age on row: fields age\nexport\n"
        assert '{"key": "k", "value": 1}' in run(PROGRAM, db.path, input=script)
        assert "n" not in db and db.count_where("row:", "age = 5") == 2
        assert [index.name for index in db.indexes()] == ["age"]


@pytest.mark.usefixtures("program")
def test_a_folder_that_a_server_holds(tmp_path, start_server):
    server = start_server()
    client = server.connect()
    for command in "HSET h f v", "RPUSH l b a", "SADD s a", "ZADD z 2 a 1.5 b":
        client(*command.split())
    with ashlar.connect(server.dir) as db:
        db["k"] = 1
        assert client("GET", "k") == b"1"
        db.backup(tmp_path / "backups")
        for target in url_of(server), server.dir:
            assert run(PROGRAM, target, "members", "z") == "b\t1.5\na\t2\n"
        assert '[["f", "v"]]' in run(PROGRAM, server.dir, "members", "h", "--json")
        server.kill()
        stranger = start_server(port=server.port)
        assert db.increment("k") == 2 and stranger.connect()("DBSIZE") == 0
        assert list(map(db.get_collection, "hlsz")) == [
            {"f": "v"}, ["b", "a"], {"a"}, {"b": 1.5, "a": 2}]
        assert db.raw.get_collection(b"s") == {b"a"}


@pytest.mark.usefixtures("program")
def test_an_application_starts_while_the_cli_holds_the_folder(tmp_path):
    with subprocess.Popen([PROGRAM, tmp_path], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          bufsize=0) as cli:
        cli.stdin.write(b"increment n\n")
        assert cli.stdout.readline() == b"1\n"
        with ashlar.connect(tmp_path, timeout=TIMEOUT_SECONDS) as db:
            assert db.increment("n") == 2
            assert cli.communicate(b"increment n\n")[0] == b"3\n"
            assert db.increment("n") == 4


def test_a_server_restarts_beside_an_application(tmp_path, start_server):
    folder = tmp_path / ("deep" * 40)
    server = start_server("--dir", folder)
    with ashlar.connect(folder, timeout=TIMEOUT_SECONDS) as early:
        for done, end in (0, server.stop), (4, server.kill):
            end()
            with ashlar.connect(folder, timeout=TIMEOUT_SECONDS) as late:
                assert [late.increment("n"), early.increment("n")] == [done + 1, done + 2]
                server.start()
                assert [late.increment("n"), early.increment("n")] == [done + 3, done + 4]
    client = server.connect()
    assert [client("GET", "n"), client("DBSIZE"), client("KEYS", "*")] == [b"8", 1, [b"n"]]


def test_a_replicas_folder_is_never_written(start_server):
    primary, replica = start_server(), start_server()
    primary.connect()("SET", "n", 1)
    with ashlar.connect(replica.dir, timeout=TIMEOUT_SECONDS) as db:
        replica.connect()("REPLICAOF", "127.0.0.1", primary.port)
        assert eventually(lambda: db["n"], (KeyError, ashlar.Error)) == 1
        with pytest.raises(ashlar.ReadOnlyError):
            db["n"] = 2
        replica.kill()
        with pytest.raises(ashlar.BusyError, match="replica that is not running"):
            ashlar.connect(replica.dir, timeout=0.05)
        replica.flags = ["--replicaof", f"127.0.0.1:{primary.port}"]
        assert replica.start().connect()("REPLICAOF", "NO", "ONE") == "OK"
        replica.kill()
        assert db.increment("n") == 2


def test_the_folders_socket_gives_data_but_no_control(start_server, monkeypatch):
    server = start_server()
    admin = server.connect()
    admin("PING")
    monkeypatch.chdir(server.dir)
    assert os.stat(".server").st_mode & 0o777 == os.stat("LOCK").st_mode & 0o777
    with socket.socket(socket.AF_UNIX) as raw, raw.makefile("rb") as replies:
        raw.connect(".server")
        for command in "CONFIG SET timeout 1", "ACL LIST", "SHUTDOWN", "PUBLISH a b", "BGSAVE":
            raw.sendall(command.encode() + b"\r\n")
            assert replies.readline().startswith(b"-NOPERM")
        assert admin("ACL", "SETUSER", "default", ">sesame") == "OK"
        raw.sendall(b"INCR n\r\n")
        assert replies.readline() == b":1\r\n"


def test_ranges_and_snapshots_outlast_the_limit_of_transactions(start_server):
    server = start_server()
    client = server.connect()
    with ashlar.connect(url_of(server)) as db:
        db.update({str(n): n for n in range(3000)})
        client("CONFIG", "SET", "transaction-time-limit", 1)
        items, before = db.items(), db.snapshot()
        next(items)
        client("FLUSHDB")
        client("ASH.BEGIN")
        wait_until(lambda: "TXABORTED" in str(client("GET", "k")))
        assert len(list(items)) == 2999 and before.count() == 3000 and db.count() == 0


def test_a_forked_child_does_not_keep_connections_open(start_server):
    server = start_server()
    script = """
        import ashlar, os, sys
        snapshot = ashlar.connect(sys.argv[1]).snapshot()
        if os.fork() == 0:
            sys.stdin.read()
        os._exit(0)
    """
    with subprocess.Popen(python_command(script, url_of(server)), stdin=subprocess.PIPE) as parent:
        assert parent.wait() == 0
        client = server.connect()
        wait_until(lambda: client("CLIENT", "LIST").count(b"\n") == 1)


def test_signals_break_no_transaction(start_server):
    assert run_python("""
        import ashlar, signal, sys
        db = ashlar.connect(sys.argv[1], timeout=None)
        signal.signal(signal.SIGALRM, lambda *_: None)
        signal.setitimer(signal.ITIMER_REAL, 0.0002, 0.0002)
        for _ in range(1000):
            with db.transaction() as transaction:
                transaction.increment("n")
        signal.setitimer(signal.ITIMER_REAL, 0)
        print(db["n"])
    """, url_of(start_server())) == "1000\n"


def test_counters_with_a_ttl_do_not_conflict(start_server):
    server = start_server()
    with ashlar.connect(url_of(server)) as db:
        in_threads(*[lambda: [db.increment("n", ttl=999) for _ in range(50)]] * 4)
        assert db["n"] == 200 and db.ttl("n") > 1
    assert b"transaction_conflicts:0" in server.connect()("INFO", "everything")


def test_logins_never_show_the_password(tmp_path, start_server):
    authority = Authority(tmp_path / "ca")
    (tmp_path / "password").write_text("sesame/1\n")
    path = tmp_path / "socket"
    server = start_server(*authority.issue("server").flags(), "--unix-socket", path,
                          "--password-file", tmp_path / "password")
    place, trust = f"localhost:{server.port}", {"tls_ca_file": authority.root}
    for target, options in [(f"rediss://default:sesame%2F1@{place}", trust),
                            (f"unix://{path}", {"password": "sesame/1"}),
                            (server.dir, {"password": "sesame/1", **trust}), (server.dir, {})]:
        with ashlar.connect(target, **options) as db:
            assert db.increment("n") and "sesame" not in repr(db)
    for target, options, cause in [(f"rediss://:sesame@{place}", trust, "wrong user or password"),
                                   (f"rediss://{place}", trust, "needs a password"),
                                   (f"rediss://:sesame@{place}", {}, "does not verify"),
                                   (f"redis://:sesame@{place}", {}, "TLS"),
                                   (f"redis:/:sesame@{place}", {}, "bad URL")]:
        with pytest.raises(ashlar.Error, match=cause) as failure:
            ashlar.connect(target, **options)
        assert "sesame" not in str(failure.value)


def test_connections_are_pooled_and_restored(start_server):
    server = start_server()
    with ashlar.connect(url_of(server), timeout=2) as db:
        in_threads(*[lambda: [db.increment("n") for _ in range(50)]] * 4)
        assert server.connect()("CLIENT", "ID") < 12
        transaction = db.transaction()
        transaction["n"] = 0
        server.kill()
        with pytest.raises(ashlar.StorageError, match="refused"):
            db.increment("n")
        assert "refused" in db.statistics()["state"]
        server.start()
        with pytest.raises(ashlar.ConflictError):
            transaction.commit()
        assert db.increment("n") == 201


def test_a_stopped_server_times_out_and_a_write_is_not_repeated(start_server):
    server = start_server()
    writer, reader = [eventually(lambda: ashlar.connect(url_of(server), timeout=0.2), ashlar.Error)
                      for _ in range(2)]
    server.process.send_signal(signal.SIGSTOP)
    os.waitpid(server.process.pid, os.WUNTRACED)
    with pytest.raises(ashlar.UncertainError, match="may or may not"):
        writer.increment("n")
    with pytest.raises(ashlar.StorageError, match="no answer"):
        reader.count_where("", "a = 1")
    server.process.send_signal(signal.SIGCONT)
    assert eventually(lambda: writer.get("n"), ashlar.StorageError) in (None, 1)


def test_several_addresses_lead_to_the_primary(start_server):
    dead, primary = start_server(), start_server()
    replica = start_server("--replicaof", f"127.0.0.1:{primary.port}")
    dead.kill()
    with ashlar.connect(url_of(dead, replica, primary)) as db:
        db["n"] = 1
        with ashlar.connect(url_of(replica)) as copy:
            eventually(lambda: copy["n"], (KeyError, ashlar.Error))
        replica.connect()("REPLICAOF", "NO", "ONE")
        primary.connect()("REPLICAOF", "127.0.0.1", replica.port)
        assert db.increment("n") == 2
        replica.kill()
        assert eventually(lambda: "n" in db, ashlar.Error)


def test_readers_return_from_a_replica_and_transactions_follow_a_failover(start_server):
    first, second, dead = start_server(), start_server(), start_server()
    dead.kill()
    second.connect().pipeline([["SET", "stale", 1], ["REPLICAOF", "127.0.0.1", dead.port]])
    first.connect()("SET", "n", 1)
    first.kill()
    with ashlar.connect(url_of(first, second)) as db:
        assert db.keys() == ["stale"]
        first.start()
        wait_until(lambda: db.get("n") == 1 and db.keys() == ["n"])
        first.connect()("REPLICAOF", "127.0.0.1", dead.port)
        second.connect()("REPLICAOF", "NO", "ONE")
        assert db.transact(lambda transaction: transaction.increment("n", 5)) == 5


def test_a_clusters_feed_continues_across_a_split_and_a_failover(tmp_path):
    def write_and_follow(db, feed, value):
        waiting = set("abcdefghijklmnop")
        for key in waiting:
            eventually(lambda: db.get(key) == value or db.set(key, value),
                       ashlar.UncertainError)
        while waiting:
            commit = feed.poll(TIMEOUT_SECONDS)
            assert commit.sequence > 0 and {change.value for change in commit.changes} == {value}
            waiting.remove(commit.changes[0].key)
            feed = db.changes(after=commit.token) if len(waiting) % 5 == 0 else feed
        return feed

    cluster = Cluster(tmp_path / "cluster", shards=1)
    try:
        with ashlar.connect(url_of(*cluster.start().nodes), timeout=TIMEOUT_SECONDS) as db:
            feed = write_and_follow(db, db.changes(), 1)
            cluster.client()("ASH.CLUSTER", "SPLIT", 1)
            wait_until(lambda: len(cluster.shards()) > 1, TIMEOUT_SECONDS)
            cluster.settle()
            feed = write_and_follow(db, feed, 2)
            cluster.leader_of("a").kill()
            write_and_follow(db, feed, 3)
            write_and_follow(db, db.changes(), 4)
            for token in "nonsense", feed.token + ",", ",1:x":
                with pytest.raises(ashlar.InvalidArgumentError):
                    db.changes(after=token)
            many = dict.fromkeys((f"{{x}}{n}" for n in range(3000)), 0)
            eventually(lambda: db.update(many), ashlar.UncertainError)
            feed = db.changes()
            eventually(db.clear, ashlar.UncertainError)
            with pytest.raises(ashlar.Error, match="range deletion"):
                while feed.poll(TIMEOUT_SECONDS):
                    pass
    finally:
        for node in cluster.running():
            node.kill()


def test_a_cluster_fails_over_and_then_fails_promptly(tmp_path):
    def count_up(db, key):
        return eventually(lambda: db.transact(lambda t: t.increment(key)), ashlar.UncertainError)

    cluster = Cluster(tmp_path / "cluster", shards=3)
    try:
        url = url_of(*cluster.start().nodes)
        with ashlar.connect(url, timeout=TIMEOUT_SECONDS) as db:
            terms = [row[5] for row in cluster.shards()]
            before = sum(node.call("CLIENT", "ID") for node in cluster.nodes)
            counts = {key: count_up(db, key) for key in "abc" * 20}
            opened = sum(node.call("CLIENT", "ID") for node in cluster.nodes) - before
            assert opened < 30 or terms != [row[5] for row in cluster.shards()]
            cluster.nodes[0].kill()
            assert all(count_up(db, key) > count for key, count in counts.items())
            assert db.count() == 3 and db.count("b") == 1 and db.keys() == list("abc")
        for folder in cluster.nodes[0].dir, cluster.nodes[0].dir / "shard-1", cluster.nodes[1].dir:
            with pytest.raises(ashlar.InvalidArgumentError, match="cluster's node"):
                ashlar.connect(folder)
        with eventually(lambda: ashlar.connect(url, timeout=0.5), ashlar.Error) as db:
            cluster.nodes[1].kill()
            with pytest.raises((ashlar.BusyError, ashlar.StorageError, ashlar.UncertainError)):
                db.transact(lambda t: t.increment("a"))
    finally:
        for node in cluster.running():
            node.kill()


@pytest.mark.skipif(not (BUILD / "tools/libashlar_raft.so").exists(), reason="needs a cluster")
def test_a_cluster_redirects(tmp_path):
    cluster = Cluster(tmp_path / "cluster", shards=3)
    try:
        with ashlar.connect(url_of(*cluster.start().nodes), timeout=TIMEOUT_SECONDS) as db:
            for number, key in enumerate("abcdef"):
                eventually(lambda: db.set(key, {"n": number}), ashlar.UncertainError)
            assert db.keys() == list("abcdef") and db.count_where("", "n > 1") == 4
            assert db.get_many(["a", "b"]) == [{"n": 0}, {"n": 1}]
            pair = {"{x}1": 1, "{x}2": 2}
            eventually(lambda: db.transact(lambda t: t.update(pair, ttl=99)), ashlar.UncertainError)
            assert dict(db.items("{x}")) == pair
            with pytest.raises(ashlar.InvalidArgumentError, match="hash tag"):
                db.update({"a": 1, "b": 2})
    finally:
        cluster.stop()


def test_calls_on_a_few_keys_need_only_their_shards(tmp_path):
    cluster = Cluster(tmp_path / "cluster", nodes=5, gateway=True)
    try:
        _, (first, second, *_) = lose_a_quorum(cluster.start())
        with ashlar.connect(f"redis://127.0.0.1:{cluster.running()[0].gateway_port}") as db:
            db.update({first: 100, second: 0}, ttl=1000)
            moved = db.transact(lambda tx: (tx.increment(first, -1), tx.increment(second)))
            assert moved == (99, 1)
            tagged = f"{{{first}}}document"
            assert db.setdefault(tagged, {"a": 1}) == {"a": 1}
            db.patch(tagged, {"b": 2})
            assert db.compare_and_set(second, 1, 2)
            assert list(db.keys(f"{{{first}}}")) == [tagged]
            assert db.pop(tagged) == {"a": 1, "b": 2}
    finally:
        for node in cluster.running():
            node.kill()


def test_calls_go_to_another_gateway_when_a_node_dies_or_hangs(tmp_path):
    def transfer(tx):
        tx.increment("balance", -1), tx.increment("pending")

    cluster = Cluster(tmp_path / "cluster", shards=4, gateway=True)
    try:
        first, second, _ = cluster.start().nodes
        url = "redis://" + ",".join(f"127.0.0.1:{node.gateway_port}" for node in cluster.nodes)
        with ashlar.connect(url, timeout=6) as db:
            db.update({"balance": 100, "pending": 0})
            db.transact(transfer)
            feed, snapshot, open_one = db.changes("balance"), db.snapshot(), db.transaction()
            transfer(open_one)
            first.kill()
            with pytest.raises(ashlar.ConflictError):
                open_one.commit()
            with pytest.raises(ashlar.AbortedError):
                snapshot.get("balance")
            db.transact(transfer)
            assert list(db.items()) == [("balance", 98), ("pending", 2)]
            assert feed.poll(TIMEOUT_SECONDS).changes[0].value == 98
            first.start()
            cluster.settle()
            second.process.send_signal(signal.SIGSTOP)
            assert db.get("balance") == 98
            db.transact(transfer)
            assert db.get("pending") == 3
    finally:
        for node in cluster.running():
            node.kill()


def test_a_queued_write_that_fails_on_a_nodes_port_commits_nothing(tmp_path):
    cluster = Cluster(tmp_path / "cluster", nodes=1, shards=1)
    try:
        with ashlar.connect(url_of(*cluster.start().nodes), timeout=TIMEOUT_SECONDS) as db:
            db.create_index("tags", "{a}", "tags")
            db["{a}d"] = {"n": 0}

            def add(transaction, tags):
                transaction.patch("{a}d", {"$inc": {"n": 1}})
                transaction["{a}e"] = {"tags": list(range(tags))}

            db.transact(lambda transaction: add(transaction, 1))
            with pytest.raises(ashlar.TooLargeError):
                db.transact(lambda transaction: add(transaction, 10_001))
            assert db.get_many(["{a}d", "{a}e"]) == [{"n": 1}, {"tags": [0]}]
    finally:
        cluster.stop()
