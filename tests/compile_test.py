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
    'auto r = db->exists("k"); if (!r.ok()) return; if (*r) return',
    'auto n = db->count("a"); if (!n) return; if (auto value = db->get("k")) use(*value)',
    'use(db->prefix("a", {.reverse = number > 0}), db->keys("a", {true, 2}))',
    'RangeOptions how; how.reverse = !how.reverse; if (how.reverse == record.flag) return',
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
EXPLAINED = {
    'auto r = db->exists("k"); if (r) return': ".value()",
    'const auto r = tx.insert("k", "v"); use(!r)': ".ok()",
    'if (auto swapped = db->compare_and_set("k", "a", "b")) return': ".value()",
    'use(db->prefix("cat:", {1}))': "not a limit",
    'use(db->keys("cat:", {.reverse = number}))': "not a limit",
    'Update().upsert(60)': "not a limit or a TTL",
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
DOCUMENTS_PRELUDE = """
#include <ashlar/ashlar.h>
using namespace ashlar; using namespace std::chrono_literals;
extern Db db; extern Tx tx; extern DbSnapshot moment; extern DbBatch batch; extern int number;
"""
# For each kind of argument, a right value and wrong ones. A value, filter or patch of a type
# without a JSON form fails in a template; see test_a_mistake_gets_one_message.
ARGUMENTS = {
    "text": ['"a"', "0", "number", "nullptr", "true", "'a'", "std::nullopt", '{"a", "b"}'],
    "keys": ['{"a", "b"}', "1", '"a"', "{1, 2}"],
    "json": ['{{"a", 1}}'],
    "amount": ["2", "0.5", '"1"', "1s"],
    "when": ["1s", "60", "1.5s", '"1s"'],
    "batch": ["batch", '"a"', "1"],
    "body": ["[](Tx&) {}"],
    "action": ["[] {}"],
    "change": ["[](Json&) {}"],
    "write": ["{.ttl = 1s}", "60", "1s", "{.ttl = 60}", "{.expires = 1s}", "{.durability = 1}"],
    "patch": ["{.upsert = true}", "true", "{1}", "{.upsert = number}", "{.ttl = 60}"],
    "scan": ["{.limit = 2}", "2", "true", "{1}", "{number}", "{.reverse = 1}", "{.limit = -1}",
             "{.limit = 1.5}", '{.reverse = "no"}', "{.start = 1}"],
    "query": ['{.sort = {"a"}}', "2", '"a"', "{.sort = {1}}", "{.limit = -1}", '{.skip = "1"}',
              '{.order = {"a"}}', "{.fields = {1}}"],
    "grouping": ['{.by = {"a"}}', '"a"', "{.by = {1}}", '{.values = {"a"}}'],
    "index": ['{.fields = {"a"}}', '"a"', "{.fields = {1}}", "{.uniq = true}"],
    "job": ['{.job = "a"}', '"a"', "{.job = 1}", '{.name = "a"}'],
    "transaction": ["{.read_only = true}", "true", "{.isolation = 1}", "{.age_limit = 60}"],
    "feed": ['{.prefix = "a"}', "1", "{.after = 1}", '{.since = "a"}'],
    "open": ["{.read_only = true}", "true", "{.lock_wait = 60}", "{.create = true}"],
    "connect": ["{.timeout = 1s}", '"a"', "{.timeout = 60}", "{.read_only = true}"],
    "memory": ["{.size_limit = 1U << 24U}", '"a"', "{.limit = 1}"],
}
CALLS = [
    *(f"db.{name}(text)" for name in ("get", "get_collection", "exists", "ttl", "count",
                                      "savepoint", "rollback_to", "drop_index", "rebuild_index",
                                      "remove_batch_job")),
    *(f"db.{name}(text scan)" for name in ("keys", "prefix", "values")),
    *(f"db.{name}(text json query)"
      for name in ("find", "find_one", "count_where", "explain", "delete_where")),
    *(f"db.{name}(text text json query)" for name in ("count_by", "distinct")),
    *(f"db.{name}(text json json query)" for name in ("update_one", "update_where")),
    *(f"{name}(text json write)" for name in ("db.set", "db.add", "db.insert", "batch.set")),
    *(f"db.{name}(text write)" for name in ("del", "persist")),
    *(f"{name}(text text)" for name in ("db.get_path", "db.count_range", "batch.del_range")),
    *(f"db.{name}()" for name in ("commit", "rollback", "snapshot", "indexes", "batch_jobs",
                                  "database", "close")),
    *(f"batch.{name}()" for name in ("clear", "empty", "size", "bytes")),
    *(f"tx.{name}()" for name in ("commit", "rollback", "is_open", "transaction")),
    "db.get_many(keys)", "db.range(text text scan)", "db.group(text grouping json query)",
    "db.del_range(text text write)", "db.write(batch write)", "db.increment(text amount write)",
    "db.compare_and_set(text json json write)", "db.patch(text json patch)",
    "db.expire(text when write)", "db.transact(body transaction)", "db.begin(transaction)",
    "db.outside(action)", "db.modify(text change write)",
    "db.begin_transaction(transaction)", "db.changes(feed)", "db.create_index(text index json)",
    "db.update_where_in_batches(text json json job)", "db.delete_where_in_batches(text json job)",
    "moment.changes(text)", "batch.del(text)", "ashlar::open(text open)",
    "ashlar::connect(text connect)", "ashlar::memory(memory)",
]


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


def program(statements, prelude=PRELUDE):
    return prelude + "".join(f"void f{at}() {{ {each}; }}\n" for at, each in enumerate(statements))


def messages(output, kind, prelude=PRELUDE):
    """Maps the number of a statement to what the compiler says at its line."""
    return {int(line) - prelude.count("\n") - 1: text
            for line, text in re.findall(rf"^<stdin>:(\d+):\d+: {kind}: (.*)", output, re.M)}


def test_right_programs_compile_without_a_warning(diagnose):
    assert diagnose(program(RIGHT), "-Wno-sign-conversion") == ""


def test_a_mistake_is_an_error_that_gives_the_right_spelling(diagnose):
    output = diagnose(program(EXPLAINED))
    errors = messages(output, "error")
    assert len(re.findall("warning:|error:", output)) == len(EXPLAINED), output
    assert [each for at, (each, advice) in enumerate(EXPLAINED.items())
            if advice not in errors.get(at, "")] == []


def mistakes_in(call):
    """The call with one more argument, and with each wrong value in place of each argument."""
    name, arguments = re.fullmatch(r"(.*?)\((.*)\)", call).groups()
    kinds = arguments.split()
    right = [ARGUMENTS[kind][0] for kind in kinds]
    lists = [[*right, "1"]] + [[*right[:at], wrong, *right[at + 1:]]
                               for at, kind in enumerate(kinds) for wrong in ARGUMENTS[kind][1:]]
    return [f"(void){name}({', '.join(each)})" for each in [right, *lists]]


def test_each_mistyped_or_extra_argument_of_each_call_is_refused(diagnose):
    declared = re.findall(r"^(?:  |inline )(?:\[\[nodiscard]] )?(?!return|explicit)\w\S* (\w+)\(",
                          "".join(re.sub(r"(?ms)^ (private|protected):.*?^};|^struct On.*?^};", "",
                                         (INCLUDE / "ashlar" / name).read_text())
                                  for name in ("ashlar.h", "document_calls.h")), re.M)
    assert set(declared) - set(re.findall(r"(\w+)\(", " ".join(CALLS))) == set()
    statements = [mistakes_in(call) for call in CALLS]
    flat = [each for of_call in statements for each in of_call]
    output = diagnose(program(flat, DOCUMENTS_PRELUDE), "-w")
    refused = {flat[at] for at in messages(output, "error", DOCUMENTS_PRELUDE)}
    assert [right for right, *_ in statements if right in refused] == []
    assert [each for _, *wrong in statements for each in wrong if each not in refused] == []


def test_what_is_not_text_is_refused(diagnose):
    output = diagnose(program(REFUSED))
    errors = messages(output, "error")
    assert [each for at, each in enumerate(REFUSED) if at not in errors] == []


@pytest.mark.parametrize("header, body, flags, advice", [
    *((name, "", ["-std=c++20"], "needs C++23") for name in ("ashlar", "database")),
    ("ashlar", "", ["-fno-exceptions"], "needs exceptions"),
    ("database", "ashlar::Status s = db.transact([](auto& tx) { (void)tx.del(\"k\"); });", [],
     "must return a Status"),
    ("ashlar", "struct S {}; ashlar::memory().set(\"k\", S());", [], "-freflection"),
    ("ashlar", "struct S { int n; }; ashlar::memory().get<S>(\"k\");", [], "-freflection"),
    ("ashlar", "ashlar::memory().modify<int>(\"k\", [](int) {});", [], "must take T&"),
    ("ashlar", "} struct A { int a; }; NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(A, a)"
     "struct B : A { int b; }; void g() { ashlar::memory().set(\"k\", B());", [], "as its base"),
    ("ashlar", "ashlar::memory().set(\"k\", 0.1L);", [], "cast it to double"),
    ("key", "ashlar::make_key(\"price\", 1.5);", [], "a text, an integer or a time"),
])
def test_a_mistake_gets_one_message(diagnose, header, body, flags, advice):
    output = diagnose(f"#include <ashlar/{header}.h>\n#include <ashlar/database.h>\n"
                      f"void f(ashlar::Database& db) {{ {body} }}", *flags)
    errors = re.findall("error: (.*)", output)
    assert len(errors) == 1 and advice in errors[0], output


STRUCTS_PRELUDE = """
#include <ashlar/ashlar.h>
using namespace ashlar; using namespace std::chrono_literals;
enum class State { created, delivered }; enum class Colour { red };
struct Address { std::string city; };
struct Parcel { Address to; State state; int depot; Time due; std::vector<std::string> tags; };
constexpr auto p = fields<Parcel>; extern Db db;
struct View { std::string_view text; }; struct Raw { const char* text; };
class Private { int n; }; struct Twice : Address { std::string city; };
struct Vague { std::variant<int, long> n; };
"""
WRONG_FIELDS = [
    *(f'db.count_where("", {each})' for each in (
        "p.depto == 7", 'p.depot == "7"', 'p.depot == std::string_view("7")', "p.depot < 1.5",
        "p.to.city == 7", "p.to.city == p.to.city", "p.state == 1", "p.state == Colour::red",
        "p.state < State::delivered", 'p.due < "2026"', "p.due < 5s", "p.tags.contains(1)",
        'p.depot.in({"a"})', "p.depot == std::nullopt", "p.depot && p.depot == 1")),
    *(f'db.patch("k", {each})' for each in (
        'p.depot = "7"', "p.depot += 0.5", 'p.to.city += "a"', "p.tags.push(1)", "p.state = 1")),
    'db.find("", {}, {.sort = {-p.deu}})', 'db.find("", {}, {.fields = {p.to.ctiy}})',
    'db.create_index("i", {.fields = {p.deu}})',
]


def with_reflection(source):
    return subprocess.run(["g++", "-std=c++26", "-freflection", "-fsyntax-only", "-w",
                           f"-I{INCLUDE}", "-xc++", "-"],
                          input=source, capture_output=True, text=True, timeout=300).stderr


def test_a_misspelt_or_mistyped_field_does_not_compile():
    statements = ['db.count_where("", p.depot == 7)', *WRONG_FIELDS]
    output = with_reflection(program(statements, STRUCTS_PRELUDE))
    errors = messages(output, "error", STRUCTS_PRELUDE)
    assert [each for at, each in enumerate(statements) if at not in errors] == statements[:1]


def test_a_struct_that_could_not_be_read_back_gets_one_message():
    advice = {"View": "member text", "Raw": "member text", "Private": "private",
              "Twice": "stored as city", "Vague": "told apart"}
    statements = [f'db.set("k", {name}())' for name in advice]
    output = with_reflection(program(statements, STRUCTS_PRELUDE))
    errors = re.findall("error: (.*)", output)
    assert len(errors) == len(advice), output
    assert all(any(each in error for error in errors) for each in advice.values()), errors


def test_the_interface_for_bytes_needs_no_exceptions(diagnose):
    assert diagnose('#include <ashlar/database.h>\n#include <ashlar/key.h>\n'
                    'auto f(ashlar::Database& db) { return db.get(ashlar::make_key("a", 1)); }',
                    "-fno-exceptions") == ""
