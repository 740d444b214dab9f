// The public calls give the same results after open(), and after connect() in each of its roles.
#include <fcntl.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <future>

#include "api/database_internals.h"
#include "ashlar/c.h"
#include "ashlar/error.h"
#include "ashlar/immediate.h"
#include "ashlar/retry.h"
#include "connect/folder_server.h"
#include "support/child_process.h"
#include "support/expect.h"
#include "support/temporary_folder.h"
#include "types/bulk_writer.h"

namespace ashlar::same_results_test {
namespace {

using namespace std::chrono_literals;
using Texts = std::vector<std::string>;

const Options kSmall{.memory_budget = 64 << 20, .durability = Durability::kProcess};

// "key=value key=value", or the keys or values alone; the status if that is a failure.
template <typename Range>
std::string shown(const Range& range) {
  std::string text;
  for (const auto& row : range) {
    if (!text.empty()) text += ' ';
    if constexpr (requires { row.key; }) {
      text.append(row.key).append("=").append(row.value);
    } else {
      text.append(row);
    }
  }
  return range.status().ok() ? text : range.status().to_string();
}

class SameResults : public testing::TestWithParam<std::string> {
 protected:
  void SetUp() override { start(); }

  void start() {
    if (GetParam() == "Exclusive") {
      db = Database::open(path, kSmall).value();
      return;
    }
    if (GetParam() == "Guest") holder = Database::connect(path, {kSmall}).value();
    if (GetParam() == "ServerFolder") start_server();
    db = Database::connect(is_server() ? start_server() : path, {kSmall}).value();
  }

  void stop() {
    EXPECT_OK(Database::close(std::move(db)));
    holder.reset();
    server.reset();
    std::filesystem::remove(path + "/SERVER");
  }

  std::string start_server() {
    const std::string log = folder / "log";
    const char* const program = std::getenv("ASHLAR_SERVER");
    server = std::make_unique<ChildProcess>([&] {
      ::dup2(::creat(log.c_str(), 0600), STDERR_FILENO);
      return ::execl(program != nullptr ? program : ASHLAR_SERVER_PROGRAM, "ashlar-server", "--dir",
                     path.c_str(), "--port", "0", "--admin-port", "0", "--memory", "64M",
                     "--durability", "process", nullptr) == 0;
    });
    EXPECT_TRUE(eventually([&] { return sharing::read_url_file(path).has_value(); }))
        << file_bytes(log);
    return sharing::read_url_file(path).value_or(client::Url()).to_string();
  }

  static bool is_server() { return GetParam() == "Server"; }

  // The keys n:10000 and up hold {"n":0} and up.
  void add_numbers(int count) {
    Batch batch;
    for (int n = 0; n < count; ++n) {
      batch.set("n:" + std::to_string(10000 + n), "{\"n\":" + std::to_string(n) + "}");
    }
    ASSERT_OK(db->write(batch));
  }

  void add_users() {
    ASSERT_OK(db->set("u:1", R"({"age":30,"city":"Oslo"})"));
    ASSERT_OK(db->set("u:2", R"({"age":17,"city":"Rome"})"));
    ASSERT_OK(db->set("u:3", R"({"age":45,"city":"Oslo"})"));
  }

