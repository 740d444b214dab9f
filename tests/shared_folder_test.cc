// Processes share a folder through connect(), while holders close, stop and are killed.
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <list>
#include <map>

#include "ashlar/database.h"
#include "base/release.h"
#include "base/try.h"
#include "connect/rendezvous.h"
#include "connect/wire.h"
#include "support/child_process.h"
#include "support/expect.h"
#include "support/random.h"
#include "support/temporary_folder.h"

namespace ashlar::shared_folder_test {
namespace {

using namespace std::chrono_literals;

constexpr int kWorkers = 8;
constexpr int kAccounts = 20;
constexpr std::size_t kMaximumLives = 2048;

// In memory that all of a test's processes share.
struct Board {
  std::atomic<int> step{0};
  // By the life of a worker, from its start to its death.
  std::atomic<int64_t> transfers[kMaximumLives]{};
};

bool mentions(const Status& status, const std::string& text) {
  return status.message().find(text) != std::string_view::npos;
}

class SharedFolder : public testing::Test {
 protected:
  ~SharedFolder() override { ::munmap(&board, sizeof(board)); }

  std::unique_ptr<Database> connect() const { return Database::connect(path, options).value(); }
  bool reaches(int step) const {
    return eventually([&] { return board.step >= step; });
  }

  std::unique_ptr<ChildProcess> start_holder() {
    const int step = board.step + 1;
    auto holder = std::make_unique<ChildProcess>([&] {
      const auto db = connect();
      ++board.step;
      return ::pause() == 0;
    });
    EXPECT_TRUE(reaches(step));
    return holder;
  }

  pid_t holder_id() const { return std::atoi(file_bytes(path + "/LOCK").c_str()); }

