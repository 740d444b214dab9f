"""Runs an image as a container engine would, with namespaces and chroot alone.

scripts/packages_test starts the tests as process 1 of new PID, mount and network namespaces, so all
that this module makes ends with them. IMAGE is the output of `buildah inspect`, and IMAGE_ROOT the
folder with the image's files.
"""
import contextlib
import json
import os
import shlex
import subprocess
import time
from pathlib import Path

import redis

CONFIG = json.loads(Path(os.environ["IMAGE"]).read_text())["Docker"]["config"]
ROOT = Path(os.environ["IMAGE_ROOT"])
PATIENCE_SECONDS = 120


def run(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def wait_until(condition):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.2)


def create_bridge():
    assert os.getpid() == 1, "run scripts/packages_test"
    run("mount", "-t", "tmpfs", "tmpfs", "/run")
    run("ip", "link", "add", "name", "bridge0", "up", "type", "bridge")
    run("ip", "address", "add", "192.0.2.254/24", "dev", "bridge0")


class Container:
    """One service of `docker-compose config`. Its name resolves only while it runs."""

    def __init__(self, folder, name, service, secrets):
        self.folder, self.name, self.service, self.secrets = folder, name, service, secrets
        self.address = self.process = None
        variables = dict(variable.split("=", 1) for variable in CONFIG["Env"])
        self.environment = {**variables, **service.get("environment", {})}
        (folder / "hosts").touch()
        (folder / "resolv.conf").touch()

    def volumes(self):
        """Yields the folder and the target of each. A new one is a copy of the image's folder."""
        for volume in self.service["volumes"]:
            source, target = (volume.split(":")[:2] if isinstance(volume, str)
                              else (volume["source"], volume["target"]))
            assert target in CONFIG["Volumes"]
            if not (self.folder / source).exists():
                run("cp", "-a", f"{ROOT}{target}", self.folder / source)
            yield self.folder / source, target

    def setup_commands(self):
        yield "hostname", self.name
        yield "mount", "--bind", "-o", "ro" if self.service.get("read_only") else "rw", ROOT, ROOT
        yield "mount", "-t", "proc", "proc", ROOT / "proc"
        yield "mount", "-t", "tmpfs", "tmpfs", ROOT / "run"
        yield "mkdir", ROOT / "run/secrets"
        for secret in self.service.get("secrets", []):
            yield "cp", self.secrets[secret["source"]], ROOT / "run/secrets" / secret["source"]
        for name in "hosts", "resolv.conf":
            yield "mount", "--bind", self.folder / name, ROOT / "etc" / name
        for source, target in self.volumes():
            yield "mount", "--bind", source, f"{ROOT}{target}"

    def connect_network(self, host_number):
        self.address = f"192.0.2.{host_number}"
        run("ip", "netns", "add", self.name)
        run("ip", "link", "add", "name", self.name, "up", "master", "bridge0", "type", "veth",
            "peer", "name", "eth0", "netns", self.name)
        run("ip", "-n", self.name, "address", "add", f"{self.address}/24", "dev", "eth0")
        for device in "lo", "eth0":
            run("ip", "-n", self.name, "link", "set", device, "up")
        run("ip", "neighbour", "flush", "dev", "bridge0")
        with open(self.folder / "hosts", "a") as hosts:
            hosts.write(f"{self.address} {self.name}\n")

    def in_image(self, *command):
        return ["chroot", f"--userspec={CONFIG['User']}", ROOT, "env", "--ignore-environment",
                f"--chdir={CONFIG['WorkingDir']}",
                *(f"{name}={value}" for name, value in self.environment.items()), *command]

    def start(self, host_number):
        self.connect_network(host_number)
        main = self.in_image(*CONFIG["Entrypoint"], *self.service.get("command", []))
        script = "\n".join(shlex.join(map(str, command))
                           for command in [*self.setup_commands(), ["exec", *main]])
        self.process = subprocess.Popen(
            ["nsenter", f"--net=/run/netns/{self.name}", "unshare", "--mount", "--uts", "--pid",
             "--fork", "sh", "-ec", script])
        wait_until(lambda: self.process.poll() is not None or self.has_started())

    def main_process(self):
        pid = self.process.pid
        return Path(f"/proc/{pid}/task/{pid}/children").read_text().strip()

    def has_started(self):
        with contextlib.suppress(OSError):
            name = Path(f"/proc/{self.main_process()}/comm").read_text().strip()
            return name == CONFIG["Entrypoint"][0]

    def execute(self, *command):
        assert self.process.poll() is None
        return subprocess.run(["nsenter", "--target", self.main_process(), "--mount", "--net",
                               "--uts", "--pid", *self.in_image(*command)],
                              stdout=subprocess.PIPE, text=True)

    def is_healthy(self):
        form, command = CONFIG["Healthcheck"]["Test"]
        assert form == "CMD-SHELL"
        return self.execute("/bin/sh", "-c", command).returncode == 0

    def client(self, port, **options):
        return redis.Redis(self.address, port, decode_responses=True, socket_timeout=60, **options)

    def signal(self, number):
        os.kill(int(self.main_process()), number)

    def wait(self):
        """Returns the exit code, and takes the container off the network."""
        code = self.process.wait(PATIENCE_SECONDS)
        run("ip", "link", "delete", self.name)
        run("ip", "netns", "delete", self.name)
        hosts = self.folder / "hosts"
        hosts.write_text(hosts.read_text().replace(f"{self.address} {self.name}\n", ""))
        return code
