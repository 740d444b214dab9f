"""Files that SQL databases and pandas write give the right rows, or a refusal with the remedy."""

import json
import re
import subprocess

import pytest

from imports import json_lines, load, refused, stored

TOOLS = [{"name": "chisel", "price": 12.5}, {"name": "rasp", "price": None},
         {"name": "saw", "price": 7}]
TABLE = "CREATE TABLE tool(name TEXT);\nINSERT INTO tool VALUES('rasp');\n"


def warnings(done):
    return "\n".join(line for line in done.err.splitlines() if line.startswith("warning:"))


def converted(ashlar, content):
    """The output of the jq command with which the file is refused."""
    command = re.search(r"type: (jq .*) FILE", refused(ashlar, content))[1]
    return subprocess.check_output(f"{command} input", shell=True, cwd=ashlar.folder)


def by_column(*index):
    return {name: {row: tool[name] for row, tool in zip(index, TOOLS)} for name in TOOLS[0]}


@pytest.mark.parametrize("dump, client", [
    ("PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n" + TABLE + "COMMIT;\n", "sqlite3"),
    ("-- my tools\r\n\r\n" + TABLE.lower().replace("\n", "\r\n"), "sqlite3"),
    ("--\n-- PostgreSQL database dump\n--\n\nSET lock_timeout = 0;\n" + TABLE, "psql"),
    ("-- MySQL dump 10.13\n--\n/*!40101 SET NAMES utf8 */;\n" + TABLE, "mysql"),
    ("/*M!999999\\- enable the sandbox mode */\n-- MariaDB dump 10.19\n" + TABLE, "mysql"),
])
def test_an_sql_dump_gets_the_command_for_its_database(ashlar, dump, client):
    assert f"type: {client} " in refused(ashlar, dump)
    assert "an SQL dump" not in load(ashlar, dump, "--format", "csv", code=None).err


@pytest.mark.parametrize("table", [
    by_column("0", "1", "2"), by_column("7", "3", "12"), by_column("a", "b", "c"),
    {"columns": ["name", "price"], "index": [0, 1, 2], "data": [[*t.values()] for t in TOOLS]},
    {"columns": ["name", "price"], "data": [[*t.values()] for t in TOOLS]},
    {name: [tool[name] for tool in TOOLS] for name in TOOLS[0]},
])
def test_a_pandas_table_gets_a_command_that_gives_its_rows(ashlar, table):
    rows = converted(ashlar, json.dumps(table))
    assert not warnings(ashlar.run("rows", "import", "-", stdin=rows))
    index = table.get("index", range(3)) if "data" in table else table["name"]
    index = range(3) if isinstance(table.get("name"), list) else index
    assert list(stored(ashlar, "rows").values()) == [
        {"index": row, **tool} for row, tool in zip(index, TOOLS)]


def test_a_pandas_table_with_a_schema_gives_its_rows(ashlar):
    schema = {"fields": [{"name": "name"}, {"name": "price"}], "pandas_version": "1.4.0"}
    assert not warnings(load(ashlar, json.dumps({"schema": schema, "data": TOOLS})))
    assert list(stored(ashlar).values()) == TOOLS


@pytest.mark.parametrize("content, options, keys", [
    ("id,name\n1.0,rasp\n20.0,saw\n", [], ["1", "20"]),
    ("id;name\n1,0;rasp\n20,0;saw\n", [], ["1", "20"]),
    ('{"id": 1}\n{"id": 20.0}\n', [], ["1", "20"]),
    ('[{"a": 1.0, "b": "10:30"}]', ["--key", "a,b", "--prefix", "t:"], ["t:1:10%3a30"]),
    ("id,name\n1.0,rasp\n1.1,saw\n", [], ["1.0", "1.1"]),
    ('{"id": "1.0"}\n', [], ["1.0"]),
    ('{"id": "1.0"}\n', ["--integer-keys"], ["1"]),
])
def test_whole_numbers_with_a_fraction_as_keys(ashlar, content, options, keys):
    load(ashlar, content, *options)
    assert list(stored(ashlar)) == keys


def test_full_width_digits_are_refused(ashlar):
    assert "is not a number" in refused(ashlar, "id,price\n1,１２．５\n2,９\n")


def test_the_log_of_nedb_gets_a_command_that_gives_its_documents(ashlar):
    log = [{"_id": "a", "n": 1}, {"_id": "b"}, {"_id": "a", "at": {"$$date": 0}},
           {"$$indexCreated": {"fieldName": "n"}}, {"_id": "b", "$$deleted": True}]
    assert "--keep-last" in refused(ashlar, json_lines(log[:3]))
    ashlar("import", "-", stdin=converted(ashlar, json_lines(log)))
    assert stored(ashlar) == {"a": {"_id": "a", "at": "1970-01-01T00:00:00Z"}}


def test_the_tables_of_tinydb(ashlar):
    tables = {"tools": {"1": TOOLS[0]}, "sold": {"1": TOOLS[1], "2": TOOLS[2]}}
    assert '"tools", "sold"; import each with --members' in refused(ashlar, json.dumps(tables))
    load(ashlar, json.dumps({"_default": {}, "tools": tables["tools"]}))
    load(ashlar, json.dumps(tables), "--members", "sold", "--prefix", "s:")
    assert stored(ashlar) == dict(zip(["1", "s:1", "s:2"], TOOLS))


@pytest.mark.parametrize("content, options", [
    ("id,query\n1,CREATE TABLE t(a);\n2,DROP TABLE t;\n", []),
    ("Set name;price;\nrasp;7;\nsaw;9;\n", []),
    (json.dumps(dict(enumerate(TOOLS))), []),
    (json.dumps({"tools": dict(enumerate(TOOLS))}), []),
    (json.dumps(by_column("0", "1", "2")), ["--members", "."]),
    ('{"north": {"2023": 5, "2024": 6}, "south": {"2023": 1, "2024": 2}}', []),
    ('{"en": {"yes": "yes", "no": "no"}, "de": {"yes": "ja", "no": "nein"}}', []),
    ("id,name\n1.0,first\n1.1,second\n2.0,third\n", []),
    ("id,name\n10.0.0.0,first\n10.1.0.0,second\n", []),
    ("id,name\n1.0,first\n2.0,second\n", ["--text", "id"]),
    ('{"id": "1.0"}\n{"id": "2.0"}\n', []),
])
def test_right_files_get_no_warning(ashlar, content, options):
    assert not warnings(load(ashlar, content, *options))
