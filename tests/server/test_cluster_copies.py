"""A backup, import or export that covers only a part of a cluster fails."""
from followers import UPLOAD, ashlar
from gateways import gateways, shared_cluster  # noqa: F401
from replicas import repeating


def test_an_upload_of_one_nodes_folder_names_the_other_shards(gateways, tmp_path):  # noqa: F811
    own, *others = gateways.nodes
    backup = [f"redis://127.0.0.1:{own.gateway_port}", "backup", f"{own.dir}.backups"]
    warning = ashlar(*backup, "--after", f"{UPLOAD} {tmp_path / 'bucket'}", code=2).stderr
    assert "of the backup's 8 shards" in warning and not (tmp_path / "bucket").exists()
    assert all(f"{node.dir}.backups/shard-" in warning for node in others)
    assert ashlar(*backup, "--keep", 2).stderr == ""


def test_a_nodes_port_names_the_databases_that_it_cannot_read(gateways, tmp_path):  # noqa: F811
    node = gateways.nodes[0]
    url, client = f"redis://127.0.0.1:{node.port}", node.gateway()
    assert client("SET", "a", 1) == "OK"
    assert "gateway" not in ashlar(tmp_path / "first", "import", url).stderr
    assert "gateway" not in ashlar(url, "export").stderr
    elsewhere = next(key for key in "abcdefghijklmnop" if gateways.leader_of(key) is not node)
    assert client.pipeline([["SELECT", 1], ["SET", elsewhere, 1]]) == ["OK", "OK"]
    for words in ([tmp_path / "second", "import", url], [url, "export"],
                  [tmp_path / "first", "import", url, "--verify"]):
        assert "cannot read the keys of database 1" in ashlar(*words, code=2).stderr
    assert not (tmp_path / "second").exists()
    assert "gateway" not in ashlar(tmp_path / "third", "import", url + "/0").stderr
    assert "db1" not in str(gateways.leader_of(elsewhere).call("INFO", "everything"))
    ashlar(tmp_path / "all", "import", f"redis://127.0.0.1:{node.gateway_port}")
    assert len(ashlar(tmp_path / "all", "export").stdout.splitlines()) == 2


def test_a_user_who_may_not_count_the_databases_exports_database_0(gateways):  # noqa: F811
    node = gateways.nodes[0]
    assert node.gateway()("SET", "a", 1) == "OK"
    for each in gateways.nodes:
        assert each.call("ACL", "SETUSER", "app", "on", ">p", "~*", "+@all", "-info") == "OK"
    url = f"redis://app:p@127.0.0.1:{node.port}"
    assert "only database 0" in ashlar(url, "export", code=5).stderr
    assert len(ashlar(url + "/0", "export").stdout.splitlines()) == 1


def test_an_export_from_a_nodes_port_fails_during_writes(gateways):  # noqa: F811
    node = gateways.nodes[0]
    url, client = f"redis://127.0.0.1:{node.port}", node.gateway()
    assert client("MSET", *(part for n in range(20_000) for part in (f"k{n}", n))) == "OK"
    with repeating(lambda: client("INCR", "k1")):
        assert "gateway's URL" in ashlar(url, "export", code=4).stderr
        ashlar(url, "export", "--prefix", "k2")
