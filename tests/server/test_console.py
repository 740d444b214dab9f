"""The console in real Chromium. Every test fails on an uncaught error, a violation of the content
security policy, or a request to another host."""
import json
import subprocess
import time

import pytest

from admin_port import add_admin_ports, admin, start_admin  # noqa: F401
from browser import ROOT, link, listed_keys, log_in, users_file
from browser import browser, redis, visit  # noqa: F401
from nginx import Nginx
from replicas import wait_for_link
from servers import wait_until

# The fixtures are imported, and then named as parameters.
# flake8: noqa: F811

HOUR_MS = 3_600_000
BIG = "12345678901234567891"


def open_key(tab, key):
    tab.go(link("keys", key=key))
    tab.role("heading", key).waitFor()


def add_users(redis, count):
    documents = ({"age": n % 50, "city": ["Oslo", "Rome"][n % 2]} for n in range(count))
    redis.pipeline([("SET", f"user:{n:03}", json.dumps(each)) for n, each in enumerate(documents)])


def test_keys_are_listed_by_prefix_in_pages_without_a_full_scan(admin, redis, visit):
    add_users(redis, 120)
    redis("MSET", "a*[1]", 1, "ab1", 1, b"\xff\x00", 1)
    tab = visit(admin, "keys", prefix="user:")
    tab.see("Keys 1–50")
    assert listed_keys(tab) == [f"user:{n:03}" for n in range(50)]
    commands = [command for request in tab.requests() if request["body"]
                for command in json.loads(request["body"])["commands"]]
    bounded = ("INFO", "TYPE", "PTTL", "ASH.TREE")
    assert [command for command in commands if command[0] not in bounded] == [
        ["SCAN", "0", "MATCH", "user:*", "COUNT", "51"]]
    for button, shown in (("Next", "51–100"), ("Next", "101–120"), ("Previous", "51–100")):
        tab.click(f"{button} keys")
        tab.see(f"Keys {shown}")
    assert listed_keys(tab)[0] == "user:050"

    for prefix, keys in (("a*[", ["a*[1]"]), ("\\xff", ["\\xff\\x00"]), ("nothing", [])):
        tab.fill("Key prefix", prefix)
        wait_until(lambda: listed_keys(tab) == keys)
    tab.see("No keys with this prefix")


def test_a_key_is_found_edited_and_deleted_by_keyboard(admin, redis, visit):
    redis("MSET", "cat:1", "Tom", "cat:2", "Kit", "dog:1", "Rex")
    tab = visit(admin)

    def tab_to(name):
        for _ in range(30):
            tab.press("Tab")
            focused = tab.page.locator(":focus")
            if focused.innerText().startswith(name):
                style = tab.page.evaluate("getComputedStyle(document.activeElement).outlineStyle")
                assert style == "solid"
                return
        pytest.fail(f"the Tab key does not reach {name}")

    tab.role("heading", "Overview").waitFor()
    tab_to("Keys")
    tab.press("Enter")
    tab.see("dog:1")
    tab.press("/", "c", "Enter")
    tab.see("Keys 1–2")
    tab_to("cat:1")
    tab.press("ArrowDown", "Enter")
    tab.see("Kit")
    tab_to("Edit value")
    tab.press("Enter")
    tab.dialog.waitFor()
    tab.press("Control+End", "t", "y", "Control+Enter")
    tab.see("Value saved")
    assert redis("GET", "cat:2") == b"Kitty"
    assert tab.page.locator(":focus").innerText() == "Edit value"
    tab.click("Delete")
    tab.dialog.waitFor()
    tab.press("Escape")
    tab.page.locator("dialog").waitFor(state="detached")
    tab.press("Enter")
    tab.submit("Delete")
    tab.see("Keys 1–1")
    assert redis("KEYS", "*") == [b"cat:1", b"dog:1"]


