"""The admin port: HTTP, its limits, the guards against other sites, sessions and commands."""
import base64
import concurrent.futures
import hashlib
import http.client
import json
import os
import resource
import select
import signal
import socket
import ssl
import subprocess
import time

import pytest

from admin_port import AdminPort, Response, add_admin_ports, admin, start_admin  # noqa: F401
from certificates import Authority
from servers import Ashlar, free_port, wait_until

# flake8: noqa: F811
MIB = 1 << 20
HOST = b"Host: localhost\r\n"
HEALTH = b"GET /healthz HTTP/1.1\r\n" + HOST + b"\r\n"
POST = b"POST /api/commands HTTP/1.1\r\n" + HOST + b"Content-Type: application/json\r\n"
CHUNKED = POST + b"Transfer-Encoding: chunked\r\n\r\n"


def post_of(*commands):
    body = json.dumps({"commands": commands}).encode()
    return POST + b"Content-Length: %d\r\n\r\n%s" % (len(body), body)


class Raw:
    """A connection that sends any bytes."""

    def __init__(self, port, data=b"", receive_buffer=None):
        self.socket = socket.socket()
        if receive_buffer:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_buffer)
        self.socket.settimeout(60)
        self.socket.connect(("127.0.0.1", port.port))
        self.file = self.socket.makefile("rb")
        self.socket.sendall(data)

    def read(self, has_body=True):
        status = int(self.file.readline().split()[1])
        headers = http.client.parse_headers(self.file)
        size = int(headers["Content-Length"]) if has_body else 0
        return Response(status, headers, self.file.read(size))

    def close(self):
        self.file.close()
        self.socket.close()


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    """One server for the tests that leave it as it was."""
    port = free_port()
    server = Ashlar(tmp_path_factory.mktemp("admin"), "--admin-port", port,
                    "--admin-hosts", "db.example").start()
    yield AdminPort(port, server=server).wait()
    assert server.stop() == 0, server.log.read_text()


def user_line(name, password, rules):
    return f"user {name} on #{hashlib.sha256(password.encode()).hexdigest()} {rules}\n"


@pytest.fixture
def users_file(tmp_path):
    path = tmp_path / "users.acl"
    path.write_text(user_line("default", "root secret", "~* &* +@all") +
                    user_line("reader", "reader secret", "~public:* +@read"))
    return path


def limit_descriptors():
    resource.setrlimit(resource.RLIMIT_NOFILE, (1024, 1024))


def wait_for_waiting_clients(client, count):
    wait_until(lambda: int(client.info()["blocked_clients"]) == count)


WAITING_READ = ["XREAD", "BLOCK", "0", "STREAMS", "none", "$"]


def test_monitoring_paths_answer_under_any_name(shared):
    foreign = {"Host": "monitored.example"}
    assert shared.get("/healthz?probe=1", foreign).text == "ok\n"
    assert shared.get("/readyz", foreign).status == 200
    for response in shared.get("/metrics", foreign), shared.get("/api/metrics"):
        assert response.headers["Content-Type"].startswith("text/plain; version=0.0.4")
        assert "ashlar_connected_clients" in response.text


@pytest.mark.parametrize("path", ["/", "/api/session", "/missing"])
def test_responses_forbid_framing_sniffing_and_caching(shared, path):
    headers = shared.get(path).headers
    policy = headers["Content-Security-Policy"]
    assert "default-src 'self'" in policy and "frame-ancestors 'none'" in policy
    assert "unsafe" not in policy
    assert headers["X-Content-Type-Options"] == "nosniff"
    assert headers["Cache-Control"] == "no-store"
    assert "Access-Control-Allow-Origin" not in headers


@pytest.mark.parametrize("method, path, status, allowed", [
    ("GET", "/", 200, None), ("GET", "/../../etc/passwd", 404, None), ("GET", "/api/", 404, None),
    ("POST", "/", 405, "GET, HEAD"), ("DELETE", "/metrics", 405, "GET, HEAD"),
    ("GET", "/api/commands", 405, "POST"), ("OPTIONS", "/api/login", 405, "POST"),
    ("POST", "/api/session", 405, "GET, HEAD")])
