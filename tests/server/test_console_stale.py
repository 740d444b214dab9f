"""The console in real Chromium, when time passes, a page is slow or another client writes: it
loses no change and no input, and skips no page."""
import json

import pytest

from admin_port import admin, start_admin  # noqa: F401
from browser import link, listed_keys, log_in, users_file
from browser import browser, redis, visit  # noqa: F401
from servers import wait_until

# The fixtures are imported, and then named as parameters.
# flake8: noqa: F811

HOUR_MS = 3_600_000


def before_request(tab, word, script):
    """Awaits the script, which can call `send`, before each request that has the word."""
    tab.page.evaluate(f"""{{
      const original = fetch;
      window.fetch = async (path, options) => {{
        const send = (...command) =>
          original(path, {{...options, body: JSON.stringify({{commands: [command]}})}});
        if (options.body?.includes({json.dumps(word)})) await ({script});
        return original(path, options);
      }};
    }}""")


def press_and_wait(tab, key):
    """Submits a dialog that stays open."""
    tab.press(key)
    tab.dialog.locator("footer .primary:not([aria-disabled=true])").waitFor()


def value_of(tab, label):
    return tab.page.getByLabel(label, exact=True).last().inputValue()


@pytest.mark.parametrize("rules", ["+@all", "+@all -eval"])
def test_a_field_keeps_its_expiry(start_admin, visit, tmp_path, rules):
    port = start_admin("--users-file", users_file(tmp_path, shop=f"~* {rules}"))
    port.log_in("shop", "secret")
    port("HSET", "h", "a", "1", "b", "2")
    tab = visit(port, "keys", key="h")
    log_in(tab, "shop", "secret")
    for hours, (old, new) in enumerate(("aa", "ac"), 1):
        tab.click(f"Edit field {old}")
        port("HPEXPIRE", "h", str(hours * HOUR_MS), "FIELDS", "1", old)
        [expiry] = port("HPEXPIRETIME", "h", "FIELDS", "1", old)
        tab.fill("Field", new)
        tab.fill("Value", f"edit {hours}")
        tab.submit("Save")
        tab.see(f"edit {hours}")
        assert port("HPEXPIRETIME", "h", "FIELDS", "2", new, "b") == [expiry, -1]
    assert port("HMGET", "h", "a", "c") == [None, "edit 2"]


def test_a_field_keeps_an_expiry_that_arrives_during_the_save(admin, redis, visit):
    redis("HSET", "h", "a", 1)
    tab = visit(admin, "keys", key="h")
    tab.click("Edit field a")
    tab.fill("Value", "2")
    before_request(tab, "EVAL", 'send("HEXPIRE", "h", "3600", "NX", "FIELDS", "1", "a")')
    tab.click("Save")
    tab.see("changed the expiry of this field")
    tab.submit("Save")
    assert redis("HGET", "h", "a") == b"2" and redis("HTTL", "h", "FIELDS", 1, "a")[0] > 0


def test_the_expiry_dialog_writes_only_what_was_edited(admin, redis, visit):
    redis("SET", "k", "v", "PX", HOUR_MS)
    expiry = redis("PEXPIRETIME", "k")
    tab = visit(admin, "keys", key="k")
    tab.see("Expires in")
    tab.page.evaluate("{ const now = Date.now; Date.now = () => now() + 600_000; }")
    tab.click("Expiry")
    assert 2000 < int(value_of(tab, "Expires in")) <= 3000
    tab.submit("Save")
    assert redis("PEXPIRETIME", "k") == expiry

    tab.click("Expiry")
    tab.fill("Expires in", "100")
    redis("PERSIST", "k")
    tab.click("Save")
    tab.see("No", tab.role("group", "Details").locator("ins"))
    assert redis("TTL", "k") == -1
    tab.submit("Save anyway")
    assert 0 < redis("TTL", "k") <= 100


def test_only_its_own_button_answers_a_question(admin, redis, visit):
    def document(middle, last):
        return json.dumps({"text": "word " * 1000, "middle": middle, "more": "x" * 5000 + last})

    def marked(tag):
        return tab.role("group", "Details").locator(f".stored {tag}").allTextContents()

    redis("SET", "k", document("old", ""))
    tab = visit(admin, "keys", key="k")
    tab.click("Edit value")
    tab.fill("Value", "{mine")
    redis("SET", "k", document("their text", "y"))
    for _ in range(2):
        press_and_wait(tab, "Control+Enter")
        tab.see("Not a valid JSON document")
    tab.click("Save as text")
    tab.see("Another client has changed this value")
    assert (marked("del"), marked("ins")) == (["old", "x" * 8], ["their text", "x" * 8 + "y"])
    assert len(tab.role("group", "Details").innerText()) < 1000

    tab.fill("Value", "{}")
    for key in ("Control+Enter", "Control+Enter", "Enter"):
        press_and_wait(tab, key)
    assert redis("GET", "k").decode() == document("their text", "y")
    # The consent covers only the version on show.
    redis("SET", "k", document("third", ""))
    tab.click("Save anyway")
    tab.see("third", tab.dialog)
    press_and_wait(tab, "Enter")
    assert (marked("del"), marked("ins")) == (["old"], ["third"])
    tab.submit("Cancel")
    tab.see("third", tab.role("group", "Stored value"))


