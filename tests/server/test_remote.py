"""The ashlar program gives the same output and exit codes on a server's URL as on a folder."""
import json
import os
import re
import shlex

import pytest

from certificates import Authority
from remote_programs import ashlar, finish, start_ashlar, url_of

PEOPLE = "".join(json.dumps({
    "key": f"user:{n:04}",
    "value": {"name": f"n{n * 37 % 1200}", "age": n % 60, "city": ["Rome", "Oslo", "Örebro"][n % 3],
              "tags": ["a", "b"][:n % 3]}}) + "\n" for n in range(1200))

# Each part runs as one script, which ends at the first exit code above 1.
SCRIPTS = {
    "keys": r"""
        set a 1
        set "b c" '{"x": [1, 2.50], "y": {"z": null}}'
        set \x00\xff \x01\xfe
        set \xff\xff\x02 high
        set broken '{"x": '
        get a
        get \x00\xff --json
        get missing
        get a*
        exists a
        exists missing --json
        increment a 41
        set padded 007
        increment padded
        incr fresh -3 --json
        cas a 42 43
        cas a 42 44
        cas lock mine --absent
        cas lock yours --absent --json
        cas lock mine --delete
        getpath "b c" x[1]
        getpath "b c" nothing
        getpath missing x
        expire "b c" 2100-01-01
        setpath "b c" y.w '"text"'
        delpath "b c" x[0]
        setpath missing x 1
        ttl a
        ttl missing
        set brief 1 --ttl 1h
        persist brief
        persist brief --json
        persist missing
        expire fresh @1
        expire missing 1h
        delete padded
        db.set("call", {"n": 1})
        print(db.get("call"), db.exists("a"), db.count(), db.keys("b"))
        export
        del a brief missing a
        keys
        """,
    "ranges": """
        count
        count user:11 --json
        count user: limit 5
        keys user:
        keys user: --reverse --limit 1100
        keys user: --limit 0
        keys user:*
        prefix user:119 --json
        range user:0998 user:1002
        range user:0998 user:1002 --inclusive --reverse
        range user:1198
        range z a
        delrange user:1190 user:1195 --inclusive
        keys user:119
        export --prefix user:000 --format csv
        """,
    "queries": """
        find user: where age > 1 order by name desc select name
        find user: where age = 7 and tags contains "a" without tags --format table
        find user: order by city, name collation sv limit 3 skip 399 --keys
        find user: where age = 59 limit 2 --token
        find user:000 --keys --token
        find user: limit 0
        find user: where age = "7"
        count user: where age < 10 skip 5 limit 500
        count user: where true limit 0
        distinct user: tags
        distinct user: name
        distinct user: age skip 3 limit 4
        group user: by city compute count, avg age as mean, max name where age > 30 --format csv
        group user: by city limit 10
        update user: where age = 3 set minor = true, increment age by 2 order by name limit 4
        update user: where age = 99 set x = 1
        update user: where name = "new" set age = 1 upsert key user:new --json
        update user: where name = "new" set age = 2 upsert
        delete user: where age = 4 limit 0
        delete user: where age = 4 --json
        find user: where minor = true or name = "new"
        """,
    "indexes": """
        index create by_age on user: fields age desc, name sparse where city = "Rome"
        index list --json
        find user: where city = "Rome" and age = 6 order by name plan index by_age --keys
        index drop by_age
        index drop by_age
        index list
        """,
    "transactions": """
        begin
        savepoint empty
        set t{1}a 1
        savepoint one
        increment t{1}a
        cas t{1}b 2 --absent
        get t{1}a
        rollback one
        rollback nowhere
        exists t{1}b
        commit --json
        begin --snapshot
        del t{1}a
        rollback
        get t{1}a
        begin --read-only
        get t{1}a
        set t{1}a 5
        """,
}
SINGLE_SERVER_SCRIPT = """
    index create by_name on user: fields name unique
    begin
    update user: where age = 9 set seen = true
    count user: where seen = true
    delrange user:0000 user:0500
    import more.jsonl --json
    export --prefix user:05
    rollback
    count user:
    import more.jsonl --json --skip-bad
    import people.csv --key id --keep-last --prefix user: --json
    set user:twin '{"name": "n37"}'
    """