def test_paths_and_methods(shared, method, path, status, allowed):
    response = shared.request(method, path)
    assert (response.status, response.headers["Allow"]) == (status, allowed)


def test_one_connection_serves_pipelined_requests_and_head(shared):
    raw = Raw(shared, b"HEAD" + HEALTH[3:] + post_of(["ECHO", "a"]) + b"\r\n" + HEALTH * 2000 +
              b"GET /healthz HTTP/1.0\r\n\r\n")
    assert raw.read(has_body=False).headers["Content-Length"] == "3"
    assert raw.read().json() == {"replies": ["a"]}
    assert {raw.read().body for _ in range(2000)} == {b"ok\n"}
    assert raw.read().headers["Connection"] == "close"
    assert raw.file.read() == b""


def test_a_client_that_closes_its_half_gets_its_response(shared):
    raw = Raw(shared, post_of(["PING"]))
    raw.socket.shutdown(socket.SHUT_WR)
    assert raw.read().json() == {"replies": ["PONG"]}
    raw = Raw(shared, post_of(["PING"])[:-1])
    raw.socket.shutdown(socket.SHUT_WR)
    assert "incomplete" in raw.read().text


def test_chunked_body_after_100_continue(shared):
    raw = Raw(shared, POST + b"Transfer-Encoding: chunked\r\nExpect: 100-continue\r\n\r\n")
    assert raw.file.readline() + raw.file.readline() == b"HTTP/1.1 100 Continue\r\n\r\n"
    raw.socket.sendall(b'c\r\n{"commands":\r\nb;x=y\r\n[["PING"]]}\r\n0\r\nA: b\r\n\r\n')
    assert raw.read().json() == {"replies": ["PONG"]}


BAD_REQUESTS = {
    "redis": (b"*1\r\n$4\r\nPING\r\n", 400),
    "inline redis": (b"PING\r\n", 400),
    "binary": (bytes(range(256)), 400),
    "version": (b"GET / HTTP/9.9\r\n\r\n", 400),
    "bare newlines": (b"GET / HTTP/1.1\nHost: localhost\n\n", 400),
    "no host": (b"GET / HTTP/1.1\r\n\r\n", 400),
    "two hosts": (b"GET / HTTP/1.1\r\n" + HOST + HOST + b"\r\n", 400),
    "proxy target": (b"GET http://other.example/ HTTP/1.1\r\n" + HOST + b"\r\n", 400),
    "field name": (POST + b"a b: c\r\n\r\n", 400),
    "negative length": (POST + b"Content-Length: -1\r\n\r\n", 400),
    "overflowing length": (POST + b"Content-Length: " + b"9" * 30 + b"\r\n\r\n", 400),
    "two lengths": (POST + b"Content-Length: 1\r\nContent-Length: 2\r\n\r\n", 400),
    "length and chunks": (POST + b"Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n", 400),
    "chunk size": (CHUNKED + b"xyz\r\n", 400),
    "coding": (POST + b"Transfer-Encoding: gzip\r\n\r\n", 501),
    "expectation": (POST + b"Expect: more\r\n\r\n", 417),
    "long target": (b"GET /" + b"a" * MIB, 431),
    "long field": (POST + b"A: " + b"a" * MIB, 431),
    "long fields": (POST + (b"A: " + b"a" * 1000 + b"\r\n") * 40 + b"\r\n", 431),
    "many fields": (POST + b"".join(b"a%d: b\r\n" % i for i in range(200)) + b"\r\n", 431),
    "long chunk line": (CHUNKED + b"1;" + b"a" * MIB, 431),
    "long trailer": (CHUNKED + b"0\r\n" + b"A: b\r\n" * 100_000, 431),
    "announced body": (POST + b"Content-Length: 99999999999\r\nExpect: 100-continue\r\n\r\n", 413),
    "sent body": (POST + b"Content-Length: %d\r\n\r\n" % (17 * MIB) + b"a" * (4 * MIB), 413),
    "announced chunk": (CHUNKED + b"ffffffffffffffff\r\n", 413),
    "sent chunks": (CHUNKED + (b"100000\r\n" + b"a" * MIB + b"\r\n") * 17, 413),
    "login body": (POST.replace(b"commands", b"login") + b"Content-Length: 99999\r\n\r\n", 413),
}


