"""Writes a release's archive in tests/format/releases, with that release's own programs.

    /usr/bin/python3 stored_releases.py BUILD-FOLDER

The build folder has tools/ashlar and, from 0.2.0 on, tools/ashlar-server. From 0.3.0 on it also
has bindings/python, and redis-server must be installed. Each example is a folder in the archive.
Its file `notes` is a Python literal with what a user would have kept elsewhere, such as tokens.
"""
import ast
import base64
import contextlib
import json
import os
import pathlib
import pprint
import re
import shutil
import subprocess
import sys
import tempfile
import time

from followers import Follower, ashlar
from moves import Move
from replicas import send
from servers import Ashlar, Redis, wait_until
from stored_content import (COLLECTIONS, EARLIER, INDEXED_FIELDS, INDEXES, LATER, OTHER_DATABASE,
                            STRINGS, VERSION_5, server_data, write)
from upgrades import STORED_PORTS, cluster_on_stored_ports

ARCHIVES = pathlib.Path(__file__).resolve().parents[1] / "format" / "releases"
RELEASES = [(0, 1, 0), (0, 2, 0), (0, 3, 0), (0, 4, 0), (0, 5, 0), (0, 6, 0), (0, 7, 0)]

CLI_QUERIES = ["", "order by age desc", "order by city", "where age in (1, 2) order by age"]
SERVER_QUERIES = [["ASH.PREFIX", "person:"], ["ASH.RANGE", "number:", "person;", "REV"],
                  ["ASH.FIND", "person:", "age >= 1"],
                  ["ASH.FIND", "person:", "", "SORTBY", "age", "DESC"],
                  ["ASH.FIND", "person:", "", "SORTBY", "city"],
                  ["ASH.GROUP", "person:", "", "BY", "mail"], ["ASH.DISTINCT", "number:", "", "n"]]
PAGE_ROWS = 7
USER = ["ACL", "SETUSER", "reader", "on", ">secret", "~person:*", "&news", "+@read", "-keys"]
SETTING = ["CONFIG", "SET", "slowlog-max-len", 77]
ACCOUNTS = 300
JOB = "update account: where true increment credit by 5 --in-batches --job bonus".split()
# The oldest 50 commit files are merged once there are 60.
FOLLOWED_COMMITS = 64

# The holder's guest is another process, whose commits set receipts.
SHARING = f"""
import ashlar, os, subprocess, sys
with ashlar.connect(sys.argv[1]) as db:
    db.update({{f"account:{{n:03}}": {{"credit": n}} for n in range({ACCOUNTS})}})
    guest = "import ashlar, sys; ashlar.connect(sys.argv[1]).increment('visits', 7)"
    subprocess.run([sys.executable, "-c", guest, sys.argv[1]], check=True)
    os._exit(0)
"""


def name_of(release):
    return ".".join(map(str, release))


def archive_of(release):
    return ARCHIVES / f"{name_of(release)}.tar.xz"


def unpack(release, example, folder):
    """Puts the example's files into the folder, and returns its notes."""
    subprocess.run(["tar", "-xf", archive_of(release), "-C", folder, "--strip-components=1",
                    example], check=True)
    return ast.literal_eval((folder / "notes").read_text())


def find_people(database, clauses, *options):
    """The keys that the CLI finds, and all its output."""
    done = ashlar(database, "find", "person:", *clauses.split(), *options, "--keys")
    return re.findall(r"person:\d+", done.stdout), done.stdout + done.stderr


@contextlib.contextmanager
def running(process, **popen_options):
    """Kills the server at the end, as a crash would."""
    try:
        yield process.start(**popen_options)
    finally:
        process.kill()


@contextlib.contextmanager
def source_on_stored_port(folder):
    """The marker of an import names its source's address."""
    with cluster_on_stored_ports(folder):
        source = Ashlar(folder / "source")
        source.port = STORED_PORTS[0]
        with running(source):
            yield source


def now():
    """The present moment as the CLI takes it, apart from the commits before and after it."""
    time.sleep(0.01)
    moment = f"@{time.time_ns() // 10**6}ms"
    time.sleep(0.01)
    return moment


