"""docs/COMMANDS.md names every command that the server lists."""
import pathlib
import re

PAGE = pathlib.Path(__file__).parents[2] / "docs" / "COMMANDS.md"


def undocumented(client, text):
    lines = [set(re.findall(r"[A-Z]+(?:[._-][A-Z]+)*", line)) for line in text.splitlines()]
    names = [name.decode().upper() for name in client("COMMAND", "LIST")]
    assert {"GET", "CLIENT|KILL"} <= set(names)
    # A subcommand must be on one line with its container. Every container answers HELP.
    return [name for name in names if not name.endswith("|HELP") and
            not any(words.issuperset(name.split("|")) for words in lines)]


def test_every_command_is_in_the_manual(client):
    assert undocumented(client, PAGE.read_text()) == []


def test_every_command_of_a_cluster_is_in_the_manual(make_cluster):
    node = make_cluster(nodes=1, shards=1).start().nodes[0]
    text = PAGE.read_text() + PAGE.with_name("CLUSTER.md").read_text()
    assert undocumented(node.connect(), text) == []
