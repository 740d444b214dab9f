// The round trips, attempts and syncs of transactions, and what their queued writes and prefetched
// rows must not change. The linker routes the program's sends, receives and syncs through this
// file.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include <atomic>
#include <future>
#include <latch>
#include <stdexcept>
#include <thread>
#include <utility>

#include "api/database_internals.h"
#include "ashlar/database.h"
#include "base/try.h"
#include "connect/folder_server.h"
#include "support/child_process.h"
#include "support/expect.h"
#include "support/temporary_folder.h"

namespace {

thread_local bool has_sent = false;
thread_local int round_trips = 0;
std::atomic<bool> holds_syncs{false};
std::atomic<int> clock_error_seconds{0};

}  // namespace

// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" {
ssize_t __real_send(int descriptor, const void* bytes, size_t size, int flags);
ssize_t __real_recv(int descriptor, void* bytes, size_t size, int flags);
ssize_t __real_recvmsg(int descriptor, msghdr* message, int flags);
int __real_clock_gettime(clockid_t clock, timespec* time);
int __real_fdatasync(int descriptor);
ssize_t __real_pwritev2(int descriptor, const iovec* pieces, int count, off_t offset, int flags);

ssize_t __wrap_send(int descriptor, const void* bytes, size_t size, int flags) {
  has_sent = true;
  return __real_send(descriptor, bytes, size, flags);
}
ssize_t __wrap_recv(int descriptor, void* bytes, size_t size, int flags) {
  const ssize_t received = __real_recv(descriptor, bytes, size, flags);
  if (received > 0 && std::exchange(has_sent, false)) ++round_trips;
  return received;
}
ssize_t __wrap_recvmsg(int descriptor, msghdr* message, int flags) {
  const ssize_t received = __real_recvmsg(descriptor, message, flags);
  if (received > 0 && std::exchange(has_sent, false)) ++round_trips;
  return received;
}
int __wrap_clock_gettime(clockid_t clock, timespec* time) {
  const int result = __real_clock_gettime(clock, time);
  if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)
    time->tv_sec += clock_error_seconds;
  return result;
}
int __wrap_fdatasync(int descriptor) {
  holds_syncs.wait(true);
  return __real_fdatasync(descriptor);
}
ssize_t __wrap_pwritev2(int descriptor, const iovec* pieces, int count, off_t offset, int flags) {
  if ((flags & RWF_DSYNC) != 0) holds_syncs.wait(true);
  return __real_pwritev2(descriptor, pieces, count, offset, flags);
}
}
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)

namespace ashlar::round_trips_test {
namespace {

using namespace std::chrono_literals;
using Body = std::function<Status(Transaction&)>;

constexpr int kWriters = 8;

int trips_of(const auto& call) {
  const int before = round_trips;
  EXPECT_OK(call());
  return round_trips - before;
}

Status like(auto& store, std::string_view key) {
  return store.update(key, Update().increment("likes"));
}

class TargetTest : public testing::TestWithParam<std::string> {
 protected:
  void SetUp() override {
    const Options small{.memory_budget = 64 << 20, .durability = Durability::kProcess};
    if (GetParam() == "Guest") holder = Database::connect(path, {small, 60s}).value();
    db = GetParam() == "Exclusive"
             ? Database::open(path, small).value()
             : Database::connect(is_server() ? start_server() : path, {small, 60s}).value();
    ASSERT_OK(db->create_index("likes", {.prefix = "d:", .fields = {{"likes"}}}));
    // The first transaction learns what the other side can do.
    ASSERT_OK(db->transact([](Transaction& tx) -> Status {
      for (int n = 100; n < 200; ++n)
        ASHLAR_TRY(tx.set("d:" + std::to_string(n), R"({"likes":0})"));
      return {};
    }));
  }