def store_embedded(release, folder):
    """A database of the CLI, its backup and log archive, exports, and tokens of queries."""
    database = folder / "db"
    archiving = [database, "--log-archive", folder / "backups/log"]

    def import_strings(part):
        with tempfile.NamedTemporaryFile("w", suffix=".jsonl") as file:
            for _, key, value, *expiry in (words for words in part.writes if words[0] == "SET"):
                print(json.dumps({"key_base64": base64.b64encode(key).decode(),
                                  "value_base64": base64.b64encode(value).decode(),
                                  **({"expires_at_ms": expiry[1]} if expiry else {})}),
                      file=file, flush=True)
            ashlar(*archiving, "import", file.name)

    (folder / "backups").mkdir()
    import_strings(STRINGS)
    for name, (prefix, field) in INDEXED_FIELDS.items():
        ashlar(*archiving, "index", "create", name, "on", prefix, "fields", field)
    ashlar(*archiving, "compact")
    import_strings(EARLIER)
    ashlar(*archiving, "backup", folder / "backups")
    ashlar(*archiving, "del", "deleted")
    import_strings(LATER)
    moment = now()
    ashlar(*archiving, "set", "too late", 1)
    ashlar(*archiving, "del", "too late")
    ashlar(*archiving, "flush")
    ashlar(*archiving, "export", folder / "export.jsonl")
    if release >= (0, 2, 0):
        ashlar(*archiving, "export", folder / "people.csv", "--prefix", "person:")
    pages = []
    for clauses in CLI_QUERIES:
        output = find_people(database, clauses, "limit", PAGE_ROWS, "--token")[1]
        token = re.search(r"after (\w+)", output)[1]
        pages.append((clauses, token, find_people(database, clauses, "after", token)[0]))
    return {"moment": moment, "pages": pages}


def take_pages(client):
    """For each query, the token after its first page and the reply with which it continues."""
    tokens = [client(*query, "LIMIT", PAGE_ROWS)[0] for query in SERVER_QUERIES]
    continued = [[*query, "AFTER", token] for query, token in zip(SERVER_QUERIES, tokens)]
    pages = [(query, client(*query)) for query in continued]
    assert all(token is None and rows for _, (token, rows) in pages), pages
    return pages


def store_server(release, folder):
    """A killed server with its users, saved settings, backup, export, tokens and DUMP payloads."""
    data = server_data(release)
    notes = {}
    (folder / "users.acl").write_text("user default on nopass ~* &* +@all\n")
    with running(Ashlar(folder, "--users-file", folder / "users.acl")) as server:
        client = server.connect()
        write(client, data, OTHER_DATABASE, INDEXES)
        send(client, ["ASH.COMPACT"], USER, ["ACL", "SAVE"])
        write(client, EARLIER)
        notes["feed"] = client("ASH.CHANGES")[0]
        send(client, ["SAVE"])
        write(client, LATER)
        notes["pages"] = take_pages(client)
        if release >= (0, 3, 0):
            send(client, SETTING, ["CONFIG", "REWRITE"])
            keys = [b"large", b"deadlines", b"grouped", *COLLECTIONS.keys]
            notes["dumps"] = {key: client("DUMP", key) for key in keys}
            notes["redis_dumps"] = take_redis_dumps(client)
    with tempfile.TemporaryDirectory() as temporary:
        shutil.copytree(server.dir, f"{temporary}/db", ignore=shutil.ignore_patterns(".server"))
        ashlar(f"{temporary}/db", "export", folder / "export.jsonl",
               *(["--with-indexes"] if release >= (0, 4, 0) else []))
    return notes


def take_redis_dumps(client):
    """Only Redis compresses its payloads with LZF. The client's server must accept them."""
    with tempfile.TemporaryDirectory() as temporary, \
            running(Redis(pathlib.Path(temporary))) as redis:
        source = redis.connect()
        write(source, COLLECTIONS)
        dumps = {key: source("DUMP", key) for key in COLLECTIONS.keys}
    send(client, ["SELECT", 1], *(["RESTORE", key, 0, dump] for key, dump in dumps.items()),
         ["FLUSHDB"], ["SELECT", 0])
    return dumps


def shard_changes(cluster, shard, *options):
    """The reply of the shard's leader to ASH.CHANGES."""
    def attempt():
        for node in cluster.nodes:
            with contextlib.closing(node.connect()) as client:
                reply = client.pipeline([["ASH.SHARD", shard], ["ASH.CHANGES", *options]])[1]
            if isinstance(reply, list):
                return reply
            assert reply.startswith(("MOVED", "TRYAGAIN", "CLUSTERDOWN")), reply
    return wait_until(attempt)


def cluster_flags(release):
    return ["--cluster-shared-settings"] if release >= (0, 4, 0) else []


