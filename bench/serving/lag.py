"""The time from sending a write to the primary until a read on the replica shows it."""
import collections
import select
import time

from serving.engines import VALUE_BYTES
from serving.wire import Failure, connect, encode

TICK_SECONDS = 0.001
POLL_SECONDS = 0.00025
PATIENCE_SECONDS = 60


def measure(primary_port: int, replica_port: int, rate: int, seconds: int,
            keys: int) -> list[float]:
    """Returns the lag of each tick's writes, in seconds.

    Each tick sends its SETs without waiting for earlier replies, and ends with a SET of the tick's
    number, which the replica is polled for. So the lag includes up to one poll.
    """
    value = b"v" * VALUE_BYTES
    ticks = round(seconds / TICK_SECONDS)
    sent_at: collections.deque[float] = collections.deque()
    lags: list[float] = []
    writes = 0
    with connect(primary_port) as primary, connect(replica_port) as replica:
        began = next_poll = time.monotonic()
        marker = f"tick:{began}"
        reply = None  # of the poll that is under way
        while len(lags) < ticks:
            now, tick = time.monotonic(), len(lags) + len(sent_at)
            if now > began + seconds + PATIENCE_SECONDS:
                raise Failure("the replica does not catch up")
            next_tick = began + tick * TICK_SECONDS if tick < ticks else now + 1
            if now >= next_tick:
                due = max(writes + 1, round((tick + 1) * TICK_SECONDS * rate))
                requests = [encode("SET", b"key:%012d" % (number * 7919 % keys), value)
                            for number in range(writes + 1, due)]
                writes = due
                sent_at.append(time.monotonic())
                primary.sendall(b"".join(requests) + encode("SET", marker, tick + 1))
            if reply is None and sent_at and now >= next_poll:
                replica.sendall(encode("MGET", marker))
                reply, next_poll = b"", now + POLL_SECONDS
            wake = min(next_tick, next_poll) if reply is None and sent_at else next_tick
            for ready in select.select([primary, replica], [], [], max(0, wake - now))[0]:
                data = ready.recv(1 << 16)
                if not data or (ready is primary and b"-" in data):
                    raise Failure(f"a server failed: {data[:200]!r}")
                if ready is replica:
                    reply = (reply or b"") + data
            if reply is not None and (reply.endswith(b"$-1\r\n") or reply.count(b"\r\n") == 3):
                now = time.monotonic()
                for _ in range(int(reply.split(b"\r\n")[2] or 0) - len(lags)):
                    lags.append(now - sent_at.popleft())
                reply = None
    return lags