def test_saving_keeps_every_byte_digit_and_expiry(admin, redis, visit):
    values = {"binary": bytes(range(256)) + b"\\x41\\n\xed\xa0\x80", "lines": b"a\r\nb\rc\n",
              "marks": "\ufeffa\u202eb".encode(), "json": f'{{"n":{BIG},"x":1.10}}'.encode()}
    tab = visit(admin, "keys")
    for key, value in values.items():
        redis("SET", key, value, "PX", HOUR_MS)
        expiry = redis("PEXPIRETIME", key)
        open_key(tab, key)
        tab.click("Edit value")
        field = tab.dialog.getByLabel("Value", exact=True)
        field.fill(field.inputValue() + " ")
        tab.submit("Save")
        assert (redis("GET", key), redis("PEXPIRETIME", key)) == (value + b" ", expiry)
    tab.see(f'"n": {BIG}')
    tab.click("Edit value")
    tab.click("Indent JSON")
    tab.submit("Save")
    assert redis("GET", "json") == f'{{\n  "n": {BIG},\n  "x": 1.10\n}}'.encode()

    tab.see('"x": 1.10')
    open_key(tab, "lines")
    tab.click("Edit value")
    tab.dialog.getByLabel("Hex").check()
    tab.fill("Value", "ff 0")
    tab.click("Save")
    tab.see("two hexadecimal digits")
    tab.fill("Value", "ff 00")
    tab.submit("Save")
    assert redis("GET", "lines") == b"\xff\x00"


def test_invalid_json_is_saved_only_after_a_question(admin, redis, visit):
    redis("MSET", "document", '{"a": 1}', "log", "[INFO] one")
    tab = visit(admin, "keys", key="document")
    tab.click("Edit value")
    for text, reason in (('{"a": 1,}', "position 8"), ('{"a": 1, "\\u0061": 2}', "twice"),
                         ("[" * 257 + "]" * 257, "256 deep"), ('"a": 1}', "position 3")):
        tab.fill("Value", text)
        tab.click("Save")
        tab.see(reason, tab.dialog.getByRole("alert"))
        assert redis("GET", "document") == b'{"a": 1}'
    tab.submit("Save as text")
    assert redis("GET", "document") == b'"a": 1}'

    open_key(tab, "log")
    tab.click("Edit value")
    tab.fill("Value", "[INFO] two")
    tab.submit("Save")
    tab.click("New key")
    tab.fill("Name", "new")
    tab.fill("Value", "{a: 1}")
    tab.click("Create")
    tab.see("Not a valid JSON document")
    tab.fill("Value", '{"a": {"a": 1}, "b": [{"a": 1}]}')
    tab.submit("Create")
    assert (redis("GET", "log"), redis("ASH.COUNT", "new")) == (b"[INFO] two", 1)


def test_another_clients_change_is_not_overwritten_silently(admin, redis, visit):
    redis("SET", "k", "old")
    redis("RPUSH", "list", "a", "b")
    tab = visit(admin, "keys", key="k")
    tab.see("old")
    redis("SET", "k", "newer")
    tab.click("Edit value")
    assert tab.dialog.getByLabel("Value", exact=True).inputValue() == "newer"
    tab.fill("Value", "mine")
    redis("SET", "k", "theirs")
    tab.click("Save")
    tab.see("Another client has changed this value")
    tab.see("theirs", tab.dialog)
    assert redis("GET", "k") == b"theirs"
    tab.submit("Save anyway")
    assert redis("GET", "k") == b"mine"

    # The other client writes between the page's own comparison and its script.
    tab.see("mine")
    tab.page.evaluate("""{
      const send = fetch;
      let isFirst = true;
      window.fetch = async (path, options) => {
        if (isFirst && options.body?.includes('"EVAL"')) {
          isFirst = false;
          await send(path, {...options, body: '{"commands": [["SET", "k", "raced"]]}'});
        }
        return send(path, options);
      };
    }""")
    tab.click("Edit value")
    tab.click("Save")
    tab.see("raced", tab.dialog)
    assert redis("GET", "k") == b"raced"
    tab.submit("Cancel")

    open_key(tab, "list")
    tab.click("Remove element 0")
    redis("LPUSH", "list", "new")
    tab.click("Remove")
    tab.see("changed or moved this element")
    tab.submit("Cancel")
    tab.click("New key")
    tab.fill("Name", "list")
    tab.click("Create")
    tab.see("already exists")
    assert redis("LRANGE", "list", 0, -1) == [b"new", b"a", b"b"]


