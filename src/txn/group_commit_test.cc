// TransactionState::join(): several transactions in one commit.
#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <vector>

#include "env/sim/sim_random.h"
#include "txn/txn_test_support.h"

namespace ashlar::group_commit_test {
namespace {

class GroupCommit : public TransactionTest {
 protected:
  // Opens the same concurrent transactions for the same seed, on the same data.
  void open_random(uint64_t seed, std::deque<TransactionState>* transactions) {
    del_range("a", "z");
    for (const char* key : {"a", "c", "e", "g"}) set(key, "old");
    SimRandom random(seed);
    for (int i = 0; i < 5; ++i) {
      TransactionOptions options;
      if (random.one_in(3)) options.isolation = Isolation::kSnapshot;
      TransactionState& transaction = transactions->emplace_back(*engine_, options);
      for (int step = 0; step < 3; ++step) EXPECT_TRUE(act(random, transaction).ok());
    }
    set("h", "concurrent");
  }

  static Status act(SimRandom& random, TransactionState& transaction) {
    const std::string key(1, static_cast<char>('a' + random.below(8)));
    const std::string end(1, static_cast<char>(key[0] + 2));
    switch (random.below(6)) {
      case 0: {
        const Status found = transaction.get(key, nullptr, nullptr);
        return found.is(StatusCode::kNotFound) ? Status() : found;
      }
      case 1: {
        const auto cursor = transaction.new_cursor({.from = key, .to = end});
        while (cursor->valid()) cursor->next();
        return cursor->status();
      }
      case 2:
        return transaction.del(key);
      case 3:
        return transaction.del_range(key, end);
      default:
        return transaction.set_until(key, std::to_string(random.below(1000)), 0);
    }
  }
};

TEST_F(GroupCommit, EqualsCommittingOneByOne) {
  int conflicts = 0;
  for (uint64_t seed = 0; seed < 200; ++seed) {
    std::deque<TransactionState> transactions;
    open_random(seed, &transactions);
    std::vector<StatusCode> outcomes;
    outcomes.reserve(transactions.size());
    for (TransactionState& each : transactions) outcomes.push_back(each.commit().code());
    const Entries expected = all();

    transactions.clear();
    open_random(seed, &transactions);
    TransactionState group(*engine_, {});
    for (std::size_t i = 0; i < outcomes.size(); ++i) {
      ASSERT_EQ(transactions[i].join(&group).code(), outcomes[i]) << seed;
      if (outcomes[i] == StatusCode::kConflict) ++conflicts;
    }
    ASSERT_EQ(engine_->last_visible(), group.sequence());
    ASSERT_TRUE(group.commit().ok());
    ASSERT_EQ(all(), expected) << seed;
  }
  EXPECT_GT(conflicts, 100);
}

TEST_F(GroupCommit, ATransactionCanJoinAgainAfterItsGroupFailed) {
  TransactionState transaction(*engine_, {});
  ASSERT_TRUE(transaction.set_until("key", "value", 0).ok());
  {
    TransactionState failed(*engine_, {});
    ASSERT_TRUE(transaction.join(&failed).ok());
  }
  EXPECT_EQ(read("key"), "-");
  TransactionState group(*engine_, {});
  ASSERT_TRUE(transaction.join(&group).ok());
  ASSERT_TRUE(group.commit().ok());
  EXPECT_EQ(read("key"), "value");
}

TEST_F(GroupCommit, ChangedIndexRulesAreAConflict) {
  TransactionState transaction(*engine_, {});
  ASSERT_TRUE(transaction.set_until("key", "value", 0).ok());
  engine_->set_write_rules(2);
  TransactionState group(*engine_, {});
  EXPECT_EQ(transaction.join(&group).code(), StatusCode::kConflict);
  EXPECT_TRUE(group.writes().empty());
}

}  // namespace
}  // namespace ashlar::group_commit_test
