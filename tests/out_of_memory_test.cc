// Memory runs out: at the first allocation of a workload, at the second, and so on until there is
// none left to fail. Each time every call must end in an error or a right answer, and the database
// must open again with everything that was acknowledged.
//
// ASHLAR_ALLOCATIONS=n takes every n-th allocation; ASHLAR_FIRST is where it begins, to repeat a
// failure.
#include <gtest/gtest.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <map>
#include <new>
#include <optional>
#include <set>
#include <thread>

#include "ashlar/database.h"
#include "base/byte_arena.h"
#include "base/limits.h"
#include "env/sim/sim_env.h"
#include "memtable/memtable.h"
#include "support/random.h"
#include "support/replaced_new.h"
#include "table/cache/page_cache.h"
#include "txn/key_ranges.h"

namespace {

// Of the thread that runs the workload; the simulated environment has no other.
thread_local bool counting = false;
thread_local uint64_t allocations = 0;
thread_local uint64_t first_to_fail = UINT64_MAX;
thread_local uint64_t failing = 0;  // how many in a row

}  // namespace

bool may_allocate(std::size_t) {
  if (!counting) return true;
  const uint64_t number = allocations++;
  return number < first_to_fail || number - first_to_fail >= failing;
}

namespace ashlar {
namespace {

constexpr char kFolder[] = "/db";
const std::string kWideKey(5000, 'w');  // a leaf of several pages

class Counting {
 public:
  explicit Counting(bool on) : before_(std::exchange(counting, on)) {}
  ~Counting() { counting = before_; }

 private:
  const bool before_;
};

// The tasks are the engine's; what runs them is not.
class UncountedExecutor final : public Executor {
 public:
  explicit UncountedExecutor(std::unique_ptr<Executor> base) : base_(std::move(base)) {}
  void submit(Lane lane, std::function<void()> task) override {
    const Counting off(false);
    base_->submit(lane, counted(std::move(task)));
  }
  void submit_after(Lane lane, std::chrono::milliseconds delay,
                    std::function<void()> task) override {
    const Counting off(false);
    base_->submit_after(lane, delay, counted(std::move(task)));
  }
  void wait(std::unique_lock<std::mutex>& lock, std::condition_variable& condition,
            const std::function<bool()>& ready) override {
    const Counting off(false);
    base_->wait(lock, condition, ready);
  }
  void stop() override {
    const Counting off(false);
    base_->stop();
  }

 private:
  // As on a thread of its own: an exception that leaves the task ends the process.
  static std::function<void()> counted(std::function<void()> task) {
    return [task = std::move(task)]() noexcept {
      const Counting on(true);
      task();
    };
  }
  std::unique_ptr<Executor> base_;
};

class UncountedFile final : public File {
 public:
  explicit UncountedFile(std::unique_ptr<File> base) : base_(std::move(base)) {}
  ~UncountedFile() override {
    const Counting off(false);
    base_.reset();
  }
  Status read(uint64_t offset, char* to, std::size_t bytes) const override {
    const Counting off(false);
    return base_->read(offset, to, bytes);
  }
  Status write(uint64_t offset, std::string_view bytes) override {
    const Counting off(false);
    return base_->write(offset, bytes);
  }
  Status write_synced(uint64_t offset, std::string_view bytes) override {
    const Counting off(false);
    return base_->write_synced(offset, bytes);
  }
  Status sync() override {
    const Counting off(false);
    return base_->sync();
  }
  Status allocate(uint64_t bytes) override {
    const Counting off(false);
    return base_->allocate(bytes);
  }
  Status truncate(uint64_t bytes) override {
    const Counting off(false);
    return base_->truncate(bytes);
  }
  Result<uint64_t> size() const override { return base_->size(); }
  void advise(uint64_t, uint64_t, Advice) const override {}
  const std::string& path() const override { return base_->path(); }

 private:
  std::unique_ptr<File> base_;
};

class UncountedMapping final : public MappedFile {
 public:
  explicit UncountedMapping(std::unique_ptr<MappedFile> base) : base_(std::move(base)) {}
  ~UncountedMapping() override {
    const Counting off(false);
    base_.reset();
  }
  const char* data() const override { return base_->data(); }
  std::size_t size() const override { return base_->size(); }
  void write(std::size_t offset, std::string_view bytes) override {
    const Counting off(false);
    base_->write(offset, bytes);
  }

