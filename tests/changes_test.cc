// The change feed, and the backlog of old WAL that it reads.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "api/database_internals.h"
#include "ashlar/database.h"
#include "ashlar/repair.h"
#include "env/sim/sim_env.h"
#include "support/disk_sizes.h"
#include "support/expect.h"
#include "support/power_loss.h"
#include "support/random.h"
#include "support/recipe.h"
#include "support/stored_entries.h"
#include "support/temporary_folder.h"

namespace ashlar::changes_test {
namespace {

using namespace std::chrono_literals;
using Entries = std::map<std::string, std::pair<std::string, uint64_t>>;  // value and expiry
using Texts = std::vector<std::string>;

constexpr uint64_t kMiB = 1 << 20;
constexpr uint32_t kHugeBytes = 1'100'000;

void apply_changes(const ChangeSet& commit, Entries* entries) {
  for (const Change& change : commit.changes) {
    if (change.kind == Change::Kind::kSet) {
      (*entries)[change.key] = {change.value, change.expires_at_ms};
    } else if (change.kind == Change::Kind::kDeleteRange) {
      entries->erase(entries->lower_bound(change.key),
                     change.value.empty() ? entries->end() : entries->lower_bound(change.value));
    } else {
      entries->erase(change.key);
    }
  }
}

Entries entries_of(const Database& db, std::string_view prefix,
                   const Snapshot* snapshot = nullptr) {
  Entries entries;
  const auto all = db.prefix(prefix, {.snapshot = snapshot});
  for (const auto& [key, value] : all) {
    entries[std::string(key)] = {std::string(value),
                                 db.expires_at_ms(key, {snapshot}).value().value_or(0)};
  }
  EXPECT_OK(all.status());
  return entries;
}

Result<std::vector<ChangeSet>> drain(ChangeFeed& feed) {
  std::vector<ChangeSet> commits;
  while (true) {
    ASHLAR_TRY_ASSIGN(std::optional<ChangeSet> commit, feed.next(0ms));
    if (!commit) return commits;
    commits.push_back(std::move(*commit));
  }
}

// The first key of each commit.
Result<Texts> keys_in(ChangeFeed& feed) {
  ASHLAR_TRY_ASSIGN(const std::vector<ChangeSet> commits, drain(feed));
  Texts keys;
  for (const ChangeSet& commit : commits) keys.push_back(commit.changes.at(0).key);
  return keys;
}

Result<Texts> keys_after(const Database& db, const std::string& token) {
  ASHLAR_TRY_ASSIGN(ChangeFeed feed, db.changes({.after = token}));
  return keys_in(feed);
}

std::string token_now(const Database& db) {
  return db.changes().value().token();
}

class Feed : public testing::Test {
 protected:
  Feed() {
    sim_->record_history(false);
    options_.memory_budget = Options::kMinimumMemoryBudget;
    options_.durability = Durability::kProcess;
    options_.scrub_bytes_per_second = 0;
    reopen();
  }

  std::unique_ptr<Database> open(SimEnv& env, const std::string& path = "/db",
                                 bool read_only = false) const {
    Options options = options_;
    options.env = &env;
    options.read_only = read_only;
    return Database::open(path, options).value();
  }
  void reopen() {
    db_.reset();
    db_ = open(*sim_);
  }
  void restart(std::unique_ptr<SimEnv> after) {
    db_.reset();
    sim_ = std::move(after);
    sim_->record_history(false);
    reopen();
  }
  void restart_with_long_segments() {
    auto empty = std::make_unique<SimEnv>(1);
    empty->set_capacity(kTightDiskBytes);
    restart(std::move(empty));
  }

  // Overwrites a few keys, so that the database stays small while its WAL grows.
  void write_and_flush(uint64_t bytes) {
    const std::string value(500, 'x');
    Batch batch;
    for (int i = 0; i < 100; ++i) batch.set("filler" + std::to_string(i), value);
    for (uint64_t done = 0; done < bytes; done += 100 * value.size()) ASSERT_OK(db_->write(batch));
    ASSERT_OK(db_->flush());
  }
  Texts files_with(std::string_view part) {
    Texts paths = sim_->files_below("/db");
    std::erase_if(paths, [&](const std::string& path) { return path.find(part) == path.npos; });
    std::ranges::sort(paths);
    return paths;
  }
  void fill_disk() { sim_->set_capacity(sim_->used_bytes()); }

