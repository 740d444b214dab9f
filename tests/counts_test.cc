// Counts leap over compacted data, and still equal the number of rows that a scan visits.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/chunked_string.h"
#include "base/job_keys.h"
#include "base/key_prefix.h"
#include "env/sim/sim_env.h"
#include "read/leaping_cursor.h"
#include "support/expect.h"
#include "support/random.h"
#include "support/stored_entries.h"

namespace ashlar::counts_test {
namespace {

using namespace std::chrono_literals;

constexpr uint64_t kNumbers = 1500;

uint64_t visited(const EntryRange& range) {
  uint64_t rows = 0;
  for ([[maybe_unused]] const Entry& entry : range) ++rows;
  EXPECT_OK(range.status());
  return rows;
}

// A database with a random history.
class CountedData {
 public:
  explicit CountedData(uint64_t seed) : random_(seed), sim_(seed) {
    sim_.record_history(false);
    open();
    EXPECT_OK(db_->create_index("by_n", {.prefix = "d:", .fields = {"n"}}));
    for (const std::string& prefix : prefixes_) {
      for (uint64_t number = 0; number < kNumbers; ++number)
        EXPECT_OK(db_->set(key(prefix, number), value()));
    }
    // Among compacted keys, each of these rules out the short cut.
    if (random_.one_in(4)) EXPECT_OK(put_head(*db_, StoredKey(any_key()), "head"));
    if (random_.one_in(8)) EXPECT_OK(db_->set(any_key(), value(), {.ttl = 3s}));
    // A head elsewhere makes a count look for others.
    if (random_.one_in(3)) EXPECT_OK(put_head(*db_, "head", "head"));
    if (random_.one_in(3)) EXPECT_OK(db_->del("head"));
    EXPECT_OK(db_->compact());
    if (random_.one_in(3)) open();  // its tables are not in memory at first
  }

  void change() {
    const std::string changed = any_key();
    const uint64_t choice = random_.below(400);
    Status status;
    if (choice < 130) {
      status = db_->set(changed, value());
    } else if (choice < 260) {
      status = db_->del(changed);
    } else if (choice < 330) {
      status = db_->set(changed, value(), {.ttl = 1s * random_.between(1, 5)});
    } else if (choice < 350) {
      status = put_head(*db_, StoredKey(changed), "head");
    } else if (choice < 360) {
      status = put_head(*db_, StoredKey(changed), ChunkedHead{.id = choice}.encode());
    } else if (choice < 375) {
      sim_.advance(500ms);
    } else if (choice < 385) {
      snapshots_.push_back(db_->snapshot());
    } else if (choice < 391) {
      status = db_->flush();
    } else if (choice < 393) {
      sim_.run_background();
    } else if (choice < 397) {
      status = db_->del_range(changed, end_of_prefix(changed.substr(0, changed.find('1') + 4)));
    } else {
      if (random_.one_in(2)) snapshots_.clear();
      status = db_->compact();
    }
    EXPECT_OK(status);
  }

  void compare() {
    const auto [from, to] = any_range();
    const Snapshot* const snapshot = snapshots_.empty() || random_.one_in(2)
                                         ? nullptr
                                         : &snapshots_[random_.below(snapshots_.size())];
    EXPECT_EQ(db_->count_range(from, to, {.snapshot = snapshot}).value(),
              visited(db_->range(from, to, {.snapshot = snapshot})));
    const std::string filter = random_.one_in(2) ? "" : "n >= " + std::to_string(random_.below(5));
    const QueryOptions options{.limit = random_.one_in(3) ? random_.below(kNumbers) : UINT64_MAX,
                               .skip = random_.one_in(3) ? random_.below(kNumbers) : 0,
                               .plan = "index by_n",
                               .snapshot = snapshot};
    QueryOptions by_scan = options;
    by_scan.plan = "scan";
    EXPECT_EQ(db_->count_where("d:", filter, options).value(),
              visited(db_->find("d:", filter, by_scan)));

    Transaction transaction = db_->begin();
    for (uint64_t left = random_.below(3); left > 0; --left) {
      const std::string own = any_key();
      EXPECT_OK(random_.one_in(2)   ? transaction.set(own, value())
                : random_.one_in(4) ? transaction.del_range(own, own + "\xff")
                                    : transaction.del(own));
    }
    EXPECT_EQ(transaction.count_range(from, to).value(), visited(transaction.range(from, to)));
    transaction.rollback();

    const auto cursor = DatabaseInternals::engine(*db_).new_cursor({.from = "d:"}, snapshot);
    leaps_ += cursor->valid() && cursor->leap(UINT64_MAX) > 0;
  }

  uint64_t leaps() const { return leaps_; }