 private:
  std::unique_ptr<MappedFile> base_;
};

// A simulated world whose own allocations neither count nor fail: what is tested is the engine.
class UncountedEnv final : public Env {
 public:
  explicit UncountedEnv(SimEnv* base) : base_(*base) {}

  Result<std::unique_ptr<File>> open_file(const std::string& path,
                                          const FileOptions& options) override {
    const Counting off(false);
    auto file = base_.open_file(path, options);
    if (!file.ok()) return file;
    return std::unique_ptr<File>(std::make_unique<UncountedFile>(std::move(file).value()));
  }
  Result<std::unique_ptr<MappedFile>> map_file(const std::string& path,
                                               std::size_t bytes) override {
    const Counting off(false);
    auto mapping = base_.map_file(path, bytes);
    if (!mapping.ok()) return mapping;
    return std::unique_ptr<MappedFile>(
        std::make_unique<UncountedMapping>(std::move(mapping).value()));
  }
  Result<bool> exists(const std::string& path) override {
    const Counting off(false);
    return base_.exists(path);
  }
  Result<std::vector<DirectoryEntry>> list(const std::string& folder) override {
    const Counting off(false);
    return base_.list(folder);
  }
  Status create_folder(const std::string& path) override {
    const Counting off(false);
    return base_.create_folder(path);
  }
  Status remove_folder(const std::string& path) override {
    const Counting off(false);
    return base_.remove_folder(path);
  }
  Status rename(const std::string& from, const std::string& to) override {
    const Counting off(false);
    return base_.rename(from, to);
  }
  Status remove(const std::string& path) override {
    const Counting off(false);
    return base_.remove(path);
  }
  Status link(const std::string& existing, const std::string& created) override {
    const Counting off(false);
    return base_.link(existing, created);
  }
  Status sync_folder(const std::string& path) override {
    const Counting off(false);
    return base_.sync_folder(path);
  }
  Result<std::unique_ptr<FileLock>> lock(const std::string& path) override {
    const Counting off(false);
    return base_.lock(path);
  }
  uint64_t volume_bytes(const std::string& folder) override { return base_.volume_bytes(folder); }
  uint64_t wall_clock_us() override { return base_.wall_clock_us(); }
  uint64_t monotonic_ns() override { return base_.monotonic_ns(); }
  void sleep(std::chrono::microseconds duration) override { base_.sleep(duration); }
  uint64_t random() override { return base_.random(); }
  std::unique_ptr<Executor> new_executor() override {
    const Counting off(false);
    return std::make_unique<UncountedExecutor>(base_.new_executor());
  }

 private:
  SimEnv& base_;
};

// What a key may hold: more than one thing behind a write of which nothing is known.
using Possible = std::map<std::string, std::set<std::optional<std::string>>>;

class Workload {
 public:
  Workload() : sim_(1), env_(&sim_) {
    options_.memory_budget = Options::kMinimumMemoryBudget;
    options_.env = &env_;
  }

  // What is done while memory runs out.
  using Work = void (Workload::*)();
  // All kinds of calls for keys and values.
  void work();
  // With indexes over the values.
  void work_with_indexes();

  // Runs everything while allocations `first` and those behind it, `count` in a row, fail.
  // Returns whether there was one to fail.
  bool run(Work what, uint64_t first, uint64_t count);

 private:
  void open();
  void write(const std::string& key, const std::string& value, Durability durability);
  void del(const std::string& key);
  void del_range(const std::string& from, const std::string& to);
  void check(const Database& database);
  void expect_background_to_go_on();
  // Whether the call went well; memory may run out in it.
  template <typename Call>
  bool attempt(const char* what, Call&& call);

