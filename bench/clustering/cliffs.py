"""The part "cliffs" of bench/cluster: what a request across shards costs itself and the others."""
import itertools
import json
import pathlib
import random
import shutil
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from statistics import median

from clustering.systems import Etcd, Gateways, Setup, Standalone, System, running
from serving.report import print_table, progress
from serving.wire import Connection, Failure

ROOT = pathlib.Path(__file__).resolve().parents[2]
WRITERS = 12
WORKERS = 50
DOCUMENTS = 50_000
MEMBERS = 150_000
JOBS = 200

Step = Callable[[Connection], object]
Measure = Callable[[], float]
Row = tuple[str, str, Measure, Measure]  # the title, the floor, and what is divided by what


def gateway(system: System, number: int = 0) -> Connection:
    node = system.nodes[number % len(system.nodes)]
    return Connection(node.gateway_port if isinstance(system, Gateways) else node.port)


def rate(system: System, counted: Sequence[Step], beside: Sequence[Step] = ()) -> float:
    """Each step is repeated by a client of its own. Counts those of `counted` that give a reply."""
    def repeat(number: int, step: Step) -> int:
        count = 0
        with gateway(system, number) as connection:
            while time.monotonic() < end:
                count += step(connection) is not None and time.monotonic() < end
        return count

    end = time.monotonic() + system.setup.seconds
    with ThreadPoolExecutor(len(counted) + len(beside)) as pool:
        counts = list(pool.map(repeat, itertools.count(), [*counted, *beside]))
    return sum(counts[:len(counted)]) / system.setup.seconds


def cpu_ms(system: System, step: Step) -> float:
    before = sum(node.cpu_seconds() for node in system.nodes)
    with gateway(system) as connection:
        step(connection)
    return 1000 * (sum(node.cpu_seconds() for node in system.nodes) - before)


def any_key() -> str:
    return f"key:{random.randrange(100_000)}"


