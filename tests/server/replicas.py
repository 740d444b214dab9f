"""Fixtures and checks for tests with a primary and replicas. A pytest plugin."""
import contextlib
import os
import signal
import threading

import pytest

from client import Client, Error
from proxy import Proxy
from servers import wait_until

PATIENCE_SECONDS = 90
REPLY_SECONDS = 600  # ASH.VERIFY can take minutes in a debug build on a loaded machine


def ask(server, *command):
    """Over a connection of its own, and again if a full copy has closed that."""
    for attempts_left in range(3, -1, -1):
        try:
            with contextlib.closing(Client(server.port, timeout=REPLY_SECONDS)) as client:
                if server.password:
                    client("AUTH", server.password)
                return client(*command)
        except ConnectionError:
            if attempts_left == 0:
                raise


def info(server):
    lines = ask(server, "INFO", "replication", "stats", "ashlar").decode().splitlines()
    return dict(line.split(":", 1) for line in lines if ":" in line)


def offset(server):
    return int(info(server)["master_repl_offset"])


def wait_for_link(replica, status="up"):
    wait_until(lambda: info(replica).get("master_link_status") == status, PATIENCE_SECONDS)


def wait_for_error(replica, text):
    """Returns the fields of INFO at a time when the link's error has the text."""
    def fields_if_failed():
        fields = info(replica)
        return text in fields.get("master_link_error", "") and fields

    return wait_until(fields_if_failed, PATIENCE_SECONDS)


def wait_for_events(writer, subscriber, key="probe"):
    """Waits until the setting of the subscriber's server has reached the one that writes the key.
    It uses up both connections, and sets the key in database 15."""
    def arrives():
        assert writer("SET", key, 1) == "OK"
        subscriber.send("PING")
        return [b"message", channel, key.encode()] in list(iter(subscriber.read, [b"pong", b""]))

    channel = b"__keyevent@15__:set"
    writer("SELECT", 15)
    subscriber("SUBSCRIBE", channel)
    wait_until(arrives)
    subscriber.close()


def point(replica, primary):
    assert ask(replica, "REPLICAOF", "127.0.0.1", primary.port) == "OK"


def promote(replica):
    assert ask(replica, "REPLICAOF", "NO", "ONE") == "OK"


def expect_sound(server):
    assert ask(server, "ASH.VERIFY")[-2:] == [b"problems", []]


def expect_equal(primary, *replicas):
    """Waits until the replicas have all commits, and compares and verifies the databases."""
    for replica in replicas:
        wait_for_link(replica)
        wait_until(lambda: offset(replica) == offset(primary), PATIENCE_SECONDS)
        # Keys may expire, and the sweeper may commit, between the two.
        wait_until(lambda: digest(primary) == digest(replica))
    for server in primary, *replicas:
        expect_sound(server)


def digest(server):
    reply = ask(server, "ASH.DIGEST")
    assert not isinstance(reply, Error), reply
    return reply


def copies(replica):
    """How many full copies it has begun, in all of its runs."""
    return replica.log.read_text().count("full copy started")


def set_aside(server):
    return sorted(server.folder.glob("db.aside-*"))


def send(client, *commands):
    for start in range(0, len(commands), 200):
        for reply in client.pipeline(commands[start:start + 200]):
            assert not isinstance(reply, Error), reply


def write_mebibytes(client, count, keys=None, value_bytes=1 << 17):
    """Of values that do not compress: to as many keys, or again and again to a few."""
    value = os.urandom(value_bytes)
    for number in range((count << 20) // value_bytes):
        key = number % keys if keys else number
        assert client("SET", f"bulk:{key}", b"%d" % number + value) == "OK"


@contextlib.contextmanager
def paused(server):
    server.process.send_signal(signal.SIGSTOP)
    try:
        # Its threads stop a moment after the signal is sent.
        os.waitid(os.P_PID, server.process.pid, os.WSTOPPED)
        yield
    finally:
        server.process.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def repeating(*steps):
    """Calls each step again and again, on a thread of its own. Passes on the first failure."""
    is_over, failures = threading.Event(), []

    def repeat(step):
        try:
            while not is_over.is_set():
                step()
        except Exception as failure:
            failures.append(failure)

    threads = [threading.Thread(target=repeat, args=[step], daemon=True) for step in steps]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        is_over.set()
        for thread in threads:
            thread.join(PATIENCE_SECONDS)
        if failures:
            raise failures[0]


@pytest.fixture
def start_replica(start_server):
    """start_replica(PRIMARY or PROXY, FLAG…) gives a replica, whose link is up if it `waits`."""
    def start(primary, *flags, waits=True, **popen_options):
        replica = start_server("--replicaof", f"127.0.0.1:{primary.port}", *flags, **popen_options)
        if waits:
            wait_for_link(replica)
        return replica

    return start


@pytest.fixture
def replica(server, start_replica):
    return start_replica(server)


@pytest.fixture
def start_proxy():
    started = []

    def start(server):
        started.append(Proxy(server.port))
        return started[-1]

    yield start
    for each in started:
        each.close()


@pytest.fixture
def proxy(server, start_proxy):
    return start_proxy(server)
