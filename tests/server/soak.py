#!/usr/bin/python3
"""Runs five applications on a steady amount of data, checks every answer, and looks for growth.

The second sixth of the run is compared with the last: in an hour, minutes 10 to 20 and 50 to 60.
The clients do the same work in both, so their CPU time shows whether the host's speed changed.
Afterwards all data are read back and verified. ASHLAR_SERVER names the server's program.
Exit codes: 0 passed, 1 a limit was exceeded, 2 bad arguments, 3 a wrong answer or another failure.
"""
import argparse
import contextlib
import itertools
import math
import os
import shutil
import signal
import stat
import sys
import tempfile
import threading
import time
import traceback
from concurrent.futures import FIRST_EXCEPTION, ThreadPoolExecutor, wait
from pathlib import Path
from statistics import mean
from typing import NamedTuple

import pytest

from client import Client
from cluster import Cluster
from servers import Ashlar, wait_until
from soak_conditions import Maintenance, delayed_links, slow_reads_environment
from soak_workloads import WORKLOADS

MIB = 1 << 20
MAXIMUM_GROWTH = 1.25
MAXIMUM_DISK_PER_LIVE_BYTE = 3
TOLERANCE = 0.05  # of the rate and the live data; beyond it, the run was not the one asked for
LINES = 60
SAMPLE_SECONDS = 5
PIPELINE_COMMANDS = 500
ROUNDS_PER_CONNECTION = 100
REPLY_SECONDS = 1800  # ASH.VERIFY reads everything


class WrongAnswer(Exception):
    pass


def check(client, steps):
    """Sends the commands of a workload in pipelines, and returns their number."""
    count = 0
    while batch := list(itertools.islice(steps, PIPELINE_COMMANDS)):
        replies = client.pipeline([command for command, _ in batch])
        for (command, expected), reply in zip(batch, replies):
            if not (expected(reply) if callable(expected) else reply == expected):
                raise WrongAnswer(f"{command!r:.300}\n  answered {reply!r:.2000}\n"
                                  f"  expected {expected!r:.2000}")
        count += len(batch)
    return count


class Driver:
    """Runs one workload through one port."""

    def __init__(self, workload, port):
        self.workload = workload
        self.port = port
        self.connected_port = None
        self.rounds = 0
        self.commands = 0
        self.cpu_seconds = 0.0
        self.round_seconds = []

    def connect(self):
        self.connected_port = self.port
        return contextlib.closing(Client(self.connected_port, timeout=REPLY_SECONDS))

    def move_to(self, port):
        """Returns when run() has left its present port."""
        self.port = port
        wait_until(lambda: self.connected_port == port, 120)

    def check(self, steps):
        with self.connect() as client:
            check(client, steps)

    def run(self, start, is_over):
        while True:
            with self.connect() as client:
                for _ in range(ROUNDS_PER_CONNECTION):
                    due = start + self.rounds / self.workload.rounds_per_second
                    if is_over.wait(due - time.monotonic()):
                        return
                    begun, cpu_before = time.monotonic(), time.thread_time()
                    self.commands += check(client, self.workload.round(self.rounds))
                    self.cpu_seconds += time.thread_time() - cpu_before
                    self.round_seconds.append(time.monotonic() - begun)
                    self.rounds += 1
                    if self.port != self.connected_port:
                        break

    def latency_line(self):
        ordered = sorted(self.round_seconds)
        worst = self.round_seconds.index(ordered[-1]) / self.workload.rounds_per_second
        return (f"{type(self.workload).__name__}: a round took {ordered[len(ordered) // 2]:.3f} s "
                f"(median), {ordered[len(ordered) * 99 // 100]:.3f} s (p99), and at most "
                f"{ordered[-1]:.1f} s (due at {worst:.0f} s)")


class Usage(NamedTuple):
    memory_bytes: float
    disk_bytes: float
    descriptors: float
    cpu_seconds: float


class Sample(NamedTuple):
    seconds: float
    rounds: int  # of the slowest workload
    commands: int
    live_bytes: int
    written_bytes: int
    client_cpu_seconds: float
    nodes: list[Usage]


