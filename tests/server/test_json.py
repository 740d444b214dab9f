"""The JSON commands: their replies, their limits, and a model in Python."""
import copy
import json
import random
import shlex

import pytest
import redis

from client import Error, Status, Typed
from differential import SEED, STEPS

OK = Status("OK")
NO_KEY = Error("ERR could not perform this operation on a key that doesn't exist")
DOCUMENT = ('{"n":1,"s":"hé","t":true,"l":[1,2.5,"x",[1],{"k":1}],'
            '"o":{"n":2.5,"s":"yz","t":false,"l":[],"o":{}},"z":null}')


def compact(value):
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False).encode()


def no_path(path, or_else=""):
    return Error(f"ERR Path '{path}' does not exist" + (or_else and f" or {or_else}"))


def wrong_type(expected, found):
    return Error(f"WRONGTYPE wrong type of path value - expected {expected} but found {found}")


def assert_error(reply, text):
    assert isinstance(reply, Error) and text in reply, reply


# A command on DOCUMENT in the key "d", and its reply. It changes nothing.
READS = [
    ("GET d", DOCUMENT.encode()), ("GET d .", DOCUMENT.encode()),
    ("GET d $", f"[{DOCUMENT}]".encode()), ("GET none", None), ("GET none $", None),
    ("GET d .o.n", b"2.5"), ("GET d o.n", b"2.5"), ("GET d l[-1].k", b"1"),
    ("GET d '[\"o\"].s'", b'"yz"'), ("GET d ..n", b"1"), ("GET d .q", no_path("$.q")),
    ("GET d $.q", b"[]"), ("GET d $..n", b"[1,2.5]"), ("GET d $.o.*", b'[2.5,"yz",false,[],{}]'),
    ("GET d $.l[1:3]", b'[2.5,"x"]'), ("GET d $.l[::2]", b'[1,"x",{"k":1}]'),
    ("GET d $.l[2,0,0]", b'["x",1,1]'), ("GET d $.l[9]", b"[]"), ("GET d $.l.[0]", b"[1]"),
    ("GET d '$[\"t\",\"n\"]'", b"[true,1]"), ("GET d '$.l[?(@ > 1)]'", b"[2.5]"),
    ("GET d '$.l[?(@.k == $.n || @ == \"x\")]'", b'["x",{"k":1}]'),
    ("GET d '$.l[?(@.* == 1)]'", b'[[1],{"k":1}]'),
    ("GET d '$[?(@.n && @.t == false)].s'", b'["yz"]'),
    ("GET d '$..[?(@ =~ \"(?i)^Y\")]'", b'["yz"]'), ("GET d '$.o[?(@ =~ $.o.s)]'", b'["yz"]'),
    ("GET d '$.o[?(@ =~ \"(\")]'", b"[]"),
    ("GET d n o.t n", b'{"n":1,"o.t":false}'), ("GET d n .q", no_path(".q")),
    ("GET d n $..t .q", b'{"n":[1],"$..t":[true,false],".q":[]}'), ("GET d noescape t", b"true"),
    ("GET d INDENT _ NEWLINE / SPACE + o",
     b'{/_"n":+2.5,/_"s":+"yz",/_"t":+false,/_"l":+[],/_"o":+{}/}'),
    ("GET d $.l[3:] INDENT _ NEWLINE /", b'[/_[/__1/_],/_{/__"k":1/_}/]'),
    ("GET d NEWLINE / $.q $.n", b'{/"$.q":[],/"$.n":[/1/]/}'),
    ("GET d INDENT", Error("ERR wrong number of arguments for 'json.get' command")),
    ("MGET d none text d $..n", [b"[1,2.5]", None, None, b"[1,2.5]"]),
    ("MGET d none .n", [b"1", None]), ("MGET d .q", [None]), ("MGET d $.q", [b"[]"]),
    ("STRLEN d s", 3), ("STRLEN d $.*", [None, 3, None, None, None, None]),
    ("STRLEN d", wrong_type("string", "object")), ("STRLEN d q", no_path("$.q")),
    ("STRLEN none", None), ("STRLEN none $", NO_KEY),
    ("ARRLEN d l", 5), ("ARRLEN d $..l", [5, 0]), ("ARRLEN d $", [None]), ("ARRLEN d $.q", []),
    ("ARRLEN d n", no_path("$.n", "not an array")), ("ARRLEN d q", no_path("$.q")),
    ("ARRLEN none", None), ("ARRLEN none $", NO_KEY),
    ("OBJLEN d", 6), ("OBJLEN d $..o", [5, 0]), ("OBJLEN d $.n", [None]), ("OBJLEN d q", None),
    ("OBJLEN d n", wrong_type("object", "integer")), ("OBJLEN none", None),
    ("OBJLEN none $", no_path("$", "not an object")),
    ("OBJKEYS d l[4]", [b"k"]), ("OBJKEYS d $.l[3:]", [None, [b"k"]]), ("OBJKEYS d q", None),
    ("OBJKEYS d n", no_path("$.n", "not an object")), ("OBJKEYS none", None),
    ("OBJKEYS none $", NO_KEY),
    ("ARRINDEX d l '\"x\"'", 2), ("ARRINDEX d $..l '{\"k\": 1}'", [4, -1]),
    ("ARRINDEX d l 1.0", -1),
    ("ARRINDEX d l [1] -2", 3), ("ARRINDEX d l [1] 0 3", -1), ("ARRINDEX d l [1] 1 -1", 3),
    ("ARRINDEX d l 1 1 0", -1), ("ARRINDEX d $.n 1", [None]),
    ("ARRINDEX d n 1", wrong_type("array", "integer")), ("ARRINDEX none $ 1", no_path("$")),
    ("RESP d t", Status("true")), ("RESP d $.z", [None]), ("RESP none", None),
    ("RESP d $.l[2:]", [b"x", [Status("["), 1], [Status("{"), b"k", 1]]),
    ("DEBUG MEMORY d", len(DOCUMENT.encode())), ("DEBUG MEMORY d $..s", [5, 4]),
    ("DEBUG MEMORY none", 0), ("DEBUG MEMORY none $", []),
    ("SET d $ 1 NX", None), ("SET d $.n 1 NX", None), ("SET d $.q 1 XX", None),
    ("SET none $ 1 XX", None), ("SET d $.q.r 1", None), ("SET d $.n.r 1", None),
    ("SET none $.a 1", Error("ERR new objects must be created at the root")),
    ("SET d $..q 1", Error("ERR wrong static path")),
    ("SET d $.l[5] 1", Error("ERR array index out of range")),
    ("SET d $ 1 NX XX", Error("ERR syntax error")),
    ("MSET d $.n 7 none $.a 1", Error("ERR new objects must be created at the root")),
    ("MSET d $.n 7 none", Error("ERR wrong number of arguments for 'json.mset' command")),
    ("MERGE d $.q.r 1", None), ("DEL d $.q", 0), ("DEL none", 0), ("CLEAR d $.o.l", 0),
    ("CLEAR d $..s", 0), ("CLEAR none", NO_KEY), ("TOGGLE d $.n", [None]),
    ("TOGGLE d n", no_path("$.n", "not a bool")), ("TOGGLE none $", NO_KEY),
    ("NUMINCRBY d n true", Error("ERR bad input number")), ("NUMINCRBY none $ 1", NO_KEY),
    ("STRAPPEND d n '\"a\"'", no_path("$.n", "not a string")), ("STRAPPEND d s '\"\"'", 3),
    ("STRAPPEND d s 1", wrong_type("string", "1")), ("ARRAPPEND d $.q 1", []),
    ("ARRAPPEND d n 1", no_path("$.n", "not an array")), ("ARRPOP d o.l", None),
    ("ARRINSERT d $..l 1 0", Error("ERR index out of bounds")), ("ARRTRIM d l 0 99", 5),
]

