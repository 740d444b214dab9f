// Deleted data give their space back, on a full disk and under a trickle of writes.
//
// ASHLAR_DISK_MIB sets the size of the simulated disk, and ASHLAR_IMAGES the number of power cuts.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstring>
#include <map>
#include <optional>

#include "ashlar/database.h"
#include "support/expect.h"
#include "support/power_loss.h"
#include "support/random.h"

namespace ashlar::disk_space_test {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;

constexpr uint64_t kMiB = 1 << 20;

// Bytes that do not compress.
std::string noise(uint64_t seed, std::size_t bytes) {
  Random random(seed);
  std::string out(bytes, '\0');
  char* const data = out.data();
  for (std::size_t at = 0; at + sizeof(uint64_t) <= bytes; at += sizeof(uint64_t)) {
    const uint64_t word = random.next();
    std::memcpy(data + at, &word, sizeof(word));
  }
  return out;
}

// In no order.
std::string key(uint64_t number) {
  return "key:" + std::to_string(Random(number).next());
}

class DiskSpace : public testing::Test {
 protected:
  DiskSpace() { sim_->record_history(false); }

  Options options_on(SimEnv& sim) const {
    Options options;
    options.env = &sim;
    options.durability = Durability::kProcess;
    options.memory_budget = memory_budget_;
    return options;
  }
  void open() {
    db_.reset();
    sim_->set_capacity(capacity_);
    db_ = Database::open("/db", options_on(*sim_)).value();
  }
  void kill_and_open() {
    auto after = sim_->after_kill(1);
    db_.reset();
    sim_ = std::move(after);
    sim_->record_history(false);
    open();
  }
  // Sets new keys until the disk is full or they have `bytes`.
  void fill(uint64_t bytes = UINT64_MAX, milliseconds ttl = {}) {
    for (count_ = 0; count_ * value_bytes_ < bytes; ++count_) {
      const Status status =
          db_->set(key(count_), noise(count_, value_bytes_), {.durability = {}, .ttl = ttl});
      if (count_ % 256 == 0) sim_->run_background();
      if (status.ok()) continue;
      EXPECT_CODE(status, kNoSpace);
      return;
    }
  }
  void delete_every(uint64_t step) {
    for (uint64_t i = 0; i < count_; i += step) ASSERT_OK(db_->del(key(i)));
  }
  // A client tries five writes a second. Returns the status of the last.
  Status trickle(int seconds = 60) {
    Status status;
    for (int i = 0; i < 5 * seconds; ++i) {
      sim_->advance(milliseconds(200));
      sim_->run_background();
      status = db_->increment("counter").status();
    }
    return status;
  }
  void expect_all_but_every(uint64_t step) const {
    EXPECT_EQ(db_->count("key:").value(), count_ - (count_ + step - 1) / step);
    for (uint64_t i = 0; i < count_; i += 7) {
      ASSERT_TRUE(db_->get(key(i)).value_or("") == (i % step == 0 ? "" : noise(i, value_bytes_)));
    }
    EXPECT_TRUE(db_->verify().value().problems.empty());
  }
  // Without the WAL.
  uint64_t data_bytes() const {
    const Statistics statistics = db_->statistics();
    uint64_t bytes = statistics.value_file_bytes + statistics.memtable_bytes;
    for (const TierStatistics& tier : statistics.tiers) bytes += tier.bytes;
    return bytes;
  }

