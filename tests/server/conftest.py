"""Fixtures for the tests of the server as a process. ASHLAR_SERVER names the program."""
import subprocess

import pytest

from cluster import Cluster
from differential import Pair
from servers import Ashlar, Redis

pytest_plugins = ["followers", "programs", "replicas"]
pytest.register_assert_rewrite("stored_transactions", "upgrades")


@pytest.fixture
def start_server(tmp_path):
    """start_server(FLAG…) gives a running server. If it runs to the end, it must exit with 0."""
    started = []

    def start(*flags, **popen_options):
        started.append(Ashlar(tmp_path / f"server{len(started)}", *flags))
        return started[-1].start(**popen_options)

    yield start
    codes = [(server.stop(), server) for server in started if server.process.returncode is None]
    for code, server in codes:
        assert code == 0, server.log.read_text()


@pytest.fixture
def server(start_server):
    return start_server()


@pytest.fixture
def client(server):
    return server.connect()


@pytest.fixture
def small_disk(tmp_path):
    folder = tmp_path / "disk"
    folder.mkdir()
    mount = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=48m", "tmpfs", folder],
                           capture_output=True)
    if mount.returncode != 0:
        pytest.skip("needs the right to mount")
    yield folder
    subprocess.run(["umount", "--lazy", folder], check=True)


@pytest.fixture
def redis_server(tmp_path):
    process = Redis(tmp_path / "redis").start()
    yield process
    process.kill()


@pytest.fixture(params=[2, 3], ids=["resp2", "resp3"])
def pair(request, server, redis_server):
    return Pair(server.connect(request.param), redis_server.connect(request.param))


@pytest.fixture
def make_cluster(tmp_path):
    """make_cluster(FLAG…, nodes=3, shards=None, gateway=False) gives a Cluster to be started."""
    made = []

    def make(*flags, **options):
        made.append(Cluster(tmp_path / f"cluster{len(made)}", *flags, **options))
        return made[-1]

    yield make
    for cluster in made:
        cluster.stop()
