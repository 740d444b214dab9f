"""watch: the change feed of a folder that other processes write to."""

import contextlib
import json
import signal
import subprocess

import pytest

QUICK = ["--memory", "32M", "--durability", "process"]
TIMEOUT_SECONDS = 120


@pytest.fixture(autouse=True)
def database(ashlar):
    ashlar("set", "first", "0")


@contextlib.contextmanager
def started(ashlar, *words):
    with subprocess.Popen([ashlar.path, *words], cwd=ashlar.folder, env=ashlar.environment,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def watching(ashlar, *words):
    """Yields the process once its feed is open; `notes` has what it has said until then."""
    with started(ashlar, "db", "watch", *words) as process:
        process.notes = ""
        while "watching after" not in process.notes:
            line = process.stderr.readline().decode()
            assert line, process.notes
            process.notes += line
        yield process


def fields(process):
    return process.stdout.readline().decode().rstrip("\n").split("\t")


def token_now(ashlar):
    return ashlar("watch", "--no-follow").err.split()[-1]


def changes_after(ashlar, token, *words):
    lines = ashlar("watch", "--after", token, "--no-follow", *words).out.splitlines()
    return [json.loads(line) if "--json" in words else line.split("\t") for line in lines]


def test_it_keeps_up_with_short_lived_writers_and_each_token_resumes(ashlar):
    with watching(ashlar, "user:") as watch:
        for number in range(20):
            ashlar.run(*QUICK, "db", "set", f"user:{number}", number)
            if number % 5 == 0:
                ashlar.run(*QUICK, "db", "set", "other", number)
        lines = [fields(watch) for _ in range(20)]
    assert [line[1:] for line in lines] == [["set", f"user:{n}", str(n)] for n in range(20)]
    ashlar("compact")
    for at in (0, 10, 19):
        assert changes_after(ashlar, lines[at][0], "user:") == lines[at + 1:]


def test_it_follows_a_process_that_keeps_the_lock(ashlar):
    with started(ashlar, "db") as writer:
        def run(line):
            writer.stdin.write(line)
            writer.stdin.flush()
            return writer.stdout.readline()

        assert run(b"increment n\n") == b"1\n"
        with watching(ashlar) as watch:
            assert "keeps no old log" in watch.notes
            for number in range(2, 5):
                run(b"increment n\n")
                assert fields(watch)[1:] == ["set", "n", str(number)]


def test_each_kind_of_change_as_text_and_json(ashlar):
    token = token_now(ashlar)
    ashlar(stdin="begin\nset a '{\"n\":1}'\ndel b\ncommit\nset c text --ttl 9h\n"
           "delrange a \"\"\nset \\xff \\xfe\n")
    text = changes_after(ashlar, token)
    objects = changes_after(ashlar, token, "--json")
    expiry = objects[2]["expires_at_ms"]
    assert [line[1:] for line in text] == [
        ["set", "a", '{"n":1}'], ["del", "b"], ["set", "c", "text", str(expiry)],
        ["delrange", "a", ""], ["set", "\\xff", "\\xfe"]]
    assert [each.pop("token") for each in objects] == [line[0] for line in text]
    assert text[0][0] == text[1][0] != text[2][0]
    assert all(each.pop("timestamp_us") > 1e15 for each in objects)
    assert objects == [
        {"change": "set", "key": "a", "value": {"n": 1}, "more": True},
        {"change": "del", "key": "b"},
        {"change": "set", "key": "c", "value_text": "text", "expires_at_ms": expiry},
        {"change": "delrange", "from": "a", "to": ""},
        {"change": "set", "key_base64": "/w==", "value_base64": "/g=="}]


@pytest.mark.parametrize("form", [[], ["--json"]])
def test_control_characters_do_not_reach_a_terminal(ashlar, form):
    token = token_now(ashlar)
    ashlar("set", "k\x1b[2J\n", "v\x1b]0;x\x07\t\u009b\x7f")
    ashlar("delrange", "\x1b", "\u009b")
    shown = ashlar.on_terminal("watch", "--after", token, "--no-follow", *form).decode()
    assert len(shown.splitlines()) == 4
    assert not set(shown) & set("\x1b\x07\u009b\x7f")


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_ends_it_with_the_token_to_resume(ashlar, number):
    with watching(ashlar) as watch:
        ashlar("set", "k", "1")
        token = fields(watch)[0]
        watch.send_signal(number)
        assert watch.wait(TIMEOUT_SECONDS) == 0
        assert watch.stderr.read().decode() == f"resume with --after {token}\n"


@pytest.mark.parametrize("is_idle", [True, False])
def test_a_closed_pipe_ends_it_quietly(ashlar, is_idle):
    token = token_now(ashlar)
    if not is_idle:
        ashlar(stdin=f"set k {'x' * 300_000}\n")
    with watching(ashlar, "--after", token) as watch:
        assert is_idle or watch.stdout.read(1)
        watch.stdout.close()
        assert watch.wait(TIMEOUT_SECONDS) == 0
        assert watch.stderr.read() == b""


def test_only_a_writable_watch_begins_the_history_that_inspect_shows(ashlar):
    def manifest():
        return ashlar.run("inspect", next((ashlar.folder / "db").glob("MANIFEST-*"))).out

    assert "keeps no old log" in ashlar.run("--read-only", "db", "watch", "--no-follow").err
    assert "epoch" not in manifest()
    token_now(ashlar)
    epoch, sequence = token_now(ashlar).split("-")
    assert f"epoch {epoch} begins after sequence {sequence}" in manifest()


def test_an_old_token_says_so(ashlar):
    token = ashlar.run("--read-only", "db", "watch", "--no-follow").err.split()[-1]
    for _ in range(2):
        ashlar(stdin="set k v\ncompact\n")
    ashlar("set", "k", "v")
    assert "too old" in ashlar("watch", "--after", token, code=1).err


@pytest.mark.parametrize("token", ["", "soon", "0123456789abcdef-1", "0123456789abcdef-999"])
def test_a_bad_token_is_refused(ashlar, token):
    assert "token" in ashlar("watch", "--after", token, code=2).err


def test_it_needs_a_database_and_no_transaction(ashlar):
    ashlar.run("missing", "watch", code=13)
    assert not (ashlar.folder / "missing").exists()
    assert "transaction" in ashlar(stdin="begin\nwatch\n", code=2).err
