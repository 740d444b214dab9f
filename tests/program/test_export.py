"""CSV and gzip from `export` and `find`, and text that must stay text in any output."""

import csv
import gzip
import io
import json
import random
import subprocess

import pytest
from imports import json_lines, load, stored

DANGEROUS = "\x1b\x07\x7f\u009b\u202e\u2066\u200f\u061c"


def fill(ashlar, values):
    load(ashlar, json_lines({"key": key, "value": value} for key, value in values.items()))


def rows_of(data, delimiter=","):
    return list(csv.reader(io.StringIO(data.decode(), newline=""), delimiter=delimiter))


@pytest.mark.parametrize("command", [["export"], ["find", "--output"]])
@pytest.mark.parametrize("name", ["out.csv", "out.TSV", "out.csv.gz"])
def test_the_ending_chooses_a_table_with_a_column_for_each_field(ashlar, command, name):
    fill(ashlar, {"a": {"n": -1.5, "text": "x,\n\"y\""}, "b": {"tags": [1], "key": 2, "n": None},
                  "c": "alone"})
    assert ashlar(*command, name).out == ""
    data = (ashlar.folder / name).read_bytes()
    data = gzip.decompress(data) if name.endswith(".gz") else data
    assert rows_of(data, "\t" if "TSV" in name else ",") == [
        ["key", "n", "text", "tags", "value.key", "value"],
        ["a", "-1.5", 'x,\n"y"', "", "", ""],
        ["b", "", "", "[1]", "2", ""],
        ["c", "", "", "", "", "alone"]]


@pytest.mark.parametrize("command", ["export", "find"])
def test_a_field_of_the_last_document_gets_its_column(ashlar, command):
    fill(ashlar, {**{f"{n:04}": {"a": "x" * 3000} for n in range(1000)}, "last": {"b": 1}})
    rows = rows_of(gzip.decompress(ashlar(command, "--format", "csv", "--gzip").stdout))
    assert rows == [["key", "a", "b"], *[[f"{n:04}", "x" * 3000, ""] for n in range(1000)],
                    ["last", "", "1"]]


def test_a_document_with_too_many_fields_stays_whole(ashlar):
    wide = {f"f{n}": n for n in range(1001)}
    fill(ashlar, {"a": wide})
    header, row = rows_of(ashlar("export", "--format", "csv").stdout)
    assert header == ["key", "value"] and json.loads(row[1]) == wide


def test_other_endings_keep_json_lines(ashlar):
    fill(ashlar, {"a": 1})
    lines = ashlar("export").stdout
    assert "does not write .xlsx" in ashlar("export", "out.xlsx", code=2).err
    assert not (ashlar.folder / "out.xlsx").exists()
    for name in ("out.xlsx", "out.json", "out.csv"):
        ashlar("export", name, "--format", "jsonl")
        assert (ashlar.folder / name).read_bytes() == lines
    ashlar("export", "out.jsonl.gz")
    assert gzip.decompress((ashlar.folder / "out.jsonl.gz").read_bytes()) == lines


def test_the_ending_json_chooses_an_array(ashlar):
    load(ashlar, json_lines([{"key": "a", "value": {"n": 1}},
                             {"key": "s", "type": "set", "elements": ["m"]}]))
    ashlar("index", "create", "numbers", "fields n")
    lines = ashlar("export", "--with-indexes").stdout
    ashlar("export", "out.json.gz", "--with-indexes")
    assert json.loads(gzip.decompress((ashlar.folder / "out.json.gz").read_bytes())) == [
        json.loads(line) for line in lines.splitlines()]
    ashlar.run("copy", "import", "out.json.gz")
    assert ashlar.run("copy", "export", "--with-indexes").stdout == lines
    ashlar("find", "--output", "none.json", "where n = 2", code=1)
    assert json.loads((ashlar.folder / "none.json").read_text()) == []


def test_a_table_says_what_it_omits(ashlar):
    load(ashlar, json_lines([{"key": "a", "value": 1, "expires_at_ms": 4_000_000_000_000},
                             {"key": "s", "type": "set", "elements": ["m"]}]))
    assert "lack the key 's'" in ashlar("export", "out.csv", code=15).err
    assert not list(ashlar.folder.glob("out.csv*"))
    assert "expiry of 1 entry" in ashlar("export", "out.csv", "--prefix", "a").err


def test_a_script_quotes_the_name_of_a_file(ashlar):
    fill(ashlar, {"a": {"n": 1}})
    ashlar(stdin='find --output "my list (2).csv" where n = 1')
    assert (ashlar.folder / "my list (2).csv").read_bytes() == b"key,n\r\na,1\r\n"


