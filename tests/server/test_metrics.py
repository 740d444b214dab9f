"""/metrics and /readyz, and the dashboard, alert rules and manual that name the metrics."""
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import time
import urllib.parse

import pytest

from admin_port import AdminPort, add_admin_ports, admin, start_admin  # noqa: F401
from certificates import Authority
from client import Error
from cluster import Cluster
from replicas import ask, paused, repeating, send, wait_for_link, write_mebibytes
from servers import Ashlar, Process, free_port, wait_until

ROOT = pathlib.Path(__file__).parents[2]
ALERTS = ROOT / "dist/prometheus/alerts.yml"
DASHBOARD = json.loads((ROOT / "dist/grafana/ashlar.json").read_text())
QUERIES = [target for panel in DASHBOARD["panels"] for target in panel.get("targets", [])]


class Scrape:
    """scrape("level_bytes", level="runs") is the sum of the matching samples; there must be one."""

    def __init__(self, port):
        response = port.get("/metrics")
        assert response.status == 200, response.text
        self.text = response.text
        self.families = set(re.findall(r"^# TYPE (\w+)", self.text, re.MULTILINE))
        self.samples = [
            (name, dict(re.findall(r'(\w+)="(.*?)"', labels)), float(value)) for name, labels, value
            in re.findall(r"^(\w+)(?:\{(.*)\})? (\S+)$", self.text, re.MULTILINE)]

    def values(self, name, **labels):
        return [value for each, own, value in self.samples
                if each == f"ashlar_{name}" and labels.items() <= own.items()]

    def __call__(self, name, **labels):
        values = self.values(name, **labels)
        assert values, (name, labels)
        return sum(values)


def promtool(*arguments, text=None):
    result = subprocess.run(["promtool", *arguments], input=text, text=True, capture_output=True)
    assert result.returncode == 0, result.stdout + result.stderr


def wait_for_readiness(port, text):
    """Waits until /readyz has the text, and checks its status."""
    response = wait_until(lambda: text in (now := port.get("/readyz")).text and now, 90)
    assert response.status == (200 if text == "ready" else 503)


@pytest.fixture(scope="module")
def fleet(tmp_path_factory):
    """The admin ports of a primary, its replica, a server with TLS and a cluster, by their jobs."""
    folder = tmp_path_factory.mktemp("fleet")
    with contextlib.ExitStack() as stack:
        def start(name, *flags, context=None):
            port = AdminPort(free_port(), context)
            port.server = Ashlar(folder / name, "--admin-port", port.port, *flags).start()
            stack.callback(port.server.stop)
            return port.wait()

        primary = start("primary")
        replica = start("replica", "--replicaof", f"127.0.0.1:{primary.server.port}")
        authority = Authority(folder / "ca")
        secure = start("secure", *authority.issue("server").flags(), context=authority.context())
        cluster = Cluster(folder / "cluster", nodes=1, shards=2)
        nodes = add_admin_ports(cluster)
        stack.callback(cluster.stop)
        assert cluster.start().client()("SET", "k", "v") == ask(primary.server, "SET", "k", "v")
        wait_for_link(replica.server)
        yield {"pair": [primary, replica], "tls": [secure], "cluster": nodes}


@pytest.fixture(scope="module")
def scrapes(fleet):
    return [Scrape(port) for ports in fleet.values() for port in ports]


def test_promtool_accepts_the_metrics_of_each_kind_of_server(scrapes):
    for scrape in scrapes:
        promtool("check", "metrics", text=scrape.text)
        series = [(name, *sorted(labels.items())) for name, labels, _ in scrape.samples]
        assert len(series) == len(set(series)) > 100


def test_each_alert_is_valid_and_fires_when_it_should():
    cases = pathlib.Path(__file__).with_name("alerts_test.yml")
    promtool("check", "rules", ALERTS)
    promtool("test", "rules", cases)
    assert (set(re.findall(r"- alert: (\w+)", ALERTS.read_text())) ==
            set(re.findall(r'alertname="(\w+)"', cases.read_text())))