  std::unique_ptr<SimEnv> sim_ = std::make_unique<SimEnv>(1);
  Options options_;
  std::unique_ptr<Database> db_;
};

// Keeps a copy of the keys with a prefix. Each commit of the model test sets "count" to its number.
struct Consumer {
  void catch_up() {
    const auto commits = drain(*feed);
    ASSERT_OK(commits);
    for (const ChangeSet& commit : *commits) {
      ASSERT_GT(commit.sequence, std::exchange(sequence, commit.sequence));
      apply_changes(commit, &copy);
      if (!std::string_view("count").starts_with(prefix)) continue;
      ASSERT_EQ(copy["count"].first, std::to_string(++count));
    }
  }

  std::string prefix;
  bool is_read_only = false;
  std::unique_ptr<Database> view{};
  std::unique_ptr<ChangeFeed> feed{};
  std::string token{};
  Entries copy{};
  uint64_t sequence = 0;
  uint64_t count = 0;
};

class FeedModel : public Feed, public testing::WithParamInterface<Durability> {
 protected:
  std::string random_key() {
    constexpr std::string_view kStems[] = {"a", "doc:", "\xff", "\xff\xff", "\xff\xff\xff", "z"};
    return std::string(kStems[random_.below(6)]) + std::to_string(random_.below(8));
  }
  std::string random_value() {
    if (random_.one_in(60)) return Recipe{random_.next(), kHugeBytes}.make();
    if (random_.one_in(2)) return "{\"n\": " + std::to_string(random_.below(100)) + "}";
    return Recipe{random_.next(), random_value_bytes(random_, 60'000)}.make();
  }
  Batch random_batch() {
    Batch batch;
    for (uint64_t left = random_.between(1, 4); left > 0; --left) {
      const std::string key = random_key();
      const std::string other = random_key();
      if (random_.one_in(12)) {
        batch.del_range(std::min(key, other), random_.one_in(4) ? "" : std::max(key, other));
      } else if (random_.one_in(4)) {
        batch.del(key);
      } else {
        batch.set(key, random_value(), random_.one_in(5) ? 1000h : 0h);
      }
    }
    batch.set("count", std::to_string(++count_));
    return batch;
  }

  void connect() {
    for (Consumer& consumer : consumers_) {
      if (consumer.feed != nullptr) continue;
      if (consumer.is_read_only) consumer.view = open(*sim_, "/db", true);
      auto feed = (consumer.view ? consumer.view : db_)
                      ->changes({.prefix = consumer.prefix, .after = consumer.token});
      ASSERT_OK(feed);
      consumer.feed = std::make_unique<ChangeFeed>(std::move(*feed));
    }
  }
  static void disconnect(Consumer& consumer) {
    consumer.token = consumer.feed->token();
    consumer.feed.reset();
    consumer.view.reset();
  }
  void reopen_writer(bool is_killed) {
    for (Consumer& consumer : consumers_) {
      if (is_killed || !consumer.is_read_only) disconnect(consumer);
    }
    is_killed ? restart(sim_->after_kill(random_.next())) : reopen();
  }
  void disturb() {
    const uint64_t choice = random_.below(100);
    if (choice < 3) {
      ASSERT_OK(db_->flush());
    } else if (choice < 5) {
      ASSERT_OK(db_->compact());
    } else if (choice < 10) {
      reopen_writer(choice < 7);
    } else if (choice < 12) {
      if (!db_->drop_index("n").ok()) {
        ASSERT_OK(db_->create_index("n", {.prefix = "doc:", .fields = {"n"}}));
      }
    } else if (choice < 17) {
      disconnect(consumers_[random_.below(consumers_.size())]);
    } else if (choice < 25) {
      sim_->advance(1100ms);
      sim_->run_background();
    }
  }
  void check(Consumer& consumer) {
    consumer.catch_up();
    ASSERT_TRUE(consumer.copy == entries_of(*db_, consumer.prefix)) << abbreviate(consumer.prefix);
  }

  const uint64_t seed_ = test_seed();
  Random random_{seed_};
  uint64_t count_ = 0;
  std::vector<Consumer> consumers_;
};

TEST_P(FeedModel, EveryConsumerGetsEachCommitOnce) {
  SCOPED_TRACE(seed_text(seed_));
  options_.durability = GetParam();
  options_.log_retention = uint64_t{1} << 30;
  reopen();
  for (const char* prefix : {"", "c", "doc:", "\xff", "\xff\xff"}) consumers_.push_back({prefix});
  consumers_.push_back({.prefix = "", .is_read_only = true});
  for (uint64_t step = environment_number("ASHLAR_OPS", 400); step > 0; --step) {
    ASSERT_NO_FATAL_FAILURE(connect());
    ASSERT_OK(db_->write(random_batch()));
    if (random_.one_in(8)) {
      ASSERT_NO_FATAL_FAILURE(check(consumers_[random_.below(consumers_.size())]));
    }
    ASSERT_NO_FATAL_FAILURE(disturb());
  }
  ASSERT_NO_FATAL_FAILURE(connect());
  for (Consumer& consumer : consumers_) check(consumer);
  EXPECT_EQ(consumers_.front().count, count_);
  EXPECT_EQ(consumers_.back().count, count_);
  EXPECT_EQ(db_->verify().value().problems, Texts{});
}

INSTANTIATE_TEST_SUITE_P(Durabilities, FeedModel,
                         testing::Values(Durability::kProcess, Durability::kDisk));

TEST_F(Feed, ShowsEachKindOfChangeWithinThePrefix) {
  using Kind = Change::Kind;
  ChangeFeed feed = db_->changes({.prefix = "p"}).value();
  ChangeFeed all = db_->changes().value();
  Batch batch;
  batch.set_until("p1", "v", 4'000'000'000'000);
  batch.set("other", "v");
  batch.del("p2");
  ASSERT_OK(db_->write(batch));
  ASSERT_OK(db_->set("outside", "v"));
  ASSERT_OK(db_->del_range("a", ""));
  ASSERT_OK(put_head(*db_, "p3", "head"));
  const std::vector<ChangeSet> commits = drain(feed).value();
  ASSERT_EQ(commits.size(), 3U);
  EXPECT_EQ(commits[0].changes, (std::vector<Change>{{Kind::kSet, "p1", "v", 4'000'000'000'000},
                                                     {Kind::kDelete, "p2", ""}}));
  EXPECT_EQ(commits[0].timestamp_us, sim_->wall_clock_us());
  EXPECT_EQ(commits[1].changes, (std::vector<Change>{{Kind::kDeleteRange, "p", "q"}}));
  EXPECT_EQ(commits[2].changes, (std::vector<Change>{{Kind::kCollection, "p3", ""}}));
  EXPECT_EQ(drain(all).value().at(2).changes, (std::vector<Change>{{Kind::kDeleteRange, "a", ""}}));
}

TEST_F(Feed, ACommitOfPlainValuesStaysWholeAboveTheMemoryBudget) {
  const std::string token = token_now(*db_);
  const std::string value(Options::kMinimumMemoryBudget / 2 + 1, 'v');
  Batch batch;
  batch.set("a", value);
  batch.set("b", value);
  ASSERT_OK(db_->write(batch));
  const ChangeSet commit = db_->changes({.after = token}).value().next().value();
  EXPECT_EQ(commit.changes.size(), 2);
  EXPECT_FALSE(commit.has_more);
}

// Recovery replays only what follows the last flush, so what precedes it must have left the ring.
TEST_F(Feed, KeepsFlushedCommitsThatWereNotSyncedAtAKill) {
  ASSERT_OK(db_->set("before the feed", "v"));
  ASSERT_OK(db_->set("large", std::string(20'000, 'x')));
  ASSERT_OK(db_->flush());
  const std::string token = token_now(*db_);
  Texts keys;
  for (const bool flushes : {false, true}) {
    ASSERT_OK(db_->set(keys.emplace_back(std::to_string(keys.size())), std::string(20'000, 'x')));
    if (flushes) {
      ASSERT_OK(db_->flush());
    }
    restart(sim_->after_kill(1));
    const Result<Texts> found = keys_after(*db_, token);
    EXPECT_EQ(found.ok() ? *found : Texts{found.status().to_string()}, keys);
  }
}

TEST_F(Feed, KeepsOverwrittenHugeValuesAcrossCompactionAndReopening) {
  const std::string token = token_now(*db_);
  for (uint64_t i = 0; i < 3; ++i) ASSERT_OK(db_->set("k", Recipe{i, kHugeBytes}.make()));
  ASSERT_OK(db_->del("k"));
  ASSERT_OK(db_->compact());
  reopen();
  ASSERT_EQ(db_->statistics().value_files, 0U);
  ChangeFeed feed = db_->changes({.after = token}).value();
  const std::vector<ChangeSet> commits = drain(feed).value();
  ASSERT_EQ(commits.size(), 4U);
  for (uint64_t i = 0; i < 3; ++i) {
    EXPECT_TRUE((commits[i].changes.at(0).value == Recipe{i, kHugeBytes}.make()));
  }
}

TEST_F(Feed, RefusesMalformedForeignAndFutureTokens) {
  ASSERT_OK(db_->set("k", "v"));
  const std::string token = token_now(*db_);
  const auto other = open(*sim_, "/other");
  ASSERT_OK(other->set("k", "v"));
  const auto view = open(*sim_, "/db", true);
  for (const std::string& bad : {token_now(*other), token + "0", token + " ", token.substr(1),
                                 token.substr(0, 17) + "18446744073709551615",
                                 token.substr(0, 17) + "-1", std::string("0000000000000000-1")}) {
    EXPECT_CODE(db_->changes({.after = bad}), kInvalidArgument);
    EXPECT_CODE(view->changes({.after = bad}), kInvalidArgument);
  }
  const Snapshot own = db_->snapshot();
  EXPECT_CODE(db_->changes({.after = token, .snapshot = &own}), kInvalidArgument);
  EXPECT_CODE(other->changes({.snapshot = &own}), kInvalidArgument);
}

TEST_F(Feed, ACheckpointSharesOnlyTheTokensBeforeIt) {  // [HIST-1]
  const std::string shared = token_now(*db_);
  ASSERT_OK(db_->set("both", "v"));
  ASSERT_OK(db_->checkpoint("/copy"));
  const auto copy = open(*sim_, "/copy");
  ASSERT_OK(db_->set("original", "v"));
  ASSERT_OK(copy->set("copy", "v"));
  EXPECT_EQ(keys_after(*copy, shared).value(), (Texts{"both", "copy"}));
  EXPECT_CODE(keys_after(*copy, token_now(*db_)), kInvalidArgument);
  EXPECT_CODE(keys_after(*db_, token_now(*copy)), kInvalidArgument);
}

TEST_F(Feed, CopiesOfCopiesKeepTheBacklog) {
  const std::string token = token_now(*db_);
  for (uint64_t round = 0; round < 8; ++round) {
    ASSERT_OK(db_->set("huge", Recipe{round, kHugeBytes}.make()));
    write_and_flush(round % 3 * kMiB);
    ASSERT_OK(db_->compact());
    if (round % 2 == 0) ASSERT_OK(db_->set("unflushed", std::to_string(round)));
    const Texts keys = keys_after(*db_, token).value();
    const Entries entries = entries_of(*db_, "");
    for (const char* const stem : {"/busy", "/idle"}) {
      const std::string path = stem + std::to_string(round);
      ASSERT_OK(DatabaseInternals::engine(*db_).checkpoint(path, CheckpointLog::kWithBacklog));
      db_ = open(*sim_, path);
      ASSERT_EQ(keys_after(*db_, token).value(), keys);
      ASSERT_EQ(entries_of(*db_, ""), entries);
    }
  }
}

TEST_F(Feed, ACopysBacklogOutlivesTheOriginalsAndAPowerCut) {  // [LOG-13]
  const std::string token = token_now(*db_);
  write_and_flush(8 * kMiB);
  const Texts keys = keys_after(*db_, token).value();
  Engine& engine = DatabaseInternals::engine(*db_);
  sim_->record_history(true);
  ASSERT_OK(engine.checkpoint("/copy", CheckpointLog::kWithBacklog));
  engine.set_log_retention(0);
  write_and_flush(8 * kMiB);
  EXPECT_CODE(keys_after(*db_, token), kNotFound);
  restart(sim_->after_power_cut(1));
  EXPECT_EQ(keys_after(*open(*sim_, "/copy"), token).value(), keys);
}

TEST_F(Feed, ADamagedBacklogDoesNotFailACheckpoint) {
  restart_with_long_segments();
  ASSERT_OK(db_->changes());
  write_and_flush(kMiB / 8);
  ASSERT_OK(db_->set("unflushed", "kept"));
  ASSERT_OK(sim_->flip_bit(files_with(".log").front(), uint64_t{8} * 70'000));
  ASSERT_OK(DatabaseInternals::engine(*db_).checkpoint("/copy", CheckpointLog::kWithBacklog));
  EXPECT_EQ(entries_of(*open(*sim_, "/copy"), ""), entries_of(*db_, ""));
}

TEST_F(Feed, RestoreAndRepairKeepTheDataAndRefuseOldTokens) {
  static_cast<void>(token_now(*db_));
  for (uint64_t i = 0; i < 2; ++i) {
    ASSERT_OK(db_->set("huge", Recipe{i, kHugeBytes}.make()));
    ASSERT_OK(db_->set("deleted", "v"));
    write_and_flush(2 * kMiB);
    ASSERT_OK(db_->del("deleted"));
    ASSERT_OK(db_->compact());
  }
  const std::string token = token_now(*db_);
  const Entries expected = entries_of(*db_, "");
  ASSERT_OK(db_->backup("/backups"));
  db_.reset();
  ASSERT_OK(restore_backup("/backups", "/restored", {.env = sim_.get()}));
  RepairReport report;
  ASSERT_OK(repair("/db", "/repaired", {.env = sim_.get()}, &report));
  EXPECT_TRUE(report.lost.empty()) << report.to_text();
  ASSERT_OK(sim_->erase(files_with("MANIFEST").at(0)));
  ASSERT_OK(repair("/db", "/salvaged", {.env = sim_.get()}, &report));
  for (const char* path : {"/restored", "/repaired", "/salvaged"}) {
    const auto copy = open(*sim_, path);
    EXPECT_TRUE(entries_of(*copy, "") == expected) << path;
    EXPECT_CODE(copy->changes({.after = token}), kInvalidArgument);
  }
}

TEST_F(Feed, ATokenBeyondTheRetentionIsTooOld) {
  options_.log_retention = 4 * kMiB;
  reopen();
  const std::string token = token_now(*db_);
  ChangeFeed idle = db_->changes().value();
  write_and_flush(3 * kMiB);
  EXPECT_OK(keys_after(*db_, token));
  write_and_flush(24 * kMiB);
  const Status old = keys_after(*db_, token).status();
  EXPECT_CODE(old, kNotFound);
  EXPECT_NE(old.message().find("too old"), std::string::npos);
  EXPECT_CODE(drain(idle), kNotFound);
  EXPECT_CODE(drain(idle), kNotFound);
  EXPECT_LT(db_->statistics().log_bytes, 18 * kMiB);
}

TEST_F(Feed, NothingIsRetainedBeforeTheFirstFeed) {
  write_and_flush(24 * kMiB);
  ASSERT_OK(db_->set("k", Recipe{1, kHugeBytes}.make()));
  EXPECT_LT(db_->statistics().log_bytes, 14 * kMiB);
  EXPECT_EQ(files_with(".retained"), Texts{});
}

TEST_F(Feed, BriefOpeningsCountByTheirFilesAndArePruned) {
  options_.log_retention = kMiB / 4;
  Texts tokens;
  for (int i = 0; i < 60; ++i) {
    tokens.push_back(token_now(*db_));
    ASSERT_OK(db_->set("k", "v"));
    reopen();
  }
  EXPECT_EQ(keys_after(*db_, tokens[45]).value_or(Texts{}).size(), 15U);
  EXPECT_CODE(keys_after(*db_, tokens[0]), kNotFound);
  EXPECT_LT(files_with(".log").size(), 35U);
}

TEST_F(Feed, HugeValuesOfFailedCommitsStayWithinTheRetention) {
  options_.log_retention = 3 * kMiB;
  options_.compression = Compression::kNone;
  reopen();
  static_cast<void>(token_now(*db_));
  for (uint64_t i = 0; i < 10; ++i) {
    Transaction loser = db_->begin();
    ASSERT_OK(loser.increment("n"));
    ASSERT_OK(loser.set("k", Recipe{i, kHugeBytes}.make()));
    ASSERT_OK(db_->increment("n"));
    EXPECT_CODE(loser.commit(), kConflict);
  }
  EXPECT_LE(files_with(".retained").size(), 3U);
}

TEST_F(Feed, AReadOnlyFeedOutlivesSegmentsWithoutCommits) {
  const auto view = open(*sim_, "/db", true);
  ChangeFeed feed = view->changes().value();
  for (int i = 0; i < 5; ++i) reopen();
  ASSERT_OK(db_->set("k", "v"));
  EXPECT_EQ(keys_in(feed).value_or(Texts{}), Texts{"k"});
}

TEST_F(Feed, DamageInTheBacklogEndsFeedsButNotTheDatabase) {
  restart_with_long_segments();
  const std::string token = token_now(*db_);
  const auto view = open(*sim_, "/db", true);
  ChangeFeed follower = view->changes().value();
  write_and_flush(4 * kMiB);
  ASSERT_OK(sim_->flip_bit(files_with(".log").at(0), uint64_t{8} * 600'000));
  reopen();
  EXPECT_EQ(db_->verify().value().problems, Texts{});
  EXPECT_CODE(keys_after(*db_, token), kNotFound);
  EXPECT_CODE(drain(follower), kNotFound);
}

TEST_F(Feed, TheArchiveGetsTheBacklogAndOpeningDoesNotReadIt) {
  options_.log_archive = "/backups/log";
  reopen();
  static_cast<void>(token_now(*db_));
  ASSERT_OK(db_->backup("/backups"));
  write_and_flush(16 * kMiB);
  EXPECT_GE(sim_->files_below("/backups/log").size(), 8U);
  ASSERT_OK(db_->set("last", "v"));
  reopen();
  const std::string oldest = files_with(".log").at(0);
  sim_->inject(
      {.call = SimCall::kRead, .path_part = "/backups/log" + oldest.substr(oldest.rfind('/'))});
  reopen();
  ASSERT_OK(db_->flush());
  db_.reset();
  EXPECT_TRUE(sim_->fault_waits());
  sim_->clear_faults();
  ASSERT_OK(restore_backup("/backups", "/restored", {.to_us = UINT64_MAX, .env = sim_.get()}));
  options_.log_archive.clear();
  EXPECT_OK(open(*sim_, "/restored")->get("last"));
}

class FeedOnFullDisk : public Feed {
 protected:
  void SetUp() override {
    token_ = token_now(*db_);
    write_and_flush(16 * kMiB);
  }
  void TearDown() override {
    EXPECT_CODE(keys_after(*db_, token_), kNotFound);
    EXPECT_EQ(db_->verify().value().problems, Texts{});
  }

  std::string token_;
};

TEST_F(FeedOnFullDisk, CommitsTakeTheBacklogsSpace) {
  fill_disk();
  write_and_flush(6 * kMiB);
}

TEST_F(FeedOnFullDisk, HugeValuesTakeTheBacklogsSpace) {
  fill_disk();
  EXPECT_OK(db_->set("k", Recipe{1, kHugeBytes}.make()));
}

TEST_F(FeedOnFullDisk, CompactionsTakeTheBacklogsSpace) {
  options_.compression = Compression::kNone;
  reopen();
  for (uint64_t i = 0; i < 8000; ++i) {
    ASSERT_OK(db_->set(std::to_string(i * 7919 % 8000), Recipe{i, 500}.make()));
  }
  ASSERT_OK(db_->flush());
  fill_disk();
  EXPECT_OK(db_->compact());
}

TEST_F(FeedOnFullDisk, OpeningTakesTheBacklogsSpace) {
  db_.reset();
  fill_disk();
  reopen();
  EXPECT_OK(db_->set("k", "v"));
}

TEST_F(Feed, NoCommitIsAcceptedUnderAnEpochThatIsNotOnDisk) {  // [HIST-1]
  ASSERT_OK(db_->set("k", "v"));
  static_cast<void>(token_now(*db_));
  db_.reset();
  sim_->inject({.call = SimCall::kWrite,
                .lasting = true,
                .code = StatusCode::kNoSpace,
                .path_part = "MANIFEST"});
  reopen();
  EXPECT_OK(db_->get("k"));
  EXPECT_CODE(db_->del("k"), kReadOnly);
  sim_->clear_faults();
  reopen();
  EXPECT_OK(db_->del("k"));
}

// Power fails at every file operation of a workload that sets the keys "0", "1", and so on.
class FeedCrash : public Feed {
 protected:
  struct Step {
    std::string token;       // after the step's commit
    std::size_t durable_at;  // operations
  };

  void step(uint32_t value_bytes, Durability durability = Durability::kDisk) {
    ASSERT_OK(db_->set(std::to_string(steps_.size()), Recipe{1, value_bytes}.make(), {durability}));
    const std::string token = token_now(*db_);
    steps_.push_back({token, durability == Durability::kDisk ? sim_->operation_count() : SIZE_MAX});
  }
  void begin_recording() {
    sim_->record_history(true);
    for (Step& each : steps_) each.durable_at = 0;
  }

  // The tokens from step `retained` on must not be too old.
  void check_every_crash(std::size_t retained) {
    std::size_t operation = 0;
    at_power_losses(*sim_, sim_->operation_count(), test_seed(), [&](SimEnv& after) {
      const auto db = open(after);
      const uint64_t survivors = db->count().value();
      Texts keys;
      for (uint64_t i = 0; i < survivors; ++i) keys.push_back(std::to_string(i));
      // New commits take the sequences of the lost ones.
      while (keys.size() <= steps_.size()) ASSERT_OK(db->set(keys.emplace_back("new"), "v"));
      for (std::size_t i = 0; i < steps_.size(); ++i) {
        const Result<Texts> found = keys_after(*db, steps_[i].token);
        const bool is_durable = steps_[i].durable_at <= operation;
        if (i >= survivors) {
          EXPECT_FALSE(is_durable) << i;
          EXPECT_CODE(found, kInvalidArgument);
        } else if (found.ok()) {
          EXPECT_EQ(*found, Texts(keys.begin() + static_cast<long>(i) + 1, keys.end()));
        } else if (is_durable) {
          EXPECT_LT(i, retained) << found.status().to_string();
          EXPECT_CODE(found, kNotFound);
        }
      }
      ++operation;
    });
  }

  std::vector<Step> steps_;
};

TEST_F(FeedCrash, EpochsTellLostCommitsFromNewOnes) {  // [HIST-1]
  begin_recording();
  for (int opening = 0; opening < 2; ++opening) {
    step(10);
    step(10, Durability::kProcess);
    step(10, Durability::kProcess);
    reopen();
  }
  check_every_crash(0);
}

TEST_F(FeedCrash, OpeningPrunesTheBacklog) {
  for (int opening = 0; opening < 6; ++opening) {
    step(opening == 1 ? kHugeBytes : 30'000);
    ASSERT_OK(db_->flush());
    reopen();
  }
  db_.reset();
  begin_recording();
  options_.log_retention = 120'000;
  reopen();
  step(10);
  EXPECT_CODE(keys_after(*db_, steps_[0].token), kNotFound);
  EXPECT_EQ(files_with(".retained"), Texts{});
  check_every_crash(4);
}

// On the real file system, with threads.
class LiveFeed : public testing::Test {
 protected:
  static constexpr int kWriters = 3;
  static constexpr int kCommitsEach = 400;

  std::unique_ptr<Database> open(bool read_only) const {
    return Database::open(folder_ / "db", {.memory_budget = Options::kMinimumMemoryBudget,
                                           .durability = Durability::kProcess,
                                           .read_only = read_only})
        .value();
  }

  // Each commit increments "n".
  std::vector<std::jthread> start_writers() {
    std::vector<std::jthread> writers(kWriters);
    for (std::jthread& writer : writers) {
      writer = std::jthread([this] {
        for (int i = 0; i < kCommitsEach; ++i) {
          EXPECT_OK(db_->set("filler", std::string(4000, 'x')));
          EXPECT_OK(
              db_->increment("n", 1, {i % 50 == 0 ? Durability::kDisk : Durability::kProcess}));
        }
      });
    }
    return writers;
  }

  static void expect_snapshot_then_feed(const Database& db) {
    const Snapshot snapshot = db.snapshot();
    auto feed = db.changes({.prefix = "n", .snapshot = &snapshot});
    ASSERT_OK(feed);
    int count = std::stoi(db.get("n", {&snapshot}).value_or("0"));
    while (count < kWriters * kCommitsEach) {
      const auto commit = feed->next();
      ASSERT_OK(commit);
      ASSERT_EQ(commit->changes.at(0).value, std::to_string(++count));
    }
    EXPECT_FALSE(feed->next(0ms).value().has_value());
  }

  TemporaryFolder folder_;
  std::unique_ptr<Database> db_ = open(false);
};

TEST_F(LiveFeed, ASnapshotAndItsFeedMissNothingBesideWriters) {
  ChangeFeed first = db_->changes().value();
  const auto writers = start_writers();
  for (int i = 0; i < 100; ++i) ASSERT_OK(first.next());
  const std::jthread beside([this] { expect_snapshot_then_feed(*open(true)); });
  expect_snapshot_then_feed(*db_);
}

TEST_F(LiveFeed, EachCommitWakesABlockedReader) {
  ChangeFeed feed = db_->changes({.prefix = "ping"}).value();
  const std::jthread echo([&] {
    while (feed.next().ok()) EXPECT_OK(db_->set("pong", "v"));
  });
  ChangeFeed replies = db_->changes({.prefix = "pong"}).value();
  for (int i = 0; i < 300 && !HasFailure(); ++i) {
    EXPECT_OK(db_->set("ping", "v"));
    EXPECT_TRUE(replies.next(2min).value().has_value());
  }
  feed.interrupt();
}

TEST_F(LiveFeed, AWaitEndsByTimeoutOrInterrupt) {
  const auto view = open(true);
  for (const Database* db : {db_.get(), view.get()}) {
    ChangeFeed feed = db->changes().value();
    const auto start = std::chrono::steady_clock::now();
    EXPECT_FALSE(feed.next(30ms).value().has_value());
    EXPECT_GE(std::chrono::steady_clock::now() - start, 30ms);
    const std::jthread interrupter([&] {
      std::this_thread::sleep_for(20ms);
      feed.interrupt();
    });
    EXPECT_CODE(feed.next(), kAborted);
    EXPECT_CODE(feed.next(0ms), kAborted);
  }
}

}  // namespace
}  // namespace ashlar::changes_test
