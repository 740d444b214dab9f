"""Geospatial commands, compared with Redis."""
import itertools

import pytest

from client import Error
from differential import IS_X86, STEPS
from redis_versions import comparable_numbers
from replicas import ask, expect_equal

KEYS = ["a", "a", "b"]
NAMES = [f"place:{number}" for number in range(120)]
UNITS = {"m": 1, "KM": 1000, "ft": 0.3048, "mi": 1609.34}
BAD_WORDS = ["", "x", "nan", "inf", "-1", "0", "181", "86", "1e999", "km", "NX", "XX", "CH", "ANY",
             "COUNT", "ASC", "STORE", "STOREDIST", "WITHDIST", "FROMMEMBER", "BYRADIUS", "string"]
# The centre, and how many degrees the places are spread around it.
REGIONS = {"city": (13.4, 52.5, 0.05), "world": (0, 0, 180), "date_line": (180, -17, 3),
           "arctic": (-40, 82, 8), "origin": (0, 0, 0.005)}


class Commands:
    def __init__(self, random, region):
        self.random, self.pick = random, random.choice
        self.longitude, self.latitude, self.spread = region

    def maybe(self, *words, chance=0.4):
        return list(words) if self.random.random() < chance else []

    def point(self):
        east, north = (self.random.uniform(-self.spread, self.spread) for _ in range(2))
        latitude = self.latitude + north / 2.2
        return [(self.longitude + east + 180) % 360 - 180, min(latitude, 170.1 - latitude)]

    def size(self, count):
        unit = self.pick(list(UNITS))
        meters = self.spread * 111_000 * self.pick([0.01, 0.1, 0.5, 2])
        return [self.random.uniform(0, meters) / UNITS[unit] for _ in range(count)] + [unit]

    def add(self):
        places = [[*self.point(), self.pick(NAMES)] for _ in range(self.pick([1, 2, 20]))]
        return ["GEOADD", self.pick(KEYS), *self.maybe(self.pick(["NX", "XX"])), *self.maybe("CH"),
                *itertools.chain(*places)]

    def member(self):
        key, names = self.pick(KEYS + ["absent"]), self.random.sample(NAMES, 2)
        return self.pick([["GEOPOS", key, *names], ["GEOHASH", key, *names], ["ZREM", key, *names],
                          ["GEODIST", key, *names, *self.maybe(self.pick(list(UNITS)))]])

    def search(self):
        key, name = self.pick(KEYS * 3 + ["absent"]), self.pick(NAMES)
        area = [*self.pick([["FROMMEMBER", name], ["FROMLONLAT", *self.point()]]),
                *self.pick([["BYRADIUS", *self.size(1)], ["BYBOX", *self.size(2)]])]
        options = self.maybe(self.pick(["ASC", "DESC"]))
        options += self.maybe("COUNT", self.pick([1, 3, 50]), *self.maybe("ANY"))
        details = self.maybe("WITHDIST") + self.maybe("WITHHASH") + self.maybe("WITHCOORD")
        suffix, rest = self.pick([("_RO", details), ("", details), ("", ["STORE", "stored"])])
        return self.pick([
            ["GEOSEARCH", key, *area, *options, *details],
            ["GEOSEARCHSTORE", self.pick(["stored", "b"]), key, *area, *options],
            ["GEORADIUS" + suffix, key, *self.point(), *self.size(1), *options, *rest],
            ["GEORADIUSBYMEMBER" + suffix, key, name, *self.size(1), *options, *rest]])

    def any(self):
        return self.pick([self.add, self.member, self.search, self.search])()

    def damaged(self):
        name, *arguments = self.any()
        at = self.random.randrange(len(arguments) + 1)
        arguments[at:at + self.pick([0, 1, 1])] = self.maybe(
            self.pick(comparable_numbers(BAD_WORDS)), chance=0.8)
        return [name, *arguments]


