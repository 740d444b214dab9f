"""Requests that need the disk, with 1 ms for each read."""
import collections
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import random
import secrets
import statistics
import subprocess
import threading
import time
from collections.abc import Callable, Iterator

from serving.command_line import ROOT
from serving.engines import Ashlar, Engine, Kvrocks, Setup, free_port, temporary_engine
from serving.report import print_table, progress, ratio_range
from serving.wire import connect, encode

VALUE_BYTES = 300
KVROCKS_WORKERS = (8, 32, 64, 128)
RANDOM = "__rand_int__"
SCRIPT = "return redis.call('HINCRBY', KEYS[1], 'n', 1)"
INDEXED = "SET of an indexed document"
BYSTANDER = "INCR of a cached key beside the HINCRBYs"
FILLERS = [random.Random(seed).randbytes(VALUE_BYTES // 2).hex() for seed in range(1009)]
RATES = {
    "GET": ["GET", f"s:{RANDOM}"],
    "HGET": ["HGET", f"h:{RANDOM}", "text"],
    "HINCRBY": ["HINCRBY", f"h:{RANDOM}", "n", "1"],
    "EXPIRE": ["EXPIRE", f"s:{RANDOM}", "1000000"],
    "script": ["EVAL", SCRIPT, "1", f"h:{RANDOM}"],
    INDEXED: ["SET", f"d:{RANDOM}", f'{{"group":"{RANDOM}","text":"{FILLERS[0]}"}}'],
    "DEL": ["DEL", f"s:{RANDOM}"],
    "SET": ["SET", f"s:{RANDOM}", FILLERS[0]],  # brings back most of what DEL has removed
}
Figures = dict[str, list[float]]


def pipe(engine: Engine, count: int, request: Callable[[int], bytes]) -> None:
    """Each request must have a reply of one line."""
    with connect(engine.port) as connection, connection.makefile("rb") as replies:
        for first in range(0, count, 2000):
            numbers = range(first, min(count, first + 2000))
            connection.sendall(b"".join(map(request, numbers)))
            engine.expect(all(replies.readline()[:1] in (b"+", b":") for _ in numbers), "the load")


def load(engine: Engine, prefixes: str) -> None:
    count = engine.setup.keys // 2
    texts = [filler.encode() for filler in FILLERS]
    requests: dict[str, Callable[[int], bytes]] = {
        "s": lambda n: b"SET s:%012d %s\r\n" % (n, texts[n % len(texts)]),
        "h": lambda n: b"HSET h:%012d n 0 text %s\r\n" % (n, texts[n % len(texts)]),
        "d": lambda n: b"""SET d:%012d '{"group":"%012d","text":"%s"}'\r\n""" % (
            n, n % (count // 100), texts[n % len(texts)])}
    if "d" in prefixes:
        engine.ask(*"ASH.INDEX CREATE by_group PREFIX d: FIELD group".split())
    for prefix in prefixes:
        pipe(engine, count, requests[prefix])


@contextlib.contextmanager
def repeating(step: Callable[[], object], pause: float) -> Iterator[None]:
    is_over = threading.Event()

    def repeat() -> None:
        while not is_over.wait(pause):
            step()

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


def rate(engine: Engine, name: str, keys: int | None = None) -> float:
    return engine.benchmark("-c", 50, "-r", keys or engine.setup.keys // 2,
                            "--duration", engine.setup.seconds, *RATES[name])


def time_request(engine: Engine, request: bytes, least_bytes: int) -> float:
    """In milliseconds."""
    with connect(engine.port) as connection:
        connection.sendall(b"PING\r\n")
        connection.recv(7)
        began, reply = time.monotonic(), b""
        connection.sendall(request + b"PING\r\n")
        while not reply.endswith(b"+PONG\r\n"):
            reply += (more := connection.recv(1 << 20))
            engine.expect(more != b"", "it closed the connection")
        engine.expect(len(reply) >= least_bytes and reply[:1] != b"-", repr(reply[:200]))
        return 1000 * (time.monotonic() - began)


def measure_latencies(engine: Engine, figures: Figures) -> None:
    count = engine.setup.keys // 2
    for _ in range(15):
        keys = [b"s:%012d" % random.randrange(count) for _ in range(200)]
        requests = {"MGET of 100 keys": encode("MGET", *keys[:100]),
                    "pipeline of 100 GETs": b"".join(encode("GET", key) for key in keys[100:])}
        if isinstance(engine, Ashlar):
            requests["100 documents by an index"] = encode(
                "ASH.FIND", "d:", f'group = "{random.randrange(count // 100):012}"')
        for name, request in requests.items():
            figures[name].append(time_request(engine, request, 100 * VALUE_BYTES))
    increment = encode("INCR", "hot")
    with repeating(lambda: figures[BYSTANDER].append(time_request(engine, increment, 0)), 0.01):
        rate(engine, "HINCRBY")


def choose_workers(engine: Kvrocks) -> None:
    rates = {}
    for engine.workers in KVROCKS_WORKERS:
        engine.start()
        rates[engine.workers] = statistics.geometric_mean(
            rate(engine, name) for name in ("GET", "HINCRBY"))
        engine.kill()
    engine.workers = max(rates, key=rates.__getitem__)
    engine.title = f"Kvrocks, {engine.workers} workers"
    progress("Kvrocks: " + ", ".join(f"{count} workers {rates[count]:.0f}" for count in rates))


class Node(Ashlar):
    """A cluster's node with a gateway."""

    def __init__(self, setup: Setup, number: int, peer_ports: list[int]) -> None:
        super().__init__(setup, "ashlar", "disk")
        self.folder, self.log = setup.folder / f"node{number}", setup.folder / f"node{number}.log"
        self.cluster_flags: dict[str, object] = {
            "port": free_port(), "cluster-port": peer_ports[number], "shards": 3,
            "cluster-secret-file": setup.folder / "secret",
            "cluster-init": ",".join(f"127.0.0.1:{port}" for port in peer_ports)}

    def flags(self) -> dict[str, object]:
        return {**super().flags(), **self.cluster_flags, "gateway-port": self.port}


def measure_gateway(setup: Setup, environment: dict[str, str]) -> list[str]:
    (setup.folder / "secret").write_text(secrets.token_hex(32))
    ports = [free_port() for _ in range(3)]
    nodes = [Node(setup, number, ports) for number in range(3)]
    with contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor(3) as pool:
        for node in nodes:
            stack.callback(node.kill)
        list(pool.map(Node.start, nodes))
        load(nodes[0], "h")
        for node in nodes:
            node.settle(most_seconds=60)
            node.environment = environment
        list(pool.map(Node.stop, nodes))
        list(pool.map(Node.start, nodes))
        rate(nodes[0], "HINCRBY")  # while the leaders are balanced
        runs = [(rate(nodes[0], "HINCRBY"), rate(nodes[0], "HINCRBY", 200))
                for _ in range(setup.repetitions)]
    cold, cached = (statistics.median(run[side] for run in runs) for side in (0, 1))
    return ["HINCRBY", f"{cold:,.0f}", f"{cached:,.0f}", f"{cold / cached:.2f}"]


def report(setup: Setup, figures: dict[Engine, Figures]) -> None:
    medians = [{name: statistics.median(some) for name, some in each.items()}
               for each in figures.values()]
    titles = [engine.title for engine in figures]
    ours, theirs = medians[0], medians[-1]

    def cells(name: str, digits: int) -> list[str]:
        return [name, *(f"{each[name]:,.{digits}f}" if name in each else "–" for each in medians)]

    def ratio_cells(name: str) -> list[str]:
        if ours is theirs or name not in theirs:
            return ["–", "–"]
        return [f"{ours[name] / theirs[name]:.2f}",
                ratio_range(*(each[name] for each in figures.values()))]

    print_table(f"Requests a second on 50 connections; {setup.keys:,} keys of {VALUE_BYTES} bytes, "
                f"{setup.memory_mib} MiB, slow disk; medians of {setup.repetitions} runs",
                ["", *titles, "÷ SET", "÷ Kvrocks", "range"],
                ([*cells(name, 0), f"{ours[name] / ours['SET']:.2f}", *ratio_cells(name)]
                 for name in RATES))
    if ours is not theirs:
        ratios = [ours[name] / theirs[name] for name in RATES if name not in ("SET", INDEXED)]
        print(f"Geometric mean ÷ Kvrocks, without SET: {statistics.geometric_mean(ratios):.2f}\n")
    print_table("Median latency, ms", ["", *titles],
                (cells(name, 2) for name in ours if name not in RATES))


def compare(setup: Setup, durability: str, environment: dict[str, str]) -> None:
    figures: dict[Engine, Figures] = {}
    with contextlib.ExitStack() as stack:
        for name in setup.programs:
            progress(f"loading {name}")
            engine = stack.enter_context(temporary_engine(setup, name, durability))
            engine.start()
            load(engine, "dhs" if name == "ashlar" else "hs")
            engine.settle(most_seconds=120)
            engine.stop()
            engine.environment = environment
            if isinstance(engine, Kvrocks):
                choose_workers(engine)
            engine.start()
            rate(engine, "GET")  # loads the filters and indexes
            measure_latencies(engine, figures.setdefault(engine, collections.defaultdict(list)))
        for _, name, engine in itertools.product(range(setup.repetitions), RATES, figures):
            if name != INDEXED or isinstance(engine, Ashlar):
                figures[engine][name].append(rate(engine, name))
                progress(f"{engine.title}, {name}: {figures[engine][name][-1]:.0f}")
                engine.settle(most_seconds=5)
    report(setup, figures)


def run(setup: Setup, durability: str) -> None:
    library = setup.folder / "slow_reads.so"
    source = ROOT / "tests/server/slow_reads.c"
    subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-o", library, source], check=True)
    environment = {**os.environ, "LD_PRELOAD": str(library)}
    compare(setup, durability, environment)
    if not pathlib.Path(setup.programs["ashlar"]).with_name("libashlar_raft.so").exists():
        return progress("skipped the gateway, which needs Go: scripts/dependencies cluster")
    print_table("Requests a second through a gateway of three nodes and three shards",
                ["", "cold", "cached", "ratio"], [measure_gateway(setup, environment)])