@pytest.mark.parametrize("name", BAD_REQUESTS)
def test_a_bad_request_gets_a_readable_refusal_and_the_connection_ends(shared, name):
    data, status = BAD_REQUESTS[name]
    raw = Raw(shared, data)
    response = raw.read()
    assert response.status == status and response.json()["error"]
    assert raw.file.read() == b""


def test_slow_clients_are_cut_off_and_delay_nobody(shared):
    body = POST + b"Content-Length: 100000\r\n\r\n"
    senders = [Raw(shared, data) for data in (b"", b"GET /", body, CHUNKED) * 10]
    dripping = Raw(shared, b"GET / HTTP/1.1\r\nA: ")
    idle = Raw(shared, HEALTH)
    assert shared("PING") == "PONG"

    def drip():
        dripping.socket.sendall(b"a")
        time.sleep(0.05)
        return select.select([dripping.socket], [], [], 0)[0]

    assert not select.select([raw.socket for raw in senders], [], [], 0)[0]
    wait_until(drip)
    assert {raw.read().status for raw in (dripping, *senders)} == {408}
    idle.socket.sendall(HEALTH)
    assert [idle.read().status, idle.read().status] == [200, 200]


@pytest.mark.long
def test_a_client_that_does_not_read_is_cut_off(admin):
    admin.server.connect()("SET", "large", "a" * (12 * MIB))
    raw = Raw(admin, post_of(["GET", "large"]), receive_buffer=4096)
    time.sleep(30)
    assert len(raw.read().body) < 12 * MIB


def test_the_oldest_connection_makes_room_for_a_new_one(start_admin):
    port = start_admin(preexec_fn=limit_descriptors)
    crowd = [Raw(port, b"GET /") for _ in range(200)]
    assert port("PING") == "PONG"
    refusal = crowd[0].read()
    assert refusal.status == 503 and "too many connections" in refusal.text


def test_unfinished_uploads_and_unread_responses_share_a_memory_limit(admin):
    admin.server.connect()("SET", "large", b"\xff" * (9 * MIB))
    before = admin.server.memory_bytes()
    head = POST + b"Content-Length: %d\r\n\r\n" % (16 * MIB)
    uploads = [Raw(admin, head + b" " * (15 * MIB)) for _ in range(16)]
    assert "too many large requests" in uploads[0].read().text
    downloads = []
    for _ in range(8):
        downloads.append(Raw(admin, post_of(["GET", "large"]), receive_buffer=4096))
        downloads[-1].file.peek()
    assert admin("PING") == "PONG"
    if not os.environ.get("ASHLAR_SANITIZED"):
        assert admin.server.memory_bytes() - before < 180 * MIB
    assert len(downloads[0].read().body) < 12 * MIB
    assert len(downloads[-1].read().json()["replies"][0]["base64"]) == 12 * MIB


@pytest.mark.parametrize("host", [
    "localhost", "LOCALHOST.:1", "127.0.0.1", "192.0.2.7:6480", "[::1]:6480", "[::1]",
    "db.example:8443", socket.gethostname()])
def test_own_names_are_accepted(shared, host):
    headers = {"Host": host, "Origin": f"http://{host}", "Sec-Fetch-Site": "same-origin"}
    assert shared.post("/api/commands", {"commands": []}, headers).json() == {"replies": []}


