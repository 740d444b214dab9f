// A library without ICU must not damage the collated indexes of one that has it.
//
//   without_icu create|check FOLDER    linked with ICU
//   without_icu use FOLDER             linked without it, between those two
#include <ashlar/c.h>
#include <ashlar/database.h>
#include <ashlar/repair.h>

#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <source_location>

namespace {

using ashlar::Database;
using Place = std::source_location;

constexpr uint64_t kDocuments = 20'000;

void expect(bool holds, const std::string& found = "", Place place = Place::current()) {
  if (holds) return;
  std::cerr << "line " << place.line() << " failed: " << found << '\n';
  std::abort();
}

template <typename Outcome>
void works(const Outcome& outcome, Place place = Place::current()) {
  expect(outcome.ok(), ashlar::status_of(outcome).to_string(), place);
}

template <typename Outcome>
void is_refused(const Outcome& outcome, Place place = Place::current()) {
  const ashlar::Status status = ashlar::status_of(outcome);
  expect(status.is(ashlar::StatusCode::kUnsupported) &&
             status.message().find("ASHLAR_ICU=OFF") != std::string_view::npos,
         status.to_string(), place);
}

ashlar::IndexOptions by_name(const char* prefix) {
  return {.prefix = prefix, .fields = {"name"}, .unique = true, .collation = "nocase"};
}

void create() {
  const auto db = Database::open("db").value();
  ashlar::Batch many;
  for (uint64_t i = 0; i < kDocuments; ++i)
    many.set("many:" + std::to_string(i), R"({"name":"n)" + std::to_string(i) + R"("})");
  works(db->write(many));
  works(db->set("user:1", R"({"name":"Zoe"})"));
  works(db->set("user:2", R"({"name":"adam"})"));
  works(db->create_index("users", by_name("user:")));
  works(db->create_index("dropped", by_name("pet:")));
  ashlar::IndexOptions unfinished = by_name("many:");
  unfinished.wait = false;
  works(db->create_index("unfinished", unfinished));
}

void expect_refusals(Database& db) {
  is_refused(db.set("user:3", R"({"name":"ZOE"})"));
  is_refused(db.set("many:1", R"({"name":"other"})"));
  is_refused(db.del("user:1"));
  is_refused(db.del_range("user:1", "user:2"));
  is_refused(db.expire("user:1", std::chrono::system_clock::now() + std::chrono::hours(1)));
  is_refused(db.update_where("user:", "{}", R"({"name":"Eve"})"));
  is_refused(db.delete_where("user:", "{}"));
  is_refused(db.transact([](ashlar::Transaction& tx) { return tx.set("user:1", "text"); }));
  is_refused(db.create_index("new", by_name("new:")));
  is_refused(db.rebuild_index("users"));
  is_refused(db.rebuild_index("unfinished"));
  is_refused(db.verify());
  const auto ignoring_case = db.count_where("user:", R"({"name":{"$ieq":"zoe"}})");
  expect(ignoring_case.status().message().find("$ieq needs ICU") != std::string_view::npos);
  is_refused(db.find_one("user:", "", {.sort = {"name"}, .collation = "en"}));
  char* words = nullptr;
  expect(ashlar_words("some text", &words) == ASHLAR_UNSUPPORTED);
}

void use() {
  auto db = Database::open("db").value();
  expect_refusals(*db);
  expect(db->count_where("user:", "name = 'Zoe'").value() == 1);
  expect(db->find_one("user:", "", {.sort = {"name"}, .collation = "simple"})->key == "user:1");
  expect(!db->count_where("user:", "name = 'Zoe'", {.plan = "index users"}).ok());
  works(db->drop_index("dropped"));
  works(db->set("pet:1", R"({"name":"Tom"})"));
  works(db->create_index("plain", {.prefix = "user:", .fields = {"name"}}));
  works(db->compact());
  works(db->checkpoint("copy"));
  works(db->backup("backups"));
  works(Database::close(std::move(db)));
  works(ashlar::restore_backup("backups", "restored"));
  ashlar::RepairReport report;
  is_refused(ashlar::repair("db", "repaired", {}, &report));
  expect(!std::filesystem::exists("repaired"));
}

void check(const char* path) {
  const auto db = Database::open(path).value();
  ashlar::IndexOptions unfinished = by_name("many:");
  unfinished.exist_ok = true;
  works(db->create_index("unfinished", unfinished));
  expect(db->verify().value().problems.empty());
  expect(db->count().value() == kDocuments + 3);
  expect(db->count_where("user:", "name = 'Zoe'", {.plan = "index users"}).value() == 1);
  expect(db->set("user:3", R"({"name":"ZOE"})").is(ashlar::StatusCode::kDuplicate));
  expect(db->set("many:x", R"({"name":"N7"})").is(ashlar::StatusCode::kDuplicate));
}

}  // namespace

int main(int argc, char** argv) {
  std::error_code error;
  if (argc == 3) std::filesystem::current_path(argv[2], error);
  if (argc != 3 || error) return 2;
  const std::string_view step = argv[1];
  if (step == "create") {
    create();
  } else if (step == "use") {
    use();
  } else {
    for (const char* path : {"db", "copy", "restored"}) check(path);
  }
}
