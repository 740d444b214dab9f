"""begin_transaction() belongs to its greenlet."""
import socket
import subprocess
import sys
import urllib.request

import greenlet
import pytest

from support import TIMEOUT_SECONDS, in_threads, run

LIBRARIES = {
    "gevent": ("from gevent import monkey; monkey.patch_all()",
               "from gevent import spawn; finish = lambda each: each.get()"),
    "eventlet": ("import eventlet; eventlet.monkey_patch()",
                 "from eventlet import spawn; finish = lambda each: each.wait()")}
REQUESTS = """
import asyncio

def other():
    assert not db.in_transaction and "draft" not in db
    db.increment("acknowledged")
    with db.begin_transaction():
        db.increment("acknowledged")

def rolls_back():
    db.begin_transaction()
    db["draft"] = 1
    finish(spawn(other))
    assert db["draft"] == 1
    db.rollback()

async def in_task():
    rolls_back()

for request in rolls_back, lambda: asyncio.run(in_task()):
    request()
    finish(spawn(request))
assert dict(db.items()) == {"acknowledged": 8}
abandoned = finish(ended := spawn(db.begin_transaction))
finish(spawn(int))
assert abandoned._has_ended()
"""
APPLICATION = """
import time
import ashlar

db = ashlar.connect("db", durability="process")
steps = []

def wait_for(step):
    while step not in steps:
        time.sleep(0.001)

def app(request, respond):
    if request["PATH_INFO"] == "/rollback":
        db.begin_transaction()
        db["draft"] = 1
        steps.append("begun")
        wait_for("set")
        db.rollback()
    else:
        wait_for("begun")
        db["acknowledged"] = 1
        steps.append("set")
    respond("200 OK", [])
    return [",".join(db.keys()).encode()]
"""


@pytest.mark.parametrize("library", LIBRARIES)
@pytest.mark.parametrize("patch_at", range(3), ids=["first", "after import", "after open"])
def test_patching_may_come_at_any_time(target, library, patch_at):
    patch, spawning = LIBRARIES[library]
    steps = ["import ashlar",
             f"db = ashlar.{target.function}({str(target.name)!r}, **{target.options})"]
    steps.insert(patch_at, patch)
    run(sys.executable, "-c", "\n".join([*steps, spawning, REQUESTS]))


def test_a_plain_greenlet_joins_only_if_it_shares_the_context(db):
    with db.begin_transaction():
        db["draft"] = 1
        stranger, bridge = greenlet.greenlet(db.get), greenlet.greenlet(db.get)
        bridge.gr_context = greenlet.getcurrent().gr_context
        assert (stranger.switch("draft"), bridge.switch("draft")) == (None, 1)


def test_gunicorn_with_preload_keeps_requests_apart(tmp_path):
    (tmp_path / "application.py").write_text(APPLICATION)
    with socket.create_server(("127.0.0.1", 0)) as listener, subprocess.Popen(
            [sys.executable, "-m", "gunicorn", "--preload", "-k", "gevent", "-b",
             f"fd://{listener.fileno()}", "--chdir", tmp_path, "application:app"],
            pass_fds=[listener.fileno()]) as gunicorn:
        def get(path):
            url = f"http://127.0.0.1:{listener.getsockname()[1]}/{path}"
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            return opener.open(url, timeout=TIMEOUT_SECONDS).read()

        try:
            assert in_threads(lambda: get("rollback"), lambda: get("set")) == [b"acknowledged"] * 2
        finally:
            gunicorn.terminate()