@pytest.mark.parametrize("host", [
    "other.example", "localhost.other.example", "127.0.0.1.other.example", "xdb.example",
    "localhost@other.example", "localhost:1.other.example", "[other.example]", "", '"<\xff>'])
def test_a_foreign_host_is_refused(shared, host):
    for path in "/", "/api/session":
        response = shared.get(path, {"Host": host})
        assert response.status == 403 and "--admin-hosts" in response.json()["error"]


@pytest.mark.parametrize("headers, status", [
    ({"Origin": "http://other.example"}, 403), ({"Origin": "null"}, 403), ({"Origin": ""}, 403),
    ({"Origin": "http://localhost:6481"}, 403), ({"Origin": "https://localhost:6480"}, 403),
    ({"Origin": "http://127.0.0.1:6480"}, 403), ({"Origin": "http://db.example:6480"}, 403),
    ({"Sec-Fetch-Site": "same-site"}, 403),
    ({"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Dest": "document"}, 403),
    ({"Content-Type": "text/plain"}, 415), ({"Content-Type": "text/plain;application/json"}, 415)])
def test_another_site_cannot_run_commands(shared, headers, status):
    response = shared.post("/api/commands", {"commands": [["SET", "forged", "1"]]},
                           {"Host": "localhost:6480"} | headers)
    assert response.status == status
    assert shared("EXISTS", "forged") == 0


def test_a_link_and_a_listed_tls_proxy_may_lead_to_the_console(shared):
    link = {"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Dest": "document"}
    assert shared.get("/", link).status == 200
    assert shared.get("/", link | {"Sec-Fetch-Dest": "iframe"}).status == 403
    proxied = {"Host": "db.example", "Origin": "https://db.example"}
    assert shared.get("/api/session", proxied).status == 200


@pytest.mark.parametrize("method", ["POST", "GET", "PUT"])
def test_an_http_client_runs_no_command_on_the_redis_port(shared, method):
    with pytest.raises((http.client.HTTPException, ConnectionError)):
        AdminPort(shared.server.port).request(method, "/", b"SET forged 1\r\n")
    assert shared("EXISTS", "forged") == 0


def test_replies_keep_their_types(admin):
    binary = {"base64": base64.b64encode(b"\xff\x00").decode()}
    text = '"\\\n\x00<é😀>'
    expected = [
        (["SET", binary, text], "OK"), (["GET", binary], text), (["KEYS", "*"], [binary]),
        (["GET", "none"], None), (["ECHO", {"base64": ""}], ""),
        (["INCRBY", "n", str(2**53 - 1)], 2**53 - 1), (["INCR", "n"], {"number": str(2**53)}),
        (["ZADD", "z", "0.1", "a", "-inf", "b"], 2),
        (["ZMSCORE", "z", "a", "b"], [0.1, {"number": "-inf"}]),
        (["HSET", "h", "f", binary], 1), (["HGETALL", "h"], {"map": [["f", binary]]}),
        (["SADD", "s", "m"], 1), (["SMEMBERS", "s"], ["m"]),
        (["EVAL", "redis.setresp(3) return true", "0"], True),
        (["GET"], {"error": "ERR wrong number of arguments for 'get' command"})]
    assert admin.pipeline(*(pair[0] for pair in expected)) == [pair[1] for pair in expected]
    assert admin.server.connect()("GET", b"\xff\x00") == text.encode()
    assert "unknown command" in admin(binary)["error"]


def test_a_connections_state_ends_with_the_request(admin):
    assert admin.pipeline(["SELECT", "1"], ["SET", "k", "1"], ["MULTI"], ["SET", "k", "2"]) == [
        "OK", "OK", "OK", "QUEUED"]
    assert admin.pipeline(["GET", "k"], ["SELECT", "1"], ["GET", "k"]) == [None, "OK", "1"]


