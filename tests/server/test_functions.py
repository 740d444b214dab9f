"""Functions: replies compared with Redis, and where the libraries are stored."""
import concurrent.futures
import os

from client import Error, Typed
from programs import run_program
from remote_programs import ashlar_program
from replicas import ask, expect_equal, expect_sound
from servers import wait_until
from test_folder_tools import ashlar, lines
from test_redis_import import url_of

LIBRARY = """#!lua name=shop
local function add(keys, args) return redis.call('incrby', keys[1], args[1]) end
redis.register_function('add', add)
redis.register_function{function_name = 'read', flags = {'no-writes', 'allow-stale'},
  description = 'Reads.', callback = function(keys) return redis.call('get', keys[1]) end}
redis.register_function{function_name = 'cheat', flags = {'no-writes'}, callback = add}
"""
TOP_LEVELS = """
redis.log(redis.LOG_DEBUG, 'a') redis.register_function('f', function(k, a) return {k, a} end)
redis.register_function('f', function() return cjson.encode({math.max(1, 2)}) end)
redis.register_function('f', function() return KEYS end)
redis.register_function('f', function() leak = 1 end)
redis.register_function('f', function() error('mine') end)
redis.register_function('f', function() redis.call('nothing') end)
local r = redis r.register_function('f', function() r.register_function('g', function() end) end)
redis.register_function('f', function() end) redis.register_function('f', function() end)
redis.register_function('a-b', function() end)
redis.register_function()
redis.register_function('f')
redis.register_function('f', 1)
redis.register_function({}, function() end)
redis.register_function{function_name = 'f'}
redis.register_function{callback = function() end}
redis.register_function{function_name = {}}
redis.register_function{callback = 1}
redis.register_function{description = {}}
redis.register_function{flags = 'no-writes'}
redis.register_function{flags = {'unknown'}}
redis.register_function{other = 1}
redis.call('set', 'k', 1)
local random = math.random
redis.log = 1
leak = 1
return 1
"""


def returning(name, value, function=None):
    return (f"#!lua name={name}\n"
            f"redis.register_function('{function or name}', function() return {value} end)")


def in_order(reply):
    if isinstance(reply, Typed):
        return Typed(reply[0], in_order(reply[1]))
    return sorted(map(in_order, reply), key=repr) if isinstance(reply, list) else reply


def test_commands_answer_as_in_redis(pair):
    for code in ["", "#!lua name=a", "#!lua\n", "#!js name=a\n", "#!lua name=a b\n",
                 "#!lua name=a name=b\n", "#!lua name=\n", "#!lua name=a.b\n", LIBRARY, LIBRARY,
                 returning("other", 1, "add"), returning("'quoted'", 1, "q").replace("lua", "LUA")]:
        pair("FUNCTION", "LOAD", code)
    pair("FUNCTION", "LOAD", "#!lua name=a\n(", normalize=lambda error: error[:46])
    for command in """
            FCALL add 1 n 5; FCALL ADD 1 n 2; FCALL read 1 n; FCALL_RO read 1 n; FCALL_RO add 1 n 1
            FCALL none 0; FCALL add x; FCALL add -1; FCALL add 2 n; FUNCTION LOAD MAYBE code
            FUNCTION LIST; FUNCTION LIST WITHCODE LIBRARYNAME S*; FUNCTION LIST LIBRARYNAME
            FUNCTION LIST WITHCODE WITHCODE; FUNCTION STATS; FUNCTION KILL; FLUSHALL; SCRIPT FLUSH
            FCALL add 1 n 1; FUNCTION DELETE Shop; FUNCTION DELETE shop; FCALL add 1 n 1
            FUNCTION FLUSH NOW; FUNCTION FLUSH a b
            FUNCTION FLUSH ASYNC; FUNCTION LIST""".strip().replace(
                "\n", ";").split(";"):
        pair(*command.split(), normalize=in_order)


