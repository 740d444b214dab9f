"""What users of other shells type: it works, or a message says what does."""

import pytest

PEOPLE = """\
set u:1 {"name": "Ilse", "age": 31, "zip": "10115", "tags": ["a"], "cars": [{"make": "Fiat"}]}
set u:2 {"name": "Omar", "age": 42, "offset": 1}
set u:3 {"name": "Yuki", "age": 53}
"""


@pytest.fixture
def people(ashlar):
    ashlar(stdin=PEOPLE)
    return ashlar


def test_commands_in_capitals_and_aliases(ashlar):
    done = ashlar(stdin="SET Key Value\nGet Key\nINCR n\nincr n 4\nCOUNT K\n.quit\nget Key\n")
    assert done.out == "Value\n1\n5\n1\n"
    assert ashlar("INCR", "n").out == "6\n"


def test_a_database_may_still_be_named_like_a_command_in_capitals(ashlar):
    ashlar.run("HELP", "set", "k", "v")
    assert ashlar.run("HELP", "get", "k").out == "v\n"


def test_ways_to_ask_for_help(ashlar):
    overview = ashlar("help").out
    for line in [".help", "-h", "--help", "HELP", "help;", "help()"]:
        assert ashlar(stdin=line).out == overview
    assert ashlar.run("-h").out == ashlar("-h").out == ashlar.run("--help").out
    for command in ["set", "import", "delete", "update", "stats"]:
        assert ashlar(command, "-h").out == ashlar(stdin=f"{command} -h").out
        assert ashlar(command, "-h").out == ashlar("help", command.upper()).out
    assert "--source-password-file FILE Redis" in ashlar("import", "-h").out
    assert not (ashlar.folder / "db").exists()


def test_dash_h_is_still_a_key(ashlar):
    ashlar("set", "-h", "v")
    done = ashlar("get", "-h")
    assert done.out == "v\n" and "usage: get KEY" in done.err


def test_delete_takes_a_key(people):
    people(stdin='set "my key" 1\nset dir/ 1\nset u:10 1\n')
    for key in ["u:1", "my key", "dir/"]:
        assert people("delete", key).out == "1 deleted\n"
    assert people("delete", "u:1").out == "0 deleted\n"
    assert people(stdin='DELETE "u:2" --json').out == '{"deleted": 1}\n'
    assert people("keys").out == "u:10\nu:3\n"


@pytest.mark.parametrize("words", [
    ["u:"], [""], ["u:*"], ["u:1", "u:2"], ["u:1 age > 3"], ["u:1", "limit", "1"],
    ["u:1", "where"]])
def test_delete_without_a_filter_deletes_no_documents(people, words):
    people("delete", *words, code=2)
    assert people("count").out == "3\n"


def test_offset_is_skip_unless_it_is_a_field(people):
    assert people("find", "u:", "order by age LIMIT 1 OFFSET 1", "--keys").out == '{"key": "u:2"}\n'
    done = people(stdin="count u: where age > 0 offset 1\ncount offset 2\n"
                        "count u: where offset = 1 offset 0\n"
                        "update u:3 where true append offset 5\ngetpath u:3 offset\n")
    assert done.out == "2\n1\n1\n1 updated\n[5]\n"


def test_a_tilde_is_the_home_folder_in_paths_only(people):
    home = people.folder / "home"
    home.mkdir()
    (home / "value").write_text("from home")
    people.environment["HOME"] = str(home)
    done = people(stdin="export ~/all.jsonl\nimport ~/all.jsonl\nset ~/key @~/value\nget ~/key\n"
                        "keys ~\n")
    assert done.out == "from home\n~/key\n"
    people(stdin="backup ~/backups\nrestore ~/backups ~/copy\n")
    assert people.run("~/copy", "count").out == "4\n"
    assert (home / "copy").is_dir()
    (people.folder / "~").mkdir()
    people("export", "~/here.jsonl")
    assert (people.folder / "~" / "here.jsonl").exists()


@pytest.mark.parametrize("script, value", [
    ("begin;\nset k 1\ncommit;\n", "1"),
    ("begin;\nset k 1;\ncommit;\n", "1"),
    ("BEGIN TRANSACTION; SET k 'a; b;'; COMMIT;  # done\n", "a; b;"),
    ("set k 1\nBEGIN TRANSACTION;\nset k 2;\nROLLBACK TRANSACTION;\n", "1"),
    ('set k {"a": "b; c"};\n', '{"a":"b; c"}'),
    ("set k 1 --ttl 1h;\nincr k 2;\n", "3"),
    ('set k {"a": "x; y"}\nupdate k where a matches /x; y/ set a = 2;\n', '{"a":2}'),
])
def test_a_semicolon_ends_a_statement(ashlar, script, value):
    assert ashlar(stdin=script).err == ""
    assert ashlar("get", "k").out == value + "\n"


