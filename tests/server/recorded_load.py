"""Clients that record a history of operations on lists and registers while faults happen."""
import contextlib
import itertools
import random
import threading
import time

from client import NULL_ARRAY, Client, Error
from linearizability import OPEN, Operation

COMPARE_AND_SET = """
local before = redis.call('GET', KEYS[1])
if (before or '') == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) end
return before"""
# The elements are long enough for a list to leave its head, so that no write hides a lost one.
PADDING = "." * 80


class Refused(Exception):
    """An error reply, or an aborted transaction."""


class Worker:
    """One client. It follows MOVED and tries another node after a failure, unless it has a
    `home`; then it only reads, and there."""

    def __init__(self, workload, seed, timeout, home=None):
        self.workload = workload
        self.random = random.Random(seed)
        self.timeout = timeout
        self.home = home
        self.ports = {}  # by key
        self.clients = {}  # by port
        self.seen = {}  # by register

    def run(self):
        workload = self.workload
        while not workload.is_over.wait(self.random.uniform(0, 0.03)):
            key = self.random.choice(workload.keys)
            reads, writes = ([self.range], [self.append]) if "list" in key else (
                [self.get], [self.set, self.cas_by_script, self.cas_by_watch, self.cas_by_begin])
            only_reads = self.home is not None or self.random.random() < 0.25
            self.perform(self.random.choice(reads if only_reads else writes), key)
        self.close()

    def close(self):
        while self.clients:
            self.clients.popitem()[1].close()

    def perform(self, action, key):
        """Returns whether it succeeded. An action sets `self.sent` before its deciding request."""
        port = self.home or self.ports.get(key) or self.random.choice(self.workload.ports())
        self.sent = None
        start = time.monotonic()
        try:
            if port not in self.clients:
                self.clients[port] = Client(port, timeout=self.timeout)
            self.client = self.clients[port]
            result = action(key)
        except (OSError, Refused) as error:
            self.note_failure(error, key, port, start)
            return False
        self.ports[key] = port
        self.workload.history.append(
            Operation(key, start=start, end=time.monotonic(), result=result, **self.sent))
        if "value" in self.sent:
            self.workload.written_at[key] = start
        return True

    def note_failure(self, error, key, port, start):
        code, *words = str(error).split() if isinstance(error, Refused) else ["BROKEN"]
        self.workload.errors.append(code)
        if self.sent is not None and code in ("UNCERTAIN", "BROKEN"):
            self.workload.history.append(Operation(key, start=start, end=OPEN, **self.sent))
        self.ports[key] = int(words[1].rsplit(":", 1)[1]) if code == "MOVED" else None
        if code == "BROKEN" and port in self.clients:
            self.clients.pop(port).close()

    def call(self, *arguments):
        reply = self.client(*arguments)
        if isinstance(reply, Error):
            raise Refused(reply)
        return reply

    def decide(self, operation, *arguments):
        self.sent = operation
        return self.call(*arguments)

    def new_value(self):
        return str(next(self.workload.values)).encode()

    def append(self, key):
        value = self.new_value()
        return self.decide({"kind": "append", "value": value},
                           "RPUSH", key, value + PADDING.encode())

    def range(self, key):
        elements = self.decide({"kind": "range"}, "LRANGE", key, 0, -1)
        return tuple(element.rstrip(b".") for element in elements)

    def get(self, key):
        self.seen[key] = self.decide({"kind": "get"}, "GET", key)
        return self.seen[key]

    def set(self, key):
        self.seen[key] = value = self.new_value()
        self.decide({"kind": "set", "value": value}, "SET", key, value)

    def cas_by_script(self, key):
        expected, value = self.seen.get(key), self.new_value()
        self.seen[key] = self.decide({"kind": "cas", "value": value, "expected": expected},
                                     "EVAL", COMPARE_AND_SET, 1, key, expected or "", value)
        return self.seen[key]

    @contextlib.contextmanager
    def ended_by(self, *commands):
        try:
            yield
        except Refused:
            self.client.pipeline(commands)
            raise

    def cas_by_watch(self, key):
        value = self.new_value()
        with self.ended_by(["DISCARD"], ["UNWATCH"]):
            self.call("WATCH", key)
            before = self.call("GET", key)
            self.call("MULTI")
            self.call("SET", key, value)
        if self.decide({"kind": "cas", "value": value, "expected": before}, "EXEC") == NULL_ARRAY:
            raise Refused("CONFLICT")
        return before

    def cas_by_begin(self, key):
        value = self.new_value()
        with self.ended_by(["ASH.ROLLBACK"]):
            self.call("ASH.BEGIN")
            before = self.call("GET", key)
            self.call("SET", key, value)
        self.decide({"kind": "cas", "value": value, "expected": before}, "ASH.COMMIT")
        return before


class Workload:
    """Runs while it is entered. `name` makes its keys new; `errors` has the code of each
    failure."""

    def __init__(self, cluster, name, timeouts=(0.5, 1, 20, 20), has_readers=True):
        self.cluster = cluster
        self.keys = [f"{kind}:{{{tag}}}:{name}" for tag in "abc" for kind in ("list", "register")]
        self.history = []
        self.errors = []
        self.written_at = {}  # by key: when the newest acknowledged write began
        self.values = itertools.count(1)
        self.is_over = threading.Event()
        workers = [Worker(self, f"{name} {i}", timeout) for i, timeout in enumerate(timeouts)]
        # Only a client that stays with a deposed leader can see its stale reads.
        workers += [Worker(self, f"{name} reader {i}", 0.5, port)
                    for i, port in enumerate(self.ports()) if has_readers]
        self.threads = [threading.Thread(target=self._run, args=[each]) for each in workers]
        self.failures = []

    def _run(self, worker):
        try:
            worker.run()
        except Exception as error:
            self.failures.append(error)

    def ports(self):
        return [node.port for node in self.cluster.members()]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        for thread in self.threads:
            thread.join()
        if self.failures:
            raise self.failures[0]

    def await_writes(self, seconds):
        """Whether each key gets a write that begins after now, within that time."""
        now = time.monotonic()
        while any(self.written_at.get(key, 0) < now for key in self.keys):
            if time.monotonic() > now + seconds:
                return False
            time.sleep(0.02)
        return True

    def read_all(self):
        """Adds a last read of each key, in which every acknowledged write has to show."""
        deadline = time.monotonic() + 60
        with contextlib.closing(Worker(self, 0, 60)) as worker:
            for key in self.keys:
                while not worker.perform(worker.range if "list" in key else worker.get, key):
                    assert time.monotonic() < deadline, self.errors[-1]