# A command, its reply, and then a path with what JSON.GET returns for it.
WRITES = [
    ("SET d . '[1, \"\\u00e9\"]'", OK, ".", '[1,"é"]'), ("SET d $..n 7 XX", OK, "$..n", "[7,7]"),
    ("SET d o.o.a-1 [] NX", OK, "o.o", '{"a-1":[]}'), ("SET d $.l[-2] 0", OK, "l[3]", "0"),
    ("SET d $..o 1", OK, "$..o", "[1]"), ("SET d @id 5", OK, "$.@id", "[5]"),
    ("MSET d $.q {} d $.q.r 1 d $.x.y 2", OK, "q", '{"r":1}'),
    ("MERGE d $ '{\"n\":null,\"o\":{\"n\":[0]}}'", OK, "$..n", "[[0]]"),
    ("MERGE d $..o '{\"k\":2}'", OK, "$.o..k", "[2,2]"), ("MERGE d q 3", OK, "q", "3"),
    ("DEL d $..o", 1, "$..o", "[]"), ("FORGET d $.l[0,3,0]", 2, "l", '[2.5,"x",{"k":1}]'),
    ("DEL d ..n", 2, "$..n", "[]"), ("DEL d", 1, ".", None), ("DEL d $", 1, ".", None),
    ("CLEAR d", 1, ".", "{}"),
    ("CLEAR d $.*", 3, ".", '{"n":0,"s":"hé","t":true,"l":[],"o":{},"z":null}'),
    ("TOGGLE d t", b"false", "t", "false"), ("TOGGLE d $..t", [0, 1], "$..t", "[false,true]"),
    ("STRAPPEND d ..s '\"!\"'", 3, "$..s", '["hé!","yz!"]'),
    ("STRAPPEND d '$.o[\"s\",\"n\"]' '\"\\n\"'", [3, None], "o.s", '"yz\\n"'),
    ("ARRAPPEND d o.l 1 null", 2, "o.l", "[1,null]"), ("ARRAPPEND d $..l 0", [6, 1], "o.l", "[0]"),
    ("ARRINSERT d l[3] 0 7 8", 3, "l[3]", "[7,8,1]"),
    ("ARRINSERT d $.l[3,0] -1 7", [2, None], "l[3]", "[7,1]"),
    ("ARRPOP d l", b'{"k":1}', "l", '[1,2.5,"x",[1]]'),
    ("ARRPOP d $..l -99", [b"1", None], "l[0]", "2.5"),
    ("ARRTRIM d l 1 -3", 2, "l", '[2.5,"x"]'), ("ARRTRIM d $..l 9 11", [0, 0], "l", "[]"),
    ("ARRTRIM d l -1 3", 0, "l", "[]"),
]

