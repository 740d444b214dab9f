"""ASHLAR_COMPAT=0.2 restores the rules of that release's import."""

import pytest
from imports import load, refused, stored


@pytest.fixture(autouse=True)
def release_0_2(ashlar):
    ashlar.environment["ASHLAR_COMPAT"] = "0.2"


@pytest.mark.parametrize("content", ["id,n\na,1\na,2\n", '{"id":"a","n":1}\n{"id":"a","n":2}\n'])
def test_a_repeated_id_replaces_the_earlier_row(ashlar, content):
    load(ashlar, content)
    ashlar("import", "-", stdin=content)
    assert stored(ashlar) == {"a": {"id": "a", "n": 2}}


def test_numbers_need_the_option_and_start_at_one(ashlar):
    for content in "n\n1\n", '{"n":1}', '{"a":{"n":1},"b":{"n":2}}':
        assert "--number" in refused(ashlar, content)
    load(ashlar, "n\n1\n2\n", "--number")
    assert '"overwritten": 1' in load(ashlar, "n\n3\n", "--number", "--json").out
    assert stored(ashlar) == {"1": {"n": 3}, "2": {"n": 2}}


def test_the_only_array_is_unwrapped(ashlar):
    load(ashlar, '{"customer": "x", "items": [{"n": 1}, {"n": 2}]}', "--number")
    assert stored(ashlar) == {"1": {"n": 1}, "2": {"n": 2}}


def test_column_types_and_options_that_override_them(ashlar):
    content = 'id,a,b,c,d,e\nx,NA,+1.5,73000000000000000,"3.10",1\ny,2,-1,4,"4",2\n'
    load(ashlar, content)
    assert list(stored(ashlar)["x"].values()) == ["x", "NA", "+1.5", "73000000000000000", 3.1, 1]
    load(ashlar, content, "--numeric", "a,b,c", "--text", "d")
    assert list(stored(ashlar)["x"].values()) == ["x", None, 1.5, 73000000000000000, "3.10", 1]


@pytest.mark.parametrize("release, key", [("0.3", "id"), ("0.2", "key")])
def test_a_header_may_name_its_columns_by_dates(ashlar, release, key):
    ashlar.environment["ASHLAR_COMPAT"] = release
    load(ashlar, f"{key},2024-01-01,2024-01-02\nE1,09:00,10:00\nE2,08:30,09:00\n")
    assert stored(ashlar)["E2"]["2024-01-01"] == "08:30"


def test_an_unknown_release_is_refused(ashlar):
    ashlar.environment["ASHLAR_COMPAT"] = "2"
    assert "ASHLAR_COMPAT is 0.2 or 0.3, not '2'" in refused(ashlar, "id\na\n")
