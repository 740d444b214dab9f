"""What the soak test can add to its load: a slow disk, slow links, and an operator's work."""
import contextlib
import os
import shutil
import subprocess
import time

from cluster import Cluster
from followers import Follower, ashlar, listed
from programs import ROOT, run_program
from servers import free_port, wait_until
from slow_reads import SlowDisk

SETTLE_SECONDS = 600


def slow_reads_environment(folder):
    """Every read of any file takes 1 ms. The engine keeps its own caches."""
    return {**os.environ, "LD_PRELOAD": SlowDisk(folder).env["LD_PRELOAD"]}


@contextlib.contextmanager
def delayed_links(cluster, round_trip_ms):
    """Puts the benchmark's proxy before each cluster port. One in this process would share the
    interpreter with the workloads. The nodes must not have started."""
    program = cluster.folder / "proxy"
    offline = {"GO111MODULE": "off", "GOPATH": "/usr/share/gocode", "GOPROXY": "off", "GOFLAGS": ""}
    subprocess.run(["go", "build", "-o", program, "."], cwd=ROOT / "bench/clustering", check=True,
                   env=os.environ | offline)
    links = {f"127.0.0.1:{free_port()}": node.cluster_address for node in cluster.nodes}
    for node in cluster.nodes:
        node.set_flag("--cluster-init", ",".join(links))
    command = [program, "delay", str(round_trip_ms), *map("=".join, links.items())]
    with subprocess.Popen(command) as proxy:
        try:
            yield
        finally:
            proxy.kill()


class Maintenance(contextlib.AbstractContextManager):
    """Backs up a cluster twelve times during the run. Between the two windows that are compared,
    it splits a shard and replaces a node. The nodes must not have started."""

    BACKUPS, KEPT = 12, 3

    def __init__(self, cluster, seconds, env):
        self.cluster, self.env = cluster, env
        self.folder = cluster.folder / "backups"
        for node in cluster.nodes:
            node.set_flag("--backup-dir", self.folder)
        self.url = "redis://" + ",".join(f"127.0.0.1:{node.gateway_port}" for node in cluster.nodes)
        self.schedule = Follower(self.url, self.folder, "--keep", self.KEPT,
                                 "--every", f"{max(1, round(seconds / self.BACKUPS))}s")
        self.moved = []

    def __exit__(self, *_):
        if self.schedule.process:
            self.schedule.process.kill()

    def step(self, minute, drivers):
        """Does what is due at that sixtieth of the run."""
        victim = self.cluster.nodes[-1]
        if minute == 1:
            self.schedule.start()
        elif minute == 22:
            reply = self.cluster.nodes[0].call("ASH.CLUSTER", "SPLIT", 1)
            assert isinstance(reply, int), reply
            print(f"split shard 1 into 1 and {reply}", flush=True)
        elif minute == 29:
            self.cluster.settle(SETTLE_SECONDS)
            # A client whose connection breaks cannot know what has run, so these leave first.
            self.moved = [driver for driver in drivers if driver.port == victim.gateway_port]
            for driver in self.moved:
                driver.move_to(self.cluster.nodes[0].gateway_port)
            victim.kill()
            shutil.rmtree(victim.dir)
            victim.start(env=self.env)
            print("killed the last node, and started it with an empty folder", flush=True)
        elif minute == 42:
            self.cluster.settle(SETTLE_SECONDS)
            for driver in self.moved:
                driver.move_to(victim.gateway_port)

    def take_last_backup(self):
        """After the load, so that the models describe it. It builds on the scheduled ones."""
        wait_until(lambda: len(listed("id", self.folder)) >= self.KEPT, SETTLE_SECONDS)
        self.schedule.process.terminate()
        assert self.schedule.process.wait(SETTLE_SECONDS) == 0, self.schedule.log.read_text()
        print(self.schedule.log.read_text(), end="", flush=True)
        ashlar(self.url, "backup", self.folder, "--keep", self.KEPT)
        assert [cut["complete"] for cut in listed("id", self.folder)] == [True] * self.KEPT
        ashlar("backups", self.folder, "--verify")

    @contextlib.contextmanager
    def restored(self):
        """Gives the gateway port of a new cluster of one node, made from the last backup."""
        begun = time.monotonic()
        cluster = Cluster(self.cluster.folder / "restored", *self.cluster.flags, nodes=1,
                          gateway=True)
        run_program(os.environ["ASHLAR_SERVER"], "restore", "--dir", cluster.nodes[0].dir,
                    "--from", self.folder, seconds=SETTLE_SECONDS)
        try:
            cluster.start()
            print(f"restored the last backup in {time.monotonic() - begun:.0f} s", flush=True)
            yield cluster.nodes[0].gateway_port
        finally:
            cluster.stop()