  const uint64_t size_ = environment_number("ASHLAR_DISK_MIB", 12) * kMiB;
  uint64_t capacity_ = size_;
  std::optional<std::size_t> memory_budget_;
  std::size_t value_bytes_ = 400;
  std::unique_ptr<SimEnv> sim_ = std::make_unique<SimEnv>(1);
  std::unique_ptr<Database> db_;
  uint64_t count_ = 0;
};

// Values in SSTables, in value files, and in a file each.
class DiskSpaceOfValues : public DiskSpace, public testing::WithParamInterface<std::size_t> {
 protected:
  DiskSpaceOfValues() { value_bytes_ = GetParam(); }
};

INSTANTIATE_TEST_SUITE_P(Bytes, DiskSpaceOfValues, testing::Values(400, 4000, kMiB),
                         testing::PrintToStringParamName());

TEST_P(DiskSpaceOfValues, AFullDiskIsEmptiedAndFilledAgainAndAgain) {
  open();
  for (int round = 0; round < 3; ++round) {
    SCOPED_TRACE(round);
    fill(UINT64_MAX, hours(round == 2 ? 1 : 0));
    EXPECT_GT(count_ * value_bytes_, size_ / 2);
    if (round == 0) ASSERT_OK(db_->del_range("", ""));
    if (round == 1) delete_every(1);
    if (round == 2) sim_->advance(hours(1));
    ASSERT_OK(trickle());
    EXPECT_LT(data_bytes(), size_ / 10);
    expect_all_but_every(1);
  }
}

TEST_P(DiskSpaceOfValues, DeletingAThirdBetweenTwoKillsEndsAFullDisk) {
  memory_budget_ = Options::kMinimumMemoryBudget;
  open();
  fill();
  kill_and_open();
  delete_every(3);
  kill_and_open();
  ASSERT_OK(trickle());
  for (uint64_t i = 0; i < count_ / 6; ++i) {
    ASSERT_OK(db_->set("more" + key(i), noise(i, value_bytes_)));
  }
  expect_all_but_every(3);
}

TEST_P(DiskSpaceOfValues, ComesBackUnderATrickleOfWrites) {
  capacity_ = UINT64_MAX;
  open();
  fill(size_);
  ASSERT_OK(db_->flush());
  const uint64_t before = data_bytes();
  delete_every(2);
  ASSERT_OK(trickle());
  EXPECT_LT(data_bytes(), before * 2 / 3);
  expect_all_but_every(2);
  ASSERT_OK(db_->del_range("key:", "key;"));
  ASSERT_OK(trickle());
  EXPECT_LT(data_bytes(), size_ / 10);
  EXPECT_LT(sim_->used_bytes(), 32 * kMiB);
}

TEST_P(DiskSpaceOfValues, ThatWereNeverFlushedComesBackUnderATrickleOfWrites) {
  capacity_ = UINT64_MAX;
  open();
  for (const bool expires : {false, true}) {
    fill(6 * kMiB, milliseconds(expires ? 20'000 : 0));
    if (!expires) ASSERT_OK(db_->del_range("", ""));
    ASSERT_OK(trickle());
    EXPECT_LT(data_bytes(), kMiB) << expires;
  }
}

// The disk is large enough for memtables of more than 2 MiB.
TEST_F(DiskSpace, CompactEndsAFullDisk) {
  capacity_ = std::max(size_, 68 * kMiB);
  value_bytes_ = 900;
  open();
  fill();
  delete_every(2);
  ASSERT_OK(db_->compact());
  EXPECT_LT(data_bytes(), capacity_ / 2);
  EXPECT_OK(db_->set("more", "1"));
  expect_all_but_every(2);
}

TEST_F(DiskSpace, RestartsDoNotUseUpWhatDeletionsNeed) {
  open();
  fill();
  for (uint64_t restart = 0, i = 0; restart < 12; ++restart) {
    restart % 2 == 0 ? open() : kill_and_open();
    while (db_->set("more" + key(i), noise(i, value_bytes_)).ok()) ++i;
  }
  delete_every(2);
  EXPECT_OK(trickle());
  expect_all_but_every(2);
}

TEST_F(DiskSpace, DeletionsGoOnWhileSetsTakeWhatTheyFree) {
  open();
  ASSERT_OK(db_->changes());  // the WAL is retained from now on
  fill();
  uint64_t accepted = 0;
  for (uint64_t i = 0; i < count_; i += 2) {
    ASSERT_OK(db_->del(key(i)));
    if (i % (count_ / 16 * 2) != 0) continue;
    sim_->advance(milliseconds(1000));
    while (db_->set("more" + key(accepted), noise(accepted, value_bytes_)).ok()) ++accepted;
  }
  EXPECT_GT(accepted, count_ / 4);
  EXPECT_EQ(db_->count("more").value(), accepted);
  expect_all_but_every(2);
}

TEST_F(DiskSpace, AFullDiskTakesALargeBatchOfDeletionsAndAnEarlierExpiry) {
  open();
  fill();
  const std::chrono::system_clock::time_point now(std::chrono::microseconds(sim_->wall_clock_us()));
  EXPECT_OK(db_->expire(key(1), now + hours(1)));
  EXPECT_CODE(db_->expire(key(1), now + hours(2)), kNoSpace);
  Batch batch;
  for (uint64_t i = 0; i < count_; i += 2) batch.del(key(i));
  ASSERT_OK(db_->write(batch));
  EXPECT_OK(trickle());
  expect_all_but_every(2);
}

// A file system that does not report its size gets no ballast, as in earlier releases.
TEST_F(DiskSpace, ARangeDeletionEndsAFullDiskWithoutBallast) {
  memory_budget_ = 64 * kMiB;
  for (const bool restarts : {false, true}) {
    capacity_ = UINT64_MAX;
    open();
    sim_->set_capacity(capacity_ = 2 * size_);
    fill();
    ASSERT_OK(db_->del_range("", ""));
    if (restarts) kill_and_open();
    EXPECT_OK(trickle());
    EXPECT_LT(data_bytes(), size_ / 10);
  }
}

TEST_F(DiskSpace, ASnapshotKeepsItsDataUntilItIsReleased) {  // [PURGE-1]
  open();
  fill();
  std::optional<Snapshot> snapshot = db_->snapshot();
  ASSERT_OK(db_->del_range("", ""));
  static_cast<void>(trickle());
  EXPECT_EQ(db_->count("key:", {.snapshot = &*snapshot}).value(), count_);
  snapshot.reset();
  EXPECT_OK(trickle());
  EXPECT_LT(data_bytes(), size_ / 10);
}

TEST_F(DiskSpace, AFewDeletionsCauseNoRewrite) {
  capacity_ = UINT64_MAX;
  open();
  fill(size_);
  ASSERT_OK(db_->compact());
  const Statistics before = db_->statistics();
  delete_every(50);
  ASSERT_OK(trickle());
  EXPECT_EQ(db_->statistics().compactions, before.compactions);
  EXPECT_EQ(db_->statistics().flushes, before.flushes);
}

// Random writes to few keys keep a tiny disk full, so that purges meet several versions of a key in
// every tier.
class PurgesOnAFullDisk : public DiskSpace {
 protected:
  using Contents = std::map<std::string, uint64_t>;  // the seed of each value
  struct Write {
    std::string key;
    std::string end;    // of a deleted range
    uint64_t seed = 0;  // 0: a deletion
  };

  static std::string value_of(uint64_t seed) { return noise(seed, seed % 8 == 0 ? 2000 : 500); }

  void write_at_random(int count, bool has_snapshot = false) {
    for (int i = 0; i < count; ++i) {
      Write write{key(random_.below(6000)), "", random_.one_in(5) ? 0 : random_.next()};
      if (random_.one_in(500)) write = {write.key.substr(0, 6), write.key.substr(0, 6) + "~", 0};
      const Status status = write.seed != 0     ? db_->set(write.key, value_of(write.seed))
                            : write.end.empty() ? db_->del(write.key)
                                                : db_->del_range(write.key, write.end);
      const bool may_be_refused = write.seed != 0 || has_snapshot;
      ASSERT_TRUE(status.ok() || (may_be_refused && status.is(StatusCode::kNoSpace)))
          << status.to_string();
      if (status.ok()) writes_.push_back(write);
      if (!random_.one_in(200)) continue;
      sim_->advance(milliseconds(2000));
      sim_->run_background(random_.below(8));
    }
  }
  Contents contents_at(uint64_t sequence) const {
    Contents contents;
    for (uint64_t i = 0; i < sequence; ++i) {
      const Write& write = writes_.at(i);
      if (write.seed != 0) {
        contents[write.key] = write.seed;
      } else if (write.end.empty()) {
        contents.erase(write.key);
      } else {
        contents.erase(contents.lower_bound(write.key), contents.lower_bound(write.end));
      }
    }
    return contents;
  }
  void expect_state(const Database& database, const Snapshot& snapshot) const {
    const Contents contents = contents_at(snapshot.sequence());
    const ReadOptions at{.snapshot = &snapshot};
    ASSERT_EQ(database.count("", at).value(), contents.size());
    for (const auto& [name, seed] : contents) {
      ASSERT_TRUE(database.get(name, at).value_or("") == value_of(seed)) << name;
    }
  }
  void SetUp() override {
    memory_budget_ = Options::kMinimumMemoryBudget;
    sim_->set_capacity(4 * kMiB);
    Options options = options_on(*sim_);
    options.listener = [this](const Event& event) {
      if (event.kind == Event::Kind::kCompactionFinished && event.message.starts_with("purge")) {
        ++purges_;
      }
    };
    db_ = Database::open("/db", options).value();
    write_at_random(8000);
    purges_ = 0;
  }

  const uint64_t seed_ = environment_number("ASHLAR_SEED", 1);
  Random random_{seed_};
  std::vector<Write> writes_;  // one for each sequence
  int purges_ = 0;
};

TEST_F(PurgesOnAFullDisk, LeaveAPrefixOfTheCommitsAfterAPowerCut) {  // [PURGE-1]
  ASSERT_OK(db_->sync());
  const uint64_t synced = writes_.size();
  sim_->record_history(true);
  write_at_random(3000);
  ASSERT_OK(db_->sync());
  ASSERT_GT(purges_, 0);
  uint64_t recovered = 0;
  at_power_losses(*sim_, environment_number("ASHLAR_IMAGES", 12), seed_, [&](SimEnv& after) {
    const auto opened = Database::open("/db", options_on(after));
    ASSERT_OK(opened);
    const Snapshot snapshot = (*opened)->snapshot();
    recovered = snapshot.sequence();
    EXPECT_GE(recovered, synced);
    expect_state(**opened, snapshot);
    EXPECT_TRUE((*opened)->verify().value().problems.empty());
  });
  EXPECT_EQ(recovered, writes_.size());
}

TEST_F(PurgesOnAFullDisk, ChangeNothingThatASnapshotOrAnotherProcessReads) {  // [PURGE-3]
  Options reading = options_on(*sim_);
  reading.read_only = true;
  for (int round = 0; round < 3; ++round) {
    {
      const Snapshot snapshot = db_->snapshot();
      write_at_random(1000, true);
      expect_state(*db_, snapshot);
    }
    write_at_random(500);
    const auto reader = Database::open("/db", reading).value();
    expect_state(*reader, reader->snapshot());
  }
  EXPECT_GT(purges_, 0);
  ASSERT_OK(db_->del_range("", ""));
  EXPECT_OK(trickle());
}

}  // namespace
}  // namespace ashlar::disk_space_test