# A command, its reply in RESP2, and its reply in RESP3.
BY_PROTOCOL = [
    ("TYPE d", b"object", [b"object"]), ("TYPE none", None, [None]), ("TYPE d q", None, [None]),
    ("TYPE d $..n", [b"integer", b"number"], [[b"integer", b"number"]]),
    ("TYPE d $.q", [], [[]]), ("TYPE d z", b"null", [b"null"]),
    ("TYPE d t", b"boolean", [b"boolean"]), ("RESP d o.n", b"2.5", Typed(",", "2.5")),
    ("NUMINCRBY d n 2", b"3", [3]), ("NUMINCRBY d n 0.1", b"1.1", [Typed(",", "1.1")]),
    ("NUMINCRBY d $.l[:3] 1", b"[2,3.5,null]", [2, Typed(",", "3.5"), None]),
    ("NUMMULTBY d ..n 2", b"5.0", [2, Typed(",", "5.0")]), ("NUMMULTBY d $.q 2", b"[]", []),
    ("NUMINCRBY d s 1", no_path("$.s", "does not contains a number"), [None]),
]


def run(client, text):
    client("SET", "d", DOCUMENT)
    return client(*shlex.split("JSON." + text))


@pytest.mark.parametrize("protocol", [2, 3])
def test_replies(server, protocol):
    client = server.connect(protocol)
    client("SET", "text", "plain")
    for text, expected in READS:
        assert repr(run(client, text)) == repr(expected), text
        assert client("GET", "d") == DOCUMENT.encode(), text
    for text, expected, path, after in WRITES:
        assert repr(run(client, text)) == repr(expected), text
        assert client("JSON.GET", "d", path) == (after and after.encode()), text
    for text, *expected in BY_PROTOCOL:
        assert repr(run(client, text)) == repr(expected[protocol - 2]), text
    assert client("EXISTS", "none") == 0


def test_a_command_without_effect_does_not_abort_a_watch(server, client):
    other = server.connect()
    client("SET", "d", DOCUMENT)
    client("WATCH", "d", "none")
    for text, _ in READS:
        other(*shlex.split("JSON." + text))
    assert client.pipeline([["MULTI"], ["PING"], ["EXEC"]])[-1] == ["PONG"]


