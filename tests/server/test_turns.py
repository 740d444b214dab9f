"""ASH.TURN holds back the writes of other clients."""
import itertools

from client import Error
from servers import wait_until


def check_turn(holder, rival):
    ids = itertools.count(1)

    def goes_first():  # on a busy host a turn can run out
        if holder("ASH.TURN", turn := next(ids), 512) == 0:
            return False
        is_exclusive = rival("ASH.TURN", next(ids), 1) == 0
        rival.send("SET", "key", "rival")
        for command in ["ASH.BEGIN", "TURN", turn], ["GETSET", "key", "holder"]:
            assert not isinstance(holder(*command), Error)
        has_committed = holder("ASH.COMMIT") == "OK"
        assert holder("ASH.TURN", turn, 0) == 0 and rival.read() == "OK"
        return is_exclusive and has_committed and holder("STRLEN", "key") == len("rival")

    wait_until(goes_first)


def test_the_holder_commits_first(server):
    check_turn(server.connect(), server.connect())


def test_a_turn_covers_all_gateways(make_cluster):
    nodes = make_cluster(nodes=3, shards=2, gateway=True).start().nodes
    check_turn(nodes[0].gateway(), nodes[1].gateway())


def test_a_turn_serves_blocked_clients_and_ends_by_itself(server, client):
    waiter = server.connect()
    waiter.send("BLPOP", "list", 0)
    wait_until(lambda: "blocked_clients:1" in str(client("INFO", "clients")))
    assert client("ASH.TURN", 1, 10**9) == 1
    client.pipeline([["ASH.BEGIN", "TURN", 1], ["RPUSH", "list", "x"], ["ASH.COMMIT"]])
    assert len(waiter.read()) == 2
    assert waiter("SET", "key", 1) == "OK"


def test_bad_arguments_and_readers_are_refused(client):
    for command in "ASH.TURN 0 1", "ASH.TURN x 1", "ASH.TURN 1 -1", "ASH.BEGIN TURN":
        assert isinstance(client(*command.split()), Error)
    client("ACL", "SETUSER", "reader", "on", ">secret", "~*", "+@all", "-@write")
    client("AUTH", "reader", "secret")
    assert client("ASH.TURN", 1, 1).startswith("NOPERM")
