"""The image of dist/container/Containerfile, alone and as the services of the Compose file."""
import os
import shutil
import time
from pathlib import Path
from signal import SIGKILL, SIGTERM

import pytest
import redis
import yaml

from containers import Container, create_bridge, run, wait_until

COMPOSE_FILE = Path(__file__).resolve().parents[2] / "dist/container/compose.yaml"
PASSWORD = "the password of the test"
GATEWAY = 6379
CAT = '{"name":"Tom","age":4}'


@pytest.fixture(scope="session", autouse=True)
def bridge():
    os.umask(0o022)
    create_bridge()


@pytest.fixture
def secrets(tmp_path):
    folder = tmp_path / "secrets"
    folder.mkdir()
    (folder / "password").write_text(PASSWORD)
    (folder / "cluster-secret").write_text("the secret of the test's nodes")
    for name in "key.pem", "certificate.pem":
        shutil.copyfile(Path(os.environ["CERTIFICATES"], name), folder / name)
    return {file.name: file for file in folder.iterdir()}


@pytest.fixture
def start_alone(tmp_path, secrets):
    def start(*command, **environment):
        service = {"command": command, "environment": environment,
                   "volumes": ["data:/var/lib/ashlar"],
                   "secrets": [{"source": name} for name in secrets]}
        container = Container(tmp_path, "alone", service, secrets)
        container.start(1)
        return container

    return start


@pytest.fixture
def nodes(tmp_path, secrets):
    file = shutil.copy(COMPOSE_FILE, tmp_path)
    project = yaml.safe_load(run("env", f"DOCKER_HOST=unix://{tmp_path}/none", "docker-compose",
                                 "--file", file, "config"))
    files = {name: secret["file"] for name, secret in project["secrets"].items()}
    services = project["services"]
    assert [service["image"] for service in services.values()] == ["localhost/ashlar"] * 3
    return [Container(tmp_path, name, service, files) for name, service in services.items()]


def stop(containers, signal=SIGTERM):
    for container in containers:
        container.signal(signal)
    codes = {container.wait() for container in containers}
    assert signal == SIGKILL or codes == {0}


def test_the_server_does_not_start_without_a_password(start_alone, capfd):
    assert start_alone().wait() == 2
    assert "--password-file" in capfd.readouterr().err


def test_the_server_has_its_own_user_and_keeps_its_files_in_the_volume(start_alone, tmp_path):
    server = start_alone("--password-file", "/run/secrets/password", "--admin-bind", "0.0.0.0")
    wait_until(server.is_healthy)
    assert server.execute("stat", "-c", "%U", "/proc/1").stdout == "ashlar\n"
    client = server.client(6479, password=PASSWORD)
    assert client.set("cat:1", CAT) and client.hset("owner:1", "name", "Alice") and client.save()
    assert "console.js" in server.execute("curl", "-fsL", f"{server.address}:6480").stdout
    stop([server])
    assert any((tmp_path / "data/data.backups").iterdir())

    server = start_alone(ASHLAR_PASSWORD_FILE="/run/secrets/password")
    wait_until(server.is_healthy)
    found = server.execute("ashlar", "--password-file", "/run/secrets/password",
                           "redis://127.0.0.1", "find", "cat:", "where age > 3")
    assert "Tom" in found.stdout
    stop([server])


def test_the_health_check_follows_tls_and_the_admin_port(start_alone):
    server = start_alone("--password-file=/run/secrets/password",
                         "--tls-cert-file=/run/secrets/certificate.pem",
                         "--tls-key-file=/run/secrets/key.pem", ASHLAR_ADMIN_PORT="9000")
    wait_until(server.is_healthy)
    stop([server])


def start_all(nodes, host_numbers):
    for node, number in zip(nodes, host_numbers):
        node.start(number)
    wait_until(lambda: all(node.is_healthy() for node in nodes))


def count_on_each(nodes):
    return [node.client(GATEWAY, password=PASSWORD).incr("visits") for node in nodes]


def test_the_services_form_a_cluster_and_do_so_again_at_other_addresses(nodes):
    start_all(nodes, [1, 2, 3])
    assert count_on_each(nodes) == [1, 2, 3]
    with pytest.raises(redis.AuthenticationError):
        nodes[0].client(GATEWAY).get("visits")
    redirected = nodes[0].execute("ashlar", "--password-file", "/run/secrets/password",
                                  "redis://node2", "get", "visits")
    assert redirected.stdout == "3\n"
    stop(nodes)

    start_all(nodes, [2, 3, 1])
    assert count_on_each(nodes) == [4, 5, 6]
    stop(nodes, SIGKILL)

    start_all(nodes, [6, 5, 4])
    assert count_on_each(nodes) == [7, 8, 9]
    stop(nodes[:1], SIGKILL)
    assert count_on_each(nodes[1:]) == [10, 11]
    # As on the host, where the nodes' names do not resolve.
    gateways = ",".join(f"{node.address}:{GATEWAY}" for node in nodes)
    assert run(*nodes[0].in_image(f"ASHLAR_PASSWORD={PASSWORD}", "ashlar", f"redis://{gateways}",
                                  "get", "visits")) == "11\n"
    stop(nodes[1:])


def test_a_node_waits_unhealthy_for_the_others_and_can_be_stopped_meanwhile(nodes):
    for stops in True, False:
        nodes[0].start(1)
        time.sleep(3)
        assert not nodes[0].is_healthy()
        if stops:
            stop(nodes[:1])
    start_all(nodes[1:], [2, 3])
    wait_until(nodes[0].is_healthy)
    assert count_on_each(nodes) == [1, 2, 3]
    stop(nodes)
