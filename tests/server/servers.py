"""Starts and stops the servers that tests talk to, on loopback."""
import contextlib
import os
import random
import signal
import socket
import subprocess
import threading
import time

from client import Client

START_SECONDS = 60
PORTS_PER_BLOCK = 100
# ThreadSanitizer makes the server at least ten times as slow, but does not extend its timeouts.
UNDER_TSAN = os.environ.get("ASHLAR_SANITIZED") == "thread"


def _binds(sock, address):
    try:
        sock.bind(address)
    except OSError:
        return False
    return True


def _reserved_ports():
    """Yields ports below the kernel's ephemeral range, which no outgoing connection takes while a
    server is down. An abstract socket reserves each block against the other test processes."""
    firsts = range(12000, 32000, PORTS_PER_BLOCK)
    with contextlib.ExitStack() as reservations:
        for first in random.SystemRandom().sample(firsts, len(firsts)):
            reservation = reservations.enter_context(socket.socket(socket.AF_UNIX))
            if _binds(reservation, f"\0ashlar-test-ports-{first}"):
                yield from range(first, first + PORTS_PER_BLOCK)


_ports = _reserved_ports()
_ports_lock = threading.Lock()


def free_port():
    with _ports_lock, socket.socket() as probe:
        return next(port for port in _ports if _binds(probe, ("127.0.0.1", port)))


def wait_until(condition, seconds=30):
    """Returns the first true result of condition(), or fails."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        assert time.monotonic() < deadline, f"not true within {seconds} s"
        time.sleep(0.01)
    return result


def server_command(*flags):
    return [os.path.abspath(os.environ["ASHLAR_SERVER"]), *map(str, flags)]


def run_to_exit(*flags, **options):
    """Runs the server with flags that make it end by itself. Returns the CompletedProcess."""
    return subprocess.run(server_command(*flags), capture_output=True, text=True,
                          timeout=START_SECONDS, **options)


class Process:
    """A server in a folder of its own. Its output goes to the file `log`."""

    def __init__(self, folder):
        folder.mkdir(parents=True, exist_ok=True)
        self.folder = folder
        self.log = folder / "log.txt"
        self.port = free_port()
        self.process = None
        self.clients = []
        self.password = None

    def command(self):
        raise NotImplementedError

    def last_port(self):
        """The port that it opens last."""
        return self.port

    def start(self, **popen_options):
        with self.log.open("ab") as log:
            # A sanitized server has its own copy of the runtime that the binding's tests preload.
            popen_options.setdefault("env", {**os.environ, "LD_PRELOAD": ""})
            self.process = subprocess.Popen(
                self.command(), stdin=subprocess.DEVNULL, stdout=log, stderr=log, **popen_options)
        wait_until(self._is_listening, START_SECONDS)
        return self

    def _is_listening(self):
        assert self.process.poll() is None, self.log.read_text()
        try:
            socket.create_connection(("127.0.0.1", self.last_port())).close()
        except ConnectionRefusedError:
            return False
        return True

    def connect(self, protocol=2, timeout=60):
        self.clients.append(Client(self.port, protocol, timeout))
        return self.clients[-1]

    def stop(self, signal_number=signal.SIGTERM):
        """Returns the exit code, which is negative after a signal that was not handled."""
        self.process.send_signal(signal_number)
        try:
            return self.process.wait(START_SECONDS)
        finally:
            self.process.kill()
            while self.clients:
                self.clients.pop().close()

    def kill(self):
        self.stop(signal.SIGKILL)

    def memory_bytes(self, field="VmRSS"):
        with open(f"/proc/{self.process.pid}/status") as status:
            return next(int(line.split()[1]) for line in status if line.startswith(field)) * 1024


class Ashlar(Process):
    """The program that ASHLAR_SERVER names. `flags` replace the defaults of the same name."""

    def __init__(self, folder, *flags):
        super().__init__(folder)
        self.program = os.environ["ASHLAR_SERVER"]
        self.dir = folder / "db"
        self.flags = [str(flag) for flag in flags]

    def command(self):
        defaults = {"--dir": self.dir, "--port": self.port, "--durability": "process",
                    "--memory": "128M", "--admin-port": 0}
        kept = [str(part) for pair in defaults.items() if pair[0] not in self.flags
                for part in pair]
        return [self.program, *kept, *self.flags]


class Redis(Process):
    """The real redis-server, without persistence."""

    def command(self):
        return ["redis-server", "--bind", "127.0.0.1", "--port", str(self.port), "--save", "",
                "--appendonly", "no", "--dir", str(self.folder)]
