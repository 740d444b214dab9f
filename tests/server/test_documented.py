"""The manual names every command that the server lists, and its links and settings exist."""
import os
import pathlib
import re
import subprocess

ROOT = pathlib.Path(__file__).parents[2]
PAGE = ROOT / "docs/reference/COMMANDS.md"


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


def test_the_examples_give_the_replies_that_they_show(server):
    lines = "".join(re.findall(r"```redis\n(.*?)```", PAGE.read_text(), re.DOTALL)).splitlines()
    commands = "".join(f"{line[2:]}\n" for line in lines if line.startswith("> "))
    printed = subprocess.check_output(["redis-cli", "-p", str(server.port), "--no-raw"],
                                      input=commands, text=True, timeout=120)
    # redis-cli adds the duration of a slow command.
    replies = [line for line in printed.splitlines() if not re.fullmatch(r"\([\d.]+s\)", line)]
    assert replies and replies == [line for line in lines if not line.startswith("> ")]


def prose(page):
    return re.sub(r"```.*?```", "", page.read_text(), flags=re.DOTALL)


def leads_somewhere(page, link):
    path, _, anchor = link.partition("#")
    target = page.parent / path if path else page
    if not anchor or not target.exists():
        return target.exists()
    headings = re.findall(r"^#+ (.*)", prose(target), re.MULTILINE)
    return anchor in {re.sub(r"[^\w -]", "", text).lower().replace(" ", "-") for text in headings}


def test_every_link_leads_to_a_file_and_heading():
    pages = [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), *ROOT.glob("bindings/*/README.md"),
             ROOT / "bench/README.md"]
    links = [(page, link) for page in pages
             for link in re.findall(r"\]\(([^):\s]+)\)", re.sub(r"`.*?`", "", prose(page)))]
    assert len(links) > 300
    assert [(page.name, link) for page, link in links if not leads_somewhere(page, link)] == []


def test_the_alerts_and_metrics_name_only_settings_that_exist():
    usage = subprocess.check_output([os.environ["ASHLAR_SERVER"], "--help"], text=True)
    alerts = " ".join(re.findall("summary: .*", (ROOT / "dist/prometheus/alerts.yml").read_text()))
    named = {*re.findall(r"[a-z]+(?:-[a-z]+)+", alerts),
             *re.findall(r" at `([a-z-]+)`", PAGE.with_name("MONITORING.md").read_text())}
    assert "client-memory" in named
    assert named <= set(re.findall(r"--([a-z-]+)", usage))
