"""The README's program prints what it says, with each command line that the README gives."""
import os
import re
import sys

import pytest

import ashlar
from support import ROOT, run

# support.py finds these in tests/server.
from cluster import Cluster

README = (ROOT / "README.md").read_text()
PROGRAM = re.search(r"```python\n(.*?)```", README, re.DOTALL)[1]
FOLDER, SERVER, CLUSTER = re.findall(r"^    (?:DATABASE=(\S+) )?python3 shop\.py", README, re.M)


def check_program(folder, url, ports):
    """Runs it with these ports of 127.0.0.1 in place of the URL's addresses."""
    url = re.sub(r"\w+:\d+", lambda _: f"127.0.0.1:{ports.pop()}", url)
    assert not ports
    environment = {name: value for name, value in os.environ.items() if name != "DATABASE"}
    output = run(sys.executable, "-c", PROGRAM, cwd=folder,
                 env={**environment, "DATABASE": url} if url else environment)
    assert output.splitlines() == re.findall(r"print\(.*  # (.*)", PROGRAM)
    assert (folder / "shop").exists() == (not url)
    with ashlar.connect(url or folder / "shop") as db:
        assert [user["credit"] for user in db.values("user:")] == [70, 30]


def test_on_a_folder(tmp_path):
    check_program(tmp_path, FOLDER, [])


def test_on_a_server(tmp_path, start_server):
    check_program(tmp_path, SERVER, [start_server().port])


def test_across_the_shards_of_a_cluster(tmp_path):
    if not os.path.exists(os.environ["ASHLAR_SERVER"]):
        pytest.skip("needs ashlar-server")
    cluster = Cluster(tmp_path / "cluster", shards=2, gateway=True)
    try:
        nodes = cluster.start().nodes
        slots = [nodes[0].call("CLUSTER", "KEYSLOT", key) for key in ("user:1", "user:2")]
        assert min(slots) < 8192 <= max(slots)
        check_program(tmp_path, CLUSTER, [node.gateway_port for node in nodes])
    finally:
        cluster.stop()
