"""What users have stored with each release opens whole. tests/format/README.md lists it."""
import json

import pytest

from client import Error
from followers import ashlar
from moves import Move
from replicas import ask, send
from servers import run_to_exit, wait_until
from stored_content import (COLLECTIONS, EARLIER, INDEXES, LATER, LATER_CHANGES, NAMES,
                            OTHER_DATABASE, PEOPLE, STRINGS, check, server_data, strings, write)
from stored_releases import (ACCOUNTS, EXAMPLES, JOB, RELEASES, cluster_flags, find_people,
                             name_of, shard_changes, source_on_stored_port, unpack)
from upgrades import DEADLINE_MS, cluster_on_stored_ports


def each_release_with(example, since=()):
    first = max(since, EXAMPLES[example][1])
    return pytest.mark.parametrize("release", [each for each in RELEASES if each >= first],
                                   ids=name_of)


@pytest.fixture
def serve(start_server):
    """serve(FOLDER, FLAG…) gives a client of a server on that folder."""
    return lambda folder, *flags: start_server("--dir", folder, *flags).connect()


def read_feed(read, token):
    """All changes after the token. read(OPTION…) sends ASH.CHANGES."""
    changes = []
    while True:
        reply = read("AFTER", token)
        assert not isinstance(reply, Error), reply
        if reply[0] == token and not reply[1]:
            return changes
        token = reply[0]
        changes += [change for commit in reply[1] for change in commit[2]]


def check_feed_and_pages(client, notes):
    if "feed" in notes:
        changes = read_feed(lambda *options: client("ASH.CHANGES", *options), notes["feed"])
        assert sorted(changes) == sorted(LATER_CHANGES)
    for query, reply in notes["pages"]:
        assert client(*query) == reply, query


def check_user(client):
    assert client("AUTH", "reader", "wrong").startswith("WRONGPASS")
    assert client("AUTH", "reader", "secret") == "OK"
    assert client("GET", "person:00") == PEOPLE[b"person:00"]
    for command in ["GET", "text"], ["SET", "person:00", 1], ["KEYS", "*"]:
        assert client(*command).startswith("NOPERM")


def check_setting(client):
    assert client("CONFIG", "GET", "slowlog-max-len")[1] == b"77"


@each_release_with("embedded")
def test_a_database_opens_and_its_tokens_continue(tmp_path, serve, release):
    notes = unpack(release, "embedded", tmp_path)
    for clauses, token, rest in notes["pages"]:
        assert rest and find_people(tmp_path / "db", clauses, "after", token)[0] == rest
    check(serve(tmp_path / "db"), STRINGS, INDEXES, LATER)


@each_release_with("embedded")
def test_a_backup_is_restored_with_and_without_its_log_archive(tmp_path, serve, release):
    notes = unpack(release, "embedded", tmp_path)
    ashlar("backups", tmp_path / "backups", "--verify")
    ashlar("restore", tmp_path / "backups", tmp_path / "base", "--backup", 1)
    check(serve(tmp_path / "base"), STRINGS, INDEXES, EARLIER)
    ashlar("restore", tmp_path / "backups", tmp_path / "later", "--to", notes["moment"])
    check(serve(tmp_path / "later"), STRINGS, INDEXES, LATER)


@each_release_with("embedded")
def test_the_export_of_a_database_is_imported(tmp_path, serve, release):
    unpack(release, "embedded", tmp_path)
    ashlar(tmp_path / "copy", "import", tmp_path / "export.jsonl")
    check(serve(tmp_path / "copy"), STRINGS, LATER)


@each_release_with("embedded", since=(0, 2, 0))
def test_an_exported_table_is_imported(tmp_path, serve, release):
    unpack(release, "embedded", tmp_path)
    ashlar(tmp_path / "copy", "import", tmp_path / "people.csv")
    rows = {key: b'{"key":"%s",%s' % (key, value[1:]) for key, value in PEOPLE.items()}
    check(serve(tmp_path / "copy"), strings(rows))


@each_release_with("server")
def test_a_server_starts_with_its_data_tokens_users_and_settings(tmp_path, serve, release):
    notes = unpack(release, "server", tmp_path)
    client = serve(tmp_path / "db", "--users-file", tmp_path / "users.acl")
    assert client("ASH.UPGRADE", "RAISE") == "OK"
    check(client, server_data(release), OTHER_DATABASE, INDEXES, LATER)
    check_feed_and_pages(client, notes)
    if release >= (0, 3, 0):
        check_setting(client)
    # A removal computes the stored key of the item, which a read only passes.
    assert client("ZREM", "zset", *NAMES[1:]) == len(NAMES) - 1
    assert client("ZRANGE", "zset", "-inf", "+inf", "BYSCORE") == NAMES[:1]
    check_user(client)


@each_release_with("server")
def test_the_backup_and_the_export_of_a_server_are_read(tmp_path, serve, release):
    unpack(release, "server", tmp_path)
    ashlar("restore", tmp_path / "db.backups", tmp_path / "restored")
    check(serve(tmp_path / "restored"), server_data(release), OTHER_DATABASE, INDEXES, EARLIER)
    ashlar(tmp_path / "copy", "import", tmp_path / "export.jsonl")
    check(serve(tmp_path / "copy"), server_data(release), OTHER_DATABASE, LATER,
          *([INDEXES] if release >= (0, 4, 0) else []))


