"""`ashlar DB import redis://…` against the real redis-server."""
import json
import os
import pty
import re
import signal
import subprocess
import threading
import time

import pytest

from certificates import Authority
from client import Error, Status
from programs import bare_environment
from scripted_source import ScriptedSource
from servers import Redis, free_port, wait_until

BINARY = bytes(range(256))
SCORES = ["0.1", "-inf", "inf", "5e-324", "1.7976931348623157e308", "0.30000000000000004", "-7"]
# More than a page.
MANY = [b"%05d" % number for number in range(4500)]


class ConfiguredRedis(Redis):
    def __init__(self, folder, flags):
        super().__init__(folder)
        self.flags = [str(flag) for flag in flags]

    def command(self):
        return super().command() + self.flags


@pytest.fixture
def start_redis(tmp_path):
    started = []

    def start(*flags):
        started.append(ConfiguredRedis(tmp_path / f"redis{len(started)}", flags))
        return started[-1].start()

    yield start
    for process in started:
        process.kill()


@pytest.fixture
def redis(redis_server):
    return redis_server.connect()


@pytest.fixture
def scripted(redis_server):
    """scripted(SCRIPT) gives a ScriptedSource in front of the fixture redis_server."""
    made = []

    def make(script):
        made.append(ScriptedSource(redis_server.port, script))
        return made[-1]

    yield make
    for source in made:
        source.close()


def url_of(source, login="", database=""):
    return f"redis://{login}127.0.0.1:{source.port}{database}"


class Target:
    """A database folder to import into."""

    def __init__(self, folder, start_server):
        self.folder = folder
        self._start_server = start_server

    def command(self, url, *flags, options=(), place=None):
        return [os.environ["ASHLAR_PROGRAM"], "--json", "--durability", "process",
                *map(str, options), str(place or self.folder), "import", url, *map(str, flags)]

    def run(self, url, *flags, code=0, variables=None, **how):
        """Returns the messages; `report` is then the result. `code` None means any failure."""
        result = subprocess.run(self.command(url, *flags, **how), capture_output=True, text=True,
                                env=bare_environment(**variables or {}), timeout=300)
        assert result.returncode > 1 if code is None else result.returncode == code, result.stderr
        self.report = json.loads(result.stdout.splitlines()[0]) if result.stdout else None
        return result.stderr

    def serve(self):
        return self._start_server("--dir", self.folder)

    def content(self):
        server = self.serve()
        found = content(server.connect())
        assert server.stop() == 0
        return found


@pytest.fixture
def target(tmp_path, start_server):
    return Target(tmp_path / "target", start_server)


def value_of(client, key):
    kind = client("TYPE", key)
    if kind == "hash":
        items = client("HGETALL", key)
        return dict(zip(items[::2], items[1::2]))
    if kind == "zset":
        items = client("ZRANGE", key, 0, -1, "WITHSCORES")
        return list(zip(items[::2], map(float, items[1::2])))
    if kind == "stream":
        items = client("XINFO", "STREAM", key)
        info = dict(zip(items[::2], items[1::2]))
        return (client("XRANGE", key, "-", "+"), info[b"length"], info[b"last-generated-id"],
                info[b"max-deleted-entry-id"], info[b"entries-added"])
    if kind == "set":
        return client("SCARD", key), set(client("SMEMBERS", key))
    return client("LRANGE", key, 0, -1) if kind == "list" else client("GET", key)


def content(client, databases=16):
    """{(database, key): (value, expiry time)}"""
    found = {}
    for database in reversed(range(databases)):
        assert client("SELECT", database) == "OK"
        for key in client("KEYS", "*"):
            found[database, key] = value_of(client, key), client("PEXPIRETIME", key)
    return found


def fill(redis, *commands):
    replies = redis.pipeline(commands)
    assert not any(isinstance(reply, Error) for reply in replies), replies


