"""The measurements of bench/orders. Each repetition takes the sides in turn."""
import contextlib
import itertools
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from statistics import mean, median
from typing import NamedTuple

from ordering.inputs import MIX
from ordering.sides import EARLIER, Side, cpu_seconds, settle
from ordering.worker import HOT_UPDATES, Client, Run, Worker
from serving.report import print_table, progress, ratio_range
from serving.wire import Failure

DECK = sum(MIX.values())
WARM_UP_SHARE = 0.2  # of a run's seconds
HOT_PROCESSES = 8
# The side to which a kind's rate is compared, besides the same kind of an earlier build.
PEERS = {"folder": "sqlite", "guest": "sqlite", "server": "postgres"}

seeds = itertools.count()


class Plan(NamedTuple):
    repetitions: int
    seconds: float
    transactions: int  # of one client in each repetition
    processes: list[int]
    delays_ms: list[float]


def titled(title: str, sides: list[Side]) -> str:
    return f"{title}, at scale {sides[0].scale.share:g}"


def same_work(sides: list[Side], rounds: int, work: Callable[[Side, int], Run]) -> list[list[Run]]:
    """Gives all sides the same seeds, and compares their answers with the first side's. Returns
    each side's runs without the first, which warms it up."""
    runs: list[list[Run]] = [[] for _ in sides]
    for seed in itertools.islice(seeds, rounds + 1):
        for side, own in zip(sides, runs):
            own.append(run := work(side, seed))
            side.ledger.add(run.ledger)
            for ours, theirs in zip(run.answers, runs[0][-1].answers, strict=True):
                if ours != theirs:
                    raise Failure(f"{side.name} answered {ours}, but {sides[0].name} {theirs}")
    for side in sides:
        side.check()
    return [own[1:] for own in runs]


@contextlib.contextmanager
def one_client_each(sides: list[Side], traced: bool = False) -> Iterator[dict[Side, Worker]]:
    with contextlib.ExitStack() as stack:
        preload = sides[0].bench.compiled("round_trips", "-shared", "-fPIC") if traced else None
        yield {side: stack.enter_context(side.clients(1, preload=preload))[0] for side in sides}


