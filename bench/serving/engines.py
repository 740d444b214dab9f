"""Starts the servers with equal durability and memory, and runs valkey-benchmark against them."""
import contextlib
import dataclasses
import os
import pathlib
import shutil
import signal
import socket
import ssl
import subprocess
import time
from collections.abc import Iterator

from serving.wire import Answer, ErrorReply, Failure, ask

VALUE_BYTES = 100
START_SECONDS = 600


@dataclasses.dataclass(frozen=True)
class Setup:
    programs: dict[str, str]  # by the name of the engine
    benchmark: str
    folder: pathlib.Path
    memory_mib: int
    keys: int
    repetitions: int
    seconds: int
    certificate: pathlib.Path | None = None  # with its key; Ashlar and Valkey then use TLS


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


class Engine:
    """A server and its folder, which is kept across restarts."""
    title = ""
    program_name = ""
    environment: dict[str, str] | None = None

    def __init__(self, setup: Setup, name: str, durability: str) -> None:
        self.setup = setup
        self.program = setup.programs[name]
        self.is_synced = durability == "disk"
        self.folder = setup.folder / name
        self.log = setup.folder / f"{name}.log"
        self.port = 0
        self.tls = (ssl.create_default_context(cafile=setup.certificate) if setup.certificate
                    else None)
        self.process: subprocess.Popen[bytes] | None = None

    def flags(self) -> dict[str, object]:
        """Besides the address and the folder."""
        raise NotImplementedError

    def tls_flags(self) -> dict[str, object]:
        return dict.fromkeys(["tls-cert-file", "tls-key-file"], self.setup.certificate)

    def start(self, key: bytes = b"absent", value: bytes | None = None) -> float:
        """Returns the seconds until a GET of `key` is answered. The answer must be `value`."""
        self.port = free_port()
        self.folder.mkdir(exist_ok=True)
        flags = {"bind": "127.0.0.1", "port": self.port, "dir": self.folder, **self.flags(),
                 **(self.tls_flags() if self.tls else {})}
        words = [word for name, setting in flags.items() for word in (f"--{name}", str(setting))]
        began = time.monotonic()
        with self.log.open("wb") as log:
            self.process = subprocess.Popen([self.program, *words], stdin=subprocess.DEVNULL,
                                            stdout=log, stderr=log, start_new_session=True,
                                            env=self.environment)
        while self.process.poll() is None and time.monotonic() < began + START_SECONDS:
            try:
                self.expect(self.ask("GET", key) == value, f"GET {key!r} after the start")
                return time.monotonic() - began
            except (ConnectionError, ErrorReply):  # Valkey answers LOADING at first
                time.sleep(0.005)
        raise Failure(f"{self.title} did not start:\n{self.log.read_text()[-2000:]}")

    def stop(self) -> None:
        assert self.process
        self.process.terminate()
        if code := self.process.wait(START_SECONDS):
            raise Failure(f"{self.title} exited with {code}:\n{self.log.read_text()[-2000:]}")

    def kill(self) -> None:
        """Also kills the child that rewrites Valkey's append-only file."""
        if self.process and self.process.returncode is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    def ask(self, *arguments: bytes | str | int) -> Answer:
        return ask(self.port, *arguments, tls=self.tls)

    def expect(self, is_right: bool, what: str) -> None:
        if not is_right:
            raise Failure(f"{self.title} gave a wrong answer: {what}")

    def proc_file(self, name: str) -> str:
        assert self.process
        return pathlib.Path(f"/proc/{self.process.pid}/{name}").read_text()

    def peak_resident_mib(self) -> float:
        return int(self.proc_file("status").split("VmHWM:")[1].split()[0]) / 1024

    def cpu_seconds(self) -> float:
        fields = self.proc_file("stat").rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def has_busy_child(self) -> bool:
        return False

    def settle(self, most_seconds: float) -> None:
        """Waits for the background work after a load."""
        deadline = time.monotonic() + most_seconds
        while time.monotonic() < deadline:
            before = self.cpu_seconds()
            time.sleep(0.2)
            if self.cpu_seconds() - before < 0.025 and not self.has_busy_child():
                return

    def benchmark_command(self, *arguments: object) -> list[str]:
        tls = ["--tls", "--cacert", str(self.setup.certificate)] if self.tls else []
        return [self.setup.benchmark, "-h", "127.0.0.1", "-p", str(self.port), "--csv", *tls,
                "-d", str(VALUE_BYTES), *map(str, arguments)]

    def benchmark(self, *arguments: object) -> float:
        """Returns requests a second. valkey-benchmark fails at the first error reply."""
        result = subprocess.run(self.benchmark_command(*arguments), capture_output=True, text=True)
        if result.returncode != 0:
            raise Failure(f"valkey-benchmark failed on {self.title}: {result.stderr[-2000:]}")
        return float(result.stdout.splitlines()[-1].split('","')[-7])


class Ashlar(Engine):
    title = "Ashlar"
    admin_port = 0  # none

    def flags(self) -> dict[str, object]:
        return {"durability": "disk" if self.is_synced else "process",
                "memory": f"{self.setup.memory_mib}M", "admin-port": self.admin_port}


class Valkey(Engine):
    """Keeps all data in memory, so it gets no limit."""
    title = "Valkey"
    program_name = "valkey-server"

    def flags(self) -> dict[str, object]:
        return {"save": "", "appendonly": "yes",
                "appendfsync": "always" if self.is_synced else "everysec"}

    def tls_flags(self) -> dict[str, object]:
        return {**super().tls_flags(), "port": 0, "tls-port": self.port, "tls-auth-clients": "no"}

    def has_busy_child(self) -> bool:
        info = self.ask("INFO", "persistence")
        return isinstance(info, bytes) and b"aof_rewrite_in_progress:1" in info


class Kvrocks(Engine):
    """Its memory is divided between two memtables and the block cache."""
    title = "Kvrocks"
    program_name = "kvrocks"
    workers = len(os.sched_getaffinity(0))

    def flags(self) -> dict[str, object]:
        memtable_mib = max(1, min(64, self.setup.memory_mib // 8))
        return {"workers": self.workers, "log-dir": "stdout",
                "rocksdb.write_options.sync": "yes" if self.is_synced else "no",
                "rocksdb.write_buffer_size": memtable_mib, "rocksdb.max_write_buffer_number": 2,
                "rocksdb.block_cache_size": self.setup.memory_mib - 2 * memtable_mib}


ENGINES: dict[str, type[Engine]] = {"ashlar": Ashlar, "valkey": Valkey, "kvrocks": Kvrocks}


@contextlib.contextmanager
def temporary_engine(setup: Setup, name: str, durability: str) -> Iterator[Engine]:
    """Not yet started. At the end it is killed and its data is removed."""
    engine = ENGINES[name](setup, name, durability)
    try:
        yield engine
    finally:
        engine.kill()
        shutil.rmtree(engine.folder, ignore_errors=True)
