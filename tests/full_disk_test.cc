// Whenever the disk fills, every key can be deleted, by any call.
//
// ASHLAR_HISTORIES sets the number of random histories, and ASHLAR_SEED the first.
// ASHLAR_LEAST_BYTES sets the smallest documents that fill a database in memory.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <format>
#include <set>
#include <stdexcept>

#include "ashlar/batch_job.h"
#include "ashlar/database.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"
#include "support/random.h"

namespace ashlar::full_disk_test {
namespace {

using namespace std::chrono_literals;

constexpr uint64_t kMiB = 1 << 20;
// With an index, more would exceed the commit limit of a database in memory.
constexpr std::size_t kKeysOfOneCommit = 15'000;

// Another program takes and frees its space, which does not change its size.
class SharedDisk : public SimEnv {
 public:
  explicit SharedDisk(uint64_t bytes) : SimEnv(1), bytes_(bytes) {
    record_history(false);
    make_room();
  }
  uint64_t volume_bytes(const std::string&) override { return bytes_; }
  void fill(uint64_t left = 0) { set_capacity(std::min(bytes_, used_bytes() + left)); }
  void make_room() { set_capacity(bytes_); }

 private:
  const uint64_t bytes_;
};

class FullDiskHistories : public testing::Test {
 protected:
  void for_each_seed(std::vector<uint64_t> seeds, const std::function<void()>& run) {
    const uint64_t first = environment_number("ASHLAR_SEED", 1);
    const uint64_t end = first + environment_number("ASHLAR_HISTORIES", 12);
    for (uint64_t seed = first; seed < end; ++seed) seeds.push_back(seed);
    for (const uint64_t seed : seeds) {
      SCOPED_TRACE(std::format("ASHLAR_SEED={}", seed));
      random_ = Random(seed);
      text_bytes_ = one_of<std::size_t>({0, 20, 100, 100, 3000});
      db_.reset();
      keys_.clear();
      EXPECT_NO_THROW(run());
    }
  }
  template <typename T>
  T one_of(std::initializer_list<T> choices) {
    return choices.begin()[random_.below(choices.size())];
  }

  void open() {
    db_.reset();
    auto opened = Database::open("/db", {.durability = durability_, .env = disk_.get()});
    if (!opened.ok()) throw std::runtime_error(opened.status().to_string() + describe_files());
    db_ = *std::move(opened);
  }
  void let_pass(std::chrono::milliseconds time) {
    for (; disk_ != nullptr && time > 0ms; time -= 100ms) {
      disk_->advance(100ms);
      disk_->run_background();
    }
  }

