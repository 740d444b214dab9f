// Calls on a database inside a transaction: they join it, and only what nothing can raise is
// logged.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "ashlar/database.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"
#include "support/temporary_folder.h"

namespace ashlar::joining_test {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

enum class Role : unsigned char { kExclusive, kHolder, kGuest };

Status failure() {
  return Status::aborted("on purpose");
}

class Joining : public testing::TestWithParam<Role> {
 protected:
  Joining() {
    const Options options{.memory_budget = Options::kMinimumMemoryBudget,
                          .durability = Durability::kProcess};
    const std::string path = folder_ / "db";
    if (GetParam() == Role::kGuest)
      holder_ = Database::connect(path, {.database = options}).value();
    db_ = (GetParam() == Role::kExclusive ? Database::open(path, options)
                                          : Database::connect(path, {.database = options}))
              .value();
  }
  std::vector<std::string> keys() const { return db_->keys("").to_vector(); }

  TemporaryFolder folder_;
  std::unique_ptr<Database> holder_;
  std::unique_ptr<Database> db_;
};
INSTANTIATE_TEST_SUITE_P(Roles, Joining,
                         testing::Values(Role::kExclusive, Role::kHolder, Role::kGuest));

TEST_P(Joining, ARollbackUndoesEveryWriteOnTheDatabase) {
  ASSERT_OK(db_->set("doc", R"({"n":1})", {.ttl = 1h}));
  Batch batch;
  batch.set("new", "1");
  const std::function<Status()> writes[] = {
      [&] { return db_->set("new", "1"); },
      [&] { return db_->add("new:", "1").status(); },
      [&] { return db_->insert("new", "1").status(); },
      [&] { return db_->increment("new").status(); },
      [&] { return db_->write(batch); },
      [&] { return db_->del("doc"); },
      [&] { return db_->del_range("a", "z"); },
      [&] { return db_->persist("doc"); },
      [&] { return db_->expire("doc", {}); },
      [&] { return db_->update("doc", Update().increment("n")); },
      [&] { return db_->update_where("doc", "{}", R"({"n": 2})").status(); },
      [&] { return db_->update_one("doc", "{}", R"({"n": 2})").status(); },
      [&] { return db_->delete_where("doc", "{}").status(); },
      [&] { return db_->transact([](Transaction& tx) { return tx.set("new", "1"); }); }};
  for (const auto& write : writes) {
    const Status done = db_->transact([&](Transaction&) {
      EXPECT_OK(write());
      return failure();
    });
    EXPECT_EQ(done.code(), StatusCode::kAborted);
    EXPECT_THAT(keys(), ElementsAre("doc"));
    EXPECT_EQ(db_->get("doc").value(), R"({"n":1})");
    EXPECT_TRUE(db_->ttl("doc").value().has_value());
  }
}

TEST_P(Joining, ANestedChargeIsMadeOnce) {
  int attempts = 0;
  ASSERT_OK(db_->transact([&](Transaction& tx) {
    ++attempts;
    EXPECT_OK(tx.set("order", tx.get("credit").value_or("0")));
    EXPECT_EQ(db_->get("order").value(), "0");
    return db_->transact([](Transaction& inner) { return inner.increment("credit", -5).status(); });
  }));
  EXPECT_EQ(attempts, 1);
  EXPECT_EQ(db_->get("credit").value(), "-5");
}

TEST_P(Joining, ANestedTransactionEndsOnlyItself) {
  ASSERT_OK(db_->transact([&](Transaction& outer) {
    EXPECT_OK(outer.set("a", "1"));
    const Status failed = db_->transact([&](Transaction& tx) {
      EXPECT_OK(tx.set("failed", "1"));
      EXPECT_OK(db_->transact([&](Transaction&) { return db_->set("deep", "1"); }));
      return failure();
    });
    EXPECT_EQ(failed.code(), StatusCode::kAborted);
    const auto throws = [&](Transaction&) -> Status {
      EXPECT_OK(db_->set("thrown", "1"));
      throw std::runtime_error("on purpose");
    };
    EXPECT_THROW(static_cast<void>(db_->transact(throws)), std::runtime_error);
    EXPECT_OK(db_->transact([&](Transaction& tx) {
      EXPECT_OK(tx.set("undone", "1"));
      tx.rollback();
      EXPECT_EQ(tx.set("late", "1").code(), StatusCode::kInvalidArgument);
      return Status();
    }));
    EXPECT_OK(db_->transact([&](Transaction& tx) {
      EXPECT_OK(tx.set("b", "1"));
      return tx.commit();
    }));
    EXPECT_THAT(db_->outside([&] { return keys(); }), IsEmpty());
    return outer.set("c", "1");
  }));
  EXPECT_THAT(keys(), ElementsAre("a", "b", "c"));
}

TEST_P(Joining, TheSavepointsOfANestedTransactionAreItsOwn) {
  ASSERT_OK(db_->transact([&](Transaction& outer) {
    EXPECT_OK(outer.savepoint("s"));
    EXPECT_OK(outer.set("undone", "1"));
    EXPECT_OK(db_->transact([&](Transaction& tx) {
      EXPECT_EQ(tx.rollback_to("s").code(), StatusCode::kNotFound);
      EXPECT_OK(tx.savepoint("s"));
      EXPECT_OK(tx.set("inner", "1"));
      return db_->rollback_to("s");
    }));
    EXPECT_THAT(keys(), ElementsAre("undone"));
    return outer.rollback_to("s");
  }));
  EXPECT_THAT(keys(), IsEmpty());
}

TEST_P(Joining, TheOptionsOfANestedTransactionHold) {
  const auto write = [&](Transaction&) { return db_->set("k", "1"); };
  const auto read = [&](Transaction& tx) { return tx.count(); };
  ASSERT_OK(db_->transact([&](Transaction&) {
    EXPECT_THAT(db_->transact(write, {.read_only = true}).message(), HasSubstr("read-only"));
    EXPECT_THAT(db_->transact(write, {.immediate_uniqueness = true}).message(), HasSubstr("outer"));
    const auto slow = [&](Transaction& tx) {
      std::this_thread::sleep_for(2ms);
      return write(tx);
    };
    EXPECT_EQ(db_->transact(slow, {.age_limit = 1ms}).code(), StatusCode::kAborted);
    EXPECT_EQ(db_->transact(read, {.read_only = true}).value(), 0U);
    return db_->set("after", "1");
  }));
  const auto reads_only = [&](Transaction&) {
    EXPECT_FALSE(db_->transact(write).ok());
    return db_->transact(read);
  };
  EXPECT_EQ(db_->transact(reads_only, {.read_only = true}).value(), 1U);
}

TEST_P(Joining, OtherThreadsHandlesAndOutsideStayApart) {
  const Status done = db_->transact([&](Transaction&) {
    EXPECT_OK(db_->set("joined", "1"));
    std::thread([&] { EXPECT_OK(db_->set("thread", "1")); }).join();
    Transaction handle = db_->begin();
    EXPECT_OK(handle.set("handle", "1"));
    EXPECT_OK(handle.commit());
    EXPECT_OK(db_->outside([&] { return db_->set("outside", "1"); }));
    db_->outside(
        [&] { EXPECT_OK(db_->transact([&](Transaction&) { return db_->set("own", "1"); })); });
    EXPECT_OK(db_->set("joined again", "1"));
    return failure();
  });
  EXPECT_FALSE(done.ok());
  EXPECT_THAT(keys(), ElementsAre("handle", "outside", "own", "thread"));
}

TEST_P(Joining, ACallThatATransactionLacksIsRefused) {
  const auto body = [&](Transaction&) {
    EXPECT_THAT(db_->create_index("i", {.fields = {"n"}}).message(), HasSubstr("outside()"));
    for (const Status& status : {db_->begin_transaction(), db_->commit(), db_->rollback()})
      EXPECT_EQ(status.code(), StatusCode::kInvalidArgument);
    return db_->set("k", "1");
  };
  ASSERT_OK(db_->begin_transaction());
  EXPECT_OK(db_->transact(body));
  ASSERT_OK(db_->rollback());
  EXPECT_THAT(keys(), IsEmpty());
  EXPECT_OK(db_->transact(body));
  EXPECT_THAT(keys(), ElementsAre("k"));
}

TEST_P(Joining, ALoopThatFeedsItselfEndsAtTheCommitLimit) {
  ASSERT_OK(db_->set("o:", std::string(500, 'x')));
  int rows = 0;
  const Status done = db_->transact([&](Transaction& tx) {
    for (const auto& [key, value] : tx.prefix("o:")) {
      if (++rows > 20'000) return failure();
      if (Status set = tx.set("o:" + std::to_string(100'000 + rows), value); !set.ok()) return set;
    }
    return Status();
  });
  EXPECT_EQ(done.code(), StatusCode::kTooLarge);
  EXPECT_THAT(done.message(), HasSubstr("ahead of itself"));
  EXPECT_THAT(keys(), ElementsAre("o:"));
}

TEST_P(Joining, TheCommitTakesTheStrongestDurability) {
  const WriteOptions disk{.durability = Durability::kDisk};
  const auto plain = [&](Transaction& tx) { return tx.set("k", "1"); };
  const std::function<Status(Transaction&)> bodies[] = {
      [&](Transaction&) { return db_->set("k", "1", disk); },
      [&](Transaction&) { return db_->del("k", disk); },
      [&](Transaction&) { return db_->increment("n", 1, disk).status(); },
      [&](Transaction&) { return db_->transact(plain, {.durability = Durability::kDisk}); }};
  for (const auto& body : bodies) {
    for (int round = 0; round < 10; ++round) {  // the periodic sync alone would not keep up
      ASSERT_OK(db_->transact(plain));
      const uint64_t before = db_->statistics().log_syncs;
      ASSERT_OK(db_->transact(body));
      EXPECT_GT(db_->statistics().log_syncs, before);
    }
  }
}

class LostWrites : public testing::Test {
 protected:
  void SetUp() override {
    open([this](LogLevel level, std::string_view message) {
      if (level == LogLevel::kWarning) lines_.emplace_back(message);
    });
  }
  void open(const Logger& logger) {
    db_.reset();
    db_ = Database::open("/db", {.memory_budget = Options::kMinimumMemoryBudget,
                                 .durability = Durability::kProcess,
                                 .logger = logger,
                                 .env = &env_})
              .value();
  }
  void begin_and_write() {
    ASSERT_OK(db_->begin_transaction());
    ASSERT_OK(db_->set("k", "v"));
  }

  SimEnv env_{1};
  std::vector<std::string> lines_;
  std::unique_ptr<Database> db_;
};

TEST_F(LostWrites, WritesThatClosingDiscardsAreLogged) {
  begin_and_write();
  ASSERT_OK(Database::close(std::move(db_)));
  EXPECT_THAT(lines_, ElementsAre(HasSubstr("database was closed")));
}

TEST_F(LostWrites, WritesOfAnEndedThreadAreLogged) {
  std::thread([&] { begin_and_write(); }).join();
  ASSERT_OK(db_->begin_transaction());
  db_.reset();
  EXPECT_THAT(lines_, ElementsAre(HasSubstr("a thread ended")));
}

TEST_F(LostWrites, WithoutALoggerTheEndOfTheThreadPrintsThat) {
  open({});
  testing::internal::CaptureStderr();
  std::thread([&] { begin_and_write(); }).join();
  EXPECT_TRUE(
      testing::internal::GetCapturedStderr().starts_with("ashlar: warning: a thread ended"));
  testing::internal::CaptureStderr();
  std::thread([&] {
    begin_and_write();
    ASSERT_OK(db_->rollback());
  }).join();
  db_.reset();
  EXPECT_EQ(testing::internal::GetCapturedStderr(), "");
}

TEST_F(LostWrites, AnErrorOfARangeThatNobodyReadsIsLogged) {
  EXPECT_FALSE(db_->find("user:", "age <").status().ok());
  EXPECT_THAT(lines_, IsEmpty());
  for (int i = 0; i < 2; ++i) {
    for (const Entry& entry : db_->find("user:", "age >")) ADD_FAILURE() << entry.key;
  }
  EXPECT_THAT(lines_, ElementsAre(HasSubstr("age >")));
}

TEST_F(LostWrites, NothingElseIsLogged) {
  Transaction unused = db_->begin();
  ASSERT_OK(db_->set("beside", "1"));
  ASSERT_OK(unused.commit());
  ASSERT_OK(db_->begin_transaction());
  env_.advance(11s);
  ASSERT_OK(db_->set("k", "v"));
  ASSERT_OK(db_->rollback());
  db_.reset();
  EXPECT_THAT(lines_, IsEmpty());
}

}  // namespace
}  // namespace ashlar::joining_test
