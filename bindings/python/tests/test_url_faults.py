"""connect() to servers that freeze, restart or fail over, and under a silent name server."""
import asyncio
import contextlib
import itertools
import os
import signal
import threading
import time
import types

import pytest

import ashlar
import ashlar.aio
from support import in_threads, python_command, run
from test_connect import eventually, url_of
from test_folder_faults import started

# support.py finds these in tests/server.
from cluster import Cluster
from hanging_calls import Hangs
from proxy import Proxy
from servers import wait_until

needs_preloading = pytest.mark.skipif("LD_PRELOAD" in os.environ, reason="under a sanitizer")


def freeze(process):
    process.send_signal(signal.SIGSTOP)
    os.waitpid(process.pid, os.WUNTRACED)


def fill_pool(db, links=6):
    with contextlib.ExitStack() as stack:
        for _ in range(links):
            stack.enter_context(db.snapshot())


def test_a_failover_behind_one_address(start_server):
    first = start_server()
    second = start_server("--replicaof", f"127.0.0.1:{first.port}")
    with (contextlib.closing(Proxy(first.port)) as proxy,
          ashlar.connect(url_of(proxy), timeout=60) as db):
        fill_pool(db)
        db["n"] = 1
        wait_until(lambda: second.connect()("GET", "n") == b"1")
        assert first.connect()("FAILOVER") == "OK"
        wait_until(lambda: second.connect()("ROLE")[0] == b"master")
        threading.Timer(0.3, setattr, [proxy, "target", second.port]).start()
        assert db.increment("n") == 2
        freeze(first.process)
        fill_pool(db)
        assert db.transact(lambda transaction: transaction.increment("n")) == 3


@needs_preloading
@pytest.mark.parametrize("is_frozen", [False, True])
def test_a_name_whose_first_address_is_a_replica_or_silent(tmp_path, start_server, is_frozen):
    primary = start_server()
    with started(["sh", "-c", 'echo; exec "$@"', "-", os.environ["ASHLAR_SERVER"],
                  "--dir", tmp_path / "replica", "--bind", "127.0.0.2", "--admin-port", "0",
                  "--port", str(primary.port),
                  "--replicaof", f"127.0.0.1:{primary.port}"]) as other:
        eventually(lambda: ashlar.connect(f"redis://127.0.0.2:{primary.port}"), ashlar.Error)
        if is_frozen:
            freeze(other)
        assert run(*python_command("""
            import ashlar, sys
            db = ashlar.connect(sys.argv[1], timeout=4)
            print(db.increment("n"), db.transact(lambda transaction: transaction.increment("n")))
        """, f"redis://pair.test:{primary.port}"), env=Hangs(tmp_path).environment) == "1 2\n"


@needs_preloading
def test_a_silent_name_server(tmp_path, start_server):
    assert run(*python_command("""
        import ashlar, os, sys
        db = ashlar.connect(sys.argv[1])
        open(os.environ["ASHLAR_HANGS"], "w").close()
        print(db.transact(lambda transaction: transaction.increment("n")))
        try:
            ashlar.connect(sys.argv[1], timeout=0.3)
        except ashlar.StorageError as error:
            print(str(error).split(": ")[-1])
    """, f"redis://db.test:{start_server().port}"), env=Hangs(tmp_path).environment,
               timeout=30) == "1\nno answer from the name server\n"


def test_a_handle_learns_of_a_frozen_gateway_once(tmp_path):
    cluster = Cluster(tmp_path / "cluster", shards=8, gateway=True)
    try:
        places = ",".join(f"127.0.0.1:{node.gateway_port}" for node in cluster.start().nodes)
        with ashlar.connect(f"redis://{places}", timeout=4) as db:
            fill_pool(db)
            freeze(cluster.nodes[0].process)
            with pytest.raises(ashlar.UncertainError):
                db["n"] = 0
            eventually(db.count, ashlar.Error)
            with contextlib.ExitStack() as stack:
                for expected in range(1, 7):
                    assert db.increment("n") == expected
                    stack.enter_context(db.snapshot())  # the next write needs another link
    finally:
        for node in cluster.running():
            node.kill()


