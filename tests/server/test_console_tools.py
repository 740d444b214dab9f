"""The console's command line, slow log and consumer groups, in real Chromium."""
import random
import subprocess
import time

import pytest

from admin_port import add_admin_ports, admin, start_admin  # noqa: F401
from browser import link, log_in, users_file
from browser import browser, redis, visit  # noqa: F401
from replicas import wait_for_link
from servers import wait_until

# The fixtures are imported, and then named as parameters.
# flake8: noqa: F811

MARKUP = "<img src=//elsewhere.invalid onerror=alert(1)>"


def send(tab, text):
    tab.click("Clear")
    tab.fill("Command", text)
    tab.press("Enter")


def replies(tab):
    """Waits for the commands that were sent, and returns a text for each."""
    tab.page.locator(".transcript:not(:has(.loading)) .reply").first().waitFor()
    return tab.page.evaluate("""[...document.querySelectorAll(".reply")].map((reply) =>
      [...reply.children].map((line) => line.textContent).join("\\n"))""")


def run(tab, *lines):
    send(tab, "\n".join(lines))
    return replies(tab)


def test_the_command_line_shows_replies_as_text(admin, redis, visit):
    redis("RPUSH", "long", *range(1500))
    redis("SET", "large", "x" * 100_000)
    tab = visit(admin, "command_line")
    assert run(tab, f"hset h 'a b' \"{MARKUP}\\xff\\x1b\"", "HGETALL h", "GET none", "KEYS none",
               "EVAL 'return {1, {2, \"3\"}}' 0", "INCRBY n 9007199254740993", "PING") == [
        "1", f'1# "a b" => "{MARKUP}\\xff\\x1b"', "(nil)", "(empty array)",
        '1) 1\n2) 1) 2\n   2) "3"', "9007199254740993", "PONG"]
    assert tab.page.locator("main img").count() == 0
    items, string, info = run(tab, "LRANGE long 0 -1", "GET large", "INFO server")
    assert items.endswith('1000) "999"\n… and 500 more lines')
    assert string.endswith('x" … (97.7 KiB in all)') and info.startswith("# Server\nredis_version")
    assert run(tab, "INCR h", "DEL h")[0].startswith("(error) WRONGTYPE")
    tab.see("The remaining 1 command did not run.")
    assert redis("EXISTS", "h") == 1


def test_quoting_is_that_of_redis_cli(admin, redis, visit):
    def stored():
        return [redis("LRANGE", f"k{n}", 0, -1) for n in range(len(lines))]

    pick = random.Random(1)
    parts = ['"', '"', "'", "'", " ", " ", "\t", "\\", "\\", "x", "x4", "f", "n", "a", "b", "é", "😀"]
    lines = [f"  RPUSH k{n} first " + "".join(pick.choices(parts, k=pick.randrange(8)))
             for n in range(150)] + ['RPUSH k150 a"\\xfF\\x4\\"\\a\\é" \'\\\'\\n\' "" "\\\\"']
    subprocess.run(["redis-cli", "-p", str(admin.server.port)], input="\n".join(lines).encode(),
                   capture_output=True, check=True)
    expected = stored()
    redis("FLUSHALL")
    tab = visit(admin, "command_line")
    run(tab, *(line for line, words in zip(lines, expected) if words))
    assert stored() == expected
    malformed = [line for line, words in zip(lines, expected) if not words]
    assert 20 < len(malformed) < 130
    for line in malformed[:8]:
        tab.fill("Command", f"FLUSHALL\n{line}")
        tab.press("Enter")
        tab.see("A quote is not closed")
        assert tab.role("textbox", "Command").inputValue().endswith(line)
    assert stored() == expected


def test_the_command_line_keeps_modes_and_explains_what_it_cannot_do(admin, redis, visit):
    tab = visit(admin, "command_line")
    assert run(tab, "select 3", "CLIENT SETNAME me", "MULTI", "INCR n", "CLIENT GETNAME") == [
        "OK", "OK", "OK", "QUEUED", "QUEUED"]
    tab.see("db 3 (TX)>", tab.page.locator("form"))
    redis("SELECT", 3)
    assert redis("GET", "n") is None
    assert run(tab, "EXEC", "MULTI", "INCR n", "DISCARD")[0] == '1) 1\n2) "me"'
    aborted = run(tab, "MULTI", "INCR n", "GET", "EXEC")[-1]
    assert "wrong number of arguments" in aborted and "EXECABORT" in aborted
    for line, reason in (("SELECT 16", "out of range"), ("watch n", "needs a lasting connection"),
                         ("ASH.BEGIN", "needs a lasting connection"), ("AUTH x", "change the user"),
                         ("BLPOP q 0", "needs a Redis client"), ("SUBSCRIBE c", "needs a Redis")):
        assert reason in run(tab, line, "INCR n")[0]
    assert "cannot be queued" in run(tab, "MULTI", "SELECT 1")[-1]
    assert "EXECABORT" in run(tab, "FLUSHDB", "EXEC")[-1]
    assert run(tab, "MULTI", "EXISTS n", "EXEC")[-1] == "1) 1"
    assert redis("GET", "n") == b"1"

    def wait_for_a_reader():
        send(tab, "XREAD BLOCK 0 STREAMS s $")
        wait_until(lambda: b"blocked_clients:1" in redis("INFO", "clients"))

    wait_for_a_reader()
    redis("XADD", "s", "1-0", "a", "woken")
    assert "woken" in replies(tab)[0]
    wait_for_a_reader()
    tab.press("Escape")
    assert replies(tab) == ["(error) Stopped waiting. The command may have run."]
    assert tab.page.getByText("The server cannot be reached").count() == 0
    assert run(tab, "GET n") == ['"1"']


