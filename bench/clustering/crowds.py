"""The parts "crowds" and "blog" of bench/cluster: gateways with many clients, or with hot keys."""
import asyncio
import contextlib
import resource
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from statistics import median

from clustering.cliffs import ROOT, any_key, gateway
from clustering.systems import HOST, Gateways, Setup, Standalone, System, running
from serving.report import print_table, progress
from serving.wire import Failure, encode

Figures = dict[str, float]
# The title, the floor and the target, and the two loads of crowds.go with their clients.
ROWS = [("bookings: 16 clients ÷ one", "2, 5", [("bookings", 16), ("bookings", 1)]),
        ("SET and INCR, 50 clients: one counter ÷ many", "0.35, 0.7",
         [("counter", 50), ("counters", 50)]),
        ("10 SETs: 2,000 clients ÷ 50", "0.7, 1", [("sets", 2000), ("sets", 50)])]
IMPATIENT_CLIENTS = 1000
TIMEOUT_SECONDS = 2


def with_peak_threads(cluster: System, load: Callable[[], Figures]) -> Figures:
    threads = 0
    with ThreadPoolExecutor(1) as pool:
        result = pool.submit(load)
        while wait([result], 0.1).not_done:
            threads = max(threads, *(node.status("Threads") for node in cluster.nodes))
    return result.result() | {"threads": threads}


def compare_loads(cluster: System, gateways: int, loads: list[tuple[str, int]]) -> list[str]:
    def run(way: str, clients: int) -> Figures:
        addresses = [node.gateway_address for node in cluster.nodes[:gateways]]
        figures = with_peak_threads(cluster, lambda: cluster.load(
            "crowd", way, clients, cluster.setup.seconds, *addresses))
        progress(f"{way}, {clients} clients: {figures['rate']:,.0f} a second")
        return figures

    runs = [[run(*load) for load in loads] for _ in range(cluster.setup.repetitions)]
    first, second = (median(each["rate"] for each in own) for own in zip(*runs))
    attempts, p99, threads = (max(each[0][figure] for each in runs)
                              for figure in ("attempts", "p99_ms", "threads"))
    return [f"{first:,.0f} ÷ {second:,.0f}", f"{first / second:.2f}", f"{attempts:.2f}",
            f"{p99:.0f}", f"{threads:.0f}"]


async def increment_impatiently(port: int, figures: Figures) -> None:
    while True:
        reader, writer = await asyncio.open_connection(HOST, port)
        with contextlib.closing(writer), contextlib.suppress(TimeoutError):
            while True:
                writer.write(encode("SET", any_key(), 1) + encode("INCR", "hot"))
                async with asyncio.timeout(TIMEOUT_SECONDS):
                    replies = await reader.readline() + await reader.readline()
                if not replies.startswith(b"+OK\r\n:"):
                    raise Failure(replies.decode())
                figures["answered"] += 1
        figures["timeouts"] += 1


async def come_and_leave(cluster: System) -> Figures:
    figures = {"answered": 0.0, "timeouts": 0.0}
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(5 * TIMEOUT_SECONDS), asyncio.TaskGroup() as clients:
            for _ in range(IMPATIENT_CLIENTS):
                clients.create_task(increment_impatiently(cluster.nodes[0].gateway_port, figures))
    begun = time.monotonic()
    with gateway(cluster) as connection:
        connection.pipeline([["SET", any_key(), 1], ["SET", any_key(), 1], ["INCR", "hot"]])
    return figures | {"the next client waits, ms": 1000 * (time.monotonic() - begun)}


def measure_blog(setup: Setup, shards: int) -> None:
    for kind, nodes in (Standalone, 1), (Gateways, 3):
        with running(kind, setup, nodes, shards) as system:
            node = system.nodes[0]
            address = node.gateway_address if kind is Gateways else node.address
            print(f"\nThe blog's workers on {nodes} node(s)", flush=True)
            subprocess.run([sys.executable, ROOT / "bench/application", "--articles", "2400",
                            "--url", f"redis://{address}"], check=True)


def measure_crowds(setup: Setup, shards: int) -> None:
    _, descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors, descriptors))
    for round_trip_ms in 0, 2:
        with running(Gateways, setup, 3, shards, round_trip_ms) as cluster:
            with gateway(cluster) as connection:
                connection("ASH.INDEX", "CREATE", "room", "PREFIX", "booking:", "FIELD", "room")
            print_table(f"{shards} shards, round trips of {round_trip_ms} ms",
                        ["", "gateways", "a second", "ratio", "attempts", "p99, ms", "threads",
                         "floor, target"],
                        [[title, str(gateways), *compare_loads(cluster, gateways, loads), goals]
                         for title, goals, loads in ROWS for gateways in (1, 3)])
            figures = with_peak_threads(cluster, lambda: asyncio.run(come_and_leave(cluster)))
            figures["peak MiB of all loads"] = cluster.nodes[0].status("VmHWM") / 1024
            print_table(f"{IMPATIENT_CLIENTS:,} clients of one counter that time out and reconnect",
                        list(figures), [[f"{each:,.0f}" for each in figures.values()]])
