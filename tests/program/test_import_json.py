"""`import` of JSON documents, entries and mongoexport's output."""

import json

import pytest
from imports import PEOPLE, PEOPLE_BY_ID, json_lines, load, refused, stored


def test_long_ids_and_numbers_keep_their_digits(ashlar):
    lines = [f'{{"id":912345678901234567{n},"rate":0.12345678901234567890,"price":5.10}}'
             for n in range(3)]
    load(ashlar, "\n".join(lines), "--prefix", "t:")
    assert ashlar("prefix", "t:").out.splitlines() == [
        f"t:912345678901234567{n}\t{line}" for n, line in enumerate(lines)]


def test_a_rounded_id_is_refused(ashlar):
    assert '"9.12e+18" seems to have been rounded' in refused(ashlar, '{"id": 9.12e+18}')
    assert "line 3, the id" in refused(ashlar, "id;n\n5;1\n9,12E+18;2\n")


@pytest.mark.parametrize("document, options, key", [
    ({"key": "c", "id": "b", "_id": "a"}, [], "a"),
    ({"key": "c", "ID": "b"}, [], "b"),
    ({"key": "c", "value": 1, "unit": "kg"}, [], "c"),
    ({"key": "c", "value": 1, "type": "int"}, [], "c"),
    ({"key": 5, "value": 1}, [], "5"),
    ({"key": "c", "value": 1}, ["--key", "key"], "c"),
    ({"user": {"mail": "é@x"}}, ["--key", "user.mail"], "é@x"),
    ({"_id": {"a": 1}}, [], '{"a":1}'),
])
def test_the_key_of_a_document(ashlar, document, options, key):
    load(ashlar, json.dumps(document), *options)
    assert stored(ashlar) == {key: document}


def test_entries_take_a_prefix(ashlar):
    load(ashlar, '[{"key": "a", "value": 1}]', "--prefix", "p:")
    assert stored(ashlar) == {"p:a": 1}


def test_a_document_among_entries_is_refused(ashlar):
    done = load(ashlar, '{"key": "a", "value": 1}\n{"key": "b", "valeu": 2}\n', code=2)
    assert 'line 2, column 14: unknown member "valeu"' in done.err and "--key FIELD" in done.err
    assert not (ashlar.folder / "db").exists()


@pytest.mark.parametrize("first", [
    "Exported today", '{"key": "x"}', '{"key": "x", "value": {', '{"key": "x", "value":', "{",
    '{"key": "x", "value": "cut', '{"key": "x", "value": 1} more', "// note"])
def test_a_bad_first_line_of_entries_can_be_skipped(ashlar, first):
    entries = json_lines({"key": key, "value": 1} for key in "abc")
    done = load(ashlar, f"{first}\n{entries}", "--skip-bad", "--json", code=1)
    assert json.loads(done.out) == {"imported": 3, "expired": 0, "bad": 1}
    assert "line 1," in done.err
    assert stored(ashlar) == {"a": 1, "b": 1, "c": 1}


@pytest.mark.parametrize("content, place, words", [
    ('{"id": 1, "a": [1, 2,]}', "line 1, column 21", "trailing comma"),
    ('[\r\n {\r\n  "id": 1,\r\n }\r\n]', "line 3, column 10", "trailing comma"),
    ('{"id": 1},\n{"id": 2}', "line 1, column 10", "trailing comma"),
    ('{"id": 1, "s": "NaN,]", "a": NaN}', "line 1, column 30", "NaN"),
    ('\n{"id": 1, "a": -Infinity}', "line 2, column 16", "Infinity"),
    ("{'id': 1}", "line 1, column 2", "single quotes"),
    ("{“id”: 1}", "line 1, column 2", "typographic quotes"),
    ('{"id": 007}', "line 1, column 8", "leading zero"),
    ('{"id": 1, "a": None}', "line 1, column 16", "null"),
    ('{"_id": ObjectId("65")}', "line 1, column 9", "mongoexport"),
    ('// people\n[\n{"id": 1}\n]', "line 1, column 1", "comment"),
    ('```json\n{\n"id": 1}\n```', "line 1, column 1", "code fence"),
    ('{"id": 1, "a": ', "line 1, column 16", "cut short"),
    ('{"id": 1, "a": tru', "line 1, column 16", "cut short"),
    ("[1, 2]", "line 1, column 2", "an object is expected"),
    ('{"id": null}', "line 1", 'the key field "id" is empty'),
    ('{"users": [{"id": 1}], "d": {"teams": [{"id": 2}]}}', "line 1", '"users" or "d.teams"'),
    ('{"users": [{"id": 1}]}\n{"users": [{"id": 2}]}', "line 1", "--array FIELD"),
    ('{"n": 1,\n "users": [{"id": NaN}]}', "line 2, column 19", "NaN"),
    ('{"key": "l", "type": "list", "elements": ["a"], "more": true}', "line 1", "continues"),
])
def test_faults_are_named_with_their_place(ashlar, content, place, words):
    message = refused(ashlar, content)
    assert place in message and words in message