def test_the_history_has_no_passwords_and_ends_with_the_login(start_admin, visit, tmp_path):
    def recall(*keys):
        tab.role("textbox", "Command").focus()
        tab.press(*keys)
        return tab.role("textbox", "Command").inputValue()

    port = start_admin("--users-file", users_file(tmp_path, root="~* +@all", shop="~* +@all"))
    tab = visit(port, "command_line")
    log_in(tab, "root", "secret")
    for line in ("ECHO one", "ECHO two", "acl setuser guest >sesame", "HELLO 3 AUTH a sesame"):
        run(tab, line)
    tab.page.reload()
    tab.fill("Command", "draft")
    assert [recall(key) for key in ["ArrowUp"] * 3 + ["ArrowDown"] * 2] == [
        "ECHO two", "ECHO one", "ECHO one", "ECHO two", "draft"]
    run(tab, "SELECT 1")
    tab.click("Log out")
    log_in(tab, "shop", "secret")
    tab.see("Type a command")
    assert recall("ArrowUp") == ""

    # A command must not fall back to database 0 when SELECT is no longer allowed.
    run(tab, "SELECT 2")
    port.log_in("root", "secret")
    port("ACL", "SETUSER", "shop", "-select")
    assert "NOPERM" in run(tab, "SET k v")[0]
    assert port("EXISTS", "k") == 0


def test_the_slow_log_is_shown_sorted_and_cleared(admin, redis, visit):
    def commands():
        return [row[1] for row in tab.rows("Slow commands") if row[1].startswith(("SET", "EVAL"))]

    tab = visit(admin, "slow_log")
    tab.see("The threshold is 10 ms")
    tab.click("Threshold")
    tab.fill("Milliseconds", "soon")
    tab.click("Save")
    tab.see("Give a number")
    tab.fill("Milliseconds", "0")
    tab.submit("Save")
    script = "local t = os.clock() while os.clock() < t + 0.2 do end"
    redis("EVAL", script, 0)
    redis("SET", b"\xff\"", MARKUP)
    expected = [f"SET \"\\xff\\\"\" '{MARKUP}'", f"EVAL '{script}' 0"]
    tab.click("Threshold")
    tab.fill("Milliseconds", "")
    tab.submit("Save")
    tab.see("The log is turned off")
    assert commands() == expected
    tab.role("radio", "Slowest").check()
    assert commands() == expected[::-1]
    tab.click("Clear log")
    tab.submit("Clear")
    tab.see("No slow commands")
    assert redis("SLOWLOG", "LEN") == 0


def add_jobs(client, key):
    """Of 70 entries, ann has 1 to 55 pending, and MARKUP the next two."""
    for n in range(1, 71):
        client("XADD", key, f"{n}-0", "job", f"number {n}")
    client("XGROUP", "CREATE", key, b"g\xff", 0)
    for name, count in (("ann", 55), (MARKUP, 2)):
        client("XREADGROUP", "GROUP", b"g\xff", name, "COUNT", count, "STREAMS", key, ">")


def expect_rows(tab, table, rows):
    wait_until(lambda: [row[:len(rows[0])] for row in tab.rows(table)] == rows)


