"""Lua scripts: results compared with Redis, the sandbox, the limits and the cache."""
import hashlib
import time

import pytest

from client import Error, Typed
from differential import STEPS
from servers import wait_until

CONVERSIONS = r"""
return 3.99
return {-3.99, 2^53, 2^63, 0/0, true, false, 'a\0b', {}, {{1}}, nil, 5}
return
return {ok = 'fine\r\n+more'}
return {1, {err = 'CODE bad'}, {ok = 1}, type}
return {{double = 1.5}, {double = 1/0}, {big_number = '12\r\n3'}}
return {verbatim_string = {format = 'md', string = 'text'}}
return {{verbatim_string = {format = 'txt'}, 7}, {map = {a = {set = {b = true}}}}}
redis.setresp(3) return {true, false}
return setmetatable({}, {__index = function() error('called') end})
return {KEYS, ARGV, _G, _VERSION}
return {redis.call('set', KEYS[1], ARGV[1]), redis.call('mget', KEYS[1], 'none')}
return {redis.call('get', 'none') == false, redis.call('incrby', 'n', -2^53)}
redis.setresp(3) return {redis.call('get', 'none') == nil}
redis.call('hset', 'h', 'f', 1) redis.setresp(3) return redis.call('hgetall', 'h').map.f
redis.call('sadd', 's', 'm') redis.setresp(3) return redis.call('smembers', 's')
redis.call('zadd', 'z', 0.1, 'm') redis.setresp(3) return redis.call('zscore', 'z', 'm')
redis.call('zadd', 'z', -1/0, 'm') redis.setresp(3) return redis.call('zscore', 'z', 'm')
redis.setresp(3) return redis.call('info', 'server').verbatim_string.format
redis.call('rpush', 'l', 0, 0.1, -7, 1e15, 1e17, 2^63, 1/0, 1e-7) return redis.call('lpop', 'l', 9)
return redis.call('echo', 1700000000000 * 4096 + 1)
return redis.call('blmpop', 0, 1, 'none', 'left')
local t = {} for i = 1, 7999 do t[i] = i end return redis.call('rpush', 'many', unpack(t))
redis.call('select', 3) return redis.call('set', 'elsewhere', 1)
return {redis.sha1hex(''), redis.sha1hex(12), redis.replicate_commands(), redis.breakpoint()}
redis.set_repl(redis.REPL_ALL) redis.log(redis.LOG_DEBUG, 'a', 1) return redis.acl_check_cmd('ping')
return {redis.error_reply('word'), redis.error_reply('-A b\r\n'), redis.error_reply(1)}
return {redis.status_reply('yes'), redis.status_reply()}
math.randomseed(42) return {math.random(1000), math.random(-5, 5), tostring(math.random())}
return {bit.tohex(-1, 99), bit.tohex(255, -4), bit.band(2^32 + 5, 7), math.mod(7, 4)}
local t = {3, 1} table.insert(t, 2) table.insert(t, 1, 9) table.sort(t) return t
local t = {'a', 'c', 'b'} table.sort(t, function(a, b) return a > b end) return t
local n = 0 for _ in pairs(struct) do n = n + 1 end return {n, rawget(_G, 'redis') == redis}
return {loadstring('return ...')(4), ('x'):rep(3), getmetatable('').__index == string}
local parts = {'return ', '5'} return load(function() return table.remove(parts, 1) end)()
local f = coroutine.wrap(function() coroutine.yield(redis.call('ping')) end) return f()
"""

ERRORS = r"""
return redis.call('nothing')
return redis.call('get')
return redis.call()
return redis.call('get', {})
return redis.call('multi')
return redis.call('blpop', 'none', 0)
return redis.call('bzpopmin', 'none', 0)
return redis.call('eval', 'return 1', 0)
return redis.call('config', 'nothing')
redis.call('set', 'kept', 'a') redis.call('incr', 'kept') redis.call('set', 'not reached', 1)
return redis.pcall('lpush', 'kept', 1)
return {pcall(redis.call, 'incr', 'kept')}
return {pcall(function() error({code = 1}) end)}
return {xpcall(function() redis.call('incr', 'kept') end, function(e) return e.err end)}
error('plain')
error('no position', 0)
error({err = 'MINE own'})
error(nil)
local x = undefined
defined = 1
redis.call = nil
rawset(_G, 'a', 1)
redis.setresp(4)
redis.set_repl(9)
redis.sha1hex()
redis.log(7, 'a')
redis.acl_check_cmd('nothing')
cjson.decode('{"a":')
cjson.encode({[1] = 1, [1000] = 2})
cjson.encode(type)
local t = {} t[1] = t cjson.encode(t)
cjson.decode(('['):rep(5000))
cmsgpack.unpack('\146\1')
cmsgpack.unpack('\193')
cmsgpack.unpack_one('a', 5)
struct.unpack('i4', 'abc')
struct.unpack('s', 'abc')
struct.pack('i33', 1)
struct.size('c0')
string.find('a', '[a')
string.gsub('a', '(a', '')
string.gsub('a', 'a', '%2')
string.gsub('a', 'a', {a = {}})
"""

