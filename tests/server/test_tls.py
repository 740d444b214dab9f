"""TLS for clients, replicas and cluster nodes, and what happens to wrong certificates."""
import contextlib
import os
import re
import select
import signal
import socket
import ssl
import subprocess
import time

import pytest
import redis

from certificates import Authority, Certificate, connect_with_tls, openssl
from client import Client, encode
from servers import free_port, run_to_exit, wait_until


@pytest.fixture(scope="module")
def ca(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("tls") / "ca")


@pytest.fixture(scope="module")
def good(ca):
    return ca.issue("good")


@pytest.fixture(scope="module")
def foreign_ca(ca):
    return Authority(ca.folder.parent / "foreign-ca")


@pytest.fixture(scope="module")
def foreign(foreign_ca):
    return foreign_ca.issue("foreign")


@pytest.fixture(scope="module")
def bad_files(ca, good, foreign):
    """By name: a Certificate with a fault, and a part of the message for it."""
    def written(name, text):
        (ca.folder / name).write_text(text)
        return ca.folder / name

    encrypted = written(
        "encrypted", openssl("pkey", "-in", good.key, "-aes128", "-passout", "pass:x"))
    truncated = written("truncated", good.cert.read_text() + good.cert.read_text()[:200])
    junk = written("junk", "junk\n")
    os.mkfifo(ca.folder / "fifo")
    old_ca = Authority(ca.folder / "old-ca", ca, valid_days=(-9, -2))
    return {
        "expired": (ca.issue("expired", valid_days=(-9, -2)), "expired on 20"),
        "early": (ca.issue("early", valid_days=(2, 9)), "is not valid before 20"),
        "weak": (ca.issue("weak", key_type="rsa:1024"), "key too small"),
        "for clients": (ca.issue("for-clients", usage="clientAuth"), "does not allow a TLS server"),
        "expired chain": (old_ca.issue("below-old"), "chain certificate that expired"),
        "mismatched": (Certificate(good.cert, foreign.key, good.ca), "does not match"),
        "encrypted": (Certificate(good.cert, encrypted, good.ca), "is encrypted"),
        "swapped": (Certificate(good.key, good.cert, good.ca), "has no certificate"),
        "truncated": (Certificate(truncated, good.key, good.ca), "damaged certificate"),
        "no key": (Certificate(good.cert, junk, good.ca), "has no private key"),
        "no CA": (Certificate(good.cert, good.key, junk), "has no certificate"),
        "expired CA": (Certificate(good.cert, good.key, old_ca.cert), "no current certificate"),
        "missing": (Certificate(good.cert, ca.folder / "absent", good.ca), "No such file"),
        "FIFO": (Certificate(ca.folder / "fifo", good.key, good.ca), "not a regular file"),
    }


@pytest.fixture
def secure(start_server, good):
    return start_server(*good.flags())


@pytest.fixture
def connect(ca, good):
    """connect(SERVER) presents a good certificate, and connect(SERVER, CONTEXT) uses that."""
    with contextlib.ExitStack() as clients:
        yield lambda server, context=ca.context(good): clients.enter_context(
            contextlib.closing(connect_with_tls(server.port, context)))


def open_socket(port):
    return socket.create_connection(("127.0.0.1", port), timeout=60)


def answer_to(port, request):
    """All that the server sends until it closes."""
    with open_socket(port) as connection, connection.makefile("rb") as file:
        connection.sendall(request)
        return file.read()


def wait_for_log(server, text, count=1):
    wait_until(lambda: server.log.read_text().count(text) >= count, 90)


class Records:
    """A TLS client whose records the test sends as it likes."""

    def __init__(self, port, context):
        self.socket = open_socket(port)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.incoming, self.outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context.wrap_bio(self.incoming, self.outgoing, server_hostname="localhost")
        self.send = self.socket.sendall

    def retry(self, call):
        while True:
            try:
                return call()
            except ssl.SSLWantReadError:
                self.send(self.outgoing.read())
                received = self.socket.recv(1 << 16)
                assert received, "closed without close_notify"
                self.incoming.write(received)

    def expect(self, expected):
        received = b""
        while len(received) < len(expected) and (part := self.retry(self.tls.read)):
            received += part
        assert received == expected


