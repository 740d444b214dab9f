"""Programs as users run them: the Flask example, a notebook's cell and the manual's examples."""
import contextlib
import http.client
import itertools
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import threading

import pytest

import ashlar
from support import ROOT, TIMEOUT_SECONDS, in_threads, python_command, run

# support.py finds this in tests/server.
from servers import wait_until

STOCK = 1_000_000
CUSTOMERS = ("alice", "bob", "carol", "dave")
long = pytest.mark.long


@pytest.fixture(params=["folder", "url"])
def database(request, tmp_path, start_server):
    """The one string that differs between a folder and a server."""
    if request.param == "folder":
        return str(tmp_path / "db")
    return f"redis://127.0.0.1:{start_server().port}"


class Shop:
    """A copy of examples/flask_shop under a web server, and the orders that it acknowledged."""

    def __init__(self, folder, database):
        self.source = folder / "shop.py"
        shutil.copy(ROOT / "examples/flask_shop/shop.py", self.source)
        self.log, self.database = folder / "web.log", database
        self.orders, self.numbers = [], itertools.count()
        self.may_lose_replies = False

    @contextlib.contextmanager
    def serving(self, *command):
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [sys.executable, "-m", *command], cwd=self.source.parent, stdin=subprocess.DEVNULL,
                env={**os.environ, "SHOP_DATABASE": self.database}, stdout=log, stderr=log,
                start_new_session=True)
        try:
            self.port = int(self.wait_for(r"http://127.0.0.1:(\d+)\W")[0])
            self.request("PUT", "/products/tea", stock=STOCK)
            yield
            assert 'shop.py", line' not in self.log.read_text()  # no traceback
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()
            print(self.log.read_text()[-5000:])
        self.check_orders()

    def gunicorn(self, flags):
        return self.serving("gunicorn", "-w", "4", "-b", "127.0.0.1:0", *flags.split(), "shop:app")

    def wait_for(self, pattern, count=1):
        def matches():
            assert self.process.poll() is None
            found = re.findall(pattern, self.log.read_text())
            return len(found) >= count and found

        return wait_until(matches, TIMEOUT_SECONDS)

    def workers(self, count):
        """Waits until that many have been started, and returns the ids of all."""
        return list(map(int, self.wait_for(r"Booting worker with pid: (\d+)\n", count)))

    def request(self, method, path, expected=(200,), **body):
        while True:
            web = http.client.HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT_SECONDS)
            try:
                web.request(method, path, json.dumps(body) if body else None,
                            {"Content-Type": "application/json"})
                reply = web.getresponse()
                text = reply.read()
                assert reply.status in expected, text
                return json.loads(text) if reply.status < 400 else None
            except (ConnectionError, http.client.HTTPException):
                if not self.may_lose_replies or self.process.poll() is not None:
                    raise
            finally:
                web.close()

    def order(self, customer):
        number = str(next(self.numbers))
        self.request("PUT", f"/orders/{number}", (200, 201) if self.may_lose_replies else (201,),
                     product="tea", customer=customer)
        self.orders.append(f"order:{number}")
        assert self.request("GET", f"/customers/{customer}/orders")[0]["id"] == number

    def under_load(self, *steps):
        """Customers order before, during and after each step."""
        done = threading.Event()

        def until_done(action):
            try:
                while not done.is_set():
                    action()
            finally:
                done.set()

        def take_steps():
            for step in *steps, done.set:
                goal = len(self.orders) + 20
                wait_until(lambda: done.is_set() or len(self.orders) >= goal, TIMEOUT_SECONDS)
                if not done.is_set():
                    step()

        actions = [*(lambda name=name: self.order(name) for name in CUSTOMERS), take_steps]
        in_threads(*(lambda action=action: until_done(action) for action in actions))

    def check_orders(self):
        with ashlar.connect(self.database) as db:
            assert db.keys("order:") == sorted(self.orders)
            assert db["product:tea"] == {"stock": STOCK - len(self.orders)}
            assert db.verify() == []


@pytest.fixture
def shop(tmp_path, database):
    return Shop(tmp_path, database)


@pytest.mark.parametrize("flags, reloads", [
    ("--preload --max-requests 15", 1),
    *(pytest.param(flags, 3, marks=long) for flags in (
        "", "--preload", "--max-requests 15", "--preload --max-requests 50", "--threads 4"))])
def test_gunicorn_replaces_its_workers_under_load(shop, flags, reloads):
    def reload():
        old = shop.workers(4)
        shop.process.send_signal(signal.SIGHUP)
        shop.workers(len(old) + 4)
        wait_until(lambda: not any(os.path.exists(f"/proc/{pid}") for pid in old), TIMEOUT_SECONDS)

    # A threaded worker that exits drops the connections that it has accepted.
    shop.may_lose_replies = "--threads" in flags
    with shop.gunicorn(flags):
        shop.request("PUT", "/orders/none", (409,), product="coffee", customer="alice")
        shop.request("PUT", "/orders/none", (400,), product="tea")
        shop.under_load(*[reload] * reloads)
        if "--max-requests 15" in flags:
            shop.wait_for("Autorestarting worker")


@long
def test_gunicorns_workers_are_killed(shop):
    shop.may_lose_replies = True
    with shop.gunicorn(""):
        shop.under_load(*(lambda n=n: os.kill(shop.workers(4 + n)[n], signal.SIGKILL)
                          for n in range(8)))


@long
def test_flasks_reloader(shop):
    def has_reloaded(route):
        shop.source.touch()  # a reloader that is still starting misses the edit
        return shop.request("GET", route, (200, 404))

    def edit():
        route = f"/edit{next(shop.numbers)}"
        with shop.source.open("a") as source:
            source.write(f"app.add_url_rule({route!r}, {route!r}, lambda: [1])\n")
        wait_until(lambda: has_reloaded(route), TIMEOUT_SECONDS)

    shop.may_lose_replies = True
    with shop.serving("flask", "--app", "shop", "--debug", "run", "--port", "0"):
        shop.under_load(edit, edit)


CELL = """
import ashlar
db = ashlar.connect(database)
db.create_index("by_run", "run:", "n", exist_ok=True)
with db.begin_transaction():
    number = db.increment("runs")
    db[f"run:{number}"] = {"n": number}
rows = db.find("run:", sort="-n")
latest = next(rows)
"""


@pytest.mark.parametrize("keeps_outputs", [False, True])
def test_a_notebook_cell_runs_again_with_a_cursor_open(database, keeps_outputs):
    namespace, outputs = {"database": database}, []
    for number in 1, 2, 3:
        exec(CELL, namespace)
        assert namespace["latest"] == (f"run:{number}", {"n": number})
        outputs = [*(outputs if keeps_outputs else []), namespace["db"]]
    assert [row["n"] for _, row in namespace["rows"]] == [2, 1]
    for db in reversed(outputs):
        assert db["runs"] == 3
        db.close()


def test_the_manuals_examples_run(tmp_path):
    page = (ROOT / "docs/reference/PYTHON.md").read_text()
    examples = re.findall(r"```python\n(.*?)```", page, re.S)
    output = run(*python_command("".join(examples)), cwd=tmp_path)
    assert "set user:2 {'name': 'Bob'}" in output and "account:1 {'balance': 90}" in output