def test_a_semicolon_that_was_data_stays_data_with_a_hint(ashlar):
    done = ashlar(stdin="set css; color:red;\nset css 1\nget css;\ncount css;\n")
    assert done.out == "color:red;\n1\n"
    assert done.err.count("the final ; is part of the last argument") == 3


def test_a_script_in_utf16_is_refused_with_the_remedy(ashlar):
    assert "iconv -f UTF-16" in ashlar(stdin="set k 1\n".encode("utf-16"), code=2).err


@pytest.mark.parametrize("words, meant", [
    (["db", "gte", "k"], "did you mean 'get'"),
    (["db", "fnid"], "did you mean 'find'"),
    (["db", "Exsits", "k"], "did you mean 'exists'"),
    (["db", "incre", "k"], "did you mean 'increment'"),
    (["db", "put", "k", "v"], "did you mean 'set KEY VALUE'"),
    (["db", "SELECT * FROM t WHERE a = 'b;"], "did you mean 'find"),
    (["db", "ls"], "did you mean 'keys"),
    (["db", r"\q"], "did you mean 'quit'"),
    (["db", "xylophone"], "did you mean one of those that 'help' lists"),
    (["db", "help", "rnage"], "did you mean 'range'"),
    (["db", "keys", "--limt", "1"], "did you mean --limit?"),
    (["--readonly", "db", "keys"], "did you mean --read-only?"),
    (["db", "incr", "n", "--wait", "1s"], "before the command"),
    (["get", "k"], "the database comes first"),
])
def test_what_is_unknown_gets_a_suggestion(ashlar, words, meant):
    assert meant in ashlar.run(*words, code=2).err


def test_hints_change_neither_output_nor_exit_code(people):
    for line, code, output, hint in [
        ("count ^u:.*", 0, "0\n", "count u:\n"),
        ("get u:*", 1, "", "keys u:\n"),
        ("find age>40", 2, "", "find where age>40\n"),
        ('find "age > 40"', 2, "", "find where age > 40\n"),
        ('count {"age":42}', 0, "0\n", 'count where {"age":42}\n'),
        ('keys "age > 40"', 1, "", "find where age > 40\n"),
        ("find age > 40 limit 1", 2, "", "find where age > 40 limit 1\n"),
        ('find u: {"age": 42}', 2, "", 'find u: where {"age": 42}\n'),
        ("update u: age > 40 set a = 1", 2, "", "update u: where age > 40 set a = 1\n"),
        ("range u:1 u:1", 1, "", "--inclusive"),
        ("range u:9 u:10", 1, "", "sorts after"),
    ]:
        done = people(stdin=line, code=code)
        assert done.out == output and "hint: " in done.err and hint in done.err, line
    assert "hint: " in people("find", '{"age":42}', code=2).err
    assert "hint: " in people("find", "age > 40", code=2).err


@pytest.mark.parametrize("line", [
    "keys u:*", "keys *", "prefix u:%", "count u:*", "find u:* where age > 1", "group u:* by age",
    "distinct u:* age", "del u:1 u:*", "delete u:* where true",
    'db.keys("u:*")', "index create i on u:* fields age"])
def test_a_pattern_is_refused(people, line):
    before = people("keys").out
    done = people(stdin=line, code=2)
    assert done.out == "" and "without wildcards" in done.err
    assert people("keys").out == before


def test_an_honest_nothing_gets_no_hint(people):
    done = people(stdin='set a*b 1\nkeys a*\nfind a* where x = 1\nkeys v:\nrange v w\n'
                        'find u: where tags contains "b"\nfind u: where age = 7\n'
                        'find u: where other contains "b"\ncount u: where name = "Nobody"\n')
    assert (done.out, done.err) == ("a*b\n0\n", "")
    assert people("group", 'u: where name contains "Ilse"').err == ""


def test_a_hint_has_no_control_characters(people):
    done = people("keys", "\x1b[2J*", code=1)
    assert "hint: " in done.err and "\x1b" not in done.err