def test_the_dashboard_and_the_alerts_name_only_metrics_and_labels_that_exist(scrapes):
    known = {"up": set()}
    for name, labels, _ in (sample for scrape in scrapes for sample in scrape.samples):
        known.setdefault(name, set()).update(labels.items())
    rules = ALERTS.read_text().split("- alert: ")[1:]
    texts = [*rules, *(f"{query['expr']} {query['legendFormat']}" for query in QUERIES),
             *(variable["query"] for variable in DASHBOARD["templating"]["list"][1:])]
    assert len(rules) > 10 and len(QUERIES) > 30
    for text in texts:
        selectors = re.findall(r"\b(ashlar_\w+|up(?=\{))(?:\{(.*?)\})?", text)
        assert selectors, text
        labels = {"job", "instance"}
        for name, matchers in selectors:
            assert name in known, text
            labels |= {label for label, _ in known[name]}
            for label, value in re.findall(r'(\w+)[!=~]+"(.*?)"', matchers):
                assert label in ("job", "instance") or (label, value) in known[name], text
        grouped = ",".join(re.findall(r"\b(?:by|on) \((.*?)\)", text))
        shown = re.findall(r"(?:\{\{|\$labels\.)(\w+)", text)
        assert labels >= {*re.findall(r"\w+", grouped), *shown}, text


def test_the_manual_lists_exactly_the_metrics_with_their_labels(scrapes):
    manual = (ROOT / "docs/reference/MONITORING.md").read_text()
    table = manual[manual.index("## Metrics"):manual.index("## Dashboard")]
    listed = {(f"ashlar_{name}", label)
              for cell in re.findall(r"^\| (`.*?) \|", table, re.MULTILINE)
              for name, labels in re.findall(r"`(\w+)(?:\{(.*?)\})?`", cell)
              for label in ["", *labels.split(",")]}
    families = set().union(*(scrape.families for scrape in scrapes))
    served = {(name if name in families else name.rsplit("_", 1)[0], label)
              for scrape in scrapes for name, labels, _ in scrape.samples
              for label in {"", *labels} - {"le", "shard"}}
    assert listed == served
    assert set(re.findall(r"ashlar_\w+", manual)) <= {
        name for scrape in scrapes for name, _, _ in scrape.samples}


def test_panels_do_not_overlap():
    cells = [(x, y) for at in (panel["gridPos"] for panel in DASHBOARD["panels"])
             for x in range(at["x"], at["x"] + at["w"]) for y in range(at["y"], at["y"] + at["h"])]
    assert len(cells) == len(set(cells)) == 24 * (max(y for _, y in cells) + 1)


def test_commands_errors_and_clients_are_counted(admin):  # noqa: F811
    client = admin.server.connect()
    for number in range(10):
        client("SET", "secret-key", f"secret-{number}")
    client.pipeline([("GET", "secret-key"), ("GET",), ("INCR", "secret-key"), ("SECRET-COMMAND",)])
    admin.server.connect().send("BLPOP", "list", 0)
    scrape = wait_until(lambda: (now := Scrape(admin))("blocked_clients") == 1 and now)
    assert scrape("commands_total", command="set") == 10
    assert scrape("command_latency_seconds_bucket", command="set", le="+Inf") == 10
    for name, command in ("commands_rejected_total", "get"), ("commands_failed_total", "incr"):
        assert scrape(name) == scrape(name, command=command) == 1
    assert scrape("error_replies_total") == 3
    assert scrape("command_duration_seconds_count") == scrape("commands_total") == 12
    assert scrape("commit_duration_seconds_count") == scrape("written_keys_total") == 10
    assert scrape("request_duration_seconds_count") == 14
    assert scrape("request_duration_seconds_sum") > scrape("commit_duration_seconds_sum")
    assert scrape("commit_duration_seconds_sum") > 0 and scrape("connected_clients") >= 2
    assert scrape("network_received_bytes_total") > 400 and scrape("network_sent_bytes_total") > 50
    assert "secret" not in scrape.text.lower()
    client("CONFIG", "RESETSTAT")
    scrape = Scrape(admin)
    assert scrape("command_duration_seconds_count") == scrape("commands_total") == 1


