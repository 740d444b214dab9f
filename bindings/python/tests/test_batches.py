"""update_where and delete_where with in_batches, on every kind of target."""
import asyncio
import contextlib
import json
import os
import random
import signal
import subprocess
import threading

import pytest

import ashlar
import ashlar.aio
from support import SCALE, in_threads, python_command
from targets import MODES, Target, new_server

# support.py finds these in tests/server.
from cluster import Cluster
from proxy import Proxy
from servers import wait_until

COUNT = 2000
ADD = {"$inc": {"n": 1}}
# A few hash tags keep the tests on a node's port short, and give its slots several batches.
KEYS = sorted(f"d:{{{number % 7}}}{number:05}" for number in range(COUNT))


class Stop(Exception):
    pass


def stop(_changed):
    raise Stop


def fill(db, keys=KEYS):
    for tag in range(7):
        db.update({key: {"n": 0, "key": key} for key in keys if f"{{{tag}}}" in key})
    return db


def add(db, where=None, **options):
    return db.update_where("d:", where or {}, ADD, in_batches=True, **options)


def expect_changed_once(db):
    assert [document["n"] for document in db.values("d:")] == [1] * COUNT


def url_of(*ports):
    return "redis://" + ",".join(f"127.0.0.1:{port}" for port in ports)


@pytest.fixture(scope="module", params=[*MODES, "node"])
def place(request, tmp_path_factory):
    mode = request.param
    with Target(tmp_path_factory.mktemp(mode), mode.replace("node", "gateway"), 16 << 20) as target:
        if mode == "node":
            target.name = url_of(target.server.port)
        target.mode, target.db = mode, target.open()
        yield target


@pytest.fixture
def db(place):
    yield fill(place.db)
    for index in place.db.indexes():
        place.db.drop_index(index.name)
    place.db.clear()


def test_an_update_that_moves_documents_in_the_index_reaches_each_once(db):
    db.create_index("n", prefix="d:", fields="n")
    db.set("d:expiring", {"n": 0}, ttl=1000)
    db.set("d:other", {"n": -1})
    db.raw.set("d:plain", b"no JSON")
    seen = []
    assert add(db, "n >= 0", progress=seen.append) == COUNT + 1
    assert seen == sorted(set(seen)) and seen[-1] == COUNT + 1
    assert db.count_where("d:", "n = 1") == COUNT + 1 and 0 < db.ttl("d:expiring") <= 1000
    assert db.delete_where("", "n >= 0", in_batches=True) == COUNT + 1
    assert db.raw.keys() == [b"d:other", b"d:plain"]


def test_untouched_text_is_kept(db):
    text = rb'{"\u0061":19.90,"b":"\u00e9\ud83d\/","c":[1e400,-0],"n":%d}'
    db.raw.update({f"e:{{1}}{number}": text % 0 for number in range(3)})
    assert db.update_where("e:", {}, ADD, in_batches=True) == 3
    assert list(db.raw.values("e:")) == [text % 1] * 3


def test_a_stopped_job_resumes_and_only_a_named_one_is_remembered(db):
    with pytest.raises(Stop):
        add(db, "n < 9", progress=stop)
    [job] = db.batch_jobs()
    assert job.changed == db.count_where("d:", "n = 1") > 0
    assert db.count_where("", {}) == COUNT == len(dict(db.items())) == len(db) == len(db.keys())
    assert add(db, {"n": {"$lt": 9}}) == COUNT
    expect_changed_once(db)
    assert [add(db), add(db, job="a"), add(db, job="a")] == [COUNT] * 3
    assert db.count_where("d:", "n = 3") == COUNT == db.count()
    with pytest.raises(ashlar.InvalidArgumentError, match="another change"):
        db.delete_where("d:", {}, in_batches=True, job="a")
    assert db.batch_jobs() == [ashlar.BatchJobInfo(
        "a", 'update d: where {} {"$inc":{"n":1}}', COUNT, True)]
    db.remove_batch_job("a")
    assert db.count() == COUNT


def test_an_error_names_the_key_and_the_job_resumes_there(db):
    db[KEYS[700]] = {"n": "text"}
    with pytest.raises(ashlar.InvalidArgumentError) as error:
        add(db)
    done = db.count_where("d:", "n = 1")
    assert f"stopped at key '{KEYS[700]}'" in str(error.value)
    assert f"updated {done} documents" in str(error.value)
    db[KEYS[700]] = {"n": 0}
    assert add(db) == COUNT
    expect_changed_once(db)