def test_the_name_of_a_file_may_have_blanks(ashlar):
    fill(ashlar, {"a": {"n": 1}})
    ashlar("find", "--output", "it's my list (2).csv", "where n = 1")
    assert (ashlar.folder / "it's my list (2).csv").read_bytes() == b"key,n\r\na,1\r\n"


def test_a_failed_query_leaves_no_file(ashlar):
    fill(ashlar, {"a": 1})
    ashlar("find", "where a >", "--output", "out.csv", code=2)
    assert "is reserved" in ashlar("find", "--output", "db/CURRENT", "--format", "csv", code=2).err
    assert "has no ending" in ashlar("find", "--output", "list", code=2).err
    assert sorted(path.name for path in ashlar.folder.iterdir()) == ["db", "input"]
    assert stored(ashlar) == {"a": 1}


@pytest.mark.parametrize("command", [["export"], ["find"], ["find", "select t, n"]])
def test_formulas_are_guarded(ashlar, command):
    texts = ["=1+2", "+44 20 7946 0000", "-x", "@SUM(A1)", "\t=1", " =1", "'=1"]
    fill(ashlar, {f"={at}": {"t": text, "n": -5} for at, text in enumerate(texts)})
    for options, guard in (([], "'"), (["--no-guard"], "")):
        assert rows_of(ashlar(*command, "--format", "csv", *options).stdout)[1:] == [
            [f"{guard}={at}", guard + text, "-5"] for at, text in enumerate(texts)]


def test_headers_and_other_queries_are_guarded(ashlar):
    fill(ashlar, {"a": {"=h": 1, "t": "=1"}})
    assert rows_of(ashlar("export", "--format", "csv").stdout)[0] == ["key", "'=h", "t"]
    assert rows_of(ashlar("distinct", "a t", "--format", "csv").stdout)[1] == ["'=1"]
    assert rows_of(ashlar("group", "a by t", "--format", "csv").stdout)[1] == ["'=1", "1"]


def test_import_reads_back_what_export_wrote(ashlar):
    values = {"u:1": {"id": 7, "t": "=1+2", "tags": ["a", 1], "ok": True},
              "u:2": {"id": 8, "t": " '-a;b\n", "tags": {"k": None}, "ok": False}}
    fill(ashlar, values)
    ashlar("export", "out.csv.gz")
    ashlar.run("copy", "import", "out.csv.gz")
    assert stored(ashlar, "copy") == {key: {"key": key, **value} for key, value in values.items()}


def test_json_stays_json_in_a_pipe(ashlar):
    value = {"text": 'it\u0092s "so"\x7f \\ \u202e'}
    fill(ashlar, {"a": value})
    ashlar("set", "b", json.dumps(value, indent=2))
    for command in (["prefix", ""], ["range", "a"]):
        lines = ashlar(*command).out.splitlines()
        assert [json.loads(line.split("\t")[1]) for line in lines] == [value, value]


@pytest.mark.parametrize("command", [
    "keys", "keys --json", "range a", "range a --json", "get j", "get j --json", "get t",
    "get t --raw", "getpath j $ --json", "find", "find --format csv", "find --format jsonl",
    "distinct j a", "group j by a", "export", "export --format csv", "export /dev/stdout",
    "import hostile --check"])
@pytest.mark.parametrize("colours", [False, True])
def test_no_control_or_direction_character_reaches_a_terminal(ashlar, command, colours):
    load(ashlar, json_lines([
        {"key": "j", "value": {"a": "MARK" + DANGEROUS, DANGEROUS: 1}},
        {"key": "kMARK" + DANGEROUS, "value": 1}, {"key": "t", "value_text": "MARK" + DANGEROUS},
        {"key": "u\u202e", "value_text": "\u202e"}]))
    (ashlar.folder / "hostile").write_text(f"MARK{DANGEROUS},b\n", encoding="utf-8")
    if colours:
        ashlar.environment.update(NO_COLOR="", TERM="xterm")
    shown = ashlar.on_terminal(*command.split()).decode()
    for own in ("0m", "1m", "32m", "33m", "34m", "35m", "K"):
        shown = shown.replace("\x1b[" + own, "")
    assert "MARK" in shown and not set(DANGEROUS) & set(shown)


def test_gzip_is_not_written_to_a_terminal(ashlar):
    fill(ashlar, {"a": 1})
    assert b"not written to a terminal" in ashlar.on_terminal("export", "--gzip")


def test_a_field_named_key_survives_a_table(ashlar):
    values = {"a": {"key": "F sharp", "code": "007", "n": 1},
              "b": {"key": "F sharp", "code": "12", "n": None}}
    fill(ashlar, values)
    assert "warning" not in ashlar("export", "out.csv").err
    ashlar.run("copy", "import", "out.csv")
    assert stored(ashlar, "copy") == values


