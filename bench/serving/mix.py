"""The commands that applications use, beside Valkey, and their cost at ten times the size."""
import dataclasses
import random
import statistics

from serving.engines import Engine, Setup, temporary_engine
from serving.report import print_table, progress, ratio_range

CONNECTIONS = 50
PIPELINE = 16
GROWTH = 10
BITMAPS = 100
HASH_FIELDS = 20
# Deliveries that precede the measurement, so that each XACK finds its entry pending.
PENDING_ENTRIES = 2 * CONNECTIONS * PIPELINE
FEWEST_KEYS = GROWTH * 4 * PENDING_ENTRIES

RATE_LIMITER = ("local n = redis.call('INCR', KEYS[1]) "
                "if n == 1 then redis.call('EXPIRE', KEYS[1], 600) end return n <= 100")
SET = "SET key:__rand_int__ __data__"
HSET = "HSET hash:__rand_int__ " + " ".join(f"field{n} __rand_int__" for n in range(HASH_FIELDS))
RPUSH = "RPUSH list __data__"
SADD = "SADD set member:__rand_int__"
ZADD = "ZADD zset __rand_int__ member:__rand_1st__"
XADD = "XADD stream 1-__rand_int__ field __data__"
XREADGROUP = "XREADGROUP GROUP group consumer COUNT 1 STREAMS stream >"


@dataclasses.dataclass(frozen=True)
class Row:
    """`load` runs once for each element. Both commands draw their numbers from the elements."""
    load: str
    command: str
    size_command: str = "DBSIZE"
    pipeline: int = PIPELINE
    keys_per_element: int = 1  # as --keys counts them
    consumes: bool = False  # so it runs for half of the elements, and not for a time
    warms_up: bool = False