CODECS = r"""
return cjson.encode({1, 'a/"\0', {k = cjson.null}, {}, 0.1, 1e100, true, {[3] = 1}})
local v = cjson.decode('{"a":[1,null,"\\u00e9"]}') return {v.a[1], v.a[2] == cjson.null, v.a[3]}
local c = cjson.new() c.encode_sparse_array(true) return c.encode({[1000] = 1})
local c = cjson.new() c.encode_number_precision(3) return {c.encode(math.pi), cjson.encode(math.pi)}
return cmsgpack.pack(0, 127, 128, 255, 256, 65535, 65536, 2^32 - 1, 2^32, 2^63, 0.5, 0.1, 1/0)
return cmsgpack.pack(-1, -32, -33, -128, -129, -32768, -32769, -2^31, -2^31 - 1, -2^63)
return cmsgpack.pack(('a'):rep(31), ('a'):rep(32), ('a'):rep(256), ('a'):rep(65536))
return cmsgpack.pack(nil, true, {}, {1, {2}}, {a = 1}, {[2] = 1}, {('a'):rep(16):byte(1, 16)}, type)
local t = {} t[1] = t return cmsgpack.pack(t)
return {cmsgpack.unpack(cmsgpack.pack(-33, -2^40, 2^40, 'a', {1, {true}}, ('b'):rep(300)))}
return {tostring(cmsgpack.unpack(cmsgpack.pack({a = 0.1})).a), cmsgpack.unpack_one('\1\2', 1)}
return {cmsgpack.unpack_limit('\1\2\3', 2)}
return struct.pack('>bBhHi3<lI2fd', -1, 255, -2, 3, -4, 2^40, 5, 1.5, 0.1)
return {struct.pack('!4bi4xsc2c0', 1, 2, 'ab', 'cde', 'fg'), struct.size('!bdhc3')}
return {struct.unpack('>hI3Bc0s', '\255\254\1\2\3\2abcd\0')}
return {struct.unpack('<d', 'xx' .. struct.pack('<d', 12), 3)}
"""

MATCH_ALL_WAYS = r"""
local subject, pattern, start = ARGV[1], ARGV[2], tonumber(ARGV[3])
local function try(...)
  local results = {pcall(...)}
  return results[1] and results or 'error'
end
return {
  try(string.find, subject, pattern, start), try(string.find, subject, pattern, start, true),
  try(string.match, subject, pattern, start), try(string.gsub, subject, pattern, '<%1%0%%>'),
  try(string.gsub, subject, pattern, {a = 'A', b = false}, start),
  try(string.gsub, subject, pattern, function(...) return select('#', ...) end),
  try(function()
    local all = {}
    for a, b in subject:gmatch(pattern) do all[#all + 1] = {a, b} end
    return all
  end)}
"""
PATTERN_PARTS = ("a a b . . %a %d %S %w %p %( [ab] [^a] [a-c%d] []] [a-] * * + - ? ^ $ ( ) () (.) "
                 "(a*) %1 %b() %f[%w] % [").split()

ENDLESS = r"""
while true do end
while true do pcall(function() while true do end end) end
local function spin() while true do end end while true do xpcall(spin, spin) end
while true do coroutine.resume(coroutine.create(function() while true do end end)) end
while true do redis.pcall('get', 'k') end
local function f() return f() end f()
tostring(setmetatable({}, {__tostring = tostring}))
string.find(('a'):rep(200), ('a*'):rep(30) .. 'b')
string.match(('a'):rep(200), ('.-'):rep(30) .. 'b')
for _ in string.gmatch(('('):rep(2e6), '%b()') do end
string.gsub(('a'):rep(1e6), '[' .. ('b'):rep(1e6) .. ']', '')
string.gsub(('a'):rep(1e6), '(b?)', ('%1'):rep(1e6))
local s, t = ('a'):rep(4e6), {} for i = 1, 3e5 do t[i] = s end table.sort(t)
local s = ('1'):rep(4e6) while true do tonumber(s) end
while true do table.insert({}, -2^31, 1) end
while true do string.rep('', 2^31 - 1) end
while true do collectgarbage() end
error(setmetatable({}, {__index = function() while true do end end}).field)
"""

