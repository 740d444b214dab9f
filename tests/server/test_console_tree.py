"""ASH.TREE, and the console's tree of prefixes and deletion by prefix in real Chromium."""
import os
import random
import shutil
import statistics
import time

import pytest

from admin_port import AdminPort, add_admin_ports, admin, start_admin  # noqa: F401
from browser import link, listed_keys, log_in, users_file
from browser import browser, redis, visit  # noqa: F401
from client import Error
from replicas import wait_for_link
from servers import Ashlar, free_port, wait_until

# The fixtures are imported, and then named as parameters.
# flake8: noqa: F811


def level(client, prefix, *options):
    """The name, keys, exact and nested of each branch, from a client of RESP2."""
    return [tuple(branch[1::2]) for branch in client("ASH.TREE", prefix, *options)[3]]


def expected_level(keys, prefix, separator):
    def grouped(name_of):
        groups = {}
        for key in sorted(key for key in keys if key.startswith(prefix)):
            groups.setdefault(name_of(key), []).append(key)
        return groups.values()

    def to_separator(key):
        return prefix + b"".join(key[len(prefix):len(prefix) + 256].partition(separator)[:2])

    groups = grouped(to_separator)
    if len(groups) > 100:
        groups = grouped(lambda key: key[:len(prefix) + 1])
    names = [to_separator(os.path.commonprefix(group)) for group in groups]
    return [(name, len(group), 1, any(separator in key[len(name):] for key in group))
            for name, group in zip(names, groups)]


def add_random_keys(client):
    pick = random.Random(int(os.environ.get("ASHLAR_SEED", 1)))
    parts = [b":", b":", b"/", b"a", b"b", b"\0", b"\xff", b"\xff", b"*", b"long" * 70]
    keys = {b"".join(pick.choices(parts, k=pick.randrange(7))) for _ in range(1200)}
    keys |= {b"id:%d" % n for n in range(150)} | {b"x:%d:y" % n for n in range(400)}
    client.pipeline([pick.choice([("SET", key, 1), ("SADD", key, 1)]) for key in sorted(keys)])
    return keys


def check_levels(client, keys):
    for separator in (b":", b"\xff"):
        prefixes = [b"", b"a", b"id:", b"x:", b"x:1", b"\xff", b"\xff\xff", b"long", b"absent"]
        for prefix in prefixes + [name for name, *_ in expected_level(keys, b"", separator)][:20]:
            assert level(client, prefix, "SEPARATOR", separator) == expected_level(
                keys, prefix, separator), (prefix, separator)


@pytest.mark.parametrize("database", [0, 15])
def test_levels_match_a_model(client, database):
    client("SELECT", 15 - database)
    client("SET", "a:elsewhere", 1)
    client("SELECT", database)
    check_levels(client, add_random_keys(client))
    for wrong in (["", "SEPARATOR"], ["", "SEPARATOR", "::"], ["", "BY", ":"], ["k" * 65537]):
        assert isinstance(client("ASH.TREE", *wrong), Error)


def test_levels_of_a_cluster_match_the_model_for_each_user(make_cluster, tmp_path):
    users = users_file(tmp_path, shop="~x:1* ~*b ~a* +@read")
    users.write_text(users.read_text() + "user default on nopass ~* &* +@all\n")
    cluster = make_cluster("--users-file", users, shards=3, gateway=True).start()
    gateway, node = cluster.nodes[0].gateway(), cluster.nodes[1].connect()
    keys = add_random_keys(gateway)
    visible = {key for key in keys if key.startswith((b"x:1", b"a")) or key.endswith(b"b")}
    gateway("ASH.BEGIN")
    gateway("SET", "id:new", 1)
    assert level(gateway, "id:") == expected_level(keys | {b"id:new"}, b"id:", b":")
    gateway("ASH.ROLLBACK")
    for client in (gateway, node):
        check_levels(client, keys)
        client("AUTH", "shop", "secret")
        check_levels(client, visible)


def fill(client, command, count):
    """Runs the command, which is a list of Lua expressions, for each n below the count."""
    script = f"for n = ARGV[1], ARGV[2] do redis.call({command}) end"
    for first in range(0, count, 10_000):
        assert client("EVAL", script, 0, first, min(first + 10_000, count) - 1) is None