class StoppingGateway(Proxy):
    """Answers the first read of the value 4242 as a gateway does whose stop cancels that read."""

    def _pump(self, source, sink, to_primary):
        def recv(size):
            data = source.recv(size)
            if to_primary or self.has_struck.is_set() or b"$4\r\n4242\r\n" not in data:
                return data
            self.has_struck.set()
            return data.replace(b"$4\r\n4242\r\n", b"-TRYAGAIN the node is stopping\r\n")

        super()._pump(types.SimpleNamespace(recv=recv, shutdown=source.shutdown), sink, to_primary)


@pytest.mark.parametrize("call, addresses", [
    (lambda db: db["n"], 2), (lambda db: db.transact(lambda transaction: transaction["n"]), 1),
    (lambda db: db.transact(lambda transaction: transaction["n"]), 2)])
def test_a_call_outlives_the_stop_of_its_gateway(tmp_path, call, addresses):
    [node] = Cluster(tmp_path / "cluster", nodes=1, shards=2, gateway=True).start().nodes
    try:
        node.gateway()("SET", "n", 4242)
        with contextlib.closing(StoppingGateway(node.gateway_port)) as proxy:
            places = [f"127.0.0.1:{port}" for port in (proxy.port, node.gateway_port)][:addresses]
            with ashlar.connect("redis://" + ",".join(places)) as db:
                assert call(db) == 4242 and proxy.has_struck.is_set()
    finally:
        node.kill()


@pytest.mark.parametrize("call", [lambda db: db.increment("n", 0), lambda db: dict(db.items())["n"],
                                  lambda db: db.transact(lambda transaction: transaction["n"])])
def test_calls_wait_for_a_restart(start_server, call):
    server = start_server()
    with ashlar.connect(url_of(server), timeout=60) as db:
        db["n"] = 7
        server.kill()
        (restart := threading.Timer(0.3, server.start)).start()
        try:
            assert call(db) == 7
        finally:
            restart.join()


def test_queued_calls_to_a_frozen_server_share_one_timeout(start_server):
    async def main():
        async with ashlar.aio.connect(url_of(server) + "?socket_timeout=2") as db:
            freeze(server.process)
            begun = time.monotonic()
            calls = [call("k") for call in (db.get, db.increment, db.count_where, db.keys) * 50]
            errors = await asyncio.gather(*calls, return_exceptions=True)
            assert 1.5 < time.monotonic() - begun < 3.9
            for error in errors:
                # A call that stays unsent is busy if the last one to time out was a write.
                is_unsent = isinstance(error, ashlar.BusyError) and "was not sent" in str(error)
                assert is_unsent or type(error) in (ashlar.StorageError, ashlar.UncertainError)

    server = start_server()
    asyncio.run(main())


def test_concurrent_gets_share_connections_and_keep_their_own_outcomes(start_server):
    async def main():
        async with ashlar.aio.connect(url_of(server)) as db:
            await db.update({str(n): n for n in range(599)})
            values = await asyncio.gather(*[db.get(str(n), 599) for n in range(600)])
            assert values == list(range(600)) and client("CLIENT", "LIST").count(b"\n") <= 9
            *values, wrong, bad = await asyncio.gather(
                *map(db.raw.get, [*"0123456789", "hash", ""]), return_exceptions=True)
            assert b"".join(values) == b"0123456789"
            assert (type(wrong), type(bad)) == (ashlar.WrongTypeError, ashlar.InvalidArgumentError)

    server = start_server()
    (client := server.connect())("HSET", "hash", "f", "v")
    asyncio.run(main())


