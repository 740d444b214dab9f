"""Helpers for the tests of import and export."""

import json

PEOPLE = [
    {"id": 1, "name": "Oriel Vantongeren", "city": "Liège", "age": 41, "zip": "04000"},
    {"id": 2, "name": "Basil Okonedo, Jr.", "city": "Malmö", "age": 27, "zip": "21119"},
    {"id": 3, "name": 'Wren "Doc" Halloway', "city": "Cork", "age": 63, "zip": "00420"},
]
PEOPLE_BY_ID = {str(person["id"]): person for person in PEOPLE}


def json_lines(values):
    return "".join(json.dumps(value, ensure_ascii=False) + "\n" for value in values)


def load(ashlar, content, *options, code=0):
    """Writes `content`, text or bytes, to the file `input` and imports it."""
    data = content.encode() if isinstance(content, str) else content
    (ashlar.folder / "input").write_bytes(data)
    return ashlar("import", "input", *options, code=code)


def stored(ashlar, database="db"):
    """The database's JSON values by key."""
    entries = map(json.loads, ashlar.run(database, "export").stdout.splitlines())
    return {entry["key"]: entry["value"] for entry in entries}


def refused(ashlar, content, *options):
    """Checks that the import fails without leaving a database, and returns its messages."""
    done = load(ashlar, content, *options, code=2)
    assert not (ashlar.folder / "db").exists()
    return done.err