def test_estimates_leave_out_old_versions_and_deleted_and_hidden_keys(start_server, tmp_path):
    def check(keys):
        name, estimate, is_exact, _ = level(client, "")[0]
        assert (name, is_exact) == (b"a:", 0) and 0.8 * keys < estimate < 1.2 * keys

    users = users_file(tmp_path, root="~* +@all", odd="~a:*1 ~b* +@read",
                       tenant="~a:1* ~a:2* ~b* +@read")
    client = start_server("--users-file", users).connect()
    client("AUTH", "root", "secret")
    # With these, a branch is counted up to 10,000 keys.
    client("MSET", *(part for n in range(4) for part in (f"b{n}:", 1)))
    for _ in range(2):
        fill(client, "'SET', 'a:' .. n, n", 110_000)
        check(110_000)
        client("ASH.FLUSH")
        check(110_000)
    client("AUTH", "odd", "secret")
    assert level(client, "")[0] == (b"a:", 11_000, 1, 0)
    client("AUTH", "tenant", "secret")
    check(21_111 + 11_111)
    client("AUTH", "root", "secret")
    client("ASH.DELRANGE", "a:3", "a:8")
    check(110_000 - 55_555)


def tree_rows(tab):
    return tab.page.evaluate("""[...document.querySelectorAll("[role=treeitem]")].map((row) =>
      "-".repeat(row.ariaLevel - 1) + row.innerText.replace("\\n", " "))""")


def expect_tree(tab, *rows):
    wait_until(lambda: tree_rows(tab) == list(rows))


def delete_prefix(tab, *shown):
    tab.click("Delete all keys with this prefix")
    for text in shown:
        tab.see(text, tab.dialog)
    tab.fill('Type "delete" to confirm', "delete")


def test_the_tree_leads_to_keys_by_mouse_and_keyboard(admin, redis, visit):
    fill(redis, "'SET', string.format('cache:entry-%04d', n), n", 3400)
    markup = "<img src=x onerror=alert(1)>"
    redis("MSET", "loose", 1, f"{markup}\u202e:", 1, "user:1:a/b", 1, "user:1:a/c", 1)
    redis("HSET", "user:2:cart", "a", 1)
    tab = visit(admin, "keys")
    top = ["All keys 3,405", f"-{markup}\\xe2\\x80\\xae: 1", "-cache: 3,400"]
    expect_tree(tab, *top, "-user: 3")
    tab.role("treeitem", "user: 3").click()
    expect_tree(tab, *top, "-user: 3", "--1: 2", "--2: 1")
    tab.press("ArrowRight", "Enter")
    wait_until(lambda: listed_keys(tab) == ["user:1:a/b", "user:1:a/c"])
    tab.press("ArrowLeft", "ArrowLeft", "ArrowUp", "ArrowRight")
    expect_tree(tab, *top, *(f"--entry-{n}… {count}" for n, count in
                             enumerate(["1,000", "1,000", "1,000", "400"])), "-user: 3")
    tab.page.getByLabel("Separator").selectOption("by /")
    tab.role("treeitem", "user:1:a/ 2").waitFor()


def test_deletion_by_prefix_takes_those_keys_and_no_others(admin, redis, visit):
    cases = [("a*[", b"a*["), ("b\\xff", b"b\xff"), ("\\xff\\xff", b"\xff\xff"), ("\\x00", b"\0")]
    kept = [b"", b"a*", b"a*\\", b"ab[", b"b\xfe\xff", b"c", b"\xff", b"\xff\xfe", b"\x01"]
    for database in (15, 0):
        redis("SELECT", database)
        redis.pipeline([("SET", key, 1) for key in kept])
        for _, prefix in cases:
            redis.pipeline([("SET", prefix, 1), ("RPUSH", prefix + b"\xff\xff", *range(500))])
    tab = visit(admin, "keys")
    assert tab.role("button", "Delete all keys with this prefix").isDisabled()
    for database in (0, 15):
        redis("SELECT", database)
        for typed, prefix in cases[database % 2:]:
            tab.go(link("keys", db=database, prefix=typed))
            tab.see("Keys 1–2")
            delete_prefix(tab, f"database {database} that begins with {typed}?", "2 keys")
            assert redis("EXISTS", prefix) == 1
            tab.submit("Delete keys")
            tab.see("No keys with this prefix")
    tab.go(link("keys", db=15, prefix=cases[0][0]))
    tab.click("Delete all keys with this prefix")
    tab.click("Delete keys")
    tab.see("to confirm.", tab.dialog.getByRole("alert"))
    assert redis("KEYS", "*") == sorted([*kept, b"a*[", b"a*[\xff\xff"])
    redis("SELECT", 0)
    assert redis("KEYS", "*") == sorted(kept)


