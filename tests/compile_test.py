"""What the compiler says about right and wrong uses of the public headers."""
import re
import shutil
import subprocess
from pathlib import Path

import pytest

INCLUDE = Path(__file__).resolve().parent.parent / "include"
PRELUDE = """
#include <ashlar/batch_job.h>
#include <ashlar/call_scope.h>
#include <ashlar/database.h>
#include <ashlar/repair.h>
#include <atomic>
#include <filesystem>
#include <functional>
#include <iostream>
#include <set>
using namespace ashlar;
std::ostream& operator<<(std::ostream& out, StatusCode) { return out; }
struct Record { char name[8]; bool flag : 1; };
extern Database* db; extern Transaction tx; extern ChangeFeed feed;
extern std::filesystem::path path; extern std::vector<std::string> keys; extern std::string s;
struct [[gnu::packed]] Packed { char tag; const char* data; };
struct Counter { operator int64_t(); };
template <typename E> requires std::is_enum_v<E> std::ostream& operator<<(std::ostream&, E);
extern Packed packed; extern char unbounded[];
extern Record record; extern int number;
void use(const auto&...) {}
"""
RIGHT = [
    'auto r = db->exists("k"); if (!r) return; if (r && *r) return',
    'if (db->exists("k").value() || db->get("k") || db->set("k", "v")) return',
    'use(tx.prefix("a", true, 2), tx.range("a", {}, {}, 2), tx.keys("a", record.flag))',
    'std::atomic<bool> flag; std::atomic<int> n; use(tx.prefix("a", flag), db->increment("k", n))',
    'use(db->increment("k", -1), db->increment("k", s.size()), db->increment("k", {}))',
    'use(db->set(s + "x", db->get_pinned("k").value()), db->set("k", {}), db->get({}))',
    'use(db->set(packed.data, record.name), db->get(unbounded), tx.get(path, &s))',
    'use(db->increment("k", Counter())); std::cout << IndexState::kReady',
    'use(db->compare_and_set("k", {}, s), db->compare_and_set("k", "a", std::nullopt))',
    'use(tx.compare_and_set("k", std::optional(s), std::string_view(s)))',
    'use(db->get_many({"a", "b"}), db->get_many({}), get_each(*db, {"a", s}), get_each(*db, {}))',
    'use(db->get_many(keys), tx.get_many(std::set<std::string>()), get_each(*db, keys))',
    'std::vector<std::optional<std::string>> v; use(db->get_many(keys, &v), tx.get_many(keys, &v))',
    'use(Database::open(path), Database::connect(path / "a"), db->backup(path))',
    'use(db->checkpoint(path), restore_backup(path, path), repair(path, path, {}, nullptr))',
    'std::cout << Status() << Status().code() << db->get_pinned("k").value()',
    'use(std::bind_front(&Database::set, db)("k", s, WriteOptions{}), &Database::open)',
    'auto scan = &Transaction::prefix; use((tx.*scan)("a", false, 2))',
    'auto cats = db->prefix("a"); for (Entry cat : cats | std::views::take(2)) use(cat)',
    'use(std::ranges::take_view<KeyRange>(db->keys("a"), 2).base().status())',
]
WARNED = {
    'if (db->exists("k")) return': ".value()",
    'if (!db->insert("k", "v")) return': ".value()",
    'while (tx.compare_and_set("k", "a", "b")) return': ".value()",
    'use(tx.insert("k", "v") ? 1 : 2)': ".value()",
    'if (db->count("a")) return': ".value()",
    'if (db->ttl("k")) return': ".value()",
    'if (feed.next(std::chrono::seconds(1))) return': ".value()",
    'use(tx.prefix("cat:", 2))': "not a limit",
    'use(tx.range("a", "b", keys.size()))': "not a limit",
    'use(tx.keys("a", "b"))': "not a limit",
    'use(db->increment("k", 0.5))': "fraction",
}
REFUSED = [
    'use(db->set("balance", 0))', 'use(tx.insert("k", nullptr))', 'use(db->add("k", NULL))',
    'use(db->set("k", {"name", "Alice"}))', 'use(tx.set("k", {{"name", "Alice"}}))',
    'use(db->set("k", {"age", 30}))', 'use(db->get({"name", "Alice"}))',
    'use(db->set("k", {"ok", true}))', 'use(db->set("k", {s.c_str(), "Alice"}))',
    'Batch().set("k", 0)', 'Update().set("n", 0)', 'Update().merge({"name", "Alice"})',
    'use(db->find("a", {{"name", "Alice"}}))', 'use(tx.delete_where("a", 0))',
    'use(db->compare_and_set("k", nullptr, "v"))', 'use(db->compare_and_set("k", {{"a", "b"}}, s))',
    'use(db->get(0))', 'use(tx.get(0, &s))', 'use(db->del(0))', 'use(db->range("a", nullptr))',
    'use(tx.update(0, Update()))', 'use(QueryOptions{.sort = {"age", 0}})',
]
FIRST_LINE = PRELUDE.count("\n") + 1


