"""`ashlar DB import redis://…` against the real redis-server."""
import contextlib
import itertools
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
    """scripted(SCRIPT) gives a ScriptedSource in front of redis_server, or of another source."""
    made = []

    def make(script, source=redis_server):
        made.append(ScriptedSource(source.port, script))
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
    fill(source.connect(), ["ACL", "SETUSER", "u", "on", ">p", "+@all", "-xpending", "~app:*"],
         ["MSET", "app:1", 1, "secret:1", 1, "secret:\x1b", 1, "app:" + "k" * 65536, 1],
         ["XADD", "app:jobs", "1-0", "a", "b"], ["XGROUP", "CREATE", "app:jobs", "workers", 0],
         # Stored twice, and just too short to bypass the commit.
         ["ZADD", "app:huge", 0, os.urandom(2**20 - 40), *range(400)],
         ["SET", "app:deep", "[" * 300 + "]" * 300],
         ["SELECT", 17], ["MSET", "app:a", 1, "app:b", 1])
    messages = target.run(url_of(source, "u:p@"), options=["--memory", "16M"], code=1)
    for pattern in [r"may not read: 2 .*'secret:1'", r"exceed 64 KiB: 1 .*'app:kkk",
                    r"consumer groups.*: 1 .*'app:jobs'",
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
    assert "neither INFO nor SELECT" in target.run(url_of(redis_server, "u:p@"), code=2)
    fill(redis, ["ACL", "SETUSER", "u", "+select"])
    target.run(url_of(redis_server, "u:p@"))
    assert target.content() == content(redis)


def test_json_module_types_field_expiry_and_repeated_keys(redis, scripted, target):
    fill(redis, ["MSET", "json", '{"a":[1,2.50]}', "bloom", ""], ["HSET", "h", "a", 1, "b", 2])
    answers = {(b"TYPE", b"json"): Status("ReJSON-RL"), (b"TYPE", b"bloom"): Status("MBbloom--"),
               (b"GET", b"json"): Error("WRONGTYPE"), (b"JSON.GET", b"json"): b'{"a":[1,2.50]}',
               (b"HPTTL", b"h"): [-1, 500_000], (b"FT._LIST",): [Status("products")],
               (b"INFO", b"keyspace"): b"# Keyspace\r\ndb0:keys=3,expires=0,subexpiry=1\r\n",
               (b"SCAN", b"0"): [b"1", []], (b"SCAN", b"1"): [b"2", [b"json", b"bloom", b"h"]],
               (b"SCAN", b"2"): [b"0", [b"json", b"bloom"]]}
    source = scripted(lambda words, real: answers.get(tuple(words[:2])) or real(*words))
    messages = target.run(url_of(source), code=1)
    for pattern in [r"type MBbloom--: 1 .*'bloom'", r"indexes: 1 .*products"]:
        assert re.search(pattern, messages), messages
    assert target.report["imported"] == 2 and "replaced" not in messages
    client = target.serve().connect()
    assert client("JSON.GET", "json", "$.a[0]") == b"[1]" and client("HLEN", "h") == 2
    lifetimes = client("HPTTL", "h", "FIELDS", 2, "a", "b")
    assert lifetimes[0] == -1 and 0 < lifetimes[1] <= 500_000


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
    with contextlib.suppress(OSError):  # a terminal ends with EIO
        while more := os.read(near, 4096):
            shown += more
    assert process.returncode > 1 and b"interrupted" in shown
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


READER = ["ACL", "SETUSER", "reader", "reset", "on", ">p", "~*", "+@read", "+select", "+info",
          "+cluster|slots"]
PAGE_COMMANDS = {b"HSCAN", b"SSCAN", b"ZSCAN", b"LRANGE", b"XRANGE"}
KINDS = ["hash", "set", "zset", "list", "stream"]


def write_version(redis, kind, version, count=600, width=4000):
    """Makes the key "kind:version" in database 1. Versions have the same size and shape."""
    key = f"{kind}:{version}"
    texts = [f"{version}{number}".ljust(width, ".") for number in range(count)]
    commands = {
        "hash": lambda n: ["HSET", key, n, texts[n]],
        "set": lambda n: ["SADD", key, texts[n]],
        "zset": lambda n: ["ZADD", key, n, texts[n]],
        # Pages end at odd positions, where the versions agree.
        "list": lambda n: ["RPUSH", key, "." * width if n % 2 else texts[n]],
        "stream": lambda n: ["XADD", key, f"1-{n}", "f", texts[n]]}
    fill(redis, ["SELECT", 1], *map(commands[kind], range(count)))
    return value_of(redis, key)


def replace(redis, kind, version):
    assert redis("COPY", f"{kind}:{version}", kind, "DB", 0, "REPLACE") == 1


@pytest.mark.parametrize("login", ["", "reader:p@"], ids=["watch", "no watch"])
def test_large_keys_that_are_replaced_arrive_as_one_value(redis, scripted, target, login):
    versions = {kind: [write_version(redis, kind, version) for version in "ab"] for kind in KINDS}
    turns = {kind: itertools.cycle("ab") for kind in KINDS}
    fill(redis, READER)
    for kind in KINDS:
        replace(redis, kind, "b")

    def script(words, real):
        if words[0] in PAGE_COMMANDS:
            replace(redis, words[1].decode(), next(turns[words[1].decode()]))
        return real(*words)

    target.run(url_of(scripted(script), login, "/0"))
    copied = target.content()
    assert [kind for kind in KINDS if copied[0, kind.encode()][0] not in versions[kind]] == []


@pytest.mark.parametrize("login", ["", "reader:p@"], ids=["watch", "no watch"])
def test_a_key_too_large_for_one_command_must_hold_still(redis, scripted, target, login):
    fields = [part for number in range(600) for part in (number, 0)]
    fill(redis, READER, ["HSET", "calm", *fields], ["HSET", "busy", *fields])
    turns = itertools.count()

    def script(words, real):
        if words[:2] == [b"HSCAN", b"busy"]:
            redis("HSET", "busy", 7, next(turns))
        return 10**9 if words[0] == b"MEMORY" else real(*words)

    messages = target.run(url_of(scripted(script), login), code=1)
    assert re.search(r"kept changing.*: 1 .*'busy'", messages)
    assert target.content() == {(0, b"calm"): (value_of(redis, "calm"), -1)}


def test_a_value_is_not_joined_with_the_state_of_a_later_one(redis, scripted, target):
    fill(redis, ["SET", "k", "old"], ["XADD", "s", "1-0", "a", "b"])
    changes = {(b"PTTL", b"k"): [["SET", "k", "new", "EX", 9999]],
               (b"XINFO", b"STREAM"): [["XADD", "s", "2-0", "a", "b"]]}

    def script(words, real):
        real.pipeline(changes.pop(tuple(words[:2]), []))
        return real(*words)

    target.run(url_of(scripted(script)))
    assert not changes and target.content() == content(redis)


@contextlib.contextmanager
def repeating(step):
    stop = threading.Event()

    def repeat():
        while not stop.is_set():
            step()

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
        assert thread.is_alive()
    finally:
        stop.set()
        thread.join()


@pytest.mark.long
@pytest.mark.parametrize("kind", KINDS)
def test_a_key_that_a_client_keeps_replacing(redis_server, redis, target, kind):
    versions = [write_version(redis, kind, version, 50_000, 200) for version in "ab"]
    turns = itertools.cycle("ab")
    replace(redis, kind, "b")
    with repeating(lambda: replace(redis, kind, next(turns))):
        target.run(url_of(redis_server, database="/0"))
    is_one_version = target.content()[0, kind.encode()][0] in versions
    assert is_one_version


def test_a_replica_must_follow_its_primary(start_redis, scripted, target):
    primary = start_redis("--repl-diskless-sync-delay", 0)
    fill(primary.connect(), ["SET", "k", "v"])
    replica = start_redis("--replicaof", "127.0.0.1", primary.port)
    client = replica.connect()

    def await_link(state):
        wait_until(lambda: client.info("replication")["master_link_status"] == state)

    def silent_primary(words, real):
        reply = real(*words)
        return re.sub(rb"(io_seconds_ago):\d+", rb"\1:40", reply) if words[0] == b"INFO" else reply

    def dying_primary(words, real):
        if words[0] == b"GET":
            primary.kill()
            await_link("down")
        return real(*words)

    await_link("up")
    target.run(url_of(replica), "--check")
    fill(client, READER + ["-info"])
    assert "+info" in target.run(url_of(replica, "reader:p@"), code=5)
    assert "for 40 s" in target.run(url_of(scripted(silent_primary, replica)), code=5)
    assert "no link" in target.run(url_of(scripted(dying_primary, replica)), "--check", code=5)
    assert "no link" in target.run(url_of(replica), code=5)
    assert not target.folder.exists()
    target.run(url_of(replica), "--source-allow-stale")
    assert target.report["imported"] == 1


def test_a_source_without_its_data_is_refused(start_redis, start_server, target):
    port = free_port()
    for replica in (start_redis("--replicaof", "127.0.0.1", port),
                    start_server("--replicaof", f"127.0.0.1:{port}")):
        assert "no link" in target.run(url_of(replica), code=5)
    loading = start_redis("--key-load-delay", 20_000, "--rdbcompression", "no",
                          "--loading-process-events-interval-bytes", 1024)
    fill(loading.connect(), *(["SET", number, "v" * 1024] for number in range(3000)), ["SAVE"])
    loading.kill()
    assert "LOADING" in target.run(url_of(loading.start()), code=None)
    assert not target.folder.exists()


class RedisCluster:
    """Node 0 owns the slot of {b}, node 1 that of {a}, and node 2 none."""
    OWNERS = {"b": 0, "a": 1}

    def __init__(self, nodes, buses):
        self.nodes = nodes
        self.clients = [node.connect() for node in nodes]
        self.ids = [client("CLUSTER", "MYID") for client in self.clients]
        for number, client in enumerate(self.clients):
            fill(client, ["CLUSTER", "SET-CONFIG-EPOCH", number + 1])
        fill(self.clients[0], ["CLUSTER", "ADDSLOTSRANGE", 0, 8000])
        fill(self.clients[1], ["CLUSTER", "ADDSLOTSRANGE", 8001, 16383])
        for one, other in itertools.combinations(range(3), 2):
            self.clients[one]("CLUSTER", "MEET", "127.0.0.1", nodes[other].port, buses[other])
        wait_until(lambda: all(b"cluster_state:ok" in client("CLUSTER", "INFO")
                               and client("CLUSTER", "NODES").count(b"master") == 3
                               for client in self.clients), 60)

    def set_slot(self, node, tag, *state):
        client = self.clients[node]
        fill(client, ["CLUSTER", "SETSLOT", client("CLUSTER", "KEYSLOT", tag), *state])

    def reset(self, count):
        """Returns the content."""
        for node, client in enumerate(self.clients):
            fill(client, ["FLUSHALL"], READER)
            for tag in self.OWNERS:
                self.set_slot(node, tag, "STABLE")
        for tag, owner in self.OWNERS.items():
            fill(self.clients[owner], ["RPUSH", f"{{{tag}}}0", *range(5000)],
                 *(["SET", f"{{{tag}}}{number}", number] for number in range(1, count)))
        return {**content(self.clients[0], 1), **content(self.clients[1], 1)}

    def open_migration(self, tag, to):
        self.set_slot(to, tag, "IMPORTING", self.ids[self.OWNERS[tag]])
        self.set_slot(self.OWNERS[tag], tag, "MIGRATING", self.ids[to])

    def migrate(self, tag, to, numbers):
        fill(self.clients[self.OWNERS[tag]],
             ["MIGRATE", "127.0.0.1", self.nodes[to].port, "", 0, 60_000, "KEYS",
              *(f"{{{tag}}}{number}" for number in numbers)])


@pytest.fixture(scope="module")
def redis_cluster(tmp_path_factory):
    buses = [free_port() for _ in range(3)]
    with contextlib.ExitStack() as stack:
        nodes = []
        for bus in buses:
            flags = ["--cluster-enabled", "yes", "--cluster-port", bus]
            nodes.append(ConfiguredRedis(tmp_path_factory.mktemp("node"), flags).start())
            stack.callback(nodes[-1].kill)
        yield RedisCluster(nodes, buses)


@pytest.mark.parametrize("targets", [{"b": 1, "a": 0}, {"a": 2}], ids=["crosswise", "new node"])
def test_half_migrated_slots_arrive_whole(redis_cluster, target, targets):
    expected = redis_cluster.reset(100)
    for tag, to in targets.items():
        redis_cluster.open_migration(tag, to)
        redis_cluster.migrate(tag, to, range(60))
    target.run(url_of(redis_cluster.nodes[0]))
    assert target.report["imported"] == 200 and target.content() == expected


def test_a_user_without_cluster_nodes_finds_migrations(redis_cluster, target):
    expected = redis_cluster.reset(100)
    redis_cluster.open_migration("a", 2)
    redis_cluster.migrate("a", 2, range(60))
    url = url_of(redis_cluster.nodes[0], "reader:p@")
    assert "+asking" in target.run(url, code=2)
    fill(redis_cluster.clients[2], READER + ["+asking"])
    target.run(url)
    assert target.content() == expected


@pytest.mark.long
def test_a_user_of_some_keys_copies_a_cluster(redis_cluster, target):
    redis_cluster.reset(1)
    for client, tag in zip(redis_cluster.clients, redis_cluster.OWNERS):
        fill(client, ["FLUSHALL"], ["SET", f"app:{{{tag}}}", 1], READER + ["resetkeys", "~app:*"])
    target.run(url_of(redis_cluster.nodes[0], "reader:p@"))
    assert target.report["imported"] == 2


@pytest.mark.parametrize("to", [0, 2])
def test_keys_of_an_abandoned_migration_are_named(redis_cluster, target, to):
    redis_cluster.reset(100)
    redis_cluster.open_migration("a", to)
    redis_cluster.migrate("a", to, range(60))
    redis_cluster.set_slot(1, "a", "STABLE")
    assert "does not own their slot: 60" in target.run(url_of(redis_cluster.nodes[0]), code=1)


def test_a_migration_that_begins_during_the_import_fails_it(redis_cluster, scripted, target):
    redis_cluster.reset(10)
    surveys = itertools.count()

    def script(words, real):
        if words == [b"CLUSTER", b"SLOTS"] and next(surveys) == 1:
            redis_cluster.open_migration("a", 0)
        return real(*words)

    source = scripted(script, redis_cluster.nodes[0])
    assert "moved during the import" in target.run(url_of(source), code=4)


@pytest.mark.long
def test_keys_that_migrate_to_a_node_that_was_scanned(redis_cluster, target):
    expected = redis_cluster.reset(20_000)
    redis_cluster.open_migration("a", 0)
    numbers = itertools.count()
    with repeating(lambda: redis_cluster.migrate("a", 0, [next(numbers)])):
        target.run(url_of(redis_cluster.nodes[0]))
    assert target.report["imported"] == 40_000 and target.content() == expected


@pytest.mark.long
def test_an_ashlar_cluster_is_copied(make_cluster, target):
    cluster = make_cluster(shards=3).start()
    client = cluster.client()
    expected = {(0, b"%d" % number): (b"v", -1) for number in range(50)}
    for _, key in expected:
        assert client("SET", key, "v") == "OK"
    elements = [b"%d" % number for number in range(9000)]
    assert client("RPUSH", "list", *elements) == 9000
    target.run(url_of(cluster.nodes[0]))
    assert target.content() == {**expected, (0, b"list"): (elements, -1)}