# Each is a command line with an exit code above 1.
FAILURES = [
    "get ''", f"set {'k' * 65537} v", "increment user:0001", "increment t{1}a 9223372036854775807",
    "getpath broken x", "setpath user:0001 age.x 1", "delrange b a", "commit", "savepoint s",
    "find user: 'where age >' --json", "find user: plan index none", "find user: after nonsense",
    "update user: where age = 1 increment name", "index create i on user: fields '$..x'",
    "--read-only set a 1", "watch --after nonsense",
]
SERVER_KEYS = [
    {"key": "h", "type": "hash", "elements": [["f", "v"], ["e", ""]],
     "expires_at_ms": 4102444800000},
    {"key": "h2", "type": "hash", "elements": [[f"f{n}", "v"] for n in range(100)]},
    {"key": "l", "type": "list", "elements": [f"{n:0500}" for n in range(700)]},
    {"key": "s", "type": "set", "elements": ["x", {"base64": "/w=="}]},
    {"key": "x", "type": "stream", "elements": [[f"{n}-1", "f", "v"] for n in range(40)],
     "last_id": "70-0", "max_deleted_id": "60-0", "entries_added": 45},
    {"key": "x0", "type": "stream", "elements": [], "last_id": "5-0", "max_deleted_id": "5-0",
     "entries_added": 1},
    {"key": "z", "type": "zset",
     "elements": [["low", "-inf"], *([f"m{n}", n // 50 / 10] for n in range(600))]},
    {"key": "plain", "value": 1}, {"db": 0, "key": "", "value": 2},
]
OTHER_DATABASES = [{"db": 3, "key": "k", "value_text": "three", "expires_at_ms": 4102444800000},
                   {"db": 3, "key": "j", "type": "list", "elements": ["a"]}]


def json_lines(entries):
    return "".join(json.dumps(entry) + "\n" for entry in entries)


class Twins:
    """A folder and a server that are given the same commands."""

    def __init__(self, folder, *target):
        self.folder = folder
        self.targets = [("--durability", "process", folder / "twin"), target]

    def run(self, *words, stdin=""):
        started = [start_ashlar(*target, *words, cwd=self.folder) for target in self.targets]
        local, remote = (self._neutral(finish(process, stdin), target[-1])
                         for process, target in zip(started, self.targets))
        assert remote == local, (words, stdin[:80])
        return local

    @staticmethod
    def _neutral(result, name):
        """Without the database's name and estimates, and with lines for a readable difference."""
        code, output, errors = result
        output = re.sub(r'(about |"entries": |"documents_\w+": )[\d,]*\d', r"\1N", output)
        return code, output.splitlines(), errors.replace(str(name), "DB").splitlines()

    def compare_commands(self):
        codes = {}
        for name, script in SCRIPTS.items():
            codes[name] = self.run(stdin=script)[0]
            if name == "keys":
                assert self.run("import", "-", "--json", stdin=PEOPLE)[0] == 0
        assert codes == {"keys": 0, "ranges": 2, "queries": 0, "indexes": 1, "transactions": 2}

    def compare_failures(self):
        for line in FAILURES:
            assert self.run(*shlex.split(line))[0] > 1, line

    def compare_server_keys(self, entries):
        assert self.run("import", "-", "--json", stdin=json_lines(entries * 2))[0] == 0
        script = "export\nserverkeys\nserverkeys h --json --limit 1\nkeys\ncount h\nget h\n"
        code, output, _ = self.run(stdin=script)
        assert code == 15 and "h" in output
        assert sum('"type": "list"' in line for line in output) > 5


def test_a_server_behaves_as_a_folder(tmp_path, server):
    twins = Twins(tmp_path, url_of(server))
    twins.compare_commands()
    twins.compare_failures()
    (tmp_path / "more.jsonl").write_text(json_lines(
        {"key": f"user:05x{n}", "value": {"name": name}, "expires_at_ms": 4102444800000}
        for n, name in enumerate(["one", "n37", "two"])))
    (tmp_path / "people.csv").write_text("id,name\n0002,a\nnew2,b\nnew2,c\n")
    assert twins.run(stdin=SINGLE_SERVER_SCRIPT)[0] == 14


def test_collections_and_other_databases_are_imported_and_exported(tmp_path, server, client):
    Twins(tmp_path, url_of(server)).compare_server_keys(SERVER_KEYS + OTHER_DATABASES)
    assert client("DBSIZE") == len(SERVER_KEYS) and client("TTL", "l") == -1
    assert ashlar(url_of(server) + "/3", "get", "k") == (0, "three\n", "")


@pytest.mark.parametrize("rule, code", [("+ash.begin", 0), ("-ash.begin", 2)])
def test_an_export_is_one_snapshot_or_fails(server, client, rule, code):
    assert client("ACL", "SETUSER", "default", rule) == client("MSET", "a", 100, "z", 0) == "OK"
    assert ashlar(url_of(server), "export")[0] == 0
    assert client("MSET", *(part for n in range(3000) for part in (f"m{n}", "x" * 4000))) == "OK"
    export = start_ashlar(url_of(server), "export")
    assert export.stdout.readline() == '{"key": "a", "value": 100}\n'
    assert client("MSET", "a", 0, "z", 100) == "OK"
    last = export.stdout.readlines()[-1]
    assert export.wait() == code and (code or last == '{"key": "z", "value": 0}\n')


def test_an_export_reaches_all_databases_or_fails(server, client):
    client.pipeline([["SELECT", 3], ["SET", "k", 1], ["ACL", "SETUSER", "default", "-info"]])
    assert '"db": 3' in ashlar(url_of(server), "export")[1]
    assert client("ACL", "SETUSER", "default", "-select") == "OK"
    code, _, errors = ashlar(url_of(server), "export")
    assert code == 2 and "+select" in errors
    assert ashlar(url_of(server) + "/0", "export")[:2] == (0, "")


@pytest.mark.parametrize("late_padding", [0, 600])
def test_members_with_equal_scores_are_exported_in_few_pages(start_server, late_padding):
    server = start_server("--client-memory", "4M")  # too little for a long page of padded members
    client = server.connect()
    members = [f"{number:05}" + "x" * late_padding * (number >= 9000) for number in range(14_000)]
    for at in range(0, len(members), 200):
        client("ZADD", "z", *(word for member in members[at:at + 200] for word in (0, member)))
    code, output, errors = ashlar(url_of(server), "export")
    assert code == 0 and re.findall(r'"(\d{5}x*)"', output) == members, errors
    calls = re.search(r"calls=(\d+)", client.info("commandstats")["cmdstat_zrange"])
    assert late_padding or int(calls[1]) < 10


def test_a_unix_socket_behaves_as_a_folder(tmp_path, start_server):
    start_server("--unix-socket", "socket", cwd=tmp_path)
    Twins(tmp_path, f"unix://{tmp_path}/socket").compare_commands()


def test_tls_with_a_password_behaves_as_a_folder(tmp_path, start_server):
    authority = Authority(tmp_path / "ca")
    password = tmp_path / "password"
    password.write_text("open sesame\n")
    server = start_server(*authority.issue("server").flags(), "--password-file", password,
                          "--tls-client-certs", "required")
    Twins(tmp_path, *authority.issue("user").flags(), "--password-file", password,
          f"rediss://localhost:{server.port}").compare_commands()


def test_a_cluster_behaves_as_a_folder(tmp_path, make_cluster):
    cluster = make_cluster(shards=3).start()
    url = url_of(cluster.nodes[0])

    def compare():
        folder = tmp_path / str(len(list(tmp_path.iterdir())))
        folder.mkdir()
        cluster.client()("FLUSHALL")
        cluster.client()("ASH.INDEX", "DROP", "by_age")
        twins = Twins(folder, url)
        twins.compare_commands()
        twins.compare_server_keys(SERVER_KEYS)

    cluster.tolerate_elections(compare)
    for script, advice in [("begin\nset a 1\nset b 1\n", "{hash tag}"),
                           ("begin\nkeys\n", "keys of one slot"), ("watch\n", "no feed")]:
        code, _, errors = ashlar(url, stdin=script)
        assert code == 2 and advice in errors
    code, _, errors = ashlar(cluster.nodes[1].dir, "set", "k", "v")
    assert code == 5 and f"'ashlar {url_of(cluster.nodes[1])} COMMAND'" in errors

    # A script goes on when the node that it was given dies.
    shell = start_ashlar(url)
    shell.stdin.write("get plain\n")
    shell.stdin.flush()
    assert shell.stdout.readline() == "1\n"
    cluster.nodes[0].kill()
    script = "count user:000\n" + "".join(f"increment n{n}\n" for n in range(20))
    assert finish(shell, script) == (0, "9\n" + "1\n" * 20, "")


def test_names_in_a_message_do_not_change_the_exit_code(tmp_path, server):
    twins = Twins(tmp_path, url_of(server))
    names = ["client-memory", "x JSON values", "x [too-large]", "would cover several shards"]
    twins.run("set", "d:1", json.dumps(dict.fromkeys(names, "text")))
    for name in names:
        assert twins.run("update", "d:", f"where true increment $['{name}']")[0] == 2
    assert twins.run("index", "drop", names[0])[0] == 1


def test_corruption_has_the_exit_code_of_a_folder(tmp_path, start_server):
    folder = tmp_path / "damaged"
    entries = ({"key": f"k{n}", "value": os.urandom(100).hex()} for n in range(2000))
    assert ashlar(folder, "import", "-", stdin=json_lines(entries))[0] == 0
    assert ashlar(folder, "compact")[0] == 0
    table = max(folder.glob("*.table"), key=lambda path: path.stat().st_size)
    with table.open("r+b") as file:
        file.seek(table.stat().st_size // 3)
        file.write(bytes(range(256)))
    for place in folder, url_of(start_server("--dir", folder)):
        assert ashlar(place, "range", "k")[0] == ashlar(place, "find", "k")[0] == 9


def test_a_token_resumes_a_query(server):
    ashlar(url_of(server), "import", "-", stdin=PEOPLE)
    token = ashlar(url_of(server), "find", "user: limit 3", "--token")[2].split()[-1]
    output = ashlar(url_of(server), "find", f"user: after {token} skip 2 limit 2", "--keys")[1]
    assert re.findall(r"user:\d+", output) == ["user:0005", "user:0006"]


def test_values_near_and_above_the_servers_limit(tmp_path, start_server):
    url = url_of(start_server("--client-memory", "16M"))
    for name, millions in ("near", 6), ("above", 40):
        (tmp_path / name).write_text("x" * millions * 10 ** 6)
    script = "set a 1\nset b @near\nset c 3\nrange a\nset d @above"
    code, output, errors = ashlar(url, stdin=script, cwd=tmp_path)
    assert [len(line) for line in output.splitlines()] == [3, 6_000_002, 3]
    assert code == 3 and "the limit is" in errors


def test_statistics_plans_and_maintenance(tmp_path, server):
    results = []
    for target in tmp_path / "twin", url_of(server):
        script = "set k {}\ncompact\nverify --json\nexplain --json\nstats --json\nstats\nexplain"
        code, output, errors = ashlar(target, stdin=script)
        assert (code, errors) == (0, "")
        verified, plan, statistics = map(json.loads, output.splitlines()[:3])
        results.append((verified["problems"], list(plan), plan["rows"], list(statistics),
                        [tier["entries"] for tier in statistics["tiers"]],
                        [line.split()[:1] for line in output.splitlines()[3:8]]))
    assert results[0] == results[1]


def test_watch_follows_a_server(server, client):
    watcher = start_ashlar(url_of(server), "watch", "a")
    start = watcher.stderr.readline().split()[-1]
    client.pipeline([("SET", "b", 0), ("SET", "a1", 1, "PXAT", 4102444800000)])
    client("DEL", "a1")
    lines = [watcher.stdout.readline() for _ in range(2)]
    assert [line.split()[1:] for line in lines] == [["set", "a1", "1", "4102444800000"],
                                                    ["del", "a1"]]
    watcher.terminate()
    assert finish(watcher) == (0, "", f"resume with --after {lines[1].split()[0]}\n")
    for target in url_of(server), server.dir:
        assert ashlar(target, "watch", "a", "--after", start, "--no-follow")[1] == "".join(lines)


@pytest.mark.parametrize("option, code", [("", 4), ("--snapshot", 0)])
def test_a_commit_meets_the_writes_of_others(server, client, option, code):
    shell = start_ashlar(url_of(server))
    shell.stdin.write(f"begin {option}\nexists read\n")
    shell.stdin.flush()
    assert shell.stdout.readline() == "false\n"
    client("SET", "read", 1)
    assert finish(shell, "set written 1\ncommit\n")[0] == code
    assert client("EXISTS", "written") == (code == 0)


def test_concurrent_changes_of_one_document_are_all_kept(server, client):
    client("SET", "doc", "{}")
    shells = [start_ashlar(url_of(server)) for _ in range(3)]
    for number, shell in enumerate(shells):
        shell.stdin.write("".join(f"setpath doc f{number}_{n} 1\n" for n in range(20)))
        shell.stdin.flush()
    assert [finish(shell)[0] for shell in shells] == [0, 0, 0]
    assert len(json.loads(client("GET", "doc"))) == 60
