"""What the tests of hashes and sets share."""
import collections

from client import Error, Typed

# Long names that differ only at their ends, around the lengths at which their storage changes.
LONG_NAMES = [b"n" * length + end for length in (1022, 1023, 1024, 3000) for end in (b"a", b"b")]
HUGE_NAMES = [b"h" * 140_000 + end for end in (b"a", b"b")]
ODD_NAMES = [b"", b"\x00", b"\xff\xff", b"a\r\nb", b"-0", b"007", b"+1", b"9223372036854775808"]
BAD_INTEGERS = ["", "x", "1.5", " 1", "01", "9223372036854775808", "-9223372036854775808"]
BAD_SCANS = [["x"], ["18446744073709551616"], [0, "COUNT"], [0, "COUNT", 0], [0, "COUNT", "x"],
             [0, "MATCH"], [0, "TYPE", "set"], [0, "NOSCORES"]]


def elements(reply):
    """The content of an array or a set."""
    assert not isinstance(reply, Error), reply
    return reply[1] if isinstance(reply, Typed) else reply


def shape(reply):
    """What two servers' random replies have in common."""
    if isinstance(reply, Typed) and isinstance(reply[1], list):
        return reply[0], shape(reply[1])
    if isinstance(reply, list):
        return [shape(element) for element in reply]
    return "bulk" if isinstance(reply, bytes) else reply


def scan_pages(client, command, key, *options):
    cursor = b"0"
    while True:
        cursor, page = client(command, key, cursor, *options)
        yield page
        if cursor == b"0":
            return
        assert int(cursor) < 2 ** 53


def assert_spread(draws, population, tolerance):
    """Each of the population is drawn, and within a factor of its expected frequency."""
    counts = collections.Counter(draws)
    expected = len(draws) / len(population)
    assert set(counts) == set(population)
    assert expected / tolerance < min(counts.values()), counts
    assert max(counts.values()) < expected * tolerance, counts


def aborts_watch(server, key, *command):
    watcher = server.connect()
    watcher("WATCH", key)
    assert not isinstance(server.connect()(*command), Error)
    return watcher.pipeline([["MULTI"], ["PING"], ["EXEC"]])[2] != ["PONG"]