def test_a_document_is_a_string(client):
    text = b' {"b": 1.50, "\\u0061": "\\u00e9", "big": [123456789012345678901234567890, -0, 1E400]}'
    client("SET", "d", text, "EX", 1000)
    assert client("JSON.GET", "d") == text
    assert client("JSON.GET", "d", "a") == '"é"'.encode()
    assert client("JSON.TYPE", "d", "$.big[*]") == [b"integer", b"integer", b"number"]
    assert client("JSON.SET", "d", "$.c", "9223372036854775808") == OK
    assert client("JSON.ARRAPPEND", "d", "big", "0.10") == 4
    assert client("GET", "d") == (
        b'{"b":1.50,"\\u0061":"\\u00e9","big":[123456789012345678901234567890,-0,1E400,0.10],'
        b'"c":9223372036854775808}')
    assert client("JSON.SET", "d", "$", '"a"') == OK
    assert client("JSON.STRAPPEND", "d", '"b"') == 2
    assert (client("TYPE", "d"), client("GET", "d")) == ("string", b'"ab"')
    assert client("TTL", "d") > 0


def test_integers_are_exact_or_refused(client):
    client("JSON.SET", "d", "$", "[1,9223372036854775806,1e308]")
    assert client("JSON.NUMINCRBY", "d", "[1]", 1) == b"9223372036854775807"
    for command, path, number in [("INCRBY", "$[:2]", 1), ("MULTBY", "$[:2]", 2),
                                  ("MULTBY", "[2]", 10), ("INCRBY", "[0]", "1e999")]:
        assert_error(client("JSON.NUM" + command, "d", path, number), "out of range")
    assert client("GET", "d") == b"[1,9223372036854775807,1e308]"


def test_other_values_are_refused_and_kept(client):
    client("HSET", "hash", "f", "v")
    values = {"text": b"plain", "empty": b"", "bytes": b'"\xff"', "twice": b'{"a":1,"a":2}',
              "cut": b'{"a":[1],"b":'}
    client.pipeline([["SET", key, value] for key, value in values.items()])
    for key in ["hash", *values]:
        for name, *rest in [["GET"], ["GET", "$"], ["GET", "a"], ["SET", "$", 1], ["SET", "a", 1],
                            ["MERGE", "$", 1], ["MSET", "$", 1], ["DEL"], ["TYPE"], ["CLEAR"],
                            ["ARRPOP", "a"]]:
            assert_error(client("JSON." + name, key, *rest), "WRONGTYPE ")
    for key, value in values.items():
        assert client("GET", key) == value
        assert_error(client("JSON.SET", "new", "$", value), "ERR the value is not JSON")
    for path in ["", "$.", "$..", "$[", "a b", "$[?(@.a", "$[?(length(@) > 1)]", b"\xff"]:
        assert_error(client("JSON.GET", "new", path), "is not a valid JSON path")


def test_depth_is_limited(client):
    assert_error(client("JSON.SET", "d", "$", "[" * 100000), "nested deeper than 256")
    assert client("JSON.SET", "d", "$", '{"a":' * 255 + "[]" + "}" * 255) == OK
    assert client("JSON.ARRAPPEND", "d", ".a" * 255, 1) == 1
    assert_error(client("JSON.ARRAPPEND", "d", ".a" * 255, "[]"), "nested deeper than 256")
    assert_error(client("JSON.SET", "d", ".a" * 254 + ".b", "[[]]"), "nested deeper than 256")
    assert_error(client("JSON.GET", "d", "$[?" + "(" * 10000), "nested deeper than")
    assert_error(client("JSON.GET", "d", "a" * 100000), "longer than 64 KiB")


def test_work_and_memory_are_limited(client):
    deep = "[" * 200 + "]" * 200
    client("SET", "deep", deep)
    assert_error(client("JSON.DEL", "deep", "$" + "..*" * 10 + ".x"), "too many steps")
    assert_error(client("JSON.GET", "deep", "$" + "..*" * 10), "memory")
    assert_error(client("JSON.GET", "deep", "INDENT", " " * 100000), "memory")
    assert client("GET", "deep") == deep.encode()
    client("SET", "wide", compact([0] * 1000))
    assert_error(client("JSON.SET", "wide", "$[*]", compact("x" * 1000000)), "memory")
    client("SET", "long", compact(["a" * 1000000]))
    assert_error(client("JSON.GET", "long", '$[?(@ =~ "[ab]{999}[ab]{999}c")]'), "too many steps")