  SimEnv sim_;
  UncountedEnv env_;
  Options options_;
  std::unique_ptr<Database> database_;
  Possible possible_;
};

template <typename Call>
bool Workload::attempt(const char* what, Call&& call) {
  SCOPED_TRACE(what);
  Status status;
  try {
    const Counting on(true);
    status = call();
  } catch (const std::bad_alloc&) {
    return false;
  }
  // What memory running out made of an earlier call may still show, but as no other error.
  EXPECT_TRUE(status.ok() || status.is(StatusCode::kBusy) || status.is(StatusCode::kReadOnly) ||
              status.is(StatusCode::kIoError) || status.is(StatusCode::kOutOfMemory))
      << status.to_string();
  return status.ok();
}

void Workload::open() {
  attempt("open", [&]() -> Status {
    auto opened = Database::open(kFolder, options_);
    if (!opened.ok()) return opened.status();
    database_ = std::move(opened).value();
    return {};
  });
}

void Workload::write(const std::string& key, const std::string& value, Durability durability) {
  auto& values = possible_[key];
  if (values.empty()) values.insert(std::nullopt);
  const bool written = attempt(
      "set", [&] { return database_->set(key, value, {.durability = durability, .ttl = {}}); });
  if (written) values.clear();
  values.insert(value);
}

void Workload::del(const std::string& key) {
  auto& values = possible_[key];
  const bool was_there = !values.empty() && !values.contains(std::nullopt);
  bool threw = false;
  Status status;
  try {
    const Counting on(true);
    status = database_->del(key, {.durability = Durability::kProcess, .ttl = {}});
  } catch (const std::bad_alloc&) {
    threw = true;
  }
  if (!threw && status.ok()) values.clear();
  values.insert(std::nullopt);
  if (!threw || !was_there) return;
  // Either nothing has happened, or nothing can be written any more.
  const Result<bool> is_there = database_->exists(key);
  if (is_there.ok() && !*is_there) {
    EXPECT_TRUE(database_->del("no such key").is(StatusCode::kReadOnly));
  }
}

void Workload::del_range(const std::string& from, const std::string& to) {
  const bool deleted = attempt("del_range", [&] {
    return database_->del_range(from, to, {.durability = Durability::kProcess, .ttl = {}});
  });
  for (auto at = possible_.lower_bound(from); at != possible_.lower_bound(to); ++at) {
    if (deleted) at->second.clear();
    at->second.insert(std::nullopt);
  }
}

void Workload::work() {
  for (int i = 0; i < 4; ++i) write("a" + std::to_string(i), "first", Durability::kProcess);
  write("a1", std::string(3000, 'x'), Durability::kDisk);
  write(kWideKey, "in a leaf of several pages", Durability::kProcess);
  attempt("flush", [&] { return database_->flush(); });
  del(kWideKey);
  const bool whole = attempt("transaction", [&]() -> Status {
    Transaction transaction = database_->begin();
    const Result<std::string> got = transaction.get("a2");
    if (!got.ok() && !got.status().is(StatusCode::kNotFound)) return got.status();
    Status status = transaction.set("t1", "one");
    if (status.ok()) status = transaction.set("t2", "two");
    return status.ok() ? transaction.commit() : status;
  });
  possible_["t1"] = whole ? Possible::mapped_type{"one"} : Possible::mapped_type{"one", {}};
  possible_["t2"] = whole ? Possible::mapped_type{"two"} : Possible::mapped_type{"two", {}};
  write("a2", "second", Durability::kDisk);
  write("h", std::string(1 << 20, 'h'), Durability::kProcess);
  del_range("a0", "a1");
  attempt("flush", [&] { return database_->flush(); });
  {
    std::optional<Snapshot> snapshot;
    attempt("snapshot", [&]() -> Status {
      snapshot.emplace(database_->snapshot());
      return {};
    });
    write("a3", "third", Durability::kProcess);
    attempt("compact", [&] { return database_->compact(); });
  }
  check(*database_);
  attempt("sync", [&] { return database_->sync(); });
  attempt("wait", [&] { return database_->wait_for_background(); });
}

void Workload::work_with_indexes() {
  // The escape leaves the document to the whole parser.
  const auto document = [](int n) {
    return R"({"n":)" + std::to_string(n) + R"(,"tags":[1,)" + std::to_string(n) +
           R"(],"text":"\u00e9"})";
  };
  const auto expect_count = [&](const char* filter, uint64_t most) {
    attempt("count", [&]() -> Status {
      const Result<uint64_t> count = database_->count_where("d", filter);
      EXPECT_LE(count.value_or(0), most) << filter;
      return count.status();
    });
  };
  write("d0", document(0), Durability::kDisk);
  attempt("create", [&] { return database_->create_index("by_n", {.fields = {"n"}}); });
  attempt("create", [&] {
    return database_->create_index("by_tag", {.prefix = "d", .fields = {"tags"}, .wait = false});
  });
  for (int i = 0; i < 4; ++i) write("d" + std::to_string(i), document(i), Durability::kProcess);
  expect_count("tags = 1", 4);
  // What of it fails leaves nothing behind, and the rest is committed.
  attempt("transaction", [&]() -> Status {
    Transaction transaction = database_->begin();
    for (int i = 0; i < 2; ++i) {
      const std::string key = "d" + std::to_string(i);
      attempt("set within", [&] { return transaction.set(key, document(7)); });
      possible_[key].insert(document(7));
    }
    return transaction.commit();
  });
  expect_count("n = 7", 2);
  del_range("d2", "d3");
  const auto indexes = database_->indexes().value();
  if (!indexes.empty() && indexes.front().name == "by_n") {
    attempt("rebuild", [&] { return database_->rebuild_index("by_n"); });
    attempt("drop", [&] { return database_->drop_index("by_n"); });
  }
  expect_count("n >= 0", 4);
  check(*database_);
}

void Workload::check(const Database& database) {
  for (const auto& [key, values] : possible_) {
    attempt("get", [&, &wanted = values]() -> Status {
      const Result<std::string> got = database.get(key);
      if (!got.ok() && !got.status().is(StatusCode::kNotFound)) return got.status();
      const Counting off(false);
      const auto found = got.ok() ? std::optional<std::string>(*got) : std::nullopt;
      EXPECT_TRUE(wanted.contains(found)) << key << " is " << found.value_or("not there");
      return {};
    });
  }
  attempt("scan", [&]() -> Status {
    const auto range = database.range("", "");
    std::set<std::string> keys;
    for (const Entry& entry : range) {
      const Counting off(false);
      const auto known = possible_.find(std::string(entry.key));
      EXPECT_TRUE(known != possible_.end() && known->second.contains(std::string(entry.value)))
          << entry.key;
      keys.emplace(entry.key);
    }
    const Counting off(false);
    if (!range.status().ok()) return range.status();
    for (const auto& [key, values] : possible_) {
      EXPECT_TRUE(keys.contains(key) || values.contains(std::nullopt)) << key << " is missing";
    }
    return {};
  });
}

// Once there is memory again; whoever waits first may still be told of the failure.
void Workload::expect_background_to_go_on() {
  for (int attempt = 0; attempt < 2; ++attempt) {
    (void)database_->wait_for_background();
    sim_.advance(std::chrono::seconds(2));
    sim_.run_background();
  }
  const Status status = database_->wait_for_background();
  EXPECT_TRUE(status.ok() || status.is(StatusCode::kReadOnly)) << status.to_string();
}

bool Workload::run(Work what, uint64_t first, uint64_t count) {
  allocations = 0;
  first_to_fail = first;
  failing = count;
  open();
  if (database_) (this->*what)();
  if (database_ && allocations >= first + count) expect_background_to_go_on();
  {
    const Counting on(true);
    database_.reset();
  }
  const bool failed = allocations > first;
  open();
  if (!database_) open();
  first_to_fail = UINT64_MAX;
  if (!database_) open();
  EXPECT_TRUE(database_ != nullptr) << "it does not open any more";
  if (!database_) return failed;
  check(*database_);
  EXPECT_EQ(possible_.count("t1") != 0 && database_->exists("t1").value(),
            possible_.count("t2") != 0 && database_->exists("t2").value())
      << "half a transaction";
  const auto report = database_->verify();
  EXPECT_TRUE(report.ok() && report->problems.empty());
  EXPECT_TRUE(database_->set("later", "x").ok());
  database_.reset();
  return failed;
}

// What threads keep for themselves is allocated anew each time.
bool run_on_a_new_thread(Workload::Work work, uint64_t first, uint64_t count) {
  bool failed = false;
  std::thread([&] { failed = Workload().run(work, first, count); }).join();
  return failed;
}

void fail_each(Workload::Work work, uint64_t in_a_row) {
  const uint64_t step = environment_number("ASHLAR_ALLOCATIONS", 7);
  const uint64_t begin = environment_number("ASHLAR_FIRST", 0);
  uint64_t first = begin;
  while (run_on_a_new_thread(work, first, in_a_row)) {
    ASSERT_FALSE(testing::Test::HasFailure()) << "allocation " << first;
    first += step;
  }
  std::printf("%llu allocations failed, one after the other\n",
              static_cast<unsigned long long>((first - begin) / step));
}

TEST(OutOfMemory, OneAllocationFails) {
  fail_each(&Workload::work, 1);
}
TEST(OutOfMemory, AHundredInARowFail) {
  fail_each(&Workload::work, 100);
}
TEST(OutOfMemory, OneAllocationFailsBesideIndexes) {
  fail_each(&Workload::work_with_indexes, 1);
}
TEST(OutOfMemory, AHundredInARowFailBesideIndexes) {
  fail_each(&Workload::work_with_indexes, 100);
}

// Or the thread's next sets would go into a transaction that nobody commits.
TEST(OutOfMemory, ACommitThatThrowsEndsTheTransactionOfItsThread) {
  SimEnv sim(1);
  UncountedEnv env(&sim);
  Options options;
  options.env = &env;
  const auto database = Database::open(kFolder, options).value();
  ASSERT_TRUE(database->begin_transaction().ok());
  ASSERT_TRUE(database->set("k", std::string(kHugeValueBytes, 'v')).ok());
  first_to_fail = allocations;
  failing = 1;
  const auto commit = [&] {
    const Counting on(true);
    (void)database->commit();
  };
  EXPECT_THROW(commit(), std::bad_alloc);
  EXPECT_FALSE(database->exists("k").value());
  EXPECT_FALSE(database->rollback().ok());
}

// Makes the call while the allocation of this number fails; true if that came out of it.
bool throws_at(uint64_t allocation, const std::function<void()>& call) {
  allocations = 0;
  first_to_fail = allocation;
  failing = 1;
  bool threw = false;
  try {
    const Counting on(true);
    call();
  } catch (const std::bad_alloc&) {
    threw = true;
  }
  failing = 0;
  return threw;
}

// Does something once when the next commit asks for its time, on its way to the commit lock.
class EnvWithIncident : public SimEnv {
 public:
  EnvWithIncident() : SimEnv(1) {}
  uint64_t wall_clock_us() override {
    if (incident) std::exchange(incident, nullptr)();
    return SimEnv::wall_clock_us();
  }

