"""The `ashlar` program, which ASHLAR_PROGRAM names, on folders that the server wrote."""
import base64
import json
import random
import subprocess
import time

import pytest

from client import Error
from differential import CONTENTS, NORMALIZERS
from remote_programs import ashlar_program

LATER_MS = 4_000_000_000_000
ODD = [b"", b"\xff\xfe\x00", b'"\\\n', "é".encode(), b"n" * 1500, b"{}"]
SCORES = ["0.1", "-inf", "inf", "1e-310", "1e300", "-7"]


def ashlar(*arguments, code=0, stdin=b""):
    done = subprocess.run([ashlar_program(), *map(str, arguments)], input=stdin,
                          capture_output=True, timeout=120, check=False)
    assert done.returncode == code, done
    return done


def lines(*objects):
    return "".join(json.dumps(each) + "\n" for each in objects).encode()


def send(client, *commands):
    for start in range(0, len(commands), 200):
        for reply in client.pipeline(commands[start:start + 200]):
            assert not isinstance(reply, Error), reply


def add_collections(client, suffix, texts):
    send(client,
         ["HSET", b"hash" + suffix, *[part for text in texts for part in (text, text[::-1])]],
         ["SADD", b"set" + suffix, *texts], ["RPUSH", b"list" + suffix, *texts],
         ["ZADD", b"zset" + suffix,
          *[part for n, text in enumerate(texts) for part in (SCORES[n % 6], text)]],
         *[["XADD", b"stream" + suffix, f"{n + 1}-1", text, n] for n, text in enumerate(texts)])


def fill(client):
    """Every kind of key that the server stores, and garbage that is not swept yet."""
    many = [b"element:%d:" % n + b"x" * 100 for n in range(700)]
    add_collections(client, b":small", [b"a", b"b"])
    add_collections(client, b":large", many + ODD)
    send(client, ["SET", "plain", '{"a":1}'], ["SET", "", "empty key"],
         ["HSET", b"\xff\xffkey", "f", b"v" * 1_200_000], ["PEXPIREAT", "set:large", LATER_MS],
         ["LINSERT", "list:large", "BEFORE", many[5], "inserted"],
         ["LREM", "list:large", 1, many[9]], ["XDEL", "stream:large", "706-1", "3-1"],
         ["XADD", "emptied", "MAXLEN", 0, "9-9", "f", "v"],
         ["RENAME", "hash:large", "renamed"], ["SELECT", 15], ["SADD", "", *many],
         ["SET", "plain", b"\xff", "PXAT", LATER_MS], ["SELECT", 1])
    add_collections(client, b":odd", ODD)
    send(client, ["SELECT", 0], ["SADD", "garbage", *many], ["DEL", "garbage"])


def contents(client):
    found = {}
    for database in range(16):
        client("SELECT", database)
        for key in client("KEYS", "*"):
            kind = client("TYPE", key)
            name, *arguments = CONTENTS[kind]
            content = client(name, key, *arguments)
            assert not isinstance(content, Error), content
            history = client("XINFO", "STREAM", key) if kind == "stream" else None
            found[database, key] = (kind, NORMALIZERS.get(name, lambda same: same)(content),
                                    client("PEXPIRETIME", key), history)
    client("SELECT", 0)
    return found


@pytest.fixture
def served(start_server):
    """served(FOLDER) is what a new server finds there."""
    def read(folder):
        server = start_server("--dir", folder)
        found = contents(server.connect())
        assert server.stop() == 0
        return found
    return read


@pytest.fixture
def filled(server, client):
    """The folder of a stopped server, and its contents."""
    fill(client)
    found = contents(client)
    assert server.stop() == 0
    return server.dir, found


def test_export_and_import_keep_everything(filled, served, tmp_path):
    folder, expected = filled
    exported = ashlar(folder, "export").stdout
    parsed = [json.loads(line) for line in exported.splitlines()]
    assert parsed[0] == {"key": "plain", "value": {"a": 1}}
    assert sum(line.get("key") == "list:large" for line in parsed) > 1
    counts = {"imported": len(expected), "expired": 0, "bad": 0}
    for options in (["--check"], ["--batch", 3], []):
        done = ashlar(tmp_path / "copy", "import", "-", "--json", *options, stdin=exported)
        assert json.loads(done.stdout) == counts
    ashlar(tmp_path / "copy", "verify")
    assert ashlar(tmp_path / "copy", "export").stdout == exported
    assert served(tmp_path / "copy") == expected
    selected = ashlar(folder, "export", "--prefix", "pl").stdout.splitlines()
    assert [json.loads(line).get("db") for line in selected] == [None, 15]