def test_a_stopped_update_is_not_repeated_under_another_name(db):
    db[KEYS[700]] = {"n": "text"}
    with pytest.raises(ashlar.InvalidArgumentError, match="stopped at"):
        add(db, job="first")
    db[KEYS[700]] = {"n": 0}
    for options in {}, {"job": "second"}, {"where": "n >= 0"}:
        with pytest.raises(ashlar.InvalidArgumentError, match="unfinished job 'first'"):
            add(db, **options)
    assert add(db, job="first") == COUNT
    expect_changed_once(db)


def test_a_duplicate_names_both_keys(db, place):
    if place.mode == "node":
        pytest.skip("a transaction on a node's port cannot take a unique value")
    db.create_index("unique", prefix="d:", fields="name", unique=True, sparse=True)
    db["d:owner"] = {"name": KEYS[900]}
    with pytest.raises(ashlar.DuplicateError, match="'d:owner'.*updated 900 documents") as error:
        db.update_where("d:{", {}, {"$rename": {"key": "name"}}, in_batches=True)
    assert f"stopped at key '{KEYS[900]}'" in str(error.value)


def test_hot_keys_lose_no_write_and_do_not_starve_the_job(db):
    done = threading.Event()

    def write(key):
        writes = 0
        while not done.is_set():
            db.patch(key, {"$inc": {"other": 1}})
            writes += 1
        return db[key].get("other", 0) - writes

    def run():
        try:
            return add(db)
        finally:
            done.set()

    assert in_threads(lambda: write(KEYS[5]), lambda: write(KEYS[1500]), run) == [0, 0, COUNT]
    expect_changed_once(db)


def test_the_filter_is_checked_again_in_each_batch(db, place):
    if place.mode == "node":
        pytest.skip("its first step may finish the job")

    def withdraw(_changed):
        db[KEYS[-1]] = {"n": -5}
        db.delete(KEYS[-2])

    assert add(db, "n = 0", progress=withdraw) == COUNT - 2
    assert db.get_many(KEYS[-2:]) == [None, {"n": -5}]


def test_several_callers_share_a_job(db):
    assert in_threads(*[lambda: add(db, job="shared")] * 3) == [COUNT] * 3
    expect_changed_once(db)


@pytest.mark.parametrize("other", [add, lambda db: db.remove_batch_job(db.batch_jobs()[0].name)])
def test_a_caller_stops_when_another_has_ended_its_job(db, other):
    add_once = iter([other])
    with contextlib.suppress(ashlar.NotFoundError):
        add(db, progress=lambda _: next(add_once, id)(db))
        pytest.fail("the job went on")
    assert db.count_where("d:", "n > 1") == 0 and db.count() == COUNT


def test_mistakes_change_nothing_and_leave_no_job(db, place):
    for options in {"limit": 1}, {"sort": "n"}, {"upsert": True}, {"job": ""}, {"job": "{a}"}:
        with pytest.raises(ashlar.InvalidArgumentError):
            add(db, **options)
    with pytest.raises(ashlar.InvalidArgumentError, match="in_batches"):
        db.delete_where("d:", {}, job="a")
    with db.transaction() as transaction, pytest.raises(ashlar.InvalidArgumentError):
        add(transaction)
    with pytest.raises(ashlar.InvalidArgumentError, match="updated 0 documents"):
        db.update_where("d:", {}, {"$inc": {"key": 1}}, in_batches=True)
    assert db.count_where("d:", "n = 0") == COUNT
    assert len(db.batch_jobs()) == (place.mode == "node")


@pytest.mark.parametrize("mode", ["exclusive", "guest", "server", "gateway", "node"])
def test_a_change_beyond_one_commit_names_the_option_and_works_with_it(tmp_path, mode):
    with contextlib.ExitStack() as stack:
        if mode in ("exclusive", "guest"):
            db = stack.enter_context(Target(tmp_path, mode, 16 << 20)).open()
        else:
            server = new_server(tmp_path / "server", "--memory", "64M")
            if mode != "server":
                [server] = Cluster(tmp_path, "--memory", "64M", nodes=1, shards=2,
                                   gateway=True).nodes
            stack.callback(server.start().kill)
            db = stack.enter_context(ashlar.connect(
                url_of(server.gateway_port if mode == "gateway" else server.port), timeout=60))
        fill(db, KEYS[::10])
        grow = {"text": "x" * 100_000}
        with pytest.raises(ashlar.TooLargeError) as error:
            db.update_where("d:", {}, grow)
        assert str(error.value).count("in_batches (CLI: --in-batches)") == 1
        if mode == "server":
            reply = server.connect()("ASH.UPDATE", "d:", "{}", json.dumps(grow))
            assert "--in-batches" in str(reply)
        assert db.update_where("d:", {}, grow, in_batches=True) == COUNT // 10
        assert add(db, "text exists") == COUNT // 10 == db.count_where("d:", "n = 1")


