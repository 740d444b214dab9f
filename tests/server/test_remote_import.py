"""Numbered rows that are imported into a server or a cluster overwrite nothing."""
import json

import pytest

from remote_programs import ashlar, finish, start_ashlar, url_of
from servers import wait_until


def check_interleaved_imports(url):
    """The second import takes the numbers that the first was about to use."""
    first = start_ashlar(url, "import", "-", "--prefix", "r:", "--batch", 2)
    first.stdin.write('{"n": 1}\n{"n": 2}\n')
    first.stdin.flush()
    wait_until(lambda: ashlar(url, "count", "r:")[1] == "2\n")
    code, _, errors = ashlar(url, "import", "-", "--prefix", "r:", stdin="id,n\na,3\na,4\nb,5\n")
    assert code == 0 and '"r:3" to "r:5"' in errors
    assert finish(first, '{"n": 6}\n{"n": 7}\n')[0] == 0
    rows = map(json.loads, ashlar(url, "export")[1].splitlines())
    assert sorted(row["value"]["n"] for row in rows) == list(range(1, 8))


def test_imports_into_a_server_take_different_numbers(server):
    check_interleaved_imports(url_of(server))


@pytest.mark.long
def test_imports_into_a_cluster_take_different_numbers(make_cluster):
    check_interleaved_imports(url_of(make_cluster().start().nodes[0]))