  // Until there is no space.
  void write(uint64_t count, uint64_t per_commit) {
    for (uint64_t written = 0; written < count; written += per_commit) {
      Batch batch;
      std::set<std::string> keys;
      while (keys.size() < per_commit) {
        std::string text(text_bytes_, ' ');
        for (char& letter : text) letter = static_cast<char>('a' + random_.below(26));
        const auto key = keys.insert(std::format("k:{:05}", random_.below(100'000))).first;
        batch.set(*key, std::format(R"({{"n":{},"text":"{}"}})", random_.below(10), text));
      }
      const Status status = db_->write(batch);
      if (status.is(StatusCode::kNoSpace)) return;
      ASSERT_OK(status);
      keys_.merge(keys);
    }
  }

  void live() {
    for (uint64_t steps = 1 + random_.below(5); steps > 0; --steps) {
      const auto count = one_of<uint64_t>({10, 300, 2000});
      write(count, std::min(count, one_of<uint64_t>({1, 10, 300})));
      Status status;
      if (random_.one_in(3)) status = random_.one_in(3) ? db_->flush() : db_->compact();
      if (random_.one_in(8)) status = db_->create_index("n", {.prefix = "k:", .fields = {"n"}});
      ASSERT_TRUE(status.ok() || status.is(StatusCode::kNoSpace) || !db_->indexes()->empty());
      if (random_.one_in(4) && disk_ != nullptr) open();
      let_pass(one_of({0ms, 200ms, 3000ms}));
    }
  }

  enum class Call : unsigned char { kSingly, kBatches, kTransactions, kQueries, kJobs, kRanges };

  Status delete_keys(Call call, std::span<const std::string> keys) {
    const std::string prefix = keys.front().substr(0, prefix_bytes_);
    Batch batch;
    for (const std::string& key : keys) batch.del(key);
    switch (call) {
      case Call::kSingly:
        return db_->del(keys.front());
      case Call::kBatches:
        return db_->write(batch);
      case Call::kTransactions:
        return db_->transact([&](Transaction& transaction) { return transaction.write(batch); });
      case Call::kQueries:
        return db_->delete_where(prefix, "n >= 0").status();
      case Call::kJobs:
        return delete_where_in_batches(*db_, prefix, "n >= 0").status();
      case Call::kRanges:
        return db_->del_range(prefix, prefix + "~");
    }
    std::unreachable();
  }

  std::string describe_files() {
    if (disk_ == nullptr) return "\n" + db_->statistics().to_json();
    std::string text = std::format("\n{} bytes are free", disk_->free_bytes("/db"));
    for (const std::string& path : disk_->files_below("/db"))
      text += std::format(", {} has {}", path, disk_->contents(path)->size());
    return text;
  }

  // With `reopens`, as a command line does: once for each call.
  void delete_all(Call call, bool reopens = false) {
    SCOPED_TRACE(std::format("call {}, {} keys of {} bytes, reopens: {}", std::to_underlying(call),
                             keys_.size(), text_bytes_, reopens));
    std::vector<std::string> keys(keys_.begin(), keys_.end());
    if (call >= Call::kQueries) {
      prefix_bytes_ = one_of<std::size_t>({2, 3});  // all keys, or a tenth
      if (call != Call::kJobs && keys.size() > kKeysOfOneCommit) prefix_bytes_ = 3;
      const auto repeated =
          std::ranges::unique(keys, {}, [this](const auto& key) { return key[prefix_bytes_ - 1]; });
      keys.erase(repeated.begin(), repeated.end());
    }
    for (std::size_t i = keys.size(); i > 1; --i) std::swap(keys[i - 1], keys[random_.below(i)]);
    const bool takes_many = call == Call::kBatches || call == Call::kTransactions;
    const std::size_t step = takes_many ? one_of<std::size_t>({7, 200}) : 1;
    for (std::size_t at = 0; at < keys.size(); at += step) {
      SCOPED_TRACE(at);
      if (reopens && at / step < 60) open();
      const Status status =
          delete_keys(call, std::span(keys).subspan(at, std::min(step, keys.size() - at)));
      ASSERT_TRUE(status.ok()) << status.to_string() << describe_files();
      if (random_.one_in(300)) let_pass(1500ms);
    }
    keys_.clear();
    if (disk_ != nullptr) open();
    EXPECT_EQ(db_->count().value(), 0U);
  }
  Call any_call() { return static_cast<Call>(random_.one_in(4) ? 0 : random_.below(6)); }

  Random random_{1};
  std::size_t text_bytes_ = 20;
  std::size_t prefix_bytes_ = 0;
  Durability durability_ = Durability::kDisk;
  std::set<std::string> keys_;
  std::unique_ptr<SharedDisk> disk_;
  std::unique_ptr<Database> db_;
};

TEST_F(FullDiskHistories, CompactedKeysAreDeletedSinglyAfterARestOrAClosing) {
  for (const bool closes : {false, true}) {
    db_.reset();
    disk_ = std::make_unique<SharedDisk>(100'000 * kMiB);
    open();
    write(2000, 100);
    ASSERT_OK(db_->compact());
    let_pass(3s);
    if (closes) db_.reset();
    disk_->fill();
    if (closes) open();
    delete_all(Call::kSingly);
  }
}

TEST_F(FullDiskHistories, OnADisk) {
  // Each of these seeds once ended in a dead end of its own kind.
  for_each_seed({19, 145, 169, 1219, 1292, 1303, 3187}, [&] {
    disk_ = std::make_unique<SharedDisk>(one_of<uint64_t>({16, 200, 100'000, 100'000}) * kMiB);
    durability_ = random_.one_in(4) ? Durability::kProcess : Durability::kDisk;
    open();
    live();
    if (random_.one_in(3)) db_.reset();
    disk_->fill(one_of<uint64_t>({0, 0, 20'000, 2 * kMiB}));
    if (db_ == nullptr || random_.one_in(4)) open();
    if (random_.one_in(2)) write(3000, one_of<uint64_t>({1, 100}));
    let_pass(one_of({0ms, 6000ms}));
    delete_all(any_call(), random_.one_in(4));
    disk_->make_room();
    let_pass(6s);
    EXPECT_OK(db_->set("key", "value"));
  });
}

TEST_F(FullDiskHistories, OneQueryDeletesMoreKeysThanTheBallastHolds) {
  text_bytes_ = 100;
  for (const bool in_memory : {true, false}) {
    if (in_memory) {
      db_ = Database::memory({.size_limit = 4 * kMiB, .memory_budget = 256 * kMiB}).value();
    } else {
      disk_ = std::make_unique<SharedDisk>(8 * kMiB);
      open();
    }
    ASSERT_OK(db_->create_index("n", {.prefix = "k:", .fields = {"n"}}));
    std::vector<std::string> kept;
    for (int i = 0; i < 10; ++i) {
      kept.push_back(std::format("k:{}5555-kept", i));
      ASSERT_OK(db_->set(kept.back(), R"({"n":-1})"));
    }
    write(1'000'000, 100);
    ASSERT_OK(db_->delete_where("k:", "n >= 0"));
    EXPECT_EQ(db_->count().value(), kept.size());
    for (const std::string& key : kept) EXPECT_OK(db_->get(key));
    EXPECT_TRUE(db_->verify().value().problems.empty());
    let_pass(6s);
    EXPECT_OK(db_->set("key", "value"));
  }
}

TEST_F(FullDiskHistories, InMemory) {
  for_each_seed({}, [&] {
    db_ = Database::memory({.size_limit = one_of<uint64_t>({4, 8}) * kMiB}).value();
    text_bytes_ = std::max<std::size_t>(text_bytes_, environment_number("ASHLAR_LEAST_BYTES", 500));
    live();
    write(1'000'000, one_of<uint64_t>({1, 100}));
    delete_all(any_call());
    EXPECT_OK(db_->set("key", "value"));
  });
}

}  // namespace
}  // namespace ashlar::full_disk_test