@pytest.mark.parametrize("kind, noun, first, second, edit, read, left", [
    ("hash", "field", {"Field": "a", "Value": "1"}, {"Field": "b", "Value": "2"}, {"Field": "c"},
     ["HGETALL"], [b"c", b"1"]),
    ("set", "member", {"Member": "a"}, {"Member": "b"}, {"Member": "c"}, ["SMEMBERS"], [b"c"]),
    ("zset", "member", {"Member": "a", "Score": "0.1"}, {"Member": "b", "Score": "inf"},
     {"Score": "2.5"}, ["ZRANGE", 0, -1, "WITHSCORES"], [b"a", b"2.5"]),
    ("list", "element", {"Value": "a"}, {"Value": "b"}, {"Value": "c"}, ["LRANGE", 0, -1], [b"c"]),
    ("stream", "entry", {"Field": "a", "Value": "1"}, {"Field": "b", "Value": "2"}, None,
     ["XLEN"], 1),
])
def test_collections_are_created_and_edited(admin, redis, visit, kind, noun, first, second, edit,
                                            read, left):
    def save(cells, verb="Save"):
        for label, text in cells.items():
            tab.fill(label, text)
        tab.submit(verb)

    redis("SELECT", 3)
    tab = visit(admin, "keys", db=3)
    tab.click("New key")
    tab.role("radio", kind).check()
    save({"Name": "k", "Expires in": "3600", **first}, "Create")
    assert redis("TYPE", "k") == kind
    expiry = redis("PEXPIRETIME", "k")
    assert 0 < redis("PTTL", "k") <= HOUR_MS
    if edit:
        tab.page.getByRole("button", name=f"Edit {noun}").click()
        save(edit)
    tab.click(f"Add {noun}")
    save(second)
    removers = tab.page.getByRole("button", name=f"Remove {noun}")
    removers.nth(1).click()
    tab.submit("Remove")
    removers.nth(1).waitFor(state="detached")
    assert (redis(read[0], "k", *read[1:]), redis("PEXPIRETIME", "k")) == (left, expiry)


def test_an_expiry_is_set_and_removed(admin, redis, visit):
    redis("SET", "k", "v", "PXAT", 2**62 - 1)
    tab = visit(admin, "keys", key="k")
    tab.see("the far future")
    tab.click("Expiry")
    tab.fill("Expires in", "0")
    tab.click("Save")
    tab.see("must be a positive number")
    tab.fill("Expires in", "2")
    tab.dialog.getByLabel("Unit").selectOption("hours")
    tab.submit("Save")
    assert HOUR_MS < redis("PTTL", "k") <= 2 * HOUR_MS
    tab.page.getByText("the far future").waitFor(state="detached")
    tab.click("Expiry")
    tab.fill("Expires in", "")
    tab.submit("Save")
    tab.see("No expiry")
    assert (redis("PTTL", "k"), redis("GET", "k")) == (-1, b"v")


def test_large_values_are_fetched_in_parts(admin, redis, visit):
    redis("SET", "text", b"a" * 65536 + b"second part" + b"z" * (17 << 20))
    redis("RPUSH", "list", *(f"item {n}" for n in range(5000)))
    redis("HSET", "hash", *(part for n in range(5000) for part in (f"f{n}", f"value {n}")))
    tab = visit(admin, "keys", key="text")
    tab.see("Bytes 1–65,536 of")
    tab.click("Next part")
    tab.see("second part")
    tab.click("Edit value")
    tab.see("edits values of up to 1 MiB")
    open_key(tab, "list")
    tab.click("Next elements")
    tab.see("item 99")
    assert [row[:2] for row in tab.rows("elements")] == [
        [str(n), f"item {n}"] for n in range(50, 100)]
    open_key(tab, "hash")
    assert len(tab.rows("fields")) < 200
    tab.fill("Find by field", "f4321")
    tab.press("Enter")
    wait_until(lambda: [row[:2] for row in tab.rows("fields")] == [["f4321", "value 4321"]])