  TemporaryFolder folder;
  std::string path = folder / "db";
  ConnectOptions options{{.memory_budget = 32 << 20, .durability = Durability::kProcess}, 60s};
  Board& board = *new (::mmap(nullptr, sizeof(Board), PROT_READ | PROT_WRITE,
                              MAP_SHARED | MAP_ANONYMOUS, -1, 0)) Board();
};

// These fork a process that has threads, which the sanitizers do not support.
using SharedFolderFork = SharedFolder;

// A write that was lost or applied twice shows in the worker's counters.
bool transfer_until_told(Database& db, Board& board, std::size_t life) {
  Random random(life);
  const auto account = [&] { return "account:" + std::to_string(random.below(kAccounts)); };
  for (int64_t done = 1; board.step == 0; ++done) {
    // A sync widens the gap between a commit and its reply.
    const Durability durability = random.one_in(2) ? Durability::kDisk : Durability::kProcess;
    const auto transfer = [&](Transaction& in) -> Result<int64_t> {
      ASHLAR_TRY(in.increment(account(), -done).status());
      ASHLAR_TRY(in.increment(account(), done).status());
      return in.increment("transfers:" + std::to_string(life));
    };
    if (*db.transact(transfer, {.durability = durability}) != done) return false;
    board.transfers[life] = done;
    if (*db.increment("plain:" + std::to_string(life), 1, {durability}) != done) return false;
  }
  return true;
}

// [SHARE-2] [SHARE-3] [SHARE-4]
TEST_F(SharedFolder, EveryAcknowledgedTransferIsThereOnceWhileHoldersAreKilled) {
  const std::size_t kills = std::min(environment_number("ASHLAR_CYCLES", 10), kMaximumLives / 2);
  std::map<std::size_t, ChildProcess> workers;
  std::size_t lives = 0;
  const auto add_worker = [&] {
    const std::size_t life = lives++;
    workers.try_emplace(life, [&] { return transfer_until_told(*connect(), board, life); });
  };
  while (lives < kWorkers) add_worker();
  for (std::size_t kill = 0; kill < kills; ++kill) {
    for (const auto& worker : workers) {
      const std::atomic<int64_t>& done = board.transfers[worker.first];
      ASSERT_TRUE(eventually([&, before = done.load()] { return done > before; })) << kill;
    }
    ASSERT_EQ(
        std::erase_if(workers, [id = holder_id()](auto& each) { return each.second.id() == id; }),
        1U);
    add_worker();
  }
  board.step = 1;  // from here on, holders close in order
  for (auto& [life, worker] : workers) EXPECT_TRUE(worker.succeeds());

  const auto db = Database::open(path).value();
  int64_t total = 0;
  for (const Entry& account : db->prefix("account:"))
    total += std::stoll(std::string(account.value));
  EXPECT_EQ(total, 0);
  for (std::size_t life = 0; life < lives; ++life) {
    const int64_t extra =
        *db->increment("transfers:" + std::to_string(life), 0) - board.transfers[life];
    EXPECT_TRUE(extra == 0 || (extra == 1 && !workers.contains(life))) << life << ": " << extra;
  }
  EXPECT_TRUE(db->verify()->problems.empty());
}

TEST_F(SharedFolder, ATakeoverEndsOnlyTheTransactionsThatWrite) {
  const auto holder = start_holder();
  const auto db = connect();
  ChangeFeed feed = *db->changes({.prefix = "after"});
  for (int n = 0; n < 200; ++n) ASSERT_OK(db->set(std::to_string(n), ""));
  Transaction transaction = db->begin();
  ASSERT_OK(transaction.set("lost", ""));
  const Snapshot snapshot = db->snapshot();
  const EntryRange range = db->prefix("");
  holder->kill();
  ASSERT_OK(db->set("after", ""));
  EXPECT_EQ(holder_id(), ::getpid());
  EXPECT_CODE(transaction.commit(), kConflict);
  EXPECT_EQ(*db->count("", {&snapshot}), 200U);
  EXPECT_CODE(db->changes({.snapshot = &snapshot}), kAborted);
  EXPECT_EQ(range.to_vector().size(), 200U);
  EXPECT_OK(range.status());
  EXPECT_EQ(feed.next()->changes.at(0).key, "after");
  EXPECT_EQ(*db->count(), 201U);
}

TEST_F(SharedFolder, HandlesOfOneProcessComeAndGo) {
  const auto work = [&] {
    for (int round = 0; round < 5; ++round) {
      auto db = connect();
      for (int n = 0; n < 10; ++n) EXPECT_OK(db->increment("n"));
      EXPECT_OK(db->transact([](Transaction& in) { return in.increment("n", 10); }));
      EXPECT_OK(Database::close(std::move(db)));
    }
  };
  {
    const std::jthread first(work), second(work), third(work);
  }
  EXPECT_EQ(*connect()->get("n"), "300");
  EXPECT_FALSE(std::filesystem::exists(path + "/.socket"));
}

// [SHARE-1]
TEST_F(SharedFolder, FiftyProcessesCreateADeepFolderAtOnce) {
  path = folder / std::string(200, 'd');
  std::list<ChildProcess> children;
  for (int i = 0; i < 50; ++i) {
    children.emplace_back([&] {
      reaches(1);
      const auto db = connect();
      if (*db->increment("n") == 50) board.step = 2;
      return ::pause() == 0;
    });
  }
  board.step = 1;
  ASSERT_TRUE(reaches(2));
  EXPECT_EQ(*connect()->get("n"), "50");
}

TEST_F(SharedFolder, AStoppedHolderIsNamedAndAWriteToItIsNotRepeated) {
  const auto holder = start_holder();
  const auto patient = connect();
  options.timeout = 150ms;
  std::unique_ptr<Database> db;
  ASSERT_TRUE(eventually([&] {
    auto connected = Database::connect(path, options);
    if (connected.ok()) db = *std::move(connected);
    return db != nullptr;
  }));
  holder->suspend();
  EXPECT_CODE(db->increment("n"), kUncertain);
  for (const Status& status : {db->get("n").status(), Database::connect(path, options).status()}) {
    EXPECT_CODE(status, kBusy);
    EXPECT_TRUE(mentions(status, "process " + std::to_string(holder->id()))) << status.to_string();
  }
  holder->resume();
  EXPECT_TRUE(eventually([&] { return db->get("n").ok(); }));
  EXPECT_EQ(*patient->increment("n"), 2);
}

TEST_F(SharedFolder, ADeadGuestLeavesNothingOpen) {
  ChildProcess guest([&] {
    reaches(1);
    const auto db = connect();
    Transaction transaction = db->begin();
    const Snapshot snapshot = db->snapshot();
    if (transaction.set("k", "v").ok()) ++board.step;
    return ::pause() == 0;
  });
  const auto db = connect();
  ++board.step;
  ASSERT_TRUE(reaches(2));
  EXPECT_EQ(db->statistics().open_snapshots, 1U);
  guest.kill();
  EXPECT_TRUE(eventually(
      [&] { return db->statistics().open_snapshots + db->statistics().open_transactions == 0; }));
  EXPECT_FALSE(*db->exists("k"));
}

TEST_F(SharedFolder, AHolderOfAnotherReleaseIsRefusedByName) {
  const auto locked = Database::open(path, options.database).value();
  const auto listener = sharing::Rendezvous::open(path).value()->listen().value();
  const auto refusal_after = [&](const sharing::Reply& welcome) {
    auto guest = std::async(std::launch::async, [&] { return Database::connect(path).status(); });
    int accepted = -1;
    EXPECT_TRUE(
        eventually([&] { return (accepted = ::accept(listener.get(), nullptr, nullptr)) >= 0; }));
    sharing::Channel channel(sharing::PrivateDescriptor([&] { return accepted; }));
    sharing::Request greeting;
    EXPECT_OK(sharing::decode(channel.receive().value_or(""), &greeting));
    EXPECT_EQ(greeting.call.key, release_name());
    sharing::encode(welcome, channel.compose());
    EXPECT_OK(channel.send());
    const Status refused = guest.get();
    EXPECT_CODE(refused, kUnsupported);
    return refused;
  };
  const std::string holder = "process " + std::to_string(::getpid()) + ", which holds " + path;
  EXPECT_TRUE(mentions(refusal_after({.status = api::mismatched_call()}),
                       holder + ", runs release 0.6.0 or earlier"));
  EXPECT_TRUE(mentions(
      refusal_after({.status = Status::unsupported("too old"), .answer = std::string("9.0.0")}),
      "runs release 9.0.0, not " + std::string(release_name())));
}

TEST_F(SharedFolder, AGuestOfAnotherReleaseIsRefusedByName) {
  const auto holder = connect();
  const auto place = sharing::Rendezvous::open(path).value();
  const auto channel = place->dial(1min).value();
  const auto greet_as = [&](std::string_view release, char wire_version = sharing::kWireVersion) {
    std::string greeting;
    sharing::encode(sharing::Request{.session = 1, .call = {.key = release}}, &greeting);
    greeting[0] = wire_version;
    channel->compose()->append(greeting);
    EXPECT_OK(channel->send());
    Result<std::string_view> message = channel->receive();
    while (message.ok() && message->empty()) message = channel->receive();  // heartbeats
    sharing::Reply reply;
    EXPECT_OK(sharing::decode(message.value_or(""), &reply));
    return reply;
  };
  EXPECT_TRUE(mentions(greet_as("", 1).status, "runs release 0.6.0 or earlier"));
  EXPECT_TRUE(mentions(greet_as("9.0.0").status, "runs release 9.0.0"));
  EXPECT_EQ(std::get<std::string>(greet_as(release_name()).answer), release_name());
}

TEST_F(SharedFolder, OpenStaysExclusive) {
  auto db = connect();
  const Status busy = Database::open(path).status();
  EXPECT_TRUE(is_locked_out(busy) && mentions(busy, "connect") && mentions(busy, "lock_wait"));
  db.reset();
  db = Database::open(path, options.database).value();
  const Status refused = Database::connect(path, {.timeout = 20ms}).status();
  EXPECT_TRUE(is_locked_out(refused) && mentions(refused, "does not share")) << refused.to_string();
  options.database.lock_wait = 1min;
  auto waiting = std::async(std::launch::async, [&] { return connect(); });
  db.reset();
  EXPECT_OK(waiting.get()->set("k", "v"));
}

TEST_F(SharedFolder, OptionsBelongToEachHandle) {
  EXPECT_CODE(Database::connect(path, {{.create_if_missing = false}}), kNotFound);
  EXPECT_FALSE(std::filesystem::exists(path));
  connect();
  const auto reader =
      Database::connect(path, {{.durability = Durability::kProcess, .read_only = true}}).value();
  const auto durable = Database::connect(path).value();
  for (int n = 0; n < 10; ++n) ASSERT_OK(durable->increment("n"));
  EXPECT_GE(reader->statistics().log_syncs, 10U);
  EXPECT_EQ(*reader->get("n"), "10");
  EXPECT_CODE(reader->set("n", ""), kReadOnly);
  EXPECT_CODE(reader->begin().del("n"), kInvalidArgument);
  for (const char* target : {"", "https://u:sesame@localhost", "redis://:sesame@localhost:0"}) {
    const Status status = Database::connect(target).status();
    EXPECT_TRUE(status.is(StatusCode::kInvalidArgument) && !mentions(status, "sesame"));
  }
}

TEST_F(SharedFolder, OnlyWhoMayWriteTheFilesMayConnect) {
  if (::geteuid() != 0) GTEST_SKIP() << "needs another user";
  constexpr uid_t kNobody = 65534;
  connect();
  for (const std::string& each : {folder.path(), path}) ASSERT_EQ(::chmod(each.c_str(), 0755), 0);
  for (const mode_t mode : {0644, 0666}) {
    ASSERT_EQ(::chmod((path + "/LOCK").c_str(), mode), 0);
    const auto holder = start_holder();
    EXPECT_EQ(static_cast<mode_t>(std::filesystem::status(path + "/.socket").permissions()), mode);
    ChildProcess stranger([&] {
      if (::setgid(kNobody) != 0 || ::setuid(kNobody) != 0) return false;
      const auto db = Database::connect(path, options);
      if (mode == 0644) return mentions(db.status(), "Permission denied");
      return (*db)->set("k", "v").ok() && !(*db)->checkpoint(folder / "copy").ok();
    });
    EXPECT_TRUE(stranger.succeeds());
  }
}

// [SHARE-5]
TEST_F(SharedFolderFork, AChildUsesTheDatabaseButNotItsParentsTransaction) {
  auto holder = connect();
  auto guest = connect();
  for (std::unique_ptr<Database>* const db : {&holder, &guest}) {
    ASSERT_OK((*db)->begin_transaction());
    ASSERT_OK((*db)->increment("parent"));
    Transaction inherited = (*db)->begin();
    ChildProcess child([&] {
      if (Transaction(std::move(inherited)).set("k", "v").ok()) return false;
      return (*db)->begin_transaction().ok() && (*db)->increment("child").ok() &&
             (*db)->commit().ok() && Database::close(std::move(*db)).ok();
    });
    EXPECT_TRUE(child.succeeds());
    ASSERT_OK((*db)->commit());
  }
  EXPECT_EQ(*guest->get("parent") + *guest->get("child"), "22");
}

TEST_F(SharedFolderFork, AChildDoesNotHideTheDeathOfItsParent) {
  ChildProcess holder([&] {
    const auto db = connect();
    board.step = 1;
    reaches(2);
    if (::fork() != 0) return ::pause() == 0;
    board.step = 3;
    if (reaches(4) && *db->increment("n") == 2) board.step = 5;
    return true;
  });
  ASSERT_TRUE(reaches(1));
  const auto db = connect();
  board.step = 2;
  ASSERT_TRUE(reaches(3));
  holder.kill();
  EXPECT_OK(db->increment("n"));
  board.step = 4;
  EXPECT_TRUE(reaches(5));
}

}  // namespace
}  // namespace ashlar::shared_folder_test
