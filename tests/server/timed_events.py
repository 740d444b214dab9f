"""Indexed documents whose times keep their instants, while a load changes how they are written."""
import contextlib
import itertools
import json
from datetime import datetime, timedelta, timezone

from client import Client, Error
from servers import wait_until

COUNT = 211
KEYS = [b"timed:%d" % (number * 37 % COUNT) for number in range(COUNT)]  # by instant
START = datetime(2026, 5, 4, tzinfo=timezone.utc)
FORMS = [(0, "%Y-%m-%dT%H:%M:%S.000Z"), (0, "%Y-%m-%dT%H:%MZ"), (9, "%Y-%m-%dT%H:%M:%S+09:00"),
         (-5, "%Y-%m-%d %H:%M:%S-0500"), (2, "%Y-%m-%dT%H:%M:%S.000000+02")]
PASSING_ERRORS = {"READONLY", "LOADING", "TRYAGAIN", "CLUSTERDOWN", "UNCERTAIN"}


def time_of(position, form):
    hours, pattern = FORMS[form % len(FORMS)]
    return (START + timedelta(minutes=7 * position, hours=hours)).strftime(pattern)


def document(position, form):
    return json.dumps({"at": time_of(position, form), "booked": time_of(position, form + 1)})


def is_passing(reply):
    return isinstance(reply, Error) and reply.split()[0] in PASSING_ERRORS


def call(port, *command):
    def attempt():
        with contextlib.closing(Client(port)) as client:
            reply = client(*command)
        return [] if is_passing(reply) else [reply]
    return wait_until(attempt, 60)[0]


class TimedEvents:
    """Each call writes some of them in their next form, through whichever port takes writes."""

    def __init__(self, ports):
        self.ports = ports
        self.sent = itertools.count()
        self.acknowledged = 0
        for index in ["at", "FIELD", "at"], ["booked", "FIELD", "booked", "UNIQUE"]:
            assert call(ports[0], "ASH.INDEX", "CREATE", *index, "PREFIX", "timed:") == "OK"
        for position, key in enumerate(KEYS):
            assert call(ports[0], "SET", key, document(position, position)) == "OK"

    def __call__(self):
        for port in self.ports:
            with contextlib.suppress(OSError), contextlib.closing(Client(port)) as client:
                for number in itertools.islice(self.sent, 20):
                    reply = client("SET", KEYS[number % COUNT], document(number % COUNT, number))
                    if is_passing(reply):
                        break
                    assert reply == "OK"
                    self.acknowledged += 1

    def await_writes(self):
        goal = self.acknowledged + COUNT
        wait_until(lambda: self.acknowledged > goal, 120)

    @staticmethod
    def check_either_order(port):
        """While the releases are mixed, all come once: by instant or by text, and not mixed."""
        for field in "at", "booked":
            reply = call(port, "ASH.FIND", "timed:", "", "SORTBY", field)
            assert not isinstance(reply, Error), reply
            keys, values = reply[1][::2], reply[1][1::2]
            times = [json.loads(value)[field] for value in values]
            assert sorted(keys) == sorted(KEYS)
            assert keys == KEYS or times == sorted(times)

    @staticmethod
    def check_instants(port):
        for field, form in itertools.product(["at", "booked"], range(len(FORMS))):
            where = f'{field} >= "{time_of(50, form)}" and {field} < "{time_of(150, form + 2)}"'
            assert call(port, "ASH.FIND", "timed:", where, "SORTBY", field, "KEYSONLY",
                        "PLAN", f"index {field}") == [None, KEYS[50:150]]

    @staticmethod
    def check_uniqueness(port):
        """After the rebuild that docs/guides/UPGRADING.md asks for."""
        assert call(port, "ASH.INDEX", "REBUILD", "booked") == "OK"
        for form in range(len(FORMS)):
            assert call(port, "SET", "timed:again", document(7, form)).startswith("DUPLICATE")
