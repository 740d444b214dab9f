"""import --milliseconds writes MongoDB's dates as JavaScript's toISOString() does."""

import pytest

from imports import json_lines, load, stored


@pytest.mark.parametrize("date, default, exact", [
    ("2026-05-04T07:00:00Z", "2026-05-04T07:00:00Z", "2026-05-04T07:00:00.000Z"),
    ("2026-05-04T09:00:00.000+02:00", "2026-05-04T07:00:00Z", "2026-05-04T07:00:00.000Z"),
    ("2026-05-04T07:00:00.5Z", "2026-05-04T07:00:00.500Z", "2026-05-04T07:00:00.500Z"),
    ("2026-05-04T07:00:00.123999Z", "2026-05-04T07:00:00.123999Z", "2026-05-04T07:00:00.123Z"),
    ({"$numberLong": "-1000"}, "1969-12-31T23:59:59Z", "1969-12-31T23:59:59.000Z"),
    (0, "1970-01-01T00:00:00Z", "1970-01-01T00:00:00.000Z"),
])
def test_the_default_stays_and_names_the_option_once(ashlar, date, default, exact):
    lines = json_lines({"_id": n, "at": [{"$date": date}]} for n in (1, 2))
    done = load(ashlar, lines)
    assert stored(ashlar)["2"]["at"] == [default]
    assert done.err.count("note: --milliseconds") == (default != exact)
    assert "warning" not in done.err
    assert "--milliseconds" not in load(ashlar, lines, "--milliseconds").err
    assert stored(ashlar)["2"]["at"] == [exact]


@pytest.mark.parametrize("content, has_note", [
    ('{"id": 1, "at": "2026-05-04T07:00:00Z"}', False), ("id,at\n1,2026-05-04T07:00:00Z\n", True),
])
def test_other_times_stay(ashlar, content, has_note):
    assert ("does not change CSV" in load(ashlar, content, "--milliseconds").err) == has_note
    assert stored(ashlar)["1"]["at"] == "2026-05-04T07:00:00Z"
