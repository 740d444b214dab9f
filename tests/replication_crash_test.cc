// The write paths of a replica, with the power failing at every file operation.
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/database_internals.h"
#include "api/engine_backend.h"
#include "db/folder_swap.h"
#include "env/sim/sim_env.h"
#include "replication/commit_transfer.h"
#include "replication/digest.h"
#include "replication/folder_transfer.h"
#include "support/expect.h"
#include "support/power_loss.h"
#include "support/recipe.h"
#include "support/stored_entries.h"

namespace ashlar::replication_crash_test {
namespace {

using replication::ChannelReader;
using replication::ChannelWriter;

constexpr char kFolder[] = "/replica";
constexpr char kIncoming[] = "/replica/.incoming";

Options options_for(SimEnv& env) {
  return {.memory_budget = Options::kMinimumMemoryBudget, .scrub_bytes_per_second = 0, .env = &env};
}

Engine& engine_of(const Database& db) {
  return DatabaseInternals::engine(db);
}

std::string digest(const Database& db) {
  return replication::digest_of(engine_of(db), [] { return Status(); }).value().hash;
}

std::string verified_digest(const Database& db) {
  EXPECT_EQ(dynamic_cast<api::EngineBackend&>(DatabaseInternals::backend(db))
                .verify_files_and_indexes()
                .value()
                .problems,
            std::vector<std::string>{});
  return digest(db);
}

std::string digest_of_folder(SimEnv& env, const std::string& folder) {
  Options options = options_for(env);
  options.create_if_missing = false;
  const auto db = Database::open(folder, options);
  return db.ok() ? verified_digest(**db) : db.status().to_string();
}

ChannelWriter writer_to(std::string* stream) {
  return ChannelWriter([stream](std::string_view bytes) {
    stream->append(bytes);
    return Status();
  });
}

ChannelReader reader_of(std::string_view stream) {
  return {[stream](std::span<char> buffer) mutable -> Result<std::size_t> {
            if (stream.empty()) return Status::io_error("the stream has ended");
            const std::size_t bytes = stream.copy(buffer.data(), buffer.size());
            stream.remove_prefix(bytes);
            return bytes;
          },
          kMaximumCommitBytes};
}

// Calls body(after, is_complete).
template <typename Body>
void at_every_operation(SimEnv& sim, const Body& body) {
  const std::size_t count = sim.operation_count();
  std::size_t operation = 0;
  at_power_losses(sim, count, test_seed(),
                  [&](SimEnv& after) { body(after, operation++ == count); });
}

class ReplicaCrash : public testing::Test {
 protected:
  void SetUp() override {
    primary_sim_.record_history(false);
    sim_.record_history(false);
    fill(*primary_, "new");
    new_ = digest(*primary_);
    ChannelWriter channel = writer_to(&copy_);
    replication::TransferProgress progress;
    ASSERT_OK(replication::Checkpoint::make(engine_of(*primary_), &channel)
                  .value()
                  .send(&channel, &progress));
    // Its files have the same numbers as the primary's.
    const auto old = Database::open(kFolder, options_for(sim_)).value();
    fill(*old, "old");
    old_ = digest(*old);
  }

  static void fill(Database& db, const std::string& name) {
    ASSERT_OK(db.changes());
    ASSERT_OK(db.set(name + " huge", std::string(kHugeValueBytes, 'x')));
    ASSERT_OK(db.flush());
    ASSERT_OK(db.set(name, "in the WAL"));
  }

  static Status receive(SimEnv& env, std::string_view stream) {
    ChannelReader channel = reader_of(stream);
    replication::TransferProgress progress;
    ASHLAR_TRY(
        replication::receive_folder(env, kIncoming, &channel, &progress, [] { return Status(); }));
    return replication::verify_folder(env, kIncoming, [] { return true; });
  }

  // The folder opens as one of the two databases, and with a label the other one is not lost.
  void expect_old_or_new(SimEnv& env, const std::string& label, bool must_be_new) const {
    const std::string found = digest_of_folder(env, kFolder);
    if (found == old_ && !must_be_new) return;
    EXPECT_EQ(found, new_);
    if (label.empty()) return;
    EXPECT_EQ(digest_of_folder(env, kFolder + ("." + label)), old_);
  }

