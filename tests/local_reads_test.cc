// A guest reads the holder's memory in its own process. Freed shared memory reads as zeros, and is
// then used again, so a lease that ends too early gives wrong answers here.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <map>

#include "api/database_internals.h"
#include "ashlar/database.h"
#include "ashlar/immediate.h"
#include "base/try.h"
#include "connect/holder_link.h"
#include "index/index_catalogue.h"
#include "support/child_process.h"
#include "support/expect.h"
#include "support/random.h"
#include "support/temporary_folder.h"

namespace ashlar::local_reads_test {
namespace {

using namespace std::chrono_literals;
using Pairs = std::vector<std::pair<std::string, std::string>>;
using testing::HasSubstr;

std::string key_of(uint64_t number) {
  return "d:" + std::to_string(10'000 + number);
}

std::string document(uint64_t n, std::size_t filler = 0) {
  return R"({"n":)" + std::to_string(n) + R"(,"text":")" + std::string(filler, 't') + "\"}";
}

// Of this process's mappings of shared memory, those with these permissions.
int shared_mappings(std::string_view permissions) {
  std::ifstream maps("/proc/self/maps");
  int count = 0;
  for (std::string line; std::getline(maps, line);)
    count += line.contains("memfd:ashlar") && line.contains(permissions) ? 1 : 0;
  return count;
}

class LocalReads : public testing::Test {
 protected:
  std::unique_ptr<Database> connect() const { return Database::connect(path, options).value(); }
  // A snapshot always takes a lease.
  void start() {
    holder = connect();
    guest = connect();
    static_cast<void>(guest->snapshot());
  }
  void fill(uint64_t count, uint64_t n) const {
    Batch batch;
    for (uint64_t number = 0; number < count; ++number)
      batch.set(key_of(number), document(n, number % 50 == 0 ? 3000 : 20));
    ASSERT_OK(holder->write(batch));
  }
  std::unique_ptr<ChildProcess> start_holder(const std::function<bool(Database&)>& prepare) {
    auto child = std::make_unique<ChildProcess>([&] {
      const auto db = connect();
      return prepare(*db) && std::ofstream(folder / "ready") && ::pause() == 0;
    });
    EXPECT_TRUE(eventually([&] { return std::filesystem::remove(folder / "ready"); }));
    return child;
  }

