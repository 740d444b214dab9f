"""Job queues through the gateway of 8 shards, without hash tags, lose no job when a node dies.

A plain client uses the first node's gateway, and another node is killed. A client in Sentinel mode
finds the first node's gateway, and that node is killed.
"""
import concurrent.futures
import json
import sys
import time

import pytest
import redis

import test_applications
from cluster import GatewayServer
from programs import CLIENTS, bare_environment, run_node_script, run_program
from servers import wait_until
from test_applications import JOB_SECONDS, worker

pytestmark = pytest.mark.long

JOBS = 100
in_both_modes = pytest.mark.parametrize("has_sentinels", [False, True], ids=["plain", "sentinel"])


@pytest.fixture
def cluster(make_cluster):
    return make_cluster("--memory", "256M", shards=8, gateway=True).start()


def ports_of(cluster):
    return [node.gateway_port for node in cluster.nodes]


def kill_a_node(cluster, has_sentinels):
    in_use = cluster.nodes[0].gateway().info("commandstats")
    assert in_use.keys() & {"cmdstat_evalsha", "cmdstat_eval", "cmdstat_exec"}
    cluster.nodes[0 if has_sentinels else 1].kill()


def run_bullmq_jobs(cluster, node_folder, jobs, sentinels=()):
    run_node_script(node_folder, ports_of(cluster)[0], "use_bullmq_jobs.js", 2, jobs, *sentinels)


@pytest.mark.parametrize("script", ["use_bullmq.js", "use_redlock.js", "use_connect_redis.js",
                                    "use_client_side_cache.js"])
def test_the_features_of_an_application(cluster, node_folder, script):
    run_node_script(node_folder, ports_of(cluster)[0], script)


@pytest.mark.parametrize("name", ["redis_exporter", "rq", "celery"])
def test_what_is_checked_on_one_server(tmp_path, redis_server, name):
    server = GatewayServer(tmp_path / "cluster").start()
    # An expired key counts on its leader.
    leader = server.cluster.leader_of("b")
    server.port, server.connect = leader.gateway_port, leader.gateway
    by_leader = ['commands_total{cmd="get"}']
    more = {"redis_exporter": [redis_server, by_leader], "rq": [],
            "celery": [server.connect()]}[name]
    try:
        getattr(test_applications, f"test_{name}")(server, *more)
    finally:
        assert server.stop() == 0


def test_the_processor_time_of_a_bullmq_job(cluster, node_folder):
    def seconds():  # by each process's clock, as clock_getcpuclockid() names it
        return sum(time.clock_gettime(~node.process.pid << 3 | 2) for node in cluster.nodes)

    before = seconds()
    run_bullmq_jobs(cluster, node_folder, 5 * JOBS)
    print(f"{(seconds() - before) * 1000 / (5 * JOBS):.1f} ms for each job, on all nodes together")
    assert cluster.nodes[2].gateway()("ZCARD", "bull:jobs:completed") == 5 * JOBS


@in_both_modes
def test_bullmq(cluster, node_folder, has_sentinels):
    observer = cluster.nodes[2].gateway()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        jobs = pool.submit(run_bullmq_jobs, cluster, node_folder, 3 * JOBS,
                           ports_of(cluster) if has_sentinels else [])
        wait_until(lambda: jobs.done() or observer("ZCARD", "bull:jobs:completed") > 30, 60)
        kill_a_node(cluster, has_sentinels)
        assert not jobs.done(), jobs.result()
        jobs.result()
    assert observer("ZCARD", "bull:jobs:completed") == 3 * JOBS


def run_jobs_across_a_kill(cluster, has_sentinels, submit, busy_worker):
    """submit(first, end) adds jobs that put their numbers into the set "done".

    RQ and Celery pop a job before they record it, so with any server they lose one whose reply is
    in flight when their connection breaks. Their gateway therefore dies while they wait for work.
    """
    observer = cluster.nodes[2].gateway()

    def await_jobs(count):
        wait_until(lambda: time.sleep(0.05) or observer("SCARD", "done") >= count, JOB_SECONDS)

    submit(0, JOBS)
    with busy_worker:
        await_jobs(JOBS if has_sentinels else 10)
        time.sleep(1 if has_sentinels else 0)
        kill_a_node(cluster, has_sentinels)
        assert has_sentinels or observer("SCARD", "done") < JOBS
        submit(JOBS, JOBS + 20)
        await_jobs(JOBS + 20)
    assert sorted(map(int, observer("SMEMBERS", "done"))) == list(range(JOBS + 20))


@in_both_modes
def test_rq(cluster, has_sentinels):
    import rq  # only the long suite installs it

    addresses = [("127.0.0.1", port) for port in ports_of(cluster)]
    settings = {"INSTANCES": addresses, "MASTER_NAME": "mymaster"}
    (cluster.folder / "settings.py").write_text(
        f"SENTINEL = {settings}" if has_sentinels else f"REDIS_HOST, REDIS_PORT = {addresses[0]}")

    def connect():
        return (redis.Sentinel(addresses).master_for("mymaster") if has_sentinels
                else redis.Redis(*addresses[0]))

    def submit(first, end):
        queue = rq.Queue("work", connection=connect())
        for number in range(first, end):
            queue.enqueue("rq_jobs.record", number)

    run_jobs_across_a_kill(cluster, has_sentinels, submit, worker(
        cluster, "-m", "rq.cli", "worker", "work", "--config", "settings",
        environment=bare_environment(PYTHONPATH=CLIENTS)))
    queue = rq.Queue("work", connection=connect())
    assert (queue.finished_job_registry.count, queue.failed_job_registry.count) == (JOBS + 20, 0)


@in_both_modes
def test_celery(cluster, has_sentinels):
    url = (";".join(f"sentinel://127.0.0.1:{port}" for port in ports_of(cluster)) if has_sentinels
           else f"redis://127.0.0.1:{ports_of(cluster)[0]}")
    environment = bare_environment(PYTHONPATH=CLIENTS, ASHLAR_URL=url)

    def call(function):
        return run_program(sys.executable, "-c", f"import celery_tasks; celery_tasks.{function}",
                           env=environment)

    def start_worker():
        return worker(cluster, "-m", "celery", "--app", "celery_tasks", "worker",
                      "--concurrency", "2", environment=environment)

    run_jobs_across_a_kill(cluster, has_sentinels,
                           lambda *numbers: call(f"submit_numbers{numbers}"), start_worker())
    with start_worker():
        assert "passed\n" in call("submit()")


@pytest.mark.parametrize("library", ["ioredis", "node-redis"])
def test_a_sentinel_client_of_node_finds_another_gateway(cluster, node_folder, library):
    pids = {node.gateway_port: node.process.pid for node in cluster.nodes}
    run_node_script(node_folder, ports_of(cluster)[0], "use_sentinel.js", 2, library,
                    json.dumps(pids))
    assert len(cluster.running()) == 2
