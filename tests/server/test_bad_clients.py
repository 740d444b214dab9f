"""Clients that misbehave. Others must still be served, and memory must stay within its bound."""
import contextlib
import os
import random
import resource
import socket
import struct
from concurrent.futures import ThreadPoolExecutor, wait

import pytest

from client import Error, encode
from differential import SEED
from servers import wait_until
from slow_reads import SlowDisk

MIB = 1 << 20
MEMORY = 32 * MIB
CLIENT_MEMORY = 32 * MIB
# The program, its libraries, the threads' stacks, and what the allocator keeps.
OVERHEAD = 64 * MIB
# More than any test could hold within the bound.
ENDLESS = 4 * (MEMORY + CLIENT_MEMORY + OVERHEAD)


def sizes(usual, large):
    return [usual, pytest.param(large, marks=pytest.mark.long)]


def assert_served(server):
    client = server.connect()
    assert client.pipeline([["SET", "probe", "v"], ["GET", "probe"]]) == ["OK", b"v"]
    client.close()


def assert_memory_is_bounded(server, bound=MEMORY + CLIENT_MEMORY + OVERHEAD):
    if "ASHLAR_SANITIZED" not in os.environ:
        assert server.memory_bytes("VmHWM") <= bound


@pytest.fixture
def server(start_server):
    """A small server, which has to be well after the test and to have freed the clients' memory."""
    started = start_server("--memory", MEMORY, "--client-memory", CLIENT_MEMORY)
    yield started
    assert_served(started)
    assert_memory_is_bounded(started)
    while started.clients:
        started.clients.pop().close()
    last = started.connect()
    wait_until(lambda: last.info("clients")["connected_clients"] == "1")
    wait_until(lambda: int(last.info("ashlar")["ashlar_client_memory_bytes"]) < MIB)


