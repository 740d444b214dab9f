"""Consumer groups in a form that can be compared between servers and releases of Redis."""
import re

from client import Error, Typed

# Times, Redis's memory layout, and the fields that Redis 8 has added.
VARYING = rb"idle|inactive|\w+-time|radix-|idmp-|pids-|iids-|nacked-"
# Redis has corrected these estimates several times.
ESTIMATES = rb"|lag|entries-read"


def fields_of(reply):
    return dict(reply[1] if isinstance(reply, Typed) else zip(reply[::2], reply[1::2]))


def without_times(rows):
    """For pending entries, whose last two cells are a time and the number of deliveries."""
    return rows if isinstance(rows, Error) else [row[:-2] + row[-1:] for row in rows]


def stable_info(reply, ignored=VARYING + ESTIMATES):
    """For any reply of XINFO."""
    if isinstance(reply, (Error, int)):
        return reply
    if isinstance(reply, list) and not any(isinstance(cell, bytes) for cell in reply):
        return [stable_info(row, ignored) for row in reply]
    kept = {name: value for name, value in fields_of(reply).items() if not re.match(ignored, name)}
    for name in {b"groups", b"consumers"} & set(kept):
        kept[name] = stable_info(kept[name], ignored)
    if isinstance(kept.get(b"pending"), list):
        kept[b"pending"] = without_times(kept[b"pending"])
    return kept


def groups_of(client, key):
    return stable_info(client("XINFO", "STREAM", key, "FULL", "COUNT", 0))[b"groups"]


def stream_with_groups(key, entries=10):
    """Commands for an unused group, an idle consumer, and a pending entry that is deleted."""
    read = ["XREADGROUP", "GROUP", "g"]
    return [*(["XADD", key, f"{n + 1}-1", "f", n] for n in range(entries)),
            ["XGROUP", "CREATE", key, "g", 0], ["XGROUP", "CREATE", key, b"\xff", "$"],
            [*read, "ann", "COUNT", 4, "STREAMS", key, ">"], [*read, "idle", "STREAMS", key, 0],
            [*read, "", "COUNT", entries - 6, "STREAMS", key, ">"], ["XACK", key, "g", "2-1"],
            ["XCLAIM", key, "g", "ann", 0, "6-1", "IDLE", 9_000_000], ["XDEL", key, "3-1"]]
