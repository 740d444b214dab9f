"""On a shared folder, one process's bad luck stays its own, whoever has connected first."""
import contextlib
import fcntl
import itertools
import multiprocessing
import os
import pickle
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time
from pathlib import Path

import pytest

import ashlar
from support import TIMEOUT_SECONDS, in_threads, python_command, run
from test_connect import PROGRAM, program, url_of  # noqa: F401

# support.py finds this in tests/server.
from servers import wait_until

ROWS = {f"row:{n:05}": {"n": n, "group": n // 2} for n in range(5000)}


def connect(folder, **options):
    return ashlar.connect(folder, **{"durability": "process", "memory_budget": 32 << 20,
                                     "timeout": 60, **options})


def holder_of(folder):
    return int((folder / "LOCK").read_text())


@contextlib.contextmanager
def started(command, first_input=b"", env=None):
    """A process that has printed its first line. It is killed at the end."""
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          bufsize=0, env=env) as process:
        try:
            process.stdin.write(first_input)
            assert process.stdout.readline()
            yield process
        finally:
            process.kill()


def test_a_handle_stays_with_its_database_when_a_link_changes(tmp_path):
    link = tmp_path / "link"
    for name in "v1", "v2":
        (tmp_path / name).mkdir()
    link.symlink_to("v1")
    with connect(link / "db") as holder, connect(link / "db") as guest:
        link.unlink()
        guest["version"] = 1
        holder.flush()
        link.symlink_to("v2")
        with connect(link / "db") as other:
            other["version"] = 2
            assert in_threads(*[lambda: {guest["version"] for _ in range(200)}] * 8) == [{1}] * 8
            holder.close()
            assert guest.increment("version", 10) == 11 and other["version"] == 2


def test_a_guest_does_not_move_to_a_folder_that_has_replaced_its_own(tmp_path):
    holder, guest = connect(tmp_path / "db"), connect(tmp_path / "db")
    holder.close()
    (tmp_path / "db").rename(tmp_path / "old")
    with guest, connect(tmp_path / "db"), pytest.raises(ashlar.StorageError, match="replaced"):
        guest["k"] = 1
    with pytest.raises(ashlar.ClosedError, match="unpickled.*replaced"):
        pickle.loads(pickle.dumps(guest)).get("k")


@pytest.mark.parametrize("names", [["LOCK"], [".socket"], ["LOCK", ".socket"]])
def test_the_holder_mends_removed_files(tmp_path, names):
    with connect(tmp_path) as holder, connect(tmp_path) as guest:
        (tmp_path / "LOCK").chmod(0o660)
        for name in names:
            (tmp_path / name).unlink()
        with pytest.raises(ashlar.BusyError):
            ashlar.open(tmp_path)
        assert holder.increment("n") == 1
        holder.flush()
        with connect(tmp_path) as newcomer:
            assert [newcomer.increment("n"), guest.increment("n")] == [2, 3]
        wait_until(lambda: all((tmp_path / name).exists()
                               and (tmp_path / name).stat().st_mode & 0o777 == 0o660
                               for name in names))
    with ashlar.open(tmp_path) as db:
        assert db["n"] == 3 and db.verify() == []


def replace_lock(folder):
    """Returns the new file, locked as by a process that is about to open the folder."""
    lock = (folder / "new").open("w")
    fcntl.flock(lock, fcntl.LOCK_EX)
    (folder / "new").rename(folder / "LOCK")
    return lock


def test_the_holder_locks_a_file_that_has_replaced_its_lock_file(tmp_path):
    with connect(tmp_path) as holder, connect(tmp_path) as guest, holder.snapshot() as snapshot:
        (tmp_path / "new").touch()
        (tmp_path / "new").rename(tmp_path / "LOCK")
        assert [holder.increment("n"), guest.increment("n")] == [1, 2] and "n" not in snapshot
        holder.sync()
        assert holder_of(tmp_path) == os.getpid()


@pytest.mark.parametrize("opener, durability", [
    (connect, "process"), (connect, "disk"), (ashlar.open, "disk")])
def test_no_write_is_acknowledged_once_another_process_has_the_lock(tmp_path, opener, durability):
    for attempt in range(5):
        db = opener(tmp_path / str(attempt), durability=durability,
                    **{"timeout": 0.2} if opener is connect else {})
        db["before"] = 1
        with replace_lock(db.path):
            time.sleep(0.0002)  # less than any opening takes to reach the WAL
            with pytest.raises(ashlar.Error):
                db["after"] = 1
        with contextlib.suppress(ashlar.Error):
            db.close()


@pytest.mark.parametrize("first", ["holder", "guest", "newcomer"])
def test_writes_go_on_while_a_holder_that_has_lost_its_lock_keeps_a_snapshot(tmp_path, first):
    with connect(tmp_path) as holder, connect(tmp_path) as guest:
        holder.update(ROWS)
        holder.flush()
        snapshot, loop = holder.snapshot(), holder.items("row:")
        with replace_lock(tmp_path), pytest.raises(ashlar.Error):
            time.sleep(0.001)  # past the last check of the lock
            holder["lost"] = 1
        script = "import ashlar, sys; ashlar.connect(sys.argv[1], timeout=60).increment('n')"
        steps = {"holder": lambda: holder.increment("n"), "guest": lambda: guest.increment("n"),
                 "newcomer": lambda: run(*python_command(script, tmp_path))}

        def has_written(step):
            with contextlib.suppress(ashlar.ReadOnlyError, ashlar.StorageError, AssertionError):
                step()
                return True

        wait_until(lambda: has_written(steps[first]))
        for step in steps.values():
            step()
        guest.compact()
        assert holder["n"] == 4 and "lost" not in guest
        assert dict(loop) == dict(snapshot.items()) == ROWS
        snapshot.close()
        assert holder.increment("n") == 5
        with pytest.raises((ashlar.StorageError, ashlar.ReadOnlyError), match="replaced"):
            holder.close()
        assert guest.increment("n") == 6 and guest.verify() == []


def test_an_exclusive_writer_restores_its_lock_file(tmp_path):
    with ashlar.open(tmp_path) as db:
        (tmp_path / "LOCK").unlink()
        db["k"] = 1
        db.sync()
        assert holder_of(tmp_path) == os.getpid()


def test_a_guest_that_is_stopped_in_a_query_does_not_keep_the_holder_from_closing(tmp_path):
    holder = connect(tmp_path)
    for part in range(20):
        holder.update({f"{part}{key}": value for key, value in ROWS.items()})
    with started(python_command("""
        import ashlar, sys
        db = ashlar.connect(sys.argv[1])
        while True:
            print(db.count_where("", "n < 0"), flush=True)
    """, tmp_path)) as guest:
        time.sleep(0.005)  # into its next query
        guest.send_signal(signal.SIGSTOP)
        (closer := threading.Thread(target=holder.close)).start()
        closer.join(30)
        assert not closer.is_alive()


def test_a_guest_looks_at_each_new_holder(tmp_path):
    archive = {"log_archive": tmp_path / "archive"}
    first, guest = connect(tmp_path / "db", **archive), connect(tmp_path / "db", **archive)
    first.close()
    with guest:
        with connect(tmp_path / "db") as holder:
            with pytest.raises(ashlar.InvalidArgumentError, match="log_archive has no effect"):
                guest["k"] = 1
            assert "k" not in holder
        guest["k"] = 1


def test_a_replica_does_not_take_an_applications_folder(tmp_path, start_server, monkeypatch):
    monkeypatch.delenv("LD_PRELOAD", raising=False)  # the program links its own sanitizer
    with connect(tmp_path / "db") as db:
        refused = subprocess.run(
            [os.environ["ASHLAR_SERVER"], "--dir", db.path, "--port", "0", "--admin-port", "0",
             "--replicaof", f"127.0.0.1:{start_server().port}"], capture_output=True, timeout=30)
        assert b"locked" in refused.stderr and db.increment("n") == 1


def test_loops_outlast_a_holder_that_closes_and_keep_their_state(tmp_path):
    with connect(tmp_path) as holder, connect(tmp_path) as guest:
        holder.update(ROWS)
        openers = [guest.items, lambda: guest.items(reverse=True, limit=3000),
                   lambda: guest.find("row:", "n > 9", sort="-n"),
                   lambda: guest.group("row:", by="group"), lambda: guest.snapshot().items()]
        expected = [list(each()) for each in openers]
        loops = [each() for each in openers]
        starts = [list(itertools.islice(loop, 100)) for loop in loops]
        holder.clear()
        holder.close()
        guest["row:04000"] = "new"
        assert [start + list(loop) for start, loop in zip(starts, loops)] == expected


def test_a_loop_outlasts_a_holder_that_is_killed(tmp_path):
    with started(python_command("""
        import ashlar, sys
        db = ashlar.connect(sys.argv[1])
        print(flush=True)
        input()
    """, tmp_path)) as holder, connect(tmp_path) as guest:
        guest.update(ROWS)
        loop = guest.items()
        holder.kill()
        holder.wait()
        guest.clear()
        guest.compact()
        assert dict(loop) == ROWS and len(guest) == 0


def sum_of_rows(db):
    with db:
        return {sum(row["n"] for _, row in db.items()) for _ in range(5)}


def test_a_pools_tasks_get_a_handle_and_loop_while_their_siblings_end(tmp_path):
    with connect(tmp_path) as db:
        db.update(ROWS)
    with multiprocessing.get_context("spawn").Pool(4) as pool:
        assert pool.map(sum_of_rows, [db] * 24, 1) == [{sum(range(len(ROWS)))}] * 24


def test_a_password_is_pickled_only_on_request(start_server):
    server = start_server()
    server.connect()("ACL", "SETUSER", "default", ">sesame")
    for target, options in [(url_of(server, login=":sesame@"), {}),
                            (url_of(server) + "?password=sesame", {}),
                            (url_of(server), {"password": "sesame"})]:
        with connect(target, **options) as db, pytest.raises(TypeError, match="pickle_password"):
            pickle.dumps(db)
        with connect(target, pickle_password=True, **options) as db:
            assert pickle.loads(pickle.dumps(db)).increment("n") == db["n"]
    with connect(server.dir, password="sesame") as local:
        assert b"sesame" not in pickle.dumps(local)
    server.kill()
    with pytest.raises(ashlar.ClosedError, match="refused"):
        pickle.loads(pickle.dumps(db)).get("n")


@pytest.mark.usefixtures("program")
def test_an_idle_shell_has_handed_the_folder_over(tmp_path):
    with started([PROGRAM, tmp_path], b"increment n\n") as shell, connect(tmp_path) as db:
        wait_until(lambda: db["n"] and holder_of(tmp_path) == os.getpid())
        shell.send_signal(signal.SIGSTOP)
        assert db.increment("n") == 2
        shell.send_signal(signal.SIGCONT)
        assert shell.communicate(b"get n\nincrement n\n")[0] == b"2\n3\n"


def test_a_reader_has_handed_the_folder_over_in_the_middle_of_its_loop(tmp_path):
    with connect(tmp_path) as db:
        db.update(ROWS)
    with started(python_command("""
        import ashlar, sys
        db = ashlar.connect(sys.argv[1], read_only=True)
        loop = db.items()
        print(next(loop), flush=True)
        input()
        print(1 + len(list(loop)), len(db))
    """, tmp_path)) as reader, connect(tmp_path) as db:
        wait_until(lambda: len(db) and holder_of(tmp_path) == os.getpid())
        reader.send_signal(signal.SIGSTOP)
        db.clear()
        reader.send_signal(signal.SIGCONT)
        assert reader.communicate(b"\n")[0] == b"5000 0\n"


@pytest.mark.usefixtures("program")
@pytest.mark.skipif(os.geteuid() != 0, reason="needs other users")
def test_new_files_follow_the_databases_permissions():
    with tempfile.TemporaryDirectory() as name:
        os.chown(name, 1001, 1000)
        os.chmod(name, 0o770)
        cli, folder = shutil.copy(PROGRAM, name), Path(name, "db")
        for user, umask in (1001, 0o007), (1002, 0o022), (1003, 0o077), (1001, 0o007):
            count = run(cli, folder, input="increment n\nflush\n", user=user, group=user,
                        extra_groups=[1000], umask=umask)
            assert {(file.stat().st_gid, file.stat().st_mode & 0o777)
                    for file in folder.iterdir()} == {(1000, 0o660)}
        assert count.startswith("4")


def test_bursts_of_guests_leave_the_holder_its_descriptors(tmp_path):
    def descriptors():
        return len(os.listdir(f"/proc/{holder.pid}/fd"))

    def write(guest):
        return max(guest.increment("n") and descriptors() for _ in range(8))

    with started(python_command("""
        import ashlar, resource, sys
        resource.setrlimit(resource.RLIMIT_NOFILE, (128, 128))
        db = ashlar.connect(sys.argv[1])
        print(flush=True)
        input()
    """, tmp_path)) as holder, contextlib.ExitStack() as stack:
        guests = [stack.enter_context(connect(tmp_path, durability="disk")) for _ in range(8)]
        before, snapshot = descriptors(), guests[0].snapshot()
        assert max(in_threads(*[lambda each=each: write(each) for each in guests * 32])) < 90
        wait_until(lambda: descriptors() <= before + 4)
        assert [each["n"] for each in guests] == [8 * 32 * 8] * 8 and "n" not in snapshot


def test_a_server_takes_over_from_an_application(tmp_path, start_server):
    def count(db):
        done = 0
        while not has_started.is_set():
            db.transact(lambda transaction: transaction.increment("n"))
            db.increment("n")
            done += 2
        return done

    def start():
        try:
            return start_server("--dir", holder.path)
        finally:
            has_started.set()

    has_started = threading.Event()
    with connect(tmp_path / "db") as holder, connect(tmp_path / "db") as guest:
        with holder.transaction() as ended:
            ended.update(ROWS)
        loop, feed = guest.items("row:"), holder.changes("last")
        *counts, server = in_threads(lambda: count(holder), lambda: count(guest), start)
        assert server.connect()("INCR", "n") == sum(counts) + 1 == holder["n"]
        holder["last"] = 1
        assert dict(loop) == ROWS and feed.poll(TIMEOUT_SECONDS).changes[0].key == "last"
        assert server.stop() == 0
        assert holder.increment("last") == 2


def test_a_server_without_its_socket_wants_a_login(start_server):
    server = start_server("--folder-socket", "false")
    server.connect()("ACL", "SETUSER", "default", ">sesame")
    assert not (server.dir / ".server").exists()
    with pytest.raises(ashlar.InvalidArgumentError, match="needs a password"):
        connect(server.dir)
    with connect(server.dir, password="sesame") as db:
        assert db.increment("n") == 1


def test_the_socket_keeps_the_groups_rights_where_chown_is_refused(tmp_path, start_server):
    (tmp_path / "filter.c").write_text("int fchownat(void) { return -1; }")
    run("cc", "-shared", "-fPIC", "-o", tmp_path / "filter.so", tmp_path / "filter.c")
    preload = f"{os.environ.get('LD_PRELOAD', '')} {tmp_path / 'filter.so'}"
    assert run(*python_command("""
        import ashlar, os, sys
        db = ashlar.connect(sys.argv[1])
        print(oct(os.stat(db.path / ".socket").st_mode & 0o777))
    """, tmp_path / "db"), umask=0o007, env={**os.environ, "LD_PRELOAD": preload}) == "0o660\n"
    server = start_server("--dir", tmp_path / "db")
    assert server.stop() == 0
    server.start(env={**os.environ, "LD_PRELOAD": str(tmp_path / "filter.so")})
    # The file exists from bind() on, but gets its permissions just before listen().
    with socket.socket(socket.AF_UNIX) as probe:
        wait_until(lambda: probe.connect_ex(str(tmp_path / "db/.server")) == 0)
    assert (tmp_path / "db/.server").stat().st_mode & 0o777 == 0o660


@pytest.mark.skipif("ASHLAR_EARLIER_PYTHON" not in os.environ, reason="see scripts/released_tests")
def test_two_releases_refuse_to_share_a_folder(tmp_path):
    earlier = {**os.environ, "PYTHONPATH": os.environ["ASHLAR_EARLIER_PYTHON"]}
    command = python_command("""
        import ashlar, sys
        try:
            db = ashlar.connect(sys.argv[1])
            print(db.increment("n"), flush=True)
            input()
        except ashlar.Error as error:
            print(error)
    """, tmp_path)
    with started(command, env=earlier), pytest.raises(ashlar.UnsupportedError, match="0.6.0"):
        connect(tmp_path)
    with connect(tmp_path) as db:
        assert "release" in run(*command, env=earlier) and db["n"] == 1


@pytest.mark.skipif("ASHLAR_EARLIER_PYTHON" not in os.environ, reason="see scripts/released_tests")
@pytest.mark.parametrize("durability", ["process", "disk"])
def test_no_write_is_lost_if_the_earlier_release_removes_the_lock(tmp_path, durability):
    intruder = python_command("""
        import ashlar, contextlib, os, sys
        os.unlink(sys.argv[1] + "/LOCK")
        with contextlib.suppress(ashlar.BusyError), ashlar.open(sys.argv[1]) as db:
            db["intruder"] = 1
    """, tmp_path)
    earlier, written = {**os.environ, "PYTHONPATH": os.environ["ASHLAR_EARLIER_PYTHON"]}, []
    db = connect(tmp_path, durability=durability)
    for pause in [0, 0.0003, 0.002] * 10:
        with subprocess.Popen(intruder, env=earlier) as process:
            while process.poll() is None:
                with contextlib.suppress(ashlar.Error):
                    db[key := f"key:{len(written)}"] = 1
                    written.append(key)
                time.sleep(pause)
        assert process.returncode == 0
    with contextlib.suppress(ashlar.Error):
        db.close()
    with ashlar.open(tmp_path) as db:
        assert not set(written) - set(db.keys()) and db.verify() == []


def test_a_log_archive_without_effect_is_refused(tmp_path, start_server):
    holder = connect(tmp_path / "db", log_archive=tmp_path / "archive")
    connect(tmp_path / "db", log_archive=f"{tmp_path}/archive/").close()
    for target in holder.path, url_of(start_server()):
        with pytest.raises(ashlar.InvalidArgumentError, match="log_archive has no effect"):
            connect(target, log_archive=tmp_path / "other")
    holder.close()