def fill_with_every_type(redis):
    for database in (15, 3, 0):
        fill(redis, ["SELECT", database], ["SET", "", "empty key"], ["SET", "empty", ""],
             ["SET", BINARY, BINARY], ["SET", b"\xff\xff\x02", database], ["PFADD", "hll", 1, 2],
             ["SET", "document", '{"a": 1.50}'], ["HSET", "hash", "", "", BINARY, BINARY],
             ["RPUSH", "list", "b", "", "b", BINARY], ["SADD", "set", "", BINARY * 9],
             ["SADD", "integers", 1, -5], ["GEOADD", "geo", 13.4, 52.5, "Berlin"],
             ["ZADD", "zset", *[part for score in SCORES for part in (score, "m" + score)]],
             ["XADD", "stream", "1-1", "f", BINARY, "f", ""], ["XADD", "stream", "7-0", "a", "b"],
             ["XDEL", "stream", "7-0"], ["XADD", "drained", "MAXLEN", 0, "9-9", "a", "b"],
             ["XADD", "full", f"{2**64 - 1}-{2**64 - 1}", "a", "b"],
             *[["PEXPIRE", key, 10**9 + 7] for key in (BINARY, "hash", "list", "zset", "stream")])


def test_copies_every_type_database_and_expiry_time_with_read_commands(redis_server, redis, target):
    fill_with_every_type(redis)
    redis("CONFIG", "RESETSTAT")
    assert "left out" not in target.run(url_of(redis_server))
    used = [name[8:] for name in redis.info("commandstats")]
    assert not [info[0] for info in redis("COMMAND", "INFO", *used) if "write" in info[2]]
    expected = content(redis)
    assert target.report["imported"] == len(expected)
    assert target.content() == expected


def test_copies_collections_of_several_pages(redis_server, redis, target):
    pairs = [part for member in MANY for part in (member, member + b"v")]
    scored = [part for number, member in enumerate(MANY) for part in (repr(number / 7), member)]
    fill(redis, ["HSET", "hash", *pairs], ["SADD", "set", *MANY, "x"], ["ZADD", "zset", *scored],
         ["RPUSH", "list", *MANY], ["RPUSH", "one page", *MANY[:4096]], ["EXPIRE", "zset", 9999],
         ["RPUSH", "wide", *[os.urandom(500_000) for _ in range(20)]],
         *[["XADD", "stream", "*", "f", member] for member in MANY])
    target.run(url_of(redis_server))
    assert target.content() == content(redis)


def test_copies_into_a_running_server(redis_server, redis, server, client, target):
    fill_with_every_type(redis)
    fill(redis, ["RPUSH", "long", *MANY])
    fill(client, ["SADD", "hash", "replaced"])
    target.run(url_of(redis_server), place=url_of(server))
    assert content(client) == content(redis)


def test_the_url_selects_a_database_and_options_apply(redis_server, redis, target):
    fill(redis, ["SET", "a", 0], ["SELECT", 2], ["RPUSH", "b", 2])
    target.run(url_of(redis_server), "--check")
    assert target.report["imported"] == 2 and not target.folder.exists()
    target.run(url_of(redis_server, database="/0"), "--prefix", "old:")
    assert target.report["imported"] == 1
    target.run(url_of(redis_server, database="/2"))
    assert target.content() == {(0, b"old:a"): (b"0", -1), (2, b"b"): ([b"2"], -1)}


def test_connects_with_a_password_over_tls_and_a_unix_socket(tmp_path, start_redis, target):
    certificate, port = Authority(tmp_path / "ca").issue("redis"), free_port()
    source = start_redis("--requirepass", "p@ss", "--unixsocket", tmp_path / "s", "--tls-port",
                         port, "--tls-cert-file", certificate.cert, "--tls-key-file",
                         certificate.key, "--tls-auth-clients", "no")
    fill(source.connect(), ["AUTH", "p@ss"], ["SET", "k", "v"])
    secure = f"rediss://:p%40ss@127.0.0.1:{port}"
    assert "certificate" in target.run(secure, code=None)
    (tmp_path / "password").write_text("p@ss\n")
    for url, *flags in [[secure, "--source-ca-file", certificate.ca],
                        [f"unix://:p@ss@{tmp_path}/s"],
                        [url_of(source), "--source-password-file", tmp_path / "password"]]:
        assert "p@ss" not in target.run(url, *flags)
        assert target.report["imported"] == 1


