"""Library calls in Python's syntax, typed into the shell."""

import ast
import json
import os
import pty
import select
import subprocess

import pytest

TOUR = """\
# A first session
db.set("pet:1", {"name": "Miro", "legs": 4})
db.set('pet:2', {'name': 'Ada', 'legs': 2})

db.get("pet:1")  # the document
db.keys("pet:")  # lists ["pet:1", "pet:2", ...]
db.range("pet:1", "pet:2")
db.begin_transaction()
db.set("stock", 70)
db.commit()  # or db.rollback()
db.begin_transaction()
db.set("stock", 0)
db.rollback()
db.get("stock")
db.delete("pet:1")
db.exists("pet:1")
"""
TOUR_OUTPUT = """\
{"name":"Miro","legs":4}
pet:1
pet:2
pet:1\t{"name":"Miro","legs":4}
70
1 deleted
false
"""


@pytest.mark.parametrize("saved", [TOUR, "\ufeff" + TOUR.replace("\n", "\r\n")])
def test_a_script_of_calls_runs(ashlar, saved):
    done = ashlar(stdin=saved)
    assert (done.out, done.err) == (TOUR_OUTPUT, "")


def test_literals_mean_what_they_mean_in_python(ashlar):
    literals = [
        "{'ok': True, 'off': False, 'gone': None, 'tags': ['a', \"b\",], 7: (1, 2),}",
        "[-1, +2, 1_000, .5, 5., 1e3, -2.5E-2, (3), (3,), (), {}, []]",
        r"""['it\'s', "a \"b\"", '# no comment', 'a;b', ')', 'tab\t\\n', r'\d+\n']""",
        r"['\xe9\u00e9\U0001f600\101\0', 'żółw', u'x']",
    ]
    script = "".join(f"db.set('k', {literal})\ndb.get('k')\n" for literal in literals)
    stored = [json.loads(line) for line in ashlar(stdin=script).out.splitlines()]
    assert stored == [json.loads(json.dumps(ast.literal_eval(each))) for each in literals]


def test_json_and_javascript_literals_work_and_numbers_keep_their_digits(ashlar):
    call = r'db.set("k", {id: 12345678901234567890123, "p": 19.90, s: "\ud83d\ude00\/", n: null});'
    ashlar(call)
    assert ashlar("get", "k").out == '{"id":12345678901234567890123,"p":19.90,"s":"😀/","n":null}\n'


def test_strings_are_only_data(ashlar):
    (ashlar.folder / "file").write_text("content")
    ashlar(stdin='db.set("--ttl", "@file")\ndb.set("-h", "--json")\ndb.set(b"\\xff", b"\\0")\n'
                 'db.set("limit", {"a": 1})\n')
    assert ashlar("get", "--", "--ttl").out == "@file\n"
    assert ashlar('db.get("-h")').out == "--json\n"
    assert ashlar("get", r"\xff", "--raw").stdout == b"\0"
    assert ashlar('db.count("limit")').out == "1\n"


def test_keyword_arguments(ashlar):
    ashlar(stdin='data = {"cart": []}\ndb.set("a", data, ttl=3600)\n'
                 'db.set(value=2, key="b", ttl=None)\ndb.set("c", {"n": 3}, "10m")\n')
    assert 3_000_000 < json.loads(ashlar("ttl", "a", "--json").out)["ttl_ms"] <= 3_600_000
    done = ashlar(stdin='db.ttl("b")\ndb.keys(reverse=True, limit=2)\n'
                        'db.range("b", "b", inclusive=True)\ndb.range(None, "b")\n'
                        'db.count("", {"n": {"$gt": 2}})\ndb.find(filter="n = 3", limit=1)\n')
    assert done.out.splitlines() == [
        "never expires", "c", "b", "b\t2", 'a\t{"cart":[]}', "1", '{"key": "c", "value": {"n":3}}']