def test_dialogs_of_groups_and_the_slow_log_undo_no_other_change(admin, redis, visit):
    def read():
        redis("XREADGROUP", "GROUP", "g", "ann", "COUNT", 1, "STREAMS", "s", ">")

    redis.pipeline([("XADD", "s", f"{n}-0", "a", 1) for n in (1, 2, 3)])
    redis("XGROUP", "CREATE", "s", "g", 0)
    tab = visit(admin, "keys", key="s", show="groups")
    tab.click("Set the position of g")
    read()
    tab.submit("Save")
    assert b"1-0" in redis("XINFO", "GROUPS", "s")[0]
    for pending, button in enumerate(("Delete consumer ann", "Delete group g"), 2):
        tab.click(button)
        read()
        tab.click("Delete")
        tab.see(f"It now has {pending} pending entries")
        assert redis("XPENDING", "s", "g")[0] == pending
        tab.submit("Cancel" if pending == 2 else "Delete anyway")
    assert redis("XINFO", "GROUPS", "s") == []

    tab.go(link("slow_log"))
    tab.click("Threshold")
    redis("CONFIG", "SET", "slowlog-log-slower-than", 5)
    tab.submit("Save")
    assert redis("CONFIG", "GET", "slowlog-log-slower-than")[1] == b"5"


def test_every_pager_steps_from_the_page_that_was_asked_for_and_opens_at_the_top(admin, redis,
                                                                                 visit):
    names = [f"n{n:03}" for n in range(160)]
    redis.pipeline([command for n, name in enumerate(names, 1) for command in (
        ("SET", name, "{}"), ("RPUSH", "list", name), ("XADD", "s", f"{n}-0", "a", 1))])
    redis("XGROUP", "CREATE", "s", "g", 0)
    redis("XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", ">")
    redis("SET", "text", "".join(f"part {n} ".ljust(65536, "x") for n in (1, 2, 3)))
    tab = visit(admin)
    before_request(tab, "commands", "window.gate")
    for fragment, of, second, third, top in (
            (link("query", mode="Find", prefix="n", limit=50), "rows", "Page 2", "Page 3", "n050"),
            (link("keys", prefix="n"), "keys", "Keys 51–", "Keys 101–", "n050"),
            (link("keys", key="list"), "elements", "Page 2", "Page 3", "n050"),
            (link("keys", key="text"), "part", "Bytes 65,537", "Bytes 131,073", "part 2"),
            (link("keys", key="s", show="groups"), "pending entries", "Page 2", "Page 3", "51-0")):
        tab.go(fragment)
        card = tab.page.locator(f".card:has([aria-label='Next {of}'])")
        content = card.locator(".table, .key-list, .value")
        content.waitFor()
        tab.page.evaluate("""document.querySelectorAll("main, .table, .key-list, .value")
          .forEach((each) => each.scrollTo(0, each.scrollHeight))""")
        tab.click(f"Next {of}")
        tab.see(second, card)
        box = content.getByText(top).first().boundingBox()
        assert box["y"] >= max(content.boundingBox()["y"], 0), of

        tab.page.evaluate("void (window.gate = new Promise((open) => (window.openGate = open)))")
        tab.click(f"Previous {of}")
        tab.click(f"Next {of}")
        tab.page.evaluate("openGate()")
        # Next is disabled until the page that was asked for has arrived.
        card.locator(f"[aria-label='Next {of}']:not([aria-disabled=true])").waitFor()
        tab.see(second, card)
        assert content.getByText(top).count() == 1, of
        tab.click(f"Next {of}")
        tab.see(third, card)