def test_stored_text_is_shown_as_text(admin, redis, visit):
    markup = "<img src=//elsewhere.invalid onerror=alert(1)>"
    text, shown = markup + "\u202e\x1b", markup + "\\xe2\\x80\\xae\\x1b"
    redis("SET", text, json.dumps({text: text}))
    redis("HSET", "hash", text, text)
    redis("ASH.INDEX", "CREATE", "i", "PREFIX", text, "FIELD", "a")
    tab = visit(admin, "keys")
    for fragment, place in ((link("keys"), ".key-list"), (link("keys", key="hash"), "table"),
                            (link("keys", key=shown), "h2"), (link("query", mode="Find"), "thead"),
                            (link("indexes"), "tbody")):
        tab.go(fragment)
        tab.see(shown, tab.page.locator(place))
        assert tab.page.locator("main img").count() == 0
        assert not set(tab.page.locator("main").textContent()) & {"\u202e", "\x1b"}
    tab.go(link("engine", key=shown))
    tab.see("<img src=", tab.role("list", "Versions, newest first"))
    assert tab.page.locator("main img").count() == 0


def test_queries_show_rows_and_plans_and_use_a_new_index(admin, redis, visit):
    add_users(redis, 600)
    redis("SET", "user:big", f'{{"age": {BIG}}}')
    tab = visit(admin, "query")
    tab.fill("Filter", "age > and")
    tab.click("Run query")
    tab.see("expected a value at line 1, column 7")
    for label, text in (("Key prefix", "user:"), ("Filter", "age > 48"), ("Sort by", "age desc"),
                        ("Rows per page", "10")):
        tab.fill(label, text)
    tab.click("Run query")
    rows = tab.rows("Rows")
    assert (len(rows), rows[0], rows[1][1:]) == (10, ["user:big", BIG, ""], ["49", "Rome"])
    tab.see("601 documents read")
    assert tab.rows("Fields") == [["age", "601", "601 number"]]
    tab.click("Next rows")
    tab.see("Page 2, 3 rows")
    tab.fill("Sort by", "lower(city)")
    tab.click("Run query")
    tab.see("no document has a field")
    tab.go(link("query", mode="Count by", prefix="user:", by="city", filter="age = 49"))
    wait_until(lambda: tab.rows("Rows") == [["Rome", "12"]])

    tab.role("link", "Indexes").click()
    tab.see("No indexes yet")
    tab.click("New index")
    for label, text in (("Name", "by_age"), ("Key prefix", "user:"), ("Fields", "age desc")):
        tab.fill(label, text)
    tab.submit("Create")
    wait_until(lambda: [row[:4] for row in tab.rows("Indexes")] == [
        ["by_age", "user:", "age desc", "ready"]])
    tab.page.goBack()
    tab.see("index by_age")

    tab.role("radio", "Group").check()
    for label, text in (("Filter", "age < 4"), ("Group by", "city"), ("Compute", "count, max age")):
        tab.fill(label, text)
    tab.click("Run query")
    tab.see("max_age")
    assert tab.rows("Rows") == [["Oslo", "24", "2"], ["Rome", "24", "3"]]
    tab.go(link("indexes"))
    tab.click("Drop by_age")
    tab.submit("Drop")
    tab.see("No indexes yet")
    assert redis("ASH.INDEX", "LIST") == []


