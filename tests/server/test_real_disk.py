"""A server with 10 GB on the real disk, which is kept out of the page cache."""
import contextlib
import os
import shutil
import subprocess
import time

import pytest

from admin_port import start_admin  # noqa: F401
from browser import browser, visit  # noqa: F401
from client import encode
from replicas import repeating, send

# The fixtures are imported, and then named as parameters.
# flake8: noqa: F811

HASHES = 3_000_000  # of 300 bytes
STRINGS = 1_200_000  # of 8,000 bytes


def load(client, count, value_bytes, command):
    values = [b"$%d\r\n%s\r\n" % (value_bytes, os.urandom(value_bytes)) for _ in range(1000)]
    front = encode(*command, "").removesuffix(b"$0\r\n\r\n").replace(b"#" * 12, b"%012d")
    for first in range(0, count, len(values)):
        client.socket.sendall(b"".join(front % key + value for key, value in enumerate(values, first)))
        assert all(client.read() in ("OK", 1) for _ in values)


def drop_from_page_cache(server):
    for path in server.dir.iterdir():
        with contextlib.suppress(OSError), path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    time.sleep(1)


def increments_a_second(server):
    output = subprocess.check_output(
        f"redis-benchmark -p {server.port} --csv -c 50 -n 30000 -r {HASHES} "
        "HINCRBY h:__rand_int__ n 1".split(), text=True)
    return round(float(output.splitlines()[-1].split('","')[1]))


def seconds_of(step):
    began = time.monotonic()
    step()
    return round(time.monotonic() - began, 2)


@pytest.mark.long
def test_it_stays_small_and_answers_its_operator(start_admin, visit, tmp_path):
    def open_view(view, wait):
        tab = visit(admin, view)
        wait(tab)
        tab.page.goto("about:blank")

    def see_keys(tab):
        tab.page.locator("[role=treeitem]").nth(1).waitFor()
        tab.see("Keys 1–50")

    if shutil.disk_usage(tmp_path).free < 20e9:
        pytest.skip("needs 20 GB of free disk space")
    admin = start_admin("--memory", "256M")
    server = admin.server
    steps = {"INFO": lambda: send(server.connect(), ["INFO"]),
             "metrics": lambda: admin.get("/metrics").text.index("ashlar_"),
             "overview": lambda: open_view("overview", lambda tab: tab.see("of a budget of")),
             "keys": lambda: open_view("keys", see_keys),
             "engine": lambda: open_view("engine", lambda tab: tab.role(
                 "region", "Partitions").getByRole("img").first().waitFor())}
    try:
        load(server.connect(), HASHES, 300, ["HSET", "h:" + "#" * 12, "text"])
        load(server.connect(), STRINGS, 8000, ["SET", "s:" + "#" * 12])
        assert sum(path.stat().st_size for path in server.dir.iterdir()) > 10e9
        peak = server.memory_bytes("VmHWM")
        server.kill()
        drop_from_page_cache(server)
        restart = seconds_of(lambda: send(server.start().connect(), ["GET", "s:000000000007"]))
        admin.wait()
        with repeating(lambda: drop_from_page_cache(server)):
            rates = [increments_a_second(server) for _ in range(3)]
            times = {name: [seconds_of(step) for _ in range(3)] for name, step in steps.items()}
        peak = max(peak, server.memory_bytes("VmHWM"))
        print(f"HINCRBY/s {rates}, restart {restart} s, peak {peak >> 20} MiB, seconds {times}")
        assert server.connect().info()["ashlar_writer_disk_reads"] == "0"
        assert peak < 1.25 * (256 << 20) and restart < 10
        assert all(sorted(each)[1] < 1 for each in times.values())
    finally:
        server.kill()
        shutil.rmtree(server.dir)