def test_a_refused_import_creates_no_database(redis_server, redis, target):
    fill(redis, ["SET", "k", "v"], ["ACL", "SETUSER", "blind", "on", ">hunter2", "+@all"],
         ["ACL", "SETUSER", "noscan", "on", ">hunter2", "~*", "+@all", "-scan"],
         ["CONFIG", "SET", "requirepass", "right"])
    for url, flags, message in [
            (f"redis://127.0.0.1:{free_port()}", [], "refused"),
            (url_of(redis_server), [], "needs a password"),
            (url_of(redis_server, ":hunter2@"), [], "wrong user or password"),
            (url_of(redis_server, ":hunter2@", "/x"), [], "bad URL"),
            (url_of(redis_server, ":right@", "/16"), [], "no database 16"),
            (url_of(redis_server, ":right@"), ["--key", "id"], "--key"),
            (url_of(redis_server, "noscan:hunter2@"), [], "SCAN"),
            (url_of(redis_server, "blind:hunter2@"), [], "no key")]:
        messages = target.run(url, *flags, code=None)
        assert message in messages and "hunter2" not in messages
        assert not target.folder.exists()


def test_names_what_it_leaves_out(start_redis, target):
    source = start_redis("--databases", 20)
    function = "#!lua name=tools\nredis.register_function('f', function() return 1 end)"
    fill(source.connect(), ["ACL", "SETUSER", "u", "on", ">p", "+@all", "~app:*"],
         ["MSET", "app:1", 1, "secret:1", 1, "secret:\x1b", 1, "app:" + "k" * 65536, 1],
         ["XADD", "app:jobs", "1-0", "a", "b"], ["XGROUP", "CREATE", "app:jobs", "workers", 0],
         # Stored twice, and just too short to bypass the commit.
         ["ZADD", "app:huge", 0, os.urandom(2**20 - 40), *range(400)],
         ["SET", "app:deep", "[" * 300 + "]" * 300],
         ["FUNCTION", "LOAD", function], ["SELECT", 17], ["MSET", "app:a", 1, "app:b", 1])
    messages = target.run(url_of(source, "u:p@"), options=["--memory", "16M"], code=1)
    for pattern in [r"may not read: 2 .*'secret:1'", r"exceed 64 KiB: 1 .*'app:kkk",
                    r"consumer groups.*: 1 .*'app:jobs'", r"function libraries: 1 .*tools",
                    r"above 15: 2 .*database 17", r"too large.*: 1 .*'app:huge'"]:
        assert re.search(pattern, messages), messages
    assert "\x1b" not in messages and "'app:deep', stored as text" in messages
    assert (target.report["imported"], target.report["bad"]) == (3, 6)
    assert sorted(target.content()) == [(0, b"app:1"), (0, b"app:deep"), (0, b"app:jobs")]


def test_names_a_key_that_a_unique_index_refuses(redis_server, redis, target):
    fill(redis, ["MSET", "u:1", '{"email": "a"}', "u:2", '{"email": "a"}'])
    subprocess.run([os.environ["ASHLAR_PROGRAM"], target.folder, "index", "create", "emails",
                    "on", "u:", "fields", "email", "unique"], check=True)
    assert re.search(r"unique index refuses: 1 .*'u:\d'", target.run(url_of(redis_server), code=1))


def test_a_user_with_few_rights_is_enough(redis_server, redis, target):
    fill_with_every_type(redis)
    fill(redis, ["ACL", "SETUSER", "u", "on", ">p", "~*", "+@read", "-memory"])
    assert "neither INFO nor SELECT" in target.run(url_of(redis_server, "u:p@"))
    fill(redis, ["ACL", "SETUSER", "u", "+select"])
    target.run(url_of(redis_server, "u:p@"))
    assert target.content() == content(redis)