def test_variables_hold_literals_and_results(ashlar):
    done = ashlar(stdin="""\
key = "u:1"; db.set(key, {"name": "Ida"})
user = db.get(key)
db.set("copy", {"of": user, "missing": db.get("none"), "n": db.increment("n", 5)})
keys = db.keys("u:")
count = db.count()
user
print(keys, count, db.exists(key))
print(db.get("copy"))
print(db.range("n", "o"))
""")
    assert done.out.splitlines() == [
        '{"name":"Ida"}', '["u:1"] 3 true', '{"of":{"name":"Ida"},"missing":null,"n":5}', "n\t5"]


def test_a_command_with_an_equals_sign_keeps_its_meaning(ashlar):
    assert ashlar(stdin="set = 5\nget =\nkeys =\ncount = limit 1\n").out == "5\n=\n1\n"


def test_a_call_may_span_lines_and_errors_name_the_right_line(ashlar):
    done = ashlar(stdin='db.set("k", {  # a (comment\n  "a": [1,\n\n  2],\n})\nget k\nnonsense\n',
                  code=2)
    assert done.out == '{"a":[1,2]}\n'
    assert "line 7: there is no command" in done.err


def test_a_call_may_span_lines_on_a_terminal(ashlar):
    ours, theirs = pty.openpty()
    with subprocess.Popen([ashlar.path, "db"], cwd=ashlar.folder, stdin=theirs, stdout=theirs,
                          stderr=theirs, env={**ashlar.environment, "XDG_STATE_HOME": ""}) as shell:
        os.write(ours, b"db.set('k', {\n'a': True})\nSET j [1,\n2]\nexit()\n")
        while shell.poll() is None:
            if select.select([ours], [], [], 0.05)[0]:
                os.read(ours, 65536)
    os.close(ours)
    os.close(theirs)
    assert ashlar("range", "j").out == 'j\t[1,2]\nk\t{"a":true}\n'


@pytest.mark.parametrize("call, message", [
    ('db.set("k", data)', "'data' is not defined"),
    ('db.set("k")', "value is missing"),
    ('db.set("k", 1, tll=5)', "did you mean ttl?"),
    ('db.set("k", 1, ttl=-5)', "-5"),
    ('db.set("k", 1, key="j")', "key is given twice"),
    ('db.set("k", 1, 2, 3)', "too many arguments"),
    ('db.set(["k"], 1)', "key cannot be a list"),
    ('db.set("k", {"a" 1})', "column 18: expected ':'"),
    ('db.set("k", 007)', "decimal number"),
    ('db.set("k", "a)', "not closed"),
    ('db.set("k", [1', "expected ',' or ']'"),
    ('db.set("k", 1) db', "end of the statement"),
    ('db.set("k", f"{x}")', "prefix"),
    (r'db.set("k", [b"\xff"])', "not UTF-8"),
    (r'db.set("k", "\ud800")', "no character"),
    ('db.set("k", db.commit())', "must stand alone"),
    ('db.keys(reverse="no")', "True or False"),
    ('db.sett("k", 1)', "did you mean db.set()?"),
    ('db.put("k", 1)', "did you mean db.set()?"),
    ('get("k")', "did you mean db.get()?"),
    ("db.beginTransaction()", "did you mean db.begin_transaction()?"),
    ("db.commit", "did you mean db.commit()?"),
    ('db.backup("b")', "the command 'backup FOLDER'"),
    ('db = open("other")', "needs no opening"),
])
def test_a_wrong_call_is_explained_and_writes_nothing(ashlar, call, message):
    assert message in ashlar(stdin=call + "\n", code=2).err
    assert ashlar("get", "k", code=None).returncode in (1, 13)


@pytest.mark.parametrize("script", [
    "x = " + "[" * 100_000,
    'x = "' + "a" * 2**20 + '"\nprint(' + "x, " * 300 + ")",
], ids=["nesting", "copies"])
def test_limits_are_enforced(ashlar, script):
    ashlar(stdin=script, code=3)
