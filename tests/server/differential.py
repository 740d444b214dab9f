"""Sends the same commands to Ashlar and to Redis, and compares the replies."""
import collections
import os
import platform
import random

from client import Error, Status, Typed
from redis_versions import Incomparable, as_version_7

STEPS = int(os.environ.get("ASHLAR_STEPS", 1500))
SEED = int(os.environ.get("ASHLAR_SEED", 1))
# C leaves the conversion of a double that an integer type cannot hold to the processor. Ashlar
# gives the results of x86-64 everywhere, so only there is Redis a reference for them.
IS_X86 = os.environ.get("ASHLAR_EMULATED_MACHINE", platform.machine()) == "x86_64"


def unordered(reply):
    """For a reply whose elements come in any order."""
    if isinstance(reply, list):
        return sorted(reply, key=repr)
    if isinstance(reply, Typed) and isinstance(reply[1], list):
        return Typed(reply[0], sorted(reply[1], key=repr))
    return reply


def unordered_pairs(reply):
    """The same for a map, which RESP2 sends as a flat array."""
    if isinstance(reply, list):
        return sorted(zip(reply[::2], reply[1::2]))
    return unordered(reply)


NORMALIZERS = {
    **dict.fromkeys(["KEYS", "HKEYS", "HVALS", "SMEMBERS", "SINTER", "SUNION", "SDIFF"], unordered),
    "HGETALL": unordered_pairs,
}
CONTENTS = {
    "string": ["GET"], "hash": ["HGETALL"], "set": ["SMEMBERS"], "list": ["LRANGE", 0, -1],
    "zset": ["ZRANGE", 0, -1, "WITHSCORES"], "stream": ["XRANGE", "-", "+"],
}


class Pair:
    """pair("GET", "k") asserts that both servers give the same reply, and returns it."""

    def __init__(self, ours, theirs):
        self.ours = ours
        self.theirs = theirs
        self.random = random.Random(SEED)
        self.history = collections.deque(maxlen=12)

    def __call__(self, *command, normalize=None):
        self.history.append(repr(command)[:300])
        normalize = normalize or NORMALIZERS.get(str(command[0]).upper(), lambda reply: reply)
        try:
            expected = as_version_7(self.theirs)(*command)
        except Incomparable:
            return None
        actual = self.ours(*command)
        # Unlike ==, repr() tells a status from an error.
        if repr(normalize(actual)) != repr(normalize(expected)):
            raise AssertionError(
                f"seed {SEED}:\n" + "\n".join(self.history) +
                f"\nAshlar: {repr(actual)[:1000]}\nRedis:  {repr(expected)[:1000]}")
        return expected

    def run(self, step, steps=STEPS):
        """Calls step(pair) so many times, and compares the whole database now and then."""
        for done in range(1, steps + 1):
            step(self)
            if done % 250 == 0 or done == steps:
                self.compare_database()

    def compare_database(self):
        for key in self("KEYS", "*"):
            kind = self("TYPE", key)
            assert isinstance(kind, Status) and not isinstance(kind, Error)
            name, *arguments = CONTENTS[kind]
            self(name, key, *arguments)
            self("TTL", key, normalize=lambda seconds: seconds >= 0)
