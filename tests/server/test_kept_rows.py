"""Inside ASH.BEGIN, the later pages of a sort or grouping come from a file."""
import os
from pathlib import Path

import pytest

from servers import wait_until

FIND = ["ASH.FIND", "d:", "", "SORTBY", "n", "DESC"]


@pytest.fixture(params=["server", "gateway"])
def filled(request, start_server, make_cluster):
    if request.param == "server":
        client = start_server().connect()
    else:
        client = make_cluster(nodes=1, shards=2, gateway=True).start().nodes[0].gateway()
    client("MSET", *(word for n in range(2100) for word in (f"d:{n}", f'{{"n":{n}}}')))
    return client


def pages(client, query):
    replies = [client(*query)]
    while (token := replies[-1][0]) is not None:
        replies.append(client(*query, "AFTER", token, "LIMIT", 600))
    return replies


def test_kept_pages_equal_computed_ones(filled):
    for query in (FIND, [*FIND, "KEYSONLY", "SKIP", 5, "LASTTOKEN"],
                  ["ASH.GROUP", "d:", "", "BY", "n"], ["ASH.DISTINCT", "d:", "", "n"]):
        computed = pages(filled, query)
        filled("ASH.BEGIN")
        assert pages(filled, query) == computed
        assert filled(*query, "AFTER", computed[1][0]) == computed[2]
        filled("ASH.ROLLBACK")


def test_the_file_serves_only_the_same_query_before_a_write(filled, tmp_path):
    def files():
        return [Path(folder, name) for folder, _, names in os.walk(tmp_path) for name in names
                if "sort" in name]

    filled("ASH.BEGIN")
    second = [*FIND, "AFTER", filled(*FIND)[0], "LIMIT", 1]
    [kept] = files()
    kept.write_bytes(kept.read_bytes().replace(b'"n"', b'"k"'))  # marks the rows of the file
    assert filled(*second)[1] == [b"d:1099", b'{"k":1099}']
    assert filled(*second, "WITHOUT", "n")[1] == [b"d:1099", b"{}"]
    filled("DEL", "d:1099")
    assert filled(*second)[1] == [b"d:1098", b'{"n":1098}']
    filled("ASH.ROLLBACK")
    wait_until(lambda: not files())
