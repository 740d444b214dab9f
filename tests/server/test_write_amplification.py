"""The write amplification that the console and `ashlar stats` show."""
import json

import pytest

from replicas import write_mebibytes


def amplification_after_compaction(client):
    assert client("ASH.COMPACT") == "OK"
    [shard] = json.loads(client("ASH.ENGINE"))["shards"]
    return [shard["engine"]["totals"]["write_amplification"],
            json.loads(client("ASH.STATS")[0])["write_amplification"]]


@pytest.mark.parametrize("old_keys, last_command", [
    (0, "PING"), (3000, "PING"), (3000, "ASH.FLUSH")], ids=["empty", "wal", "sstables"])
def test_the_ratio_waits_for_enough_new_writes(server, old_keys, last_command):
    server.connect().pipeline([["SET", n, "v" * 400] for n in range(old_keys)] + [[last_command]])
    assert server.stop() == 0
    client = server.start().connect()
    assert client("SET", 5, "v") == "OK"
    assert amplification_after_compaction(client) == [0, 0]
    write_mebibytes(client, 2)
    assert all(1 <= ratio < 6 for ratio in amplification_after_compaction(client))