def test_only_the_members_on_a_path_are_parsed(client):
    large = compact({"n": 1, "l": [0] * 1000000})
    assert client("JSON.SET", "d", "$", large) == OK
    assert client("JSON.NUMINCRBY", "d", "n", 1) == b"2"
    assert_error(client("JSON.ARRLEN", "d", "l"), "JSON values")
    assert client("JSON.GET", "d") == large.replace(b"1", b"2")


def test_changes_survive_a_kill(server, client):
    client("JSON.MSET", "a", "$", '{"l":[]}', "b", "$", "0")
    for number in range(50):
        client("JSON.ARRAPPEND", "a", "$.l", number)
    server.kill()
    replies = server.start().connect()("JSON.MGET", "a", "b", ".")
    assert replies == [compact({"l": list(range(50))}), b"0"]


def test_redis_py(server):
    documents = redis.Redis(port=server.port, host="127.0.0.1", decode_responses=True).json()
    assert documents.set("d", "$", {"name": "Zoë", "n": 1, "on": False, "tags": ["a"]})
    assert documents.set("d", ".n", 5, nx=True) is None
    assert documents.get("d", "$.name") == ["Zoë"]
    assert documents.get("d", "n", "on", no_escape=True) == {"n": 1, "on": False}
    assert documents.mget(["d", "none"], "$.n") == [[1], None]
    assert documents.numincrby("d", "$.n", 0.5) == [1.5]
    assert documents.toggle("d", ".on") is True
    assert documents.strappend("d", "!", "$.name") == documents.strlen("d", "$.name") == [5]
    assert documents.arrappend("d", "$.tags", "c", {"d": 1}) == [3]
    assert documents.arrinsert("d", ".tags", 1, "b") == documents.arrlen("d", ".tags") == 4
    assert documents.arrindex("d", "$.tags", "c") == [2]
    assert documents.arrpop("d", ".tags") == {"d": 1}
    assert documents.arrtrim("d", ".tags", 1, 1) == 1
    assert documents.objkeys("d") == ["name", "n", "on", "tags"] and documents.objlen("d") == 4
    assert documents.type("d", "$.tags") == ["array"] and documents.resp("d", ".tags") == ["[", "b"]
    assert documents.debug("MEMORY", "d") > 0 and isinstance(documents.debug("HELP"), list)
    assert documents.pipeline().clear("d", "$.n").delete("d", "$.on").get("d").execute() == [
        1, 1, {"name": "Zoë!", "n": 0, "tags": ["b"]}]


# The model. A place is a container and a key in it; the document is the only element of a list.

NAMES = ["a", "b", "c-1"]


def random_value(rng, depth=3):
    if depth == 0 or rng.random() < 0.3:
        return rng.choice([None, True, False, 0, 1, 2, -7, 0.5, 2.25, "", "x", 'é"\n'])
    if rng.random() < 0.5:
        return [random_value(rng, depth - 1) for _ in range(rng.randrange(5))]
    return {name: random_value(rng, depth - 1) for name in rng.sample(NAMES, rng.randrange(4))}


def is_number(value):
    return type(value) in (int, float)


def keys_of(value):
    return list(value) if isinstance(value, dict) else list(range(len(as_list(value))))


def as_list(value):
    return value if isinstance(value, list) else []


def random_selector(rng):
    """Its text, and a function from a value to the keys that it selects."""
    name, i, j = rng.choice(NAMES), rng.randrange(-3, 3), rng.randrange(-3, 4)

    def elements(value, *indexes):
        size = len(as_list(value))
        return [at % size for at in indexes if -size <= at < size]

    return rng.choice([
        *[(f".{name}", lambda v: [name] if isinstance(v, dict) and name in v else [])] * 3,
        *[("[*]", keys_of)] * 3,
        (f"[{i}]", lambda v: elements(v, i)),
        (f"[{i},{j}]", lambda v: elements(v, i, j)),
        (f"[{i}:{j}]", lambda v: keys_of(as_list(v))[i:j]),
        (f"[?(@>{i})]", lambda v: [k for k in keys_of(v) if is_number(v[k]) and v[k] > i]),
        (f"[?(@.{name})]", lambda v: [k for k in keys_of(v) if name in keys_of(v[k])]),
    ])