def test_libraries_are_checked_as_in_redis(pair):
    for code in TOP_LEVELS.strip().splitlines():
        pair("FUNCTION", "FLUSH")
        # Only Redis names the line of an error while loading.
        pair("FUNCTION", "LOAD", "#!lua name=a\n" + code,
             normalize=lambda reply: str(reply).replace("user_function:2: ", ""))
        pair("FCALL", "f", 1, "k", "a", "b")
        pair("EVAL", "return {KEYS, type(math), redis.register_function == nil}", 1, "k")


def test_random_changes_and_calls(pair):
    def step(pair):
        choose = pair.random.choice
        name, function = choose("abc"), choose("fgh")
        code = returning(name, f"redis.call('incrby', 'n', {choose([1, 10, 100])})", function)
        pair(*choose([["FUNCTION", "LOAD", code], ["FUNCTION", "LOAD", "REPLACE", code],
                      ["FUNCTION", "DELETE", name], ["FCALL", function, 0], ["FCALL", function, 0],
                      ["FUNCTION", "LIST", "WITHCODE"]]), normalize=in_order)
    pair.run(step, 500)


def test_payloads_pass_between_ashlar_and_redis(pair):
    pair("FUNCTION", "LOAD", LIBRARY)
    pair("FUNCTION", "LOAD", returning("long", 1) + "\n--" + "compressible " * 9000)
    for payload in [each("FUNCTION", "DUMP") for each in (pair.ours, pair.theirs)]:
        for command in [["DELETE", "long"], ["RESTORE", payload], ["RESTORE", payload, "REPLACE"],
                        ["FLUSH"], ["LOAD", returning("other", 1, "add")], ["RESTORE", payload],
                        ["RESTORE", payload, "FLUSH"], ["RESTORE", payload, "MERGE"],
                        ["RESTORE", payload, "FLUSH", "x"], ["RESTORE", payload[1:]],
                        ["RESTORE", ""]]:
            pair("FUNCTION", *command)
            pair("FUNCTION", "LIST", "WITHCODE", normalize=in_order)
        assert pair("FCALL", "long", 0) == 1
    pair("SET", "k", "v")
    pair("FUNCTION", "RESTORE", pair.ours("DUMP", "k"))


def test_a_library_that_was_undone_cannot_be_called(start_server):
    client = start_server("--lua-time-limit", 100).connect()
    assert client("FUNCTION", "LOAD", returning("f", 1)) == b"f"
    replies = client.pipeline([["MULTI"], ["FUNCTION", "LOAD", "REPLACE", returning("f", 2)],
                               ["FCALL", "f", 0], ["EVAL", "while true do end", 0], ["EXEC"]])
    assert replies[-1].startswith("EXECABORT") and client("FCALL", "f", 0) == 1
    assert "ran longer" in client("FUNCTION", "LOAD", "#!lua name=a\nwhile true do end")
    assert client("EVAL", "return type(math)", 0) == b"table"


def test_limits_and_permissions(client):
    padding = "\n--" + "x" * (3 << 20)
    assert [client("FUNCTION", "LOAD", returning(name, 1) + padding) for name in "ab"] == [
        b"a", b"b"]
    assert "8388608 bytes" in client("FUNCTION", "LOAD", returning("c", 1) + padding)
    assert "8388608 bytes" in client("FUNCTION", "LOAD", returning("c", 1) + padding * 3)
    assert client("FUNCTION", "LOAD", LIBRARY) == b"shop"
    assert "not allowed from read-only" in client("FCALL", "cheat", 1, "n", 1)
    assert client("FCALL_RO", "read", 1, "n") is None
    client("ACL", "SETUSER", "u", "on", "nopass", "~*", "+@all", "-@write")
    assert client("AUTH", "u", "any") == "OK"
    assert "can't run this command" in client("FCALL", "add", 1, "n", 1)
    assert client("FUNCTION", "FLUSH").startswith("NOPERM")


