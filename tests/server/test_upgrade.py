"""Format versions and ICU versions among servers of this release, and the stored folders of each
format version. test_rolling_upgrade.py runs the previous release too."""
import json
import os
import pathlib
import runpy
import subprocess
import time

import pytest

import stored_structures
import stored_transactions
from replicas import ask, copies, expect_equal, expect_sound, point, promote, wait_for_error
from servers import run_to_exit, wait_until
from upgrades import (BASELINE, NEWEST, check_filled, cluster_on_stored_ports, expect_refusal,
                      format_of, unpack, upgrade_status)

Manifest = runpy.run_path(str(pathlib.Path(__file__).parents[1] / "format_reader.py"))["Manifest"]

RAISE = "ASH.UPGRADE", "RAISE"
CREATE_COLLATED = "ASH.INDEX", "CREATE", "names", "FIELD", "name", "COLLATION", "sv"
NEW_COMMAND = "XGROUP", "CREATE", "new", "g", 0, "MKSTREAM"
RAISED = f"the format version was raised to {NEWEST}"
NOT_RAISED = f"needs format version {NEWEST}", "once all nodes are up or removed"
OTHER_ICU = """
#include <string.h>
#include <unicode/ucol.h>
static const UVersionInfo other = {250, 1};
void u_getVersion(UVersionInfo version) { memcpy(version, other, sizeof(other)); }
void ucol_getVersion(const UCollator* collator, UVersionInfo version) { u_getVersion(version); }
"""


@pytest.fixture(scope="module")
def other_icu(tmp_path_factory):
    """The environment of a server whose ICU reports version 250.1."""
    library = tmp_path_factory.mktemp("icu") / "other.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, "-x", "c", "-"], input=OTHER_ICU,
                   text=True, check=True)
    return {**os.environ, "LD_PRELOAD": str(library),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}


def manifests_name_newest(node):
    """Whether each of the node's databases would refuse an older release."""
    folders = [path.parent for path in node.dir.glob("*/CURRENT")]
    return len(folders) >= 3 and all(NEWEST in Manifest(each).format_versions for each in folders)


def wait_for_raise(*servers):
    wait_until(lambda: all(format_of(server) == NEWEST for server in servers), 60)


@pytest.mark.parametrize("version", range(BASELINE, NEWEST + 1))
def test_a_stored_primary_is_raised_and_its_replica_resumes(tmp_path, start_server, start_replica,
                                                            version):
    unpack(f"replica{version}", tmp_path)
    primary = start_server()
    assert format_of(primary) == NEWEST
    replica = start_replica(primary)
    expect_equal(primary, replica)
    check_filled(replica.connect())
    assert ask(replica, "GET", "last") == b"write" and copies(replica) == 0
    assert format_of(replica) == NEWEST


def test_a_stored_replica_is_raised_when_it_is_promoted(tmp_path, start_server, start_replica,
                                                        proxy):
    (tmp_path / "stored").mkdir()
    unpack(f"replica{BASELINE}", tmp_path / "stored")
    proxy.disconnect()
    replica = start_replica(proxy, "--dir", tmp_path / "stored/server1/db", waits=False)
    assert format_of(replica) == BASELINE
    promote(replica)
    assert format_of(replica) == NEWEST
    check_filled(replica.connect())


@pytest.mark.parametrize("version", range(BASELINE, NEWEST + 1))
def test_a_stored_cluster_starts_and_is_raised_once_all_nodes_are_up(tmp_path, version):
    unpack(f"cluster{version}", tmp_path)
    with cluster_on_stored_ports(tmp_path) as cluster:
        for node in cluster.nodes[:2]:
            node.start()
        client = cluster.client()
        check_filled(client)
        assert [format_of(node) for node in cluster.nodes[:2]] == [version] * 2
        if version < NEWEST:
            expect_refusal(client(*RAISE), "node 3", "is down")
        cluster.nodes[2].start()
        wait_for_raise(*cluster.nodes)
        cluster.settle()
        assert client("GET", "last") == b"write"
        for node in cluster.nodes:
            assert ask(node, "ASH.VERIFY")[-2:] == [b"problems", []]
            wait_until(lambda: manifests_name_newest(node))


@pytest.mark.long
@pytest.mark.parametrize("database", ["raft-log", "shard-1", "meta"])
def test_a_raise_that_a_crash_interrupts_is_finished(tmp_path, database):
    unpack(f"cluster{BASELINE}", tmp_path)
    with cluster_on_stored_ports(tmp_path) as cluster:
        for node in cluster.nodes[:2]:
            node.start()
        check_filled(cluster.client())
        manifests = list(tmp_path.glob(f"node[12]/db/{database}/MANIFEST-*"))
        before = [path.read_bytes() for path in manifests]
        assert len(manifests) == 2
        cluster.nodes[2].start()
        deadline = time.monotonic() + 60
        while [path.read_bytes() for path in manifests] == before:
            assert time.monotonic() < deadline
        for node in cluster.nodes:
            node.process.kill()
        for node in cluster.nodes:
            node.kill()
            node.start()
        wait_for_raise(*cluster.nodes)
        cluster.settle()
        check_filled(cluster.client())
        for node in cluster.nodes:
            wait_until(lambda: manifests_name_newest(node))