def test_users_see_and_delete_only_what_they_may(start_admin, visit, tmp_path):
    def expect_refusal():
        tab.click("Delete keys")
        tab.see("Your user is not allowed to do this", tab.dialog)
        tab.submit("Cancel")
        assert port("DBSIZE") == 3

    users = users_file(tmp_path, root="~* +@all", shop="~shop:* %R~shelf:* +@all -select")
    port = start_admin("--users-file", users)
    port.log_in("root", "secret")
    port("MSET", "shop:1", "a", "shelf:1", "b", "shed:1", "c")
    tab = visit(port, "keys", prefix="sh")
    log_in(tab, "shop", "secret")
    expect_tree(tab, "All keys 2", "-shelf: 1", "-shop: 1")
    delete_prefix(tab, "2 keys", "There may be more")
    expect_refusal()
    # The refusal of SELECT must not lead to a deletion in database 0.
    tab.go(link("keys", db=1, prefix="shop:"))
    delete_prefix(tab, "database 1")
    expect_refusal()
    port("ACL", "SETUSER", "shop", "-ash.tree")
    tab.go(link("keys", prefix="shop:"))
    tab.see("Your user is not allowed to see this", tab.role("region", "Prefix browser"))
    delete_prefix(tab, "shop:1")
    tab.submit("Delete keys")
    assert port("KEYS", "*") == ["shed:1", "shelf:1"]


def test_a_replica_has_a_tree_but_deletes_nothing(admin, redis, start_admin, visit):
    redis("MSET", "a:1", 1, "a:2", 1)
    replica = start_admin("--replicaof", f"127.0.0.1:{admin.server.port}")
    wait_for_link(replica.server)
    tab = visit(replica, "keys", prefix="a:")
    expect_tree(tab, "All keys 2", "-a: 2")
    tab.see("Read-only replica")
    assert tab.role("button", "Delete all keys with this prefix").count() == 0


@pytest.mark.long
def test_a_cluster_counts_and_deletes_on_all_shards(make_cluster, visit):
    cluster = make_cluster(shards=3)
    port = add_admin_ports(cluster)[0]
    client = cluster.start().client()
    for n in range(20):
        client("SADD", f"a:{n}", 1)
        client("SET", f"b:{n}", 1)
    tab = visit(port, "keys", prefix="a:")
    expect_tree(tab, "All keys 40", "-a: 20", "-b: 20")
    delete_prefix(tab, "all shards", "20 keys")
    tab.submit("Delete keys")
    expect_tree(tab, "All keys 20", "-b: 20")
    assert sum(client("EXISTS", f"a:{n}") for n in range(20)) == 0


class DefaultAshlar(Ashlar):
    def command(self):
        return [self.program, "--dir", self.dir, "--port", str(self.port), *self.flags]


SHAPES = {
    "flat": "'SET', 'key:' .. n, n",
    "nested": "'SET', 'user:' .. math.floor(n / 2) .. (n % 2 == 0 and ':cart' or ':name'), n",
    "tenants": "'HSET', 'tenant' .. n % 90 .. ':order:' .. n, 'total', n",
    "hexadecimal": "'SET', redis.sha1hex(n), n",
    "binary": "'SET', struct.pack('<I4', n) .. 'padding', n",
}


@pytest.mark.long
@pytest.mark.parametrize("shape", SHAPES)
def test_the_tree_and_the_list_of_many_keys_open_within_a_second(visit, tmp_path, request, shape):
    def seconds_to_open():
        """For the page with its tree and list, and then for each of two levels."""
        times = [time.monotonic()]
        tab = visit(port, "keys")
        rows = tab.page.locator("[role=treeitem]")
        rows.nth(1).waitFor()
        tab.see("Keys 1–50")
        times.append(time.monotonic())
        for depth in (2, 3):
            tab.page.locator(f"[aria-level='{depth}'][aria-expanded]").first().press("Enter")
            tab.page.locator(f"[aria-level='{depth + 1}']").first().waitFor()
            times.append(time.monotonic())
        tab.page.goto("about:blank")
        return [round(end - start, 2) for start, end in zip(times, times[1:])]

    keys = int(os.environ.get("ASHLAR_CONSOLE_KEYS", 20_000_000))
    port = AdminPort(free_port())
    server = DefaultAshlar(tmp_path / "server", "--admin-port", port.port).start()
    request.addfinalizer(lambda: (server.kill(), shutil.rmtree(server.dir)))
    client = server.connect()
    fill(client, SHAPES[shape], keys)
    client("MSET", "~last:1", 1, "~last:2", 1)
    total = sum(branch[1] for branch in level(client, ""))
    assert 0.9 * keys < total < 1.1 * keys
    assert level(client, "~last") == [(b"~last:", 2, 1, 0)]
    rounds = [seconds_to_open() for _ in range(3)]
    server.stop()
    server.start()
    port.wait()
    print(f"{shape}: about {total} keys; {rounds} s; just after a restart {seconds_to_open()} s")

    name, deleted, *_ = level(server.connect(), "")[0]
    tab = visit(port, "keys", prefix="".join(f"\\x{byte:02x}" for byte in name))
    delete_prefix(tab)
    tab.submit("Delete keys")
    tab.see("No keys with this prefix")
    left = sum(branch[1] for branch in level(server.connect(), ""))
    assert abs(total - deleted - left) < 0.02 * keys
    assert all(statistics.median(step) < 1 for step in zip(*rounds))
