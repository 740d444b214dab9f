"""import carries indexes, and export does on request; both name what they leave out."""
import json

import pytest

from remote_programs import ashlar, url_of

SETUP = r"""set u:1 {"mail":"a","age":3}
index create by_mail on u: fields mail unique
index create by_age on u: fields age desc, $["a b"] sparse where age > 1 collation sv
index create binary on "\xff" fields n
"""


def run(*words, code=0, stdin=""):
    result = ashlar(*words, stdin=stdin)
    assert result[0] == code, result
    return result[1:]


def indexes(place):
    listed = map(json.loads, ashlar(place, "index", "list", "--json")[1].splitlines())
    options = "prefix", "fields", "unique", "sparse", "where", "collation", "state"
    return {index["name"]: [index[option] for option in options] for index in listed}


@pytest.fixture
def source(tmp_path):
    run(tmp_path / "source", stdin=SETUP)
    return tmp_path / "source"


@pytest.fixture(params=["folder", "server", "node", "gateway"])
def place(request, tmp_path, start_server, make_cluster):
    if request.param in ("folder", "server"):
        return str(tmp_path / "place") if request.param == "folder" else url_of(start_server())
    node = make_cluster(nodes=1, shards=2, gateway=True).start().nodes[0]
    return url_of(node) if request.param == "node" else f"redis://127.0.0.1:{node.gateway_port}"


def test_indexes_go_in_and_out_with_all_options(source, place, tmp_path):
    for _ in range(2):
        run(place, "import", "-", stdin=run(source, "export", "--with-indexes")[0])
    assert "by_mail" in ashlar(place, "set", "u:2", '{"mail":"a"}')[2]
    run(tmp_path / "back", "import", "-", "--with-indexes",
        stdin=run(place, "export", "--with-indexes")[0])
    assert indexes(tmp_path / "back") == indexes(place) == indexes(source)
    lines, notes = run(place, "export")
    assert lines.count("\n") == 1 and "by_mail (unique)" in notes and "--with-indexes" in notes
    if place.startswith("redis:"):
        run(tmp_path / "copy", "import", place)
        assert indexes(tmp_path / "copy") == indexes(source)


def test_prefixes_choose_and_move_indexes_even_without_entries(source, tmp_path):
    lines = run(source, "export", "--with-indexes", "--prefix", "u:9")[0]
    run(tmp_path / "db", "import", "-", "--check", stdin=lines)
    assert not (tmp_path / "db").exists()
    run(tmp_path / "db", "import", "-", "--prefix", "old:", stdin=lines)
    assert [options[0] for options in indexes(tmp_path / "db").values()] == ["old:u:"] * 2


def test_indexes_that_cannot_be_carried_are_named(source, tmp_path):
    db, lines = tmp_path / "db", run(source, "export", "--with-indexes")[0]
    run(db, stdin='set u:2 {"mail":"a"}\nindex create by_age on x: fields y\n')
    notes = run(db, "import", "-", stdin=lines, code=1)[1]
    assert "left out, the index by_age" in notes and "left out, the index by_mail" in notes
    assert "by_mail: it has failed" in run(db, "export", "--with-indexes")[1]
    run(db, stdin="del u:2\nindex drop by_age\n")
    run(db, "import", "-", stdin=lines)
    assert indexes(db) == indexes(source)
    assert "line 1" in run(db, "import", "-", stdin='{"index_definition": {}}', code=2)[1]
    assert "export --with-indexes" in run(db, "import", "-", "--with-indexes")[1]
    assert "JSON Lines" in run(db, "export", "--with-indexes", "--format", "csv", code=2)[1]


def test_libraries_and_denied_listings_are_named(server, client, tmp_path):
    client("FUNCTION", "LOAD", "#!lua name=shop\nredis.register_function('f', function() end)")
    for options in ("--prefix", "u:"), ("--format", "csv"):
        assert "function library shop" in run(url_of(server), "export", *options)[1]
    assert client("ACL", "SETUSER", "default", "-function", "-ash.index") == "OK"
    notes = run(url_of(server), "export")[1]
    assert "FUNCTION LIST" in notes and "indexes, if any" in notes
    assert ashlar(url_of(server), "export", "--with-indexes")[0] > 1
    assert ashlar(tmp_path / "db", "import", url_of(server))[0] > 1
    assert not (tmp_path / "db").exists()
