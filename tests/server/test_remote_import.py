"""Imports into a server or a cluster: numbered rows, and targets that refuse a part."""
import contextlib
import json
import pathlib
import re
import subprocess

import pytest

from client import Error
from remote_programs import ashlar, finish, start_ashlar, url_of
from scripted_source import ScriptedSource
from servers import wait_until

# By the command that stores the part: its name in a report, and a key that has it.
PARTS = {
    "ASH.XRESTORE": ("consumer groups", {"key": "k", "type": "stream", "elements": [
        ["1-0", "f", "v"], {"group": "g", "last_id": "1-0", "entries_read": None}]}),
    "HPEXPIREAT": ("expiry times of hash fields",
                   {"key": "k", "type": "hash", "elements": [["f", "v", 2**42]]}),
}


def check_interleaved_imports(url):
    """The second import takes the numbers that the first was about to use."""
    first = start_ashlar(url, "import", "-", "--prefix", "r:", "--batch", 2)
    first.stdin.write('{"n": 1}\n{"n": 2}\n')
    first.stdin.flush()
    wait_until(lambda: ashlar(url, "count", "r:")[1] == "2\n")
    code, _, errors = ashlar(url, "import", "-", "--prefix", "r:", stdin="id,n\na,3\na,4\nb,5\n")
    assert code == 0 and '"r:3" to "r:5"' in errors
    assert finish(first, '{"n": 6}\n{"n": 7}\n')[0] == 0
    rows = map(json.loads, ashlar(url, "export")[1].splitlines())
    assert sorted(row["value"]["n"] for row in rows) == list(range(1, 8))


def test_imports_into_a_server_take_different_numbers(server):
    check_interleaved_imports(url_of(server))


@pytest.mark.long
def test_imports_into_a_cluster_take_different_numbers(make_cluster):
    check_interleaved_imports(url_of(make_cluster().start().nodes[0]))


@pytest.mark.parametrize("command", PARTS)
def test_a_part_that_the_user_may_not_write_is_named(server, client, command):
    name, key = PARTS[command]
    assert client("ACL", "SETUSER", "ann", "on", ">sesame", "~*", "+@all", f"-{command}") == "OK"
    url = url_of(server).replace("//", "//ann:sesame@")
    code, _, errors = ashlar(url, "import", "-", stdin=json.dumps(key))
    assert code == 1 and f"left out, {name}, which need the right to {command}" in errors
    assert client("TYPE", "k") == key["type"]


@pytest.mark.parametrize("command", PARTS)
def test_a_target_at_an_older_format_fails_the_import(server, client, command):
    def script(words, real):
        if words[0] != command.encode():
            return real(*words)
        return Error(f"ERR '{command.lower()}' needs format version 5")

    with contextlib.closing(ScriptedSource(server.port, script)) as target:
        code, _, errors = ashlar(url_of(target), "import", "-", "--skip-bad",
                                 stdin=json.dumps(PARTS[command][1]))
    assert code == 2 and "needs format version 5" in errors
    assert client("DBSIZE") == 0


@pytest.mark.parametrize("command", PARTS)
def test_a_replicated_folder_at_an_older_format_is_raised_by_the_import(tmp_path, command):
    key = PARTS[command][1]
    archive = pathlib.Path(__file__).parents[1] / "format/servers/replica4.tar.gz"
    subprocess.run(["tar", "-xf", archive, "-C", tmp_path, "--strip-components=1", "server0"],
                   check=True)
    folder = next(tmp_path.rglob("CURRENT")).parent
    code, _, errors = ashlar(folder, "import", "-", stdin=json.dumps(key))
    assert code == 0 and "left out" not in errors
    ashlar(tmp_path / "new", "import", "-", stdin=json.dumps(key))
    exported = ashlar(folder, "export", "--prefix", "k")[1]
    assert exported == ashlar(tmp_path / "new", "export")[1] != ""


def test_a_server_of_an_older_release_is_refused_by_name(start_server, server, client, tmp_path):
    def script(words, real):
        reply = real(*words)
        if words[0] != b"INFO":
            return reply
        return re.sub(rb"ashlar_version:\S+", b"ashlar_version:0.5.0", reply)

    other = url_of(start_server())
    with contextlib.closing(ScriptedSource(server.port, script)) as old:
        for words in ([tmp_path / "db", "import", url_of(old)],
                      [other, "import", url_of(old), "--follow"],
                      [url_of(old), "import", other, "--follow"]):
            code, _, errors = ashlar(*words)
            assert code != 0 and f"127.0.0.1:{old.port} runs release 0.5.0" in errors
    assert not (tmp_path / "db").exists() and client("DBSIZE") == 0
