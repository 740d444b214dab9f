"""The systems that are compared: their processes, their loaded data and their relays."""
import contextlib
import dataclasses
import hashlib
import os
import secrets
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from clustering.systems import HOST, Gateways, Node, Setup, Standalone, free_ports, running
from ordering.consistency import Ledger
from ordering.tables import Scale
from ordering.worker import Address, Client, Worker
from serving.report import progress
from serving.wire import Failure

ISOLATIONS = {"postgres": "READ COMMITTED", "postgres-serializable": "SERIALIZABLE"}
ASHLAR_KINDS = ["folder", "guest", "server", "gateway"]
EARLIER = "earlier-"  # before the kind in a side's name
NODES, SHARDS = 3, 8
SETTLE_SECONDS = 30


@dataclasses.dataclass(frozen=True)
class Bench:
    """What all sides share."""
    scratch: Path
    kept: Path  # the loaded data, which each side copies
    build: Path
    earlier_build: Path | None
    memory_mib: int

    def compiled(self, name: str, *flags: str) -> Path:
        program = self.scratch / name
        if not program.exists():
            subprocess.run(["cc", "-O2", "-pthread", *flags, "-o", program,
                            Path(__file__).with_name(f"{name}.c")], check=True)
        return program


def cpu_seconds(pids: list[int]) -> float:
    """Of these processes and their children, including those that have ended."""
    total = 0.0
    for stat in Path("/proc").glob("[0-9]*/stat") if pids else []:
        with contextlib.suppress(OSError):
            pid, fields = int(stat.parent.name), stat.read_text().rpartition(")")[2].split()
            if pid in pids or int(fields[1]) in pids:
                total += time.clock_gettime(~pid << 3 | 2)  # as clock_getcpuclockid() names it
                total += (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")
    return total


def postgres_program(name: str) -> str:
    versions = sorted(map(str, Path("/usr/lib/postgresql").glob(f"*/bin/{name}")))
    if not (program := versions[-1] if versions else shutil.which(name)):
        raise Failure(f"PostgreSQL's {name} is missing; run scripts/dependencies bench")
    return program


@contextlib.contextmanager
def postgres(folder: Path, port: int, memory_mib: int) -> Iterator[tuple[str, int]]:
    """Runs the cluster in `folder`, which it creates if needed. Yields its password and process."""
    options: dict[str, Any] = {"cwd": folder, "env": {"PATH": os.environ["PATH"]},
                               "stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL}
    password, data, log = folder / "password", folder / "data", folder / "log"
    folder.mkdir(exist_ok=True)
    folder.chmod(0o700)
    if not password.exists():
        password.write_text(secrets.token_hex(16))
    if os.geteuid() == 0:  # which PostgreSQL refuses
        subprocess.run(["chown", "-R", "postgres:", folder], check=True)
        options |= {"user": "postgres", "group": "postgres", "extra_groups": []}
    if not data.exists():
        subprocess.run([postgres_program("initdb"), "--username=bench", f"--pwfile={password}",
                        "--auth=scram-sha-256", "--locale=C", "--no-sync", data],
                       check=True, **options)
    settings = {"listen_addresses": HOST, "port": port, "unix_socket_directories": "",
                "shared_buffers": f"{memory_mib}MB"}
    command = [postgres_program("postgres"), "-D", str(data),
               *(f"--{name}={value}" for name, value in settings.items())]
    with log.open("w") as errors, subprocess.Popen(command, stderr=errors, **options) as process:
        try:
            while "ready to accept connections" not in log.read_text():
                if process.poll() is not None:
                    raise Failure(f"PostgreSQL ended:\n{log.read_text()[-2000:]}")
                time.sleep(0.05)
            yield password.read_text(), process.pid
        finally:
            process.send_signal(signal.SIGINT)


class Side(contextlib.ExitStack):
    """A running system in `folder`. Its keeper is a client that loads and checks the data, and
    holds a shared folder."""

    def __init__(self, bench: Bench, name: str, scale: Scale, folder: Path) -> None:
        super().__init__()
        self.bench, self.name, self.scale, self.folder = bench, name, scale, folder
        self.kind = name.removeprefix(EARLIER)
        self.build = bench.build if self.kind == name else bench.earlier_build or bench.build
        self.ledger = Ledger()
        self.ports: list[int] = []
        self.servers: list[int] = []  # the processes that work for its clients
        self.password = ""

    def start(self) -> None:
        setup = Setup(str(self.build / "tools/ashlar-server"), load="", seconds=0, repetitions=0,
                      folder=str(self.folder), memory_mib=self.bench.memory_mib)
        self.folder.mkdir(exist_ok=True)
        if self.kind in ISOLATIONS:
            self.ports = free_ports(1)
            self.password, pid = self.enter_context(
                postgres(self.folder, self.ports[0], self.bench.memory_mib))
            self.servers = [pid]
        elif self.kind == "server":
            node = Node(self.folder / "data", *free_ports(3))
            server = Standalone(setup, [node], 1)
            server.start(node)
            self.callback(node.kill)
            server.settle()
            self.ports, self.servers = [node.port], [node.process.pid]
        elif self.kind == "gateway":
            nodes = self.enter_context(running(Gateways, setup, NODES, SHARDS)).nodes
            self.ports = [node.gateway_port for node in nodes]
            self.servers = [node.process.pid for node in nodes]
        self.keeper = self.enter_context(Worker(self.build))
        self.keeper.call(Client.connect, self.address(self.ports, 0))
        if self.kind == "guest":
            self.servers = [self.keeper.process.pid]

    def address(self, ports: list[int], client: int) -> Address:
        """Clients are spread over the gateways."""
        system = ISOLATIONS.get(self.kind, "sqlite" if self.kind == "sqlite" else "ashlar")
        target = str(self.folder / "data")
        if ports:
            host = f"{HOST}:{ports[client % len(ports)]}"
            target = (f"redis://{host}" if system == "ashlar" else
                      f"postgresql://bench:{self.password}@{host}/postgres")
        return Address(system, target, self.bench.memory_mib)

    @contextlib.contextmanager
    def clients(self, count: int, delay_ms: float = 0,
                preload: Path | None = None) -> Iterator[list[Worker]]:
        """Connected and idle. On the side "folder", the first one is the holder."""
        with contextlib.ExitStack() as stack:
            ports = [stack.enter_context(relay(self.bench, port, delay_ms)) if delay_ms else port
                     for port in self.ports]
            holder = [self.keeper] if self.kind == "folder" else []
            workers = [stack.enter_context(Worker(self.build, preload))
                       for _ in range(count - len(holder))]
            for number, worker in enumerate(workers):
                worker.call(Client.connect, self.address(ports, number))
            yield holder + workers

    def check(self) -> None:
        if problems := self.keeper.call(Client.check, self.scale, self.ledger):
            raise Failure(f"the data of {self.name} violate " + "; ".join(
                f"{name} at {place}" for name, place in problems.items()))


@contextlib.contextmanager
def relay(bench: Bench, port: int, delay_ms: float) -> Iterator[int]:
    """Yields a port that leads to `port`."""
    command = [str(bench.compiled("relay")), str(port), str(round(delay_ms * 1000))]
    with (socket.create_server((HOST, 0)) as listener,
          subprocess.Popen(command, stdin=listener.fileno()) as process):
        try:
            yield listener.getsockname()[1]
        finally:
            process.kill()


def settle(sides: list[Side]) -> None:
    """Waits for background work, such as compaction. An idle cluster still sends heartbeats."""
    pids = [pid for side in sides for pid in (side.keeper.process.pid, *side.servers)]
    deadline, before = time.monotonic() + SETTLE_SECONDS, -1.0
    while (now := cpu_seconds(pids)) - before > 0.04 and time.monotonic() < deadline:
        before = now
        time.sleep(0.2)


def load(side: Side) -> None:
    progress(f"loading {side.name} at scale {side.scale.share:g}")
    side.keeper.call(Client.load, side.scale)


def loaded_data(side: Side) -> Path:
    """Loads the side's data unless an earlier side or run has done so."""
    loader = label = "postgres" if side.kind in ISOLATIONS else side.kind
    if side.kind in ASHLAR_KINDS:  # another build may have another format
        loader = side.name.replace(side.kind, "folder")
        label = "ashlar-" + hashlib.sha256(bytes(side.build)).hexdigest()[:8]
    kept = side.bench.kept / f"{label}-{side.scale.share:g}"
    if not kept.exists():
        with Side(side.bench, loader, side.scale, side.folder) as loading:
            loading.start()
            load(loading)
        unfinished = kept.with_name(kept.name + ".partial")
        shutil.rmtree(unfinished, ignore_errors=True)
        shutil.move(side.folder, unfinished)
        unfinished.rename(kept)
    return kept


def fill(side: Side) -> None:
    """Starts the side with the initial rows."""
    if side.kind == "gateway":  # a cluster's folders name its ports, so they are not kept
        side.start()
        return load(side)
    shutil.copytree(loaded_data(side), side.folder)
    os.sync()
    side.start()


@contextlib.contextmanager
def started(bench: Bench, names: list[str], scale: Scale,
            start: Callable[[Side], None] = fill) -> Iterator[list[Side]]:
    with contextlib.ExitStack() as stack:
        sides = []
        for name in names:
            folder = bench.scratch / name
            stack.callback(shutil.rmtree, folder, ignore_errors=True)
            sides.append(stack.enter_context(Side(bench, name, scale, folder)))
            start(sides[-1])
        yield sides