def test_redis_cli_and_redis_py(secure, good):
    cli = ["redis-cli", "-h", "127.0.0.1", "-p", str(secure.port), "--tls", "--cacert", good.ca]
    assert subprocess.check_output([*cli, "SET", "k", "v"], timeout=60) == b"OK\n"
    client = redis.Redis("localhost", secure.port, ssl=True, ssl_ca_certs=str(good.ca),
                         ssl_check_hostname=True)
    with client, client.pubsub() as subscriber:
        assert client.get("k") == b"v"
        subscriber.subscribe("news")
        assert subscriber.get_message(timeout=60)["type"] == "subscribe"
        client.publish("news", b"x" * 100_000)
        assert subscriber.get_message(timeout=60)["data"] == b"x" * 100_000
    result = subprocess.run([*cli, "SHUTDOWN"], capture_output=True, timeout=60)
    assert (result.returncode, result.stderr, secure.process.wait(60)) == (0, b"", 0)
    assert "TLS handshake failed" not in secure.log.read_text()  # for the probe of the port


def test_large_values_reach_a_client_that_reads_late(secure, connect):
    client, other = connect(secure), connect(secure)
    values = [os.urandom(size) for size in (0, 1, 16383, 16384, 16385, 65536, 65537, 3 << 20)]
    assert set(client.pipeline([("SET", len(value), value) for value in values])) == {"OK"}
    client.socket.sendall(b"".join(encode("GET", len(value)) for value in values) * 6)
    wait_until(lambda: re.search(rb"omem=[1-9]", other("CLIENT", "LIST")))
    assert [client.read() for _ in values * 6] == values * 6


def test_requests_that_are_buffered_inside_tls_are_served(secure, ca):
    peer = Records(secure.port, ca.context())
    with peer.socket:
        peer.retry(peer.tls.do_handshake)
        peer.tls.write(b"PING\r\n")  # in one packet with the end of the handshake
        peer.expect(b"+PONG\r\n")
        for record_count, pings in (500, 1), (5, 2200), (9, 2700):
            for _ in range(record_count):
                peer.tls.write(b"PING\r\n" * pings)
            peer.expect(b"+PONG\r\n" * record_count * pings)
        peer.tls.write(b"PING\r\n")
        with contextlib.suppress(ssl.SSLWantReadError):
            peer.tls.unwrap()
        peer.send(peer.outgoing.read())  # the request and close_notify, without a FIN
        with peer.socket.makefile("rb") as file:
            peer.incoming.write(file.read())
        assert peer.tls.read() == b"+PONG\r\n"


def test_records_may_arrive_byte_by_byte_but_not_damaged(secure, ca, connect):
    peer = Records(secure.port, ca.context())
    with peer.socket:
        peer.send = lambda data: [peer.socket.sendall(bytes([byte])) for byte in data]
        peer.retry(peer.tls.do_handshake)
        peer.tls.write(b"SET k 1\r\n")
        peer.expect(b"+OK\r\n")
        peer.tls.write(b"SET k 2\r\n")
        record = peer.outgoing.read()
        peer.send(record[:-1] + bytes([record[-1] ^ 1]))
        with pytest.raises(ssl.SSLError, match="BAD_RECORD_MAC"):
            peer.retry(peer.tls.read)
    assert connect(secure)("GET", "k") == b"1"