@pytest.mark.parametrize("absent", [0, pytest.param(1, marks=pytest.mark.long),
                                    pytest.param(2, marks=pytest.mark.long)])
def test_a_stored_cluster_ends_the_transactions_that_a_kill_left_open(tmp_path, absent):
    unpack(stored_transactions.NAME, tmp_path)
    decided, undecided = stored_transactions.open_transactions(tmp_path)
    assert decided > 0 and undecided > 0
    with cluster_on_stored_ports(tmp_path, stored_transactions.SHARDS, gateway=True) as cluster:
        late = cluster.nodes[absent]
        client = [node.start() for node in cluster.nodes if node is not late][0].gateway()
        check_filled(client)
        stored_transactions.check_transactions(client, tmp_path)
        late.start()
        cluster.settle()
        assert late.gateway()("ASH.VERIFY")[-2:] == [b"problems", []]


def test_an_old_cluster_with_a_dead_node_is_raised_once_that_is_removed(tmp_path, server):
    assert ask(server, *NEW_COMMAND) == "OK"
    restore = "RESTORE", "new", 0, ask(server, "DUMP", "new")
    unpack(f"cluster{BASELINE}", tmp_path)
    with cluster_on_stored_ports(tmp_path, gateway=True) as cluster:
        survivors = cluster.nodes[:2]
        gateways = [node.start().gateway() for node in survivors]
        client = cluster.client()
        check_filled(client)
        keys = "{a}", "{b}"
        write = "MSET", keys[0], 1, keys[1], 2
        for gateway in gateways:
            for command in write, ["GET", "last"], ["ASH.PREFIX", "person:"], ["ASH.BEGIN"]:
                expect_refusal(gateway(*command), *NOT_RAISED)
            assert gateway("PUBLISH", "channel", "text") == 0
        for command in (NEW_COMMAND, restore, ["HEXPIRE", "hash", 100, "FIELDS", 1, "field"],
                        ["ASH.INDEX", "CREATE", "one", "FIELD", "age", "UNIQUE"]):
            expect_refusal(client(*command), *NOT_RAISED)
        assert client("FUNCTION", "FLUSH") == "OK"
        assert [client("EXISTS", key) for key in keys] == [0, 0]
        assert client("ASH.CLUSTER", "REMOVE", 3, "FORCE") == "OK"
        wait_for_raise(*survivors)
        for gateway in gateways:
            wait_until(lambda: gateway(*write) == "OK")
            assert gateway("MGET", *keys, "last") == [b"1", b"2", b"write"]
            check_filled(gateway)


def test_an_old_cluster_is_split_and_backed_up_before_the_raise(tmp_path, make_cluster):
    unpack(f"cluster{BASELINE}", tmp_path)
    backups = tmp_path / "backups"
    with cluster_on_stored_ports(tmp_path) as cluster:
        for node in cluster.nodes[:2]:
            node.set_flag("--backup-dir", backups)
            node.start()
        client = cluster.client()
        check_filled(client)
        # An attempt during the first elections uses up a number.
        assert client("ASH.CLUSTER", "SPLIT", 1) >= 3
        wait_until(lambda: len(cluster.shards()) == 3)
        assert len(client("ASH.CLUSTER", "BACKUP")) == 3
        assert format_of(cluster.nodes[0]) == BASELINE
    restored = make_cluster(nodes=1)
    restoring = run_to_exit("restore", "--dir", restored.nodes[0].dir, "--from", backups)
    assert restoring.returncode == 0, restoring.stderr
    check_filled(restored.start().client())
    assert format_of(restored.nodes[0]) == NEWEST


def test_the_stored_structures_of_version_5_are_read_and_sound(tmp_path, start_server):
    unpack(stored_structures.NAME, tmp_path)
    server = start_server()
    stored_structures.check_structures(server.connect())
    expect_sound(server)


def test_a_new_cluster_and_a_node_that_joins_have_the_newest_version(make_cluster):
    cluster = make_cluster(nodes=1, shards=1).start()
    cluster.join()
    cluster.settle()
    for node in cluster.nodes:
        assert node.connect().info("server")["format_version"] == str(NEWEST)
        assert [(member["name"], member["state"], member["newest_format_version"])
                for member in upgrade_status(node)["members"]] == [
                    (b"node 1", b"up", NEWEST), (b"node 2", b"up", NEWEST)]
        assert manifests_name_newest(node)
        expect_refusal(ask(node, *RAISE, BASELINE), "cannot be lowered")
        for container in "ASH.RAFT", "ASH.PART":
            expect_refusal(ask(node, container, "FORMAT", NEWEST), "only the cluster's nodes")


