// The heads of collections: their mark survives every copy, the embedded API never takes one for a
// plain value, and a folder that may hold one has format version 3.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <ostream>
#include <string>
#include <vector>

#include "api/database_internals.h"
#include "api/engine_backend.h"
#include "api/engine_transaction.h"
#include "base/chunked_string.h"
#include "base/coding.h"
#include "care/repair.h"
#include "env/sim/sim_env.h"
#include "index/index_keys.h"
#include "support/expect.h"
#include "support/random.h"
#include "support/recipe.h"
#include "support/stored_entries.h"
#include "version/current_file.h"
#include "version/manifest.h"
#include "wal/log_format.h"

namespace ashlar::collection_heads_test {
namespace {

using namespace std::chrono_literals;
using Keys = std::vector<std::string>;

constexpr std::string_view kMemberKey = "\xff\xff\x02member";
constexpr std::size_t kBudget = Options::kMinimumMemoryBudget;

struct Stored {
  std::string value;
  uint64_t expiry = 0;

  friend bool operator==(const Stored&, const Stored&) = default;
  friend std::ostream& operator<<(std::ostream& out, const Stored& stored) {
    return out << stored.value.size() << " bytes, expiry " << stored.expiry;
  }
};
using Entries = std::map<std::string, Stored>;

Keys keys_of(Cursor& cursor) {
  Keys keys;
  for (; cursor.valid(); cursor.next()) keys.emplace_back(cursor.entry().key);
  EXPECT_OK(cursor.status());
  return keys;
}

Entries read_all(const Database& database) {
  Entries entries;
  const auto transaction = begin_stored(database);
  const auto cursor = transaction->new_cursor({.heads = true});
  for (; cursor->valid(); cursor->next()) {
    entries[std::string(cursor->entry().key)] = {std::string(cursor->entry().value),
                                                 TransactionState::expiry_at(*cursor)};
  }
  EXPECT_OK(cursor->status());
  return entries;
}

bool has_collection_format(Env& env, const std::string& folder) {
  const uint64_t number = read_current(env, folder).value();
  const std::string name = file_name(FileType::kManifest, number);
  bool found = false;
  EXPECT_OK(read_manifest(read_file(env, join_path(folder, name)).value(), number, name,
                          [&](uint64_t, const VersionEdit& edit) {
                            found = found || edit.has_collection_format;
                            return Status();
                          }));
  return found;
}

std::unique_ptr<Database> open_on(SimEnv& sim, const std::string& folder,
                                  const std::string& archive = {}) {
  return Database::open(folder, {.memory_budget = kBudget, .log_archive = archive, .env = &sim})
      .value();
}

std::string numbered(uint64_t number) {
  return "k" + std::to_string(10'000 + number);
}

class Heads : public testing::Test {
 protected:
  Heads() {
    sim_.record_history(false);
    reopen();
  }

  void reopen(const std::string& archive = {}) {
    db_.reset();
    db_ = open_on(sim_, "/db", archive);
  }
  Engine& engine() { return DatabaseInternals::engine(*db_); }
  bool is_tagged(const std::string& folder = "/db") { return has_collection_format(sim_, folder); }
  std::chrono::system_clock::time_point from_now(std::chrono::milliseconds time) {
    return std::chrono::system_clock::time_point(std::chrono::milliseconds(engine().now_ms()) +
                                                 time);
  }
  // The heads of these tests are arbitrary bytes, which verify() reports and repair() deletes.
  void expect_sound() {
    EXPECT_EQ(dynamic_cast<api::EngineBackend&>(DatabaseInternals::backend(*db_))
                  .verify_files_and_indexes()
                  .value()
                  .problems,
              Keys{});
  }

  // Heads that are stored inline, in a value file, and in a file of their own.
  void write_samples(const std::string& prefix) {
    ASSERT_OK(db_->set(prefix + "plain", "1"));
    ASSERT_OK(put_head(*db_, prefix + "expiring", "e", engine().now_ms() + 1'000'000'000));
    for (const uint32_t bytes : {0U, 100U, 5'000U, 1'100'000U}) {
      ASSERT_OK(put_head(*db_, prefix + std::to_string(bytes), Recipe{bytes, bytes}.make()));
    }
    ASSERT_OK(put_stored(*db_, std::string(kMemberKey) + prefix, "m"));
  }
  // In a bottom table, in a run and in the WAL.
  Entries write_samples_everywhere() {
    write_samples("a");
    EXPECT_OK(db_->compact());
    write_samples("b");
    EXPECT_OK(db_->flush());
    write_samples("c");
    Entries entries = read_all(*db_);
    EXPECT_EQ(std::ranges::count_if(entries, [](auto& e) { return marks_head(e.second.expiry); }),
              15);
    return entries;
  }
  void expect_copy(const std::string& folder, const Entries& expected) {
    EXPECT_TRUE(is_tagged(folder));
    EXPECT_EQ(read_all(*open_on(sim_, folder)), expected);
  }
  RepairReport repair_to(const std::string& folder) {
    db_.reset();
    RepairReport report;
    const auto finish = [&](const std::string& copy, RepairReport*) {
      const auto opened = Database::open(copy, {.memory_budget = kBudget, .env = &sim_});
      if (!opened.ok()) return opened.status();
      const Keys problems = dynamic_cast<api::EngineBackend&>(DatabaseInternals::backend(**opened))
                                .verify_files_and_indexes()
                                .value()
                                .problems;
      return problems.empty() ? Status() : Status::corruption(problems.front());
    };
    EXPECT_OK(repair_and_finish("/db", folder, {.memory_budget = kBudget, .env = &sim_}, finish,
                                &report));
    return report;
  }

  SimEnv sim_{1};
  std::unique_ptr<Database> db_;
};

// --- The embedded API ----------------------------------------------------------------------------

// `reader` is a Database or a Transaction.
template <typename Reader>
void expect_wrong_type(Reader& reader, const std::string& key) {
  EXPECT_CODE(reader.get(key), kWrongType);
  EXPECT_NE(reader.get(key).status().message().find("'" + key + "'"), std::string_view::npos);
  EXPECT_CODE(reader.get_many({"absent", key}), kWrongType);
  EXPECT_CODE(reader.get_path(key, "$"), kWrongType);
  EXPECT_CODE(reader.update(key, Update().set("$.a", "1")), kWrongType);
  EXPECT_CODE(reader.increment(key), kWrongType);
  EXPECT_CODE(reader.compare_and_set(key, "1", "2"), kWrongType);
  EXPECT_CODE(reader.compare_and_set(key, std::nullopt, "2"), kWrongType);
  EXPECT_TRUE(reader.exists(key).value());
  EXPECT_EQ(reader.ttl(key).value(), std::nullopt);
  EXPECT_EQ(reader.expires_at_ms(key).value(), std::nullopt);
  EXPECT_EQ(reader.count().value(), 0U);
}

TEST_F(Heads, HaveNoPlainValue) {
  for (const std::size_t padding : {0, 5'000, 1'100'000}) {
    const std::string value = "1" + std::string(padding, ' ');
    ASSERT_OK(put_head(*db_, "head", value));
    for (int stage = 0; stage < 3; ++stage) {
      if (stage > 0) ASSERT_OK(stage == 1 ? db_->flush() : db_->compact());
      expect_wrong_type(*db_, "head");
      EXPECT_CODE(db_->get_pinned("head"), kWrongType);
      Transaction transaction = db_->begin();
      expect_wrong_type(transaction, "head");
      EXPECT_EQ(read_all(*db_), (Entries{{"head", {value, kHeadMark}}}));
    }
  }
}

TEST_F(Heads, HaveNoPlainValueInTheTransactionThatWritesThem) {
  ASSERT_OK(db_->set("head", "1"));
  const auto state = begin_stored(*db_);
  ASSERT_OK(state->set_until("head", "1", kHeadMark));
  Transaction transaction(std::make_shared<api::EngineTransaction>(state));
  expect_wrong_type(transaction, "head");
}

TEST_F(Heads, AreOverwrittenAndDeletedLikeAnyKey) {
  for (const char* key : {"set", "del", "range"}) ASSERT_OK(put_head(*db_, key, "h"));
  ASSERT_OK(db_->set("set", "plain"));
  ASSERT_OK(db_->del("del"));
  ASSERT_OK(db_->del_range("r", "s"));
  EXPECT_CODE(db_->get("range"), kNotFound);
  EXPECT_EQ(read_all(*db_), (Entries{{"set", {"plain", 0}}}));
}

TEST_F(Heads, KeepTheirMarkWhenTheExpiryChanges) {
  const std::string value(5'000, 'h');
  ASSERT_OK(put_head(*db_, "head", value));
  ASSERT_OK(db_->flush());
  const uint64_t deadline = engine().now_ms() + 60'000;
  ASSERT_OK(db_->expire("head", from_now(60s)));
  EXPECT_EQ(read_all(*db_), (Entries{{"head", {value, head_expiry(deadline)}}}));
  EXPECT_EQ(db_->expires_at_ms("head").value(), deadline);
  EXPECT_EQ(db_->ttl("head").value(), 60s);
  EXPECT_EQ(db_->begin().ttl("head").value(), 60s);
  ASSERT_OK(db_->persist("head"));
  sim_.advance(61s);
  EXPECT_EQ(read_all(*db_), (Entries{{"head", {value, kHeadMark}}}));
  ASSERT_OK(db_->expire("head", from_now(1s)));
  sim_.advance(1s);
  EXPECT_CODE(db_->get("head"), kNotFound);
  EXPECT_EQ(db_->increment("head").value(), 1);
}

TEST_F(Heads, CannotBeMadeThroughThePublicCalls) {
  Batch batch;
  batch.set_until("a", "1", kHeadMark);
  batch.set_until("b", "1", UINT64_MAX);
  batch.set("c", "1", std::chrono::milliseconds::max());
  ASSERT_OK(db_->write(batch));
  EXPECT_EQ(db_->count().value(), 3U);
  ASSERT_OK(db_->transact([&](Transaction& transaction) { return transaction.write(batch); }));
  ASSERT_OK(db_->set("d", "1", {.ttl = std::chrono::milliseconds::max()}));
  ASSERT_OK(db_->expire("d", std::chrono::system_clock::time_point::max()));
  ASSERT_OK(db_->set(kMemberKey, "a user's key, which is escaped"));
  EXPECT_EQ(db_->count().value(), 5U);
  EXPECT_FALSE(is_tagged());
}

TEST_F(Heads, ThatExpiredAreCompactedAwayWithoutAWrite) {
  const auto transaction = begin_stored(*db_);
  for (uint64_t i = 0; i < 2'000; ++i) {
    const uint64_t deadline = i < 100 ? 0 : engine().now_ms() + 600'000;
    ASSERT_OK(transaction->set_until(numbered(i), std::string(200, 'h'), head_expiry(deadline)));
  }
  ASSERT_OK(transaction->commit());
  ASSERT_OK(db_->compact());
  EXPECT_EQ(db_->statistics().tiers.back().entries, 2'000U);
  for (int i = 0; i < 100; ++i) {
    sim_.advance(10s);
    sim_.run_background();
  }
  EXPECT_EQ(db_->statistics().tiers.back().entries, 100U);
  EXPECT_EQ(read_all(*db_).size(), 100U);
}

// With large memtables, a flush keeps WAL segments full of large values as value files.
TEST_F(Heads, AreReadFromSegmentsThatBecameValueFiles) {
  db_.reset();
  db_ = Database::open("/large", {.memory_budget = std::size_t{512} << 20, .env = &sim_}).value();
  Entries expected;
  for (uint32_t i = 0; i < 300; ++i) {
    const std::string key = numbered(i * 7 % 300);
    expected[key] = {Recipe{i, 80'000}.make(), kHeadMark};
    ASSERT_OK(put_head(*db_, key, expected[key].value));
  }
  ASSERT_OK(db_->flush());
  EXPECT_TRUE(std::ranges::any_of(sim_.files_below("/large"), [&](const std::string& path) {
    return path.ends_with(".values") &&
           load<uint32_t>(sim_.contents(path).value().data() + 4) == kSegmentMagic;
  }));
  EXPECT_EQ(read_all(*db_), expected);
  expect_sound();
  db_.reset();
  EXPECT_EQ(read_all(*open_on(sim_, "/large")), expected);
}

// --- Indexes and queries -------------------------------------------------------------------------

TEST_F(Heads, AreNoDocuments) {
  const std::string document = R"({"n": 1})";
  const std::string large = document + std::string(5'000, ' ');
  ASSERT_OK(db_->set("document", document));
  ASSERT_OK(put_head(*db_, "before", document));
  ASSERT_OK(put_head(*db_, "large", large));
  ASSERT_OK(db_->flush());
  EXPECT_EQ(db_->count_where("", "n = 1").value(), 1U);
  ASSERT_OK(db_->create_index("by_n", {.fields = {"n"}, .unique = true}));
  ASSERT_OK(put_head(*db_, "after", document));
  ASSERT_OK(db_->expire("after", from_now(60s)));
  EXPECT_EQ(db_->update_where("", "n = 1", R"({"seen": true})").value(), 1U);
  expect_sound();

  // Each way of replacing a head leaves the entry of the document with the same bytes alone.
  ASSERT_OK(db_->set("before", R"({"n": 2})"));
  ASSERT_OK(db_->del("large"));
  Batch batch;
  batch.set("after", "{}");
  batch.del("absent");
  ASSERT_OK(db_->write(batch));
  EXPECT_EQ(db_->count_where("", "n = 1").value(), 1U);
  expect_sound();

  ASSERT_OK(put_head(*db_, "document", document));
  EXPECT_EQ(db_->count_where("", "n = 1").value(), 0U);
  ASSERT_OK(db_->set("another", document));
  ASSERT_OK(db_->del_range("d", "e"));
  EXPECT_EQ(db_->count_where("", "n = 1").value(), 1U);
  expect_sound();
}

// --- Cursors -------------------------------------------------------------------------------------

// Scans that skip the head must not record the deleted keys around it as one empty stretch.
TEST_F(Heads, AmongDeletedKeysStayVisibleAfterScansSkippedThem) {
  for (const bool commits : {false, true}) {
    for (uint64_t i = 0; i <= 400; ++i) ASSERT_OK(db_->set(numbered(i), "v"));
    ASSERT_OK(put_head(*db_, numbered(100), "stored"));
    auto transaction = begin_stored(*db_);
    for (uint64_t i = 0; i <= 400; ++i) {
      if (i != 100 && i != 200) ASSERT_OK(transaction->del(numbered(i)));
    }
    ASSERT_OK(transaction->set_until(numbered(300), "own", kHeadMark));
    if (commits) {
      ASSERT_OK(transaction->commit());
      transaction = begin_stored(*db_);
    }
    for (int round = 0; round < 8; ++round) {
      CursorBounds bounds{.from = "k", .to = "l", .reverse = round % 2 != 0};
      EXPECT_EQ(keys_of(*transaction->new_cursor(bounds)), Keys{numbered(200)});
      bounds.heads = true;
      Keys all{numbered(100), numbered(200), numbered(300)};
      if (bounds.reverse) std::ranges::reverse(all);
      EXPECT_EQ(keys_of(*transaction->new_cursor(bounds)), all);
    }
  }
}

// Random writes, compared with a map.
class HeadsModel : public Heads {
 protected:
  static constexpr uint64_t kKeys = 300;

  void write_some(TransactionState& transaction) {
    const uint64_t first = random_.below(kKeys);
    const uint64_t end = first + 1 + random_.below(random_.one_in(3) ? 80 : 3);
    const uint64_t kind = random_.below(8);
    if (kind == 0) {
      ASSERT_OK(transaction.del_range(numbered(first), numbered(end)));
    }
    for (uint64_t i = first; i < end; ++i) {
      model_.erase(numbered(i));
      if (kind == 0) continue;
      if (kind < 4) {
        ASSERT_OK(transaction.del(numbered(i)));
        continue;
      }
      const uint64_t deadline = random_.one_in(8) ? transaction.now_ms() + 5'000 : 0;
      Stored stored{Recipe{random_.next(), random_.one_in(20) ? 2'000U : 20U}.make(),
                    kind == 4 || random_.one_in(30) ? head_expiry(deadline) : deadline};
      if (stored.value.starts_with(kChunkedStringType)) stored.value[0] = 'v';
      ASSERT_OK(transaction.set_until(numbered(i), stored.value, stored.expiry));
      model_[numbered(i)] = stored;
    }
  }

  Keys expected_keys(const CursorBounds& bounds, uint64_t now_ms) const {
    Keys keys;
    for (const auto& [key, stored] : model_) {
      const bool is_shown =
          !has_expired(stored.expiry, now_ms) && (bounds.heads || !marks_head(stored.expiry));
      if (is_shown && key >= bounds.from && before_end(key, bounds.to)) keys.push_back(key);
    }
    if (bounds.reverse) std::ranges::reverse(keys);
    keys.resize(std::min<uint64_t>(keys.size(), bounds.limit));
    return keys;
  }

  // `open` makes a cursor for bounds. The same bounds recur, so that empty stretches are used.
  template <typename Open>
  void check_scans(uint64_t now_ms, const Open& open) {
    CursorBounds bounds{.from = numbered(random_.below(4) * kKeys / 4),
                        .to = random_.one_in(2) ? "" : numbered(kKeys),
                        .reverse = random_.one_in(2),
                        .limit = random_.one_in(2) ? UINT64_MAX : 1 + random_.below(20),
                        .user_keys = random_.one_in(2),
                        .keys_only = random_.one_in(4)};
    for (const bool heads : {false, false, false, true}) {
      bounds.heads = heads;
      ASSERT_EQ(keys_of(*open(bounds)), expected_keys(bounds, now_ms));
    }
  }

  void check_lookups(TransactionState& transaction) {
    for (const auto& [key, stored] : model_) {
      if (has_expired(stored.expiry, transaction.now_ms()) || !random_.one_in(10)) continue;
      const bool wants_plain = random_.one_in(2);
      Stored found;
      ASSERT_OK(transaction.get_entry(key, wants_plain, &found.value, &found.expiry));
      const bool has_value = wants_plain || marks_head(stored.expiry);
      ASSERT_EQ(found, (Stored{has_value ? stored.value : "", stored.expiry}));
    }
  }

  void maintain() {
    sim_.advance(200ms);
    if (random_.one_in(3)) sim_.run_background();
    if (random_.one_in(15)) ASSERT_OK(db_->flush());
    if (random_.one_in(25)) ASSERT_OK(db_->compact());
    if (random_.one_in(60)) reopen();
  }

  Random random_{test_seed()};
  Entries model_;
};

TEST_F(HeadsModel, ScansAndLookupsAgreeWithIt) {
  for (int round = 0; round < 600 && !HasFailure(); ++round) {
    const auto transaction = begin_stored(*db_);
    for (uint64_t left = 1 + random_.below(3); left > 0; --left) {
      write_some(*transaction);
      check_scans(transaction->now_ms(),
                  [&](auto& bounds) { return transaction->new_cursor(bounds); });
    }
    check_lookups(*transaction);
    ASSERT_OK(transaction->commit());
    maintain();
    for (int i = 0; i < 3; ++i) {
      const uint64_t now_ms = engine().now_ms();
      check_scans(now_ms,
                  [&](auto& bounds) { return engine().new_cursor(bounds, nullptr, now_ms); });
    }
  }
  expect_sound();
}

// --- Format version 3 ----------------------------------------------------------------------------

TEST_F(Heads, OtherWritesLeaveTheFormatAlone) {
  ASSERT_OK(db_->create_index("by_n", {.fields = {"n"}}));
  ASSERT_OK(db_->set("document", R"({"n": 1})", {.ttl = 1h}));
  const auto transaction = begin_stored(*db_);
  ASSERT_OK(transaction->savepoint("start"));
  ASSERT_OK(transaction->set_until("undone", "h", kHeadMark));
  ASSERT_OK(transaction->rollback_to("start"));
  ASSERT_OK(transaction->del(kMemberKey));
  ASSERT_OK(transaction->del_range("\xff\xff\x02", "\xff\xff\x06"));
  ASSERT_OK(transaction->commit());
  ASSERT_OK(db_->checkpoint("/copy"));
  repair_to("/repaired");
  for (const char* folder : {"/db", "/copy", "/repaired"}) EXPECT_FALSE(is_tagged(folder));
}

TEST_F(Heads, EachSystemKeyOfTheServerRaisesTheFormat) {
  for (const char prefix : {'\x02', '\x03', '\x04', '\x05'}) {
    const std::string folder = "/db" + std::to_string(prefix);
    ASSERT_OK(put_stored(*open_on(sim_, folder), std::string("\xff\xff") + prefix, "v"));
    EXPECT_TRUE(is_tagged(folder));
  }
}

TEST_F(Heads, TheFormatIsWrittenOnceAndOutlivesThem) {
  ASSERT_OK(put_head(*db_, "head", "h"));
  sim_.inject({.call = SimCall::kWrite, .lasting = true, .path_part = "MANIFEST"});
  ASSERT_OK(put_head(*db_, "head", "again"));
  sim_.clear_faults();
  ASSERT_OK(db_->del("head"));
  ASSERT_OK(db_->compact());
  reopen();
  EXPECT_TRUE(is_tagged());
  repair_to("/repaired");
  expect_copy("/repaired", {});
}

TEST_F(Heads, NoPowerCutLeavesOneWithoutTheFormat) {
  sim_.record_history(true);
  ASSERT_OK(put_head(*db_, "head", "h"));
  const std::size_t acknowledged = sim_.operation_count();
  ASSERT_OK(db_->flush());
  SimCrash crash = sim_.crash_points();
  SimRandom random(1);
  for (std::size_t at = 0; at <= crash.operation_count(); ++at) {
    crash.advance_to(at);
    for (int image = 0; image < 4; ++image) {
      const auto after =
          sim_.restart(image == 0 ? crash.killed() : crash.image(crash.random_fates(&random)), at);
      const bool was_tagged = has_collection_format(*after, "/db");
      const Entries found = read_all(*open_on(*after, "/db"));
      if (found.empty() && at < acknowledged) continue;
      ASSERT_EQ(found, (Entries{{"head", {"h", kHeadMark}}})) << at;
      ASSERT_TRUE(was_tagged) << at;
    }
  }
}

TEST_F(Heads, AreNotWrittenIfTheFormatCannotBe) {
  ASSERT_OK(db_->set("plain", "1"));
  sim_.inject({.call = SimCall::kSync, .path_part = "MANIFEST"});
  EXPECT_CODE(put_head(*db_, "head", "h"), kIoError);
  sim_.inject({.lasting = true, .code = StatusCode::kNoSpace, .path_part = "MANIFEST"});
  EXPECT_CODE(put_head(*db_, "head", "h"), kNoSpace);
  EXPECT_TRUE(engine().is_out_of_space());
  const auto deletion = begin_stored(*db_);
  ASSERT_OK(deletion->del("plain"));
  ASSERT_OK(deletion->del(kMemberKey));
  ASSERT_OK(deletion->commit());
  EXPECT_EQ(read_all(*db_), Entries{});
  sim_.clear_faults();
  ASSERT_OK(put_head(*db_, "head", "h"));
  EXPECT_TRUE(is_tagged());
  EXPECT_FALSE(engine().is_out_of_space());
}

TEST_F(Heads, AReadOnlyDatabaseKeepsItsFormat) {
  db_.reset();
  db_ = Database::open("/db", {.memory_budget = kBudget, .read_only = true, .env = &sim_}).value();
  EXPECT_CODE(put_head(*db_, "head", "h"), kReadOnly);
  EXPECT_FALSE(is_tagged());
}

// --- Copies --------------------------------------------------------------------------------------

TEST_F(Heads, SurviveCrashesCheckpointsBackupsAndRepair) {
  sim_.record_history(true);
  const Entries expected = write_samples_everywhere();
  EXPECT_EQ(read_all(*open_on(*sim_.after_kill(2), "/db")), expected);
  EXPECT_EQ(read_all(*open_on(*sim_.after_power_cut(3), "/db")), expected);
  ASSERT_OK(db_->checkpoint("/copy"));
  expect_copy("/copy", expected);
  EXPECT_TRUE(repair_to("/repaired").complete());
  expect_copy("/repaired", expected);
  reopen();
  ASSERT_OK(db_->backup("/backup"));
  ASSERT_OK(restore_backup("/backup", "/restored", {.memory_budget = kBudget, .env = &sim_}));
  expect_copy("/restored", expected);
}

TEST_F(Heads, PointInTimeRestoreRaisesTheFormatWhenItReachesOne) {
  reopen("/backup/log");
  ASSERT_OK(db_->backup("/backup"));
  ASSERT_OK(db_->set("early", "1"));
  sim_.advance(10s);
  RestoreOptions options{.to_us = sim_.wall_clock_us(), .memory_budget = kBudget, .env = &sim_};
  sim_.advance(10s);
  const Entries expected = write_samples_everywhere();
  db_.reset();
  EXPECT_EQ(restore_backup("/backup", "/early", options).value().commits_replayed, 1U);
  EXPECT_FALSE(is_tagged("/early"));
  options.to_us = sim_.wall_clock_us();
  ASSERT_OK(restore_backup("/backup", "/late", options));
  expect_copy("/late", expected);
}

TEST_F(Heads, RepairWithoutAManifestFindsTheFormatFromTheEntries) {
  const Entries expected = write_samples_everywhere();
  db_.reset();
  for (const std::string& path : sim_.files_below("/db")) {
    if (path.find("MANIFEST") != std::string::npos) ASSERT_OK(sim_.erase(path));
  }
  EXPECT_EQ(repair_to("/repaired").manifest, RepairReport::Manifest::kMissing);
  expect_copy("/repaired", expected);
}

TEST_F(Heads, RepairThatDropsTheIndexesKeepsTheMembers) {
  const Entries expected = write_samples_everywhere();
  ASSERT_OK(put_stored(*db_, definition_key(1), "no definition"));
  ASSERT_OK(put_stored(*db_, entries_begin(1) + "entry", "x"));
  const RepairReport report = repair_to("/repaired");
  ASSERT_FALSE(report.notes.empty());
  EXPECT_TRUE(report.notes.back().starts_with("the indexes were left out"));
  expect_copy("/repaired", expected);
}

}  // namespace
}  // namespace ashlar::collection_heads_test