GREEDY = r"""
local t = {} while true do t[#t + 1] = {} end
local s = 'a' while true do pcall(function() s = s .. s end) end
pcall(string.rep, 'a', 2^30)
local s, t = ('a'):rep(1e6), {} for i = 1, 1000 do t[i] = s end pcall(table.concat, t)
pcall(string.gsub, ('a'):rep(1e3), '.', {a = ('b'):rep(1e6)})
local t = {('a'):rep(1e5)} for i = 1, 60 do t = {t, t} end pcall(cjson.encode, t)
cjson.encode_sparse_array(false, 0) pcall(cjson.encode, {[2^31 - 1] = 1})
pcall(cjson.decode, '[' .. ('[],'):rep(2e6) .. '1]')
local t = {('a'):rep(1e5)} for i = 1, 14 do t = {t, t, t} end pcall(cmsgpack.pack, t)
pcall(cmsgpack.unpack, '\221\255\255\255\255' .. ('\144'):rep(4e6))
local s = ('a'):rep(1e6) while true do redis.call('publish', 'channel', s) end
"""

RECURSIVE = r"""
local function f() return 1 + f() end f()
local function f(...) return 1 + f(1, ...) end f()
local function f() string.gsub('a', 'a', f) end f()
local function f() table.sort({1, 2}, f) end f()
local function f() coroutine.wrap(f)() end f()
local function f() assert(pcall(f)) end f()
local t = setmetatable({}, {__index = function(t, k) return t[k + 1] + 1 end}) local x = t[1]
local function f() return 1 + f() end error(select(2, xpcall(f, f)))
string.find(('a'):rep(1e5), ('a?'):rep(1e5))
cmsgpack.unpack(('\145'):rep(1e6))
cjson.decode_max_depth(1e9) cjson.decode(('['):rep(2e5))
cjson.encode_max_depth(1e9) local t = {} t[1] = t cjson.encode(t)
assert(loadstring('return ' .. ('('):rep(1e5)))
"""

CHANGES = r"""
leak = 1
_G.leak = 1
rawset(_G, 'leak', 1)
rawset(string, 'leak', 1)
setmetatable(_G, nil)
setmetatable(math, {})
getmetatable(_G).__index = {}
getmetatable('').__index = {}
getmetatable('').__index.leak = 1
rawget(getmetatable(''), '__index').leak = 1
rawget(_G, 'table').leak = 1
table.insert(redis, 1)
table.sort(cjson)
loadstring('leak = 1')()
coroutine.wrap(function() loadstring('leak = 1')() end)()
select(2, pairs(bit)).leak = 1
for _, v in pairs(_G) do if v == os then v.leak = 1 end end
for _, v in next, _G do if v == struct then v.leak = 1 end end
"""


def lines(text):
    return text.strip().splitlines()


def sha1(script):
    return hashlib.sha1(script.encode()).hexdigest()


def assert_error(reply, text, script=""):
    assert isinstance(reply, Error) and text in reply, (script, reply)


@pytest.mark.parametrize("scripts", [CONVERSIONS, ERRORS, CODECS],
                         ids=["conversions", "errors", "codecs"])
def test_scripts_answer_as_in_redis(pair, scripts):
    differences = []
    for script in lines(scripts):
        try:
            pair.history.clear()
            pair("EVAL", script, 1, "key", "value", b"\0\xff")
        except AssertionError as difference:
            differences.append(str(difference))
    assert not differences, "\n".join(differences)
    pair.compare_database()