def test_an_index_shows_its_progress(admin, visit):
    tab = visit(admin, "query")
    # A real build is over too soon, so the reply is changed on its way.
    admin("ASH.INDEX", "CREATE", "i", "FIELD", "a")
    tab.page.evaluate("""{
      const send = fetch;
      window.fetch = async (...request) => new Response((await (await send(...request)).text())
        .replace('"ready"', '"building"').replace(/(documents_done",\\s*)0/, "$1250")
        .replace(/(documents_total",\\s*)0/, (_, name) => name + 1000));
    }""")
    tab.go(link("indexes"))
    tab.see("250 of about 1,000 documents")
    assert tab.role("progressbar", "Build progress").getAttribute("value") == "250"


def test_charts_follow_the_load_and_rest_while_the_tab_is_hidden(admin, redis, visit):
    tab = visit(admin)
    tab.see("of a budget of 128 MiB")
    redis.pipeline([("INCR", "n")] * 500)
    tab.see("INCR", tab.role("table", "Commands"))
    assert tab.page.locator("canvas").count() == 3
    wait_until(lambda: redis("PING") and
               "–" not in tab.role("region", "Latency").locator("ul").innerText())

    def hide(is_hidden):
        tab.page.evaluate(f"""
          Object.defineProperty(document, "hidden", {{value: {is_hidden}, configurable: true}});
          document.dispatchEvent(new Event("visibilitychange"))""")

    def is_quiet():
        earlier = len(tab.requests())
        time.sleep(1.5)
        return len(tab.requests()) == earlier

    hide("true")
    wait_until(is_quiet)  # a request that has begun may be reported late
    before = len(tab.requests())
    hide("false")
    wait_until(lambda: len(tab.requests()) > before)


def test_the_engine_shows_where_versions_are_and_how_they_move(admin, redis, visit):
    def places():
        return tab.role("list", "Versions, newest first").locator("strong").allTextContents()

    tab = visit(admin, "engine")
    tab.see("No SSTables yet")
    redis("SET", "k", "one")
    redis("SET", "k", "two")
    tab.fill("Key to trace", "k")
    tab.click("Trace")
    wait_until(lambda: places() == ["Memtable", "Memtable"])
    for tier in ("Write-ahead log", "Memtables"):
        tab.role("region", tier).getByRole("img", name="Holds version 1, 2").waitFor()
    tab.click("Flush now")
    tab.role("region", "Partitions").getByRole("img", name="Holds version 1 ").focus()
    tab.see("keys k to k")
    tab.see("flush", tab.role("list", "Flushes and compactions"))
    redis("DEL", "k")
    tab.see("The newest version is a tombstone")
    tab.click("Compact all")
    tab.submit("Compact")
    tab.see("No version of this key is stored")


def test_a_lost_server_is_reported_and_found_again(admin, visit):
    admin("SET", "k", "kept")
    tab = visit(admin)
    tab.see("Standalone")
    admin.server.kill()
    tab.see("The server cannot be reached")
    tab.go(link("keys", key="k"))
    tab.see("This could not be loaded")
    admin.server.start()
    tab.see("kept")
    assert tab.page.getByText("The server cannot be reached").count() == 0


def test_login_and_logout(start_admin, visit, tmp_path):
    (tmp_path / "password").write_text("sesame")
    port = start_admin("--password-file", tmp_path / "password")
    tab = visit(port, "keys")
    log_in(tab, "default", "wrong")
    tab.see("The user or the password is wrong")
    log_in(tab, "default", "sesame")
    tab.see("No keys yet")
    tab.page.reload()
    tab.see("No keys yet")
    port.token = tab.page.evaluate("sessionStorage['ashlar-token']")
    assert "sesame" not in tab.page.evaluate("JSON.stringify([sessionStorage, localStorage])")
    tab.click("Log out")
    tab.see("Log in to Ashlar")
    assert port.get("/api/session").status == 401

    log_in(tab, "default", "sesame")
    tab.see("No keys yet")
    port.token = tab.page.evaluate("sessionStorage['ashlar-token']")
    port.post("/api/logout", {})
    tab.go(link("indexes"))
    tab.see("Your session has ended")


