"""Commands over many keys skip the records of jobs in batches."""
import pytest

RECORD = b"ashlar:job:bonus"
KEYS = [b"a", b"ashlar:jobs", b"z"]


@pytest.fixture(autouse=True)
def keys_and_a_record(client):
    for key in *KEYS, RECORD:
        client("SET", key, 1)


def test_only_a_command_that_asks_for_records_gets_them(client):
    assert client("KEYS", "*") == client("SCAN", 0)[1] == KEYS and client("DBSIZE") == len(KEYS)
    assert client("ASH.RANGE", "", "", "COUNTONLY") == len(KEYS)
    assert {client("RANDOMKEY") for _ in range(100)} <= set(KEYS)
    assert client("KEYS", "ashlar:job:*") == [RECORD] and client("GET", RECORD) == b"1"


def test_a_user_with_access_to_records_does_not_see_them(client):
    client("ACL", "SETUSER", "app", "on", ">secret", "+@all", "~z*", "~ashlar:job:*")
    client("AUTH", "app", "secret")
    assert client("KEYS", "*") == [b"z"] and client("DBSIZE") == 1
    assert client("KEYS", "ashlar:job:*") == [RECORD]


def test_only_the_deletion_of_all_keys_takes_the_records(client):
    client("ASH.DELRANGE", "a", "b")
    assert client("KEYS", "*") == [b"z"] and client("EXISTS", RECORD) == 1
    client("FLUSHDB")
    assert client("EXISTS", RECORD) == 0