 private:
  static std::string key(const std::string& prefix, uint64_t number) {
    return prefix + std::to_string(10'000 + number);
  }

  void open() {
    db_.reset();
    db_ = Database::open("/db", {.memory_budget = Options::kMinimumMemoryBudget,
                                 .durability = Durability::kProcess,
                                 .env = &sim_})
              .value();
  }
  std::string any_key() {
    return key(prefixes_[random_.below(prefixes_.size())], random_.below(kNumbers + 100)) +
           (random_.one_in(5) ? std::string(random_.one_in(20) ? 6000 : 1, 'x') : "");
  }
  std::pair<std::string, std::string> any_range() {
    const std::string& prefix = prefixes_[random_.below(prefixes_.size())];
    if (random_.one_in(3)) return {prefix, end_of_prefix(prefix)};
    if (random_.one_in(3)) return {random_.one_in(2) ? "" : any_key(), ""};
    return std::minmax<std::string>({any_key(), any_key()});
  }
  std::string value() {
    return R"({"n":)" + std::to_string(random_.below(10)) + R"(,"text":")" +
           std::string(random_.one_in(100) ? 3000 : random_.below(100), 't') + "\"}";
  }

  const std::vector<std::string> prefixes_{"a", std::string(kJobKeyPrefix), "d:", "\xff\xff"};
  Random random_;
  SimEnv sim_;
  std::unique_ptr<Database> db_;
  std::vector<Snapshot> snapshots_;
  uint64_t leaps_ = 0;
};

TEST(Counts, EqualWhatAScanVisits) {
  const uint64_t first_seed = test_seed();
  uint64_t leaps = 0;
  for (uint64_t round = 0; round < environment_number("ASHLAR_ROUNDS", 12); ++round) {
    SCOPED_TRACE(seed_text(first_seed + round));
    CountedData data(first_seed + round);
    for (int step = 0; step < 40; ++step) {
      data.compare();
      for (int change = 0; change < 8; ++change) data.change();
      if (HasFailure()) return;
    }
    leaps += data.leaps();
  }
  EXPECT_GT(leaps, 0U);
}

class CompactedCounts : public testing::Test {
 protected:
  static constexpr uint64_t kKeys = 20'000;

  CompactedCounts() {
    sim_.record_history(false);
    for (uint64_t number = 0; number < kKeys; ++number) EXPECT_OK(db_->set(key(number), "value"));
    EXPECT_OK(db_->compact());
  }
  static std::string key(uint64_t number) { return "k" + std::to_string(100'000 + number); }

  SimEnv sim_{1};
  std::unique_ptr<Database> db_ =
      Database::open("/db", {.durability = Durability::kProcess, .env = &sim_}).value();
};

TEST_F(CompactedCounts, VisitFewKeysBesideNewerWrites) {
  ASSERT_OK(db_->del(key(7)));
  ASSERT_OK(db_->flush());
  ASSERT_OK(db_->del(key(9000)));
  ASSERT_OK(db_->set(key(9001), "other"));
  ASSERT_OK(db_->set(key(9001) + "x", "new", {.ttl = 1h}));
  const auto transaction = begin_stored(*db_);
  const auto cursor = transaction->new_cursor({.user_keys = true, .keys_only = true});
  uint64_t keys = 0;
  int steps = 0;
  for (; cursor->valid(); ++steps) {
    const uint64_t passed = leap(*cursor);
    if (passed == 0) cursor->next();
    keys += std::max<uint64_t>(passed, 1);
  }
  EXPECT_EQ(keys, kKeys - 1);
  EXPECT_LT(steps, 10);
}

TEST_F(CompactedCounts, ConflictWithAWriteAmongTheKeysThatTheyLeapOver) {
  for (const bool is_within : {true, false}) {
    Transaction transaction = db_->begin();
    ASSERT_OK(transaction.count_range(key(100), key(10'000)));
    ASSERT_OK(transaction.set("total", "many"));
    ASSERT_OK(db_->set(key(is_within ? 9999 : 10'000) + "x", "new"));
    EXPECT_EQ(transaction.commit().is(StatusCode::kConflict), is_within);
  }
}

TEST_F(CompactedCounts, SucceedWhereAScanAvoidsTheDamage) {
  db_.reset();
  for (const std::string& path : sim_.files_below("/db")) {
    if (path.ends_with(".table")) ASSERT_OK(sim_.flip_bit(path, 50'000));
  }
  db_ = Database::open("/db", {.env = &sim_}).value();
  int sound = 0, damaged = 0;
  for (uint64_t first = 0; first < kKeys; first += 250) {
    const EntryRange range = db_->range(key(first), key(first + 500));
    const auto rows = static_cast<uint64_t>(std::ranges::distance(range));
    ++(range.status().ok() ? sound : damaged);
    if (!range.status().ok()) continue;
    EXPECT_EQ(db_->count_range(key(first), key(first + 500)).value_or(0), rows) << first;
  }
  EXPECT_GT(sound, 0);
  EXPECT_GT(damaged, 0);
}

}  // namespace
}  // namespace ashlar::counts_test
