"""Throughput while Prometheus and an open console poll the admin port, and while nothing does."""
import concurrent.futures
import contextlib
import functools
import http.client
import json
import threading
import time

from serving import paired
from serving.engines import Ashlar, Setup, free_port, temporary_engine
from serving.report import print_table
from serving.throughput import load

GOALS = (0.95, 0.95)
POLL_SECONDS = 1.0
CONSOLE_COMMANDS = [["ASH.ENGINE"], ["INFO"]]


def poll_once(engine: Ashlar, connection: http.client.HTTPConnection) -> None:
    def fetch(path: str, body: str | None = None) -> bytes:
        connection.request("POST" if body else "GET", path, body,
                           {"Content-Type": "application/json"} if body else {})
        response = connection.getresponse()
        engine.expect(response.status == 200, f"status {response.status} for {path}")
        return response.read()

    for path in "/metrics", "/api/metrics":
        engine.expect(b"ashlar_commands_total" in fetch(path), path)
    replies = json.loads(fetch("/api/commands", json.dumps({"commands": CONSOLE_COMMANDS})))
    engine.expect([type(reply) for reply in replies["replies"]] == [str] * len(CONSOLE_COMMANDS),
                  f"/api/commands: {str(replies)[:200]}")


def poll(engine: Ashlar, is_over: threading.Event) -> None:
    connection = http.client.HTTPConnection("127.0.0.1", engine.admin_port, timeout=60)
    with contextlib.closing(connection):
        due = time.monotonic() + POLL_SECONDS / 2  # so that a run of n seconds has n rounds
        while not is_over.wait(due - time.monotonic()):
            poll_once(engine, connection)
            due += POLL_SECONDS


def take_monitored_sample(engine: Ashlar, test: str) -> paired.Sample:
    is_over = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        polling = thread.submit(poll, engine, is_over)
        try:
            sample = paired.take_sample(engine, test)
        finally:
            is_over.set()
        polling.result()
    return sample


def run(setup: Setup, durability: str, tests: list[str]) -> None:
    with temporary_engine(setup, "ashlar", durability) as engine:
        assert isinstance(engine, Ashlar)
        engine.admin_port = free_port()
        engine.start()
        load(engine)
        rows = [paired.compare(setup, test, [functools.partial(take_monitored_sample, engine),
                                             functools.partial(paired.take_sample, engine)], GOALS)
                for test in tests]
    print_table(paired.title(f"Polled each second, durability {durability}", setup),
                paired.heads("monitored", "unmonitored"), rows)
