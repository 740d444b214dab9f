"""Clusters of Ashlar and of etcd on loopback. Both sync their logs before they acknowledge."""
import binascii
import contextlib
import dataclasses
import itertools
import json
import os
import pathlib
import re
import secrets
import socket
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Iterator

from serving.wire import Failure, ask

HOST = "127.0.0.1"
START_SECONDS = 180


@dataclasses.dataclass(frozen=True)
class Setup:
    server: str
    load: str  # the program of load.go
    folder: str | None
    memory_mib: int
    seconds: int
    repetitions: int


class Node:
    def __init__(self, folder: pathlib.Path, port: int, peer_port: int, gateway_port: int) -> None:
        self.folder = folder
        self.log = folder.with_suffix(".log")
        self.port = port
        self.peer_port = peer_port
        self.gateway_port = gateway_port
        self.gateway_address = f"{HOST}:{gateway_port}"
        self.address = f"{HOST}:{port}"
        self.peer_address = f"{HOST}:{peer_port}"  # or that of its proxy

    def start(self, program: str, flags: dict[str, object]) -> None:
        words = [word for name, setting in flags.items() for word in (f"--{name}", str(setting))]
        with self.log.open("ab") as log:
            self.process = subprocess.Popen([program, *words], stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log, env={"PATH": os.environ["PATH"]})

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def status(self, field: str) -> int:
        text = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(text.split(f"\n{field}:")[1].split()[0])

    def descriptors(self) -> int:
        return len(os.listdir(f"/proc/{self.process.pid}/fd"))

    def cpu_seconds(self) -> float:
        # The process's clock, as clock_getcpuclockid() names it: /proc counts only in 10 ms.
        return time.clock_gettime(~self.process.pid << 3 | 2)


class System:
    name = ""

    def __init__(self, setup: Setup, nodes: list[Node], shards: int) -> None:
        self.setup = setup
        self.nodes = nodes
        self.shards = shards

    def start(self, node: Node) -> None:
        raise NotImplementedError

    def leaders(self) -> list[tuple[Node, str]]:
        """Each shard's leader, and a prefix of the shard's keys. Empty until all nodes agree."""
        raise NotImplementedError

    def slot_ranges(self) -> list[tuple[Node, int, int]]:
        """Each shard's leader, first slot and last slot."""
        return [(self.nodes[0], 0, 16383)]

    def settle(self) -> list[tuple[Node, str]]:
        deadline = time.monotonic() + START_SECONDS
        while time.monotonic() < deadline:
            for node in self.nodes:
                if node.process.poll() is not None:
                    raise Failure(f"a node of {self.name} ended:\n{node.log.read_text()[-2000:]}")
            with contextlib.suppress(OSError):
                if leaders := self.leaders():
                    return leaders
            time.sleep(0.1)
        raise Failure(f"{self.name} did not settle")

    def load(self, *arguments: object) -> dict[str, float]:
        result = subprocess.run([self.setup.load, self.name, *map(str, arguments)], text=True,
                                capture_output=True, env={"PATH": os.environ["PATH"]})
        if result.returncode != 0:
            raise Failure(f"the load on {self.name} failed: {result.stderr[-2000:]}")
        return dict(json.loads(result.stdout))

    def sent_bytes(self) -> int:
        """Between the nodes, on the connections that are open."""
        ports = " or ".join(f"sport = :{node.peer_port}" for node in self.nodes)
        sockets = subprocess.check_output(["ss", "-tinH", f"( {ports} )"], text=True)
        return sum(map(int, re.findall(r"bytes_(?:sent|received):(\d+)", sockets)))


