"""What a client has sent before it closes its connection runs, although no reply can be sent."""
import socket
import struct
import time

import pytest

from client import encode
from gateways import gateways, shared_cluster  # noqa: F401
from servers import wait_until


@pytest.fixture(params=["server", "gateway"])
def connect(request):
    if request.param == "server":
        return request.getfixturevalue("server").connect
    return request.getfixturevalue("gateways").nodes[0].gateway


def send_and_close(client, commands, resets=False):
    if resets:
        client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    client.socket.sendall(b"".join(encode(*command) for command in commands))
    client.close()


@pytest.mark.parametrize("resets", [False, True], ids=["closed", "reset"])
def test_all_transactions_run(connect, resets):
    block = [["MULTI"], ["INCR", "a"], ["INCR", "b"], ["INCR", "c"], ["EXEC"]]
    send_and_close(connect(), block * 5, resets)
    reader = connect()
    wait_until(lambda: reader("MGET", "a", "b", "c") == [b"5"] * 3)


def test_a_write_runs_behind_many_reads(connect):
    send_and_close(connect(), [["PING"], *[["GET", "a"]] * 1500, ["SET", "a", 1]])
    reader = connect()
    wait_until(lambda: reader("GET", "a") == b"1")


@pytest.mark.parametrize("opening", [["MULTI"], ["BLPOP", "queue", 0]], ids=["multi", "blpop"])
def test_an_unfinished_transaction_or_wait_does_nothing(connect, opening):
    send_and_close(connect(), [["PING"], ["MSET", "b", 1, "c", 1], opening, ["SET", "a", 1]])
    reader = connect()
    wait_until(lambda: reader("GET", "b") == b"1")
    time.sleep(0.1)  # to show that nothing more happens
    wait_until(lambda: reader.info("clients")["blocked_clients"] == "0")
    assert reader("RPUSH", "queue", "x") == 1 and reader("LPOP", "queue") == b"x"
    assert reader("GET", "a") is None
