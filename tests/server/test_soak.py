"""Short runs of soak.py. They are too short for its limits, which are tested on made-up samples."""
import os
import pathlib
import subprocess
import sys

import pytest

import soak
from client import Client
from soak_workloads import Documents, Jobs, Leaderboard, Sessions, Streams


def start_soak(folder, minutes, *flags):
    return subprocess.Popen(
        [sys.executable, pathlib.Path(soak.__file__), "--dir", folder, "--minutes", str(minutes),
         "--memory", "128", "--data", "0.04", "--rate", "10", *flags],
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


@pytest.mark.parametrize("flags", [[], ["--cluster"],
                                   pytest.param(["--cluster", "--shards", "4"],
                                                marks=pytest.mark.long)])
def test_a_short_run_gets_the_right_answers(tmp_path, make_cluster, flags):
    if flags:
        make_cluster()  # skips without the Raft library
    run = start_soak(tmp_path, 0.08, *flags)
    output = run.communicate()[0]
    assert "answers and the final contents were right" in output, output
    assert output.count("commands/s") == 60
    assert run.returncode == (1 if "MISSED" in output else 0), output


@pytest.mark.long
def test_a_short_run_with_maintenance_restores_its_backup(tmp_path, make_cluster, monkeypatch):
    make_cluster()  # skips without the Raft library
    build = pathlib.Path(os.environ["ASHLAR_SERVER"]).resolve().parents[1]
    monkeypatch.setenv("PYTHONPATH", str(build / "bindings/python"))
    run = start_soak(tmp_path, 1, "--cluster", "--shards", "4", "--rate", "2", "--slow-reads",
                     "--round-trip", "2", "--maintenance", "--blog", "--orders")
    output = run.communicate()[0]
    for line in ("split shard 1", "killed the last node", "rounds were right",
                 "left consistent tables", "the restored contents were right"):
        assert line in output, output


def test_a_wrong_answer_ends_the_run(tmp_path):
    run = start_soak(tmp_path, 1)
    port = int(run.stdout.readline().split()[-1])
    assert "commands/s" in run.stdout.readline()
    assert Client(port)("ZADD", "leaderboard", -1, "a stranger") == 1
    output = run.communicate()[0]
    assert run.returncode == 3 and "WrongAnswer: ['ZRANK'" in output, output


@pytest.mark.parametrize("kind, damage", [
    (Documents, lambda model: ["JSON.NUMINCRBY", f"doc:{model.members(0)[0]}", "stars", 1]),
    (Jobs, lambda model: ["HSET", "job:7:50", "data", "other"]),
    (Streams, lambda model: ["XDEL", "events:7", "50-0"]),
    (Leaderboard, lambda model: ["ZINCRBY", "leaderboard", 1, model.name(7)]),
    (Sessions, lambda model: ["DEL", model.entry(model.population)[0]])])
def test_each_model_notices_one_changed_value(client, kind, damage):
    model = kind(4 << 20, 0.01)
    for steps in model.load(), model.round(0), model.audit():
        soak.check(client, steps)
    client(*damage(model))
    with pytest.raises(soak.WrongAnswer):
        soak.check(client, model.audit())


def test_a_key_that_outlives_its_deadline_is_a_wrong_answer():
    model = Sessions(4 << 20, 1)
    value = model.create(-5000)[0][2]
    is_right = model.read(0)[1]
    assert is_right(None) and not is_right(value)


def missed(memory=1, disk=1, descriptors=1, cpu=1, rate=1, live=1, disk_bytes=2000):
    """The criteria that a run misses if its second node changes by these factors after half."""
    samples = [soak.Sample(0, 0, 0, 1000, 0, 0, [soak.Usage(500, 2000, 40, 0)] * 2)]
    for minute in range(1, 61):
        def changed(factor):
            return factor if minute > 30 else 1
        last = samples[-1]
        usage = soak.Usage(500 * changed(memory), disk_bytes * changed(disk),
                           40 * changed(descriptors), last.nodes[1].cpu_seconds + changed(cpu))
        samples.append(soak.Sample(60 * minute, last.rounds + 60 * changed(rate), 100 * minute,
                                   1000 * changed(live), 0, minute,
                                   [soak.Usage(500, 2000, 40, minute), usage]))
    return [text.split(":")[0] for is_met, text in soak.criteria(samples, 1, 1000) if not is_met]


def test_each_limit_decides_the_verdict():
    assert missed(memory=1.24, disk=1.24, descriptors=1.24, cpu=1.24) == []
    assert missed(memory=1.26) == ["node 2 memory MiB"]
    assert missed(disk=1.26) == ["node 2 disk MiB"]
    assert missed(descriptors=1.26) == ["node 2 descriptors"]
    assert missed(cpu=1.26) == ["node 2 CPU us/command"]
    assert missed(disk_bytes=3000) == ["node 2 peak disk use in the late window"]
    assert missed(rate=0.9) == missed(live=0.9) == ["late window"]