@each_release_with("server", since=(0, 3, 0))
def test_dump_payloads_are_restored_and_written_alike(tmp_path, serve, release):
    notes = unpack(release, "server", tmp_path)
    client = serve(tmp_path / "db")
    dumps = notes["dumps"]
    assert {key: client("DUMP", key) for key in dumps} == dumps
    for payloads in dumps, notes["redis_dumps"]:
        assert client("DEL", *payloads) == len(payloads)
        send(client, *(["RESTORE", key, 0, payload] for key, payload in payloads.items()),
             ["PEXPIREAT", "list", DEADLINE_MS])
        check(client, server_data(release), LATER)


def check_shared_settings(cluster, release):
    if release >= (0, 4, 0):
        for node in cluster.nodes:
            wait_until(lambda: b"reader" in ask(node, "ACL", "USERS"))
            check_setting(node.gateway())
            check_user(node.gateway())


@each_release_with("cluster")
def test_a_cluster_starts_and_its_tokens_continue(tmp_path, release):
    notes = unpack(release, "cluster", tmp_path)
    with cluster_on_stored_ports(tmp_path, gateway=True) as cluster:
        for node in cluster.nodes:
            node.flags += cluster_flags(release)
        cluster.start()
        wait_until(lambda: ask(cluster.nodes[0], "ASH.UPGRADE", "RAISE") == "OK")
        client = cluster.nodes[0].gateway()
        wait_until(lambda: client("EXISTS", "text") == 1)
        check(client, server_data(release), INDEXES, LATER)
        check_feed_and_pages(client, notes)
        changes = []
        for shard, token in notes["shard_feeds"].items():
            changes += read_feed(lambda *options: shard_changes(cluster, shard, *options), token)
        assert sorted(changes) == sorted(LATER_CHANGES)
        check_shared_settings(cluster, release)
        for node in cluster.nodes:
            assert ask(node, "ASH.VERIFY")[-2:] == [b"problems", []]


@each_release_with("cluster")
def test_the_backup_of_a_cluster_bootstraps_a_new_one(tmp_path, make_cluster, release):
    unpack(release, "cluster", tmp_path)
    folders = list(tmp_path.glob("node*/db.backups"))
    cluster = make_cluster(*cluster_flags(release), gateway=True)
    target = cluster.nodes[0].dir
    if release >= (0, 3, 0):
        ashlar("backups", *folders, "--verify")
        restored = run_to_exit("restore", "--dir", target, "--from", *folders)
        assert restored.returncode == 0, restored.stderr
    else:  # each shard was backed up by itself
        target.mkdir()
        for shard in tmp_path.glob("node*/db.backups/shard-*"):
            ashlar("restore", shard, target / shard.name)
    check(cluster.start().nodes[1].gateway(), server_data(release), INDEXES, EARLIER)
    check_shared_settings(cluster, release)


@each_release_with("cluster")
def test_the_backup_of_a_cluster_is_merged_into_one_folder(tmp_path, serve, release):
    unpack(release, "cluster", tmp_path)
    for shard in tmp_path.glob("node*/db.backups/shard-*"):
        ashlar("restore", shard, tmp_path / shard.name)
        ashlar(tmp_path / shard.name, "export", tmp_path / "shard.jsonl", "--with-indexes")
        ashlar(tmp_path / "whole", "import", tmp_path / "shard.jsonl")
    check(serve(tmp_path / "whole"), server_data(release), INDEXES, EARLIER)


@each_release_with("shared")
def test_a_shared_folder_opens_and_its_stopped_job_resumes(tmp_path, serve, release):
    """The job stopped at the last account. In the folder of 0.3.0 it starts only now."""
    unpack(release, "shared", tmp_path)
    database = tmp_path / "db"
    ashlar(database, "set", "account:last", '{"credit":0}')
    assert json.loads(ashlar(database, *JOB, "--json").stdout) == {"updated": ACCOUNTS + 1}
    ashlar(database, "jobs", "--remove", "bonus")
    accounts = {b"account:%03d" % n: b'{"credit":%d}' % (n + 5) for n in range(ACCOUNTS)}
    check(serve(database), strings({**accounts, b"account:last": b'{"credit":5}', b"visits": b"7"}))


@each_release_with("import")
def test_a_killed_import_resumes(tmp_path, serve, release):
    unpack(release, "import", tmp_path)
    with source_on_stored_port(tmp_path) as source:
        client = source.connect()
        write(client, server_data(release), EARLIER)
        # Only the marker's record of writes shows that a key which the source lacks may go.
        if release >= (0, 5, 0):
            send(client, ["DEL", *EARLIER.keys, *COLLECTIONS.keys])
        with Move(tmp_path / "db", source.port, "--verify").follows() as move:
            write(client, *([COLLECTIONS] if release >= (0, 5, 0) else []), LATER)
            move.finish()
    check(serve(tmp_path / "db"), server_data(release), LATER)


@each_release_with("followed")
def test_a_continuous_backup_is_restored_to_any_moment(tmp_path, serve, release):
    moments = unpack(release, "followed", tmp_path)["moments"]
    ashlar("backups", tmp_path / "backups", "--verify")
    newest = max(moments)
    for number, options in (20, ["--to", moments[20]]), (55, ["--to", moments[55]]), (newest, []):
        restored = tmp_path / f"restored{number}"
        assert ashlar("restore", tmp_path / "backups", restored, *options).stderr == ""
        check(serve(restored), server_data(release), INDEXES, LATER,
              strings({b"n": b"%d" % number}))
