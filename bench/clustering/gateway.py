"""The part "gateway" of bench/cluster. The runs of one row alternate."""
import dataclasses
from collections.abc import Sequence
from statistics import median

from clustering.systems import Ashlar, Etcd, Gateways, Setup, System, running
from serving.report import print_table, progress

CONNECTIONS = 50
PIPELINE_LENGTH = 1000  # as in pipelines.go
HOT_TIME_FACTOR = 4  # hot accounts allow each client only a few transfers a second
SINGLE_KEY_COMMANDS = {"GET": "gather", "SET": "scatter"}
TRANSFER_WAYS = {"watch": "WATCH and MULTI", "script": "script", "begin": "ASH.BEGIN"}

Load = tuple[System, Sequence[object]]


def medians(title: str, loads: list[Load]) -> list[dict[str, float]]:
    def run(system: System, arguments: Sequence[object]) -> dict[str, float]:
        system.settle()
        result = system.load(*arguments)
        progress(f"{title}, {system.name}: {result['rate']:,.0f} a second")
        return result

    runs = [[run(*load) for load in loads] for _ in range(loads[0][0].setup.repetitions)]
    return [{figure: median(each[figure] for each in own) for figure in own[0]}
            for own in zip(*runs)]


def compare(title: str, first: Load, second: Load, scale: int = 1) -> list[str]:
    ours, theirs = (figures["rate"] * scale for figures in medians(title, [first, second]))
    return [title, f"{ours:,.0f}", f"{theirs:,.0f}", f"{ours / theirs:.2f}"]


def single_keys(system: System, operation: str, gateways: str = "") -> Load:
    targets = [f"{gateways or node.address}={prefix}" for node, prefix in system.settle()]
    return system, [operation, CONNECTIONS, system.setup.seconds, *targets]


def pipelines(system: System, clients: int, gateways: str = "") -> Load:
    targets = [f"{gateways or node.address}={first}-{last}"
               for node, first, last in system.slot_ranges()]
    return system, ["pipeline", clients, system.setup.seconds, *targets]


def compare_with_earlier(cluster: System, server: str) -> None:
    setup = dataclasses.replace(cluster.setup, server=server)
    with running(Ashlar, setup, 3, cluster.shards) as earlier:
        rows = [compare(name, single_keys(cluster, operation), single_keys(earlier, operation))
                for name, operation in SINGLE_KEY_COMMANDS.items()]
    print_table("Requests a second from a cluster client (floor 0.95, target 1)",
                ["", "this server", "earlier server", "ratio"], rows)


def compare_with_cluster_client(cluster: System) -> None:
    gateways = ",".join(node.gateway_address for node in cluster.nodes)
    rows = [[*compare(name, single_keys(cluster, operation, gateways),
                      single_keys(cluster, operation)), "0.5", "0.8"]
            for name, operation in SINGLE_KEY_COMMANDS.items()]
    rows += [[*compare(f"pipelines of {PIPELINE_LENGTH:,} SETs, {name}",
                       pipelines(cluster, clients, gateways), pipelines(cluster, clients),
                       PIPELINE_LENGTH), "0.3", "0.7"]
             for clients, name in [(1, "one client"), (CONNECTIONS, f"{CONNECTIONS} clients")]]
    print_table(f"Commands a second, {CONNECTIONS} clients, {cluster.shards} shards",
                ["", "gateway", "cluster client", "ratio", "floor", "target"], rows)


def compare_transfers(cluster: System, etcd: System, accounts: int, seconds: int,
                      goal: str) -> None:
    size = [accounts, CONNECTIONS, seconds]
    gateways = [node.gateway_address for node in cluster.nodes]
    loads: list[Load] = [(cluster, ["transfer", way, *size, *gateways]) for way in TRANSFER_WAYS]
    loads.append((etcd, ["transfer", "txn", *size, etcd.settle()[0][0].address]))
    results = medians(f"transfers, {accounts:,} accounts", loads)
    print_table(f"Transfers between two of {accounts:,} accounts, {CONNECTIONS} clients ({goal})",
                ["", "a second", "ratio to etcd", "p99, ms", "fewest of a client"],
                [[name, f"{each['rate']:,.0f}", f"{each['rate'] / results[-1]['rate']:.2f}",
                  f"{each['p99_ms']:.1f}", f"{each['fewest']:.0f}"]
                 for name, each in zip([*TRANSFER_WAYS.values(), "etcd"], results)])


def measure_gateway(setup: Setup, shards: int, earlier_server: str | None) -> None:
    with running(Gateways, setup, 3, shards) as cluster:
        if earlier_server:
            compare_with_earlier(cluster, earlier_server)
        with running(Etcd, setup, 3, 1) as etcd:
            compare_transfers(cluster, etcd, 10_000, setup.seconds, "floor 1, target 2")
            compare_transfers(cluster, etcd, 10, HOT_TIME_FACTOR * setup.seconds,
                              "every client must make progress")
        compare_with_cluster_client(cluster)
        print_table("Peak resident memory, MiB", ["node 1", "node 2", "node 3", "setting + 15 %"],
                    [[*(str(node.status("VmHWM") >> 10) for node in cluster.nodes),
                      f"{setup.memory_mib * 1.15:.0f}"]])