def test_a_slow_command_is_in_a_slow_bucket_and_does_not_delay_a_scrape(admin):  # noqa: F811
    client = admin.server.connect()
    assert client("CONFIG", "SET", "lua-time-limit", 0) == "OK"
    client.send("EVAL", "redis.call('GET', 'k') while true do end", 0)
    wait_until(lambda: Scrape(admin).values("commands_total", command="get"))
    time.sleep(0.1)
    assert Scrape(admin)("ready") == 1
    assert admin.server.connect()("SCRIPT", "KILL") == "OK"
    assert isinstance(client.read(), Error)
    scrape = Scrape(admin)
    buckets = [(float(labels["le"]), count) for name, labels, count in scrape.samples
               if name == "ashlar_command_latency_seconds_bucket" and labels["command"] == "eval"]
    seconds = scrape("command_latency_seconds_sum", command="eval")
    assert seconds > 0.1 and all(count == (bound > seconds) for bound, count in buckets)


def test_storage_metrics_follow_flushes_and_compactions(admin):  # noqa: F811
    client = admin.server.connect()
    send(client, *[("SET", f"key:{number}", "v" * 100) for number in range(1000)])
    scrape = Scrape(admin)
    assert scrape("memtable_bytes") > scrape("user_written_bytes_total") > 100_000
    assert scrape("memory_budget_bytes") == 128 << 20
    assert scrape("memory_budget_bytes") > scrape("memory_used_bytes") == scrape("memory_bytes") > 0
    assert scrape("disk_size_bytes") > scrape("disk_available_bytes") > 0
    send(client, ("ASH.FLUSH",), ("DEL", "key:5"), ("ASH.COMPACT",))
    scrape = Scrape(admin)
    assert scrape("level_entries") == scrape("level_entries", level="bottom") == 999
    assert scrape("level_tables") == 1 and scrape("flushes_total") >= 2
    for name in ("compactions_total", "compaction_seconds_total", "compaction_read_bytes_total",
                 "compaction_written_bytes_total", "flush_seconds_total", "wal_bytes", "healthy"):
        assert scrape(name) > 0, name


def test_refused_logins_and_commands_are_counted(start_admin, tmp_path):  # noqa: F811
    (tmp_path / "password").write_text("correct horse")
    port = start_admin("--password-file", tmp_path / "password")
    client = port.server.connect()
    assert client("AUTH", "wrong").startswith("WRONGPASS")
    send(client, ("AUTH", "correct horse"), ("ACL", "SETUSER", "r", "on", ">pw", "~k", "+@read"),
         ("AUTH", "r", "pw"))
    for command in ("ASH.ENGINE",), ("ASH.LOCATE", "other"), ("ASH.FLUSH",):
        assert client(*command).startswith("NOPERM")
    scrape = Scrape(port)
    assert (scrape("failed_logins_total"), scrape("denied_commands_total")) == (1, 3)


def test_the_certificate_expires_when_it_says(fleet):
    [port] = fleet["tls"]
    expiry = Scrape(port)("tls_certificate_expiry_timestamp_seconds")
    assert 29 < (expiry - time.time()) / 86400 <= 30


def test_a_replica_is_ready_after_its_copy_and_both_sides_show_its_lag(
        admin, start_admin, start_proxy):  # noqa: F811
    client = admin.server.connect()
    write_mebibytes(client, 2)
    client("ASH.FLUSH")
    proxy = start_proxy(admin.server)
    proxy.disconnect()
    replica = start_admin("--replicaof", f"127.0.0.1:{proxy.port}")
    wait_for_readiness(replica, "no data from its primary")
    proxy.strike("hold", 1 << 20)
    proxy.is_open = True
    wait_for_readiness(replica, "copying")
    scrape = wait_until(lambda: (now := Scrape(replica))("full_copy_remaining_bytes") > 0 and now)
    assert (scrape("ready"), scrape("full_copy_in_progress"), scrape("is_replica")) == (0, 1, 1)
    # Scrapes go on while the database is swapped.
    with repeating(lambda: Scrape(replica)("database_open")):
        proxy.release()
        wait_for_link(replica.server)
    wait_for_readiness(replica, "ready")
    wait_until(lambda: Scrape(admin).values("replica_lag_commits") == [0])
    with paused(replica.server):
        for number in range(3):
            client("SET", "k", number)
        scrape = wait_until(lambda: (now := Scrape(admin))("replica_lag_seconds") > 0 and now)
        assert scrape("replica_lag_commits", replica=f"127.0.0.1:{replica.server.port}") == 3
    wait_until(lambda: Scrape(admin)("replica_lag_commits") == 0)
    proxy.disconnect()
    scrape = wait_until(lambda: (now := Scrape(replica))("replication_lag_seconds") > 0 and now)
    assert (scrape("primary_link_up"), scrape("ready")) == (0, 1)
    wait_until(lambda: Scrape(admin)("connected_replicas") == 0)