def test_json_module_types_field_expiry_and_repeated_keys(redis, scripted, target):
    fill(redis, ["MSET", "json", '{"a":[1,2.50]}', "bloom", ""], ["HSET", "h", "a", 1, "b", 2])
    answers = {(b"TYPE", b"json"): Status("ReJSON-RL"), (b"TYPE", b"bloom"): Status("MBbloom--"),
               (b"GET", b"json"): Error("WRONGTYPE"), (b"JSON.GET", b"json"): b'{"a":[1,2.50]}',
               (b"HPTTL", b"h"): [-1, 5000], (b"FT._LIST",): [Status("products")],
               (b"INFO", b"keyspace"): b"# Keyspace\r\ndb0:keys=3,expires=0,subexpiry=1\r\n",
               (b"SCAN", b"0"): [b"1", []], (b"SCAN", b"1"): [b"2", [b"json", b"bloom", b"h"]],
               (b"SCAN", b"2"): [b"0", [b"json", b"bloom"]]}
    source = scripted(lambda words, real: answers.get(tuple(words[:2])) or real(*words))
    messages = target.run(url_of(source), code=1)
    for pattern in [r"type MBbloom--: 1 .*'bloom'", r"hash fields: 1 .*'h'",
                    r"indexes: 1 .*products"]:
        assert re.search(pattern, messages), messages
    assert target.report["imported"] == 2 and "replaced" not in messages
    client = target.serve().connect()
    assert client("JSON.GET", "json", "$.a[0]") == b"[1]" and client("HLEN", "h") == 2


@pytest.mark.parametrize("skew_ms", [-10**7, 10**7, None], ids=["behind", "ahead", "redis6"])
def test_keys_keep_their_lifetime_if_the_clocks_differ(redis, scripted, target, skew_ms):
    fill(redis, ["SET", "s", 1, "EX", 3000], ["SADD", "c", 1], ["EXPIRE", "c", 3000])

    def script(words, real):
        if words[0] != b"PEXPIRETIME":
            return real(*words)
        return real(*words) + skew_ms if skew_ms else Error("ERR unknown command")

    target.run(url_of(scripted(script)))
    for (_, key), (_, expiry) in target.content().items():
        assert -5 <= expiry - redis("PEXPIRETIME", key) < 60_000
    assert target.report["imported"] == 2


def test_keys_that_change_while_they_are_read(redis, scripted, target):
    fill(redis, ["MSET", "gone", 1, "retyped", 1, "gone early", 1], ["RPUSH", "queue", *MANY],
         ["SADD", "dropped", *MANY, "x"], ["SADD", "swapped", *MANY, "x"],
         ["XADD", "stream", "*", "a", "b"])
    # Each happens once, before the command with these first words.
    changes = {(b"TYPE", b"gone early"): [["DEL", "gone early"]],
               (b"GET", b"gone"): [["DEL", "gone"]], (b"XINFO", b"STREAM"): [["DEL", "stream"]],
               (b"GET", b"retyped"): [["DEL", "retyped"], ["HSET", "retyped", "f", "v"]]}
    later_changes = {b"dropped": [["DEL", "dropped"]], b"swapped": [["SET", "swapped", "text"]]}

    def script(words, real):
        real.pipeline(changes.pop(tuple(words[:2]), []))
        if words[0] == b"SSCAN" and words[2] != b"0":
            real.pipeline(later_changes.pop(words[1], []))
        if words[0] == b"LRANGE":
            real("LPOP", "queue")
        return real(*words)

    assert "left out" not in target.run(url_of(scripted(script)))
    assert not changes and not later_changes
    assert target.content() == content(redis)


def test_a_key_that_never_holds_still_is_named(redis, scripted, target):
    fill(redis, ["MSET", "restless", 1, "calm", 1])
    source = scripted(lambda words, real: Error("WRONGTYPE") if words == [b"GET", b"restless"]
                      else real(*words))
    assert re.search(r"kept changing.*: 1 .*'restless'", target.run(url_of(source), code=1))


@pytest.mark.parametrize("failure", ["cut", Error("LOADING Redis is loading"), [b"0"], 7])
def test_a_source_that_fails_leaves_no_part_of_a_collection(redis, scripted, target, failure):
    fill(redis, ["SADD", "set", *MANY, "x"])

    def script(words, real):
        if words[0] != b"SSCAN" or words[2] == b"0":
            return real(*words)
        if failure == "cut":
            raise ConnectionError
        return failure

    target.run(url_of(scripted(script)), code=None)
    assert not target.folder.exists()


