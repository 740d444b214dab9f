"""What the ashlar program says when a URL, a login or a server is at fault."""
import hashlib
import os
import pty
import signal
import socket

import pytest

from certificates import Authority
from remote_programs import FakeServer, ashlar, finish, start_ashlar, url_of
from servers import wait_until


def assert_fails(code, text, *words, **options):
    result = ashlar(*words, **options)
    assert result[:2] == (code, "") and text in result[2], result
    assert "sesame" not in result[2]


@pytest.fixture
def closed_url():
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"redis://:sesame@127.0.0.1:{reserved.getsockname()[1]}"


def test_a_url_never_becomes_a_folder(tmp_path, closed_url):
    for url in ["redis://", "redis://:sesame@host:port", "redis://host/x", "redis://:sesame%@host",
                "unix://relative", "redis://::1", "redis:/host", "valkey://:sesame@host"]:
        assert_fails(2, "bad URL", url, "set", "k", "v", cwd=tmp_path)
    assert_fails(8, "Connection refused", closed_url, "set", "k", "v", cwd=tmp_path)
    assert_fails(8, "No such file", f"unix://{tmp_path}/none", "get", "k")
    for line in ["flush", "backup b", "checkpoint c", "repair r", "where k", "inspect", "bench"]:
        assert_fails(2, "needs the database's folder", closed_url, *line.split(), cwd=tmp_path)
    for line in ["db backup", "db checkpoint", "restore backups"]:
        assert_fails(2, "takes folders", *line.split(), closed_url, cwd=tmp_path)
    assert_fails(2, "for a server's URL", "--user", "ann", "db", "set", "k", "v", cwd=tmp_path)
    assert_fails(2, "the database comes first", "get", closed_url, cwd=tmp_path)
    assert list(tmp_path.iterdir()) == []


def test_a_plain_url_that_asks_for_tls_is_refused(tmp_path, closed_url):
    for query in ["ssl_cert_reqs=required", "db=1&ssl_check_hostname=true", "ssl=true", "TLS=1",
                  "ssl_ca_certs=ca.pem", "tls_ca_cert=ca.pem", "skip_verify=false", "tls"]:
        url = f"{closed_url}?{query}"
        assert_fails(2, "rediss://", url, "get", "k")
        assert_fails(2, "rediss://", "db", "import", url, cwd=tmp_path)
    for query in "ssl=False", "tls=0", "ssl_ca_certs=":
        assert_fails(8, "Connection refused", f"{closed_url}?{query}", "get", "k")


def test_passwords(tmp_path, start_server):
    (tmp_path / "password").write_text("sesame/@ 1\n")
    place = f"127.0.0.1:{start_server('--password-file', tmp_path / 'password').port}"
    url = f"redis://{place}"
    assert ashlar(f"redis://:sesame%2F%40%201@{place}", "set", "k", "v")[0] == 0
    assert ashlar(f"redis://default:sesame/@ 1@{place}", "get", "k")[1] == "v\n"
    assert ashlar(url, "get", "k", env={"ASHLAR_PASSWORD": "sesame/@ 1"})[1] == "v\n"
    assert_fails(2, "ASHLAR_PASSWORD", url, "get", "k")
    assert_fails(2, "wrong user or password", url, "get", "k", env={"ASHLAR_PASSWORD": "sesame"})
    assert_fails(2, "password file", "--password-file", tmp_path / "none", url, "get", "k")
    with FakeServer(lambda words: f"-ERR unknown command: '{words[1]}'\r\n".encode()) as echo:
        assert_fails(2, "refuses AUTH", url_of(echo), "keys", env={"ASHLAR_PASSWORD": "sesame"})


