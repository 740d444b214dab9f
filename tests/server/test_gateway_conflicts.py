"""A transaction on a gateway conflicts with what its queries could have seen, and no more."""
import json
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from gateways import gateways, shared_cluster  # noqa: F401
from replicas import send
from servers import wait_until

INDEX = "ASH.INDEX", "CREATE", "room", "FIELD", "room"
FIND = ["ASH.FIND", "room = 10"]
FIRST = ["ASH.FIND", "room >= 0", "SORTBY", "room", "LIMIT", 1]
LAST = ["ASH.FIND", "room >= 0", "SORTBY", "room", "DESC", "LIMIT", 1]
# A query, another client's write of a booking (None deletes it), and whether they conflict.
CASES = [
    (FIND, "new", {"room": 11}, False), (FIND, "new", {"room": 10}, True),
    (FIND, 10, None, True), (FIND, 12, None, False), (FIND, 12, {"room": 10}, True),
    (["ASH.FIND", "room = 10 and paid = true"], 10, {"room": 10, "paid": True}, True),
    (["ASH.FIND", "paid = true"], "new", {"room": 11, "paid": True}, True),
    (["ASH.FIND", "room > 2 and room < 8"], "new", {"room": 7}, True),
    (["ASH.FIND", "room > 2 and room < 8"], "new", {"room": 9}, False),
    (FIRST, "new", {"room": 0}, True), (FIRST, "new", {"room": 999}, False),
    (LAST, "new", {"room": 999}, True), (LAST, "new", {"room": 0}, False),
    (["ASH.COUNT", "room = 10"], 10, None, True), (["ASH.COUNT", "room = 10"], 12, None, False),
    (["ASH.DELETE", "room = 11"], "new", {"room": 11}, True),
    (["ASH.DELETE", "room = 11"], "new", {"room": 13}, False),
    (["ASH.EXPLAIN", "room = 11"], "new", {"room": 11}, True)]


@pytest.fixture
def nodes(gateways):  # noqa: F811
    send(gateways.nodes[0].gateway(), INDEX)
    yield gateways.nodes
    send(gateways.nodes[0].gateway(), ["ASH.INDEX", "DROP", "room"])


def book(client, prefix, rooms):
    send(client, ["DEL", f"{prefix}new"],
         *(["SET", f"{prefix}{room}", json.dumps({"room": room})] for room in rooms))
    send(client, ["MULTI"], ["DBSIZE"], ["EXEC"])  # waits until every shard has applied them


@pytest.mark.parametrize("prefix, option", [("b:", "NOFEED"), ("b:", "DEFERRED"),
                                            ("{b}:", "DEFERRED")])
def test_a_query_conflicts_only_with_what_it_could_have_seen(nodes, prefix, option):
    client, other = nodes[0].gateway(), nodes[1].gateway()
    for (command, *query), name, document, conflicts in CASES:
        book(other, prefix, range(2, 400, 2))
        send(client, ["ASH.BEGIN", option], [command, prefix, *query])
        key = f"{prefix}{name}"
        send(other, ["SET", key, json.dumps(document)] if document else ["DEL", key])
        reply = client.pipeline([["INCR", "a"], ["ASH.COMMIT"]])[-1]
        assert reply.split()[0] == ("TXCONFLICT" if conflicts else "OK"), (query, name, document)


def test_a_phantom_is_found_after_the_index_is_replaced(nodes):
    client, other = nodes[0].gateway(), nodes[1].gateway()
    send(client, ["ASH.BEGIN"], ["ASH.FIND", "b:", "room = 1", "PLAN", "index room"], ["INCR", "a"])
    send(other, ["ASH.INDEX", "DROP", "room"], ["SET", "b:1", '{"room": 1}'], INDEX)
    assert client("ASH.COMMIT").startswith("TXCONFLICT")


@pytest.mark.parametrize("query", [["ASH.COUNT", "b:", "room = 1"],
                                   ["ASH.FIND", "b:", "room = 1", "KEYSONLY"]])
def test_a_key_that_only_the_index_has_shown_does_not_return_after_its_expiry(nodes, query):
    client, other = nodes[0].gateway(), nodes[1].gateway()
    send(client, ["SET", "b:1", '{"room": 1}', "PX", 3000], ["ASH.BEGIN"],
         [*query, "PLAN", "index room"], ["SET", "b:1", '{"room": 1}'])
    wait_until(lambda: other("EXISTS", "b:1") == 0)
    assert client("ASH.COMMIT").startswith("TXCONFLICT")


def test_a_query_that_reads_too_much_to_trace_is_still_checked(nodes):
    client, other = nodes[0].gateway(), nodes[1].gateway()
    book(other, "{b}:", range(2000))
    send(client, ["ASH.BEGIN"], ["INCR", "a"],
         ["ASH.FIND", "{b}:", "room >= 0 and paid = true", "PLAN", "index room"])
    send(other, ["SET", "{b}:1999", '{"room": 1999, "paid": true}'])
    assert client("ASH.COMMIT").startswith("TXCONFLICT")


@pytest.mark.parametrize("rivals", [1, 4])
def test_of_simultaneous_bookings_one_commits_for_each_room(nodes, rivals):
    clients, rounds = 16, 8
    barrier = threading.Barrier(clients, timeout=60)

    def work(number):
        client, booked = nodes[number % 3].gateway(), []
        for room in range(number // rivals, rounds * clients // rivals, clients // rivals):
            send(client, ["ASH.BEGIN", "DEFERRED"], ["ASH.FIND", "b:", f"room = {room}"],
                 ["SET", f"b:{room}:{number}", json.dumps({"room": room})])
            barrier.wait()
            booked += [room] * (client("ASH.COMMIT") == "OK")
        return booked

    with ThreadPoolExecutor(clients) as pool:
        booked = sum(pool.map(work, range(clients)), [])
    assert sorted(booked) == list(range(rounds * clients // rivals))
