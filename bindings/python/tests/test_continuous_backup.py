"""`ashlar DB backup --follow` beside the processes that share a folder."""
import subprocess
import time

import ashlar
from support import BUILD, python_command

# support.py finds this in tests/server.
from followers import Follower, listed, restore

HOLDER = """
    import ashlar, sys
    with ashlar.connect(sys.argv[1]) as db:
        print(flush=True)
        sys.stdin.read()
"""


def test_a_deletion_is_undone_after_the_holder_was_killed(tmp_path, monkeypatch, request):
    monkeypatch.setenv("ASHLAR_PROGRAM", str(BUILD / "tools/ashlar"))
    follower = Follower(tmp_path / "db", tmp_path / "backups", "--follow")
    with subprocess.Popen(python_command(HOLDER, tmp_path / "db"), stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as holder:
        holder.stdout.readline()
        monkeypatch.delenv("LD_PRELOAD", raising=False)  # the program links its own sanitizer
        with ashlar.connect(tmp_path / "db", timeout=60) as db:
            request.addfinalizer(follower.start().process.kill)
            follower.catch_up()
            for number in range(200):
                db.set(f"user:{number:03}", {"n": number})
                if number == 100:
                    holder.kill()
            moment = int(time.time()) + 1
            time.sleep(1.1)
            assert db.delete_where("user:", {}, in_batches=True) == 200
            assert follower.catch_up().stop() == 0
    assert len(listed("to_us", follower.folder)) == 1
    for options, count in (["--to", f"@{moment}"], 200), ([], 0):
        assert restore(follower.folder, tmp_path / "new", *options) == ""
        with ashlar.open(tmp_path / "new") as db:
            assert [user["n"] for _, user in db.find("user:", {})] == list(range(count))