class Ashlar(System):
    name = "ashlar"
    has_gateway = False

    def start(self, node: Node) -> None:
        secret = node.folder.with_name("secret")
        if not secret.exists():
            secret.write_text(secrets.token_hex(32))
        node.start(self.setup.server, {
            "admin-port": 0, **({"gateway-port": node.gateway_port} if self.has_gateway else {}),
            "dir": node.folder, "bind": HOST, "port": node.port, "cluster-port": node.peer_port,
            "memory": f"{self.setup.memory_mib}M", "cluster-secret-file": secret,
            "cluster-init": ",".join(each.peer_address for each in self.nodes),
            "shards": self.shards})

    def leaders(self) -> list[tuple[Node, str]]:
        if not all("cluster_settled:1" in str(ask(node.port, "CLUSTER", "INFO"))
                   for node in self.nodes):
            return []
        return [(node, hash_tag(first, last)) for node, first, last in self.slot_ranges()]

    def slot_ranges(self) -> list[tuple[Node, int, int]]:
        rows = ask(self.nodes[0].port, "CLUSTER", "SLOTS")
        assert isinstance(rows, list)
        by_port = {node.port: node for node in self.nodes}
        ranges = []
        for row in rows:
            match row:
                case [int(first), int(last), [_, int(port), *_], *_]:
                    ranges.append((by_port[port], first, last))
        return ranges


class Gateways(Ashlar):
    has_gateway = True


class Standalone(System):
    """One durable ashlar-server."""
    name = "ashlar"

    def start(self, node: Node) -> None:
        node.start(self.setup.server, {
            "admin-port": 0, "dir": node.folder, "bind": HOST, "port": node.port,
            "memory": f"{self.setup.memory_mib}M", "durability": "disk"})

    def leaders(self) -> list[tuple[Node, str]]:
        ask(self.nodes[0].port, "PING")
        return [(self.nodes[0], "{0}")]


class Etcd(System):
    name = "etcd"

    def start(self, node: Node) -> None:
        node.start("etcd", {
            "name": node.port, "data-dir": node.folder,
            "listen-client-urls": f"http://{node.address}",
            "advertise-client-urls": f"http://{node.address}",
            "listen-peer-urls": f"http://{HOST}:{node.peer_port}",
            "initial-advertise-peer-urls": f"http://{node.peer_address}",
            "initial-cluster": ",".join(f"{each.port}=http://{each.peer_address}"
                                        for each in self.nodes)})

    def leaders(self) -> list[tuple[Node, str]]:
        without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        leaders = []
        for node in self.nodes:
            with without_proxy.open(f"http://{node.address}/metrics", timeout=2) as page:
                metrics = page.read()
            if b"\netcd_server_has_leader 1" not in metrics:
                return []
            if b"\netcd_server_is_leader 1" in metrics:
                leaders.append((node, "{0}"))
        return leaders


def hash_tag(first_slot: int, last_slot: int) -> str:
    return next(f"{{{tag}}}" for tag in itertools.count()
                if first_slot <= binascii.crc_hqx(b"%d" % tag, 0) % 16384 <= last_slot)


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        probes = [stack.enter_context(socket.create_server((HOST, 0))) for _ in range(count)]
        ports = [probe.getsockname()[1] for probe in probes]
    return ports


@contextlib.contextmanager
def delayed_links(system: System, ports: list[int], round_trip_ms: int) -> Iterator[None]:
    """Puts a proxy before each node's peer port. The nodes must not have started."""
    links = []
    for node, port in zip(system.nodes, ports):
        links.append(f"{HOST}:{port}={node.peer_address}")
        node.peer_address = f"{HOST}:{port}"
    with subprocess.Popen([system.setup.load, "delay", str(round_trip_ms), *links]) as proxies:
        try:
            yield
        finally:
            proxies.kill()


@contextlib.contextmanager
def running(kind: type[System], setup: Setup, nodes: int, shards: int,
            round_trip_ms: int = 0) -> Iterator[System]:
    """A settled cluster. At the end it is killed and its data is removed."""
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(
            tempfile.TemporaryDirectory(prefix="ashlar-bench-", dir=setup.folder)))
        ports = free_ports(4 * nodes)
        system = kind(setup, [Node(folder / f"node{number}", *ports[number:3 * nodes:nodes])
                              for number in range(nodes)], shards)
        if round_trip_ms:
            stack.enter_context(delayed_links(system, ports[3 * nodes:], round_trip_ms))
        for node in system.nodes:
            system.start(node)
            stack.callback(node.kill)
        system.settle()
        yield system