def descendants(value):
    yield value
    for key in keys_of(value):
        yield from descendants(value[key])


def random_path(rng, box):
    """Its text, the places that it selects, and whether it may select nested values."""
    text, places, descends = "$", [(box, 0)], False
    for _ in range(rng.choice([0, 1, 1, 1, 2, 2, 3])):
        selector, select = random_selector(rng)
        values = [parent[key] for parent, key in places]
        if rng.random() < 0.25:
            descends, selector = True, ".." + selector.lstrip(".")
            values = [inner for value in values for inner in descendants(value)]
        text += selector
        places = [(value, key) for value in values for key in select(value)]
    return text, places, descends


def outermost(parent, places):
    chosen = {(id(container), key) for container, key in places}

    def walk(value):
        for key in keys_of(value):
            yield from [(value, key)] if (id(value), key) in chosen else walk(value[key])

    return list(walk(parent))


def merged(target, patch):
    if not isinstance(patch, dict):
        return copy.deepcopy(patch)
    result = dict(target) if isinstance(target, dict) else {}
    for name, value in patch.items():
        if value is None:
            result.pop(name, None)
        else:
            result[name] = merged(result.get(name), value)
    return result


def edit(places, applies, change, answer):
    """Replaces each value that the command applies to, and returns the replies."""
    replies = []
    for parent, key in places:
        if applies(parent[key]):
            parent[key] = change(parent[key])
            replies.append(answer(parent[key]))
        else:
            replies.append(None)
    return replies


def model_step(rng, box):
    """Changes the model, and returns a command without its key, and the reply; or None."""
    path, places, descends = random_path(rng, box)
    value = random_value(rng, 2)
    targets = outermost(box, places)

    def is_a(kind):
        return lambda each: isinstance(each, kind)

    def appended(array):
        array.append(copy.deepcopy(value))
        return array

    name = rng.choice(["GET", "SET", "SET", "DEL", "CLEAR", "MERGE", "NUMINCRBY", "TOGGLE",
                       "STRAPPEND", "ARRAPPEND", "ARRPOP", "OBJLEN"])
    if name == "GET":
        return [name, path], compact([parent[key] for parent, key in places])
    if name == "OBJLEN":
        return [name, path], edit(places, is_a(dict), lambda each: each, len)
    if name == "SET":
        for parent, key in targets:
            parent[key] = copy.deepcopy(value)
        return [name, path, json.dumps(value), "XX"], OK if places else None
    if name == "DEL" and path != "$":
        for parent, key in reversed(targets):
            del parent[key]
        return [name, path], len(targets)
    if name == "CLEAR":
        cleared = edit(targets, lambda each: each and type(each) in (list, dict, int, float),
                       lambda each: 0 if is_number(each) else type(each)(), lambda _: 1)
        return [name, path], cleared.count(1)
    if name == "MERGE" and places and not descends:
        edit(places, lambda _: True, lambda each: merged(each, value), id)
        return [name, path, json.dumps(value)], OK
    if name == "NUMINCRBY":
        amount = rng.choice([1, -3, 0.5])
        sums = edit(places, is_number, lambda each: each + amount, lambda each: each)
        return [name, path, amount], compact(sums)
    if name == "TOGGLE":
        return [name, path], edit(places, is_a(bool), lambda each: not each, int)
    if name == "STRAPPEND":
        return [name, path, '"\\u00e9"'], edit(places, is_a(str), lambda each: each + "é",
                                               lambda each: len(each.encode()))
    if name == "ARRAPPEND":
        return [name, path, json.dumps(value)], edit(places, is_a(list), appended, len)
    if name == "ARRPOP" and not descends:
        arrays = [as_list(parent[key]) for parent, key in places]
        return [name, path, 0], [compact(array.pop(0)) if array else None for array in arrays]
    return None


def test_random_commands_follow_a_model(client):
    rng = random.Random(SEED)
    for _ in range(STEPS // 10):
        box = [{name: random_value(rng) for name in NAMES}]
        client("SET", "d", compact(box[0]))
        for _ in range(10):
            before = compact(box[0])
            if step := model_step(rng, box):
                (name, *arguments), expected = step
                replies = client.pipeline([["JSON." + name, "d", *arguments], ["GET", "d"]])
                assert replies == [expected, compact(box[0])], (SEED, before, name, arguments)