@pytest.mark.parametrize("kind", ["server", "holder"])
def test_control_c_ends_a_wait(tmp_path, start_server, kind):
    with contextlib.ExitStack() as stack:
        if kind == "server":
            other, target = (server := start_server()).process, url_of(server)
        else:
            other = stack.enter_context(started(python_command(
                "import ashlar, sys; db = ashlar.connect(sys.argv[1]); print(flush=True); input()",
                target := tmp_path / "db")))
        waiter = stack.enter_context(started(python_command("""
            import ashlar, signal, sys
            signal.signal(signal.SIGALRM, signal.default_int_handler)
            db = ashlar.connect(sys.argv[1], timeout=None)
            db["k"] = 0
            loop = db.items()
            db.begin_transaction()["k"] = 1
            print(flush=True)
            input()
            loop.close()
            for call in (db.commit, lambda: db.get("k"), db.keys, db.indexes,
                         lambda: ashlar.connect(db.target)):
                try:
                    signal.setitimer(signal.ITIMER_REAL, 0.2)
                    call()
                except KeyboardInterrupt:
                    print(db.in_transaction)
        """, target)))
        freeze(other)
        waits = 5 if kind == "server" else 3  # a guest reads by itself
        assert waiter.communicate(b"\n", 30)[0] == b"False\n" * waits


def test_the_urls_of_redis_py(start_server):
    server = start_server()
    client, url = server.connect(), url_of(server)
    client("SELECT", 1)
    client("ACL", "SETUSER", "app", "on", ">p@ss word", "~*", "+@all")
    for count, target in enumerate([
            url + "?db=1", url + "/0?socket_timeout=30&db=1&health_check_interval=30",
            url + "/1?socket_connect_timeout=20.5", url_of(server, login=":@") + "/1",
            url + "/1?client_name=a@127.0.0.1:1&username=app&password=p@ss+word"], 1):
        with ashlar.connect(target) as db:
            assert db.increment("n") == count == int(client("GET", "n")) and "word" not in repr(db)
    for query in "db=x", "db", "socket_timeout=nan", "sesame=1", "ssl_cert_reqs=none":
        with pytest.raises(ashlar.InvalidArgumentError, match="bad URL") as refusal:
            ashlar.connect(f"{url}?{query}")
        assert "sesame" not in str(refusal.value)


def test_loops_keep_their_state_across_splits_and_moves(tmp_path):
    rows = {f"row:{n:05}": {"n": n, "text": "x" * 2000} for n in range(12_000)}
    cluster = Cluster(tmp_path / "cluster", nodes=3, shards=2, gateway=True)
    try:
        url = f"redis://127.0.0.1:{cluster.start().nodes[0].gateway_port}"
        with ashlar.connect(url, timeout=60) as db:
            db.create_index("n", "row:", ["n"])
            for part in range(0, len(rows), 500):
                db.update(dict(itertools.islice(rows.items(), part, part + 500)))
            snapshot = db.snapshot()
            loops = [db.items(), db.find("row:", "n >= 0", sort="n")]
            starts = [next(loop) for loop in loops]
            stale = db.transaction()
            stale["total"] = sum(stale[key]["n"] for key in list(rows)[:20])
            db.delete_range("row:06000", "row:99999")
            for shard in 1, 2:
                cluster.client()("ASH.CLUSTER", "SPLIT", shard)
                cluster.settle()
            db.update(dict.fromkeys(list(rows)[:20], {"n": -1}))
            db.compact()
            assert len(cluster.shards()) == 4 and snapshot.count_where("row:", "n > 9") == 11_990
            with pytest.raises((ashlar.ConflictError, ashlar.AbortedError)):
                stale.commit()
            cluster.join()
            cluster.settle()
            for start, loop in zip(starts, loops):
                assert [start, *loop] == list(rows.items())
            assert snapshot["row:11999"] == rows["row:11999"]
    finally:
        cluster.stop()


def test_queries_go_on_during_splits(tmp_path):
    def query():
        while len(splits) < 4:
            assert len(list(db.find("", "n < 9"))) == 9 and len(list(db.items())) == 2000

    def split():
        while len(splits) < 4:
            reply = cluster.client()("ASH.CLUSTER", "SPLIT", 1)
            splits.append(reply)
            cluster.settle()

    cluster, splits = Cluster(tmp_path / "cluster", nodes=1, shards=2, gateway=True), []
    try:
        url = f"redis://127.0.0.1:{cluster.start().nodes[0].gateway_port}"
        with ashlar.connect(url, timeout=60) as db:
            db.update({str(n): {"n": n} for n in range(2000)})
            in_threads(split, *[query] * 8)
        assert len(cluster.shards()) > 2
    finally:
        cluster.stop()
