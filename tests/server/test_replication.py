"""A primary and its replicas, as processes on loopback."""
from client import Error
from servers import wait_until


def follow(start_server, primary, *flags):
    return start_server("--replicaof", f"127.0.0.1:{primary.port}", *flags)


def digest(client):
    return client("ASH.DIGEST")


def test_everything_arrives_and_roles_swap(start_server):
    primary = start_server()
    a = primary.connect()
    a("SET", "before", "1")
    a("SET", "huge", b"x" * (3 << 20))
    replica = follow(start_server, primary)
    b = replica.connect()
    wait_until(lambda: b.info()["master_link_status"] == "up")
    a("ASH.INDEX", "CREATE", "age", "PREFIX", "user:", "FIELD", "age")
    a("SET", "user:1", '{"age": 3}', "EX", 1000)
    a("SET", "huge", b"y" * (2 << 20))
    a("RPUSH", "list", *range(500))
    assert a("WAIT", 1, 0) == 1
    assert a("WAITAOF", 1, 1, 0) == [1, 1]
    assert digest(a) == digest(b)
    assert b("GET", "huge") == b"y" * (2 << 20)
    assert b("ASH.INDEX", "LIST") == a("ASH.INDEX", "LIST")
    assert isinstance(b("SET", "k", "v"), Error) and b("SET", "k", "v").startswith("READONLY")

    token = b("ASH.CHANGES")[0]
    replica.kill()
    a("SET", "missed", "1")
    b = replica.start().connect()
    _, commits = b("ASH.CHANGES", "AFTER", token, "BLOCK", 0)
    assert [commit[2] for commit in commits] == [[[b"set", b"missed", b"1", 0]]]
    wait_until(lambda: a("WAIT", 1, 100) == 1)
    assert a.info()["sync_full"] == "1"

    assert a("FAILOVER") == "OK"
    wait_until(lambda: a.info().get("master_link_status") == "up")
    assert b("SET", "after", "1") == "OK"
    assert b("WAIT", 1, 0) == 1
    assert digest(a) == digest(b)
    assert b.info()["sync_full"] == "0"
