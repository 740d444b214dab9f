"""The calls that an application needs every day, beyond tests/calls/cases.jsonl."""
import contextlib
import json
import os
import pathlib
import pickle
import signal
import subprocess
import threading
import time
from datetime import datetime, timedelta, timezone

import pytest

import ashlar
from call_runners import ADDON, OWN_RUNTIME, PROGRAM, node_environment
from support import ROOT, in_threads, python_command, run, run_python

# support.py finds it in tests/server.
from cluster import Cluster

pytestmark = pytest.mark.filterwarnings("error::UserWarning")
NOON = datetime(2026, 5, 4, 12, 0, 0, 120_999, timezone(timedelta(hours=5)))
JOBS = 400
WORKER = """
    import ashlar, sys
    db = ashlar.connect(sys.argv[1], durability="process", timeout=60)
    print(flush=True)
    input()
    while job := db.update_one("job:", {"taken": 0}, {"$inc": {"taken": 1}}, sort="n"):
        print(job.value["n"], job.value["taken"], flush=True)
"""


def test_ids_rise_in_threads_and_differ_after_a_fork(db):
    keys = [db.add("k:", n) for n in range(200)]
    assert db.keys("k:") == keys and list(db.values("k:")) == list(range(200))
    lists = in_threads(*[lambda: [ashlar.new_id() for _ in range(5000)]] * 4)
    assert all(ids == sorted(ids) for ids in lists) and len(set(sum(lists, []))) == 20_000
    assert abs(int(lists[0][0][:8], 16) - time.time()) < 60
    ids = run_python("""
        import ashlar, os
        ashlar.new_id()
        child = os.fork()
        os.write(1, ashlar.new_id()[13:].encode() + b" ")
        child and os.wait()""").split()
    assert len(set(ids)) == 2


def test_raw_views_add_and_insert(db):
    key = db.raw.add(b"\xff", b"1", ttl=100)
    assert key.startswith(b"\xff") and not db.raw.insert(key, b"2") and db.raw[key] == b"1"


def test_update_one_inserts_with_upsert(db):
    for visits in 1, 2:
        found = db.update_one("page:", {"path": "/"}, {"$inc": {"n": 1}}, upsert=True)
        assert found.value == {"path": "/", "n": visits} == db[found.key]


def test_count_by_takes_any_value(db):
    db.update({"d:1": {"v": [[1, 2], {"a": [3]}, 1, 1.0]}, "d:2": {"v": True}, "d:3": {}})
    assert db.count_by("d:", "v") == {(1, 2): 1, (("a", (3,)),): 1, 1: 2, None: 1}


def test_a_duplicate_names_its_index_also_after_pickling(db):
    db.create_index("it's 'new'", "u:", "mail", unique=True, collation="nocase")
    db["u:1"] = {"mail": "Straße@x"}
    with pytest.raises(ashlar.DuplicateError) as raised, db.transaction() as tx:
        tx.add("u:", {"mail": "straße@X"})
    assert pickle.loads(pickle.dumps(raised.value)).index == "it's 'new'"


def test_ieq_finds_what_nocase_calls_a_duplicate_with_and_without_the_index(db):
    db.create_index("name", "u:", "name", unique=True, collation="nocase")
    names = ["é", "É", "e\u0301", "e", "ß", "SS", "ẞ", "ı", "I", "i", "İ", "ǅ", "ǆ", "σ", "ς", ""]
    for n, name in enumerate(names):
        found = [db.find_one("u:", {"name": {"$ieq": name}}),
                 next(db.find("u:", {"name": {"$ieq": name}}, plan="scan"), None)]
        try:
            db[f"u:{n}"] = {"name": name}
            assert found == [None, None]
        except ashlar.DuplicateError:
            assert found[0] == found[1] is not None


def test_key_conditions_are_refused_where_there_is_no_key(db):
    for call in (lambda: db.create_index("i", "d:", "n", where={"$key": "d:1"}),
                 lambda: db.find("d:", {"list": {"$elemMatch": {"$key": "d:1"}}}),
                 lambda: db.update_where("d:", {"$key": "d:1"}, {"n": 1}, upsert=True),
                 lambda: db.find("d:", {"$key": 1})):
        with pytest.raises(ashlar.InvalidArgumentError, match=r"\$key"):
            call()


def test_times_are_stored_in_nodes_form(db):
    db["t:1"] = {"at": NOON}
    assert db["t:1"] == {"at": "2026-05-04T07:00:00.120Z"}
    assert db.count_where("t:", {"at": NOON.astimezone(timezone.utc)}) == 1
    assert db.count_where("t:", {"at": {"$gt": NOON - timedelta(seconds=1)}}) == 1
    with pytest.raises(TypeError, match="time zone"):
        db["t:2"] = {"at": datetime(2026, 5, 4)}


