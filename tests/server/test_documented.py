"""docs/COMMANDS.md names every command that the server lists."""
import pathlib
import re

PAGE = pathlib.Path(__file__).parents[2] / "docs" / "COMMANDS.md"


def test_every_command_is_in_the_manual(client):
    lines = [set(re.findall(r"[A-Z]+(?:[._-][A-Z]+)*", line))
             for line in PAGE.read_text().splitlines()]
    names = [name.decode().upper() for name in client("COMMAND", "LIST")]
    assert {"GET", "CLIENT|KILL"} <= set(names)
    # A subcommand must be on one line with its container. Every container answers HELP.
    missing = [name for name in names if not name.endswith("|HELP") and
               not any(words.issuperset(name.split("|")) for words in lines)]
    assert missing == []
