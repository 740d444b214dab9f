// The engine's side of run_immediately(): it refuses long work and waits, and a refusal changes
// nothing that a later call can see.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "ashlar/database.h"
#include "ashlar/immediate.h"
#include "base/immediate.h"
#include "base/try.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"
#include "support/random.h"

namespace ashlar::immediate_reads_test {
namespace {

using namespace std::chrono_literals;
using Keys = std::vector<std::string>;

std::string key(uint64_t number) {
  return "d:" + std::to_string(100'000 + number);
}

std::string document(uint64_t n, std::size_t filler = 0) {
  return R"({"n":)" + std::to_string(n) + R"(,"text":")" + std::string(filler, 't') + "\"}";
}

Result<Keys> keys_of(const EntryRange& range) {
  Keys keys;
  for (const Entry& entry : range) keys.emplace_back(entry.key);
  ASHLAR_TRY(range.status());
  return keys;
}

void use_up_time() {
  while (immediate::check_time().ok()) {
  }
}

// Calls `call` inside run_immediately(), of whose time `spent` has passed.
Status try_after(std::chrono::microseconds spent, const std::function<Status()>& call) {
  Status status;
  const bool is_answered = run_immediately([&] {
    EXPECT_OK(immediate::check_time());
    const auto end = std::chrono::steady_clock::now() + spent;
    while (std::chrono::steady_clock::now() < end) {
    }
    status = call();
  });
  EXPECT_TRUE(status.ok() || (status.is(StatusCode::kBusy) && !is_answered)) << status.to_string();
  return status;
}

class ImmediateReads : public testing::Test {
 protected:
  static constexpr auto kAllTime = 300us;

  ImmediateReads() {
    sim_.record_history(false);
    open();
  }
  void open(bool read_only = false) {
    db_.reset();
    db_ = Database::open("/db", {.memory_budget = std::size_t{64} << 20,
                                 .durability = Durability::kProcess,
                                 .read_only = read_only,
                                 .env = &sim_})
              .value();
  }
  // In an order that is not ascending.
  void fill(uint64_t count, const WriteOptions& options = {}) {
    for (uint64_t left = count; left > 0; --left)
      ASSERT_OK(db_->set(key(left - 1), document(left % 10), options));
  }
  // The call succeeds outside.
  void expect_refusal(std::chrono::microseconds spent, const std::function<Status()>& call) {
    EXPECT_CODE(try_after(spent, call), kBusy);
    EXPECT_OK(call());
  }
  std::function<Status()> first_row(RangeOptions options = {}) {
    options.limit = 1;
    return [this, options] { return db_->prefix("d:", options).status(); };
  }

