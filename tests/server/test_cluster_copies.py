"""A backup, import or export that covers only a part of a cluster says what it lacks."""
from followers import UPLOAD, ashlar
from gateways import gateways, shared_cluster  # noqa: F401


def test_an_upload_of_one_nodes_folder_names_the_other_shards(gateways, tmp_path):  # noqa: F811
    own, *others = gateways.nodes
    backup = [f"redis://127.0.0.1:{own.gateway_port}", "backup", f"{own.dir}.backups"]
    warning = ashlar(*backup, "--after", f"{UPLOAD} {tmp_path / 'bucket'}").stderr
    uploaded = len(list(tmp_path.glob("bucket/*/shard-*/cut-*[0-9]")))
    assert f"lacks {8 - uploaded} of the backup's 8 shards" in warning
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
    warning = "warning: the keys of database 1 are left out"
    assert warning in ashlar(tmp_path / "second", "import", url).stderr
    verified = ashlar("--json", tmp_path / "second", "import", url, "--verify")
    assert warning in verified.stderr and '"left_out": 0' in verified.stdout
    assert warning in ashlar(url, "export").stderr
    assert "gateway" not in ashlar(tmp_path / "third", "import", url + "/0").stderr
    assert "db1" not in str(gateways.leader_of(elsewhere).call("INFO", "everything"))
    ashlar(tmp_path / "all", "import", f"redis://127.0.0.1:{node.gateway_port}")
    assert len(ashlar(tmp_path / "all", "export").stdout.splitlines()) == 2
    assert client.pipeline([["SELECT", 0], ["DEL", "a"]]) == ["OK", 1]
    assert warning in ashlar(tmp_path / "nothing", "import", url).stderr


def test_a_user_who_may_not_count_the_databases_still_exports(gateways):  # noqa: F811
    node = gateways.nodes[0]
    assert node.gateway()("SET", "a", 1) == "OK"
    for each in gateways.nodes:
        assert each.call("ACL", "SETUSER", "app", "on", ">p", "~*", "+@all", "-info") == "OK"
    exported = ashlar(f"redis://app:p@127.0.0.1:{node.port}", "export")
    assert len(exported.stdout.splitlines()) == 1 and "only database 0" in exported.stderr