  TemporaryFolder folder;
  const std::string path = folder / "db";
  std::unique_ptr<ChildProcess> server;
  std::unique_ptr<Database> holder;
  std::unique_ptr<Database> db;
};

INSTANTIATE_TEST_SUITE_P(Connect, SameResults,
                         testing::Values("Exclusive", "Holder", "Guest", "Server", "ServerFolder"),
                         [](const auto& mode) { return mode.param; });

TEST_P(SameResults, AFailureHasItsSubject) {
  add_users();
  EXPECT_EQ(
      db->create_index("city", {.prefix = "u:", .fields = {"city"}, .unique = true}).subject(),
      "city");
  ASSERT_OK(db->create_index("it's age", {.prefix = "u:", .fields = {"age"}, .unique = true}));
  EXPECT_EQ(db->set("u:4", R"({"age":30})").subject(), "it's age");
  EXPECT_EQ(duplicate_index(db->update_where("u:", "age = 17", R"({"age":45})").status()),
            "it's age");
  const QueryOptions upsert{.upsert = true, .upsert_key = "u:1"};
  const Status taken = db->update_where("u:", "age = 1", R"({"a":1})", upsert).status();
  EXPECT_CODE(taken, kDuplicate);
  EXPECT_EQ(duplicate_index(taken), "");

  Transaction late = db->begin();
  ASSERT_OK(late.increment("n").status());
  ASSERT_OK(db->set("n", "5"));
  const Status conflict = late.commit();
  EXPECT_CODE(conflict, kConflict);
  EXPECT_EQ(conflict.subject(), GetParam().starts_with("Server") ? "" : "n");
}

TEST_P(SameResults, ARetryRepeatsConflictsUpToItsLimit) {
  const auto attempts_until_end = [&](int retries, int disturbed, StatusCode expected) {
    int attempts = 0;
    for (Retry retry(*db, {}, retries);;) {
      Transaction tx = retry.begin();
      EXPECT_OK(tx.increment("n").status());
      if (++attempts <= disturbed) {
        EXPECT_OK(db->increment("n", 100).status());
      }
      const StatusCode code = tx.commit().code();
      if (retry.after(code)) continue;
      EXPECT_EQ(code, expected);
      return attempts;
    }
  };
  EXPECT_EQ(attempts_until_end(5, 2, StatusCode::kOk), 3);
  EXPECT_EQ(attempts_until_end(2, 9, StatusCode::kConflict), 3);
  EXPECT_EQ(attempts_until_end(0, 9, StatusCode::kConflict), 1);
  EXPECT_EQ(*db->get("n"), "601");

  Retry retry(*db);
  Transaction abandoned = retry.begin();
  ASSERT_OK(abandoned.set("k", "v"));
  EXPECT_FALSE(retry.after(StatusCode::kAborted));
  EXPECT_FALSE(abandoned.is_open());
  EXPECT_FALSE(*db->exists("k"));
}

TEST_P(SameResults, OnlyReadsInThisProcessAreAnsweredImmediately) {
  add_users();
  const bool is_local = !GetParam().starts_with("Server");
  const Snapshot snapshot = db->snapshot();
  Transaction tx = db->begin();
  const std::function<Status()> calls[] = {
      [&] { return db->get("u:1").status(); },
      [&] { return db->get("u:1", {&snapshot}).status(); },
      [&] { return db->prefix("u:").status(); },
      [&] { return db->find_one("u:", "age = 30").status(); },
      [&] { return db->begin().exists("u:1").status(); },
      [&] { return tx.get("u:1").status(); },
      [&] { return tx.increment("n").status(); },
  };
  for (const auto& call : calls) {
    Status status;
    EXPECT_EQ(run_immediately([&] { status = call(); }), is_local);
    EXPECT_EQ(status.code(), is_local ? StatusCode::kOk : StatusCode::kBusy);
  }
  // A refusal leaves the transaction as it was.
  EXPECT_EQ(*tx.increment("n"), is_local ? 2 : 1);
  EXPECT_FALSE(run_immediately([&] { EXPECT_CODE(tx.commit(), kBusy); }));
  ASSERT_OK(tx.commit());
  EXPECT_EQ(*db->get("n"), is_local ? "2" : "1");
  ASSERT_OK(db->begin_transaction());
  ASSERT_OK(db->set("bound", "v"));
  EXPECT_FALSE(run_immediately([&] { EXPECT_CODE(db->commit(), kBusy); }));
  ASSERT_OK(db->commit());
  EXPECT_TRUE(*db->exists("bound"));
}

TEST_P(SameResults, KeysAndCounters) {
  const std::string odd("\xff\xff\x0c\0\r\n", 6);
  const std::string huge(3 << 20, 'x');
  ASSERT_OK(db->set("a", "", {.durability = Durability::kDisk}));
  ASSERT_OK(db->set(odd, huge));
  EXPECT_TRUE(db->get_pinned(odd)->view() == huge);
  EXPECT_EQ(db->keys("").to_vector(), (Texts{"a", odd}));
  EXPECT_EQ(*db->get_many({"a", "b", "a"}), (api::Values{"", std::nullopt, ""}));
  EXPECT_TRUE(db->get_many({})->empty());
  ASSERT_OK(db->del("a"));
  EXPECT_FALSE(*db->exists("a"));
  EXPECT_EQ(db->get("a").status().to_string(), "not found: no such key");
  EXPECT_EQ(db->set("", "v").to_string(), "invalid argument: key is empty");
  EXPECT_CODE(db->get(std::string(65537, 'k')), kTooLarge);

  ASSERT_OK(db->set("n", "007"));
  EXPECT_EQ(*db->increment("n", -9), -2);
  EXPECT_CODE(db->increment("n", INT64_MIN), kInvalidArgument);
  EXPECT_FALSE(*db->compare_and_set("n", std::nullopt, "1"));
  EXPECT_TRUE(*db->compare_and_set("n", "-2", ""));
  EXPECT_TRUE(*db->compare_and_set("n", "", std::nullopt));
  EXPECT_EQ(*db->count(), 1U);
}

TEST_P(SameResults, ExpiryAndBatches) {
  constexpr uint64_t kLaterMs = 4'102'444'800'000;
  Batch batch;
  for (const char* key : {"a", "b", "c", "d"}) batch.set(key, "1");
  batch.del_range("b", "d");
  batch.set_until("c", "{}", kLaterMs);
  batch.set_until("d", "1", 0);
  batch.del("e");
  ASSERT_OK(db->write(batch, {.ttl = 1h}));
  EXPECT_EQ(shown(db->prefix("")), "a=1 c={}");
  EXPECT_GT(*db->ttl("a"), 59min);
  ASSERT_OK(db->update("c", Update().set("x.y", "19.90").append("z", "1").pop_last("z")));
  EXPECT_EQ(*db->get_path("c", "x"), R"({"y":19.90})");
  EXPECT_EQ(*db->expires_at_ms("c"), kLaterMs);
  EXPECT_CODE(db->update("none", Update().increment("n")), kNotFound);
  ASSERT_OK(db->persist("a"));
  EXPECT_EQ(*db->increment("a", 1, {.ttl = 1h}), 2);
  EXPECT_EQ(*db->ttl("a"), std::nullopt);
  EXPECT_EQ(*db->increment("new", 1, {.ttl = 1h}), 1);
  EXPECT_GT(*db->ttl("new"), 59min);
  ASSERT_OK(db->expire("new", {}));
  EXPECT_CODE(db->ttl("new"), kNotFound);
  EXPECT_CODE(db->persist("new"), kNotFound);
  EXPECT_EQ(db->set("a", "", {.ttl = -1ms}).message(), "ttl is negative: -1 ms");
  EXPECT_CODE(db->del_range("b", "a"), kInvalidArgument);
  batch.del("");
  EXPECT_CODE(db->write(batch), kInvalidArgument);
  EXPECT_EQ(*db->get("a"), "2");
  ASSERT_OK(db->write(Batch()));
  ASSERT_OK(db->del_range("", ""));
  EXPECT_EQ(*db->count(), 0U);
}

TEST_P(SameResults, RangesAndSnapshotsKeepTheirMoment) {
  add_numbers(2500);
  const EntryRange range = db->prefix("n:");
  const DocumentRange documents = db->find("n:", "n >= 100");
  const Snapshot before = db->snapshot();
  ASSERT_OK(db->del_range("n:10003", "n:12499"));
  EXPECT_EQ(range.to_vector().size(), 2500U);
  EXPECT_EQ(documents.to_vector().size(), 2400U);
  EXPECT_EQ(db->snapshot().sequence(), before.sequence() + 1);
  EXPECT_EQ(shown(db->keys("n:", {.reverse = true, .limit = 2})), "n:12499 n:10002");
  EXPECT_EQ(shown(db->keys("n:", {true, 2, &before})), "n:12499 n:12498");
  EXPECT_EQ(shown(db->range("n:10002", "n:12499")), R"(n:10002={"n":2})");
  EXPECT_EQ(shown(db->range("z", "a")) + shown(db->prefix("", {.limit = 0})), "");
  auto counted = std::async(std::launch::async, [&] { return *db->count("n:", {&before}); });
  EXPECT_EQ(*db->count_where("n:", "n < 50", {.snapshot = &before}), 50U);
  EXPECT_EQ(*db->get("n:10007", {&before}), R"({"n":7})");
  EXPECT_EQ(counted.get(), 2500U);

  const auto other = Database::open(folder / "other", kSmall).value();
  const Snapshot foreign = other->snapshot();
  EXPECT_CODE(db->get("k", {&foreign}), kInvalidArgument);
  EXPECT_CODE(other->get("k", {&before}), kInvalidArgument);
}

TEST_P(SameResults, TransactionsAreSerializable) {
  for (const Isolation isolation : {Isolation::kSerializable, Isolation::kSnapshot}) {
    Transaction first = db->begin({isolation});
    Transaction second = db->begin({isolation});
    ASSERT_OK(db->set("elsewhere", "1"));
    ASSERT_OK(first.set("a", std::to_string(*first.count("b"))));
    ASSERT_OK(second.set("b", second.get("a").value_or("none")));
    ASSERT_OK(first.commit());
    EXPECT_EQ(second.commit().code(),
              isolation == Isolation::kSnapshot ? StatusCode::kOk : StatusCode::kConflict);
    EXPECT_FALSE(second.is_open());
    EXPECT_EQ(second.get("a").status().message(), "the transaction has ended");
  }
  const auto count_up = [&] {
    for (int i = 0; i < 20; ++i)
      EXPECT_OK(db->transact([](auto& in) { return in.increment("n"); }));
  };
  std::thread other(count_up);
  count_up();
  other.join();
  EXPECT_EQ(*db->get("n"), "40");
  EXPECT_CODE(db->begin({.read_only = true}).del("n"), kInvalidArgument);
  Transaction brief = db->begin({.age_limit = 1ms});
  EXPECT_TRUE(eventually([&] { return brief.del("n").is(StatusCode::kAborted); }));
  EXPECT_CODE(brief.commit(), kAborted);
  ASSERT_OK(db->begin().del("n"));
  EXPECT_TRUE(*db->exists("n"));
}

TEST_P(SameResults, ABoundTransactionCoversItsThreadAndItsRangesSeeWritesAhead) {
  add_numbers(9);
  EXPECT_CODE(db->commit(), kInvalidArgument);
  ASSERT_OK(db->begin_transaction());
  EXPECT_CODE(db->begin_transaction(), kInvalidArgument);
  std::string seen;
  for (const std::string_view key : db->keys("n:", {.limit = 7})) {
    seen += key.back();
    if (key.back() == '3') {
      ASSERT_OK(db->del_range("n:10004", "n:10006"));
    }
    if (key.back() == '6') {
      ASSERT_OK(db->set("n:10006x", ""));
    }
  }
  EXPECT_EQ(seen, "01236x7");
  ASSERT_OK(db->savepoint("kept"));
  EXPECT_EQ(*db->delete_where("n:", "{}"), 7U);
  EXPECT_EQ(std::async(std::launch::async, [&] { return *db->count(); }).get(), 9U);
  EXPECT_CODE(db->rollback_to("other"), kNotFound);
  ASSERT_OK(db->rollback_to("kept"));
  ASSERT_OK(db->commit());
  EXPECT_EQ(*db->count(), 8U);
}

TEST_P(SameResults, Queries) {
  add_users();
  QueryOptions by_age{.sort = {descending("age")}, .fields = {"age"}};
  EXPECT_EQ(shown(db->find("u:", "age > 18", by_age)), R"(u:3={"age":45} u:1={"age":30})");
  const DocumentRange first = db->find("u:", "", by_age);
  EXPECT_THROW(first.resume_token(), Error);
  EXPECT_EQ((*first.begin()).key, "u:3");
  by_age.after = first.resume_token();
  by_age.skip = 1;
  const DocumentRange rest = db->find("u:", "", by_age);
  EXPECT_EQ(shown(rest), R"(u:2={"age":17})");
  EXPECT_EQ(shown(db->find("u:", "", {.sort = by_age.sort, .after = rest.resume_token()})), "");
  EXPECT_EQ(shown(db->distinct("u:", "city")), R"("Oslo" "Rome")");
  EXPECT_EQ(shown(db->group("u:", {{"city"}, {sum("age", "s")}})),
            R"({"city":"Oslo","s":75} {"city":"Rome","s":17})");
  EXPECT_EQ(shown(db->group("u:", {{}, {count()}}, "", {.limit = 2})), R"({"count":3})");
  EXPECT_EQ(shown(db->group("u:", {{"city"}, {}})), R"({"city":"Oslo"} {"city":"Rome"})");
  EXPECT_EQ(shown(db->group("u:", {})), "{}");
  EXPECT_EQ(shown(db->find("u:", "", {.sort = {"-$key"}, .limit = 2, .fields = {}})),
            "u:3={} u:2={}");
  EXPECT_CODE(db->find("u:", "age >").status(), kInvalidArgument);
  std::string key = "unset";
  const QueryOptions upsert{.upsert = true, .upsert_key = "u:4", .upserted_key = &key};
  EXPECT_EQ(*db->update_where("u:", "age > 18", R"({"$inc":{"age":1}})", upsert), 2U);
  EXPECT_EQ(key, "");
  EXPECT_EQ(*db->update_where("u:", "age = 5", R"({"$set":{"x":1}})", upsert), 1U);
  EXPECT_EQ(*db->get(key), R"({"age":5,"x":1})");
  EXPECT_EQ(*db->delete_where("u:", "age < 31"), 2U);

  add_numbers(1500);
  EXPECT_TRUE(shown(db->find("n:", "", {.progress = [](uint64_t) { return false; }}))
                  .starts_with("aborted"));
  EXPECT_FALSE(db->delete_where("n:", "n > 9", {.progress = [](uint64_t) { return false; }}).ok());
  EXPECT_EQ(*db->update_where("n:", "n > 9", "{}", {.progress = [](uint64_t) { return true; }}),
            1490U);
}

TEST_P(SameResults, IndexesAndMaintenance) {
  add_users();
  ASSERT_OK(
      db->create_index("age", {.prefix = "u:", .fields = {descending("age")}, .unique = true}));
  ASSERT_OK(db->rebuild_index("age"));
  const IndexInfo index = db->indexes()->at(0);
  EXPECT_TRUE(index.state == IndexState::kReady && index.options.fields.at(0).descending);
  const Explanation plan = *db->explain("u:", "age = 17", {.plan = "index age"});
  EXPECT_TRUE(plan.text.find("age") != std::string::npos && plan.json.starts_with("{"));
  Batch batch;
  batch.del("u:3");
  batch.set("u:4", R"({"age":17})");
  EXPECT_CODE(db->write(batch), kDuplicate);
  Transaction checked = db->begin({.immediate_uniqueness = true});
  EXPECT_CODE(checked.write(batch), kDuplicate);
  ASSERT_OK(checked.commit());
  EXPECT_EQ(shown(db->keys("")), "u:1 u:2 u:3");

  ASSERT_OK(db->sync());
  ASSERT_OK(db->flush());
  ASSERT_OK(db->compact());
  EXPECT_GT(db->statistics().flushes, 0U);
  EXPECT_EQ(db->verify()->problems, Texts());
  EXPECT_FALSE(db->is_outdated());
  ASSERT_OK(db->drop_index("age"));
  EXPECT_CODE(db->drop_index("age"), kNotFound);
  const StatusCode code = is_server() ? StatusCode::kUnsupported : StatusCode::kOk;
  EXPECT_EQ(db->wait_for_background().code(), server != nullptr ? StatusCode::kUnsupported : code);
  EXPECT_EQ(db->backup(folder / "backups").status().code(), code);
  ASSERT_EQ(db->checkpoint(folder / "copy").code(), code);
  if (!is_server()) {
    EXPECT_EQ(*Database::open(folder / "copy", kSmall).value()->count(), 3U);
  }
}

TEST_P(SameResults, ChangeFeed) {
  ChangeFeed feed = *db->changes({.prefix = "u:"});
  const Snapshot start = db->snapshot();
  EXPECT_FALSE(feed.next(0ms)->has_value());
  ASSERT_OK(db->set("other", "1"));
  ASSERT_OK(db->set("u:1", "1"));
  ASSERT_OK(db->del("u:1"));
  const ChangeSet first = *feed.next();
  EXPECT_EQ(first.changes, (std::vector<Change>{{Change::Kind::kSet, "u:1", "1"}}));
  EXPECT_EQ(first.sequence, start.sequence() + 2);
  ChangeFeed resumed = *db->changes({.after = feed.token()});
  EXPECT_EQ(resumed.next()->changes, feed.next()->changes);
  EXPECT_EQ(db->changes({.snapshot = &start})->next()->changes,
            (std::vector<Change>{{Change::Kind::kSet, "other", "1"}}));
  EXPECT_CODE(db->changes({.after = "nonsense"}), kInvalidArgument);
  const std::jthread interrupter([&] { feed.interrupt(); });
  EXPECT_CODE(feed.next(), kAborted);
}

// Each key is named as its type, and gets the members 1299 down to 1000 with rising scores.
void write_collections(const Database& database) {
  using enum redis::KeyType;
  auto writer = *redis::BulkWriter::open(DatabaseInternals::engine(database),
                                         DatabaseInternals::indexes(database));
  for (const redis::KeyType type : {kHash, kList, kSet, kSortedSet}) {
    ASSERT_OK(writer.begin({0, to_string(type)}, type, 0));
    for (int n = 0; n < 300; ++n) {
      redis::Element element{{std::to_string(1299 - n)}, n + 0.1};
      if (type == kHash) element.texts.emplace_back("v");
      ASSERT_OK(writer.add(element));
    }
    ASSERT_OK(writer.finish({}));
  }
  ASSERT_OK(writer.commit());
}

TEST_P(SameResults, Collections) {
  using Element = CollectionValue::Element;
  stop();
  write_collections(**Database::open(path, kSmall));
  start();
  EXPECT_EQ(db->get_collection("hash")->elements.at(1), (Element{"1001", "v"}));
  EXPECT_EQ(db->get_collection("list")->elements.at(1), Element{"1298"});
  EXPECT_EQ(db->begin().get_collection("set")->elements.at(299), Element{"1299"});
  const Snapshot before = db->snapshot();
  ASSERT_OK(db->set("zset", "plain"));
  const CollectionValue scores = *db->get_collection("zset", {&before});
  EXPECT_EQ(scores.type, CollectionValue::Type::kSortedSet);
  EXPECT_EQ(scores.elements.at(1), (Element{"1298", "", 1.1}));
  EXPECT_CODE(db->get_collection("zset"), kWrongType);
  EXPECT_CODE(db->get_collection("none"), kNotFound);
  EXPECT_CODE(db->get_many({"zset", "hash"}), kWrongType);
}

TEST_P(SameResults, CollectionsInC) {
  stop();
  write_collections(**Database::open(path, kSmall));
  if (GetParam() != "Exclusive" && GetParam() != "Holder") start();
  ashlar_db* handle = nullptr;
  const std::string target = is_server() ? db->path() : path;
  ASSERT_EQ(GetParam() == "Exclusive" ? ashlar_open(target.c_str(), nullptr, &handle)
                                      : ashlar_connect(target.c_str(), nullptr, &handle),
            ASHLAR_OK);
  const auto last_element = [&](std::string_view key, int type) -> CollectionValue::Element {
    ashlar_collection* read = nullptr;
    if (ashlar_get_collection(handle, nullptr, key.data(), key.size(), &read) != ASHLAR_OK)
      return {ashlar_error_message()};
    const std::unique_ptr<void, void (*)(void*)> owner(read, ashlar_free);
    EXPECT_TRUE(read->type == type && read->count == 300);
    const ashlar_element& last = read->elements[read->count - 1];
    return {{last.member, last.member_size}, {last.value, last.value_size}, last.score};
  };
  EXPECT_EQ(last_element("hash", ASHLAR_HASH), (CollectionValue::Element{"1299", "v"}));
  EXPECT_EQ(last_element("list", ASHLAR_LIST).member, "1000");
  EXPECT_EQ(last_element("set", ASHLAR_SET).member, "1299");
  EXPECT_EQ(last_element("zset", ASHLAR_SORTED_SET).score, 299.1);
  EXPECT_EQ(ashlar_close(handle), ASHLAR_OK);
}

}  // namespace
}  // namespace ashlar::same_results_test