  TemporaryFolder folder;
  std::string path = folder / "db";
  ConnectOptions options{{.memory_budget = 32 << 20, .durability = Durability::kProcess}, 60s};
  std::unique_ptr<Database> holder;
  std::unique_ptr<Database> guest;
};

// [LEASE-1]
TEST_F(LocalReads, EveryReadSeesWhatWasAcknowledged) {
  const uint64_t seed = test_seed();
  SCOPED_TRACE(seed_text(seed));
  Random random(seed);
  holder = connect();
  guest = connect();
  std::map<std::string, std::string> model;
  for (uint64_t step = environment_number("ASHLAR_OPS", 1500); step > 0 && !HasFailure(); --step) {
    Database& writer = random.one_in(2) ? *holder : *guest;
    const uint64_t number = random.below(300);
    const std::string key = key_of(number);
    const std::string end = key_of(number + random.between(1, 30));
    const uint64_t filler = random.one_in(200) ? 2 << 20 : random.one_in(10) ? 5000 : 10;
    const std::string value = document(random.below(8), filler);
    if (const uint64_t kind = random.below(100); kind < 50) {
      ASSERT_OK(writer.set(key, model[key] = value));
    } else if (kind < 70) {
      ASSERT_OK(writer.transact([&](Transaction& in) { return in.set(key, model[key] = value); }));
    } else if (kind < 88) {
      ASSERT_OK(writer.del(key));
      model.erase(key);
    } else if (kind < 94) {
      ASSERT_OK(writer.transact([&](Transaction& in) { return in.del_range(key, end); }));
      model.erase(model.lower_bound(key), model.lower_bound(end));
    } else if (kind < 98) {
      ASSERT_OK(random.one_in(2) ? writer.flush() : writer.compact());
    } else if (!writer.drop_index("n").ok()) {
      ASSERT_OK(writer.create_index("n", {.prefix = "d:", .fields = {"n"}, .wait = kind == 98}));
    }
    EXPECT_EQ(guest->get(key).value_or("none"), model.contains(key) ? model[key] : "none");
    Pairs expected(model.lower_bound(key), model.lower_bound(end));
    const bool reverse = random.one_in(2);
    if (reverse) std::ranges::reverse(expected);
    EXPECT_TRUE(guest->range(key, end, {.reverse = reverse}).to_vector() == expected);
    EXPECT_EQ(*guest->count("d:"), model.size());
    const auto is_three = [](const auto& entry) { return entry.second.starts_with(R"({"n":3)"); };
    EXPECT_EQ(*guest->count_where("d:", "n = 3"), std::ranges::count_if(model, is_three));
  }
  EXPECT_THAT(holder->verify()->problems, testing::IsEmpty());
}

// [LEASE-3] [LEASE-4] [LEASE-5]
TEST_F(LocalReads, AReaderKeepsItsStateBesideCompactionsAndAfterItsHolder) {
  start();
  fill(500, 1);
  ASSERT_OK(holder->compact());
  fill(200, 2);
  const Pairs expected = holder->prefix("").to_vector();
  const Snapshot snapshot = guest->snapshot();
  const EntryRange range = guest->prefix("");
  Transaction transaction = guest->begin({.read_only = true});
  for (uint64_t n = 3; n < 6; ++n) {
    fill(600, n);
    ASSERT_OK(holder->compact());
    EXPECT_EQ(*guest->count_where("d:", "n = " + std::to_string(n)), 600U);
    EXPECT_TRUE(guest->prefix("", {.snapshot = &snapshot}).to_vector() == expected);
  }
  holder.reset();
  ASSERT_OK(guest->del_range("", ""));
  ASSERT_OK(guest->compact());
  EXPECT_TRUE(range.to_vector() == expected);
  EXPECT_TRUE(transaction.prefix("").to_vector() == expected);
  EXPECT_EQ(*guest->count_where("d:", "n = 2", {.snapshot = &snapshot}), 200U);
  EXPECT_OK(transaction.commit());
}

TEST_F(LocalReads, AGuestWithoutAReaderHoldsNothingBack) {
  start();
  fill(2000, 1);
  ASSERT_OK(holder->compact());
  ASSERT_EQ(*guest->count(), 2000U);
  ASSERT_OK(holder->del_range("", ""));
  ASSERT_OK(holder->compact());
  EXPECT_EQ(holder->statistics().open_snapshots, 0U);
  EXPECT_TRUE(eventually([&] { return holder->statistics().resident_table_bytes == 0; }));
}

// [LEASE-2]
TEST_F(LocalReads, AStoppedHolderDelaysNoReadAndADeadOneIsNoticed) {
  const auto first = start_holder([](Database& db) { return db.set("k", "old").ok(); });
  ChildProcess successor([&] {
    if (!eventually([&] { return std::filesystem::exists(folder / "go"); })) return false;
    return Database::open(path, options.database).value()->set("k", "new").ok();
  });
  guest = connect();
  static_cast<void>(guest->snapshot());
  first->suspend();
  EXPECT_EQ(*guest->get("k"), "old");
  EXPECT_EQ(*guest->transact([](Transaction& in) { return in.count(); }), 1U);
  first->kill();
  std::ofstream(folder / "go").close();
  ASSERT_TRUE(successor.succeeds());
  EXPECT_EQ(*guest->get("k"), "new");
}

// [LEASE-2]
TEST_F(LocalReads, NobodyReplacesAStoppedHolderWhoseLockFileIsGone) {
  const auto child = start_holder([](Database& db) { return db.set("k", "v").ok(); });
  child->suspend();
  std::filesystem::remove(path + "/LOCK");
  EXPECT_CODE(Database::open(path, options.database), kBusy);
}

// While one call has its connection, another can reach the next holder without an election. Both
// holders give their memtables the same numbers.
TEST_F(LocalReads, AGuestDoesNotMixTheMemoryOfTwoHolders) {
  const auto first = start_holder([](Database& db) { return db.set("k", "old").ok(); });
  const ChildProcess second([&] {
    if (!eventually([&] { return std::filesystem::exists(folder / "go"); })) return false;
    const auto db = connect();
    return db->set("k", "new").ok() && std::ofstream(folder / "ready") && ::pause() == 0;
  });
  guest = connect();
  for (uint64_t number = 0; number < 5000; ++number) ASSERT_OK(guest->set(key_of(number), "{}"));
  std::atomic<bool> is_asked = false;
  std::atomic<bool> may_go_on = false;
  const std::jthread caller([&] {
    const auto wait = [&](uint64_t /*rows*/) {
      is_asked = true;
      return eventually([&] { return may_go_on.load(); });
    };
    EXPECT_OK(guest->count_where("d:", "n = 1", {.progress = wait}));
  });
  ASSERT_TRUE(eventually([&] { return is_asked.load(); }));
  const Snapshot before = guest->snapshot();
  first->kill();
  std::ofstream(folder / "go").close();
  EXPECT_TRUE(eventually([&] { return std::filesystem::remove(folder / "ready"); }));
  EXPECT_EQ(guest->transact([](Transaction& in) { return in.get("k"); }).value_or(""), "new");
  may_go_on = true;
}

TEST_F(LocalReads, ASuccessorUnmapsTheMemoryOfTheFormerHolder) {
  const auto child = start_holder([](Database& db) { return db.set("k", "v").ok(); });
  guest = connect();
  static_cast<void>(guest->snapshot());
  child->kill();
  ASSERT_OK(guest->set("k", "w"));
  EXPECT_EQ(shared_mappings(""), 0);
}

TEST_F(LocalReads, AGuestUsesAnIndexWhoseBuildItHasSeen) {
  options.database.memory_budget = 256 << 20;
  start();
  fill(60'000, 1);
  ASSERT_OK(holder->create_index("n", {.prefix = "d:", .fields = {"n"}, .wait = false}));
  EXPECT_TRUE(eventually([&] {
    static_cast<void>(guest->snapshot());
    return holder->indexes()->at(0).state == IndexState::kReady;
  }));
  EXPECT_THAT(guest->explain("d:", "n = 2")->text, HasSubstr("index n"));
}

// [IDX-5]
TEST_F(LocalReads, AGuestsFirstNonstandardTimeMarksTheIndex) {
  start();
  fill(3000, 1);
  ASSERT_OK(holder->create_index("n", {.prefix = "d:", .fields = {"n"}}));
  ASSERT_OK(guest->transact(
      [](Transaction& in) { return in.set("d:late", R"({"n":"2027-01-10T12:00:00+02:00"})"); }));
  guest.reset();
  holder.reset();
  const auto db = Database::open(path, {.read_only = true}).value();
  EXPECT_TRUE(DatabaseInternals::indexes(*db)
                  .shared_set()
                  ->indexes()
                  .at(0)
                  .index->definition()
                  .differs_from_text);
}

// [TXN-9]
TEST_F(LocalReads, APatchThatIsMadeAgainKeepsItsDeadline) {
  start();
  ASSERT_OK(holder->set("k", "{}"));
  int attempts = 0;
  ASSERT_OK(guest->transact([&](Transaction& in) {
    ASHLAR_TRY(in.update("k", Update().increment("n").upsert(), 1h));
    std::this_thread::sleep_for(300ms);
    ++attempts;
    return holder->del("k");
  }));
  EXPECT_EQ(attempts, 1);
  EXPECT_LE(holder->ttl("k")->value_or(1h), 1h - 250ms);
}

TEST_F(LocalReads, AForkedChildKeepsItsPinnedValueAndNoSharedMemory) {
  start();
  const std::string value(1 << 20, 'v');
  ASSERT_OK(holder->set("k", value));
  std::optional<PinnedValue> pinned = holder->get_pinned("k").value();
  ChildProcess child([&] {
    const auto is_shared_memory = [](const std::filesystem::path& descriptor) {
      std::error_code error;
      return std::filesystem::read_symlink(descriptor, error).string().contains("memfd:ashlar");
    };
    return eventually([&] { return std::filesystem::exists(folder / "go"); }) &&
           pinned->view() == value && shared_mappings("") == 0 &&
           std::ranges::none_of(std::filesystem::directory_iterator("/proc/self/fd"),
                                is_shared_memory);
  });
  pinned.reset();
  ASSERT_OK(holder->del("k"));
  ASSERT_OK(holder->compact());
  std::ofstream(folder / "go").close();
  EXPECT_TRUE(child.succeeds());
}

// [EMPTY-2]
TEST_F(LocalReads, AKeyInAnEmptiedStretchIsFound) {
  start();
  fill(400, 0);
  const auto first = [&] { return guest->keys("d:", {.limit = 1}).to_vector().at(0); };
  for (uint64_t number = 0; number < 300; ++number) {
    ASSERT_EQ(first(), key_of(number));
    ASSERT_OK(holder->del(key_of(number)));
    if (number % 50 != 49) continue;
    ASSERT_OK(holder->set(key_of(number - 30), "{}"));
    ASSERT_EQ(first(), key_of(number - 30));
    ASSERT_OK(holder->del(key_of(number - 30)));
  }
}

// [TXN-3] [TXN-8] [ENG-4] The rival commits between the body and its commit, and then compacts.
TEST_F(LocalReads, ACommitIsValidatedAsInTheHolder) {
  struct Case {
    std::function<Status(Transaction&)> body;
    std::function<Status(Database&)> rival;
    bool conflicts;
  };
  const auto get = [](Transaction& in) { return in.get(key_of(1)).status(); };
  const auto scan = [](Transaction& in) { return in.count("d:").status(); };
  const auto prune = [](Transaction& in) { return in.delete_where("d:", "n = 7").status(); };
  const auto set = [](uint64_t number, uint64_t n) {
    return [=](Database& db) { return db.set(key_of(number), document(n)); };
  };
  const auto index = [](Database& db) { return db.create_index("n", {"e:", {"n"}}); };
  const Case cases[] = {{get, [](Database& db) { return db.del(key_of(1)); }, true},
                        {get, set(2, 1), false},
                        {scan, set(20, 1), true},
                        {prune, set(2, 1), false},
                        {prune, set(2, 7), true},
                        {prune, set(3, 1), true},
                        {get, index, true}};
  start();
  for (const auto& [number, each] : std::views::enumerate(cases)) {
    ASSERT_OK(holder->del_range("", ""));
    fill(10, 0);
    ASSERT_OK(holder->compact());
    static_cast<void>(guest->snapshot());
    ASSERT_OK(set(3, 7)(*holder));  // a version that only the leased view keeps
    Transaction transaction = guest->begin();
    ASSERT_OK(each.body(transaction));
    ASSERT_OK(transaction.set("e:1", document(1)));
    ASSERT_OK(each.rival(*holder));
    ASSERT_OK(holder->compact());
    EXPECT_EQ(transaction.commit().code(), each.conflicts ? StatusCode::kConflict : StatusCode::kOk)
        << number;
  }
}

TEST_F(LocalReads, AnEventLoopIsAnsweredAtOnce) {
  start();
  fill(10, 1);
  const auto read = [&]() -> Status {
    ASHLAR_TRY(guest->get(key_of(1)).status());
    Transaction transaction = guest->begin();
    ASHLAR_TRY(transaction.update(key_of(2), Update().increment("n")));
    transaction.rollback();
    return {};
  };
  EXPECT_TRUE(eventually([&] { return run_immediately([&] { static_cast<void>(read()); }); }));
  ASSERT_OK(holder->flush());
  EXPECT_FALSE(run_immediately([&] { EXPECT_CODE(read(), kBusy); }));
}

TEST_F(LocalReads, AFewShortReadsLeaveTheHolderAsItIs) {
  holder = connect();
  fill(3000, 1);
  for (int visit = 0; visit < 3; ++visit) {
    guest = connect();
    EXPECT_OK(guest->get(key_of(1)));
    EXPECT_EQ(*guest->count(), 3000U);
    EXPECT_EQ(guest->find("d:", "n = 1", {.limit = 20}).to_vector().size(), 20U);
    EXPECT_OK(guest->increment("visits"));
    EXPECT_OK(guest->del("visits"));
  }
  EXPECT_EQ(shared_mappings(""), 0);
  EXPECT_EQ(guest->prefix("d:").to_vector().size(), 3000U);
  EXPECT_GT(shared_mappings(""), 0);
}

TEST_F(LocalReads, AGuestCanWriteOnlyItsSlotAndAnIdleOneKeepsNothing) {
  const auto child = start_holder([](Database& db) { return db.set("k", "v").ok(); });
  guest = connect();
  static_cast<void>(guest->snapshot());
  EXPECT_EQ(shared_mappings("rw-s"), 1);
  EXPECT_EQ(shared_mappings("r--s"), 3);
  EXPECT_TRUE(eventually([] { return shared_mappings("") == 0; }));
  EXPECT_EQ(*guest->transact([](Transaction& in) { return in.get("k"); }), "v");
}

TEST_F(LocalReads, OnlyWhoCanReadTheFilesGetsTheMemory) {
  holder = connect();
  const auto place = sharing::Rendezvous::open(path).value();
  sharing::HolderLink link(place, 1min);
  const auto opened = [&](const char* name, int flags) {
    return sharing::PrivateDescriptor([&] { return ::open((path + name).c_str(), flags); });
  };
  const auto descriptors_for = [&](const sharing::PrivateDescriptor& proof) {
    return link.exchange({.call = {sharing::Method::kLease}, .descriptor = proof.get()})
        .value()
        .descriptors;
  };
  EXPECT_TRUE(descriptors_for(opened("/none", O_RDONLY)).empty());
  EXPECT_TRUE(descriptors_for(opened("/LOCK", O_RDONLY)).empty());
  EXPECT_TRUE(descriptors_for(opened("/CURRENT", O_PATH)).empty());
  EXPECT_TRUE(descriptors_for(opened("/CURRENT", O_WRONLY)).empty());
  const auto granted = descriptors_for(opened("/CURRENT", O_RDONLY));
  ASSERT_EQ(granted.size(), 2U);
  EXPECT_EQ(::pwrite(granted[0].get(), "x", 1, 0), -1);
  EXPECT_EQ(::ftruncate(granted[1].get(), 0), -1);
  struct stat state{};
  ASSERT_EQ(::fstat(granted[0].get(), &state), 0);
  EXPECT_EQ(state.st_mode & 0222, 0U);  // or it could be opened again, for writing
  // A guest that cannot map its grants cannot give them up either.
  for (int count = 0; count < 1000; ++count) descriptors_for(opened("/CURRENT", O_RDONLY));
  EXPECT_LT(shared_mappings(""), 300);
}

TEST_F(LocalReads, AHolderWithoutRoomForSharedMemoryStillAnswers) {
  const auto child = start_holder([](Database& db) {
    const rlimit limit{64 << 10, 64 << 10};
    return db.set("k", "v").ok() && ::setrlimit(RLIMIT_FSIZE, &limit) == 0;
  });
  guest = connect();
  for (int count = 0; count < 50; ++count) ASSERT_EQ(*guest->get("k"), "v");
  EXPECT_THAT(guest->begin().get("k").status().message(), HasSubstr("cannot share memory"));
}

}  // namespace
}  // namespace ashlar::local_reads_test