  std::string start_server() {
    const std::string log = folder / "log";
    server = std::make_unique<ChildProcess>([&] {
      ::dup2(::creat(log.c_str(), 0600), STDERR_FILENO);
      return ::execl(ASHLAR_SERVER_PROGRAM, "ashlar-server", "--dir", path.c_str(), "--port", "0",
                     "--admin-port", "0", "--memory", "64M", "--durability", "process",
                     nullptr) == 0;
    });
    EXPECT_TRUE(eventually([&] { return sharing::read_url_file(path).has_value(); }))
        << file_bytes(log);
    return sharing::read_url_file(path).value_or(client::Url()).to_string();
  }

  static bool is_server() { return GetParam() == "Server"; }
  int trips_of_body(const Body& body) {
    return trips_of([&] { return db->transact(body); });
  }
  int likes_of(std::string_view key) const { return std::stoi(*db->get_path(key, "likes")); }

  TemporaryFolder folder;
  const std::string path = folder / "db";
  std::unique_ptr<ChildProcess> server;
  std::unique_ptr<Database> holder;
  std::unique_ptr<Database> db;
};

using RoundTrips = TargetTest;
using HotKey = TargetTest;
using HeldSyncs = TargetTest;
using ExpiredKeys = TargetTest;

std::string name_of(const testing::TestParamInfo<std::string>& target) {
  return target.param;
}
INSTANTIATE_TEST_SUITE_P(On, RoundTrips, testing::Values("Guest", "Server"), name_of);
INSTANTIATE_TEST_SUITE_P(On, HotKey, testing::Values("Exclusive", "Holder", "Guest", "Server"),
                         name_of);
INSTANTIATE_TEST_SUITE_P(On, HeldSyncs, testing::Values("Exclusive", "Holder", "Guest"), name_of);
INSTANTIATE_TEST_SUITE_P(On, ExpiredKeys, testing::Values("Guest"), name_of);

// [TTL-1]
TEST_P(ExpiredKeys, StaySoInEveryProcessAfterTheClockGoesBack) {
  const auto other = Database::connect(path).value();
  static_cast<void>(other->snapshot());
  for (const int step_seconds : {3, 3600}) {
    ASSERT_OK(holder->set("brief", "1", {.ttl = 2s}));
    EXPECT_EQ(trips_of([&] { return db->get("brief"); }), 0);
    clock_error_seconds = step_seconds;
    EXPECT_CODE(db->get("brief"), kNotFound);
    EXPECT_EQ(trips_of([&] { return db->exists("brief"); }), 0);
    clock_error_seconds = 0;
    for (Database* const each : {other.get(), holder.get(), db.get()})
      EXPECT_FALSE(*each->exists("brief")) << step_seconds;
  }
  ASSERT_OK(db->transact([](Transaction& tx) { return tx.set("brief", "2", 100s); }));
  EXPECT_GT(other->ttl("brief").value(), 90s);
  EXPECT_LE(holder->ttl("brief").value(), 100s);
}

TEST_P(RoundTrips, WritesTravelWithTheCommit) {
  const auto write = [](Transaction& tx) -> Status {
    Batch batch;
    batch.set("batch", "1");
    ASHLAR_TRY(tx.write(batch));
    ASHLAR_TRY(tx.add("added:", "1").status());
    ASHLAR_TRY(tx.del("d:199"));
    ASHLAR_TRY(tx.savepoint("here"));
    ASHLAR_TRY(tx.set("undone", "1"));
    return tx.rollback_to("here");
  };
  EXPECT_EQ(trips_of_body(write), is_server() ? 2 : 1);
  EXPECT_EQ(trips_of_body([&](Transaction& tx) {
              EXPECT_EQ(trips_of([&] { return tx.get("batch"); }), is_server() ? 1 : 0);
              return write(tx);
            }),
            is_server() ? 2 : 1);
  EXPECT_EQ(*db->count("added:"), 2U);
  EXPECT_EQ(*db->count(), 102U);
}

TEST_P(RoundTrips, ADocumentThatWasReadIsPatchedWithoutOne) {
  const std::vector<Body> reads = {
      [](Transaction& tx) { return tx.get("d:100").status(); },
      [](Transaction& tx) { return tx.get_many({"d:100", "none"}).status(); },
      [](Transaction& tx) { return tx.find_one("d:", "likes > 0").status(); },
      [](Transaction& tx) {
        EXPECT_EQ(tx.prefix("d:", false, 9).to_vector().size(), 9U);
        return Status();
      }};
  for (const Body& read : reads) {
    const auto body = [&](Transaction& tx) -> Status {
      ASHLAR_TRY(read(tx));
      return like(tx, "d:100");
    };
    EXPECT_EQ(trips_of_body(body), is_server() ? 2 : 1);
  }
  EXPECT_EQ(likes_of("d:100"), 4);
}

TEST_P(RoundTrips, AHundredRowsTakeAtMostTwo) {
  const auto scan = [](Transaction& tx) {
    const int before = round_trips;
    EXPECT_EQ(tx.prefix("d:").to_vector().size(), 100U);
    EXPECT_EQ(tx.prefix("d:", true).to_vector().size(), 100U);
    EXPECT_EQ(tx.find("d:", "likes = 0").to_vector().size(), 100U);
    EXPECT_LE(round_trips - before, is_server() ? 3 * 2 : 0);
    return Status();
  };
  EXPECT_OK(db->transact(scan));
  Transaction by_hand = db->begin();
  EXPECT_OK(scan(by_hand));
}

TEST_P(RoundTrips, ALoneUpdateTakesOne) {
  EXPECT_EQ(trips_of([&] { return like(*db, "d:100"); }), 1);
  EXPECT_EQ(likes_of("d:100"), 1);
  const int before = round_trips;
  EXPECT_TRUE(*db->insert("k", "1"));
  EXPECT_FALSE(*db->insert("k", "2"));
  EXPECT_FALSE(*db->compare_and_set("k", "2", "3"));
  EXPECT_TRUE(*db->compare_and_set("k", "1", "3"));
  EXPECT_FALSE(*db->compare_and_set("k", "1", std::nullopt));
  EXPECT_TRUE(*db->compare_and_set("k", "3", std::nullopt));
  EXPECT_CODE(like(*db, "k"), kNotFound);
  EXPECT_EQ(round_trips - before, 7);
}

// [TXN-10]
TEST_P(RoundTrips, AStoppedLoopConflictsOnItsLastRowAndNotOnTheNext) {
  for (const auto& [changed, conflicts] : {std::pair("d:104", true), std::pair("d:105", false)}) {
    Transaction tx = db->begin();
    for (const auto& [key, value] : tx.prefix("d:")) {
      if (key == "d:104") break;
    }
    ASSERT_OK(tx.set("ticket", "1"));
    ASSERT_OK(like(*db, changed));
    EXPECT_EQ(tx.commit().code(), conflicts ? StatusCode::kConflict : StatusCode::kOk) << changed;
  }
}

// A sort without an index shows its rows as they were when it began.
TEST_P(RoundTrips, APatchInALoopBuildsOnAWriteAheadOfIt) {
  ASSERT_OK(db->transact([](Transaction& tx) -> Status {
    for (const auto& [key, json] : tx.find("d:", "likes >= 0", {.sort = {{"likes"}, {"none"}}})) {
      EXPECT_EQ(json, R"({"likes":0})");
      if (key == "d:100") ASHLAR_TRY(like(tx, "d:101"));
      ASHLAR_TRY(like(tx, key));
    }
    return {};
  }));
  EXPECT_EQ(likes_of("d:101"), 2);
  EXPECT_EQ(*db->count_where("d:", "likes = 1"), 99U);
}

// [QUEUE-1]
TEST_P(RoundTrips, AQueuedWriteThatFailsCommitsNothingAndGivesItsErrorAtItsCall) {
  std::string excess = R"({"likes":[0)";  // more entries than an index takes
  for (int n = 1; n <= 10'000; ++n) excess += "," + std::to_string(n);
  excess += "]}";
  const auto write = [&](Transaction& tx) -> Status {
    ASHLAR_TRY(tx.set("before", "1"));
    ASHLAR_TRY(tx.set("d:excess", excess));
    return tx.set("after", "1");
  };
  EXPECT_CODE(db->transact(write), kTooLarge);
  for (const bool throws : {false, true}) {
    const auto fail = [&](Transaction& tx) -> Status {
      ASHLAR_TRY(write(tx));
      if (throws) throw std::runtime_error("the write seems to have succeeded");
      return Status::aborted("the write seems to have succeeded");
    };
    EXPECT_CODE(db->transact(fail), kTooLarge);
  }
  const auto roll_back = [&](Transaction& tx) {
    Status written = write(tx);
    tx.rollback();
    return written;
  };
  EXPECT_CODE(db->transact(roll_back), kTooLarge);
  Transaction by_hand = DatabaseInternals::begin(*db, {}, {0});
  EXPECT_CODE(write(by_hand), kTooLarge);
  by_hand.rollback();
  EXPECT_EQ(*db->count(), 100U);
}

// [TXN-9]
TEST_P(HotKey, ConcurrentBodiesNeedOneAttemptEach) {
  std::atomic<int> attempts{0};
  std::latch have_patched(kWriters);
  const auto body = [&](Transaction& tx) {
    Status liked = like(tx, "d:100");
    if (attempts++ < kWriters) have_patched.arrive_and_wait();
    return liked;
  };
  std::vector<std::future<Status>> writers(kWriters);
  for (auto& writer : writers)
    writer = std::async(std::launch::async, [&] { return db->transact(body); });
  for (auto& writer : writers) EXPECT_OK(writer.get());
  EXPECT_EQ(attempts, kWriters);
  EXPECT_EQ(likes_of("d:100"), kWriters);
}

TEST_P(HotKey, ATransactionFromBeginAfterConflicts) {
  Transaction tx = DatabaseInternals::begin(*db, {}, {0});
  ASSERT_OK(like(tx, "d:100"));
  ASSERT_OK(like(*db, "d:100"));
  EXPECT_CODE(tx.commit(), kConflict);
}

// Each round holds the disk for longer, until the writers of one have all arrived meanwhile.
TEST_P(HeldSyncs, UpdatesOfOneKeyShareThemAndAreNotSeenBefore) {
  const WriteOptions durable{Durability::kDisk};
  const auto in_body = [](Transaction& tx) { return like(tx, "d:101"); };
  ASSERT_OK(db->set("d:sum", "0"));
  const std::vector<std::pair<std::function<Status()>, std::function<int()>>> ways = {
      {[&] { return db->update("d:100", Update().increment("likes"), durable); },
       [&] { return likes_of("d:100"); }},
      {[&] { return db->transact(in_body, {.durability = Durability::kDisk}); },
       [&] { return likes_of("d:101"); }},
      {[&] { return db->increment("d:sum", 1, durable).status(); },
       [&] { return std::stoi(*db->get("d:sum")); }}};
  for (const auto& [write, read] : ways) {
    uint64_t syncs = kWriters;
    for (int round = 0; round < 10 && syncs > 2; ++round) {
      ASSERT_OK(db->sync());
      const uint64_t before = db->statistics().log_syncs;
      holds_syncs = true;
      std::vector<std::future<Status>> writers(kWriters);
      for (auto& writer : writers) writer = std::async(std::launch::async, write);
      std::this_thread::sleep_for(20ms * (1 << round));
      for (auto& writer : writers) EXPECT_EQ(writer.wait_for(0s), std::future_status::timeout);
      EXPECT_EQ(read(), round * kWriters);
      holds_syncs = false;
      holds_syncs.notify_all();
      for (auto& writer : writers) EXPECT_OK(writer.get());
      EXPECT_EQ(read(), (round + 1) * kWriters);
      syncs = db->statistics().log_syncs - before;
    }
    EXPECT_LE(syncs, 2U);
  }
}

}  // namespace
}  // namespace ashlar::round_trips_test
