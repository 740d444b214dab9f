"""An error keeps its kind through EXEC, scripts and a cluster's fan-out, whatever it quotes."""
import pytest

CALL = ["EVAL", "return redis.call(unpack(ARGV))", 0]
PCALL = ["EVAL", "return redis.pcall(unpack(ARGV))", 0]
NESTED = "[" * 130 + "]" * 130


def in_exec(client, command):
    reply = client.pipeline([["MULTI"], command, ["EXEC"]])[2]
    return reply[0] if isinstance(reply, list) else reply


@pytest.mark.parametrize("command", [["SET", "k" * 70000, "v"],
                                     ["JSON.SET", "deep", "$" + "[0]" * 129, NESTED]],
                         ids=["undoes-all", "fails-alone"])
def test_a_limit_stays_a_limit(client, command):
    assert client("JSON.SET", "deep", "$", NESTED) == "OK"
    for form in [command, CALL + command, PCALL + command]:
        for reply in [client(*form), in_exec(client, form)]:
            assert reply.startswith(("ERR ", "EXECABORT "))
            assert reply.endswith(" [too-large]") and reply.count("[too-large]") == 1


def test_quoted_text_does_not_choose_the_kind(client):
    assert client("EVAL", "error('mine [too-large]')", 0).endswith("user_script:1.")
    assert client("EXPIRE", "k", 1, "x [too-large]").endswith(" [invalid-argument]")
    assert client(*CALL, "EXPIRE", "k", 1, "x [too-large]").endswith("user_script:1.")


def test_only_a_duplicate_is_censored_for_a_user_with_few_keys(client):
    assert client("ACL", "SETUSER", "default", "resetkeys", "~k") == "OK"
    option = "unique index 'a': the values b"
    assert client("EXPIRE", "k", 1, option).endswith(option)


def test_the_kind_of_a_shards_error_reaches_the_client(make_cluster):
    client = make_cluster(nodes=1, shards=2).start().nodes[0].connect()
    assert client("ASH.DELRANGE", "a", "k" * 70000).endswith(" [too-large]")
    assert client("ASH.INDEX", "DROP", "absent").endswith(" [not-found]")
    assert client(*CALL, "DBSIZE").endswith(" [cross-shard]")
