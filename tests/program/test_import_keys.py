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
    assert 'the field "id" repeats "elm"' in message and "--key" in message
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
    assert set(stored(ashlar)) == {"x%3ay:z", "x:y%3az", "x%253Ay:z"}


def test_a_key_column_may_have_a_comma_in_its_name(ashlar):
    load(ashlar, '"a, b",a,b\nk,1,2\n', "--key", "a, b")
    assert list(stored(ashlar)) == ["k"]


@pytest.mark.parametrize("options", [[], ["--number"]])
def test_a_single_record_with_an_array_keeps_its_other_fields(ashlar, options):
    plot = {"owner": "Wren", "count": 2, "trees": TREES}
    assert "--array" in load(ashlar, json.dumps(plot), *options).err
    assert stored(ashlar) == {"1": plot}


@pytest.mark.parametrize("fields", ['"owner": "Wren"', '"total": 42, "status": "paid"'])
def test_no_field_beside_an_array_is_dropped(ashlar, fields):
    content = f'{{{fields}, "trees": [{{"id": 1}}]}}'
    message = refused(ashlar, content)
    assert fields.split(":")[0] in message and '--array "trees"' in message
    load(ashlar, content, "--format", "json")
    assert stored(ashlar) == {"1": json.loads(content)}


@both_forms
@pytest.mark.parametrize("other", [
    {"item": "rope", "price": 9}, {"name": "Wren"}, {"name": "rope", "age": 2, "price": 9}])
def test_a_guessed_key_replaces_no_other_table(ashlar, form, other):
    users = [{"id": 1, "name": "Wren", "age": 31}, {"id": 2, "name": "Basil", "age": 44}]
    load(ashlar, form(users))
    content = form([{"id": 7, **other}, {"id": 2, **other}])
    for done in (load(ashlar, content, code=2), load(ashlar, content, "--check", code=2),
                 ashlar("import", "-", stdin=content, code=2)):
        assert 'the key "2" would replace' in done.err and "--prefix" in done.err
    assert stored(ashlar) == numbered(users)
    load(ashlar, content, "--replace")
    assert stored(ashlar)["2"] == {"id": 2, **other}


@both_forms
def test_the_same_table_updates_also_with_a_new_column(ashlar, form):
    rows = [{"id": n, "name": f"n{n}", "age": n % 7} for n in range(1, 600)]
    load(ashlar, form(rows))
    rows = [{**row, "age": 9} for row in rows]
    assert "599 entries that the database had" in load(ashlar, form(rows)).err
    rows = [{**row, "city": "Cork"} for row in rows]
    ashlar("import", "-", stdin=form(rows))
    assert stored(ashlar) == numbered(rows)


def test_a_guessed_key_replaces_no_collection(ashlar):
    load(ashlar, json_lines([{"key": "oak", "type": "set", "elements": ["m"]},
                             {"key": "x", "value": 1}]))
    assert "line 3, the key" in load(ashlar, as_csv(VISITS[:2]), code=2).err


@both_forms
def test_rows_with_one_key_must_be_equal(ashlar, form):
    assert '"elm"' in refused(ashlar, form(VISITS), "--key", "id")
    assert "--keep-last" in ashlar("import", "-", "--key", "id", stdin=form(VISITS), code=2).err
    load(ashlar, form(VISITS[:2] * 2), "--key", "id")
    load(ashlar, form(VISITS), "--key", "id", "--keep-last")
    assert stored(ashlar) == {row["id"]: row for row in VISITS}


@pytest.mark.long
def test_rows_that_differ_are_found_beyond_what_memory_holds(ashlar):
    content = as_csv([{"id": n % 400_000, "n": n} for n in range(400_001)])
    assert "line 400002," in refused(ashlar, content, "--key", "id")


def test_ids_that_are_one_number_lose_no_row(ashlar):
    assert 'the key "1" too' in refused(ashlar, "id,n\n1,a\n1.0,b\n")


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