def test_cancelling_a_task_stops_its_job(tmp_path):
    async def main():
        async with ashlar.aio.open(tmp_path / "db") as db:
            loop, cancelled = asyncio.get_running_loop(), threading.Event()

            def cancel(_changed):
                loop.call_soon_threadsafe(task.cancel)
                cancelled.wait()

            await db.update({key: {"n": 0} for key in KEYS})
            task = asyncio.create_task(add(db, progress=cancel))
            await asyncio.wait([task])
            cancelled.set()
            await asyncio.sleep(0.2)  # to show that nothing happens
            [job] = await db.batch_jobs()
            assert task.cancelled() and 0 < job.changed < COUNT
            assert await add(db) == COUNT == await db.count_where("d:", "n = 1")

    asyncio.run(main())


def test_a_job_outlives_its_holder(tmp_path):
    with subprocess.Popen(python_command("""
        import ashlar, sys
        db = ashlar.connect(sys.argv[1])
        print(flush=True)
        input()
    """, tmp_path / "db"), stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        holder.stdout.readline()
        with ashlar.connect(tmp_path / "db") as db:
            assert add(fill(db), progress=lambda _: holder.kill()) == COUNT
            expect_changed_once(db)


def test_a_commit_whose_reply_is_lost_is_not_repeated(start_server):
    server = start_server()

    class CommitProxy(Proxy):
        commits = 0

        def _due_fault(self, size, to_primary):
            if to_primary and size == len(b"*1\r\n$10\r\nASH.COMMIT\r\n"):
                self.commits += 1
                if self.commits in (1, 3, 4, 9):
                    self.strike("cut", 0)
            return super()._due_fault(size, to_primary)

    with (ashlar.connect(url_of(server.port)) as db,
          contextlib.closing(CommitProxy(server.port)) as proxy,
          ashlar.connect(url_of(proxy.port)) as cut_off):
        fill(db)
        assert add(cut_off) == COUNT and proxy.commits > 9
        expect_changed_once(db)
        assert db.count() == COUNT


def test_batches_that_a_failover_loses_are_made_again(start_server):
    primary = start_server()
    with contextlib.closing(Proxy(primary.port)) as link:
        replica = start_server("--replicaof", f"127.0.0.1:{link.port}")

        def fail_over(changed):
            if link.is_open:
                wait_until(lambda: replica.connect()("ASH.COUNT", "d:", "n = 1") == changed)
                link.disconnect()
            elif changed > COUNT / 2 and primary.process.poll() is None:
                primary.kill()
                threading.Timer(0.3, replica.connect(), ["REPLICAOF", "NO", "ONE"]).start()

        wait_until(lambda: "link_status:up" in str(replica.connect()("INFO", "replication")))
        with ashlar.connect(url_of(primary.port, replica.port)) as db:
            assert add(fill(db), progress=fail_over) == COUNT
            assert primary.process.poll() is not None
            expect_changed_once(db)


def test_jobs_on_both_ports_of_a_cluster_survive_kills(tmp_path):
    """Two processes run one job, through a gateway and a node's port. They and the nodes die."""
    if not os.path.exists(os.environ["ASHLAR_SERVER"]):
        pytest.skip("needs ashlar-server")
    count = 1500 * SCALE
    cluster = Cluster(tmp_path, shards=3, gateway=True)
    with contextlib.ExitStack() as stack:
        for node in cluster.nodes:
            stack.callback(node.kill)
        nodes = cluster.start().nodes
        urls = [url_of(*(node.gateway_port for node in nodes)),
                url_of(*(node.port for node in nodes))]
        db = stack.enter_context(ashlar.connect(urls[0], timeout=60))
        db.update({f"d:{number}": {"n": 0} for number in range(count)})

        def start(url):
            process = stack.enter_context(subprocess.Popen(python_command("""
                import ashlar, sys
                db = ashlar.connect(sys.argv[1])
                print(db.update_where("d:", {}, {"$inc": {"n": 1}}, in_batches=True, job="j",
                                      progress=lambda changed: print(changed, flush=True)))
            """, url), stdout=subprocess.PIPE, text=True))
            stack.callback(process.kill)
            process.stdout.readline()
            return process

        for url in urls:
            start(url).send_signal(signal.SIGKILL)
        runners = [start(url) for url in urls]
        random.choice(nodes).kill()
        assert [runner.communicate()[0].split()[-1] for runner in runners] == [str(count)] * 2
        assert db.count_where("d:", "n = 1") == count == db.count()