@pytest.mark.parametrize("commands", [
    "+@read +@write +@transaction",
    pytest.param("+@read +@write", marks=pytest.mark.long),
    pytest.param("+@all -@dangerous", marks=pytest.mark.long),
])
def test_a_restricted_user_edits_its_keys_and_is_told_the_rest(start_admin, visit, tmp_path,
                                                               commands):
    users = users_file(tmp_path, root="~* +@all", shop=f"~shop:* %R~price:* {commands}")
    port = start_admin("--users-file", users)
    port.log_in("root", "secret")
    port("MSET", "shop:1", "hat", "price:1", "9", "other", "private")
    tab = visit(port, "keys", key="shop:1")
    log_in(tab, "shop", "secret")
    tab.see("Keys 1–2")
    assert listed_keys(tab) == ["price:1", "shop:1"]
    tab.click("Edit value")
    tab.fill("Value", "cap")
    tab.submit("Save")
    open_key(tab, "price:1")
    tab.click("Edit value")
    tab.fill("Value", "0")
    tab.click("Save")
    tab.see("Your user is not allowed to do this")
    assert port("MGET", "shop:1", "price:1") == ["cap", "9"]
    for fragment in (link("keys", key="other"), link("engine"), link("query", mode="Find")):
        tab.go(link("overview"))
        tab.see("Engine memory")
        tab.go(fragment)
        tab.see("Your user is not allowed to see this")


@pytest.mark.parametrize("has_users, directives", [
    (True, "proxy_set_header Host $http_host;"),
    pytest.param(False, "", marks=pytest.mark.long),
    pytest.param(True, "proxy_set_header Host $host;", marks=pytest.mark.long),
    pytest.param(False, 'proxy_set_header Authorization "Bearer sso";', marks=pytest.mark.long)])
def test_behind_nginx_with_a_password_of_its_own(start_admin, browser, visit, tmp_path, request,
                                                 has_users, directives):
    flags = ["--users-file", users_file(tmp_path, root="~* +@all")] if has_users else []
    port = start_admin(*flags)
    if has_users:
        port.log_in("root", "secret")
    port("SET", "k", "hat")
    proxy = Nginx(tmp_path / "nginx", port, directives).start()
    request.addfinalizer(proxy.stop)
    # The browser gets the proxy's password once, as from its prompt, and has to keep it.
    browser.page.goto(proxy.url.replace("//", "//door:bell@") + "/")
    browser.see("Log in to Ashlar" if has_users else "Engine memory")
    browser.page.goto("about:blank")
    assert browser.take_logs()[1] == []
    tab = visit(proxy, "keys", key="k")
    if has_users:
        log_in(tab, "root", "wrong")
        tab.see("The user or the password is wrong.")
        log_in(tab, "root", "secret")
    tab.click("Edit value")
    tab.fill("Value", "cap")
    tab.submit("Save")
    assert port("GET", "k") == "cap"


def test_a_primary_and_its_replica(admin, redis, start_admin, visit):
    redis("SET", "k", "copied")
    replica = start_admin("--replicaof", f"127.0.0.1:{admin.server.port}")
    wait_for_link(replica.server)
    tab = visit(admin, "topology")
    wait_until(lambda: [[row[0], row[1], row[4]] for row in tab.rows("Replicas")] == [
        [f"127.0.0.1:{replica.server.port}", "online", "0"]])
    tab = visit(replica, "keys", key="k")
    tab.see("copied")
    tab.see("Read-only replica")
    assert tab.role("button", "Edit value").count() == 0
    tab.go(link("topology"))
    tab.see("link up")
    admin.server.kill()
    tab.see("link down")