@pytest.mark.skipif(not (ADDON.exists() and PROGRAM.exists()), reason="needs Node and the program")
def test_a_time_from_import_python_or_node_is_found_by_the_others(tmp_path):
    at, folder, source = NOON.replace(microsecond=0), tmp_path / "db", tmp_path / "dump.jsonl"
    source.write_text(json.dumps({"_id": "1", "at": {"$date": int(at.timestamp() * 1000)}}) + "\n")
    run(PROGRAM, folder, "import", source, "--prefix", "new:", "--milliseconds", env=OWN_RUNTIME)
    run(PROGRAM, folder, "import", source, "--prefix", "old:", env=OWN_RUNTIME)
    with ashlar.open(folder) as db:
        db["new:python"] = {"at": at}
    assert run("node", "-e", f"""require("{ROOT}/bindings/node/lib").open("{folder}", {{
        valueEncoding: "json" }}).then(async (db) => {{
          const at = new Date({at.timestamp() * 1000});
          await db.put("new:node", {{ at }});
          process.stdout.write(String(await db.countWhere("new:", {{ at }})));
        }})""", env=node_environment()) == "3"
    with ashlar.open(folder) as db:
        assert db.count_where("new:", {"at": at}) == 3
        assert db.count_where("old:", {"at": at}) == db.count("old:") > 0


@pytest.mark.parametrize("text, expected", [
    ("Zephyr™", "zephyr"), ("Fast℠Pay™ Duo®", "fast pay duo"), ("ユーザーID", "ユ ー ザ ー id"),
    ("ｻｰﾊﾞｰ2", "サ ー バ ー 2"), ("〆2日", "〆 2 日"), ("OKー", "ok ー"), ("えーー", "え ーー"),
    ("10² 5㎏ №5 ﬁn Straße", "10 2 5kg no 5 fin strasse")])
def test_a_sign_does_not_join_a_word(text, expected):
    assert ashlar.words(text) == expected.split()


def test_encode_common_takes_sets_and_models(target):
    db = target.open(encode=ashlar.encode_common)
    db["sets"] = [{3, 1, 2}, frozenset({"a", 1})]
    assert db["sets"] == [[1, 2, 3], ["a", 1]]
    model = pytest.importorskip("pydantic").create_model(
        "User", tags=(set[str], ...), at=(datetime, ...), home=(pathlib.Path, ...))
    db["user"] = model(tags={"b", "a"}, at=NOON, home="/a")
    assert db["user"] == {"tags": ["a", "b"], "at": NOON.isoformat(), "home": "/a"}


def queue_jobs(db):
    db.create_index("free", "job:", ["taken", "n"])
    db.update({f"job:{n}": {"n": n, "taken": 0} for n in range(JOBS)})


def test_no_job_goes_to_two_workers_while_holders_are_killed(tmp_path):
    with ashlar.connect(tmp_path / "db") as db:
        queue_jobs(db)
    with contextlib.ExitStack() as stack:
        workers, lines = [], []
        for _ in range(5):  # the first one holds the folder
            workers.append(stack.enter_context(subprocess.Popen(
                python_command(WORKER, tmp_path / "db"), stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, text=True)))
            stack.callback(workers[-1].kill)
            workers[-1].stdout.readline()
        for worker in workers[1:]:
            print(file=worker.stdin, flush=True)
        lines += [workers[-1].stdout.readline() for _ in range(5)]
        workers[0].kill()
        for worker in workers[1:]:
            lines += worker.stdout
            assert worker.wait() == 0
    assert sorted(filter(None, lines)) == sorted(f"{n} 1\n" for n in range(JOBS))


def test_no_job_goes_to_two_workers_across_a_failover(tmp_path):
    if not os.path.exists(os.environ["ASHLAR_SERVER"]):
        pytest.skip("needs ashlar-server")
    cluster, taken, is_half_done = Cluster(tmp_path, shards=3, gateway=True), [], threading.Event()

    def work():
        while job := db.update_one("job:", {"taken": 0}, {"$inc": {"taken": 1}}, sort="n"):
            taken.append(job.value)
            if len(taken) > JOBS // 4:
                is_half_done.set()

    def fail_over():
        assert is_half_done.wait(120)
        victim.process.send_signal(signal.SIGKILL)

    try:
        victim = cluster.start().leader_of("job:1")
        gateway = next(node for node in cluster.nodes if node is not victim)
        with ashlar.connect(f"redis://127.0.0.1:{gateway.gateway_port}", timeout=60) as db:
            queue_jobs(db)
            in_threads(fail_over, *[work] * 4)
    finally:
        cluster.stop()
    assert sorted(taken, key=lambda job: job["n"]) == [{"n": n, "taken": 1} for n in range(JOBS)]