def store_cluster(release, folder):
    """Three killed nodes with a shard that was split, their backup folders, and tokens."""
    has_gateway = release >= (0, 3, 0)
    with cluster_on_stored_ports(folder, gateway=has_gateway) as cluster:
        for node in cluster.nodes:
            node.flags += cluster_flags(release)
        node_client = cluster.start().client()
        client = cluster.nodes[0].gateway() if has_gateway else node_client
        write(client, server_data(release), INDEXES, EARLIER)
        if release >= (0, 4, 0):
            send(client, USER, SETTING)
        unsplit = shard_changes(cluster, 1)[0]
        assert node_client("ASH.CLUSTER", "SPLIT", 1) == 2
        wait_until(lambda: len(cluster.shards()) == 2)
        cluster.settle()
        if has_gateway:
            # This token has a part for each half.
            halves = shard_changes(cluster, 1, "AFTER", unsplit)[0]
            notes = {"shard_feeds": {1: halves, 2: halves}, "feed": client("ASH.CHANGES")[0]}
        else:
            notes = {"shard_feeds": {shard: shard_changes(cluster, shard)[0] for shard in (1, 2)}}
        assert len(node_client("ASH.CLUSTER", "BACKUP")) == 2
        write(client, LATER)
        notes["pages"] = take_pages(client)
    cluster.secret.unlink()
    return notes


def store_shared(release, folder):
    """A shared folder whose holder was killed. From 0.4.0 on, a job has stopped in it."""
    database = folder / "db"
    package = pathlib.Path(os.environ["ASHLAR_PROGRAM"]).parents[1] / "bindings/python"
    subprocess.run([sys.executable, "-c", SHARING, database], check=True,
                   env={**os.environ, "PYTHONPATH": package})
    if release >= (0, 4, 0):
        ashlar(database, "set", "account:last", '{"credit":"no number"}')
        assert ashlar(database, *JOB, code=None).returncode != 0
        assert json.loads(ashlar(database, "get", "account:000").stdout) == {"credit": 5}
    return {}


def store_import(release, folder):
    """The target of an `import --follow` that was killed."""
    with tempfile.TemporaryDirectory() as temporary, \
            source_on_stored_port(pathlib.Path(temporary)) as source:
        write(source.connect(), server_data(release), EARLIER)
        with Move(folder / "db", source.port).follows():
            pass
    return {}


def store_followed(release, folder):
    """A continuous backup with a merged commit file. It takes over a minute."""
    with tempfile.TemporaryDirectory() as temporary, \
            running(Ashlar(pathlib.Path(temporary))) as server:
        client = server.connect()
        write(client, STRINGS, INDEXES, EARLIER)
        follower = Follower(server.dir, folder / "backups", "--follow",
                            log=server.folder / "follower.txt").start()
        try:
            follower.catch_up()
            write(client, COLLECTIONS, VERSION_5, LATER)
            moments = {}
            for number in range(1, FOLLOWED_COMMITS + 1):
                time.sleep(1.1)
                send(client, ["SET", "n", number])
                moments[number] = now()
            wait_until(lambda: list(folder.glob("backups/commits/*/*/*_*")))
            follower.catch_up()
        finally:
            assert follower.stop() == 0
    return {"moments": moments}


# Each example's writer, and the first release that writes it.
EXAMPLES = {"embedded": (store_embedded, (0, 1, 0)), "server": (store_server, (0, 2, 0)),
            "cluster": (store_cluster, (0, 2, 0)), "shared": (store_shared, (0, 3, 0)),
            "import": (store_import, (0, 4, 0)), "followed": (store_followed, (0, 5, 0))}


def store_release(release, folder):
    examples = [example for example, (_, first) in EXAMPLES.items() if release >= first]
    for example in examples:
        (folder / example).mkdir()
        notes = EXAMPLES[example][0](release, folder / example)
        (folder / example / "notes").write_text(pprint.pformat(notes, width=100) + "\n")
    for file in folder.rglob("*"):
        if file.is_file() and file.stat().st_size > 0:
            subprocess.run(["fallocate", "--dig-holes", file], check=True)
    subprocess.run(["tar", "--owner=0", "--group=0", "--numeric-owner", "--sparse", "--sort=name",
                    "--exclude=SERVER", "--exclude=.server", "--exclude=.socket",
                    "--exclude=log.txt", "-cJf", archive_of(release), "-C", folder, *examples],
                   check=True)


if __name__ == "__main__":
    tools = pathlib.Path(sys.argv[1]).resolve() / "tools"
    os.environ.update(ASHLAR_PROGRAM=str(tools / "ashlar"),
                      ASHLAR_SERVER=str(tools / "ashlar-server"))
    version = re.search(r"(\d+)\.(\d+)\.(\d+)", ashlar("--version").stdout)
    with tempfile.TemporaryDirectory() as scratch:
        store_release(tuple(map(int, version.groups())), pathlib.Path(scratch))
