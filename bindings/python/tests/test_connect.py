"""connect() across processes, and on servers that need a login, fail, or redirect."""
import os
import signal
import subprocess
import time

import pytest

import ashlar
from support import BUILD, TIMEOUT_SECONDS, in_threads, python_command, run, run_python

# support.py finds these in tests/server.
from certificates import Authority
from cluster import Cluster

PROGRAM = BUILD / "tools/ashlar"
needs_program = pytest.mark.skipif(not PROGRAM.exists(), reason="needs the ashlar program")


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


@needs_program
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


@needs_program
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


def test_logins_never_show_the_password(tmp_path, start_server):
    authority = Authority(tmp_path / "ca")
    (tmp_path / "password").write_text("sesame/1\n")
    socket = tmp_path / "socket"
    server = start_server(*authority.issue("server").flags(), "--unix-socket", socket,
                          "--password-file", tmp_path / "password")
    place, trust = f"localhost:{server.port}", {"tls_ca_file": authority.root}
    for target, options in [(f"rediss://default:sesame%2F1@{place}", trust),
                            (f"unix://{socket}", {"password": "sesame/1"}),
                            (server.dir, {"password": "sesame/1", **trust})]:
        with ashlar.connect(target, **options) as db:
            assert db.increment("n") and "sesame" not in repr(db)
    for target, options, cause in [(f"rediss://:sesame@{place}", trust, "wrong user or password"),
                                   (server.dir, trust, "needs a password"),
                                   (f"rediss://:sesame@{place}", {}, "does not verify"),
                                   (f"redis://:sesame@{place}", {}, "TLS"),
                                   (f"redis:/:sesame@{place}", {}, "bad URL")]:
        with pytest.raises(ashlar.Error, match=cause) as failure:
            ashlar.connect(target, **options)
        assert "sesame" not in str(failure.value)


def test_connections_are_pooled_and_restored(start_server):
    server = start_server()
    with ashlar.connect(url_of(server)) as db:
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
        assert eventually(lambda: db.increment("n"), ashlar.ReadOnlyError) == 2
        replica.kill()
        assert eventually(lambda: "n" in db, ashlar.Error)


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