@pytest.mark.parametrize("body, status", [
    (b"", 400), (b"{", 400), (b"\xff", 400), (b"[" * 100_000, 400), ([], 400),
    ({"commands": "PING"}, 400), ({"commands": ["PING"]}, 400), ({"commands": [[]]}, 400),
    ({"commands": [["ECHO", 1]]}, 400), ({"commands": [["ECHO", "\ud800"]]}, 400),
    ({"commands": [["ECHO", {"base64": "a"}]]}, 400), ({"commands": [["ECHO", {}]]}, 400),
    ({"commands": [["PING"]] * 10_001}, 413), ({"commands": [["a"] * 100_001]}, 413)],
    ids=lambda value: str(value)[:40])
def test_a_bad_body_is_refused(shared, body, status):
    response = shared.post("/api/commands", body)
    assert response.status == status and response.json()["error"]


@pytest.mark.parametrize("command", [
    "subscribe a", "PSUBSCRIBE *", "SUNSUBSCRIBE", "BLPOP a 0", "BZPOPMIN a 0", "CLIENT REPLY OFF",
    "HELLO 2", "AUTH a", "RESET", "QUIT", "ASH.SYNC a"])
def test_commands_that_need_their_own_connection_are_refused(shared, command):
    response = shared.post("/api/commands", {"commands": [["SET", "early", "1"], command.split()]})
    assert response.status == 400 and "Redis client" in response.text
    assert shared("EXISTS", "early") == 0


def test_large_values_pass_and_larger_replies_are_refused(admin):
    value = "v" * (6 * MIB)
    assert admin.pipeline(["SET", "k", value], ["GET", "k"]) == ["OK", value]
    admin.server.connect().pipeline([("SET", "zeros", bytes(3 * MIB)),
                                     ("SET", "huge", bytes(17 * MIB))])
    for keys in ["k"] * 100, ["zeros"], ["huge"]:
        response = admin.post("/api/commands", {"commands": [["GET", key] for key in keys]})
        assert response.status == 413 and "16 MiB" in response.text


@pytest.mark.parametrize("limit", [None, limit_descriptors])
def test_waiting_commands_delay_neither_monitoring_nor_a_stop(start_admin, limit):
    admin = start_admin(preexec_fn=limit)
    client = admin.server.connect()
    waiting = [Raw(admin, post_of(WAITING_READ)) for _ in range(17 if limit else 65)]
    wait_for_waiting_clients(client, 8)
    refused = wait_until(lambda: select.select([raw.socket for raw in waiting], [], [], 0)[0])
    assert next(raw for raw in waiting if raw.socket in refused).read().status == 503
    assert {admin.get(path).status for path in ("/healthz", "/readyz", "/metrics", "/")} == {200}
    begun = time.monotonic()
    assert admin.server.stop() == 0
    assert time.monotonic() - begun < 15


@pytest.mark.long
def test_a_command_is_cancelled_when_its_client_leaves(admin):
    client = admin.server.connect()
    raw = Raw(admin, post_of(WAITING_READ))
    wait_for_waiting_clients(client, 1)
    raw.close()
    wait_until(lambda: client.info()["blocked_clients"] == "0", 20)


@pytest.mark.long
def test_a_command_ends_at_the_deadline(admin):
    response = admin.post("/api/commands", {"commands": [WAITING_READ]})
    assert response.status == 504 and "30 s" in response.text


def test_a_server_without_password_needs_no_session(shared):
    assert shared.get("/api/session").json() == {"user": "default", "needs_password": False}


def test_the_authorization_of_a_proxy_is_not_a_session(shared):
    assert shared.get("/api/session", {"Authorization": "Basic YTpi"}).status == 200
    for token, status in ("none", 200), ("ended", 403), ("", 403):
        headers = {"Authorization": "Bearer sso", "X-Ashlar-Session": token}
        assert shared.get("/api/session", headers).status == status


def test_a_proxy_that_changes_host_needs_an_accepted_name(shared):
    for name, status in ("db.example", 200), ("other.example", 403):
        headers = {"Origin": f"https://{name}:8443", "Sec-Fetch-Site": "same-origin"}
        assert shared.get("/api/session", headers).status == status