def test_a_running_function_is_shown_and_killed(start_server):
    server = start_server("--lua-time-limit", 0)
    client, caller = server.connect(), server.connect()
    client("FUNCTION", "LOAD", returning("f", "(function() redis.call('set', 'k', 1) "
                                              "while true do end end)()"))
    caller.send("FCALL", "f", 0, "a")
    running = wait_until(lambda: client("FUNCTION", "STATS")[1])
    assert running[:4] == [b"name", b"f", b"command", [b"FCALL", b"f", b"0", b"a"]]
    wait_until(lambda: client("FUNCTION", "KILL") == "OK")
    assert isinstance(caller.read(), Error) and client("EXISTS", "k") == 0


def test_libraries_survive_a_crash_and_reach_replicas(server, client, start_replica):
    assert client("FUNCTION", "LOAD", LIBRARY) == b"shop"
    server.kill()
    client = server.start().connect()
    assert client("FCALL", "add", 1, "n", 3) == 3
    replica = start_replica(server)
    assert client("FUNCTION", "LOAD", returning("later", 1)) == b"later"
    expect_equal(server, replica)
    assert ask(replica, "FUNCTION", "LIST", "WITHCODE") == client("FUNCTION", "LIST", "WITHCODE")
    assert ask(replica, "FCALL", "read", 1, "n") == ask(replica, "FCALL_RO", "read", 1, "n") == b"3"
    for command in (["FCALL", "later", 0], ["FUNCTION", "FLUSH"]):
        assert ask(replica, *command).startswith("READONLY")
    assert client("KEYS", "*") == [b"n"]


def test_libraries_survive_a_backup_and_a_repair(server, client, start_server, tmp_path):
    assert client.pipeline([["FUNCTION", "LOAD", LIBRARY], ["SAVE"]]) == [b"shop", "OK"]
    copy, repaired = tmp_path / "copy", tmp_path / "repaired"
    for arguments in (["restore", f"{server.dir}.backups", copy], [copy, "verify"],
                      [copy, "repair", repaired]):
        run_program(ashlar_program(), *arguments)
    restored = start_server("--dir", repaired)
    assert ask(restored, "FCALL", "add", 1, "n", 3) == 3
    expect_sound(restored)


def test_libraries_pass_through_export_and_import(redis_server, start_server, tmp_path):
    redis = redis_server.connect()
    for code in (LIBRARY, returning("'bytes'", "'?'", "odd").encode().replace(b"?", b"\xff")):
        redis("FUNCTION", "LOAD", code)
    assert redis("SAVE") == "OK"
    dump = os.path.join(redis("CONFIG", "GET", "dir")[1].decode(), "dump.rdb")
    remote = start_server()
    ashlar(url_of(remote), "import", url_of(redis_server))
    ashlar(tmp_path / "dump", "import", dump)
    exported = ashlar(url_of(remote), "export").stdout
    assert exported == ashlar(tmp_path / "dump", "export").stdout
    assert ashlar(url_of(remote), "export", "--prefix", "p").stdout == b""
    ashlar(tmp_path / "lines", "import", "-", stdin=exported)
    for target in (remote, *(start_server("--dir", tmp_path / name) for name in ("dump", "lines"))):
        client = target.connect()
        assert client("FUNCTION", "STATS") == redis("FUNCTION", "STATS")  # before any other use
        assert in_order(client("FUNCTION", "LIST", "WITHCODE")) == in_order(
            redis("FUNCTION", "LIST", "WITHCODE"))
        assert client("FCALL", "odd", 0) == b"\xff" and client("FCALL_RO", "read", 1, "n") is None
        assert "already exists" in client("FUNCTION", "LOAD", returning("other", 1, "add"))
        assert client("FUNCTION", "DELETE", "bytes") == "OK"
        assert client("FCALL", "add", 1, "n", 2) == 2
        expect_sound(target)