  std::function<void()> incident;
};

TEST(OutOfMemory, ACommitThatWaitedBehindOneThatThrewIsRefused) {  // [ENG-6]
  const std::string huge(kHugeValueBytes, 'v');
  int refused = 0;
  bool has_failed = true;
  for (uint64_t first = 0; has_failed; ++first) {
    EnvWithIncident sim;
    UncountedEnv env(&sim);
    Options options;
    options.memory_budget = Options::kMinimumMemoryBudget;
    options.env = &env;
    const auto database = Database::open(kFolder, options).value();
    sim.incident = [&] {
      throws_at(first, [&] { (void)database->set("other", huge); });
      has_failed = allocations > first;
    };
    const Status status = database->set("k", "v");
    EXPECT_TRUE(status.ok() || status.is(StatusCode::kReadOnly)) << status.to_string();
    refused += status.ok() ? 0 : 1;
  }
  EXPECT_GT(refused, 0);
}

TEST(OutOfMemory, AMergeLeavesTheValueOfACommitThatThrewToTheLog) {  // [ENG-6]
  const std::string huge(kHugeValueBytes, 'v');
  bool has_failed = true;
  for (uint64_t first = 0; has_failed; ++first) {
    SimEnv sim(1);
    UncountedEnv env(&sim);
    Options options;
    options.memory_budget = Options::kMinimumMemoryBudget;
    options.env = &env;
    auto database = Database::open(kFolder, options).value();
    for (int flush = 0; flush < 3; ++flush) {
      ASSERT_TRUE(database->set("k", "v").ok() && database->flush().ok());
    }
    throws_at(first, [&] { (void)database->set("k", huge); });
    has_failed = allocations > first;
    for (int second = 0; second < 5; ++second) {
      sim.advance(std::chrono::seconds(1));
      sim.run_background();
    }
    database.reset();
    const Result<std::string> value = Database::open(kFolder, options).value()->get("k");
    ASSERT_TRUE(value.ok()) << first << ": " << value.status().to_string();
  }
}

TEST(OutOfMemory, RangesThatCouldNotBeJoinedStay) {
  KeyRanges ranges;
  ranges.add("k", "z");
  ASSERT_TRUE(throws_at(0, [&] { ranges.add("a", "m"); }));
  EXPECT_TRUE(ranges.around("x"));
}

// Going on in the next table takes memory.
TEST(OutOfMemory, ARangeThatThrowsHasEndedAndLeavesNothingToTheNext) {
  constexpr std::size_t kKeys = 3000;
  SimEnv sim(1);
  UncountedEnv env(&sim);
  Options options;
  options.memory_budget = Options::kMinimumMemoryBudget;
  options.durability = Durability::kProcess;
  options.env = &env;
  const auto database = Database::open(kFolder, options).value();
  for (std::size_t i = 0; i < kKeys; ++i) {
    ASSERT_TRUE(database->set(std::to_string(10'000 + i), "v").ok());
    ASSERT_TRUE(i % 1000 != 999 || database->flush().ok());
  }
  ASSERT_TRUE(database->wait_for_background().ok());
  int thrown = 0;
  const auto walk = [&](uint64_t first) {
    {
      const auto range = database->range("", "");
      auto at = range.begin();
      if (!throws_at(first, [&] { std::ranges::advance(at, range.end()); })) return;
      ++thrown;
      EXPECT_TRUE(at == range.end());
    }
    EXPECT_EQ(database->count().value(), kKeys);
  };
  // What threads keep for themselves is allocated anew each time.
  for (uint64_t first = 0; first < 8; ++first) std::thread(walk, first).join();
  EXPECT_GT(thrown, 0);
}

TEST(OutOfMemory, MemtablesThatCouldNotBeMadeDoNotCountAsInUse) {
  constexpr std::size_t kCapacity = std::size_t{1} << 20;
  MemoryBudget budget(std::size_t{1} << 30);
  MemtableMemory memory(kCapacity, 1, &budget);
  const auto make = [&] { (void)Memtable::create(kCapacity, 0, &memory); };
  for (uint64_t first = 0; first < 20; ++first) throws_at(first, make);
  ASSERT_FALSE(throws_at(UINT64_MAX, make));
  EXPECT_GT(budget.used(), kCapacity / 2) << "kept for the next one";
}

TEST(OutOfMemory, AnArenaDoesNotUseTheChunkThatItDidNotGet) {
  // More than the arena has without a chunk would be written over what lies behind it.
  struct {
    ByteArena arena;
    std::array<char, 4096> behind{};
  } memory;
  const std::string bytes(3000, 'x');
  first_to_fail = allocations;
  failing = 1;
  const auto keep = [&] {
    const Counting on(true);
    return memory.arena.keep(bytes);
  };
  EXPECT_THROW(keep(), std::bad_alloc);
  EXPECT_EQ(keep(), bytes);
  EXPECT_EQ(memory.behind, decltype(memory.behind){});
}

// Frames that others can see must outlive the attempt to make them.
TEST(OutOfMemory, APageCacheThatCanNotGrowKeepsItsPages) {
  constexpr uint32_t kPages = 3000;
  bool has_failed = true;
  for (uint64_t first = 0; has_failed; ++first) {
    SCOPED_TRACE(first);
    PageCache cache(nullptr, std::size_t{8} << 20);
    allocations = 0;
    first_to_fail = first;
    failing = 1;
    for (uint32_t page = 0; page < kPages; ++page) {
      try {
        const Counting on(true);
        PagePin pin = cache.reserve(1, page);
        std::memset(pin.fill(), static_cast<int>(page), kPageBytes);
        cache.publish(&pin);
      } catch (const std::bad_alloc&) {
      }
      const PagePin found = cache.find(1, page);
      if (!found) continue;
      ASSERT_EQ(found.data()[kPageBytes - 1], static_cast<char>(page));
    }
    has_failed = allocations > first;
  }
}

}  // namespace
}  // namespace ashlar