def test_a_range_can_include_its_end(ashlar):
    ashlar(stdin="set a 1\nset b 2\nset b\\x00 3\nset c 4\n")
    assert ashlar("range", "a", "b").out == "a\t1\n"
    assert ashlar("range", "a", "b", "--inclusive").out == "a\t1\nb\t2\n"
    assert ashlar("range", "a", "b", "--inclusive", "--reverse", "--limit=1").out == "b\t2\n"
    assert ashlar("range", "c", "--inclusive").out == "c\t4\n"
    ashlar("delrange", "a", "b", "--inclusive")
    assert ashlar("keys").out == "b\\x00\nc\n"


@pytest.mark.parametrize("path", [
    r"D:\work\x64\Debug", r"c:\xfer\in", r"\\nas\media\x264", r"out\x86\setup.exe", r"..\x64\lib",
    r"%TEMP%\x32\log"])
def test_a_windows_path_is_stored_as_typed(ashlar, path):
    assert ashlar("set", path, path).err == ""
    done = ashlar(stdin=f'set a {path}\nset b "{path}"\ndb.set("c", "{path}")\n'
                        f"get '{path}'\nget a\nget b\nget c\n")
    assert (done.out, done.err) == ((path + "\n") * 4, "")
    assert ashlar("get", ashlar("keys", path).out.strip()).out == path + "\n"


@pytest.mark.parametrize("typed, stored, is_doubtful", [
    (r"bin\x64", b"bind", True),
    (r"C:\x86", b"C:\x86", True),
    (r"D:\x11", b"D:\x11", True),
    (r"codecs\x264", b"codecs&4", True),
    (r"ext\xdebug", b"ext\xdebug", True),
    (r"\\host", b"\\host", True),
    (r"a\q\x41", b"a\\qA", True),
    (r"C:\dir\\x64", b"C:\\dir\\x64", True),
    (r"C:\\dir\\x64", b"C:\\dir\\x64", False),
    (r"u:\x00\x64", b"u:\0d", False),
    (r"u:\xff", b"u:\xff", False),
    (r"\x41\x42", b"AB", False),
    (r"caf\xc3\xa9s", "cafés".encode(), False),
    (r"a\d", b"a\\d", False),
])
def test_other_escapes_keep_their_meaning_or_are_refused(ashlar, typed, stored, is_doubtful):
    if is_doubtful:
        ashlar(stdin=f"set j {typed}\n", code=2)
        refusal = ashlar("set", "k", typed, code=2).err
        assert not (ashlar.folder / "db").exists()
        literal, as_bytes = refusal.split("'")[-4::2]
        ashlar("set", "k", literal)
        assert ashlar("get", "k").out == typed + "\n"
        typed = as_bytes
    ashlar("set", typed, typed)
    assert ashlar("get", ashlar("keys", typed).out.strip(), "--raw").stdout == stored
    assert ashlar(stdin=f"set j {typed}\nget j --raw\n").stdout == stored


def test_a_path_that_python_would_change_is_refused(ashlar):
    assert 'r"C:\\new\\table" keeps' in ashlar(r'db.set("k", "C:\new\table")', code=2).err


def test_an_address_does_not_become_a_folder(ashlar):
    assert "redis://" in ashlar.run("127.0.0.1:6479", "set", "a", 1, code=2).err
    assert not list(ashlar.folder.iterdir())


@pytest.mark.parametrize("words", [["--memory", "{}"], ["--wait", "{}"], ["--compression", "{}"],
                                   ["--{}"]])
def test_errors_in_program_options_escape_control_characters(ashlar, words):
    message = ashlar(*(word.format("\x1b[2J\u202e") for word in words), "keys", code=2).err
    assert "\\x1b[2J\\xe2\\x80\\xae" in message


def test_a_clause_written_as_an_option_gets_a_suggestion(ashlar):
    message = ashlar("update", "u: where n = 1 set m = 2", "--upsert", code=2).err
    assert "did you mean the clause 'upsert'" in message


def test_a_change_that_excludes_keys_by_a_missing_field_is_refused(ashlar):
    ashlar(stdin='set user:1 {"n": 1}\nset user:2 {"n": 2}\nset row:1 {"id": 1}\nset row:2 {}\n')
    for statement in ('delete user: where key != "user:1"',
                      'delete user: where n > 0 and _id not in ("user:1") --in-batches',
                      'update user: where not (id = 1) set n = 0'):
        assert "would spare none" in ashlar(stdin=statement + "\n", code=None).err
    assert ashlar("count", "user:", "where", "n > 0").out == "2\n"
    assert ashlar("delete", "row:", "where", "id != 1").out == "1 deleted\n"
    assert ashlar("update", "user:", "where", "not id exists set id = 0").out == "2 updated\n"