def test_shows_progress_and_stops_at_an_interrupt(redis, scripted, target):
    fill(redis, ["SET", "k", "v"])

    def script(words, real):
        time.sleep(0.02)
        return [b"1", [b"k"]] if words[0] == b"SCAN" else real(*words)

    near, far = pty.openpty()
    with subprocess.Popen(target.command(url_of(scripted(script))), stderr=far) as process:
        os.close(far)
        timeout = threading.Timer(60, process.kill)
        timeout.start()
        shown = b""
        while not re.search(rb"import +\[.*% +\d+ keys", shown):
            shown += os.read(near, 4096)
        process.send_signal(signal.SIGINT)
    timeout.cancel()
    assert process.returncode > 1 and b"interrupted" in os.read(near, 4096)
    os.close(near)


def test_a_server_is_not_copied_into_itself_with_a_prefix(server, redis_server, redis, target):
    client = server.connect()
    assert client("SET", "k", "v") == redis("SET", "r", "v") == "OK"
    for url in url_of(server), f"redis://localhost:{server.port}":
        assert "its own copies" in target.run(url, "--prefix", "p:", place=url_of(server), code=2)
    target.run(url_of(redis_server), "--prefix", "p:", place=url_of(server))
    assert client("KEYS", "*") == [b"k", b"p:r"]


def folder_bytes(folder):
    sizes = subprocess.run(["du", "-sb", folder], capture_output=True, text=True).stdout.split()
    return int(sizes[0]) if sizes else 0


def test_a_killed_import_leaves_whole_keys_and_can_run_again(redis_server, redis, target):
    fill(redis, ["RPUSH", "list", "old"])
    target.run(url_of(redis_server))
    old = content(redis)
    fill(redis, ["RPUSH", "list", *[os.urandom(20_000) for _ in range(800)]])
    new, before = content(redis), folder_bytes(target.folder)
    with subprocess.Popen(target.command(url_of(redis_server), options=["--memory", "16M"])) as run:
        wait_until(lambda: folder_bytes(target.folder) > before + (6 << 20)
                   or run.poll() is not None, 120)
        run.kill()
    assert target.content() in (old, new)
    target.run(url_of(redis_server))
    assert target.content() == new


def test_copies_all_masters_of_a_cluster(start_redis, target):
    buses = [free_port(), free_port()]
    nodes = [start_redis("--cluster-enabled", "yes", "--cluster-port", bus) for bus in buses]
    first, second = [node.connect() for node in nodes]
    fill(first, ["CLUSTER", "ADDSLOTSRANGE", 0, 8000], ["CLUSTER", "SET-CONFIG-EPOCH", 1])
    fill(second, ["CLUSTER", "ADDSLOTSRANGE", 8001, 16383], ["CLUSTER", "SET-CONFIG-EPOCH", 2])
    assert "slot 8001 of the cluster has no master" in target.run(url_of(nodes[0]), code=None)
    fill(first, ["CLUSTER", "MEET", "127.0.0.1", nodes[1].port, buses[1]])
    for client in (first, second):
        wait_until(lambda: b"cluster_state:ok" in client("CLUSTER", "INFO"), 60)
        client.pipeline([["HSET", number, "f", number] for number in range(50)])
    target.run(url_of(nodes[0]))
    assert target.content() == {**content(first, 1), **content(second, 1)}
    assert target.report["imported"] == 50


def test_reports_slots_that_move_during_the_import(redis_server, redis, scripted, target):
    other = scripted(lambda words, real: real(*words))
    owners = [redis_server.port, other.port]

    def script(words, real):
        if words[0] == b"CLUSTER":
            return [[0, 16383, [b"127.0.0.1", owners.pop()]]]
        return [b"mode", b"cluster"] if words[0] == b"HELLO" else real(*words)

    assert "moved during the import" in target.run(url_of(scripted(script)), code=None)


@pytest.mark.long
def test_memory_does_not_grow_with_a_collection(redis_server, redis, target):
    for batch in range(300):
        fill(redis, ["HSET", "h", *[part for number in range(1000)
                                    for part in (f"{batch}:{number}", os.urandom(1000))]])
    process = subprocess.Popen(target.command(url_of(redis_server), options=["--memory", "32M"]))
    peak = 0
    while process.poll() is None:
        with open(f"/proc/{process.pid}/status") as status:
            peak = max([peak, *(int(line.split()[1]) for line in status if "RssAnon" in line)])
        time.sleep(0.02)
    assert process.returncode == 0 and peak < 120 << 10
    assert target.serve().connect()("HLEN", "h") == 300_000