def measure_round_trips(sides: list[Side], plan: Plan) -> None:
    def work(side: Side, seed: int) -> Run:
        method = Client.run_traced if side.servers else Client.run_counted
        run: Run = clients[side].call(method, side.scale, seed, DECK)
        return run

    with one_client_each(sides, traced=True) as clients:
        results = same_work(sides, max(1, plan.transactions // DECK), work)
    rows = []
    for side, runs in zip(sides, results):
        if side.servers:
            counts = [[count for run in runs for count in run.round_trips[kind]] for kind in MIX]
            mix = list(itertools.chain(*counts))
            # A guest's read-only transactions take no trip.
            if not (any(mix) if side.name == "guest" else all(mix)):
                raise Failure(f"round_trips.c does not see the system calls of {side.name}")
            rows.append([side.name, *(f"{mean(each):.1f}" for each in [mix, *counts])])
    print_table(titled("Round trips for each transaction", sides), ["", "the mix", *MIX], rows)


def measure_cpu(sides: list[Side], plan: Plan) -> None:
    def work(side: Side, seed: int) -> Run:
        before = cpu_seconds(side.servers)
        run: Run = clients[side].call(Client.run_counted, side.scale, seed, plan.transactions)
        run.cpu_seconds += cpu_seconds(side.servers) - before
        return run

    with one_client_each(sides) as clients:
        settle(sides)
        results = same_work(sides, plan.repetitions, work)
    costs = [[run.cpu_seconds / plan.transactions for run in runs] for runs in results]
    print_table(titled("CPU of all processes for each transaction of one client", sides),
                ["", "µs", f"÷ {sides[0].name}", "range"],
                [[side.name, f"{median(own) * 1e6:,.0f}", *ratio(own, costs[0])]
                 for side, own in zip(sides, costs)])


def ratio(ours: list[float], theirs: list[float]) -> list[str]:
    return [f"{median(ours) / median(theirs):.2f}", ratio_range(ours, theirs)]


def together(workers: list[Worker], seconds: float,
             begin: Callable[[Worker, float, float], None]) -> list[Run]:
    start = time.monotonic() + 0.02
    for worker in workers:
        begin(worker, start, start + seconds)
    return [worker.result() for worker in workers]


def figures_of(runs: list[Run], seconds: float) -> dict[str, float]:
    latencies = sorted(latency for run in runs for latency in run.latencies)
    if not (in_time := sum(run.in_time for run in runs)):
        raise Failure("no transaction ended within a run; raise --seconds")
    return {"rate": in_time / seconds, "aborted": sum(run.aborted for run in runs) / len(latencies),
            "p99_ms": latencies[len(latencies) * 99 // 100] * 1000}


def summary(repetitions: list[dict[str, float]]) -> list[str]:
    return [f"{median(each[name] for each in repetitions):{form}}"
            for name, form in [("rate", ",.0f"), ("aborted", ".2f"), ("p99_ms", ".1f")]]


def run_mix(side: Side, processes: int, delay_ms: float, seconds: float) -> dict[str, float]:
    def begin(worker: Worker, start: float, end: float) -> None:
        worker.start(Client.run_timed, side.scale, workers.index(worker), next(seeds), start, end)

    with side.clients(processes, delay_ms) as workers:
        warm_up = together(workers, seconds * WARM_UP_SHARE, begin)
        runs = together(workers, seconds, begin)
    for run in warm_up + runs:
        side.ledger.add(run.ledger)
    side.check()
    return figures_of(runs, seconds)


def measure_rates(sides: list[Side], plan: Plan) -> None:
    settings = [(count, delay) for delay in plan.delays_ms
                for count in ([max(plan.processes)] if delay else plan.processes)]
    results: dict[tuple[str, int, float], list[dict[str, float]]] = defaultdict(list)
    for _, (count, delay), side in itertools.product(range(plan.repetitions), settings, sides):
        if (side.ports or not delay) and (side.kind != "guest" or count == 1):
            settle(sides)
            figures = run_mix(side, count, delay, plan.seconds)
            results[side.name, count, delay].append(figures)
            progress(f"{side.name}, {count} processes, {delay:g} ms: {figures['rate']:,.0f}/s")
    rates = {key: [each["rate"] for each in own] for key, own in results.items()}
    rows, ratios = [], []
    for side, (count, delay) in itertools.product(sides, settings):
        if (key := (side.name, count, delay)) in results:
            rows.append([side.name, str(count), f"{delay:g}", *summary(results[key])])
            ratios += [[f"{side.name} ÷ {peer}", str(count), f"{delay:g}",
                        *ratio(rates[key], rates[peer, count, delay])]
                       for peer in (PEERS.get(side.kind, ""), EARLIER + side.name)
                       if (peer, count, delay) in rates]
    print_table(titled("Transactions", sides),
                ["", "processes", "delay, ms", "a second", "aborted attempts for each", "p99, ms"],
                rows)
    if ratios:
        print_table("Ratios of the rates", ["", "processes", "delay, ms", "ratio", "range"], ratios)


def run_hot_key(side: Side, workers: list[Worker], update: str, seconds: float) -> dict[str, float]:
    updates_before, syncs_before = side.keeper.call(Client.hot_state)
    runs = together(workers, seconds,
                    lambda worker, start, end: worker.start(Client.run_hot, update, start, end))
    updates, syncs = side.keeper.call(Client.hot_state)
    acknowledged = sum(len(run.latencies) for run in runs)
    if updates - updates_before != acknowledged:
        raise Failure(f"{side.name} acknowledged {acknowledged} updates of the hot key, but "
                      f"stored {updates - updates_before}")
    return figures_of(runs, seconds) | {"per_sync": acknowledged / (syncs - syncs_before)}


def measure_hot_key(sides: list[Side], plan: Plan) -> None:
    results: dict[tuple[str, str], list[dict[str, float]]] = defaultdict(list)
    with contextlib.ExitStack() as stack:
        clients = {side: stack.enter_context(side.clients(HOT_PROCESSES)) for side in sides}
        for _, side, update in itertools.product(range(plan.repetitions), sides, HOT_UPDATES):
            results[side.name, update].append(
                run_hot_key(side, clients[side], update, plan.seconds))
    print_table(f"{HOT_PROCESSES} processes on one key",
                ["", "commits for each sync", "a second", "aborted attempts for each", "p99, ms"],
                [[", ".join(key), f"{median(each['per_sync'] for each in own):.2f}", *summary(own)]
                 for key, own in results.items()])