def test_commands_answer_as_in_redis(pair):
    script = "return ARGV[1]"
    write = "\nredis.call('set', 'k', 1)"
    for command in [
            ("EVALSHA", sha1(script), 0), ("EVALSHA", "short", 0), ("SCRIPT", "LOAD", script),
            ("EVALSHA", sha1(script).upper(), 0, "a"), ("EVALSHA_RO", sha1(script), 1, "k", "b"),
            ("EVAL", "return 2", 0), ("SCRIPT", "EXISTS", sha1(script), sha1("return 2"), "x"),
            ("SCRIPT", "FLUSH", "now"), ("SCRIPT", "FLUSH", "ASYNC"), ("EVALSHA", sha1(script), 0),
            ("SCRIPT", "KILL"), ("EVAL", script, -1), ("EVAL", script, 2, "k"), ("EVAL", "", "x"),
            ("EVAL", "", 0), ("EVAL", "return (", 0), ("SCRIPT", "LOAD", "x x"),
            ("SCRIPT", "EXISTS", sha1("return (")), ("EVAL", "\n\nerror('third')", 0),
            ("EVAL_RO", write, 0), ("EVAL_RO", "redis.call('publish', 'c', 'm')", 0),
            ("EVAL", "#!lua flags=allow-oom,no-writes" + write, 0), ("EVAL_RO", "#!lua" + write, 0),
            ("EVAL", "#!lua", 0), ("EVAL", "#!js\n", 0), ("EVAL", "#!lua a=b\n", 0),
            ("EVAL", "#!lua flags=fast\n", 0), ("EVAL", "#!lua flags=" + write, 0),
            ("MULTI",), ("EVAL", write + " error('late')", 0), ("INCR", "k"), ("EXEC",),
            ("FUNCTION", "FLUSH"), ("FUNCTION", "LIST"),
            ("COMMAND", "GETKEYS", "EVAL", script, 2, "a", "b", "c")]:
        pair(*command)
    pair.compare_database()