def test_typed_fields_mean_what_they_say_or_are_refused(admin, redis, visit):
    for n, size in enumerate((1, 3, 2)):
        redis("SET", f"p:{n}", json.dumps({"size": size, "section": "a", "full name": -size}))
    tab = visit(admin)
    for mode, field, text, refusal in (
            ("Group", "compute", "count(homepage)", "homepage is not null"),
            ("Group", "compute", "sum(distinct size)", "a field 'distinct size'"),
            ("Group", "compute", "count desc", 'Remove "desc" after count'),
            ("Group", "by", "section desc", 'Remove "desc" after section'),
            ("Count by", "by", '"size"', """a field '"size"'"""),
            ("Find", "fields", "size colour", "a field 'size colour'"),
            *(("Find", "sort", each, f"a field '{each}'")
              for each in ("size:-1", "size:1", "{size: -1}", "$key:-1", "size dsc"))):
        tab.go(link("query", mode=mode, prefix="p:", **{field: text}))
        tab.see(refusal, tab.page.getByRole("alert"))
    for sort, order in (("-size", "120"), ("full name desc", "021"), ("$['size'] desc", "120")):
        tab.go(link("query", mode="Find", prefix="p:", sort=sort))
        wait_until(lambda: [row[0] for row in tab.rows("Rows")] == [f"p:{n}" for n in order])
    tab.go(link("query", mode="Group", compute="count(*) as n, sum size as total, min(full name)"))
    tab.see("total", tab.role("table", "Rows"))
    assert tab.rows("Rows") == [["3", "6", "-3"]]

    tab.go(link("indexes"))
    tab.click("New index")
    tab.fill("Name", "i")
    for prefix, fields in (("p:", "section size"), ("empty:", "size section")):
        tab.fill("Key prefix", prefix)
        tab.fill("Fields", fields)
        tab.click("Create")
        tab.see(f"No document has a field '{fields}'")
    assert redis("ASH.INDEX", "LIST") == []
    tab.fill("Fields", '$["size section"], size desc')
    tab.submit("Create")


def test_buttons_act_on_the_prefix_that_was_just_typed(admin, redis, visit):
    redis("MSET", "user:1", 1, "user:2", 1)
    tab = visit(admin, "keys", prefix="user:")
    tab.see("Keys 1–2")
    tab.role("searchbox", "Key prefix").focus()
    # The pause after typing never ends.
    tab.page.evaluate("""{
      const start = setTimeout;
      window.setTimeout = (call, ms) => start(call, ms === 200 ? 1e6 : ms);
    }""")
    tab.press("End", "1", "Tab", "Enter")
    tab.see("begins with user:1?", tab.dialog)
    tab.submit("Cancel")
    tab.fill("Key prefix", "other:")
    tab.click("New key")
    assert value_of(tab, "Name") == "other:"


def test_keys_with_a_long_common_prefix_can_be_told_apart(admin, redis, visit):
    keys = [f"{stem}{n}:{'tail' * 8}" for stem in ("a" * 30, "b" * 300) for n in (1, 2)]
    redis.pipeline([("SET", key, 1, "PX", HOUR_MS) for key in keys])
    tab = visit(admin, "keys")
    tab.see("Keys 1–4")
    tab.page.getByRole("treeitem").nth(2).waitFor()
    assert listed_keys(tab) == keys
    assert tab.page.evaluate("""[...document.querySelectorAll(".key-list .stored, .part")]
      .filter((each) => each.scrollWidth > each.clientWidth).length""") == 0


def test_forms_outlast_a_change_of_view(admin, redis, visit):
    def visit_indexes_and(view):
        tab.role("link", "Indexes").click()
        tab.see("No indexes yet")
        tab.role("link", view).click()

    redis("MSET", "p:1", "{}", "p:2", "{}")
    tab = visit(admin, "query")
    tab.fill("Key prefix", "p:")
    tab.fill("Rows per page", "1")
    visit_indexes_and("Query")
    assert value_of(tab, "Key prefix") == "p:"
    tab.click("Run query")
    tab.see("Page 1")
    tab.click("Next rows")
    tab.fill("Filter", "half typed")
    visit_indexes_and("Query")
    assert (tab.rows("Rows"), value_of(tab, "Filter")) == ([["p:2"]], "half typed")

    tab.go(link("command_line"))
    tab.fill("Command", "GET half")
    visit_indexes_and("Command line")
    assert value_of(tab, "Command") == "GET half"

    tab.go(link("keys", key="new"))
    tab.see("This key does not exist")
    visit_indexes_and("Keys")
    tab.click("New key")
    tab.fill("Name", "new")
    tab.fill("Value", "typed once")
    for kind in ("set", "list"):
        tab.role("radio", kind).check()
    tab.submit("Create")
    tab.see("typed once", tab.role("table", "elements"))


def test_an_editor_outlasts_the_end_of_a_session_for_its_user(start_admin, visit, tmp_path):
    def edit_until_the_session_ends():
        tab.click("Edit value")
        tab.fill("Value", "mine")
        tab.page.evaluate("sessionStorage['ashlar-token'] = 'ended'")
        tab.click("Save")
        tab.see("Your session has ended")

    port = start_admin("--users-file", users_file(tmp_path, ann="~* +@all", bob="~* +@all"))
    port.log_in("ann", "secret")
    port("SET", "k", "old")
    tab = visit(port, "keys", key="k")
    log_in(tab, "ann", "secret")
    edit_until_the_session_ends()
    log_in(tab, "bob", "secret")
    tab.see("User bob")
    assert tab.page.locator("dialog").count() == 0
    edit_until_the_session_ends()
    log_in(tab, "bob", "secret")
    wait_until(lambda: tab.page.locator("dialog").count() == 1)
    tab.submit("Save")
    assert port("GET", "k") == "mine"
