"""Programs for two processor architectures exchange folders, and replicate each other.

scripts/arm64 runs these tests. ASHLAR_NATIVE_TOOLS is the folder of the host's programs.
"""
import json
import os
import pathlib

import pytest

from gateways import Bank
from programs import run_program
from replicas import ask, digest, expect_equal, expect_sound, point, send
from servers import Ashlar
from test_gateway_faults import wait_for_progress
from test_redis_import import content, fill_with_every_type
from upgrades import check_filled, fill

NATIVE = pathlib.Path(os.environ["ASHLAR_NATIVE_TOOLS"])
EMULATED = pathlib.Path(os.environ["ASHLAR_SERVER"]).parent
both_ways = pytest.mark.parametrize("first, second", [(NATIVE, EMULATED), (EMULATED, NATIVE)],
                                    ids=["from native", "from emulated"])


@both_ways
@pytest.mark.parametrize("compression", ["lz4", "zstd", "snappy"])
def test_a_folder_and_its_backup_are_exchanged(tmp_path, first, second, compression):
    def ashlar(tools, *words, folder=tmp_path / "db", **options):
        return run_program(tools / "ashlar", "--compression", compression, folder, *words,
                           **options)

    # `char` is signed on x86-64 only, and conversions of large numbers differ.
    numbers = [-2**63, 2**63 - 1, 2**63, 2**64, -1e300, 1e300, -0.5, 0.1, 5e-324]
    rows = [{"key": f"k:{chr(33 + n % 2000)}{n}",
             "value": {"n": numbers[n % 9], "name": chr(33 + n % 1500) * (n % 700)}}
            for n in range(6000)]
    for field in "n", "name":
        ashlar(first, "index", "create", f"by_{field}", "on", "k:", "fields", field)
    for tools, part in (first, rows[:4000]), (second, rows[4000:]):
        ashlar(tools, "import", "-", stdin="".join(json.dumps(row) + "\n" for row in part))
        if tools == first:
            ashlar(tools, "compact")
    ashlar(second, "backup", tmp_path / "backups")
    run_program(first / "ashlar", "restore", tmp_path / "backups", tmp_path / "restored")
    for tools, folder in (first, "db"), (second, "db"), (first, "restored"):
        ashlar(tools, "verify", folder=tmp_path / folder)
        lines = ashlar(tools, "export", folder=tmp_path / folder).split("\n")
        assert [json.loads(line) for line in lines if line.startswith('{"key"')] == sorted(
            rows, key=lambda row: row["key"])
        assert int(ashlar(tools, "count", "k:", "where n > 0", folder=tmp_path / folder)) == sum(
            row["value"]["n"] > 0 for row in rows)


@both_ways
def test_a_killed_servers_folder_is_exchanged_and_replicated(tmp_path, request, first, second):
    def start(server, tools):
        server.program = tools / "ashlar-server"
        request.addfinalizer(server.start().kill)
        return server

    server = start(Ashlar(tmp_path / "primary"), first)
    client = server.connect()
    fill_with_every_type(client)
    send(client, ["SELECT", 0], ["DEL", "list", "hash", "zset", "stream"])
    fill(client)
    send(client, *(["SET", bytes([byte, 255 - byte]), byte] for byte in range(256)))
    before = content(client), digest(server)
    server.kill()
    assert (content(start(server, second).connect()), digest(server)) == before
    replica = start(Ashlar(tmp_path / "replica"), first)
    point(replica, server)
    expect_equal(server, replica)
    assert ask(server, "SADD", "late", *range(1000)) == 1000
    expect_equal(server, replica)
    check_filled(replica.connect())
    expect_sound(replica)


def test_one_cluster_has_nodes_of_both(make_cluster):
    cluster = make_cluster(shards=3, gateway=True)
    cluster.nodes[0].program = NATIVE / "ashlar-server"
    client = cluster.start().nodes[1].gateway()
    fill(client)
    with Bank(cluster) as bank:
        wait_for_progress(bank, client)
        cluster.nodes[2].kill()
        wait_for_progress(bank, client)
    for node in cluster.running():
        bank.check(node.gateway())
        check_filled(node.gateway())
