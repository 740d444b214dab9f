"""Real applications, unmodified: BullMQ, redlock, connect-redis, RQ and Celery."""
import contextlib
import datetime
import subprocess
import sys
import urllib.request

import pytest
import redis

from programs import CLIENTS, bare_environment, run_program
from servers import free_port, wait_until

pytestmark = pytest.mark.long

JOB_SECONDS = 120


def url_of(server):
    return f"redis://127.0.0.1:{server.port}/0"


def environment_for(server):
    return bare_environment(PYTHONPATH=CLIENTS, ASHLAR_URL=url_of(server))


@contextlib.contextmanager
def worker(server, *arguments, environment=None):
    """Runs Python with the jobs of clients/ on its path. It must exit with 0 after SIGTERM."""
    log = server.folder / "worker.txt"
    with log.open("w") as output:
        process = subprocess.Popen(
            [sys.executable, *arguments], cwd=server.folder, stdin=subprocess.DEVNULL,
            stdout=output, stderr=output, env=environment or environment_for(server))
    try:
        yield
        process.terminate()
        assert process.wait(JOB_SECONDS) == 0
    finally:
        process.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(10)
        process.kill()
        print(log.read_text())


def test_bullmq(run_node):
    run_node("use_bullmq.js")


def test_redlock(run_node):
    run_node("use_redlock.js")


def test_connect_redis(run_node):
    run_node("use_connect_redis.js")


def test_client_side_caching_in_node_redis(run_node):
    run_node("use_client_side_cache.js")


def exported_metrics(server):
    """Scrapes a redis_exporter of the server once."""
    port = free_port()
    exporter = subprocess.Popen(["prometheus-redis-exporter", "-redis.addr", url_of(server),
                                 "-web.listen-address", f"127.0.0.1:{port}"],
                                env=bare_environment())

    def scrape():
        with contextlib.suppress(OSError):
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            return opener.open(f"http://127.0.0.1:{port}/metrics").read().decode()

    try:
        lines = wait_until(scrape).splitlines()
    finally:
        exporter.terminate()
        exporter.wait()
    return dict(line.rsplit(" ", 1) for line in lines if line.startswith("redis_"))


def test_redis_exporter(server, redis_server, left_out=()):
    for each in server, redis_server:
        client = each.connect()
        client.pipeline([["SET", "a", 1], ["SET", "b", 1, "PX", 50], ["GET", "a"], ["GET", "c"],
                         ["LPOP", "a"]])
        wait_until(lambda: client.info("stats")["expired_keys"] == "1")
    ours, theirs = exported_metrics(server), exported_metrics(redis_server)
    for name in ["up", "keyspace_hits_total", "keyspace_misses_total", "expired_keys_total",
                 'db_keys{db="db0"}', 'errors_total{err="WRONGTYPE"}', 'commands_total{cmd="get"}']:
        assert name in left_out or ours["redis_" + name] == theirs["redis_" + name] != "0", name
    names, wanted = ({name.split("{")[0] for name in metrics} for metrics in (ours, theirs))
    print(len(names & wanted), "of", len(wanted), "metrics; missing:", sorted(wanted - names))
    assert len(names & wanted) >= 0.75 * len(wanted)


def test_rq(server):
    import rq  # only the long suite installs it

    connection = redis.Redis(host="127.0.0.1", port=server.port)
    queue = rq.Queue("work", connection=connection)
    sums = [queue.enqueue("operator.add", number, 1) for number in range(10)]
    dependent = queue.enqueue("operator.mul", 6, 7, depends_on=sums[-1])
    delayed = queue.enqueue_in(datetime.timedelta(seconds=1), "operator.neg", 5)
    retried = queue.enqueue("rq_jobs.fail_twice", retry=rq.Retry(max=2))
    failing = queue.enqueue("operator.truediv", 1, 0)
    # The queue outlives the server.
    server.kill()
    server.start()
    connection.connection_pool.disconnect()

    with worker(server, "-m", "rq.cli", "worker", "work", "--with-scheduler",
                "--url", url_of(server)):
        jobs = [*sums, dependent, delayed, retried]
        wait_until(lambda: failing.is_failed and all(job.is_finished for job in jobs), JOB_SECONDS)
        assert [job.return_value() for job in jobs] == [*range(1, 11), 42, -5, 3]
        assert "ZeroDivisionError" in failing.latest_result().exc_string
        assert queue.failed_job_registry.get_job_ids() == [failing.id]
        assert rq.Worker.count(connection=connection) == 1
        late = queue.enqueue("operator.add", "wakes ", "the worker")
        wait_until(lambda: late.is_finished, JOB_SECONDS)
    assert (queue.count, rq.Worker.count(connection=connection)) == (0, 0)


def test_celery(server, client):
    with worker(server, "-m", "celery", "--app", "celery_tasks", "worker", "--concurrency", "2"):
        output = run_program(sys.executable, "-c", "import celery_tasks; celery_tasks.submit()",
                             env=environment_for(server))
    assert "passed\n" in output
    assert client("EXISTS", "celery", "unacked", "unacked_index") == 0