def add_documents(system: System) -> None:
    with gateway(system) as connection:
        connection("ASH.INDEX", "CREATE", "group", "PREFIX", "doc:", "FIELD", "group")
        for first in range(0, DOCUMENTS, 5000):
            connection("MSET", *[part for number in range(first, first + 5000) for part in
                                 (f"doc:{number}", json.dumps({"group": number // 10}))])


def transfers(system: System, way: str, clients: int) -> Measure:
    addresses = ([system.settle()[0][0].address] if isinstance(system, Etcd)
                 else [node.gateway_address for node in system.nodes])
    return lambda: system.load("transfer", way, 10_000, clients, system.setup.seconds,
                               *addresses)["rate"]


def kept_rate(title: str, floor: str, system: System, step: Step, beside: list[Step]) -> Row:
    return (title, floor, lambda: rate(system, [step] * WRITERS, beside),
            lambda: rate(system, [step] * WRITERS))


def rows_on_slow_links(cluster: System) -> Iterator[Row]:
    def read_range(connection: Connection) -> None:
        end = time.monotonic() + random.uniform(0.15, 0.25)
        connection("ASH.PREFIX", "key:", "LIMIT", 10)
        time.sleep(max(0, end - time.monotonic()))

    yield kept_rate("SETs beside five ranges a second on each gateway ÷ alone", "≥ 0.85", cluster,
                    lambda db: db("SET", any_key(), 1), [read_range] * 3)
    yield kept_rate("the same for MSET of two keys", "≥ 0.7", cluster,
                    lambda db: db("MSET", any_key(), 1, any_key(), 1), [read_range] * 3)
    yield ("transfers with `transact` ÷ with WATCH", "≥ 0.8",
           transfers(cluster, "transact", WRITERS), transfers(cluster, "watch", WRITERS))


def rows_of_queries(cluster: System) -> Iterator[Row]:
    def get_and_set(connection: Connection) -> object:
        connection("GET", any_key())
        return connection("SET", any_key(), 1)

    def count(connection: Connection) -> None:
        if {connection("ASH.PREFIX", "doc:", "COUNTONLY") for _ in range(20)} != {DOCUMENTS}:
            raise Failure("a count is wrong")

    add_documents(cluster)
    yield kept_rate("GETs and SETs beside a loop of ASH.UPDATE ÷ alone", "≥ 0.5", cluster,
                    get_and_set,
                    [lambda db: db("ASH.UPDATE", "doc:", "group = 7", f'{{"at": {time.time()}}}')])
    yield kept_rate("the same beside ASH.COUNT in MULTI", "≥ 0.5", cluster, get_and_set, [
        lambda db: db.pipeline([["MULTI"], ["ASH.COUNT", "doc:", "group = 7"], ["EXEC"]])])
    with running(Standalone, cluster.setup, 1, 1) as server:
        add_documents(server)
        yield (f"CPU of counting {DOCUMENTS:,} keys, cluster ÷ one server", "≤ 3",
               lambda: cpu_ms(cluster, count), lambda: cpu_ms(server, count))


def rows_of_sets(cluster: System) -> Iterator[Row]:
    tags, numbers = [tag for _, tag in cluster.settle()], itertools.count()
    first, near, far = f"{tags[0]}a", f"{tags[0]}b", f"{tags[1]}b"

    def additions() -> list[list[str | int]]:
        return [["SADD", f"set:{at}", *itertools.islice(numbers, 500)] for at in range(24)]

    with gateway(cluster) as connection:
        for key, start in itertools.product([first, near, far], range(0, MEMBERS, 10_000)):
            connection("SADD", key, *range(start, start + 10_000))
        connection.pipeline(additions())
    yield (f"CPU of intersecting sets of {MEMBERS:,}, two shards ÷ one", "≤ 6",
           lambda: cpu_ms(cluster, lambda db: db("SINTERCARD", 2, first, far)),
           lambda: cpu_ms(cluster, lambda db: db("SINTERCARD", 2, first, near)))
    yield ("CPU of 24 SADDs of 500 members, pipelined ÷ one by one", "≤ 2",
           lambda: cpu_ms(cluster, lambda db: db.pipeline(additions())),
           lambda: cpu_ms(cluster, lambda db: [db(*command) for command in additions()]))


def pop_rate(cluster: System, tags: list[str]) -> float:
    """Three producers keep up to 300 jobs waiting."""
    queues, room = [f"{tag}{random.random()}" for tag in tags], threading.Semaphore(300)

    def push(connection: Connection) -> None:
        if all(room.acquire(timeout=0.5) for _ in range(50)):
            connection("LPUSH", random.choice(queues), *range(50))

    def pop(connection: Connection) -> object:
        job = connection("BRPOP", *queues, "0.2")
        room.release()
        return job

    return rate(cluster, [pop] * WORKERS, [push] * 3)


def rows_of_queues(cluster: System) -> Iterator[Row]:
    tags = [tag for _, tag in cluster.settle()]
    yield (f"jobs of {WORKERS} workers in BRPOP, three shards ÷ one", "≥ 0.25",
           lambda: pop_rate(cluster, tags[:3]), lambda: pop_rate(cluster, tags[:1] * 3))
    clients = ROOT / "tests/server/clients"
    packages = subprocess.check_output([ROOT / "scripts/node_packages", clients], text=True)
    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(clients, folder, dirs_exist_ok=True)
        pathlib.Path(folder, "node_modules").symlink_to(packages.splitlines()[-1])

        def run_jobs(prefix: str) -> float:
            command = ["env", f"BULLMQ_PREFIX={prefix}{random.random()}", "node",
                       "use_bullmq_jobs.js", str(cluster.nodes[0].gateway_port), "2", str(JOBS)]
            return cpu_ms(cluster, lambda _: subprocess.check_output(command, cwd=folder))

        yield ("CPU of BullMQ's jobs, without ÷ with a hash tag", "≤ 4",
               lambda: run_jobs("bull"), lambda: run_jobs("{bull}"))


def rows_of_transfers(cluster: System, round_trip_ms: int) -> Iterator[Row]:
    with running(Etcd, cluster.setup, 3, 1, round_trip_ms) as etcd:
        yield ("transfers with `transact` ÷ etcd", "≥ 1.5", transfers(cluster, "transact", WORKERS),
               transfers(etcd, "txn", WORKERS))


def measure_row(setup: Setup, row: Row) -> list[str]:
    title, floor, *measures = row
    runs = [[measure() for measure in measures] for _ in range(setup.repetitions)]
    first, second = (median(each) for each in zip(*runs))
    progress(f"{title}: {first:,.0f} ÷ {second:,.0f} = {first / second:.2f}")
    return [title, f"{first:,.0f} ÷ {second:,.0f}", f"{first / second:.2f}", floor]


def measure_cliffs(setup: Setup, shards: int) -> None:
    for round_trip_ms in 20, 0, 2:
        with running(Gateways, setup, 3, shards, round_trip_ms) as cluster:
            rows = rows_on_slow_links(cluster) if round_trip_ms == 20 else itertools.chain(
                rows_of_transfers(cluster, round_trip_ms), rows_of_queries(cluster),
                rows_of_queues(cluster), rows_of_sets(cluster))
            print_table(f"Gateways of {shards} shards, round trips of {round_trip_ms} ms",
                        ["", "a second, or ms of CPU", "ratio", "floor"],
                        [measure_row(setup, row) for row in rows])