def test_the_shell_keeps_passwords_out_of_its_history(tmp_path, server):
    terminal, device = pty.openpty()
    shell = start_ashlar(url_of(server), stdin=device, stdout=device, stderr=device,
                         env={"HOME": tmp_path, "TERM": "dumb"})
    os.close(device)
    shown = b""
    for line in [b"set source redis://ann:sesame@host\n", b"exit\n"]:
        while not shown.endswith(b":%d> " % server.port):
            shown += os.read(terminal, 4096)
        shown = b""
        os.write(terminal, line)
    assert finish(shell, None)[0] == 0
    os.close(terminal)
    assert server.connect()("GET", "source") == b"redis://ann:sesame@host"
    assert "redis://ann:***@host" in (tmp_path / ".ashlar_history").read_text()


def test_tls_mistakes(tmp_path, start_server, server):
    authority = Authority(tmp_path / "ca")
    port = start_server(*authority.issue("server", hosts=["127.0.0.1"]).flags(),
                        "--tls-client-certs", "required").port
    trust = ("--tls-ca-file", authority.root)
    assert_fails(8, "TLS", f"redis://127.0.0.1:{port}", "get", "k")
    assert_fails(8, "--tls-ca-file", f"rediss://127.0.0.1:{port}", "get", "k")
    assert_fails(8, "not for localhost", *trust, f"rediss://localhost:{port}", "get", "k")
    assert_fails(8, "client certificate", *trust, f"rediss://127.0.0.1:{port}", "get", "k")
    assert_fails(8, "TLS", *trust, f"rediss://127.0.0.1:{server.port}", "get", "k")
    assert_fails(2, "rediss://", *trust, url_of(server), "get", "k")


def test_a_replica_refuses_writes(start_server, server):
    replica = start_server("--replicaof", f"127.0.0.1:{server.port}")
    assert_fails(7, "is a replica", url_of(replica), "set", "k", "v")


def test_other_servers_are_refused(redis_server):
    assert_fails(10, "not ashlar-server", url_of(redis_server), "set", "k", "v")
    assert redis_server.connect()("DBSIZE") == 0
    with FakeServer(None) as web:
        web.greetings["HELLO"] = b"HTTP/1.1 400 Bad Request\r\n\r\n"
        assert_fails(8, "not in the Redis protocol", url_of(web), "get", "k")
    with FakeServer(lambda words: b"*1\r\n:1\r\n") as odd:
        for command in "keys", "export", "stats", "watch":
            assert_fails(8, "unexpected form", url_of(odd), command)


def test_an_older_server_is_refused_by_name():
    with FakeServer(lambda words: f"-ERR unknown command '{words[0]}'\r\n".encode()) as old:
        old.greetings["INFO"] = b"$22\r\nashlar_version:0.5.0\r\n\r\n"
        assert_fails(10, f"{old.port} runs release 0.5.0", url_of(old), "set", "k", "v")
        old.greetings["INFO"] = b"-NOPERM no permissions to run 'info'\r\n"
        assert_fails(10, "runs a release before 0.6.0", url_of(old), "set", "k", "v")
        assert ["SET", "k", "v"] not in old.seen


def test_a_user_without_info_connects(server):
    assert server.connect()("ACL", "SETUSER", "app", "on", ">p", "~*", "+get", "+set") == "OK"
    assert ashlar(f"redis://app:p@127.0.0.1:{server.port}", "set", "k", "v")[0] == 0


def test_a_starting_server_keeps_commands_out_of_its_folder(server):
    assert server.connect()("PING") == "PONG"
    (server.dir / "SERVER").unlink()
    assert_fails(5, "locked", server.dir, "set", "k", "v")


def test_a_held_folder_names_its_server(server):
    assert server.connect()("PING") == "PONG"  # it has written its URL
    assert_fails(5, f"'ashlar {url_of(server)} COMMAND'", server.dir, "set", "k", "v")
    server.kill()
    holder = start_ashlar(server.dir)
    holder.stdin.write("increment n\n")
    holder.stdin.flush()
    assert holder.stdout.readline() == "1\n"
    code, _, errors = ashlar(server.dir, "set", "k", "v")
    assert code == 5 and "redis://" not in errors
    assert finish(holder)[0] == 0


