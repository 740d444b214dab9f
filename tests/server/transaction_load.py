"""Clients that record list-append transactions through the gateways, for tests/check_history.cc.

A key holds its list of numbers as a Redis list, as text, or in a JSON document, so that ranges and
queries can read it too.
"""
import contextlib
import dataclasses
import itertools
import json
import os
import random
import subprocess
import threading
import time
from collections.abc import Callable

from client import NULL_ARRAY, Client, Error
from recorded_load import PADDING, Refused, Workload

KINDS = ["list", "text", "document"]
KEYS_PER_KIND = 3
NEVER_NS = 2**63
RUN_COMMANDS = """
local replies = {}
for i, command in ipairs(ARGV) do replies[i] = redis.call(unpack(cjson.decode(command))) end
return replies"""


@dataclasses.dataclass
class Step:
    """A command, what it appends, and a function from its reply to the values read, by key."""
    command: list
    appends: dict = dataclasses.field(default_factory=dict)
    reads: Callable = lambda reply: {}


@dataclasses.dataclass
class Transaction:
    """An operation is ("append", key, [number]) or ("read", key, numbers). The outcome is
    "committed", "refused" or "unknown"."""
    way: str
    begin_ns: int = dataclasses.field(default_factory=time.monotonic_ns)
    end_ns: int = NEVER_NS
    outcome: str = "refused"
    operations: list = dataclasses.field(default_factory=list)

    def plan(self, steps):
        """Until the replies have come, only the appends are known."""
        self.operations += [("append", key, [number])
                            for step in steps for key, number in step.appends.items()]

    def complete(self, steps, replies):
        assert len(steps) == len(replies), replies
        del self.operations[len(self.operations) - sum(len(step.appends) for step in steps):]
        for step, reply in zip(steps, replies):
            assert not isinstance(reply, Error), (step.command, reply)
            self.plan([step])
            self.operations += [("read", key, numbers_of(key, value))
                                for key, value in step.reads(reply).items()]


def kind_of(key):
    return key.split(":")[1]


def numbers_of(key, value):
    if kind_of(key) == "list":
        return [int(element.rstrip(b".")) for element in value]
    return json.loads(value)["numbers"] if kind_of(key) == "document" else [
        int(word) for word in value.split()]


class Steps:
    """Makes random steps on the keys of one history."""

    def __init__(self, load, generator):
        self.load = load
        self.random = generator

    def keys(self, *kinds):
        return [key for key in self.load.keys if kind_of(key) in kinds]

    def append(self):
        key, number = self.random.choice(self.load.keys), next(self.load.values)
        return Step({"list": ["RPUSH", key, f"{number}{PADDING}"],
                     "text": ["APPEND", key, f" {number}"],
                     "document": ["JSON.ARRAPPEND", key, "$.numbers", number]}[kind_of(key)],
                    {key: number})

    def read(self, key=None):
        key = key or self.random.choice(self.load.keys)
        return Step(["LRANGE", key, 0, -1] if kind_of(key) == "list" else ["GET", key],
                    reads=lambda reply: {key: reply})

    def read_several(self, keys=None):
        keys = keys or self.random.sample(self.keys("text", "document"), 3)
        return Step(["MGET", *keys], reads=lambda reply: dict(zip(keys, reply)))

    def rewrite(self, texts):
        """Appends to texts that the transaction has read."""
        appends = {key: next(self.load.values) for key in texts}
        return Step(["MSET", *(part for key, number in appends.items()
                               for part in (key, f"{texts[key].decode()} {number}"))], appends)

    def read_range(self):
        kind, name = self.random.choice([("text", "ASH.PREFIX"), ("document", "ASH.FIND")])

        def reads(reply):
            keys = [key.decode() for key in reply[1][::2]]
            assert sorted(keys) == self.keys(kind), reply
            return dict(zip(keys, reply[1][1::2]))
        return Step([name, f"{self.load.name}:{kind}:"], reads=reads)

    def look_up(self):
        """Uses an index, if the cluster has one on "name"."""
        key = self.random.choice(self.keys("document"))
        return Step(["ASH.FIND", f"{self.load.name}:document:", json.dumps({"name": key})],
                    reads=lambda reply: {key: reply[1][1]})

    def update(self):
        number = next(self.load.values)
        return Step(["ASH.UPDATE", f"{self.load.name}:document:", "{}",
                     json.dumps({"$push": {"numbers": number}})],
                    dict.fromkeys(self.keys("document"), number))

    def any_read(self):
        return self.random.choice([self.read, self.read_several, self.read_range])()

    def some(self, least, most):
        makers = [self.append, self.read, self.read_several, self.read_range, self.update]
        return [make() for make in self.random.choices(makers, [20, 8, 4, 2, 1],
                                                       k=self.random.randint(least, most))]


