"""A program that starts with its clock two hours ahead, which is then corrected."""
import pytest

from support import python_command, run
from targets import new_server

# support.py finds this in tests/server.
from clocks import Clock, needs_preloading

pytestmark = needs_preloading

START = """
import ashlar, datetime, os, pathlib, select, sys, time
time.sleep = lambda seconds: select.select([], [], [], seconds)  # it fails under libfaketime
def set_clock(text):
    pathlib.Path(sys.argv[2] + ".next").write_text(text)
    os.rename(sys.argv[2] + ".next", sys.argv[2])
def wait_for_expiry(key):
    end = time.monotonic() + 30
    while key in db:
        assert time.monotonic() < end, key
        time.sleep(0.01)
holder = ashlar.connect(sys.argv[1]) if sys.argv[3] == "guest" else None
db = (ashlar.open if sys.argv[3] == "open" else ashlar.connect)(sys.argv[1])
"""
AHEAD = """
db["job"] = 1
db.set("old", 1, ttl=0.01)
wait_for_expiry("old")
"""
FIRST_CALLS = {
    "set": 'db.set("lock", 1, ttl=0.05)',
    "transact": 'db.transact(lambda tx: "old" in tx or tx.set("lock", 1, ttl=0.05))',
    "expire": "",
}
CORRECTED = """
db.expire("job", datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(hours=1))
wait_for_expiry("lock")
print(list(db.keys()))
"""


@pytest.fixture(params=["open", "guest", "server"])
def program(request, tmp_path):
    """program(SCRIPT) runs it on the shifted clock. A server is killed afterwards."""
    clock = Clock(tmp_path, 7200)

    def run_script(script):
        server = new_server(tmp_path) if request.param == "server" else None
        target = f"redis://127.0.0.1:{server.port}" if server else tmp_path / "db"
        try:
            if server:
                server.start(env=clock.environment)
            return run(*python_command(START + script, target, clock.file, request.param),
                       env=clock.environment)
        finally:
            if server:
                server.kill()

    return run_script


@pytest.mark.parametrize("first", FIRST_CALLS)
def test_the_first_call_after_the_correction_has_the_right_time(program, first):
    assert program(f'{AHEAD}set_clock("+0")\n{FIRST_CALLS[first]}{CORRECTED}') == "['job']\n"


def test_a_key_stays_expired_across_a_kill_and_the_correction(program):
    program(AHEAD + 'set_clock("+0")\nos._exit(0)')
    assert program(FIRST_CALLS["set"] + CORRECTED) == "['job']\n"
    assert program("print(list(db.keys()))") == "['job']\n"
