"""Clusters of real server processes on loopback, and a client that follows redirections."""
import json
import os
import pathlib
import re
import signal
import time

import pytest

import elections
from client import Client, Error
from servers import Ashlar, free_port, wait_until

SANITIZER_REPORT = re.compile(r"SUMMARY: \w+Sanitizer|:\d+:\d+: runtime error: ")


class Node(Ashlar):
    def __init__(self, folder):
        super().__init__(folder)
        self.cluster_port = free_port()
        self.gateway_port = free_port()
        self.password = None

    @property
    def cluster_address(self):
        return f"127.0.0.1:{self.cluster_port}"

    def last_port(self):
        return self.gateway_port if str(self.gateway_port) in self.flags else self.port

    def call(self, *arguments):
        """Runs one command on a connection of its own."""
        client = Client(self.port)
        try:
            client("HELLO", 3, *(["AUTH", "default", self.password] if self.password else []))
            return client(*arguments)
        finally:
            client.close()

    def gateway(self, protocol=2, timeout=60):
        """A client of the gateway port."""
        self.clients.append(Client(self.gateway_port, protocol, timeout))
        return self.clients[-1]

    def set_flag(self, name, value):
        """For the next start."""
        at = self.flags.index(name) if name in self.flags else len(self.flags)
        self.flags[at:at + 2] = [name, str(value)]

    def status_json(self):
        return json.loads(self.call("ASH.CLUSTER", "STATUS", "JSON"))

    def cluster_info(self):
        reply = self.call("CLUSTER", "INFO")
        return dict(line.split(":") for line in text_of(reply).split())

    @property
    def is_running(self):
        return self.process is not None and self.process.poll() is None


def text_of(reply):
    """The text of a verbatim or bulk string."""
    content = reply[1] if isinstance(reply, tuple) else reply
    return content.decode().removeprefix("txt:")


class Cluster:
    """`flags` go to every node. Call start() once the founders' folders are as wanted."""

    def __init__(self, folder, *flags, nodes=3, shards=None, cluster_ports=(), gateway=False):
        if not pathlib.Path(os.environ["ASHLAR_SERVER"]).with_name("libashlar_raft.so").exists():
            pytest.skip("the server was built without Go: scripts/dependencies cluster")
        self.folder = folder
        self.secret = folder / "secret"
        folder.mkdir(parents=True, exist_ok=True)
        self.secret.write_text("a secret for tests\n")
        self.flags = flags
        self.has_gateway = gateway
        self.nodes = [Node(folder / f"node{number}") for number in range(1, nodes + 1)]
        for node, port in zip(self.nodes, cluster_ports):
            node.cluster_port = port
        founders = ",".join(node.cluster_address for node in self.nodes)
        for node in self.nodes:
            self._configure(node, "--cluster-init", founders,
                            *(["--shards", shards] if shards else []))

    def _configure(self, node, *flags):
        flags = ("--cluster-port", node.cluster_port, "--cluster-secret-file", self.secret,
                 *(["--gateway-port", node.gateway_port] if self.has_gateway else []),
                 *flags, *self.flags)
        node.flags = [str(flag) for flag in flags]

    def require_password(self, password):
        """Before start(). Node.call() then logs in; other clients must do so themselves."""
        (self.folder / "password").write_text(password)
        for node in self.nodes:
            node.password = password
            node.flags += ["--password-file", str(self.folder / "password")]

    def start(self):
        for node in self.nodes:
            node.start()
        self.settle()
        return self

    def join(self):
        node = Node(self.folder / f"node{len(self.nodes) + 1}")
        self._configure(node, "--cluster-join", self.running()[0].cluster_address)
        self.nodes.append(node.start())  # a workload may connect to any listed node
        wait_until(lambda: "cluster node ready" in node.log.read_text())
        return node

    def running(self):
        return [node for node in self.nodes if node.is_running]

    def settle(self, seconds=120):
        """Waits until every running node sees all of them up, and nothing left to move."""
        def is_settled():
            time.sleep(0.05)
            nodes = self.running()
            infos = [node.cluster_info() for node in nodes]
            return all(info["cluster_settled"] == "1" and
                       int(info["cluster_known_nodes"]) == len(nodes) for info in infos)
        try:
            wait_until(is_settled, seconds)
        except AssertionError as error:
            raise AssertionError(self.status()) from error

    def status(self):
        return text_of(self.running()[0].call("ASH.CLUSTER", "STATUS"))

    def shards(self):
        """The rows of STATUS, each split into shard, slots, leader, voters, learners, term, …"""
        return [line.split() for line in self.status().split("\n\n")[1].splitlines()[1:-1]]

    def tolerate_elections(self, check):
        """Runs check(), and again if a node refuses a request because of an election."""
        def leaders():
            self.settle()
            return [(row[0], row[2], row[5]) for row in self.shards()]

        return elections.tolerate(check, leaders)

    def leader_of(self, key):
        node = self.running()[0]
        slot = node.call("CLUSTER", "KEYSLOT", key)
        port = next(row[2][1] for row in node.call("CLUSTER", "SLOTS") if row[0] <= slot <= row[1])
        return next(each for each in self.nodes if each.port == port)

    def client(self):
        return RedirectedClient(self)

    def stop(self):
        """Every node that still runs must exit with 0."""
        for node in self.running():
            node.process.terminate()
        codes = [(node.stop(), node) for node in self.running()]
        for code, node in codes:
            assert code == 0, node.log.read_text()
        self.expect_no_sanitizer_report()

    def expect_no_sanitizer_report(self):
        """The other nodes would hide that a sanitizer has ended one."""
        if "ASHLAR_SANITIZED" in os.environ:
            for log in (node.log for node in self.nodes if node.log.is_file()):
                text = log.read_text(errors="replace")
                assert not SANITIZER_REPORT.search(text), text


class GatewayServer:
    """A gateway of three nodes and 8 shards, in the place of one server."""

    def __init__(self, folder, *flags):
        self.cluster = Cluster(folder, "--cluster-shared-settings", *flags, gateway=True)
        node = self.cluster.nodes[0]
        self.folder, self.log, self.port = folder, node.log, node.gateway_port
        self.connect = node.gateway

    def start(self):
        self.cluster.start()
        return self

    def stop(self, signal_number=signal.SIGTERM):
        """Returns the worst exit code. `log` is then that node's."""
        for node in self.cluster.running():
            node.process.send_signal(signal_number)
        code, self.log = max((abs(node.stop(signal_number)), node.log)
                             for node in self.cluster.nodes)
        return code

    def kill(self):
        self.stop(signal.SIGKILL)


class RedirectedClient:
    """Repeats a command until a node has run it. A connection that breaks counts as not run, so
    during faults use it only for commands that may run twice."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.connections = {}
        self.port = cluster.running()[0].port

    def __call__(self, *arguments, seconds=60):
        deadline = time.monotonic() + seconds
        while True:
            reply = self._try(arguments)
            code = reply.split()[0] if isinstance(reply, Error) else None
            if code not in ("MOVED", "TRYAGAIN", "CLUSTERDOWN", "BROKEN"):
                return reply
            assert time.monotonic() < deadline, reply
            if code == "MOVED":
                self.port = int(reply.rsplit(":", 1)[1])
            else:
                time.sleep(0.05)
                self.port = self.cluster.running()[0].port

    def _try(self, arguments):
        try:
            if self.port not in self.connections:
                self.connections[self.port] = Client(self.port)
            return self.connections[self.port](*arguments)
        except (OSError, EOFError) as error:
            self.connections.pop(self.port, None)
            return Error(f"BROKEN {error}")