def test_raising_checks_its_arguments_and_user_and_changes_no_key(server, client, replica):
    expect_refusal(client(*RAISE, NEWEST + 1), f"up to {NEWEST}")
    expect_refusal(client(*RAISE, -1), "cannot be lowered")
    expect_refusal(client(*RAISE, "next"), "not an integer")
    expect_refusal(client(*RAISE, NEWEST, "now"), "syntax")
    expect_refusal(ask(replica, *RAISE), "READONLY")
    assert client("ACL", "SETUSER", "app", "on", "nopass", "~*", "+@read", "+@write") == "OK"
    expect_refusal(server.connect().pipeline([["AUTH", "app", ""], RAISE])[1], "NOPERM")
    assert client(*RAISE, BASELINE) == "OK" and format_of(server) == BASELINE
    token = client("ASH.CHANGES")[0]
    assert client.pipeline([RAISE, RAISE, ["KEYS", "*"], ["DBSIZE"]]) == ["OK", "OK", [], 0]
    assert client("ASH.CHANGES", "AFTER", token)[1] == []
    assert client("FLUSHALL") == "OK"
    server.kill()
    expect_equal(server.start(), replica)
    for each in server, replica:
        assert format_of(each) == int(each.connect().info("server")["format_version"]) == NEWEST


def test_a_feed_disables_no_command_of_a_new_database(server, client):
    assert client("ASH.CHANGES")[1] == []
    server.kill()
    assert ask(server.start(), *NEW_COMMAND) == "OK"
    assert server.log.read_text().count(RAISED) == 1


@pytest.mark.parametrize("promotes", [False, True])
def test_a_replica_disables_no_command_of_a_new_database(server, replica, promotes):
    if promotes:
        promote(replica)
        server, replica = replica, server
        point(replica, server)
    assert ask(server, *NEW_COMMAND) == "OK"
    expect_equal(server, replica)
    assert RAISED in replica.log.read_text()


def test_a_raise_for_a_rank_index_is_logged(server, client):
    assert client("ZADD", "z", *(word for n in range(3000) for word in (n, n))) == 3000
    assert client("ZRANK", "z", 1500) == 1500
    wait_until(lambda: RAISED in server.log.read_text())


def test_a_replicas_icu_matters_only_with_a_collated_index(server, client, replica, start_replica,
                                                           other_icu):
    other = start_replica(server, env=other_icu)
    assert client("ASH.INDEX", "CREATE", "plain", "FIELD", "name") == "OK"
    expect_refusal(client(*CREATE_COLLATED), "ICU", "250.1")
    point(other, replica)
    expect_equal(server, other)
    wait_until(lambda: client(*CREATE_COLLATED) == "OK")
    wait_for_error(other, "a collated index")
    assert client("SET", "a", '{"name": "Åsa"}') == "OK"
    assert client("ASH.INDEX", "DROP", "names") == "OK"
    expect_equal(server, other)


def test_nodes_with_different_icu_form_a_cluster_without_collation(make_cluster, other_icu):
    cluster = make_cluster(nodes=2, shards=2)
    cluster.nodes[0].start()
    cluster.nodes[1].start(env=other_icu)
    cluster.settle()
    client = cluster.client()
    for key, name in ("{a}1", "Åsa"), ("{a}2", "zoe"), ("{b}1", "Bo"):
        assert client("SET", key, json.dumps({"name": name})) == "OK"
    for node in cluster.nodes:
        expect_refusal(ask(node, *CREATE_COLLATED), "ICU", "250.1")
    by_name = "{}", "SORTBY", "name", "COLLATION", "en", "LIMIT", 1

    def check_sorting():
        assert client("ASH.FIND", "{a}", *by_name, "KEYSONLY")[1] == [b"{a}1"]
        for command in "ASH.FIND", "ASH.DELETE":
            expect_refusal(client(command, "", *by_name), "different ICU versions")
    cluster.tolerate_elections(check_sorting)


@pytest.mark.long
def test_a_node_with_another_icu_is_refused_until_the_collated_index_is_dropped(make_cluster,
                                                                                other_icu):
    cluster = make_cluster(shards=2).start()
    client = cluster.client()
    assert client(*CREATE_COLLATED) == "OK"
    for node in reversed(cluster.nodes):
        assert node.stop() == 0
        node.start(env=other_icu)
        if node is cluster.nodes[-1]:
            wait_until(lambda: "a collated index needs one ICU" in node.log.read_text())
            states = wait_until(lambda: [
                member["state"] for member in upgrade_status(cluster.nodes[0])["members"]
                if member["icu_version"] == b"250.1"])
            assert states == [b"down"]
            assert ask(cluster.nodes[0], "ASH.INDEX", "DROP", "names") == "OK"
        cluster.settle()
        assert client("SET", node.port, '{"name": "Åsa"}') == "OK"
    assert client(*CREATE_COLLATED) == "OK"
    # If all nodes change at once, the index is rebuilt.
    cluster.stop()
    cluster.start()
    assert client("SET", "last", '{"name": "Åsa"}') == "OK"
    wait_until(lambda: client("ASH.COUNT", "", 'name = "Åsa"', "PLAN", "index names") == 4)