def test_copies_keep_everything(filled, served, tmp_path):
    folder, expected = filled
    ashlar(folder, "backup", tmp_path / "backups")
    ashlar("restore", tmp_path / "backups", tmp_path / "restored")
    assert b"rebuilt" not in ashlar(folder, "repair", tmp_path / "repaired").stdout
    ashlar(folder, "compact")
    ashlar(folder, "checkpoint", tmp_path / "checkpoint")
    for name in ["restored", "repaired", "checkpoint"]:
        assert b"all good" in ashlar(tmp_path / name, "verify").stdout
        assert served(tmp_path / name) == expected


def part(offset, elements, **more):
    return {"key": "k", "type": "list", "offset": offset, "elements": elements, **more}


def test_a_collection_may_exceed_the_commit_limit(tmp_path, start_server):
    elements = [[f"{n}:" + "x" * 900, n] for n in range(3000)]
    ashlar("--memory", "16M", tmp_path / "db", "import", "-",
           stdin=lines({"key": "z", "type": "zset", "elements": elements}))
    ashlar(tmp_path / "db", "verify")
    assert max(map(len, ashlar(tmp_path / "db", "export").stdout.splitlines())) < 70_000
    client = start_server("--dir", tmp_path / "db").connect()
    assert client("ZRANK", "z", elements[2000][0]) == 2000


@pytest.mark.parametrize("bad, message", [
    ([part(0, ["x" * 900], more=True)], b"line 2, no line continues the list"),
    ([part(0, ["a"], more=True), part(2, ["c"])], b"line 2, no line continues the list"),
    ([part(0, ["a"], more=True), part(1, [1])], b"line 3, column"),
    ([part(1, ["b"])], b"line 2, the 1 elements before"),
    ([part(0, [])], b"line 2, column"),
    ([part(0, [["2-0", "f", "v"], ["1-0", "f", "v"]], type="stream")], b"1-0 is not above 2-0"),
    ([part(0, [["2-0", "f", "v"]], type="stream", last_id="1-0", max_deleted_id="0-0",
           entries_added=1)], b"is below the id 2-0"),
    ([{"key": "", "value": 1}], b"the key is empty"),
    ([{"db": 16, "key": "k", "value": 1}], b"a database from 0 to 15"),
])
def test_a_bad_collection_leaves_its_key_as_it_was(tmp_path, bad, message):
    folder = tmp_path / "db"
    old = {"key": "k", "type": "set", "elements": ["old"]}
    after = {"key": "after", "value": 1}
    for options in (["--check"], []):
        done = ashlar(folder, "import", "-", *options, stdin=lines(old, *bad), code=2)
        assert message in done.stderr
    assert ashlar(folder, "export").stdout == lines(old)
    ashlar(folder, "import", "-", "--skip-bad", stdin=lines(*bad, after), code=1)
    assert ashlar(folder, "export").stdout == lines(after, old)
    ashlar(folder, "verify")


def test_a_killed_import_leaves_the_key_as_it_was(tmp_path):
    folder = tmp_path / "db"
    old = {"key": "k", "type": "set", "elements": ["old"]}
    ashlar(folder, "import", "-", stdin=lines(old))
    command = [ashlar_program(), "--memory", "16M", folder, "import", "-"]
    with subprocess.Popen(command, stdin=subprocess.PIPE) as process:
        # Far more than the pipe and one commit hold, so some of it is committed.
        process.stdin.write(lines(*[part(n, ["x" * 10_000], more=True) for n in range(500)]))
        process.stdin.flush()
        process.kill()
    assert ashlar(folder, "export").stdout == lines(old)
    ashlar(folder, "verify")


def test_import_applies_lines_in_order(tmp_path):
    folder = tmp_path / "db"
    ashlar(folder, "index", "create by_a on k fields a")
    a_set = {"type": "set", "elements": ["m"]}
    done = ashlar(folder, "import", "-", "--json", stdin=lines(
        {"key": "k1", "value": {"a": 1}}, {"key": "k1", **a_set}, {"key": "k2", **a_set},
        {"db": 0, "key": "k2", "value": 2}, {"key": "k3", **a_set, "expires_at_ms": 1}))
    assert json.loads(done.stdout) == {"imported": 4, "expired": 1, "bad": 0}
    assert ashlar(folder, "export").stdout == lines(
        {"key": "k2", "value": 2}, {"key": "k1", **a_set})
    ashlar(folder, "verify")


def test_export_and_import_belong_to_an_open_transaction(tmp_path):
    folder, file = tmp_path / "db", tmp_path / "lines"
    collection = {"key": "k", "type": "list", "elements": ["x" * 900]}
    file.write_bytes(lines(collection))
    script = f"begin\nimport '{file}'\nexport\nrollback\nexport\n"
    assert ashlar(folder, stdin=script.encode()).stdout == lines(collection)
    script = f"import '{file}'\nbegin\nset k 1\nexport\nrollback\nexport\n"
    assert ashlar(folder, stdin=script.encode()).stdout == lines(
        {"key": "k", "value": 1}, collection)