class Worker:
    """One client. It picks a node for each transaction, unless it has a `home`; then it only
    reads, and there. Each `by_` method runs one transaction, or a pipeline of them."""

    def __init__(self, load, seed, timeout, home=None):
        self.load = load
        self.random = random.Random(seed)
        self.steps = Steps(load, self.random)
        self.timeout = timeout
        self.home = home
        self.clients = {}  # by port
        self.leaders = {}  # their ports, by key

    def run(self):
        ways = [self.by_reading, self.by_snapshot] if self.home else [
            self.by_command, self.by_cluster_port, self.by_pipeline, self.by_multi, self.by_watch,
            self.by_script, self.by_begin, self.by_crowd]
        with contextlib.closing(self):
            while not self.load.is_over.wait(self.random.uniform(0, 0.2 if self.home else 0.05)):
                self.perform(self.random.choice(ways))

    def close(self):
        while self.clients:
            self.clients.popitem()[1].close()

    def perform(self, way):
        self.node = self.home or self.random.choice(self.load.cluster.members())
        self.port = self.node.gateway_port
        self.way = way.__name__
        try:
            way()
        except (OSError, Refused) as error:
            self.load.errors.append(str(error) if isinstance(error, Refused) else "BROKEN")
            if self.port in self.clients:  # closing it ends a WATCH or ASH.BEGIN
                self.clients.pop(self.port).close()
            return False
        return True

    def connection(self):
        if self.port not in self.clients:
            self.clients[self.port] = Client(self.port, timeout=self.timeout)
        return self.clients[self.port]

    def call(self, *command):
        reply = self.connection()(*command)
        if isinstance(reply, Error):
            raise Refused(reply)
        return reply

    def begin(self):
        transaction = Transaction(self.way)
        self.load.history.append(transaction)
        return transaction

    def take(self, transaction, step):
        """Runs a step that does not commit."""
        transaction.plan([step])
        reply = self.call(*step.command)
        transaction.complete([step], [reply])
        return reply

    def commit(self, transaction, steps, commands, replies_of=lambda reply: reply):
        """The reply to the last command decides."""
        client = self.connection()
        transaction.plan(steps)
        transaction.outcome = "unknown"
        self.conclude(transaction, steps, client.pipeline(commands)[-1], replies_of)

    def conclude(self, transaction, steps, reply, replies_of):
        if isinstance(reply, Error) or reply == NULL_ARRAY:
            error = "CONFLICT" if reply == NULL_ARRAY else reply
            transaction.outcome = "unknown" if error.startswith("UNCERTAIN") else "refused"
            raise Refused(error)
        transaction.end_ns, transaction.outcome = time.monotonic_ns(), "committed"
        transaction.complete(steps, replies_of(reply))
        for kind, key, _ in transaction.operations:
            if kind == "append":
                self.load.written_at[key] = transaction.begin_ns / 1e9

    def run_alone(self, step):
        self.commit(self.begin(), [step], [step.command], lambda reply: [reply])

    def run_in_multi(self, transaction, steps):
        self.commit(transaction, steps, [["MULTI"], *(step.command for step in steps), ["EXEC"]])

    def by_reading(self):
        self.run_alone(self.steps.any_read())

    def by_command(self):
        self.run_alone(*self.steps.some(1, 1))

    def by_cluster_port(self):
        step = self.random.choice([self.steps.append, self.steps.read])()
        key = step.command[1]
        self.port = self.leaders.pop(key, self.node.port)
        try:
            self.run_alone(step)
        except Refused as error:
            if not str(error).startswith("MOVED"):
                raise
            self.port = int(str(error).rsplit(":", 1)[1])
            self.run_alone(step)
        self.leaders[key] = self.port

    def by_pipeline(self):
        client = self.connection()
        sent = [(self.begin(), step) for step in self.steps.some(2, 4)]
        for transaction, step in sent:
            transaction.plan([step])
            transaction.outcome = "unknown"
        replies = client.pipeline([step.command for _, step in sent])
        for (transaction, step), reply in zip(sent, replies):
            try:
                self.conclude(transaction, [step], reply, lambda reply: [reply])
            except Refused as error:
                self.load.errors.append(str(error))

    def by_crowd(self):
        """Several connections send at once, so that the gateway runs their requests together."""
        with contextlib.ExitStack() as stack:
            sent = [(stack.enter_context(contextlib.closing(Client(self.port, 2, self.timeout))),
                     self.begin(), [self.steps.append(), self.steps.read_several()])
                    for _ in range(4)]
            for client, transaction, steps in sent:
                client.pipeline([["MULTI"], *(step.command for step in steps)])
                transaction.plan(steps)
            for client, transaction, _ in sent:
                transaction.outcome = "unknown"
                client.send("EXEC")
            for client, transaction, steps in sent:
                self.conclude(transaction, steps, client.read(), lambda reply: reply)

    def by_multi(self):
        self.run_in_multi(self.begin(), self.steps.some(2, 4))

    def by_watch(self):
        transaction = self.begin()
        keys = self.random.sample(self.steps.keys("text"), self.random.randint(1, 2))
        self.call("WATCH", *keys)
        texts = dict(zip(keys, self.take(transaction, self.steps.read_several(keys))))
        if self.random.random() < 0.5:
            texts.pop(keys[0])  # only WATCH protects this read
        rewrites = [self.steps.rewrite(texts)] if texts else [self.steps.append()]
        self.run_in_multi(transaction, rewrites + self.steps.some(0, 1))

    def by_script(self):
        steps = self.steps.some(2, 4)
        declared = self.random.sample(self.load.keys, self.random.randint(0, 2))
        self.commit(self.begin(), steps, [["EVAL", RUN_COMMANDS, len(declared), *declared,
                                           *(json.dumps(step.command) for step in steps)]])

    def send_begin(self, *options):
        self.call("ASH.BEGIN", *options, *self.random.choice([[], ["NOFEED"], ["DEFERRED"]]))

    def by_begin(self):
        transaction = self.begin()
        self.send_begin()
        for step in [self.steps.look_up()] * self.random.randint(0, 1) + self.steps.some(1, 3):
            self.take(transaction, step)
        if self.random.random() < 0.1:
            self.call("ASH.ROLLBACK")
        else:
            self.commit(transaction, [], [["ASH.COMMIT"]], lambda reply: [])

    def by_snapshot(self):
        transaction = self.begin()
        self.send_begin("READONLY")
        for _ in range(2):
            self.take(transaction, self.steps.any_read())
        self.commit(transaction, [], [["ASH.COMMIT"]], lambda reply: [])

    def by_reading_all(self):
        self.run_in_multi(self.begin(), [self.steps.read(key) for key in self.load.keys])

    def by_creating_all(self):
        self.call("MSETNX", *(part for key in self.steps.keys("text", "document") for part in (
            key, "" if kind_of(key) == "text" else json.dumps({"name": key, "numbers": []}))))