def test_a_bad_library_in_an_import_is_named(server, client, start_server, tmp_path):
    data = lines(*({"function_library": code} for code in ["#!lua name=bad\n(", "x", LIBRARY]))
    messages = ashlar(url_of(server), "import", "-", stdin=data).stderr
    assert b"function libraries: 2 (bad: ERR Error compiling" in messages
    assert client("FCALL", "add", 1, "n", 2) == 2
    assert b"function libraries: 1" in ashlar(tmp_path / "copy", "import", "-", stdin=data).stderr
    copy = start_server("--dir", tmp_path / "copy").connect()
    assert "FUNCTION DELETE: ERR bad: ERR Error compiling" in copy("FCALL", "add", 1, "n", 2)
    assert copy("FUNCTION", "STATS")[3][1][:2] == [b"libraries_count", 2]
    assert copy("FUNCTION", "DELETE", "bad") == "OK" and copy("FCALL", "add", 1, "n", 2) == 2


def test_a_cluster_imports_and_exports_libraries(make_cluster):
    cluster = make_cluster(shards=3).start()
    data = lines({"key": "n", "value": 1}, {"function_library": LIBRARY})
    ashlar(url_of(cluster.nodes[0]), "import", "-", stdin=data)
    assert cluster.client()("FCALL", "add", 1, "n", 0) == 1
    assert ashlar(url_of(cluster.nodes[1]), "export").stdout == data


def test_every_shard_of_a_cluster_has_every_change(make_cluster):
    cluster = make_cluster(shards=3).start()
    client, nodes = cluster.client(), cluster.nodes

    def results_of(function):
        return {client("FCALL", function, 1, key) for key in "abcdefgh"}

    assert [node.call("FUNCTION", "LOAD", returning("f", 1)) for node in nodes] == [b"f"] * 3
    assert "already exists" in nodes[0].call("FUNCTION", "LOAD", returning("f", 2))
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        names = pool.map(lambda n: nodes[n % 3].call("FUNCTION", "LOAD", returning(f"g{n}", n)),
                         range(12))
        assert list(names) == [b"g%d" % n for n in range(12)]
    assert [results_of(f"g{n}") for n in range(12)] == [{n} for n in range(12)]
    assert [node.call("FUNCTION", "DELETE", "g0") for node in nodes] == ["OK"] * 3
    assert results_of("g0") == {"ERR Function not found"}
    wait_until(lambda: ask(nodes[1], "FUNCTION", "STATS")[3][1][:2] == [b"libraries_count", 12])
    assert isinstance(nodes[0].connect().pipeline([["MULTI"], ["FUNCTION", "FLUSH"]])[1], Error)
    on_one_shard = [["ASH.SHARD", 1], ["FUNCTION", "FLUSH"]]
    assert any("whole cluster" in node.connect().pipeline(on_one_shard)[1] for node in nodes)
    nodes[0].kill()
    large = returning("f", 3) + "\n--" + "x" * (3 << 20)
    wait_until(lambda: nodes[1].call("FUNCTION", "LOAD", "REPLACE", large) == b"f")
    assert results_of("f") == {3} and len(nodes[2].call("FUNCTION", "LIST")) == 12
    payload = nodes[1].call("FUNCTION", "DUMP")
    assert nodes[2].call("FUNCTION", "FLUSH") == "OK"
    assert results_of("f") == {"ERR Function not found"}
    assert [node.call("FUNCTION", "RESTORE", payload) for node in nodes[1:]] == ["OK"] * 2
    assert results_of("f") == {3}


def test_a_cluster_adopts_the_libraries_of_a_server(make_cluster, start_server):
    cluster = make_cluster(nodes=1, shards=4)
    server = start_server("--dir", cluster.nodes[0].dir)
    assert ask(server, "FUNCTION", "LOAD", LIBRARY) == b"shop"
    assert server.stop() == 0
    client = cluster.start().client()
    wait_until(lambda: len(cluster.shards()) == 4, 90)
    assert [client("FCALL", "add", 1, key, 2) for key in "abcdefgh"] == [2] * 8
    assert client("FCALL_RO", "read", 1, "a") == b"2"