@pytest.mark.parametrize("region", REGIONS)
def test_random_commands_agree_with_redis(pair, region):
    commands = Commands(pair.random, REGIONS[region])
    pair.run(lambda run: run(*commands.any()), STEPS // 2)


def test_bad_arguments_and_wrong_types_agree_with_redis(pair):
    commands = Commands(pair.random, REGIONS["city"])
    for _ in range(STEPS):
        pair("SET", "string", "value")
        command = pair.random.choice([commands.add, commands.damaged, commands.damaged])()
        pair(*command)
        if "STOREDIST" in command:
            pair("FLUSHDB")  # distances may differ in their last bits


def test_the_limits_of_the_map_and_other_scores_agree_with_redis(pair):
    corners = list(itertools.product([-180, 0, 180], [-85.05112878, 0, 85.05112878]))
    for number, corner in enumerate(corners):
        pair("GEOADD", "g", *corner, number)
    for corner, radius in itertools.product(corners, [0, 1, 5000, 50_000, "inf"]):
        pair("GEORADIUS", "g", *corner, radius, "km", "WITHHASH", "WITHDIST")
    pair("ZADD", "g", -5, "negative", 0.5, "fraction", 2**60, "large")
    for name in "GEOPOS", "GEOHASH":
        pair(name, "g", *range(len(corners)), *["negative"] * IS_X86, "fraction", "large")
        pair(name, "g")


def test_stored_distances_are_those_of_redis(pair):
    def rounded(reply):
        return [round(float(score[1] if isinstance(score, tuple) else score), 6) for score in reply]

    pair("GEOADD", "g", 13.361389, 38.115556, "a", 15.087269, 37.502669, "b")
    for command in ["GEORADIUS g 15 37 200 km STOREDIST to",
                    "GEOSEARCHSTORE to g FROMMEMBER a BYBOX 300 300 mi DESC COUNT 2 STOREDIST"]:
        assert pair(*command.split()) == 2
        pair("ZMSCORE", "to", "a", "b", normalize=rounded)
        pair("COMMAND", "GETKEYS", *command.split())
    assert pair(*"GEORADIUS g 15 37 200 km STOREDIST other STORE to".split()) == 2
    pair.compare_database()


def test_the_destination_needs_the_permission_to_write(server, client):
    client("GEOADD", "g", 1, 1, "STORE")
    client("ACL", "SETUSER", "u", "on", "nopass", "%R~g", "%W~mine", "+@geo")
    user = server.connect()
    user("AUTH", "u", "any")
    search = "GEORADIUSBYMEMBER", "g", "STORE", 1, "km"
    assert user(*search) == [b"STORE"] and user(*search, "STORE", "mine") == 1
    for options in ["STORE g", "STORE mine STOREDIST other", "STORE STORE"]:
        assert user(*search, *options.split()).startswith("NOPERM")


def test_places_outlast_a_kill_and_reach_a_replica(server, client, replica):
    search = "FROMLONLAT", 1, 1, "BYRADIUS", 50, "km"
    assert client("GEOADD", "g", 1, 1, "near", 2, 2, "far") == 2
    assert client("GEOSEARCHSTORE", "to", "g", *search) == 1
    server.kill()
    expect_equal(server.start(), replica)
    assert ask(replica, "GEOSEARCH", "to", *search) == [b"near"]
    assert ask(replica, "GEORADIUS", "g", 1, 1, 1, "km").startswith("READONLY")


def test_a_cluster_routes_by_source_and_destination(make_cluster):
    client = make_cluster(nodes=1, shards=2).start().nodes[0].connect()
    assert client("GEOADD", "{a}g", 1, 1, "place") == 1
    assert client("GEORADIUS", "{a}g", 1, 1, 1, "km", "STORE", "{a}to") == 1
    reply = client("GEORADIUS", "{a}g", 1, 1, 1, "km", "STORE", "{b}to")
    assert isinstance(reply, Error) and reply.startswith("CROSSSLOT")


def test_keyspace_events_are_those_of_redis(server, redis_server):
    commands = ["GEOADD g 1 1 a", "GEOADD g NX 2 2 a", "GEORADIUS g 1 1 9 km STOREDIST to",
                "GEOSEARCHSTORE to g FROMMEMBER a BYRADIUS 1 m", "GEORADIUS g 5 5 1 m STORE to",
                "GEORADIUS absent 1 1 1 m STORE g", "SET last write"]
    events = []
    for each in server, redis_server:
        client, listener = each.connect(), each.connect()
        client("CONFIG", "SET", "notify-keyspace-events", "EA")
        listener("PSUBSCRIBE", "__keyevent*")
        client.pipeline([command.split() for command in commands])
        events.append([listener.read() for _ in range(6)])
    assert events[0] == events[1] and events[0][-1][-1] == b"last"
