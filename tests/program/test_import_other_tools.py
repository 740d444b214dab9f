"""Files that SQL databases and pandas write give the right rows, or a warning with the remedy."""

import json
import subprocess

import pytest

from imports import load, stored

TOOLS = [{"name": "chisel", "price": 12.5}, {"name": "rasp", "price": None},
         {"name": "saw", "price": 7}]
TABLE = "CREATE TABLE tool(name TEXT);\nINSERT INTO tool VALUES('rasp');\n"


def warnings(done):
    return "\n".join(line for line in done.err.splitlines() if line.startswith("warning:"))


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
    assert f"type: {client} " in warnings(load(ashlar, dump, code=None))
    assert "an SQL dump" not in load(ashlar, dump, "--format", "csv", code=None).err


@pytest.mark.parametrize("table", [
    by_column("0", "1", "2"), by_column("7", "3", "12"), by_column("a", "b", "c"),
    {"columns": ["name", "price"], "index": [0, 1, 2], "data": [[*t.values()] for t in TOOLS]},
    {"columns": ["name", "price"], "data": [[*t.values()] for t in TOOLS]},
])
def test_a_pandas_table_gets_a_command_that_gives_its_rows(ashlar, table):
    warning = warnings(load(ashlar, json.dumps(table)))
    assert 'orient="table"' in warning
    assert len(stored(ashlar)) == (1 if "data" in table else 2)
    rows = subprocess.check_output(["jq", warning.split("'")[1], ashlar.folder / "input"])
    assert not warnings(ashlar.run("rows", "import", "-", stdin=rows))
    index = table.get("index", range(3)) if "data" in table else table["name"]
    assert list(stored(ashlar, "rows").values()) == [
        {"index": row, **tool} for row, tool in zip(index, TOOLS)]


def test_a_pandas_table_with_a_schema_gives_its_rows(ashlar):
    schema = {"fields": [{"name": "name"}, {"name": "price"}], "pandas_version": "1.4.0"}
    assert not warnings(load(ashlar, json.dumps({"schema": schema, "data": TOOLS})))
    assert list(stored(ashlar).values()) == TOOLS


@pytest.mark.parametrize("content, options, keys", [
    ("id,name\n1.0,rasp\n20.0,saw\n", [], ["1.0", "20.0"]),
    ("id;name\n1,0;rasp\n20,0;saw\n", [], ["1,0", "20,0"]),
    ('{"id": 1}\n{"id": 20.0}\n', [], ["1", "20.0"]),
    ('[{"a": 1.0}, {"a": 20.0}]', ["--key", "a", "--prefix", "t:"], ["t:1.0", "t:20.0"]),
])
def test_whole_numbers_with_a_fraction_as_keys(ashlar, content, options, keys):
    assert warnings(load(ashlar, content, *options)).count("--integer-keys") == 1
    assert list(stored(ashlar)) == keys
    assert not warnings(ashlar.run("whole", "import", "input", "--integer-keys", *options))
    assert list(stored(ashlar, "whole")) == [k.replace(".0", "").replace(",0", "") for k in keys]


def test_full_width_digits_get_a_warning(ashlar):
    assert "full-width digits" in warnings(load(ashlar, "id,price\n1,１２．５\n2,９\n"))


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