@pytest.fixture(params=["g++", "clang++-22"])
def diagnose(request):
    if shutil.which(request.param) is None:
        pytest.skip(f"needs {request.param}")

    def compiled(source, *flags):
        limit = ["-ferror-limit=0"] * request.param.startswith("clang")
        return subprocess.run(
            [request.param, "-std=c++23", "-fsyntax-only", "-Wall", "-Wextra", "-Wconversion",
             "-Wpedantic", *limit, f"-I{INCLUDE}", *flags, "-xc++", "-"],
            input=source, capture_output=True, text=True, timeout=300).stderr
    return compiled


def program(statements):
    return PRELUDE + "".join(f"void f{at}() {{ {each}; }}\n" for at, each in enumerate(statements))


def messages(output, kind):
    """Maps the number of a statement to what the compiler says at its line."""
    return {int(line) - FIRST_LINE: text
            for line, text in re.findall(rf"^<stdin>:(\d+):\d+: {kind}: (.*)", output, re.M)}


def test_only_likely_mistakes_get_a_warning(diagnose):
    output = diagnose(program([*WARNED, *RIGHT]), "-Wno-sign-conversion")
    warnings = messages(output, "warning")
    assert len(re.findall("warning:|error:", output)) == len(WARNED), output
    assert [each for at, (each, advice) in enumerate(WARNED.items())
            if advice not in warnings.get(at, "")] == []


def test_one_macro_turns_the_warnings_off(diagnose):
    assert diagnose(program(WARNED), "-DASHLAR_NO_USAGE_WARNINGS") == ""


def test_what_is_not_text_is_refused(diagnose):
    output = diagnose(program(REFUSED))
    errors = messages(output, "error")
    assert [each for at, each in enumerate(REFUSED) if at not in errors] == []


@pytest.mark.parametrize("header, body, flags, advice", [
    *((name, "", ["-std=c++20"], "needs C++23") for name in ("ashlar", "database")),
    ("ashlar", "", ["-fno-exceptions"], "needs exceptions"),
    ("database", "ashlar::Status s = db.transact([](auto& tx) { (void)tx.del(\"k\"); });", [],
     "must return a Status"),
    ("key", "ashlar::make_key(\"price\", 1.5);", [], "a text, an integer or a time"),
])
def test_a_mistake_gets_one_message(diagnose, header, body, flags, advice):
    output = diagnose(f"#include <ashlar/{header}.h>\n#include <ashlar/database.h>\n"
                      f"void f(ashlar::Database& db) {{ {body} }}", *flags)
    errors = re.findall("error: (.*)", output)
    assert len(errors) == 1 and advice in errors[0], output


def test_the_interface_for_bytes_needs_no_exceptions(diagnose):
    assert diagnose('#include <ashlar/database.h>\n#include <ashlar/key.h>\n'
                    'auto f(ashlar::Database& db) { return db.get(ashlar::make_key("a", 1)); }',
                    "-fno-exceptions") == ""