@pytest.mark.parametrize("name", ["out.csv", "out.tsv"])
def test_every_value_survives_a_table(ashlar, name):
    fields = {"digits": ["12", "7"], "blank": ["", "x"], "mixed": [1, "x"], "zip": [1, 2],
              "word": ["true", "NA"], "json": ["[1]", "{}"], "lines": ["a\r\nb", "c"],
              "signed": ["-1", "+2"], "list": [[1], {}], "real": [1.5, -2], "text": ["1", "x"],
              "day": ["3/4/2025", "$5"], "mass": [1.234, None], "guard": ["'[1]", " 7"],
              "rows": ["a" + ",\t" * 20 + "\nb", "null"]}
    values = {str(at): {field: pair[at] for field, pair in fields.items()} for at in (0, 1)}
    fill(ashlar, values)
    assert "warning" not in ashlar("export", name).err
    ashlar.run("copy", "import", name)
    assert stored(ashlar, "copy") == {key: {"key": key, **row} for key, row in values.items()}


@pytest.mark.parametrize("name", ["out.csv", "out.tsv"])
@pytest.mark.parametrize("field", ['size 5"', 'the "diagonal" of the screen, in inches', "a\nb",
                                   "a\r\nb", "a\rb", "a,b", "a\tb"])
def test_the_name_of_a_field_survives_a_table(ashlar, name, field):
    fill(ashlar, {"a": {field: 1, "n": 2}})
    ashlar("export", name)
    ashlar.run("copy", "import", name)
    assert stored(ashlar, "copy") == {"a": {"key": "a", field: 1, "n": 2}}


@pytest.mark.parametrize("seed", range(40))
def test_types_survive_a_table_whatever_its_names_and_keys(ashlar, seed):
    rng = random.Random(seed)
    pieces = ["a", "B", "1", ",", ";", '"', "'", " ", "\t", "\n", "\r", "=", "-", ".", "é"]

    def texts(most):
        return sorted({"".join(rng.choices(pieces, k=rng.randint(1, 3)))
                       for _ in range(rng.randint(1, most))})

    fields = texts(2)
    values = {key: {field: rng.choice(["123", "1.50", "true", "", 7, False]) for field in fields}
              for key in texts(3)}
    name = rng.choice(["out.csv", "out.tsv"])
    fill(ashlar, values)
    ashlar("export", name)
    ashlar.run("copy", "import", name)
    assert stored(ashlar, "copy") == {key: {"key": key, **row} for key, row in values.items()}


@pytest.mark.parametrize("document", [{"": "1", "a": 2}, {"value.key": "1"},
                                      {"value.key": 1, "key": 2, "value.value.key": 3}])
def test_names_like_the_key_column_and_empty_ones_survive_a_table(ashlar, document):
    fill(ashlar, {"a": document})
    ashlar("export", "out.csv")
    ashlar.run("copy", "import", "out.csv")
    assert stored(ashlar, "copy") == {"a": {"key": "a", **document}}


def test_a_table_without_types_guards_only_the_name_key(ashlar):
    load(ashlar, "key,value.key,value.value.key\r\na,1,2\r\n")
    assert stored(ashlar) == {"a": {"key": 1, "value.value.key": 2}}


def test_a_table_of_empty_documents_has_whole_rows(ashlar):
    fill(ashlar, {"a": {}})
    assert rows_of(ashlar("export", "--format", "csv").stdout) == [["key", "value"], ["a", ""]]


def test_a_table_with_every_cell_in_quotes_is_no_export(ashlar):
    load(ashlar, '"key","price, net"\r\n"a","1.5"\r\n')
    assert stored(ashlar) == {"a": {"key": "a", "price, net": 1.5}}


def test_a_query_guards_formulas_and_quotes_padded_cells(ashlar):
    fill(ashlar, {"a": {"t": "=1; 2 "}})
    assert ashlar("find", "a", "--format", "csv").out == "key,t\r\na,\"'=1; 2 \"\r\n"


def test_a_limit_on_the_temporary_file_is_an_io_error(ashlar):
    fill(ashlar, {f"k:{n}": {"text": "x" * 100_000} for n in range(40)})
    script = 'trap "" XFSZ; ulimit -f 1000; exec "$0" db find k: --format csv'
    done = subprocess.run(["sh", "-c", script, ashlar.path], cwd=ashlar.folder,
                          capture_output=True, text=True, check=False)
    assert done.returncode == 8
    assert "File too large (TMPDIR chooses the folder)" in done.stderr