def test_versions_ciphers_and_no_resumption(secure, ca, connect):
    for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
        context = ca.context()
        context.maximum_version = version
        client = connect(secure, context)
        assert client("QUIT") == "OK"
        assert "128" in client.socket.cipher()[0] and "GCM" in client.socket.cipher()[0]
        assert not client.socket.session.has_ticket and not client.socket.session.id
        client.socket.suppress_ragged_eofs = False
        assert client.file.read() == b""
    command = ["openssl", "s_client", "-connect", f"127.0.0.1:{secure.port}"]
    old = subprocess.run([*command, "-tls1_1", "-cipher", "ALL:@SECLEVEL=0"], input=b"",
                         capture_output=True, timeout=60)
    assert b"alert protocol version" in old.stderr
    with subprocess.Popen([*command, "-tls1_2"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                          stderr=subprocess.PIPE, bufsize=0) as renegotiating:
        renegotiating.stdin.write(b"R\n")
        try:
            renegotiating.wait(60)
        finally:
            renegotiating.kill()
        assert b"no renegotiation" in renegotiating.stderr.read()


def test_a_chain_with_rsa_in_one_file_and_a_plain_unix_socket(start_server, ca, connect, tmp_path):
    issued = Authority(tmp_path / "intermediate", ca).issue("server", key_type="rsa:2048")
    both = tmp_path / "both.pem"
    both.write_text(issued.key.read_text() + issued.cert.read_text())
    server = start_server("--tls-cert-file", both, "--tls-key-file", both,
                          "--unix-socket", tmp_path / "s")
    assert connect(server)("PING") == "PONG"
    with contextlib.closing(Client(tmp_path / "s")) as client:
        assert client("PING") == "PONG"


def test_plain_clients_are_refused_and_the_log_is_limited(secure, connect):
    for request in b"PING\r\n", b"*", encode("SET", "k", "x" * 100_000):
        assert answer_to(secure.port, request) == b"-ERR this port requires TLS\r\n"
    assert b"requires TLS" in subprocess.check_output(
        ["redis-cli", "-h", "127.0.0.1", "-p", str(secure.port), "PING"], timeout=60)
    began = time.monotonic()
    for _ in range(100):  # an unknown handshake message gets an alert
        assert answer_to(secure.port, b"\x16\x03\x01\x00\x04\xff\0\0\0")[:1] == b"\x15"
    lines = secure.log.read_text().count("TLS handshake failed")
    assert 10 <= lines <= 20 + time.monotonic() - began
    assert "does not speak TLS" in secure.log.read_text()
    assert connect(secure)("EXISTS", "k") == 0


def test_a_tls_client_on_a_plain_port_is_refused(server, connect):
    with pytest.raises(ssl.SSLError):
        connect(server)
    wait_for_log(server, "this port does not use TLS")


def test_a_client_too_many_reads_why(start_server, good, connect):
    server = start_server(*good.flags())
    first = connect(server)
    assert first("CONFIG", "SET", "maxclients", 1) == "OK"
    assert connect(server)("PING") == "ERR max number of clients reached"


def test_silent_handshakes_delay_neither_clients_nor_the_exit(start_server, good, connect):
    server = start_server(*good.flags(), "--threads", 1)
    with contextlib.ExitStack() as sockets:
        for start in [b"", b"\x16", b"\x16\x03\x01\x02\x00\x01"] * 30:
            sockets.enter_context(open_socket(server.port)).sendall(start)
        assert connect(server)("PING") == "PONG"
        assert server.stop() == 0
    assert "took too long" not in server.log.read_text()


def test_a_request_does_not_wait_for_a_burst_of_handshakes(start_server, ca, good, connect):
    server = start_server(*good.flags(), "--threads", 1)
    client, context = connect(server), ca.context()
    with contextlib.ExitStack() as stack:
        peers = [Records(server.port, context) for _ in range(60)]
        sockets = [stack.enter_context(peer.socket) for peer in peers] + [client.socket]
        wait_until(lambda: client("CLIENT", "LIST").count(b"addr=127") >= 2 * len(sockets))
        arrivals = stack.enter_context(select.epoll())  # it keeps the order of its events
        for each in sockets:
            arrivals.register(each, select.EPOLLIN | select.EPOLLONESHOT)
        server.process.send_signal(signal.SIGSTOP)
        try:
            os.waitpid(server.process.pid, os.WUNTRACED)
            for peer in peers:
                with pytest.raises(ssl.SSLWantReadError):
                    peer.tls.do_handshake()
                peer.send(peer.outgoing.read())
            client.socket.sendall(encode("PING"))
        finally:
            server.process.send_signal(signal.SIGCONT)
        order = []
        wait_until(lambda: order.extend(fd for fd, _ in arrivals.poll(1)) or len(order) == 61)
        assert order.index(client.socket.fileno()) < 30
        assert client.read() == "PONG"


@pytest.mark.long
def test_a_handshake_has_a_deadline(make_cluster, good, connect):
    node = make_cluster(*good.flags(), nodes=1).nodes[0].start()
    established = connect(node)
    sockets = [open_socket(port) for port in (node.port, node.cluster_port) * 2]
    for trickling in sockets[:2]:
        trickling.sendall(b"\x16\x03\x01\x02\x00")
    for _ in range(8):
        time.sleep(1)
        for trickling in sockets[:2]:
            trickling.sendall(b"\x01")
    for each in sockets:
        with each:
            each.settimeout(8)
            assert each.recv(1) == b""
    wait_for_log(node, "took too long", 4)
    assert established("PING") == "PONG"


@pytest.mark.skipif("ASHLAR_SANITIZED" in os.environ, reason="sanitizers keep freed memory")
def test_idle_connections_hold_no_record_buffers(secure, ca, connect):
    # OpenSSL 3.5 would choose a post-quantum key exchange, whose keys are far larger.
    context = ca.context()
    context.set_ecdh_curve("prime256v1")

    def bytes_for_each(count):
        before = secure.memory_bytes("RssAnon")
        for _ in range(count):
            assert connect(secure, context)("PING") == "PONG"
        return (secure.memory_bytes("RssAnon") - before) / count

    # The two buffers would take 33 KiB. The engine may grow during a round.
    assert any(bytes_for_each(40) < 30 << 10 for _ in range(4))


@pytest.mark.parametrize("mode", ["no", "optional", "required"])
def test_client_certificates(start_server, ca, good, foreign, bad_files, connect, mode):
    server = start_server(*good.flags(), "--tls-client-certs", mode)
    for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
        for certificate, passes, alert in [
                (bad_files["for clients"][0], True, ""),
                (None, mode != "required", "CERTIFICATE_REQUIRED|HANDSHAKE_FAILURE"),
                (foreign, mode == "no", "UNKNOWN_CA"),
                (bad_files["expired"][0], mode == "no", "CERTIFICATE_EXPIRED")]:
            context = ca.context(certificate)
            context.maximum_version = version
            with contextlib.nullcontext() if passes else pytest.raises(ssl.SSLError, match=alert):
                assert connect(server, context)("PING") == "PONG"
    if mode != "no":
        wait_for_log(server, "certificate has expired")


def test_bad_files_are_named_at_the_start(bad_files, tmp_path):
    for name, (certificate, message) in bad_files.items():
        result = run_to_exit("--dir", tmp_path / "db", "--port", free_port(), "--admin-port", 0,
                             *certificate.flags())
        assert result.returncode > 0 and message in result.stderr, name
        assert str(certificate.cert.parent) in result.stderr, name
    assert not (tmp_path / "db").exists()


def test_reload(start_server, ca, good, foreign_ca, foreign, bad_files, connect, tmp_path):
    live = Certificate(tmp_path / "cert", tmp_path / "key", tmp_path / "ca")

    def install(certificate):
        for part in "cert", "key", "ca":
            getattr(live, part).unlink(missing_ok=True)
            getattr(live, part).symlink_to(getattr(certificate, part))

    install(good)
    server = start_server(*live.flags(), "--tls-client-certs", "required")
    old = connect(server)
    for name, (certificate, message) in bad_files.items():
        install(certificate)
        before = server.log.read_text().count(message)
        server.process.send_signal(signal.SIGHUP)
        wait_for_log(server, message, before + 1)
        assert connect(server)("PING") == "PONG", name
    install(foreign)
    server.process.send_signal(signal.SIGHUP)
    wait_for_log(server, "configuration reloaded")
    assert connect(server, foreign_ca.context(foreign))("PING") == "PONG"
    with pytest.raises(ssl.SSLError, match="UNKNOWN_CA"):
        connect(server, foreign_ca.context(good))("PING")
    assert old("PING") == "PONG"


def link_of(client):
    fields = client.info("replication")
    return fields.get("master_link_status", "none") + " " + fields.get("master_link_error", "")


def test_replication_and_failover(start_server, good, connect, tmp_path):
    (tmp_path / "password").write_text("secret")
    flags = [*good.flags(), "--tls-client-certs", "required", "--password-file",
             tmp_path / "password", "--primary-user", "default"]
    first = start_server(*flags)
    primary = connect(first)
    copied, streamed = os.urandom(3 << 20), os.urandom(3 << 20)
    assert primary.pipeline([("AUTH", "secret"), ("SET", "copied", copied)]) == ["OK", "OK"]
    replica = connect(start_server(*flags, "--replicaof", f"localhost:{first.port}"))
    assert replica("AUTH", "secret") == "OK"
    wait_until(lambda: link_of(replica) == "up ", 90)
    for number in range(100):  # commits and acknowledgements cross
        assert primary.pipeline([("SET", number, number), ("WAIT", 1, 0)]) == ["OK", 1]
    assert primary("CLIENT", "KILL", "TYPE", "replica") == 1
    assert primary.pipeline([("SET", "streamed", streamed), ("WAIT", 1, 0)]) == ["OK", 1]
    assert replica("MGET", "copied", "streamed") == [copied, streamed]
    assert primary("FAILOVER") == "OK"
    wait_until(lambda: link_of(primary) == "up ", 90)
    assert replica.pipeline([("SET", "k", "v"), ("WAIT", 1, 0)]) == ["OK", 1]
    assert primary("GET", "k") == b"v"
    assert primary("ASH.DIGEST") == replica("ASH.DIGEST")


def test_a_replica_says_why_tls_fails(start_server, server, ca, good, foreign, connect):
    secure = start_server(*good.flags(), "--tls-client-certs", "required")
    misnamed = start_server(*ca.issue("misnamed", hosts=["db.invalid"]).flags())
    stranger = start_server(*Certificate(foreign.cert, foreign.key, good.ca).flags())
    stranger_context = ssl.create_default_context(cafile=foreign.ca)
    replica = connect(secure)
    for client, host, primary, message in [
            (replica, "127.0.0.1", misnamed, "certificate is not for 127.0.0.1"),
            (replica, "localhost", misnamed, "certificate is not for localhost"),
            (replica, "127.0.0.1", stranger, "server's certificate does not verify"),
            (replica, "127.0.0.1", server, "answer is not TLS"),
            (connect(stranger, stranger_context), "127.0.0.1", secure, "unknown CA"),
            (server.connect(), "127.0.0.1", secure, "this port requires TLS")]:
        assert client("REPLICAOF", host, primary.port) == "OK"
        wait_until(lambda: message in link_of(client))
        assert link_of(client).startswith("down")


def test_failover_to_an_address_that_the_certificate_lacks(start_server, secure, ca, connect):
    start_server(*ca.issue("unlisted", hosts=["localhost"]).flags(),
                 "--replicaof", f"127.0.0.1:{secure.port}")
    primary = connect(secure)
    assert primary.pipeline([("SET", "k", 1), ("WAIT", 1, 0), ("FAILOVER",)]) == ["OK", 1, "OK"]
    wait_for_log(secure, "certificate is not for 127.0.0.1")
    wait_until(lambda: primary("SET", "k", 2) == "OK")
    assert primary("WAIT", 1, 0) == 1


def start_cluster(make_cluster, ca, good, **options):
    cluster = make_cluster(*good.flags(), shards=2, **options)
    for node in cluster.nodes:
        def call(*arguments, node=node):
            with contextlib.closing(connect_with_tls(node.port, ca.context())) as client:
                return client(*arguments)
        node.call = call
    return cluster.start()


def test_cluster(make_cluster, ca, good):
    cluster = start_cluster(make_cluster, ca, good)
    values = {f"key:{number}": os.urandom(40_000) for number in range(20)}

    def check():
        for key, value in values.items():
            assert cluster.leader_of(key).call("SET", key, value) == "OK"
        # These are answered through connections to the other nodes.
        for node in cluster.nodes:
            assert node.call("ASH.PREFIX", "key:")[1] == [
                part for key in sorted(values) for part in (key.encode(), values[key])]

    cluster.tolerate_elections(check)
    assert subprocess.check_output(
        ["redis-cli", "-c", "-h", "127.0.0.1", "-p", str(cluster.nodes[0].port), "--tls",
         "--cacert", good.ca, "STRLEN", "key:1"], timeout=60) == b"40000\n"
    cluster.leader_of("key:1").kill()
    wait_until(lambda: any(node.call("GET", "key:1") == values["key:1"]
                           for node in cluster.running()), 90)


def test_gateway(make_cluster, ca, good, foreign_ca):
    ports = [node.gateway_port
             for node in start_cluster(make_cluster, ca, good, gateway=True).nodes]
    options = {"ssl": True, "ssl_ca_certs": str(good.ca)}
    sentinel = redis.Sentinel([("127.0.0.1", ports[0])], sentinel_kwargs=options, **options)
    values = {f"key:{number}": os.urandom(40_000) for number in range(20)}
    assert sentinel.master_for("mymaster").mset(values)
    for port in ports:
        with contextlib.closing(connect_with_tls(port, ca.context())) as client:
            assert client("MGET", *values) == list(values.values())
            assert [client("GET", key) for key in values] == list(values.values())
    with pytest.raises(ssl.SSLCertVerificationError):
        connect_with_tls(ports[0], foreign_ca.context())
    with contextlib.closing(Client(ports[0])) as plain:
        assert "TLS" in plain("GET", "key:1")


def test_the_cluster_port_takes_only_servers_of_its_ca(
        make_cluster, start_server, ca, good, foreign, bad_files):
    cluster = make_cluster(*good.flags(), nodes=1)
    node = cluster.nodes[0].start()
    wait_for_log(node, "cluster node ready")
    for certificate, alert in [(None, "CERTIFICATE_REQUIRED"),
                               (bad_files["for clients"][0], "UNSUPPORTED_CERTIFICATE")]:
        peer = connect_with_tls(node.cluster_port, ca.context(certificate))
        with contextlib.closing(peer), pytest.raises(ssl.SSLError, match=alert):
            peer.read()
    for flags, message in [([], "this port requires TLS"),
                           (foreign.flags(), "server's certificate does not verify"),
                           (Certificate(foreign.cert, foreign.key, good.ca).flags(), "unknown CA"),
                           (good.flags(), "cluster node ready")]:
        joiner = start_server(*flags, "--cluster-port", free_port(), "--cluster-secret-file",
                              cluster.secret, "--cluster-join", node.cluster_address)
        wait_for_log(joiner, message)
    assert "client's certificate does not verify" in node.log.read_text()
