"""Runs other projects' clients, and the programs in clients/ that use them. A pytest plugin."""
import functools
import os
import pathlib
import shutil
import subprocess

import pytest

import elections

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
    elections.notice(result.stdout)
    assert result.returncode == 0, result.stdout
    return result.stdout


def copy_clients(parent, overlay):
    """Copies clients/ with its packages. Those of its subfolder `overlay` take precedence."""
    def install(place, *arguments):
        output = run_program(ROOT / "scripts/node_packages", *arguments, env=os.environ,
                             seconds=900)
        (place / "node_modules").symlink_to(output.splitlines()[-1])

    folder = parent / "clients"
    shutil.copytree(CLIENTS, folder, ignore=shutil.ignore_patterns("node_modules"))
    install(parent, CLIENTS)
    if overlay:
        install(folder, "--optional", CLIENTS / overlay)
    return folder


@pytest.fixture(scope="session")
def node_folder(tmp_path_factory):
    """A copy of clients/ with the packages."""
    return copy_clients(tmp_path_factory.mktemp("node"), None)


def run_node_script(node_folder, port, script, *arguments):
    output = run_program("node", node_folder / script, port, *arguments)
    assert output.endswith("passed\n"), output


@pytest.fixture
def run_node(node_folder, server):
    """run_node(SCRIPT, ARGUMENT…) runs a script of clients/ against the server."""
    return functools.partial(run_node_script, node_folder, server.port)