def test_a_lost_transaction_writes_nothing(server, client):
    shell = start_ashlar(url_of(server))
    shell.stdin.write("begin\nincrement a\n")
    shell.stdin.flush()
    assert shell.stdout.readline() == "1\n"
    client("CLIENT", "KILL", "TYPE", "normal")
    wait_until(lambda: client.info("clients")["connected_clients"] == "1")
    code, _, errors = finish(shell, "set b 1\ncommit\n")
    assert code == 8 and "none of it is written" in errors and client("DBSIZE") == 0


def test_only_what_was_not_executed_is_repeated():  # [CLIENT-1]
    def run(command, *replies):
        left = list(replies)
        with FakeServer(lambda words: left.pop(0), b"cluster") as node:
            result = ashlar(url_of(node), command, "k")
        assert left == [] and len(node.seen) == len(replies)
        return result

    assert run("increment", b"-TRYAGAIN x\r\n", b"-CLUSTERDOWN x\r\n", b":1\r\n") == (0, "1\n", "")
    assert run("get", None, b"$1\r\nv\r\n") == (0, "v\n", "")
    for reply in None, b"-UNCERTAIN the write may or may not have taken effect\r\n":
        code, _, errors = run("increment", reply)
        assert code == 8 and "may or may not" in errors


@pytest.mark.parametrize("kind, asked, sent", [("MOVED", 1, ["GET", "GET"]),
                                               ("ASK", 2, ["ASKING", "GET"] * 2)])
def test_redirections_are_followed(kind, asked, sent):
    with FakeServer(lambda words: b"+v\r\n", b"cluster") as owner:
        redirection = f"-{kind} 7629 :{owner.port}\r\n".encode()  # the slot of k
        with FakeServer(lambda words: redirection, b"cluster") as other:
            assert ashlar(url_of(other), stdin="get k\nget k\n") == (0, "v\nv\n", "")
    assert len(other.seen) == asked and [words[0] for words in owner.seen] == sent


def test_a_page_shrinks_until_its_reply_fits():
    def answer(words):
        if "COLLECTIONS" in words:
            return b"*2\r\n+\r\n*0\r\n"
        is_one_row = "LIMIT" in words and words[words.index("LIMIT") + 1] == "1"
        return b"*2\r\n+\r\n*2\r\n+k\r\n+v\r\n" if is_one_row else b"-ERR no [too-large]\r\n"

    with FakeServer(answer) as fake:
        assert ashlar(url_of(fake), "range", "a")[:2] == (0, "k\tv\n")


def test_a_silent_server_ends_in_a_timeout_or_with_control_c():
    with FakeServer(lambda words: b"") as silent:
        assert_fails(8, "no answer for 500 ms", "--timeout", "500ms", url_of(silent), "count")
        silent.seen.clear()
        shell = start_ashlar(url_of(silent), "export")
        wait_until(lambda: silent.seen)
        shell.send_signal(signal.SIGINT)
        assert finish(shell) == (12, "", "ashlar: aborted: interrupted\n")


def test_a_user_is_held_to_its_rules(tmp_path, start_server):
    (tmp_path / "users").write_text(
        f"user shop on #{hashlib.sha256(b'sesame').hexdigest()} ~shop:* +@all -@dangerous\n")
    url = url_of(start_server("--users-file", tmp_path / "users"))
    login = {"env": {"ASHLAR_PASSWORD": "sesame"}}
    script = "set shop:1 {}\nsetpath shop:1 n 1\ncount shop:\nexport --prefix shop:\n"
    assert ashlar("--user", "shop", url, stdin=script, **login)[:2] == (
        0, '1\n{"key": "shop:1", "value": {"n":1}}\n')
    for line in "set price:1 0", "keys", "export", "compact":
        assert_fails(2, "permission denied", "--user", "shop", url, *line.split(), **login)
