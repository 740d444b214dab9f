"""Zipfian GETs, which valkey-benchmark cannot send. All requests are encoded in advance."""
import dataclasses
import random
import selectors
import socket
import time
from collections.abc import Callable, Iterator

from serving.engines import VALUE_BYTES, Engine
from serving.wire import connect, encode

CONNECTIONS = 16
PIPELINE = 32
SKEW = 0.99
SCATTER = 2_654_435_761  # a prime, so multiplying by it permutes the keys
REPLY_HEAD = b"$%d\r\n" % VALUE_BYTES
REPLY_BYTES = len(REPLY_HEAD) + VALUE_BYTES + 2


@dataclasses.dataclass(frozen=True)
class Pipeline:
    requests: bytes
    last_reply: bytes


def key_numbers(keys: int, seed: int) -> Iterator[int]:
    """Inverts the continuous approximation of the distribution, and scatters the hot keys."""
    uniform = random.Random(seed).random
    power = 1 - SKEW
    low, high = 0.5 ** power, (keys + 0.5) ** power
    while True:
        yield round((low + uniform() * (high - low)) ** (1 / power)) * SCATTER % keys


def make_pipelines(count: int, numbers: Iterator[int], key_of: Callable[[int], bytes],
                   value_of: Callable[[int], bytes]) -> list[Pipeline]:
    """All keys have the same length."""
    head = encode("GET", key_of(0)).removesuffix(key_of(0) + b"\r\n")
    pipelines = []
    for _ in range(count):
        chosen = [next(numbers) for _ in range(PIPELINE)]
        pipelines.append(Pipeline(b"".join(head + key_of(number) + b"\r\n" for number in chosen),
                                  REPLY_HEAD + value_of(chosen[-1]) + b"\r\n"))
    return pipelines


@dataclasses.dataclass
class Exchange:
    connection: socket.socket
    last_reply: bytes = b""
    received: bytes = b""


def send_all(engine: Engine, pipelines: list[Pipeline], most_seconds: float) -> tuple[float, float]:
    """Returns GETs a second, and the share of a core that this process used.

    Each pipeline is sent at most once. The size of its replies and the last reply are checked.
    """
    unsent = iter(pipelines)
    answered = 0

    def send_next(exchange: Exchange) -> None:
        if time.monotonic() < began + most_seconds and (pipeline := next(unsent, None)):
            exchange.last_reply, exchange.received = pipeline.last_reply, b""
            exchange.connection.sendall(pipeline.requests)
        else:
            selector.unregister(exchange.connection)
            exchange.connection.close()

    with selectors.DefaultSelector() as selector:
        exchanges = [Exchange(connect(engine.port)) for _ in range(CONNECTIONS)]
        began, cpu_before = time.monotonic(), time.process_time()
        for exchange in exchanges:
            exchange.connection.settimeout(None)  # a timeout costs a poll() for each call
            selector.register(exchange.connection, selectors.EVENT_READ, exchange)
            send_next(exchange)
        while selector.get_map():
            ready = selector.select(timeout=30)
            engine.expect(bool(ready), "replies to GETs are missing or too short")
            for key, _ in ready:
                exchange = key.data
                data = exchange.connection.recv(PIPELINE * REPLY_BYTES)
                engine.expect(bool(data), "the connection was closed")
                exchange.received += data
                if len(exchange.received) >= PIPELINE * REPLY_BYTES:
                    engine.expect(
                        exchange.received[(PIPELINE - 1) * REPLY_BYTES:] == exchange.last_reply,
                        "the value of a Zipfian GET")
                    answered += PIPELINE
                    send_next(exchange)
        seconds = time.monotonic() - began
    return answered / seconds, (time.process_time() - cpu_before) / seconds
