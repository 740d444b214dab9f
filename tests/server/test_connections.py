"""How connections end, and what counts against their memory and idle time."""
import os
import socket
import time

from client import encode
from servers import wait_until


def test_requests_sent_before_a_half_close_are_answered(client):
    client.socket.sendall(encode("SET", "k", "v") + encode("GET", "k") * 5000)
    client.socket.shutdown(socket.SHUT_WR)
    assert client.file.read() == b"+OK\r\n" + b"$1\r\nv\r\n" * 5000


def test_an_unsent_reply_is_counted_once(server, client):
    value = b"v" * (20 << 20)
    client("SET", "k", value)
    readers = [server.connect() for _ in range(2)]
    for reader in readers:
        reader.send("GET", "k")
        reader.file.peek(1)
    assert all(reader.read() == value for reader in readers)


def test_time_spent_blocked_is_not_idle_time(server, client):
    client("CONFIG", "SET", "timeout", 1)
    client("BLPOP", "q", 2.9)
    time.sleep(1.05)
    assert client("PING") == "PONG"


def test_waiters_whose_replies_exceed_a_batch_are_all_served(server, client):
    waiters = [server.connect() for _ in range(20)]
    for waiter in waiters:
        waiter.send("XREAD", "BLOCK", 0, "STREAMS", "s", "$")
    wait_until(lambda: client.info("clients")["blocked_clients"] == "20")
    value = b"v" * 500_000
    client("XADD", "s", "1-1", "f", value)
    assert all(waiter.read() == [[b"s", [[b"1-1", [b"f", value]]]]] for waiter in waiters)
    assert int(client.info()["ashlar_batches"]) > 5


def test_many_readers_of_one_large_value_stay_within_the_memory_bound(start_server):
    server = start_server("--memory", "32M", "--client-memory", "32M", "--threads", 16)
    server.connect()("SET", "k", b"v" * (14 << 20))
    readers = [server.connect() for _ in range(32)]
    for reader in readers:
        reader.socket.sendall(encode("BITCOUNT", "k"))
    assert all(reader.read() == 5 * (14 << 20) for reader in readers)
    if "ASHLAR_SANITIZED" not in os.environ:
        assert server.memory_bytes("VmHWM") < (32 + 2 * 32 + 64) << 20
