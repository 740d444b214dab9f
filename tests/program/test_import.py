"""What all formats of `import` share: detection, encodings, keys, the report and durability."""

import bz2
import csv
import gzip
import io
import json
import lzma
import os
import subprocess
import time

import pytest
from imports import PEOPLE, PEOPLE_BY_ID, json_lines, load, refused, stored


def table(delimiter):
    text = io.StringIO()
    writer = csv.DictWriter(text, PEOPLE[0], delimiter=delimiter, lineterminator="\n")
    writer.writeheader()
    writer.writerows(PEOPLE)
    return text.getvalue()


ENTRIES = [{"key": key, "value": value} for key, value in PEOPLE_BY_ID.items()]
FORMATS = {
    "entries": json_lines(ENTRIES),
    "indented entries": "\n".join(json.dumps(entry, indent=2) for entry in ENTRIES),
    "lines": json_lines(PEOPLE),
    "array": json.dumps(PEOPLE, indent=2, ensure_ascii=False),
    "one-line array": json.dumps(PEOPLE),
    "commas": table(","),
    "semicolons": table(";"),
    "tabs": table("\t"),
}
SAVED_AS = {
    "plain": str.encode,
    "marked crlf": lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
    "cr": lambda text: text.replace("\n", "\r").encode(),
    "utf-16": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "utf-16be": lambda text: ("\ufeff" + text).encode("utf-16-be"),
    "utf-32": lambda text: text.encode("utf-32"),
    "utf-32be": lambda text: ("\ufeff" + text).encode("utf-32-be"),
    "gzipped utf-16": lambda text: gzip.compress(text.encode("utf-16")),
    "two gzip members": lambda text: b"".join(
        gzip.compress(part.encode()) for part in (text[:30], text[30:])),
}


@pytest.mark.parametrize("saved_as", SAVED_AS)
@pytest.mark.parametrize("form", FORMATS)
def test_every_format_gives_the_same_documents(ashlar, form, saved_as):
    data = SAVED_AS[saved_as](FORMATS[form])
    if (list(FORMATS).index(form) + list(SAVED_AS).index(saved_as)) % 2:
        load(ashlar, data)
    else:
        ashlar("import", "-", stdin=data)
    assert stored(ashlar) == PEOPLE_BY_ID


@pytest.mark.parametrize("form", ["entries", "lines", "commas"])
def test_windows_1252_needs_its_name(ashlar, form):
    data = FORMATS[form].encode("cp1252")
    message = refused(ashlar, data)
    assert f"line {2 if form == 'commas' else 1}," in message
    assert "0xE8 is not UTF-8" in message and "--encoding windows-1252" in message
    load(ashlar, data, "--encoding", "windows-1252")
    assert stored(ashlar) == PEOPLE_BY_ID


@pytest.mark.parametrize("encoding", ["utf-16le", "utf-16be", "utf-32le", "utf-32be"])
@pytest.mark.parametrize("form", FORMATS)
def test_a_file_without_a_mark_needs_its_encoding(ashlar, form, encoding):
    data = FORMATS[form].encode(encoding)
    for options in [], ["--skip-bad"], ["--encoding", encoding[:-2]]:
        assert "--encoding utf-" in refused(ashlar, data, *options)
    load(ashlar, data, "--encoding", encoding)
    assert stored(ashlar) == PEOPLE_BY_ID


@pytest.mark.parametrize("encoding", ["utf-16le", "utf-16be"])
@pytest.mark.parametrize("text, options", [
    ("1,x", ["--columns", "id,a"]),
    ("id,a\n1,x\n", ["--format", "csv", "--header", "2"]),
    ("имя\nанна\n", []),
    ("上海\n北京\n", ["--skip-bad"]),
    ('{"rows": [{"id": 1}]}', ["--array", "rows"]),
    ('{"id": 1}\n', ["--format", "json", "--skip-bad"]),
], ids=range(6))
def test_no_option_lets_unmarked_utf16_pass_as_utf8(ashlar, text, options, encoding):
    assert "--encoding utf-16le" in refused(ashlar, text.encode(encoding), *options)


def test_utf8_may_have_zero_bytes(ashlar):
    load(ashlar, "id,a\n1,x\0y\n")
    load(ashlar, "id,a\n2,x\0\n", "--encoding", "utf-8")
    load(ashlar, "key,a\r\n\0,z\r\n")
    load(ashlar, '\0\0\0\0\n{"id": 3, "a": "w"}\n', "--skip-bad", code=1)
    assert [row["a"] for row in stored(ashlar).values()] == ["z", "x\0y", "x\0", "w"]


def test_a_mark_overrides_the_option(ashlar):
    load(ashlar, FORMATS["commas"].encode("utf-16"), "--encoding", "windows-1252")
    assert stored(ashlar) == PEOPLE_BY_ID


def test_characters_survive_the_boundaries_of_blocks(ashlar):
    text = "a😀é表" * 20_000
    load(ashlar, f"id,text\n1,{text}\n".encode("utf-16"))
    assert stored(ashlar)["1"]["text"] == text


def test_invalid_utf16_names_its_line(ashlar):
    data = "id,a\n1,x\n2,\ud800y\n".encode("utf-16", "surrogatepass")
    assert "line 3, the text is not valid UTF-16" in refused(ashlar, data)
    cut_short = "id,a\n1,x\n2,y".encode("utf-16")[:-1]
    assert "line 3, the text is not valid UTF-16" in refused(ashlar, cut_short)