def test_login_and_logout(start_admin, tmp_path):
    (tmp_path / "password").write_text("open sesame\n")
    port = start_admin("--password-file", tmp_path / "password")
    assert port.get("/").status == port.get("/metrics").status == 200
    for headers in {}, {"Authorization": "Bearer " + "0" * 64}, {"Authorization": "Basic YTpi"}:
        assert port.get("/api/session", headers).status == 401
        assert port.get("/api/metrics", headers).status == 401
        assert port.post("/api/commands", {"commands": [["PING"]]}, headers).status == 401
    assert port.post("/api/login", {"user": "default"}).status == 400
    assert port.log_in("default", "wrong guess").status == 401
    first = port.log_in("default", "open sesame").json()["token"]
    assert port.log_in("", "open sesame").json()["token"] != first
    assert port.get("/api/session").json() == {"user": "default", "needs_password": True}
    assert port("PING") == "PONG"
    assert port.post("/api/logout", {}).status == 200
    assert port.get("/api/session").status == 401
    port.token = first
    assert port("PING") == "PONG"
    log = port.server.log.read_text()
    assert not any(secret in log for secret in ("open sesame", "wrong guess", first))


def test_a_session_has_its_users_rights_and_ends_with_its_password(start_admin, users_file):
    port = start_admin("--users-file", users_file)
    port.log_in("reader", "reader secret")
    assert port("GET", "public:a") is None
    for command in ["GET", "private"], ["SET", "public:a", "1"]:
        assert port(*command)["error"].startswith("NOPERM")
    # A session that has ended must not fall back to a `default` that needs no password.
    for line in user_line("reader", "new secret", "~* +@all"), "":
        users_file.write_text("user default on nopass ~* &* +@all\n" + line)
        port.server.process.send_signal(signal.SIGHUP)
        wait_until(lambda: port.post("/api/commands", {"commands": [["PING"]]}).status == 401)
        assert port.log_in("reader", "new secret").status == (200 if line else 401)


def test_one_user_cannot_displace_anothers_sessions(start_admin, users_file):
    port = start_admin("--users-file", users_file)
    logins = [("default", "root secret")] + [("reader", "reader secret")] * 65
    tokens = [port.log_in(*login).json()["token"] for login in logins]
    statuses = [port.get("/api/session", {"Authorization": f"Bearer {token}"}).status
                for token in tokens[:3]]
    assert statuses == [200, 401, 200]


def test_guesses_are_slowed_and_concurrent_ones_are_limited(start_admin, users_file):
    port = start_admin("--users-file", users_file)

    def guess(number):
        return port.post("/api/login", {"user": "reader", "password": str(number)}).status

    begun = time.monotonic()
    assert {guess(number) for number in range(7)} == {401}
    assert time.monotonic() - begun >= 0.35
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        statuses = list(pool.map(guess, range(7, 19)))
    assert set(statuses) == {401, 429}


def test_guesses_from_its_address_do_not_delay_a_session(start_admin, users_file):
    port = start_admin("--users-file", users_file)
    port.log_in("default", "root secret")
    for number in range(200):
        port.server.connect().socket.sendall(b"AUTH reader guess%d\r\n" % number)
    wait_until(lambda: "failed logins are throttled" in port.server.log.read_text())
    # A login behind these guesses would end with TRYAGAIN after 20 s.
    assert [port("PING") for _ in range(20)] == ["PONG"] * 20
    assert "addr=session:127.0.0.1:" in port("CLIENT", "INFO")


def test_an_old_password_delays_no_login(start_admin, users_file):
    port = start_admin("--users-file", users_file)
    for _ in range(20):
        assert port.log_in("reader", "old").status == 401
        assert "throttled" not in port.server.log.read_text()
    assert port.log_in("reader", "reader secret").status == 200


