"""The keys of `import`: guessed, composite and numbered. No row is lost to a guess."""

import json
import subprocess
import time

import pytest
from imports import json_lines, load, refused, stored

VISITS = [{"id": "elm", "week": 1}, {"id": "oak", "week": 1}, {"id": "elm", "week": 2},
          {"id": "ash", "week": 2}]
TREES = [{"tree": "elm", "height": 12}, {"tree": "oak", "height": 30}]


def as_csv(rows):
    return "".join(",".join(map(str, cells)) + "\n"
                   for cells in [rows[0], *(row.values() for row in rows)])


def as_arrays(rows):
    return json.dumps([list(rows[0]), *(list(row.values()) for row in rows)], indent=1)


def wrapped(rows):
    return json.dumps({"totalCount": len(rows), "rows": rows, "next_page": None})


def numbered(rows, prefix="", first=1):
    return {f"{prefix}{number}": row for number, row in enumerate(rows, first)}


every_form = pytest.mark.parametrize("form", [as_csv, json_lines, json.dumps, as_arrays, wrapped])
both_forms = pytest.mark.parametrize("form", [as_csv, json_lines])


@every_form
def test_a_guessed_key_that_repeats_gives_way_to_numbers(ashlar, form):
    message = load(ashlar, form(VISITS)).err
    assert 'warning: the field "id" repeats "elm"' in message and "--key" in message
    assert stored(ashlar) == numbered(VISITS)


@both_forms
def test_a_guessed_key_with_gaps_gives_way_to_numbers(ashlar, form):
    load(ashlar, form([{"id": name, "n": n} for n, name in enumerate(["a", "", "b", ""])]))
    assert {key: row["n"] for key, row in stored(ashlar).items()} == numbered(range(4))


def test_a_table_from_a_pipe_is_checked_like_a_file(ashlar):
    ashlar("import", "-", stdin=as_csv(VISITS))
    assert stored(ashlar) == numbered(VISITS)


def test_streamed_json_is_numbered_from_the_first_repeat_on(ashlar):
    rows = [{"id": key, "n": n} for n, key in enumerate([2, 1, 2, 3, 4])]
    assert "from there on" in ashlar("import", "-", stdin=json_lines(rows)).err
    assert stored(ashlar) == {"2": rows[0], "1": rows[1], **numbered(rows[2:], first=3)}


@pytest.mark.long
@both_forms
@pytest.mark.parametrize("is_pipe", [False, True])
def test_a_repeat_is_found_beyond_what_memory_holds(ashlar, form, is_pipe):
    content = form([{"id": n} for n in [*range(800_000, 0, -1), 799_990]])
    done = ashlar("import", "-", stdin=content) if is_pipe else load(ashlar, content)
    assert 'repeats "799990"' in done.err
    assert ashlar("count").out == "800001\n"


@every_form
def test_numbers_continue_in_a_second_import(ashlar, form):
    message = load(ashlar, form(TREES), "--prefix", "t:").err
    assert "are numbered" in message and "warning" not in message
    again = ashlar("import", "-", "--number", "--prefix", "t:", stdin=form(TREES))
    assert '"t:3" to "t:4"' in again.err
    assert stored(ashlar) == numbered(TREES * 2, "t:")


def test_numbers_start_after_the_highest_and_spare_collections(ashlar):
    old = dict.fromkeys(["9", "10", "99 bottles", "0500", "9" * 30], 0)
    kept = {"key": "11", "type": "set", "elements": ["m"]}
    load(ashlar, json_lines([*({"key": key, "value": 0} for key in old), kept]))
    load(ashlar, as_csv(TREES), "--batch", "1")
    *entries, last = map(json.loads, ashlar("export").out.splitlines())
    assert last == kept
    assert {each["key"]: each["value"] for each in entries} == {**old, **numbered(TREES, first=12)}


def test_a_unique_index_refuses_only_its_numbered_row(ashlar):
    ashlar("index", "create", "names", "fields tree unique")
    assert "line 4" in load(ashlar, as_csv([*TREES, TREES[0]]), "--skip-bad", code=1).err
    assert stored(ashlar) == numbered(TREES)


def test_numbers_continue_after_a_kill(ashlar):
    command = [ashlar.path, "db", "import", "-", "--batch", "1"]
    with subprocess.Popen(command, cwd=ashlar.folder, stdin=subprocess.PIPE) as process:
        process.stdin.write(json_lines(TREES).encode())
        process.stdin.flush()
        deadline = time.monotonic() + 120
        while ashlar("count", code=None).out != "2\n":
            assert process.poll() is None and time.monotonic() < deadline
        process.kill()
    load(ashlar, as_csv(TREES))
    assert stored(ashlar) == numbered(TREES * 2)


@both_forms
@pytest.mark.parametrize("options", [["--key", "id,Week"], ["--key", "id", "--key", "week"]])
def test_composite_keys(ashlar, form, options):
    assert '"day"' in refused(ashlar, form(VISITS), *options, "--key", "day")
    load(ashlar, form(VISITS), *options, "--prefix", "v:")
    assert stored(ashlar) == {f"v:{row['id']}:{row['week']}": row for row in VISITS}


def test_different_parts_never_make_the_same_key(ashlar):
    load(ashlar, "a,b\nx:y,z\nx,y:z\nx%3Ay,z\n", "--key", "a,b")
    assert set(stored(ashlar)) == {"x%3Ay:z", "x:y:z", "x%253Ay:z"}


def test_a_key_column_may_have_a_comma_in_its_name(ashlar):
    load(ashlar, '"a, b",a,b\nk,1,2\n', "--key", "a, b")
    assert list(stored(ashlar)) == ["k"]


@pytest.mark.parametrize("options", [[], ["--number"]])
def test_a_single_record_with_an_array_keeps_its_other_fields(ashlar, options):
    plot = {"owner": "Wren", "count": 2, "trees": TREES}
    assert "--array" in load(ashlar, json.dumps(plot), *options).err
    assert stored(ashlar) == {"1": plot}


def test_skipped_fields_of_a_wrapper_are_named(ashlar):
    message = load(ashlar, '{"owner": "Wren", "trees": [{"id": 1}]}').err
    assert message.startswith("warning:") and '"owner"' in message


@pytest.mark.parametrize("wrapper, options", [
    ("%s", []), ('{"languages": %s}', []), ('{"v": 1, "a": {"b": %s}}', ["--members", "a.b"])])
def test_an_object_that_maps_keys_to_documents(ashlar, wrapper, options):
    languages = {"fi": {"id": 1, "dialects": [{"n": 1}]}, "id": {"id": 1}, "ñ": {}}
    load(ashlar, wrapper % json.dumps(languages, indent=1), *options)
    assert stored(ashlar) == languages


def test_a_bad_member_is_named_with_its_line(ashlar):
    assert "line 2, column 6" in refused(ashlar, '{\n"a": 1}', "--members", ".")
    assert 'no object "b"' in refused(ashlar, '{"a": {}}', "--members", "b")


@pytest.mark.parametrize("form", [json.dumps, json_lines])
def test_rows_that_are_arrays(ashlar, form):
    rows = form([["a", 1], ["b"]])
    assert "--columns" in refused(ashlar, rows)
    assert "has 2 cells" in refused(ashlar, rows, "--columns", "id")
    load(ashlar, rows, "--columns", "id,n")
    assert stored(ashlar) == {"a": {"id": "a", "n": 1}, "b": {"id": "b", "n": None}}