def test_a_server_is_not_ready_while_its_disk_is_full(small_disk, start_admin):  # noqa: F811
    port = start_admin("--dir", small_disk / "db", "--memory", "16M")
    with open(small_disk / "rest", "wb", buffering=0) as rest, pytest.raises(OSError):
        while True:
            rest.write(bytes(1 << 16))
    wait_for_readiness(port, "the disk is full")
    client = port.server.connect()
    wait_until(lambda: client("SET", os.urandom(8), os.urandom(1 << 17)).startswith("NOSPACE"))
    assert Scrape(port)("disk_full") == 1 and port.get("/healthz").status == 200
    # It recovers without a write, which a load balancer would not send.
    subprocess.run(["mount", "-o", "remount,size=512m", small_disk], check=True)
    wait_for_readiness(port, "ready")
    assert Scrape(port)("disk_full") == 0


def test_a_node_with_a_full_disk_is_not_ready_but_deletes(small_disk, make_cluster):
    cluster = make_cluster("--dir", small_disk / "db", nodes=1, shards=1)
    port, = add_admin_ports(cluster)
    client = cluster.start().client()
    assert client("SET", "k", "v") == "OK"
    assert Scrape(port.wait())("cluster_disk_full") == 0
    (small_disk / "rest").write_bytes(bytes(shutil.disk_usage(small_disk).free - (1 << 20)))
    wait_until(lambda: Scrape(port)("cluster_disk_full") == 1)
    wait_for_readiness(port, "the disk is full")
    assert port.get("/healthz").status == 200 and client("DEL", "k") == 1
    subprocess.run(["mount", "-o", "remount,size=512m", small_disk], check=True)
    wait_for_readiness(port, "ready")
    assert Scrape(port)("cluster_disk_full") == 0


def test_a_server_that_has_lost_its_wal_is_not_ready(admin):  # noqa: F811
    client = admin.server.connect()
    client("SET", "k", "v")
    for segment in admin.server.dir.glob("*.log"):
        segment.unlink()
    wait_until(lambda: isinstance(client("ASH.FLUSH"), Error))
    wait_for_readiness(admin, "accepts no writes")
    assert admin.get("/healthz").status == 503
    scrape = Scrape(admin)
    assert (scrape("writable"), scrape("healthy"), scrape("ready")) == (0, 0, 0)
    admin.server.kill()


def test_raft_metrics_and_readiness_follow_the_loss_of_nodes(make_cluster):
    cluster = make_cluster(shards=3)
    ports = add_admin_ports(cluster)
    for node, zone in zip(cluster.nodes, "aab"):
        node.set_flag("--zone", zone)
    cluster.nodes[0].start()
    wait_for_readiness(ports[0].wait(), "no cluster yet")
    assert Scrape(ports[0])("cluster_node_id") == 0
    for node in cluster.nodes[1:]:
        node.start()
    cluster.settle()
    assert cluster.client()("SET", "k", "v") == "OK"
    leader = cluster.leader_of("k")
    shard = {"shard": str(json.loads(leader.call("ASH.LOCATE", "k"))["shard"])}
    first, second = (port for port in ports if port.server is not leader)
    wait_for_readiness(first, "ready")
    before = wait_until(lambda: (now := Scrape(first))("raft_applied_index", **shard) ==
                        now("raft_commit_index", **shard) > 1 and now)
    assert (before("cluster_nodes"), before("cluster_shards")) == (3, 3)
    assert before("memory_budget_bytes") == 128 << 20
    assert before("cluster_replicas") == 3
    assert before.values("cluster_shard_survives_zone_loss") == [0] * 4
    wait_until(lambda: Scrape(first).values("cluster_shard_tolerated_failures") == [1] * 4)
    leader.kill()
    after = wait_until(lambda: (now := Scrape(first))("cluster_shard_leader", **shard) not in (
        0, before("cluster_shard_leader", **shard)) and now("cluster_nodes_down") == 1 and now)
    assert after.values("cluster_shard_tolerated_failures") == [0] * 4
    for name in "raft_term", "raft_leader_changes_total":
        assert after(name, **shard) > before(name, **shard)
    assert after("cluster_shard_voters_up", **shard) == 2
    wait_until(lambda: Scrape(first)("raft_is_leader", **shard) +
               Scrape(second)("raft_is_leader", **shard) == 1)
    second.server.kill()
    wait_for_readiness(first, "has no leader")
    wait_until(lambda: Scrape(first)("cluster_shards_down") == 3)