class TransactionLoad(Workload):
    """Runs while it is entered. `name` makes its keys new; `errors` has the text of each
    failure."""

    def __init__(self, cluster, name):
        self.cluster = cluster
        self.name = name
        self.keys = [f"{name}:{kind}:{number}" for kind in KINDS for number in range(KEYS_PER_KIND)]
        self.history, self.errors, self.failures = [], [], []
        self.written_at = {}
        self.values = itertools.count(1)
        self.is_over = threading.Event()
        workers = [Worker(self, f"{name} {i}", timeout)
                   for i, timeout in enumerate([0.3, 0.5, 0.5, 1, 30])]
        workers += [Worker(self, f"{name} reader {i}", 0.5, node)
                    for i, node in enumerate(cluster.members())]
        self.threads = [threading.Thread(target=self._run, args=[each]) for each in workers]
        self._insist(Worker.by_creating_all)

    def _insist(self, way):
        deadline = time.monotonic() + 60
        with contextlib.closing(Worker(self, 0, 60)) as worker:
            while not worker.perform(getattr(worker, way.__name__)):
                assert time.monotonic() < deadline, self.errors[-1]
                time.sleep(0.05)

    def read_all(self):
        """Adds the last transaction, in which every acknowledged append has to show."""
        self._insist(Worker.by_reading_all)


def find_anomaly(history, file):
    """Returns the checker's finding, or "". A transaction of unknown outcome has committed, at any
    later time, if somebody has read one of its numbers. `file` keeps the checker's input."""
    seen = {(key, number) for each in history if each.outcome == "committed"
            for kind, key, numbers in each.operations if kind == "read" for number in numbers}
    key_numbers, lines = {}, []
    for each in history:
        is_committed = each.outcome == "committed" or each.outcome == "unknown" and any(
            kind == "append" and (key, *numbers) in seen for kind, key, numbers in each.operations)
        lines.append(["transaction", each.begin_ns, each.end_ns, int(is_committed)])
        lines += [[kind, key_numbers.setdefault(key, len(key_numbers)), *numbers]
                  for kind, key, numbers in each.operations]
    file.write_text("".join(" ".join(map(str, line)) + "\n" for line in lines))
    result = subprocess.run([os.environ["ASHLAR_HISTORY_CHECKER"]], input=file.read_text(),
                            capture_output=True, text=True)
    assert result.returncode == (1 if result.stdout else 0), result.stderr
    return result.stdout
