"""import recognises each file of a real AOF, and its advice keeps all data."""
import gzip
import os
import re
import shutil
import time

import pytest

from remote_programs import ashlar, finish, start_ashlar, url_of
from servers import Redis, wait_until

ADVICE = re.compile(r"'(redis-server .*?)'")
FIRST_TTL_SECONDS = 1


@pytest.fixture(scope="module", params=[("yes", "no"), ("no", "yes"), ("yes", "yes")],
                ids=["rdb", "commands-timestamps", "rdb-timestamps"])
def aof(request, tmp_path_factory):
    """An appendonlydir with keys that were renewed, and whose first expiry time has passed."""
    redis = Redis(tmp_path_factory.mktemp("aof")).start()
    try:
        client = redis.connect()
        client("CONFIG", "SET", "aof-use-rdb-preamble", request.param[0],
               "aof-timestamp-enabled", request.param[1])
        client.pipeline([
            ["SET", "in-base", 1, "EX", FIRST_TTL_SECONDS], ["SET", "deleted", 1],
            ["CONFIG", "SET", "appendonly", "yes"], ["EXPIRE", "in-base", 3600], ["DEL", "deleted"],
            ["SET", "later", 1, "EX", FIRST_TTL_SECONDS], ["EXPIRE", "later", 3600]])
        expiry = time.time() + FIRST_TTL_SECONDS
        wait_until(lambda: client.info()["aof_rewrite_in_progress"] == "0" and time.time() > expiry)
        client.pipeline([["SAVE"], ["EXPIRE", "later", 3600]])
    finally:
        redis.stop()
    return redis.folder / "appendonlydir"


def as_one_file(aof):
    return b"".join(file.read_bytes() for part in ("base", "incr")
                    for file in aof.glob(f"*.{part}.*"))


def test_every_part_gets_the_advice(aof, tmp_path):
    db, single, empty = tmp_path / "db", tmp_path / "single", tmp_path / "a.1.incr.aof"
    single.write_bytes(as_one_file(aof))
    empty.touch()
    for file in *aof.iterdir(), single:
        (tmp_path / "packed").write_bytes(gzip.compress(file.read_bytes()))
        with (tmp_path / "packed").open() as packed:
            piped = finish(start_ashlar(db, "import", "-", stdin=packed), None)
        for code, _, notes in ashlar(db, "import", file), piped:
            assert code == 2 and ADVICE.search(notes), notes
    for paths in [aof], [aof.parent], aof.iterdir(), [empty], [aof.parent / "dump.rdb"]:
        code, _, notes = ashlar(db, "import", *paths)
        assert code > 1 and ADVICE.search(notes) and not db.exists(), paths
    empty.unlink()
    dump = shutil.copy(aof.parent / "dump.rdb", tmp_path)
    assert ashlar(db, "import", dump)[0] == 0
    empty.touch()
    os.utime(empty, (0, 0))
    assert ashlar(db, "import", dump)[0] == 0


@pytest.mark.parametrize("is_one_file", [False, True])
def test_the_advice_keeps_renewed_keys(aof, tmp_path, is_one_file):
    db, redis = tmp_path / "db", Redis(tmp_path / "copy")
    if is_one_file:
        (redis.folder / "appendonly.aof").write_bytes(as_one_file(aof))
    else:
        shutil.copytree(aof, redis.folder / aof.name)
    words = ADVICE.search(ashlar(db, "import", aof)[2])[1].split()
    ours = {"COPY": str(redis.folder), "6390": str(redis.port)}
    redis.command = lambda: [ours.get(word, word) for word in words]
    try:
        client = redis.start().connect()
        wait_until(lambda: client("PING") == "PONG")
        assert ashlar(db, "import", url_of(redis))[0] == 0
    finally:
        redis.kill()
    assert ashlar(db, "keys")[1].split() == ["in-base", "later"]
    assert ashlar(db, "export")[1].count("expires_at_ms") == 2