@pytest.mark.parametrize("content, words", [
    (b"REDIS0010\xfa\tredis-ver", "byte 20: the data ends too early"),
    (b"*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n", "--appendonly yes"),
    (b"PK\x03\x04\x14\x00", "save the sheet as CSV"),
    (b"SQLite format 3\x00\x10", "sqlite3 -json"),
    (lzma.compress(b"id\n1\n"), "xz -dc"),
    (bz2.compress(b"id\n1\n"), "bzip2 -dc"),
    (b"\x16\x00\x00\x00\x02hello\x00", "binary"),
    (b'<?xml version="1.0"?>\n<a/>', "XML"),
    (gzip.compress(b"id,a\n1,2\n")[:-6], "gzip data is damaged"),
], ids=range(9))
def test_unreadable_files_are_named(ashlar, content, words):
    assert words in refused(ashlar, content)


@pytest.mark.parametrize("options", [
    ["--format", "xml"], ["--encoding", "klingon"], ["--delimiter", "ab"], ["--decimal", "x"],
    ["--key", "id", "--number"], ["--text", "nothing"]])
def test_wrong_options_are_named(ashlar, options):
    assert options[0] in refused(ashlar, FORMATS["commas"], *options)


def test_a_missing_file_leaves_no_database(ashlar):
    ashlar("import", "nothing", code=1)
    assert not (ashlar.folder / "db").exists()


def test_an_empty_file_makes_an_empty_database(ashlar):
    assert "0 entries imported" in load(ashlar, "").err
    assert stored(ashlar) == {}


@pytest.mark.parametrize("form", ["lines", "commas"])
def test_keys(ashlar, form):
    assert 'keys come from the field "id"' in load(ashlar, FORMATS[form]).err
    load(ashlar, FORMATS[form], "--key", "zip", "--prefix", "z:")
    load(ashlar, FORMATS[form], "--number", "--prefix", "n:")
    assert stored(ashlar) == {**PEOPLE_BY_ID, **{"z:" + each["zip"]: each for each in PEOPLE},
                              **{f"n:{each['id']}": each for each in PEOPLE}}


@pytest.mark.parametrize("content", ['{"sku": "a", "n": 1}', "sku,n\na,1\n"])
def test_without_a_key_field_it_says_what_to_type(ashlar, content):
    message = load(ashlar, content, "--check").err
    assert "--key FIELD" in message and "--prefix" in message and '"sku", "n"' in message
    assert '"serial"' in refused(ashlar, content, "--key", "serial")


@pytest.mark.parametrize("content", [
    json_lines({"key": "k", "value": {"id": "k", "n": n}} for n in range(3)),
    json_lines({"id": "k", "n": n} for n in range(3)),
    "id,n\nk,0\nk,1\nk,2\n"], ids=range(3))
def test_replaced_lines_are_counted(ashlar, content):
    key = [] if "value" in content else ["--key", "id", "--keep-last"]
    for options in (["--check"], [], ["--batch", "1"]):
        assert "2 lines replaced earlier ones" in load(ashlar, content, *key, *options).err
    assert stored(ashlar) == {"k": {"id": "k", "n": 2}}


def test_overwritten_entries_are_counted_apart(ashlar):
    load(ashlar, "id\na\nb\n")
    assert json.loads(load(ashlar, "id\nb\nb\nc\n", "--key", "id", "--json").out) == {
        "imported": 3, "expired": 0, "bad": 0, "replaced": 1, "overwritten": 1}


def test_repeats_are_counted_beyond_what_memory_holds(ashlar):
    keys = [*range(400_000), 7, 8, 399_999]
    done = ashlar("import", "-", "--key", "id", "--check", "--json",
                  stdin="id\n" + "\n".join(map(str, keys)))
    assert json.loads(done.out)["replaced"] == 3


def test_a_large_import_leaves_nothing_to_replay(ashlar):
    load(ashlar, json_lines({"id": n, "text": "x" * 1000} for n in range(2000)))
    assert json.loads(ashlar("stats", "--json").out)["memtable_entries"] == 0


def test_lines_of_a_live_pipe_are_stored_and_survive_a_kill(ashlar):
    command = [ashlar.path, "db", "import", "-", "--batch", "1"]
    with subprocess.Popen(command, cwd=ashlar.folder, stdin=subprocess.PIPE) as process:
        process.stdin.write(FORMATS["lines"].encode() + b'{"id": 4, "name": "cut')
        process.stdin.flush()
        deadline = time.monotonic() + 120
        while ashlar("count", code=None).out != "3\n" and time.monotonic() < deadline:
            time.sleep(0.05)
        process.kill()
    assert stored(ashlar) == PEOPLE_BY_ID
    ashlar("verify")


def test_a_rollback_undoes_an_import(ashlar):
    (ashlar.folder / "people").write_text(FORMATS["commas"], encoding="utf-8")
    assert ashlar(stdin="begin\nimport people\ncount\nrollback\ncount\n").out == "3\n0\n"


@pytest.mark.long
@pytest.mark.skipif("ASHLAR_SANITIZED" in os.environ, reason="sanitizers use memory")
def test_an_array_streams_within_the_memory_budget(ashlar):
    command = [ashlar.path, "--memory", "64M", "db", "import", "-"]
    with subprocess.Popen(command, cwd=ashlar.folder, stdin=subprocess.PIPE) as process:
        for n in range(1_500_000):
            process.stdin.write(b'%s{"id":%d,"text":"%0200d"}' % (b"," if n else b"[", n, n))
        process.stdin.flush()
        with open(f"/proc/{process.pid}/status", encoding="ascii") as status:
            peak_kib = next(int(line.split()[1]) for line in status if line.startswith("VmHWM"))
        process.stdin.write(b"]")
    assert process.returncode == 0
    assert peak_kib <= (64 + 32) * 1024
    assert ashlar("count").out == "1500000\n"