def flood(client, request, limit=ENDLESS):
    """Repeats the request without reading, until the server stops reading or hangs up."""
    chunk = request * max(1, 65536 // len(request))
    client.socket.settimeout(2)
    with contextlib.suppress(ConnectionError, TimeoutError):
        for _ in range(limit // len(chunk)):
            client.socket.sendall(chunk)
    client.socket.settimeout(60)


def while_others_are_served(server, *tasks):
    with ThreadPoolExecutor(len(tasks)) as pool:
        futures = [pool.submit(task) for task in tasks]
        other = server.connect()
        while not all(future.done() for future in futures):
            assert other.pipeline([["SET", "probe", "v"], ["GET", "probe"]]) == ["OK", b"v"]
            wait(futures, 0.02)
        return [future.result() for future in futures]


def load(client, count, value):
    for first in range(0, count, 1000):
        keys = range(first, min(first + 1000, count))
        assert client("MSET", *[part for key in keys for part in (key_of(key), value(key))]) == "OK"


def key_of(number):
    return b"key:%0100d" % number


MALFORMED = {
    "count is no number": b"*x\r\n",
    "count overflows": b"*99999999999999999999\r\n",
    "count of billions": b"*4000000000\r\n",
    "count never ends": b"*" + b"1" * 100000,
    "no bulk": b"*1\r\n+PING\r\n",
    "nested array": b"*1\r\n" * 1000,
    "line break for a type": b"*1\r\n\r\n+OK\r\n",
    "negative length": b"*1\r\n$-1\r\n",
    "length of gigabytes": b"*2\r\n$4\r\nECHO\r\n$4000000000\r\n",
    "length above the client memory": b"*2\r\n$4\r\nECHO\r\n$100000000\r\n",
    "length overflows": b"*1\r\n$18446744073709551617\r\n",
    "length never ends": b"*1\r\n$" + b"1" * 100000,
    "longer than announced": b"*1\r\n$2\r\nPING\r\n",
    "open quote": b'SET k "v\r\n',
    "inline never ends": b"x" * 100000,
}


@pytest.mark.parametrize("name", MALFORMED)
def test_a_malformed_frame_gets_one_error_and_ends_the_connection(server, client, name):
    tail = b"" if "never ends" in name else encode("SET", "after", 1)
    client.socket.sendall(encode("SET", "before", 1) + MALFORMED[name] + tail)
    assert client.read() == "OK"
    assert client.read().startswith("ERR Protocol error")
    with pytest.raises(ConnectionError):
        client.read()
    assert server.connect()("MGET", "before", "after") == [b"1", None]


def test_damaged_requests_get_well_formed_replies(server):
    generator = random.Random(SEED)
    valid = encode("SET", "k", "v") + b"GET k\r\n" + encode("MULTI") + encode("LPUSH", "l", 1, 2)
    for _ in range(200):
        damaged = bytearray(valid + encode("EXEC"))
        for _ in range(generator.randint(1, 4)):
            damaged[generator.randrange(len(damaged))] = generator.choice(b"*$\r\n-09\"'\\\0\xff")
        client = server.connect()
        client.socket.sendall(damaged)
        client.socket.shutdown(socket.SHUT_WR)
        with pytest.raises(ConnectionError):
            while True:
                client.read()
        client.close()


def test_a_request_may_arrive_byte_by_byte(client):
    for byte in encode("SET", "k", "a\r\nb") + b"GET k\r\n":
        client.socket.sendall(bytes([byte]))
    assert [client.read(), client.read()] == ["OK", b"a\r\nb"]


def test_announced_lengths_take_no_memory(server, client):
    waiting = [server.connect() for _ in range(200)]
    for each in waiting:
        each.socket.sendall(b"*1000000\r\n$10000000\r\nx")
    assert_served(server)
    assert client.info("stats")["evicted_clients"] == "0"


def test_unfinished_requests_share_the_client_memory(server, client):
    for _ in range(40):
        with contextlib.suppress(ConnectionError):
            server.connect().socket.sendall(b"*2\r\n$4\r\nECHO\r\n$8000000\r\n" + b"x" * 7000000)
        assert client("PING") == "PONG"


@pytest.mark.parametrize("argument", [b"", b"x" * 1000], ids=["empty", "1000 bytes"])
def test_a_request_that_never_ends(server, client, argument):
    client.socket.sendall(b"*2000000\r\n$6\r\nEXISTS\r\n")
    bulk = b"$%d\r\n%s\r\n" % (len(argument), argument)
    flood(client, bulk, min(ENDLESS, 1990000 * len(bulk)))


def test_a_client_without_the_password_can_take_little(start_server, tmp_path):
    (tmp_path / "password").write_text("secret")
    server = start_server("--password-file", tmp_path / "password")
    for request in [b"*100\r\n", b"*1\r\n$1000000\r\n"]:
        client = server.connect()
        client.socket.sendall(request)
        assert "unauthenticated" in client.read()
    client = server.connect()
    assert client.pipeline([["AUTH", "secret"], ["MSET", *["x" * 20000] * 20]]) == ["OK", "OK"]


@pytest.mark.parametrize("count", sizes(100_000, 1_000_000))
def test_a_whole_pipeline_may_be_written_before_any_reply_is_read(start_server, count):
    client = start_server().connect(timeout=600)
    # The replies are more than the kernel's buffers hold.
    value = b"v" * (20_000_000 // count)
    client.socket.sendall((encode("SET", "k", value) + encode("GET", "k")) * (count // 2))
    expected = b"+OK\r\n$%d\r\n%s\r\n" % (len(value), value) * (count // 2)
    assert client.file.read(len(expected)) == expected


@pytest.mark.parametrize("count", sizes(100_000, 5_000_000))
def test_an_endless_pipeline_does_not_starve_others(server, client, count):
    def write():
        for _ in range(count // 1000):
            client.socket.sendall(encode("SET", "k", "v" * 200) * 1000)

    replies = while_others_are_served(server, write, lambda: client.file.read(5 * count))[1]
    assert replies == b"+OK\r\n" * count


@pytest.mark.parametrize("commands", [
    [["GET", "large"]], [["SET", "k", "v"], ["GET", "large"]], [["ECHO", "x" * 60000]],
    [["MULTI"], ["GET", "large"], ["INCR", "n"], ["EXEC"]], [["BLPOP", "nothing", 0]],
    [["EVAL", "return redis.call('GET', 'large')", 0]], [["MGET", *["large"] * 20]]],
    ids=["get", "set and get", "echo", "multi", "blocked", "script", "mget"])
def test_clients_that_never_read(server, client, commands):
    client("SET", "large", "x" * 500000)
    request = b"".join(encode(*command) for command in commands)
    deaf = [server.connect() for _ in range(8)]
    while_others_are_served(server, *[lambda each=each: flood(each, request) for each in deaf])


def test_subscribers_that_never_read_are_closed(server, client):
    for number in range(10):
        server.connect()(*[("SUBSCRIBE", "news"), ("PSUBSCRIBE", "n*")][number % 2])
    listener = server.connect()
    listener("SUBSCRIBE", "news")
    message = b"x" * 100000
    for _ in range(ENDLESS // len(message)):
        receivers = client("PUBLISH", "news", message)
        assert listener.read() == [b"message", b"news", message]
        if receivers == 1:
            return
    pytest.fail("they are still subscribed")


def sends_until_refused(client, commands):
    """Whether commands(0), commands(1)… end in an error or a closed connection."""
    try:
        for first in range(0, ENDLESS // 20000, 20):
            replies = client.pipeline([commands(number) for number in range(first, first + 20)])
            if any(isinstance(reply, Error) for reply in replies):
                return True
    except ConnectionError:
        return True
    return False


@pytest.mark.parametrize("opening, name, rest", [
    ("MULTI", "SET", ["v"]), ("ASH.BEGIN", "SET", ["v"]), ("ASH.BEGIN", "GET", []),
    ("ASH.BEGIN", "PUBLISH", ["v"]), ("ASH.BEGIN", "ASH.SAVEPOINT", []), ("PING", "WATCH", []),
    ("PING", "SUBSCRIBE", []), ("PING", "PSUBSCRIBE", [])])
def test_state_that_grows_without_end_is_refused(server, client, opening, name, rest):
    assert not isinstance(client(opening), Error)
    assert sends_until_refused(client, lambda number: [name, b"%020000d" % number, *rest])
    client.close()
    assert server.connect()("DBSIZE") == 0


@pytest.mark.parametrize("count", sizes(500, 10_000))
def test_idle_connections(server, count):
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if hard < count + 500:
        pytest.skip("the limit on open files is too low")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    idle = [server.connect() for _ in range(count)]
    assert all(each("PING") == "PONG" for each in idle)
    assert_served(server)
    assert idle[0]("CLIENT", "LIST").count(b"\n") >= count
    assert all(each("GET", "probe") == b"v" for each in idle)


def test_the_engine_goes_on_when_clients_take_all_descriptors(start_server):
    server = start_server(
        "--memory", "16M",
        preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256)))
    client = server.connect()
    assert client("PING") == "PONG"
    crowd = [server.connect() for _ in range(400)]
    assert crowd[-1].read() == "ERR max number of clients reached"
    load(client, 40000, lambda number: os.urandom(400))
    assert client("SET", "large", os.urandom(2 * MIB)) == "OK"
    assert client("ASH.COMPACT") == "OK" and client("SAVE") == "OK"
    assert client("DBSIZE") == 40001 and client.info()["ashlar_state"] == "ok"
    for each in crowd:
        each.close()
    wait_until(lambda: client.info("clients")["connected_clients"] == "1")
    assert_served(server)


@pytest.mark.parametrize("count", sizes(170_000, 10_000_000))
def test_keys_above_the_reply_limit_gets_an_error(server, count):
    client = server.connect(timeout=600)
    load(client, count, lambda number: "v")
    others = [server.connect(timeout=600) for _ in range(3)]
    for reply in while_others_are_served(server, *[lambda c=c: c("KEYS", "*") for c in others]):
        assert isinstance(reply, Error) and "client-memory" in reply
    assert while_others_are_served(server, lambda: client("KEYS", b"?" + key_of(7)[1:])) == [
        [key_of(7)]]


@pytest.mark.parametrize("before, after", [([], []), ([["MULTI"]], [["EXEC"]])])
def test_large_replies_at_the_same_time(server, client, before, after):
    def read(reader):
        with contextlib.suppress(ConnectionError):  # the largest clients may be closed
            reply = reader.pipeline([*before, ["MGET", *["large"] * 28], *after])[-1]
            return (reply[0] if after else reply) == [value] * 28

    value = b"x" * 500000
    client("SET", "large", value)
    assert read(client)
    readers = [server.connect() for _ in range(16)]
    assert False not in while_others_are_served(server, *[lambda c=c: read(c) for c in readers])


@pytest.mark.parametrize("command", [
    ["MGET", *["large"] * 1000], ["SRANDMEMBER", "set", -(1 << 40)],
    ["SETRANGE", "k", 500_000_000, "x"], ["EVAL", "return string.rep('x', 1e9)", 0]],
    ids=lambda command: command[0])
def test_a_small_request_for_a_huge_result_gets_an_error(client, command):
    client.pipeline([["SET", "large", "x" * MIB], ["SADD", "set", "x" * 1000]])
    assert isinstance(client(*command), Error)
    assert client("PING") == "PONG"


def test_an_endless_script_is_stopped_and_undone(server, client):
    client("CONFIG", "SET", "lua-time-limit", 500)
    client.send("EVAL", "redis.call('SET', 'k', 'v') while true do end", 0)
    assert server.connect()("GET", "k") is None
    assert isinstance(while_others_are_served(server, client.read)[0], Error)
    assert client("GET", "k") is None


@pytest.mark.parametrize("count", sizes(60_000, 2_000_000))
def test_reads_from_the_disk_leave_the_event_loop(server, count, tmp_path):
    def value(number):
        return random.Random(number).randbytes(600)

    def read(client, seed):
        numbers = random.Random(seed).sample(range(count), 1000)
        replies = client.pipeline([["GET", key_of(number)] for number in numbers])
        assert replies == [value(number) for number in numbers]

    load(server.connect(), count, value)
    assert_memory_is_bounded(server)
    assert server.stop() == 0
    # The new files may be in the OS page cache, which an event loop reads without waiting.
    env = SlowDisk(tmp_path).env
    del env["ASHLAR_TEST_WITHOUT_CACHES"]  # the memory bound includes the server's own cache
    readers = [server.start(env=env).connect()] + [server.connect() for _ in range(3)]
    while_others_are_served(server, *[lambda n=n: read(readers[n], n) for n in range(4)])
    assert int(readers[0].info()["ashlar_worker_commands"]) > 0


def test_a_clients_text_never_becomes_a_frame_or_a_line_of_the_log(start_server):
    server = start_server("--log-level", "debug")
    client = server.connect()
    text = b"x\r\n+FORGED\r\nFORGED \x1b[2J"
    names = [name.split(b"|") for name in client("COMMAND", "LIST")]
    # These change what the connection answers afterwards.
    skipped = (b"quit", b"multi", b"ash.begin", b"reset", b"subscribe")
    commands = [[*name, *[text] * count] for name in [[], *names] for count in range(1, 6)
                if not (name and name[0].endswith(skipped))]
    commands += [["EVAL", script, 0, text] for script in [
        "return {err = ARGV[1]}", "return {ok = ARGV[1]}", "error(ARGV[1])",
        "return redis.call(ARGV[1])", "redis.log(redis.LOG_WARNING, ARGV[1])"]]
    for number, command in enumerate(commands):
        first, second = client.pipeline([command, ["ECHO", number]])
        assert second == b"%d" % number, command
        assert not isinstance(first, str) or "\r" not in first, command
    client.socket.sendall(b"*1\r\n" + text)
    assert isinstance(client.read(), Error)
    assert server.stop() == 0
    for line in server.log.read_bytes().decode("ascii").splitlines():
        assert line.startswith("time=") and line.isprintable()


def tagged_step(generator, tag):
    """Commands with the replies that they must get. A string stands for an error with it inside."""
    key = tag.split(b"/")[0]
    return generator.choice([
        [(["ECHO", tag], tag)],
        [(["SET", key, tag], "OK"), (["GET", key], tag)],
        [([tag], tag.decode())],
        [(["SET", key, tag], "OK"), (["LPUSH", key, 1], "WRONGTYPE"), (["GETDEL", key], tag)],
        [(["MULTI"], "OK"), (["SET", key, tag], "QUEUED"), (["GET", key], "QUEUED"),
         (["EXEC"], ["OK", tag])],
        [(["MULTI"], "OK"), ([tag], tag.decode()), (["EXEC"], "EXECABORT")],
        [(["ASH.BEGIN"], "OK"), (["SET", key, tag], "OK"), (["GET", key], tag),
         (["ASH.ROLLBACK"], "OK")],
        [(["EVAL", "return ARGV[1]", 0, tag], tag)],
        [(["RPUSH", tag, tag], 1), (["BLPOP", tag, 0], [tag, tag])],
        [(["KEYS", b"*" + tag + b"!"], []), (["PING", tag], tag)],
    ])


def test_replies_never_cross(start_server):
    server = start_server("--threads", 2)

    def work(worker):
        generator = random.Random(SEED * 100 + worker)
        for connection in range(30):
            client = server.connect()
            steps = [step for number in range(20) for step in
                     tagged_step(generator, b"w%d-%d/%d" % (worker, connection, number))]
            request = b"".join(encode(*command) for command, _ in steps)
            if generator.random() < 0.4:
                # Leaves in the middle of a request or a transaction, with a reset.
                client.socket.sendall(request[:generator.randrange(len(request))])
                client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER,
                                         struct.pack("ii", 1, 0))
            else:
                client.socket.sendall(request)
                for command, expected in steps:
                    reply = client.read()
                    is_error = isinstance(reply, Error) and isinstance(expected, str)
                    assert expected in reply if is_error else reply == expected, command
            client.close()

    while_others_are_served(server, *[lambda n=n: work(n) for n in range(8)])