  // Applies the primary's commits that `replica` lacks, with a sync after every other one.
  void catch_up(Database& replica) const {
    std::string stream;
    ChannelWriter out = writer_to(&stream);
    CommitReader commits(engine_of(*primary_), engine_of(replica).last_visible());
    while (const std::optional<LogFrame> frame = commits.next().value()) {
      ASSERT_OK(replication::send_commit(commits, *frame, &out));
    }
    ASSERT_OK(out.flush());
    ChannelReader in = reader_of(stream);
    ASSERT_OK(engine_of(replica).adopt_history(engine_of(*primary_).history()));
    while (engine_of(replica).last_visible() < commits.last()) {
      replication::CommitCopy copy(replica);
      ASSERT_OK(copy.receive(in.expect(replication::Type::kCommit).value(), &in));
      ASSERT_OK(copy.write());
      if (engine_of(replica).last_visible() % 2 == 0) ASSERT_OK(replica.sync());
    }
  }

  SimEnv primary_sim_{1};
  SimEnv sim_{2};
  std::unique_ptr<Database> primary_ =
      Database::open("/primary", options_for(primary_sim_)).value();
  std::string copy_;  // the primary's checkpoint, as a stream
  std::string old_;   // digests
  std::string new_;
};

TEST_F(ReplicaCrash, AnInterruptedTransferLeavesTheOldDataAndCanBeRepeated) {
  sim_.record_history(true);
  ASSERT_OK(receive(sim_, copy_));
  at_every_operation(sim_, [&](SimEnv& after, bool is_complete) {
    EXPECT_EQ(digest_of_folder(after, kFolder), old_);
    if (!is_complete) ASSERT_OK(receive(after, copy_));
    EXPECT_EQ(digest_of_folder(after, kIncoming), new_);
  });
}

TEST_F(ReplicaCrash, ADamagedOrTruncatedTransferIsRefused) {
  for (std::size_t at = 0; at < copy_.size(); at += at < 64 ? 1 : copy_.size() / 20) {
    EXPECT_CODE(receive(sim_, std::string_view(copy_).substr(0, at)), kIoError);
    std::string damaged = copy_;
    damaged[at] ^= 1;
    EXPECT_CODE(receive(sim_, damaged), kCorruption);
  }
  EXPECT_EQ(digest_of_folder(sim_, kFolder), old_);
}

TEST_F(ReplicaCrash, ATransferredBacklogArrivesWithItsDatabase) {
  const std::string token = primary_->changes().value().token();
  const std::string huge(kHugeValueBytes, 'y');
  ASSERT_OK(primary_->set("overwritten", huge));
  ASSERT_OK(primary_->set("overwritten", "small"));
  ASSERT_OK(primary_->compact());
  std::string stream;
  ChannelWriter channel = writer_to(&stream);
  replication::TransferProgress progress;
  ASSERT_OK(
      replication::Checkpoint::make(engine_of(*primary_), &channel, CheckpointLog::kWithBacklog)
          .value()
          .send(&channel, &progress));
  ASSERT_OK(receive(sim_, stream));
  sim_.record_history(true);
  ASSERT_OK(swap_in_database(sim_, kFolder, ""));
  at_every_operation(sim_, [&](SimEnv& after, bool is_complete) {
    const auto db = Database::open(kFolder, options_for(after)).value();
    if (!is_complete && digest(*db) == old_) return;
    const auto commit = db->changes({.after = token}).value().next(std::chrono::milliseconds(0));
    ASSERT_OK(commit);
    EXPECT_TRUE(commit->value_or(ChangeSet()).changes.at(0).value == huge);
  });
}

class SwapCrash : public ReplicaCrash, public testing::WithParamInterface<const char*> {};

TEST_P(SwapCrash, TheFolderHasTheOldDatabaseOrTheNewOne) {
  ASSERT_OK(receive(sim_, copy_));
  sim_.record_history(true);
  ASSERT_OK(swap_in_database(sim_, kFolder, GetParam()));
  at_every_operation(sim_, [&](SimEnv& after, bool is_complete) {
    expect_old_or_new(after, GetParam(), is_complete);
  });
}

TEST_P(SwapCrash, AnOpeningThatFinishesTheSwapMayCrashToo) {
  ASSERT_OK(receive(sim_, copy_));
  sim_.inject({.call = SimCall::kRename, .path_part = ".table"});
  EXPECT_CODE(swap_in_database(sim_, kFolder, GetParam()), kIoError);
  sim_.record_history(true);
  ASSERT_OK(finish_swap(sim_, kFolder));
  at_every_operation(sim_,
                     [&](SimEnv& after, bool) { expect_old_or_new(after, GetParam(), true); });
}

INSTANTIATE_TEST_SUITE_P(Labels, SwapCrash, testing::Values("", "aside"));

TEST_F(ReplicaCrash, TheOldDatabaseGoesBesideAFolderWhosePathEndsInASlash) {
  ASSERT_OK(receive(sim_, copy_));
  EXPECT_EQ(swap_in_database(sim_, "/replica/", "aside").value(), "/replica.aside");
}

TEST_F(ReplicaCrash, AReadOnlyFeedDoesNotContinueInAnotherHistory) {
  Options options = options_for(sim_);
  options.read_only = true;
  const auto view = Database::open(kFolder, options).value();
  ChangeFeed feed = view->changes().value();
  ASSERT_OK(receive(sim_, copy_));
  ASSERT_OK(swap_in_database(sim_, kFolder, ""));
  ASSERT_OK(Database::open(kFolder, options_for(sim_)).value()->set("next", "v"));
  EXPECT_CODE(feed.next(std::chrono::milliseconds(0)), kNotFound);
}

TEST_F(ReplicaCrash, CopiedCommitsSurviveAsAPrefixAndContinue) {
  ASSERT_OK(receive(sim_, copy_));
  ASSERT_OK(swap_in_database(sim_, kFolder, ""));
  ASSERT_OK(primary_->create_index("n", {.prefix = "doc:", .fields = {"n"}}));
  auto replica = DatabaseInternals::open_follower(kFolder, options_for(sim_)).value();
  ASSERT_NO_FATAL_FAILURE(catch_up(*replica));
  ASSERT_OK(replica->sync());
  std::map<SequenceNumber, std::string> digests;
  const auto note = [&](const Status& written) {
    EXPECT_OK(written);
    digests[engine_of(*primary_).last_visible()] = digest(*primary_);
  };
  note({});
  for (uint64_t i = 0; i < 2; ++i) {
    note(primary_->set("doc:" + std::to_string(i), "{\"n\": 1}", {.ttl = std::chrono::hours(9)}));
    note(primary_->set("huge", Recipe{i, 1'100'000}.make()));
  }
  note(put_head(*primary_, "head", "v"));
  note(primary_->del_range("doc:1", "i"));
  note(primary_->del("new"));
  ASSERT_OK(engine_of(*primary_).begin_epoch());
  note(primary_->set("doc:2", "{\"n\": 1}"));
  sim_.record_history(true);
  ASSERT_NO_FATAL_FAILURE(catch_up(*replica));
  replica.reset();
  at_every_operation(sim_, [&](SimEnv& after, bool is_complete) {
    const auto db = DatabaseInternals::open_follower(kFolder, options_for(after)).value();
    const SequenceNumber last = engine_of(*db).last_visible();
    EXPECT_EQ(verified_digest(*db), digests[last]);
    EXPECT_TRUE(!is_complete || last == digests.rbegin()->first);
    EXPECT_EQ(engine_of(*db).history().position_of(last),
              engine_of(*primary_).history().position_of(last));
    catch_up(*db);
    EXPECT_EQ(digest(*db), digests.rbegin()->second);
    EXPECT_EQ(db->count_where("doc:", "n = 1", {.plan = "index n"}).value_or(0), 2U);
  });
}

}  // namespace
}  // namespace ashlar::replication_crash_test