def test_commands_that_span_shards_are_counted(fleet):
    [node] = fleet["cluster"]
    assert node.server.call("DBSIZE") == 1
    assert Scrape(node)("commands_total", command="dbsize") >= 1


@pytest.mark.long
def test_scrapes_go_on_while_shards_move_and_split(make_cluster):
    cluster = make_cluster(shards=3)
    ports = add_admin_ports(cluster)
    client = cluster.start().client()
    for number in range(300):
        client("SET", number, "v")

    def look():
        for port in ports:
            Scrape(port)("cluster_node_id")
            json.loads(port.server.call("ASH.ENGINE"))
            port.server.call("ASH.LOCATE", 1)

    with repeating(look):
        cluster.join()
        cluster.settle()
        assert not isinstance(client("ASH.CLUSTER", "SPLIT", 1), Error)
        wait_until(lambda: Scrape(ports[0])("cluster_shards") > 3, 120)
        cluster.settle()
    assert Scrape(ports[0])("cluster_nodes") == 4


class Prometheus(Process):
    def __init__(self, folder, fleet):
        super().__init__(folder)
        jobs = [{"job_name": f"ashlar-{job}", "scheme": "https" if job == "tls" else "http",
                 "static_configs": [{"targets": [f"127.0.0.1:{port.port}" for port in ports]}],
                 "tls_config": {"ca_file": str(fleet["tls"][0].server.folder.parent / "ca/ca.crt")}}
                for job, ports in fleet.items()]
        (folder / "prometheus.yml").write_text(json.dumps(
            {"global": {"scrape_interval": "2s", "evaluation_interval": "2s"},
             "rule_files": [str(ALERTS)], "scrape_configs": jobs}))

    def command(self):
        return ["prometheus", f"--config.file={self.folder}/prometheus.yml",
                f"--storage.tsdb.path={self.folder}/data",
                f"--web.listen-address=127.0.0.1:{self.port}"]

    def api(self, path, **parameters):
        response = AdminPort(self.port).get(f"/api/v1/{path}?{urllib.parse.urlencode(parameters)}")
        assert response.status == 200, response.text
        return response.json()["data"]

    def query(self, expression):
        return self.api("query", query=expression)["result"]


@pytest.mark.long
def test_prometheus_scrapes_all_and_evaluates_every_query_and_rule(fleet, tmp_path):
    prometheus = Prometheus(tmp_path, fleet).start()
    try:
        wait_until(lambda: AdminPort(prometheus.port).get("/-/ready").status == 200, 90)
        with repeating(lambda: ask(fleet["pair"][0].server, "INCR", "n") and time.sleep(0.1)):
            wait_until(lambda: len(prometheus.query("sum_over_time(up[5m]) >= 3")) == 4, 120)
        for query in QUERIES:
            text = query["expr"].replace("$instance", ".*").replace("$__rate_interval", "5m")
            results = [prometheus.query(text.replace("$job", f"ashlar-{job}")) for job in fleet]
            assert any(results), text
        [increase] = prometheus.query('increase(ashlar_commands_total{command="incr"}[5m])')
        assert float(increase["value"][1]) > 0

        def rules():
            return [rule for group in prometheus.api("rules")["groups"] for rule in group["rules"]]

        wait_until(lambda: {rule["health"] for rule in rules()} == {"ok"})
        # The machine may be slow or short of disk space, and then the pending ones are right.
        assert [rule["name"] for rule in rules() if rule["state"] == "firing"] == []
    finally:
        prometheus.stop()