ROWS = {
    "get": Row(SET, "GET key:__rand_int__"),
    "set": Row(SET, SET),
    "mget-10": Row(SET, "MGET" + " key:__rand_int__" * 10),
    "incr": Row("INCR count:__rand_int__", "INCR count:__rand_int__"),
    "rate-limiter": Row("INCR count:__rand_int__", "EVAL {script} 1 count:__rand_int__"),
    "setbit": Row("SETRANGE bitmap:__rand_int__ {size} x", "{toggles}", pipeline=1),
    "pfadd": Row("PFADD sketch __rand_int__", "PFADD sketch __rand_int__:__rand_int__",
                 "PFCOUNT sketch"),
    "hset-20": Row(HSET, HSET, keys_per_element=HASH_FIELDS),
    "hgetall-20": Row(HSET, "HGETALL hash:__rand_int__", keys_per_element=HASH_FIELDS),
    "rpush": Row(RPUSH, RPUSH, "LLEN list"),
    "lpop": Row(RPUSH, "LPOP list", "LLEN list", consumes=True),
    "lrange-100": Row(RPUSH, "LRANGE list 0 99", "LLEN list"),
    "sadd": Row(SADD, SADD + ":__rand_int__", "SCARD set"),
    "spop": Row(SADD, "SPOP set", "SCARD set", consumes=True),
    "zadd": Row(ZADD, ZADD, "ZCARD zset"),
    "zpopmin": Row(ZADD, "ZPOPMIN zset", "ZCARD zset", consumes=True),
    "zrevrange-10": Row(ZADD, "ZREVRANGE zset 0 9 WITHSCORES", "ZCARD zset"),
    "zrank": Row(ZADD, "ZRANK zset member:__rand_int__", "ZCARD zset", pipeline=1, warms_up=True),
    "xadd": Row(XADD, "XADD stream * field __data__", "XLEN stream"),
    "xreadgroup-xack": Row(XADD, XREADGROUP + " ; XACK stream group 1-__rand_int__", "XLEN stream",
                           pipeline=PIPELINE // 2, consumes=True),
}


def words_of(command: str, size: int) -> list[str]:
    """SETBIT refuses valkey-benchmark's padded numbers, so one pipeline toggles fixed bits."""
    bits = random.Random(size).sample(range(8 * size), PIPELINE // 2)
    toggles = " ; ".join(f"SETBIT bitmap:__rand_1st__ {bit} {value}"
                         for value in (1, 0) for bit in bits)
    words = command.format(size=size, toggles=toggles, script="{script}").split()
    return [RATE_LIMITER if word == "{script}" else word for word in words]


def size_of(engine: Engine, row: Row) -> int:
    size = engine.ask(*row.size_command.split())
    assert isinstance(size, int)
    return size


def prepare_group(engine: Engine) -> None:
    engine.ask("XGROUP", "CREATE", "stream", "group", 0)
    engine.ask(*XREADGROUP.replace("COUNT 1", f"COUNT {PENDING_ENTRIES}").split())


def check_group(engine: Engine) -> None:
    pending = engine.ask("XPENDING", "stream", "group")
    count = pending[0] if isinstance(pending, list) else None
    engine.expect(isinstance(count, int) and count <= 2 * PENDING_ENTRIES,
                  f"{count!r} entries are pending after XACK")


def measure(engine: Engine, name: str, size: int) -> float:
    """Loads the row's data into an empty server, and returns requests a second."""
    row = ROWS[name]
    elements = BITMAPS if name == "setbit" else size // row.keys_per_element
    # One connection keeps a stream's ids in order.
    engine.benchmark("-c", 1, "-P", BITMAPS, "-r", elements, "-n", elements // BITMAPS * BITMAPS,
                     "--sequential", *words_of(row.load, size))
    loaded = size_of(engine, row)
    engine.expect(abs(loaded - elements) <= 0.05 * elements + BITMAPS, f"{loaded} after the load")
    has_group = row.command.startswith(XREADGROUP)
    if has_group:
        prepare_group(engine)
    options = ["-c", CONNECTIONS, "-P", row.pipeline, "-r", elements]
    words = words_of(row.command, size)
    if row.warms_up:
        engine.benchmark(*options, "--duration", 2, *words)
    engine.settle(most_seconds=30)
    length = ["-n", elements // 2, "--sequential"] if row.consumes else [
        "--duration", engine.setup.seconds]
    rate = engine.benchmark(*options, *length, *words)
    left = size_of(engine, row)
    if has_group:
        check_group(engine)
    else:
        engine.expect(0 < left <= loaded * 0.6 if row.consumes else left >= loaded,
                      f"the size is {left} after {name}, and was {loaded}")
    return rate


def measure_sides(setup: Setup, durability: str, name: str) -> list[list[float]]:
    """The rates of Ashlar, Valkey, and Ashlar with a tenth of the data, in interleaved runs."""
    sides = [("ashlar", setup.keys), ("valkey", setup.keys), ("ashlar", setup.keys // GROWTH)]
    rates: list[list[float]] = [[] for _ in sides]
    for repetition in range(1, setup.repetitions + 1):
        for (engine_name, size), some in zip(sides, rates):
            with temporary_engine(setup, engine_name, durability) as engine:
                engine.start()
                some.append(measure(engine, name, size))
        progress(f"{repetition}/{setup.repetitions} {name}: "
                 + ", ".join(f"{some[-1]:.0f}" for some in rates))
    progress(f"{name}, range of the ratio: {ratio_range(*rates[:2])}")
    return rates


def run(setup: Setup, durability: str, names: list[str]) -> None:
    runs = {name: measure_sides(setup, durability, name) for name in names}
    rates = {name: [statistics.median(some) for some in runs[name]] for name in names}
    ratios = {name: ours / theirs for name, (ours, theirs, _) in rates.items()}
    costs = {name: smaller / ours for name, (ours, _, smaller) in rates.items()}
    print_table(
        f"Thousands of requests a second on {CONNECTIONS} connections, pipelined except for ZRANK, "
        f"durability {durability}: medians of {setup.repetitions} runs on {setup.keys:,} keys, "
        "elements or bytes of a bitmap",
        ["command", "Ashlar", "Valkey", "÷ Valkey", "cost ÷ that at a tenth of the size"],
        ([name, f"{ours / 1e3:.1f}", f"{theirs / 1e3:.1f}", f"{ratios[name]:.2f}",
          f"{costs[name]:.2f}"] for name, (ours, theirs, _) in rates.items()))
    means = [[statistics.geometric_mean(repetition) for repetition in zip(*side)]
             for side in zip(*runs.values())]
    progress(f"geometric mean, range of the ratio: {ratio_range(*means[:2])}")
    slowest = min(names, key=ratios.__getitem__)
    steepest = max(names, key=costs.__getitem__)
    print_table("Summary", ["", "measured", "floor", "target"], [
        ["geometric mean, ÷ Valkey", f"{statistics.geometric_mean(ratios.values()):.2f}",
         "0.9", "1.3"],
        [f"slowest row ({slowest}), ÷ Valkey", f"{ratios[slowest]:.2f}", "0.5", "0.8"],
        [f"highest cost at ten times the size ({steepest})", f"{costs[steepest]:.2f}",
         "2.5", "1.5"]])