def test_repair_rebuilds_collections_that_lost_records(server, client, served, tmp_path):
    generator = random.Random(1)
    add_collections(client, b"", [generator.randbytes(50).hex().encode() for _ in range(1000)])
    before = contents(client)
    assert server.stop() == 0
    ashlar("--compression", "none", server.dir, "compact")
    table, = server.dir.glob("*.table")
    data = bytearray(table.read_bytes())
    for page in range(5, len(data) // 4096 * 9 // 10, 7):
        data[page * 4096 + 100] ^= 1
    table.write_bytes(data)
    ashlar(server.dir, "verify", code=9)

    report = ashlar(server.dir, "repair", tmp_path / "repaired", code=1).stdout.decode()
    assert b"all good" in ashlar(tmp_path / "repaired", "verify").stdout
    after = served(tmp_path / "repaired")
    assert after.keys() == before.keys()
    for (_, key), (kind, content, _, _) in after.items():
        old = before[0, key][1]
        if kind == "zset":
            content, old = (list(zip(each[::2], each[1::2])) for each in (content, old))
        kept = set(map(repr, content))
        assert len(content) > 500 and content == [each for each in old if repr(each) in kept]
        assert f"key '{kind}': the {kind} was rebuilt with {len(content)} elements" in report


def key_in(row):
    return row["key"].encode() if "key" in row else base64.b64decode(row["key_base64"])


def test_listings_have_collections_or_fail(filled, tmp_path):
    folder, expected = filled
    names = sorted(key for database, key in expected if database == 0)
    for options, wanted in ([], names), (["--reverse", "--limit", 3], names[:-4:-1]), (
            ["--limit", 2], names[:2]):
        listed = ashlar(folder, "keys", "--json", *options).stdout.splitlines()
        assert [key_in(json.loads(line)) for line in listed] == wanted
    assert int(ashlar(folder, "count").stdout) == len(names)
    for command in (["keys"], ["count"], ["stats"], ["prefix", "p"]):
        assert b"serverkeys" in ashlar(folder, *command).stderr
    for command in (["range", "a"], ["prefix", "set:"], ["prefixes"], ["export", "--format=csv"]):
        assert b"serverkeys" in ashlar(folder, *command, code=15).stderr
    assert ashlar(folder, "keys", "nothing", code=1).stderr == b""
    assert len(ashlar(folder, "serverkeys").stdout.splitlines()) == len(expected) - 1
    assert ashlar(folder, "serverkeys", "set:", "--limit", 2).stdout == (
        b"0\tset\t706\tset:large\n0\tset\t2\tset:small\n")
    assert json.loads(ashlar(folder, "serverkeys", "plain", "--json").stdout) == {
        "db": 15, "type": "string", "size": 1, "key": "plain"}
    ashlar(tmp_path / "plain", "set", "k", "v")
    assert ashlar(tmp_path / "plain", "keys").stderr == b""
    ashlar(tmp_path / "plain", "serverkeys", code=1)


def test_inspect_decodes_the_records_of_collections(server, client):
    send(client, ["HSET", "small", "f", "v"], ["HSET", "large", "field", "v" * 600],
         ["RPUSH", "list", "v" * 600], ["SELECT", 3], ["SET", "other", 1])
    assert server.stop() == 0
    from_log = b"".join(ashlar("inspect", file).stdout for file in server.dir.glob("*.log"))
    ashlar(server.dir, "compact")
    from_table = ashlar("inspect", *server.dir.glob("*.table"), "--entries").stdout
    for text in [b"hash of size 1, inline", b"list of size 1, collection ",
                 b'member "field" of collection ', b"item ", b': key "large" of database 0',
                 b'key "other" of database 3']:
        assert text in from_log and text in from_table
    assert b"hash of size 1, inline" in ashlar(server.dir, "where", "small").stdout


def test_the_program_and_the_server_share_keys(server, client):
    for key in ["replaced", "deleted", "kept", "expiring"]:
        client("SADD", key, *range(500))
    client("SET", b"\xff\xffserved", b"a\x00b")
    assert server.stop() == 0
    assert ashlar(server.dir, "get", r"\xff\xffserved", "--raw").stdout == b"a\x00b"
    assert b"ashlar-server" in ashlar(server.dir, "get", "kept", code=15).stderr
    ashlar(server.dir, "exists", "kept")
    ashlar(server.dir, "set", "replaced", "text")
    assert ashlar(server.dir, "del", "deleted").stdout == b"1 deleted\n"
    ashlar(server.dir, "expire", "kept", f"@{LATER_MS // 1000}")
    ashlar(server.dir, "expire", "expiring", "1ms")
    time.sleep(0.01)
    ashlar(server.dir, "verify")

    client = server.start().connect()
    assert client("GET", "replaced") == b"text"
    assert (client("SCARD", "kept"), client("PEXPIRETIME", "kept")) == (500, LATER_MS)
    client("DEL", "replaced")
    for key in ["replaced", "deleted", "expiring"]:
        assert client("SADD", key, *range(400, 700)) == 300
        assert len(client("SMEMBERS", key)) == 300