  SimEnv sim_{1};
  std::unique_ptr<Database> db_;
};

TEST_F(ImmediateReads, SmallCallsAreAnswered) {
  ASSERT_OK(db_->create_index("by_n", {.prefix = "d:", .fields = {"n"}}));
  fill(5);
  EXPECT_OK(try_after(kAllTime, [&]() -> Status {
    ASHLAR_TRY(db_->get(key(1)).status());
    ASHLAR_TRY(db_->get_many(Keys{key(1), key(2)}).status());
    ASHLAR_TRY(db_->count("d:").status());
    ASHLAR_TRY(db_->find_one("d:", "n = 2").status());
    Transaction transaction = db_->begin();
    ASHLAR_TRY(transaction.set(key(1), document(7)));
    ASHLAR_TRY(transaction.find_one("d:", "n = 7").status());
    transaction.rollback();
    return {};
  }));
}

TEST_F(ImmediateReads, TheFirstSortOfALargeMemtableIsRefused) {
  ASSERT_OK(db_->create_index("by_n", {.prefix = "d:", .fields = {"n"}}));
  const std::function<Status()> calls[] = {first_row(), first_row({.reverse = true}),
                                           [&] { return db_->find("d:", "n > 3").status(); }};
  for (const auto& call : calls) {
    fill(3000);
    expect_refusal(0us, call);
    EXPECT_OK(try_after(0us, first_row()));
  }
}

TEST_F(ImmediateReads, LongStretchesWithoutRowsAreRefused) {
  const Snapshot empty = db_->snapshot();
  fill(3000, {.ttl = 1s});
  ASSERT_OK(first_row()());
  expect_refusal(kAllTime, first_row({.snapshot = &empty}));
  Transaction transaction = db_->begin();
  for (uint64_t number = 0; number < 500; ++number) ASSERT_OK(transaction.del(key(number)));
  expect_refusal(kAllTime, [&] { return transaction.prefix("d:").status(); });
  transaction.rollback();
  sim_.advance(2s);
  EXPECT_CODE(try_after(kAllTime, first_row({.reverse = true})), kBusy);
  expect_refusal(kAllTime, first_row());
}

TEST_F(ImmediateReads, LargeValuesAndArgumentsAreRefused) {
  ASSERT_OK(db_->create_index("by_n", {.prefix = "d:", .fields = {"n"}}));
  ASSERT_OK(db_->set("huge", std::string(2 << 20, 'h')));
  ASSERT_OK(db_->set(key(1), document(1, 100'000)));
  expect_refusal(0us, [&] { return db_->get("huge").status(); });
  expect_refusal(0us, [&] { return db_->prefix("huge").status(); });
  expect_refusal(0us, [&] { return db_->find("d:", "text = 1").status(); });
  expect_refusal(0us, [&] { return db_->find("e:", R"({"text": {"$regex": "a+"}})").status(); });
  expect_refusal(0us, [&] { return db_->find("e:", document(1, 10'000)).status(); });
  expect_refusal(kAllTime, [&] { return db_->get_many(Keys(1000, "absent")).status(); });
  expect_refusal(kAllTime, [&] { return db_->get_many(Keys(2, key(1))).status(); });
  Transaction transaction = db_->begin();
  expect_refusal(0us, [&] { return transaction.del(key(1)); });
  expect_refusal(0us, [&] { return transaction.set("plain", std::string(2 << 20, 'p')); });
  for (uint64_t number = 0; number < 10'000; ++number) ASSERT_OK(transaction.set("k", "v"));
  expect_refusal(0us, [&] { return transaction.get("k").status(); });
  expect_refusal(0us, [&] { return transaction.prefix("k").status(); });
  transaction.rollback();
}

TEST_F(ImmediateReads, AnOldSnapshotIsRefused) {
  ASSERT_OK(db_->set(key(1), "old"));
  const Snapshot old = db_->snapshot();
  for (int version = 0; version < 60'000; ++version) ASSERT_OK(db_->set(key(1), "new"));
  ASSERT_OK(first_row()());
  expect_refusal(0us, first_row({.snapshot = &old}));
  expect_refusal(0us, [&] { return db_->get(key(1), {.snapshot = &old}).status(); });
  expect_refusal(0us, [&] { return db_->get_pinned(key(1), {.snapshot = &old}).status(); });
  expect_refusal(0us, [&] { return db_->get_many(Keys{key(1)}, {.snapshot = &old}).status(); });
}

TEST_F(ImmediateReads, ALargeTransactionGrowsOutside) {
  Transaction transaction = db_->begin();
  int refused_reads = 0;
  int refused_writes = 0;
  const auto call = [](int* refused, const std::function<Status()>& once) {
    Status status;
    run_immediately([&] { status = once(); });
    *refused += status.is(StatusCode::kBusy);
    if (!status.ok()) EXPECT_OK(once());
  };
  for (uint64_t number = 0; number < 20'000; ++number)
    call(&refused_reads, [&] { return transaction.exists(key(number)).status(); });
  for (uint64_t number = 0; number < 20'000; ++number)
    call(&refused_writes, [&] { return transaction.set(key(number), "v"); });
  transaction.rollback();
  for (const int refused : {refused_reads, refused_writes}) {
    EXPECT_GT(refused, 0);
    EXPECT_LT(refused, 200);
  }
}

TEST_F(ImmediateReads, TheClockIsSetBackOutside) {
  constexpr uint64_t kErrorUs = 7'200'000'000;
  ASSERT_OK(db_->set("session", "1", {.ttl = 1h}));
  Transaction transaction = db_->begin();
  sim_.set_wall_clock_us(sim_.wall_clock_us() + kErrorUs);
  EXPECT_CODE(db_->get("session"), kNotFound);
  sim_.set_wall_clock_us(sim_.wall_clock_us() - kErrorUs);
  const uint64_t sequence = db_->snapshot().sequence();
  run_immediately([&] { db_->begin().rollback(); });
  const auto set = [&] { return transaction.set("lock", "1", 1s); };
  EXPECT_CODE(try_after(0us, set), kBusy);
  EXPECT_EQ(db_->snapshot().sequence(), sequence);
  EXPECT_OK(set());
  EXPECT_GT(db_->snapshot().sequence(), sequence);
  transaction.rollback();
}

// One of two equal transactions pauses its loop at random, and both change the rows on their way.
TEST_F(ImmediateReads, ALoopInATransactionGoesOnAfterRefusals) {
  const uint64_t seed = test_seed();
  SCOPED_TRACE(seed_text(seed));
  Random random(seed);
  ASSERT_OK(db_->create_index("by_n", {.prefix = "d:", .fields = {"n"}}));
  constexpr uint64_t kRows = 1500;
  fill(kRows);
  ASSERT_OK(db_->compact());
  int paused_loops = 0;
  for (int round = 0; round < 120 && !HasFailure(); ++round) {
    const uint64_t kind = random.below(7);
    const uint64_t limit = random.one_in(2) ? UINT64_MAX : random.between(1, 400);
    const uint64_t skip = random.below(2) * random.below(50);
    const bool deletes_ahead = kind < 2;  // an index may miss a change ahead of the loop
    const auto open_loop = [&](Transaction& in) -> EntryRange {
      if (kind < 2) return in.prefix("d:", kind == 1, limit);
      if (kind == 2) return in.find("d:", "n != 3", {.limit = limit, .skip = skip, .plan = "scan"});
      if (kind == 3) return in.find("d:", "n >= 2", {.sort = {"n"}, .limit = limit, .skip = skip});
      if (kind == 4) return in.find("d:", "n < 8", {.sort = {"-n"}, .limit = limit, .skip = skip});
      if (kind == 5) return in.find("d:", "n = 1 or n = 7", {.limit = limit, .skip = skip});
      return in.find("d:", "", {.sort = {"text", "n"}, .limit = limit, .skip = skip});
    };
    std::array both{db_->begin(), db_->begin()};
    const EntryRange expected = open_loop(both[0]);
    const EntryRange rows = open_loop(both[1]);
    bool has_paused = false;
    for (auto at = expected.begin(); at != expected.end(); ++at) {
      ASSERT_TRUE(rows.begin() != rows.end()) << kind << ": " << rows.status();
      const std::string current((*at).key);
      ASSERT_EQ((*rows.begin()).key, current) << kind;
      ASSERT_EQ((*rows.begin()).value, (*at).value) << kind;
      const uint64_t action = random.below(20);
      const uint64_t number = random.below(kRows);
      for (Transaction& each : both) {
        if (action == 0) ASSERT_OK(each.set(current, document(number % 10)));
        if (action == 1 && deletes_ahead) ASSERT_OK(each.del_range(key(number), key(number + 150)));
      }
      bool has_advanced = false;
      for (uint64_t tries = random.below(3); tries > 0 && !has_advanced; --tries) {
        run_immediately([&] {
          if (random.one_in(10)) use_up_time();
          has_advanced = rows.try_advance();
        });
        has_paused |= !has_advanced;
      }
      if (!has_advanced) ++rows.begin();
    }
    EXPECT_TRUE(rows.begin() == rows.end()) << kind;
    EXPECT_OK(rows.status());
    paused_loops += has_paused;
    for (Transaction& each : both) each.rollback();
  }
  EXPECT_GT(paused_loops, 10);
}

// Runs random calls in a database and in its transactions, and compares them with a map. Each is
// first tried with a random part of the time left. A refused read is repeated outside; a refused
// write is repeated or given up.
class RefusedCalls {
 public:
  RefusedCalls(Database& db, uint64_t seed) : db_(db), random_(seed) {}

  void change_outside() {
    const uint64_t first = random_.below(kNumbers);
    const bool deletes = random_.one_in(3);
    for (uint64_t number = first + random_.below(400); number-- > first;) {
      const uint64_t n = random_.below(kValues);
      EXPECT_OK(deletes ? db_.del(key(number)) : db_.set(key(number), any_document(n)));
      deletes ? void(model_.erase(key(number))) : void(model_[key(number)] = n);
    }
    if (random_.one_in(4)) EXPECT_OK(random_.one_in(2) ? db_.flush() : db_.compact());
  }

  template <typename Reader>
  void read(Reader& reader) {
    const std::string from = key(random_.below(kNumbers));
    const uint64_t n = random_.below(kValues);
    const std::string filter = (random_.one_in(2) ? "n = " : "copy = ") + std::to_string(n);
    Keys expected;
    Keys found;
    const auto expect = [&](const auto& is_wanted) {
      for (const auto& [each, its_n] : model_) {
        if (is_wanted(each, its_n)) expected.push_back(each);
      }
    };
    const auto list = [&](const auto& make_range) {
      attempt_or_repeat([&]() -> Status {
        ASHLAR_TRY_ASSIGN(found, keys_of(make_range()));
        return {};
      });
      EXPECT_EQ(found, expected);
    };
    const auto count = [&](const auto& make_count) {
      attempt_or_repeat([&]() -> Status {
        ASHLAR_TRY_ASSIGN(const uint64_t counted, make_count());
        EXPECT_EQ(counted, expected.size());
        return {};
      });
    };
    if (random_.one_in(2)) {
      const bool reverse = random_.one_in(2);
      expect([&](const std::string& each, uint64_t) { return (each < from) == reverse; });
      const std::string low = reverse ? "d:" : from;
      const std::string high = reverse ? from : "e";
      if (random_.one_in(2)) return count([&] { return reader.count_range(low, high); });
      if (reverse) std::ranges::reverse(expected);
      expected.resize(std::min<std::size_t>(expected.size(), kRows));
      return list([&] { return first_rows(reader, low, high, reverse); });
    }
    expect([&](const std::string&, uint64_t its_n) { return its_n == n; });
    if (random_.one_in(2)) return count([&] { return reader.count_where("d:", filter); });
    list([&] { return reader.find("d:", filter, {.sort = {"n"}}); });
  }

  void write(Transaction& transaction) {
    auto after = model_;
    const uint64_t first = random_.below(kNumbers);
    const uint64_t end = first + random_.between(1, 60);
    const uint64_t n = random_.below(kValues);
    Batch batch;
    std::function<Status()> call = [&] { return transaction.write(batch); };
    if (random_.one_in(2)) {
      for (uint64_t number = first; number < end; ++number) {
        batch.set(key(number), any_document(n));
        after[key(number)] = n;
      }
    } else if (random_.one_in(2)) {
      call = [&] { return transaction.del_range(key(first), key(end)); };
      after.erase(after.lower_bound(key(first)), after.lower_bound(key(end)));
    } else {
      call = [&] { return transaction.delete_where("d:", "n = " + std::to_string(n)).status(); };
      std::erase_if(after, [&](const auto& entry) { return entry.second == n; });
    }
    if (!attempt(call)) {
      if (random_.one_in(2)) return;
      EXPECT_OK(call());
    }
    model_ = std::move(after);
  }

  uint64_t refused() const { return refused_; }
  uint64_t answered() const { return answered_; }

 private:
  static constexpr uint64_t kNumbers = 2000;
  static constexpr uint64_t kValues = 40;
  static constexpr uint64_t kRows = 5;

  static EntryRange first_rows(Database& db, const std::string& from, const std::string& to,
                               bool reverse) {
    return db.range(from, to, {.reverse = reverse, .limit = kRows});
  }
  static EntryRange first_rows(Transaction& transaction, const std::string& from,
                               const std::string& to, bool reverse) {
    return transaction.range(from, to, reverse, kRows);
  }
  std::string any_document(uint64_t n) {
    return R"({"copy":)" + std::to_string(n) + ',' +
           document(n, random_.one_in(50) ? 2000 : 0).substr(1);
  }
  bool attempt(const std::function<Status()>& call) {
    const bool is_answered = try_after(1us * random_.below(260), call).ok();
    ++(is_answered ? answered_ : refused_);
    return is_answered;
  }
  void attempt_or_repeat(const std::function<Status()>& call) {
    if (!attempt(call)) EXPECT_OK(call());
  }

  Database& db_;
  Random random_;
  std::map<std::string, uint64_t> model_;  // each document's n
  uint64_t refused_ = 0;
  uint64_t answered_ = 0;
};

// The seed decides the calls. Where they are refused also depends on the speed of the machine.
TEST_F(ImmediateReads, RefusalsAtRandomPlacesLeaveNoTrace) {
  ASSERT_OK(db_->create_index("by_n", {.prefix = "d:", .fields = {"n"}}));
  const uint64_t seed = test_seed();
  SCOPED_TRACE(seed_text(seed));
  RefusedCalls calls(*db_, seed);
  for (uint64_t round = 0; round < 10 * environment_number("ASHLAR_ROUNDS", 6); ++round) {
    calls.change_outside();
    for (int step = 0; step < 10; ++step) calls.read(*db_);
    Transaction transaction = db_->begin();
    for (int step = 0; step < 4; ++step) {
      calls.write(transaction);
      calls.read(transaction);
    }
    ASSERT_OK(transaction.commit());
    if (HasFailure()) return;
  }
  EXPECT_EQ(db_->verify().value().problems, Keys());
  EXPECT_GT(calls.refused(), 0U);
  EXPECT_GT(calls.answered(), 0U);
}

}  // namespace
}  // namespace ashlar::immediate_reads_test