@pytest.mark.parametrize("content, words", [
    ('[{"id": 1},\n]', "line 1, column 11: a trailing comma"),
    ('[{"id": 1}\n', "line 2, column 1: the file ends before the ]"),
    ('[{"id": 1}\n{"id": 2}]', "line 2, column 1: a comma is missing"),
    ('{"id": 1}\r{"n": 2}', 'line 2, the key field "id" is missing'),
])
def test_a_file_is_checked_before_anything_is_stored(ashlar, content, words):
    assert words in refused(ashlar, content)


def test_a_corrected_file_is_stored_once_and_a_pipe_up_to_its_fault(ashlar):
    content = '{"n": 1}\n{"n": 2}\n{"n": x}\n'
    assert "line 3" in refused(ashlar, content)
    load(ashlar, content.replace("x", "3"))
    assert len(stored(ashlar)) == 3
    ashlar.run("piped", "import", "-", stdin=content, code=2)
    assert len(stored(ashlar, "piped")) == 2


@pytest.mark.parametrize("value", ['{"a":1,"a":2}', '{"a":%s}' % ("[" * 256 + "]" * 256)],
                         ids=["twice", "deep"])
def test_what_queries_could_not_read_is_refused(ashlar, value):
    entry = f'{{"key": "k", "value": {value}}}'
    assert "line 1" in refused(ashlar, value, "--number")
    assert "--format entries" in refused(ashlar, entry)
    load(ashlar, entry, "--format", "entries")
    ashlar.run("copy", "import", "-", stdin=ashlar("export").stdout)
    assert ashlar.run("copy", "get", "k").out == value + "\n"


def test_a_broken_element_of_an_indented_array_is_skipped_whole(ashlar):
    people = [{"id": n, "name": f"n{n}", "pets": [{"id": 100 + n}]} for n in range(3)]
    text = json.dumps(people, indent=2).replace('"n1"', '"n1')
    assert "1 bad line" in load(ashlar, text, "--skip-bad", code=1).err
    assert stored(ashlar) == {"0": people[0], "2": people[2]}


def test_a_broken_one_line_array_is_not_skipped_in_silence(ashlar):
    done = load(ashlar, '[{"id": 1}, {"id": 2, {"id": 3}]', "--skip-bad", code=2)
    assert "the rest of the array cannot be read" in done.err


def test_a_document_that_is_too_deep_is_a_bad_line(ashlar):
    lines = '{"id": 1}\n{"id": 2, "a": %s}\n' % ("[" * 256 + "]" * 256)
    assert "deeper than 256" in load(ashlar, lines, "--skip-bad", code=1).err
    assert list(stored(ashlar)) == ["1"]


def test_joined_files(ashlar):
    load(ashlar, '\ufeff[{"id": 1}]\n\ufeff[]\n[{"id": 2}]{"id": 3}{"id": 4}')
    assert list(stored(ashlar)) == ["1", "2", "3", "4"]


def test_mongoexport_values_are_found_by_filters(ashlar):
    load(ashlar, json_lines(
        {"_id": {"$oid": f"{n:024x}"}, "seen": {"$date": f"2023-0{n}-05T08:00:00Z"},
         "logins": {"$numberLong": str(n * 10)}} for n in (1, 2, 3)))
    assert list(stored(ashlar)) == [f"{n:024x}" for n in (1, 2, 3)]
    for condition in ("logins > 15", 'seen > "2023-02"'):
        assert len(ashlar("find", "where", condition).out.splitlines()) == 2