def test_consumer_groups_are_shown_and_changed(admin, redis, visit):
    redis("SELECT", 2)
    add_jobs(redis, "jobs")
    tab = visit(admin, "keys", db=2, key="jobs")
    tab.role("link", "Consumer groups").click()
    expect_rows(tab, "Groups", [["g\\xff", "13", "57", "2", "57-0"]])
    expect_rows(tab, "Consumers", [["ann", "55"], [MARKUP, "2"]])
    tab.click("Next pending entries")
    expect_rows(tab, "Pending entries", [[f"{n}-0"] for n in range(51, 58)])
    tab.role("link", MARKUP).click()
    expect_rows(tab, "Pending entries", [["56-0", MARKUP], ["57-0", MARKUP]])
    assert tab.page.locator("main img").count() == 0

    tab.click("Acknowledge 56-0")
    tab.see("number 56", tab.dialog)
    tab.submit("Acknowledge")
    for is_taken_meanwhile in (False, True):
        tab.click("Claim 1-0" if is_taken_meanwhile else "Claim 57-0")
        tab.fill("Consumer", "bob")
        if is_taken_meanwhile:
            redis("XCLAIM", "jobs", b"g\xff", "ann", 0, "1-0")
            tab.click("Claim")
            tab.see("Nothing was claimed")
        tab.submit("Cancel" if is_taken_meanwhile else "Claim")
        redis("XCLAIM", "jobs", b"g\xff", "ann", 0, "1-0", "IDLE", 3_600_000)
        tab.go(link("keys", db=2, key="jobs", show="groups"))
    assert redis("XPENDING", "jobs", b"g\xff")[3] == [[b"ann", b"55"], [b"bob", b"1"]]
    tab.click("Delete consumer ann")
    tab.see("Its 55 pending entries will not be delivered again")
    tab.submit("Delete")
    tab.click("Set the position of g\\xff")
    tab.fill("Deliver the entries after", "60-0")
    tab.submit("Save")
    tab.click("New group")
    tab.fill("Name", "all")
    tab.fill("Deliver the entries after", "0")
    tab.submit("Create")
    expect_rows(tab, "Groups", [["all", "70", "0", "0", "0-0"],
                                ["g\\xff", "unknown", "1", "2", "60-0"]])
    tab.click("Delete group g\\xff")
    tab.submit("Delete")
    assert [group[1] for group in redis("XINFO", "GROUPS", "jobs")] == [b"all"]


def test_the_tools_on_a_replica(admin, redis, start_admin, visit):
    add_jobs(redis, "jobs")
    replica = start_admin("--replicaof", f"127.0.0.1:{admin.server.port}")
    wait_for_link(replica.server)
    tab = visit(replica, "keys", key="jobs", show="groups")
    tab.see("Read-only replica")
    expect_rows(tab, "Consumers", [["ann", "55"], [MARKUP, "2"]])
    assert tab.page.locator("table button").count() == 0
    tab.go(link("command_line"))
    length, refusal = run(tab, "XLEN jobs", "DEL jobs")
    assert length == "70" and "READONLY" in refusal
    tab.go(link("slow_log"))
    tab.see("The threshold is 10 ms")


def test_a_late_claim_does_not_take_an_entry_that_was_delivered_again(admin, redis, visit):
    add_jobs(redis, "jobs")
    tab = visit(admin, "keys", key="jobs", show="groups")
    tab.click("Claim 1-0")
    tab.fill("Consumer", "bob")
    [[_, _, idle_ms, _]] = redis("XPENDING", "jobs", b"g\xff", "-", "+", 1)
    time.sleep(2)
    # The new delivery is now as old as the first one was when the dialog opened.
    redis("XCLAIM", "jobs", b"g\xff", "eve", 0, "1-0", "IDLE", idle_ms)
    tab.click("Claim")
    tab.see("Nothing was claimed")


@pytest.mark.long
def test_the_tools_on_a_cluster(make_cluster, visit):
    cluster = make_cluster(shards=3)
    port = add_admin_ports(cluster)[0]
    client = cluster.start().client()
    key = next(f"k{n}" for n in range(99) if cluster.leader_of(f"k{n}") is not port.server)
    add_jobs(client, key)
    tab = visit(port, "keys", key=key, show="groups")
    tab.click("Acknowledge 1-0")
    tab.submit("Acknowledge")
    expect_rows(tab, "Groups", [["g\\xff", "13", "56"]])
    tab.go(link("command_line"))
    assert run(tab, "MULTI", f"XDEL {key} 1-0", f"XLEN {key}", "EXEC")[-1] == "1) 1\n2) 69"
    assert run(tab, "SELECT 1")[0].startswith("(error)")
    for shard in cluster.shards():
        assert '"digest"' in run(tab, f"ASH.SHARD {shard[0]}", "ASH.DIGEST")[1]
    tab.go(link("indexes"))
    tab.click("New index")
    for label in "Name", "Fields":
        tab.fill(label, "email")
    tab.role("checkbox", "Unique: refuse two documents with the same values").check()
    tab.submit("Create")
    tab.see("ready")
    assert client("SET", "a", '{"email": 1}') == "OK"
    assert client("SET", "b", '{"email": 1}').startswith("DUPLICATE")
    tab.go(link("slow_log"))
    tab.see("each node has its own log")
    tab.see("The threshold is 10 ms")
