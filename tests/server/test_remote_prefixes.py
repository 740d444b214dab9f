"""`ashlar URL prefixes` agrees with the console's tree, and does not download the keys."""
import base64
import json
import random
import re

from remote_programs import ashlar, url_of


def listed(server, prefix):
    code, output, errors = ashlar(url_of(server), "prefixes", "--json",
                                  "".join(f"\\x{byte:02x}" for byte in prefix))
    assert code == (0 if output else 1), errors
    return [(row["prefix"].encode() if "prefix" in row else base64.b64decode(row["prefix_base64"]),
             row["count"]) for row in map(json.loads, output.splitlines())]


def in_console(client, prefix):
    """As readLevel() in console/src/keys/prefixes.ts."""
    level = [(branch[1], branch[3]) for branch in client("ASH.TREE", prefix)[3]]
    if len(level) == 1 and level[0][1] > 100 and not level[0][0].endswith(b":"):
        return in_console(client, level[0][0])
    return [(name, keys) for name, keys in level
            if name != prefix and (keys > 1 or name.endswith(b":"))]


def test_the_levels_are_those_of_the_console(server, client):
    pick = random.Random(1)
    parts = [b":", b":", b"a", b"b", b"\0", b"\xff", b"\xff", b"long" * 70]
    keys = {b"".join(pick.choices(parts, k=pick.randrange(1, 7))) for _ in range(900)}
    keys |= {b"id:%05d" % n for n in range(150)} | {b"x:%d:y" % n for n in range(400)}
    client.pipeline([("SET", key, 1) for key in sorted(keys)])
    for prefix in [b"", b"i", b"id:", b"x:", b"x:1", b"none", b"a:", b"\xff\xff", *parts]:
        assert listed(server, prefix) == in_console(client, prefix), prefix


def test_the_server_does_not_send_every_key(server, client):
    def sent_bytes():
        return int(re.search(rb"total_net_output_bytes:(\d+)", client("INFO", "stats"))[1])

    client.pipeline([("SET", f"user:{n}:profile", 1) for n in range(20000)])
    before = sent_bytes()
    assert listed(server, b"") == [(b"user:", 20000)]
    assert sum(keys for _, keys in listed(server, b"user:")) == 20000
    assert sent_bytes() - before < 100_000  # the keys have 350,000 bytes