def disk_bytes(paths):
    """The allocated size of the files, each counted once."""
    sizes = {}
    for path in paths:
        with contextlib.suppress(FileNotFoundError):
            file = os.stat(path)
            if stat.S_ISREG(file.st_mode):
                sizes[file.st_dev, file.st_ino] = 512 * file.st_blocks
    return sum(sizes.values())


def usage_of(node):
    assert node.process.poll() is None, f"the server has ended; see {node.log}"
    process = Path(f"/proc/{node.process.pid}")
    descriptors = list((process / "fd").iterdir())
    files = [f"{folder}/{name}" for folder, _, names in os.walk(node.dir) for name in names]
    ticks = (process / "stat").read_text().rsplit(")", 1)[1].split()[11:13]
    # A removed file takes space for as long as it is open.
    return Usage(node.memory_bytes(), disk_bytes(files + descriptors), len(descriptors),
                 sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK"))


def microseconds_per_command(window, seconds):
    return 1e6 * seconds / max(1, window[-1].commands - window[0].commands)


def client_cpu(window):
    return microseconds_per_command(
        window, window[-1].client_cpu_seconds - window[0].client_cpu_seconds)


def figures(window, node):
    """The means of one node over consecutive samples."""
    usages = [sample.nodes[node] for sample in window]
    # The counter of a replaced node starts again.
    cpu_seconds = sum(max(0, after.cpu_seconds - before.cpu_seconds)
                      for before, after in itertools.pairwise(usages))
    return {"memory MiB": mean(usage.memory_bytes for usage in usages) / MIB,
            "disk MiB": mean(usage.disk_bytes for usage in usages) / MIB,
            "descriptors": mean(usage.descriptors for usage in usages),
            "CPU us/command": microseconds_per_command(window, cpu_seconds)}


def progress_line(window):
    first, last = window[0], window[-1]
    nodes = [figures(window, node) for node in range(len(last.nodes))]
    rate = (last.commands - first.commands) / (last.seconds - first.seconds)
    return "  ".join([
        f"{last.seconds:5.0f} s", f"commands/s {rate:.0f}", f"live MiB {last.live_bytes / MIB:.0f}",
        f"written MiB {last.written_bytes / MIB:.0f}",
        *(f"{name} " + "/".join(f"{node[name]:.0f}" for node in nodes) for name in nodes[0]),
        f"of the clients {client_cpu(window):.1f}"])


def criteria(samples, rounds_per_second, live_bytes):
    """Yields (is met, description). The samples are evenly spaced, from the start to the end."""
    sixth = (len(samples) - 1) // 6
    early, late = samples[sixth:2 * sixth + 1], samples[-sixth - 1:]
    for name, window in ("early", early), ("late", late):
        rate = (window[-1].rounds - window[0].rounds) / (window[-1].seconds - window[0].seconds)
        live = mean(sample.live_bytes for sample in window)
        yield (max(abs(rate / rounds_per_second - 1), abs(live / live_bytes - 1)) <= TOLERANCE,
               f"{name} window: {rate:.2f} rounds/s of {rounds_per_second:g}, "
               f"{live / MIB:.0f} MiB live of {live_bytes / MIB:.0f}")
    for node in range(len(samples[0].nodes)):
        before = figures(early, node)
        for name, after in figures(late, node).items():
            yield (after <= MAXIMUM_GROWTH * before[name],
                   f"node {node + 1} {name}: {before[name]:.1f}, then {after:.1f} "
                   f"({after / max(before[name], 1e-9):.2f} times; limit {MAXIMUM_GROWTH})")
        peak = max(sample.nodes[node].disk_bytes / sample.live_bytes for sample in late)
        yield (peak < MAXIMUM_DISK_PER_LIVE_BYTE,
               f"node {node + 1} peak disk use in the late window: {peak:.2f} times the live data "
               f"(limit {MAXIMUM_DISK_PER_LIVE_BYTE})")


def measure(nodes, drivers, seconds, maintenance, other_runs):
    """Runs the workloads side by side, and returns the samples. A failed run ends all."""
    def sample():
        return Sample(time.monotonic() - start, min(driver.rounds for driver in drivers),
                      sum(driver.commands for driver in drivers),
                      sum(driver.workload.live_bytes for driver in drivers),
                      sum(driver.workload.written_bytes for driver in drivers) - loaded_bytes,
                      sum(driver.cpu_seconds for driver in drivers),
                      [usage_of(node) for node in nodes])

    loaded_bytes = sum(driver.workload.written_bytes for driver in drivers)
    start, is_over = time.monotonic(), threading.Event()
    samples, per_line = [sample()], math.ceil(seconds / (LINES * SAMPLE_SECONDS))
    pool = ThreadPoolExecutor(len(drivers))
    spacing = 1 / (len(drivers) * drivers[0].workload.rounds_per_second)
    runs = [pool.submit(driver.run, start + place * spacing, is_over)
            for place, driver in enumerate(drivers)]
    try:
        for number in range(1, LINES * per_line + 1):
            due = start + seconds * number / (LINES * per_line)
            for run in wait(runs + other_runs, max(0, due - time.monotonic()),
                            FIRST_EXCEPTION).done:
                run.result()
            samples.append(sample())
            if number % per_line == 0:
                print(progress_line(samples[-per_line - 1:]), flush=True)
                if maintenance:
                    maintenance.step(number // per_line, drivers)
    finally:
        is_over.set()
    for run in runs:
        run.result()
    return samples


def has_no_problems(reply):
    return isinstance(reply, list) and reply[reply.index(b"problems") + 1] == []


def verify(port):
    begun = time.monotonic()
    with contextlib.closing(Client(port, timeout=REPLY_SECONDS)) as client:
        check(client, iter([(["ASH.VERIFY"], has_no_problems)]))
    print(f"verified port {port} in {time.monotonic() - begun:.0f} s", flush=True)


def audit(drivers, ports):
    """Verifies the nodes at `ports` side by side; a gateway would take them in turn."""
    with ThreadPoolExecutor(len(drivers)) as pool:
        list(pool.map(lambda driver: driver.check(driver.workload.audit()), drivers))
        print("read all data back", flush=True)
        list(pool.map(verify, ports))


def start_applications(stack, ports, options):
    """Yields the chosen clients that use the Python package."""
    ports = ports[:2]  # --maintenance kills the third node
    if options.orders:
        from soak_orders import OrderTerminals
        yield stack.enter_context(OrderTerminals(ports, 1 / options.rate))
    if options.blog:
        from soak_blog import BlogWorkers
        yield stack.enter_context(BlogWorkers(ports, 8 / options.rate))


def soak(nodes, ports, options, maintenance):
    """Returns whether all criteria are met."""
    live_bytes = options.data * options.memory * MIB
    drivers = [Driver(workload(live_bytes, options.rate), port)
               for workload, port in zip(WORKLOADS, itertools.cycle(ports))]
    if options.orders:
        # First, because it ends with a compaction. The other data would then start in a few large
        # files, and the early window would not show the steady state.
        from soak_orders import load_orders
        load_orders(ports)
    print(f"loading {live_bytes / MIB:.0f} MiB through port", *ports, flush=True)
    with ThreadPoolExecutor(len(drivers)) as pool:
        for group in drivers[:-1], drivers[-1:]:
            list(pool.map(lambda driver: driver.check(driver.workload.load()), group))
    with contextlib.ExitStack() as stack:
        applications = list(start_applications(stack, ports, options))
        samples = measure(nodes, drivers, 60 * options.minutes, maintenance,
                          [run for each in applications for run in each.runs])
        for application in applications:
            application.finish()
    results = list(criteria(samples, options.rate, live_bytes))
    for is_met, description in results:
        print("ok    " if is_met else "MISSED", description, flush=True)
    print(*(driver.latency_line() for driver in drivers), sep="\n", flush=True)
    if maintenance:
        maintenance.take_last_backup()
    audit(drivers, [node.port for node in nodes])
    print(f"all {samples[-1].commands} answers and the final contents were right", flush=True)
    if maintenance:
        with maintenance.restored() as port:
            audit([Driver(driver.workload, port) for driver in drivers], [port])
        print("the restored contents were right")
    return all(is_met for is_met, _ in results)


def run_servers(folder, options):
    flags = "--memory", f"{options.memory}M", "--durability", "disk"
    cluster = options.cluster and Cluster(folder, *flags, shards=options.shards, gateway=True)
    nodes = cluster.nodes if cluster else [Ashlar(folder, *flags)]
    ports = [node.gateway_port if cluster else node.port for node in nodes]
    env = slow_reads_environment(folder) if options.slow_reads else os.environ
    with contextlib.ExitStack() as stack:
        if options.round_trip:
            stack.enter_context(delayed_links(cluster, options.round_trip))
        maintenance = options.maintenance and stack.enter_context(
            Maintenance(cluster, 60 * options.minutes, env))
        try:
            for node in nodes:
                node.start(env=env)
            if cluster:
                cluster.settle()
            has_passed = soak(nodes, ports, options, maintenance)
        finally:
            codes = [node.stop() for node in nodes if node.process]
    assert not any(codes), f"the servers ended with {codes}"
    return has_passed


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cluster", action="store_true", help="three nodes, through the gateways")
    parser.add_argument("--slow-reads", action="store_true", help="each disk read takes 1 ms")
    parser.add_argument("--blog", action="store_true",
                        help="add the workers of examples/blog; needs ashlar on PYTHONPATH")
    parser.add_argument("--orders", action="store_true",
                        help="add the terminals of bench/orders; needs the same")
    parser.add_argument("--maintenance", action="store_true",
                        help="scheduled backups, a split, a replaced node, and a restore")
    for name, kind, default, meaning in [
            ("round-trip", int, 0, "between the nodes, in ms"),
            ("shards", int, 1, "of the cluster"),
            ("minutes", float, 60, "duration, without loading and reading back"),
            ("memory", int, 256, "each server's memory setting, in MiB"),
            ("data", float, 5, "live data, as a multiple of the memory setting"),
            ("rate", float, 4, "rounds per second; each has 580 commands and writes 200 KB")]:
        parser.add_argument(f"--{name}", type=kind, default=default, help=f"{meaning} ({default})")
    parser.add_argument("--dir", type=Path, default=Path("/var/tmp"),
                        help="where the servers' folder is made; a failed run keeps it (/var/tmp)")
    options = parser.parse_args()
    if min(options.shards, options.minutes, options.memory, options.rate) <= 0:
        parser.error("--shards, --minutes, --memory and --rate must be positive")
    if (options.maintenance or options.round_trip) and not options.cluster:
        parser.error("--maintenance and --round-trip need --cluster")
    if options.data * options.memory < 4:
        parser.error("--data times --memory must be at least 4 MiB")
    if not options.dir.is_dir():
        parser.error(f"{options.dir} is not a folder")
    default_server = Path(__file__).resolve().parents[2] / "build/release/tools/ashlar-server"
    if not shutil.which(server := os.environ.setdefault("ASHLAR_SERVER", str(default_server))):
        parser.error(f"{server} is missing; run ./quickstart, or set ASHLAR_SERVER")
    os.environ.setdefault("ASHLAR_PROGRAM", str(Path(server).with_name("ashlar")))
    return options


def main():
    options = parse_arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    folder = Path(tempfile.mkdtemp(prefix="ashlar-soak-", dir=options.dir))
    try:
        code = 0 if run_servers(folder, options) else 1
    except (Exception, KeyboardInterrupt, pytest.skip.Exception):
        traceback.print_exc()
        code = 3
    if code == 0:
        shutil.rmtree(folder)
    print(f"FAILED; the data and logs are in {folder}" if code else "PASSED")
    return code


if __name__ == "__main__":
    sys.exit(main())
