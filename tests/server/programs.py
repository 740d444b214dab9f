"""Runs other projects' clients, and the programs in clients/ that use them. A pytest plugin."""
import functools
import json
import os
import pathlib
import re
import shutil
import subprocess

import pytest

CLIENTS = pathlib.Path(__file__).resolve().parent / "clients"
ROOT = CLIENTS.parents[2]
PROGRAM_SECONDS = 180


def bare_environment(**variables):
    """Without the caller's settings, some of which would point a client at another server."""
    return {"PATH": os.environ["PATH"], "LC_ALL": "C.UTF-8", "PYTHONDONTWRITEBYTECODE": "1",
            **{name: str(value) for name, value in variables.items()}}


def run_program(*command, stdin="", env=None, seconds=PROGRAM_SECONDS):
    """Returns the output and the errors, as one text, of a program that must exit with 0."""
    result = subprocess.run([str(word) for word in command], input=stdin, text=True,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                            env=env or bare_environment(), timeout=seconds)
    assert result.returncode == 0, result.stdout
    return result.stdout


@pytest.fixture(scope="session")
def node_folder(tmp_path_factory):
    """A copy of clients/ with a link to the installed packages."""
    output = run_program(ROOT / "scripts/node_packages", CLIENTS, env=os.environ, seconds=900)
    folder = tmp_path_factory.mktemp("node") / "clients"
    shutil.copytree(CLIENTS, folder, ignore=shutil.ignore_patterns("node_modules"))
    (folder / "node_modules").symlink_to(output.splitlines()[-1])
    return folder


def run_node_script(node_folder, port, script, packages, *arguments):
    major = int(re.match(r"v(\d+)", run_program("node", "--version"))[1])
    for package in packages:
        installed = node_folder / "node_modules" / package
        manifest = json.loads((installed / "package.json").read_text())
        wanted = manifest.get("engines", {}).get("node", "0")
        if major < int(re.search(r"\d+", wanted)[0]):
            pytest.skip(f"{package} {manifest['version']} needs Node.js {wanted}, not {major}")
    output = run_program("node", node_folder / script, port, *arguments)
    assert output.endswith("passed\n"), output


@pytest.fixture
def run_node(node_folder, server):
    """run_node(SCRIPT, PACKAGES, ARGUMENT…) runs a script of clients/ against the server."""
    return functools.partial(run_node_script, node_folder, server.port)