def test_mongoexport_types(ashlar):
    kept = [{"$numberDouble": "NaN"}, {"$oid": "a", "b": 1}, {"$timestamp": {"t": 1, "i": 2}},
            '{"$oid":"a"}', {"$date": 10**18}]
    plain = [
        ({"$numberInt": "-3"}, -3),
        ({"$numberDecimal": "1.50"}, 1.5),
        ({"$numberLong": "9123456789012345678"}, 9123456789012345678),
        ({"$date": {"$numberLong": "1700000000123"}}, "2023-11-14T22:13:20.123Z"),
        ({"$date": {"$numberLong": "-1"}}, "1969-12-31T23:59:59.999Z"),
        ({"$date": 86_400_000}, "1970-01-02T00:00:00Z"),
        ({"$date": "2024-03-01T01:00:00.000+0530"}, "2024-02-29T19:30:00Z"),
        ({"$binary": {"base64": "AAECAwQFBgcICQoLDA0ODw==", "subType": "04"}},
         "00010203-0405-0607-0809-0a0b0c0d0e0f"),
        ({"$ref": "pets", "$id": {"$oid": "ab"}}, {"$ref": "pets", "$id": "ab"}),
    ]
    load(ashlar, json.dumps({"_id": 1, "kept": kept, "plain": [given for given, _ in plain]}))
    assert stored(ashlar)["1"] == {"_id": 1, "kept": kept, "plain": [value for _, value in plain]}


def test_entries_are_stored_as_written(ashlar):
    load(ashlar, '{"key": "a", "value": {"n": {"$numberLong": "1"}}}')
    assert stored(ashlar) == {"a": {"n": {"$numberLong": "1"}}}


@pytest.mark.parametrize("wrapper, options", [
    ('{"users": %s}', []),
    ('{"note": "[{\\"", "tags": ["a"], "users": %s, "page": {"id": 7}}\r\n', ["--key", "id"]),
    ('{"data": {"users": %s}}', []),
    ('{"id": 9, "users": [{"id": 8}], "data": {"users": %s}}', ["--array", "data.users"]),
    ('{"users": []}\n{"users": %s}\n', ["--array", "users"]),
])
def test_an_array_inside_an_object(ashlar, wrapper, options):
    done = load(ashlar, wrapper % json.dumps(PEOPLE, indent=1), *options)
    assert stored(ashlar) == PEOPLE_BY_ID
    assert ("the documents are the elements of" in done.err) == ("--array" not in options)


@pytest.mark.parametrize("document, options", [
    ({"items": [{"id": 5}], "id": 1}, []),
    ({"items": [{"id": 5}], "order": {"no": 1}}, ["--key", "order.no"]),
    ({"items": [{"id": 5}]}, ["--format", "json", "--number"]),
])
def test_a_document_with_an_array_stays_whole(ashlar, document, options):
    load(ashlar, json.dumps(document), *options)
    assert stored(ashlar) == {"1": document}


@pytest.mark.parametrize("content, words", [
    ('{"people":\n[{"id": 1}]}', 'line 2, the object that ends here has no array "users"'),
    ('[{"id": 1}]', "line 1, an object around the array"),
    ('{"users": [], "total"', "cut short"),
    ('{"users": [', "cut short"),
])
def test_a_named_array_must_be_there(ashlar, content, words):
    assert words in refused(ashlar, content, "--array", "users")


def test_entries_with_an_unknown_expiry_are_refused(ashlar):
    assert "expires_at_ms" in refused(ashlar, '{"key": "a", "value": 1, "ttl": 5}')


@pytest.mark.parametrize("text", ["a", "a" * 3_000_000], ids=["held", "too large to hold"])
def test_a_first_collection_of_several_lines_is_complete(ashlar, text):
    head = {"key": "l", "type": "list"}
    lines = [{**head, "key": "cut", "elements": ["x"], "more": True}]
    lines += [{**head, "offset": n, "elements": [f"{text}{n}"], "more": n < 4} for n in range(5)]
    load(ashlar, json_lines(lines), "--skip-bad", code=1)
    exported = [json.loads(line) for line in ashlar("export").out.splitlines()]
    elements = [(line["key"], each) for line in exported for each in line["elements"]]
    assert elements == [("l", f"{text}{n}") for n in range(5)]
