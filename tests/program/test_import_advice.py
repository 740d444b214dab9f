"""The commands that `import` and its manual recommend keep the values of the real programs."""

import contextlib
import getpass
import glob
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import textwrap
import time

import pytest

from imports import load, stored

pytestmark = pytest.mark.long

MANUAL = (pathlib.Path(__file__).parents[2] / "docs/reference/IMPORT.md").read_text()
ROWS = [
    {"id": 7, "name": 'two\nlines\t\\n "é" 🪚', "price": 19.99},
    {"id": 8, "name": "NULL", "price": None},
    {"id": 9, "name": "", "price": 0.5},
    {"id": 10, "name": "007", "price": -1e-12},
    {"id": 9007199254740993, "name": None, "price": 3},
]


def table_with(more_columns="", more_values=""):
    def literal(value):
        return "null" if value is None else f"'{value}'"

    rows = (", ".join(map(literal, row.values())) + more_values for row in ROWS)
    return (f"create table tool(id bigint, name text, price double precision{more_columns});\n"
            + "".join(f"insert into tool values({row});\n" for row in rows))


def program(name, *places):
    found = shutil.which(name, path=os.pathsep.join([*places, os.environ["PATH"]]))
    return found or pytest.skip(f"needs {name}: scripts/dependencies applications")


@contextlib.contextmanager
def serving(command, probe, environment, user=None):
    with subprocess.Popen(command, user=user, cwd="/") as server:
        try:
            deadline = time.monotonic() + 120
            while subprocess.run(probe, env=environment, capture_output=True).returncode != 0:
                assert server.poll() is None and time.monotonic() < deadline
                time.sleep(0.1)
            yield
        finally:
            server.terminate()


def expect_rows(ashlar, dump, client, environment, **more):
    """Runs the command in the refusal of the dump, and the manual's for that client."""
    advice = re.search(r"type: (.*)", load(ashlar, dump, code=None).err)[1]
    for word, meaning in [("DATABASE", "shop"), ("TABLE", "tool"), ("FILE", "dump.sql"),
                          ("'COLUMN', COLUMN, ...", "'id', id, 'name', name, 'price', price")]:
        advice = advice.replace(word, meaning)
    documented = re.search(rf"^    ({client} (.*\\\n)*.*)", MANUAL, re.MULTILINE)[1]
    for name, command in ("advised", advice), ("documented", documented):
        output = subprocess.check_output(command.split("| ashlar")[0], shell=True,
                                         cwd=ashlar.folder, env=environment)
        assert "warning" not in ashlar.run(name, "import", "-", stdin=output).err
        assert stored(ashlar, name) == {str(row["id"]): {**row, **more} for row in ROWS}
        assert ashlar.run(name, "count", "", "where price = 19.99").out == "1\n"


def test_sqlite(ashlar):
    dump = subprocess.check_output([program("sqlite3"), ":memory:", table_with(), ".dump"])
    (ashlar.folder / "dump.sql").write_bytes(dump)
    expect_rows(ashlar, dump, "sqlite3", os.environ)


def test_postgresql(ashlar):
    tools = pathlib.Path(program("initdb", *glob.glob("/usr/lib/postgresql/*/bin"))).parent
    user = "nobody" if os.getuid() == 0 else None  # it refuses to run as root
    with tempfile.TemporaryDirectory() as folder:
        shutil.chown(folder, user or os.getuid())
        environment = {"PATH": f"{tools}:{os.environ['PATH']}", "PGHOST": folder, "PGUSER": "app"}
        subprocess.run([tools / "initdb", "-N", "-U", "app", "-E", "UTF8", "--no-locale", folder],
                       user=user, cwd="/", check=True)
        with serving([tools / "postgres", "-D", folder, "-k", folder, "-h", ""],
                     ["createdb", "shop"], environment, user):
            table = table_with(", t boolean, tags text[], extra jsonb", ", true, '{a,b}', '[{}]'")
            subprocess.run(["psql", "shop", "-c", table], env=environment, check=True)
            dump = subprocess.check_output(["pg_dump", "shop"], env=environment)
            expect_rows(ashlar, dump, "psql", environment, t=True, tags=["a", "b"], extra=[{}])


def test_mariadb(ashlar, tmp_path):
    server, client = program("mariadbd", "/usr/sbin"), program("mysql")
    (tmp_path / "data").mkdir()
    (tmp_path / ".my.cnf").write_text(f"[client]\nsocket={tmp_path}/socket\n")
    environment = {"PATH": os.environ["PATH"], "HOME": str(tmp_path)}
    with serving([server, "--no-defaults", f"--datadir={tmp_path}/data", "--skip-networking",
                  f"--socket={tmp_path}/socket", "--skip-grant-tables",
                  f"--user={getpass.getuser()}", "--sql-mode=NO_BACKSLASH_ESCAPES"],
                 [client, "-e", "create database shop character set utf8mb4"], environment):
        subprocess.run([client, "shop", "--default-character-set=utf8mb4", "-e", table_with()],
                       env=environment, check=True)
        expect_rows(ashlar, "-- MariaDB dump 10.19\n" + table_with(), "mysql", environment)


def test_pandas(ashlar, monkeypatch):
    pandas = pytest.importorskip("pandas")
    monkeypatch.chdir(ashlar.folder)
    time_of_sale = "2024-01-12T09:30:00.123456"
    frame = pandas.DataFrame(ROWS).assign(sold=pandas.Timestamp(time_of_sale)).set_index("id")
    advice = re.search(r"### pandas\n\n((    .*\n)+)", MANUAL)[1]
    exec(textwrap.dedent(advice), {"df": frame, "json": json})
    ashlar("import", "tools.json")
    assert stored(ashlar) == {str(row["id"]): {**row, "sold": time_of_sale} for row in ROWS}
