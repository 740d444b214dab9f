"""Filters, updates and sorts as they are typed on a command line."""

import json

import pytest

NUMBERS = {"price": "19.90", "rate": "1.234567890123456789", "balance": "12345678901234567.89"}


def load(ashlar, documents):
    lines = [f'{{"key": "{key}", "value": {text}}}\n' for key, text in documents.items()]
    ashlar("import", "-", stdin="".join(lines))


def stored(ashlar, key):
    return ashlar("get", key).out.strip()


def found(ashlar, query):
    return [json.loads(line)["key"] for line in ashlar("find", query).out.splitlines()]


def test_is_not_null_needs_a_value(ashlar):
    load(ashlar, {"u:1": "{}", "u:2": '{"gone": "May"}', "u:3": '{"gone": null}'})
    assert ashlar("delete", "u:", "where gone is not null").out == "1 deleted\n"
    assert found(ashlar, "u:") == ["u:1", "u:3"]


def test_numbers_keep_their_digits(ashlar):
    members = ",".join(f'"{name}":{number}' for name, number in NUMBERS.items())
    load(ashlar, {"a:1": f"{{{members}}}"})
    ashlar("setpath", "a:1", "owner", '"Ann"')
    ashlar("update", "a: where true rename owner to name, max price 19.9, multiply rate by 1")
    assert stored(ashlar, "a:1") == f'{{{members},"name":"Ann"}}'
    for name, number in NUMBERS.items():
        assert ashlar("getpath", "a:1", name).out.strip() == number
        for form in ["jsonl", "table", "csv"]:
            assert number in ashlar("find", "a: select", name, "--format", form).out
            assert number in ashlar("find", "a:", "--format", form).out
    ashlar("update", "a: where true increment balance by 0.10")
    assert ashlar("getpath", "a:1", "balance").out.strip() == "12345678901234567.99"


@pytest.mark.parametrize("number, change, result", [
    ("19.90", "multiply n by 3", "59.7"),
    ("0.1", "increment n by 0.2", "0.3"),
    ("1.10", "increment n by -1", "0.1"),
    ("100", "multiply n by 1.1", "110.0"),
    ("0.3333333333333333", "multiply n by 0.3333333333333333", "0.11111111111111109"),
    ("1e300", "increment n by 1e-300", "1e300"),
    ("1e-300", "multiply n by 1e-300", "0.0"),
])
def test_fractions_are_computed_in_decimal(ashlar, number, change, result):
    load(ashlar, {"d:1": f'{{"n": {number}}}'})
    ashlar("update", "d: where true", change)
    assert json.loads(stored(ashlar, "d:1"))["n"] == float(result)


@pytest.mark.parametrize("change, tags", [
    ("addtoset t 2, t 4", "[1,2,3,4]"),
    ('pull t {"$gte": 2}', "[1]"),
    ("pop t first, multiply t.$[] by 10", "[20,30]"),
    ('push t {"$each": [4, 5], "$slice": -3}', "[3,4,5]"),
    ('{"$min": {"t.$[]": 2}, "$pop": {"t": 1}}', "[1,2]"),
])
def test_array_changes(ashlar, change, tags):
    load(ashlar, {"d:1": '{"t": [1, 2, 3]}'})
    assert ashlar("update", "d:", 'where {"t": {"$mod": [3, 0]}}', change).out == "1 updated\n"
    assert stored(ashlar, "d:1") == f'{{"t":{tags}}}'


def test_an_upsert_prints_the_new_key(ashlar):
    upsert = ["update", "page: where _id = 'home' increment hits setoninsert new = true upsert"]
    assert ashlar(*upsert).out == "1 inserted: page:home\n"
    assert ashlar(*upsert).out == "1 updated\n"
    assert stored(ashlar, "page:home") == '{"_id":"home","hits":2,"new":true}'
    reply = ashlar.run("--json", "db", "update", "page: where n = 1 set m = 2 upsert key page:x")
    assert json.loads(reply.out) == {"updated": 0, "inserted": "page:x"}


def test_like_and_collation_on_an_indexed_field_with_a_hyphen(ashlar):
    names = ["Zoe", "adam", "Émile"]
    load(ashlar, {f"u:{name}": json.dumps({"e-mail": f"{name}@b.org"}) for name in names})
    ashlar("index", "create mail on u: fields e-mail, tags.0")
    assert found(ashlar, "u: where e-mail like 'a%.org' plan index mail") == ["u:adam"]
    assert found(ashlar, "u: order by e-mail collation en") == ["u:adam", "u:Émile", "u:Zoe"]


def test_a_sign_before_a_sort_field_is_its_direction(ashlar):
    ashlar("set", "f:1", '{"size": 1, "-size": 2}')
    ashlar("set", "f:2", '{"size": 2, "-size": 1}')
    assert found(ashlar, "f: order by -size") == ["f:2", "f:1"]
    assert found(ashlar, 'f: order by $["-size"] desc') == ["f:1", "f:2"]


def test_explain_shows_the_types_of_fields(ashlar):
    ashlar("set", "f:1", '{"size": 1}')
    assert ashlar("explain", 'f: where size = "1" order by sise').out.endswith(
        "  size -- in 1: 1 number\n  sise -- in none\n")