def test_any_node_of_a_cluster_serves_every_key(make_cluster, visit):
    cluster = make_cluster(shards=3)
    port = add_admin_ports(cluster)[0]
    client = cluster.start().client()
    keys = [f"k{n:02}" for n in range(20)]
    for key in keys:
        client("SET", key, '{"n": 1}')
    remote = next(key for key in keys if cluster.leader_of(key) is not port.server)
    tab = visit(port, "keys", key=remote)
    tab.see("Keys 1–20")
    assert sorted(listed_keys(tab)) == keys
    tab.click("Edit value")
    tab.fill("Value", '{"n": 2}')
    tab.submit("Save")
    assert client("GET", remote) == b'{"n": 2}'
    tab.go(link("query", mode="Find", filter="n = 2"))
    assert tab.rows("Rows") == [[remote, "2"]]
    tab.see("summed over 3 shards")
    tab.go(link("engine", key=remote))
    tab.page.getByRole("img", name="Holds version 1").first().waitFor()

    tab.go(link("topology"))
    wait_until(lambda: [[row[0], row[1], str(row.index("leader") - 1) if "leader" in row else ""]
                        for row in tab.rows("Shards")[:3]] == [row[:3] for row in cluster.shards()])
    cluster.nodes[2].kill()
    tab.see("2 of 3")
    tab.see("down", tab.role("table", "Nodes"))


def test_themes_and_a_narrow_window(admin, redis, visit):
    def is_dark():
        return tab.page.evaluate("getComputedStyle(document.body).colorScheme") == "dark"

    redis("HSET", "key" * 40, "field" * 40, "value" * 40)
    add_users(redis, 2)
    redis("XADD", "s", "1-0", "a", 1)
    redis("XGROUP", "CREATE", "s", "group" * 40, 0)
    redis("XREADGROUP", "GROUP", "group" * 40, "consumer" * 40, "STREAMS", "s", ">")
    tab = visit(admin)
    tab.page.setViewportSize(width=360, height=700)
    assert not is_dark()
    tab.page.emulateMedia(colorScheme="dark")
    wait_until(is_dark)
    tab.page.emulateMedia(colorScheme="light")
    tab.click("Use the dark theme")
    tab.page.reload()
    assert is_dark()
    tab.click("Use the light theme")
    assert not is_dark()

    for fragment, text in ((link("overview"), "Busiest"), (link("keys"), "Keys 1–4"),
                           (link("keys", key="key" * 40), "valuevalue"),
                           (link("query", mode="Find"), "documents read"),
                           (link("indexes"), "No indexes"), (link("topology"), "No replicas"),
                           (link("command_line"), "Type a command"),
                           (link("slow_log"), "The threshold is"),
                           (link("keys", key="s", show="groups"), "1-0"),
                           (link("engine", key="user:001"), "could hold it")):
        tab.go(fragment)
        tab.see(text)
        assert tab.page.evaluate("document.documentElement.scrollWidth") <= 360, fragment
        assert tab.page.evaluate("""[...document.querySelectorAll("a, button, input, select")]
          .filter((each) => !(each.textContent || each.ariaLabel || each.labels?.length))
          .map((each) => each.outerHTML)""") == []


def test_the_licences_of_the_libraries_are_served(admin):
    assert "/licenses.txt" in admin.get("/console.js").text[:200]
    assert admin.get("/licenses.txt").text.count("Permission is hereby granted") == 2


def test_a_build_without_the_console_warns_and_gets_a_page(tmp_path):
    (tmp_path / "CMakeLists.txt").write_text(f"""
        cmake_minimum_required(VERSION 4.4)
        project(probe CXX)
        set(CMAKE_CXX_STANDARD 23)
        include_directories("{ROOT}/src")
        set(PROJECT_SOURCE_DIR "{ROOT}")
        add_library(ashlar_web INTERFACE)
        include("{ROOT}/cmake/Toolchain.cmake")
        include("{ROOT}/cmake/Console.cmake")""")
    for flag in ("-DASHLAR_CONSOLE=OFF", "-DASHLAR_NPM_PROGRAM=OFF"):
        build = tmp_path / flag.strip("-").replace("=", "")
        configured = subprocess.run(["cmake", "-G", "Ninja", "-S", tmp_path, "-B", build, flag],
                                    capture_output=True, text=True, check=True)
        assert "built without its console" in configured.stderr
        subprocess.run(["cmake", "--build", build], capture_output=True, check=True)
        assert "install Node.js 26" in (build / "console/assets.cc").read_text()