def test_random_patterns_match_as_in_redis(pair):
    digest = pair("SCRIPT", "LOAD", MATCH_ALL_WAYS)
    choose = pair.random
    for _ in range(STEPS // 2):
        subject = "".join(choose.choices("aaabb1 ()]-", k=choose.randrange(9)))
        pattern = "".join(choose.choices(PATTERN_PARTS, k=choose.randrange(6)))
        pair("EVALSHA", digest, 0, subject, pattern, choose.randint(-10, 10))


def test_nothing_outside_the_sandbox_is_reachable(client):
    for name in ("ffi jit package require module io debug dofile loadfile print newproxy setfenv "
                 "getfenv").split():
        assert_error(client("EVAL", f"return {name}", 0), "nonexistent global", name)
    assert client("EVAL", "return {next(os), (next(os, 'clock')), string.dump}", 0) == [b"clock"]
    assert client("EVAL", "return os.clock() > 0", 0) == 1
    assert_error(client("EVAL", b"\x1bLJ\x02\x0a", 0), "wrong mode")
    for load in ("loadstring(ARGV[1])", "load(function() return table.remove(ARGV) end)"):
        assert b"wrong mode" in client("EVAL", f"return select(2, {load})", 0, b"\x1bLJ\x02\x0a")
    for script in ("return 1LL", "return 1LL", "pcall(loadstring, 'return 2i')"):
        assert_error(client("EVAL", script, 0), "not supported")


def test_no_script_affects_the_next(client):
    for script in lines(CHANGES):
        assert_error(client("EVAL", script, 0), "Attempt to modify a readonly table", script)
    settings = "cjson.encode_number_precision(2) redis.setresp(3) ARGV.leak = 1 math.randomseed(1)"
    observe = "return {cjson.encode(0.125), redis.call('get', 'k') == false, ARGV.leak == nil}"
    draws = set()
    for _ in range(3):
        assert client("EVAL", settings, 0) is None
        draws.add(client("EVAL", "return math.random(2^30)", 0))
        assert client("EVAL", observe, 0) == [b"0.125", 1, 1]
    assert len(draws) > 1


def assert_rolled_back(client, scripts, text):
    for script in lines(scripts):
        assert_error(client("EVAL", "redis.call('set', 'k', 1) " + script, 0), text, script)
        assert client("EVAL", "return redis.call('exists', 'k')", 0) == 0, script


def test_an_endless_script_ends_by_default_while_reads_are_served(server):
    writer, reader = server.connect(), server.connect()
    writer("SET", "k", "before")
    writer.send("EVAL", "redis.call('set', 'k', 'during') while true do end", 0)
    began, longest = time.monotonic(), 0
    while (asked := time.monotonic()) < began + 3:
        assert reader("GET", "k") == b"before"
        longest = max(longest, time.monotonic() - asked)
        time.sleep(0.01)
    assert longest < 2.5
    assert_error(writer.read(), "ran longer than 5000 ms")
    assert writer("GET", "k") == b"before"


def test_the_time_limit_cannot_be_evaded(client):
    assert client("CONFIG", "SET", "lua-time-limit", 100) == "OK"
    assert_rolled_back(client, ENDLESS, "ran longer than 100 ms")


def test_the_memory_limit_cannot_be_evaded(client):
    assert client("CONFIG", "SET", "lua-time-limit", 50000) == "OK"
    assert_rolled_back(client, GREEDY, "memory")


def test_garbage_does_not_count_against_the_memory_limit(client):
    assert client("CONFIG", "SET", "lua-time-limit", 50000) == "OK"
    script = """local kept, part = ('k'):rep(2^24 - 1), ('a'):rep(2^21)
                for i = 1, 200 do local garbage = part .. i end return #kept"""
    assert client("EVAL", script, 0) == 2**24 - 1


def test_recursion_ends_with_an_error(client):
    for script in lines(RECURSIVE):
        assert isinstance(client("EVAL", script, 0), Error), script
    assert client("EVAL", "return 1", 0) == 1


def test_cyclic_and_huge_results_end_with_an_error(client):
    client.send("EVAL", "local t = {} t[1] = t return t", 0)
    while (line := client.file.readline()) == b"*1\r\n":
        pass
    assert line == b"-ERR reached lua stack limit\r\n"
    assert_rolled_back(client, "local t = {('a'):rep(1e6)} t[2], t[3] = t, t return t", "ERR")


def test_kill_undoes_writes_and_messages(server):
    runner, killer, subscriber = server.connect(), server.connect(), server.connect(3)
    subscriber("SUBSCRIBE", "channel")
    assert killer("CONFIG", "SET", "lua-time-limit", 50000) == "OK"
    script = """redis.call('set', 'k', 1) redis.call('publish', 'channel', 'undone')
                redis.log(redis.LOG_WARNING, 'now', 'spinning') while true do end"""
    runner.send("EVAL", script, 0)
    wait_until(lambda: "now spinning" in server.log.read_text())
    assert killer("SCRIPT", "EXISTS", sha1(script)) == [1]
    assert killer("SCRIPT", "KILL") == "OK"
    assert_error(runner.read(), "killed by user")
    assert runner("EVAL", "redis.call('publish', 'channel', 'sent') return 1", 0) == 1
    assert subscriber.read() == Typed(">", [b"message", b"channel", b"sent"])
    assert runner("GET", "k") is None


def test_a_stopped_script_leaves_its_neighbours_in_a_pipeline_alone(client):
    stopped = "redis.call('incr', 'n') pcall(string.rep, 'a', 2^30)"
    first, error, last = client.pipeline([("INCR", "n"), ("EVAL", stopped, 0), ("INCR", "n")])
    assert (first, last) == (1, 2)
    assert_error(error, "memory")


def test_a_failure_of_storage_passes_every_pcall(client):
    script = "pcall(redis.pcall, 'set', ('k'):rep(1e5), 1) return 'went on'"
    assert_rolled_back(client, script, "ERR")


def test_the_cache_evicts_scripts_of_eval_first(client):
    def script(number):
        return f"return {number} --" + "x" * 2**20

    loaded = client("SCRIPT", "LOAD", script(0))
    for number in range(1, 20):
        assert client("EVAL", script(number), 0) == number
    assert client("SCRIPT", "EXISTS", loaded, sha1(script(1)), sha1(script(19))) == [1, 0, 1]
    for number in range(20, 40):
        client("SCRIPT", "LOAD", script(number))
    assert client("EVAL", script(40), 0) == 40
    assert client("SCRIPT", "EXISTS", loaded, sha1(script(39)), sha1(script(40))) == [0, 1, 0]


def test_a_script_is_whole_or_absent_after_a_crash(server):
    client = server.connect()
    client("EVAL", "redis.call('incr', 'a') redis.call('incr', 'b')", 0)
    client.send("EVAL", "redis.call('incr', 'a') redis.log(3, 'half done') while true do end", 0)
    wait_until(lambda: "half done" in server.log.read_text())
    server.kill()
    assert server.start().connect()("MGET", "a", "b") == [b"1", b"1"]