def test_tls(start_admin, tmp_path):
    authority = Authority(tmp_path / "ca")
    certificate = authority.issue("server")
    port = start_admin(*certificate.flags(), "--tls-client-certs", "required",
                       context=authority.context(certificate))
    stalled = Raw(port, b"\x16\x03")
    value = "v" * (2 * MIB)
    assert port.pipeline(["SET", "k", value], ["GET", "k"]) == ["OK", value]
    assert port.get("/api/session", {"Origin": port.url}).status == 200
    assert port.get("/api/session", {"Origin": port.url.replace("https", "http")}).status == 403
    assert port.post("/api/login", bytes(MIB)).status == 413
    plain = AdminPort(port.port).get("/healthz")
    assert plain.status == 400 and "https://" in plain.text
    with pytest.raises(OSError):
        AdminPort(port.port, authority.context()).get("/healthz")
    stalled.close()


def test_a_tls_client_on_a_plain_port_fails_at_once(shared):
    with pytest.raises(ssl.SSLError):
        AdminPort(shared.port, ssl.create_default_context()).get("/healthz")


def test_a_named_port_that_is_taken_stops_the_server(shared, tmp_path):
    command = Ashlar(tmp_path, "--admin-port", shared.port).command()
    result = subprocess.run(command, capture_output=True, text=True, timeout=60)
    assert result.returncode != 0 and f"127.0.0.1:{shared.port}" in result.stderr


def test_a_filter_is_checked(admin):
    for valid in "", "age > 3":
        assert admin.post("/api/filter", {"filter": valid}).json() == {"problem": None}
    problem = admin.post("/api/filter", {"filter": "age > and"}).json()["problem"]
    assert problem.splitlines()[1:] == ["  age > and", "        ^"]
    assert admin.post("/api/filter", {"filter": 1}).status == 400


def test_any_node_of_a_cluster_serves_any_key(make_cluster, tmp_path, users_file):
    authority = Authority(tmp_path / "ca")
    cluster = make_cluster(*authority.issue("node").flags(), "--users-file", users_file, shards=3)
    ports = add_admin_ports(cluster, authority.context())
    for port in ports:
        port.server.start()
        port.wait().log_in("default", "root secret")
        port.server.call = lambda *arguments, port=port: port(*arguments).encode()
    keys = [f"public:{number}" for number in range(20)]

    def check(port):
        assert port.pipeline(*(["SET", key, key] for key in keys),
                             *(["GET", key] for key in keys)) == ["OK"] * 20 + keys
        for key in "{a}n", "{b}n", "{c}n":
            port("DEL", key)
            assert port.pipeline(
                ["MULTI"], ["INCR", key], ["EXEC"], ["WATCH", key], ["MULTI"], ["INCR", key],
                ["EXEC"], ["ASH.BEGIN"], ["INCR", key], ["ASH.COMMIT"], ["GET", key]) == [
                    "OK", "QUEUED", [1], "OK", "OK", "QUEUED", [2], "OK", 3, "OK", "3"]
        sizes = port.pipeline(*(command for shard in "123"
                                for command in (["ASH.SHARD", shard], ["DBSIZE"])))
        assert sum(sizes[1::2]) == 23

    for port in ports:
        cluster.tolerate_elections(lambda: check(port))
    # The address in a script's error is no node's, so it is not dialled.
    with socket.create_server(("127.0.0.1", 0)) as stranger:
        moved = f"MOVED 1 127.0.0.1:{stranger.getsockname()[1]}"
        assert ports[0]("EVAL", "return redis.error_reply(ARGV[1])", "0", moved) == {"error": moved}
        assert not select.select([stranger], [], [], 0)[0]
    ports[0].log_in("reader", "reader secret")
    assert ports[0]("GET", "{a}n")["error"].startswith("NOPERM")
    ports[1].server.kill()

    def reads_all_keys():
        replies = ports[0].pipeline(*(["GET", key] for key in keys))
        assert "MOVED" not in str(replies)
        return replies == keys

    wait_until(reads_all_keys, 120)
