// Holders and guests are stopped and killed in the middle of the protocol of local reads.
//
// ASHLAR_MS sets the length of the run with random faults.
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/ptrace.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <map>

#include "ashlar/database.h"
#include "base/try.h"
#include "support/child_process.h"
#include "support/expect.h"
#include "support/random.h"
#include "support/temporary_folder.h"

namespace ashlar::lease_faults_test {
namespace {

using namespace std::chrono_literals;

constexpr int kRows = 30;

// In memory that all of a test's processes share.
struct Board {
  std::atomic<int64_t> acknowledged{0};  // a generation
  std::atomic<int> churns_wanted{0};
  std::atomic<int> churns_done{0};
  std::atomic<int64_t> checks{0};
  std::atomic<int> failures{0};
  std::atomic<bool> lacks_ptrace{false};
};

std::string key_of(int row) {
  return "row:" + std::to_string(100 + row);
}

// Every fifth value is large enough for a value file.
std::string row_of(int row, int64_t generation) {
  const std::string text(row % 5 == 0 ? 3000 : 30,
                         static_cast<char>('a' + (generation + row) % 26));
  return R"({"generation":)" + std::to_string(generation) + R"(,"text":")" + text + "\"}";
}

int64_t generation_of(std::string_view row) {
  return std::atoll(std::string(row.substr(row.find(':') + 1, 20)).c_str());
}

// All rows always have one generation.
Result<int64_t> write_generation(Database& db, Durability durability = Durability::kProcess) {
  const auto write = [](Transaction& in) -> Result<int64_t> {
    ASHLAR_TRY_ASSIGN(const int64_t generation, in.increment("generation"));
    if (generation % 3 == 0) ASHLAR_TRY(in.del_range("row:", "row;"));
    for (int row = 0; row < kRows; ++row) ASHLAR_TRY(in.set(key_of(row), row_of(row, generation)));
    ASHLAR_TRY(in.set("brief:" + std::to_string(generation % 50), "{}", 2ms));
    return generation;
  };
  return db.transact(write, {.durability = durability});
}

class LeaseFaults : public testing::Test {
 protected:
  enum class Read : unsigned char { kGet, kScan, kQuery, kTransaction };

  ~LeaseFaults() override { ::munmap(&board, sizeof(board)); }

  std::unique_ptr<Database> connect() const { return Database::connect(path, options).value(); }
  bool check(const Status& status) const {
    if (!status.ok() && ++board.failures < 10) std::cerr << status << '\n';
    return status.ok();
  }
  void acknowledge(const Result<int64_t>& generation) const {
    if (!check(generation.status())) return;
    for (int64_t known = board.acknowledged;
         known < *generation && !board.acknowledged.compare_exchange_weak(known, *generation);) {
    }
  }

  Status read(Database& db, Read how) const {
    const int64_t least = board.acknowledged;
    const auto check_rows = [&](const EntryRange& range, std::size_t count) -> Status {
      const auto rows = range.to_vector();
      ASHLAR_TRY(range.status());
      const int64_t generation = rows.empty() ? -1 : generation_of(rows[0].second);
      const auto is_right = [&](const auto& row) {
        return row.second == row_of(std::stoi(row.first.substr(4)) - 100, generation);
      };
      if (rows.size() == count && generation >= least && std::ranges::all_of(rows, is_right))
        return {};
      return Status::corruption("a loop has shown a stale or mixed state");
    };
    ++board.checks;
    if (how == Read::kScan) {
      ASHLAR_TRY(db.count("brief:").status());
      return check_rows(db.prefix("row:"), kRows);
    }
    if (how == Read::kQuery) return check_rows(db.find("row:", "generation > 0"), kRows);
    if (how == Read::kTransaction) {
      return db.transact([&](Transaction& in) -> Status {
        ASHLAR_TRY(check_rows(in.prefix("row:", true, 2), 2));
        return in.set("seen", "1");
      });
    }
    ASHLAR_TRY_ASSIGN(const std::string row, db.get(key_of(5)));
    const bool is_right = generation_of(row) >= least && row == row_of(5, generation_of(row));
    return is_right ? Status() : Status::corruption("a get has shown a stale or damaged row");
  }

  static Status toggle_index(Database& db) {
    if (db.drop_index("generation").ok()) return {};
    return db.create_index("generation", {.prefix = "row:", .fields = {"generation"}});
  }

  // A churn frees every memtable and image, and fills their memory again.
  std::unique_ptr<ChildProcess> start_holder() {
    auto holder = std::make_unique<ChildProcess>([&] {
      const auto db = connect();
      while (eventually([&] { return board.churns_done < board.churns_wanted; })) {
        acknowledge(write_generation(*db));
        check(board.churns_done % 4 == 0 ? toggle_index(*db) : Status());
        check(db->compact());
        acknowledge(write_generation(*db));
        ++board.churns_done;
      }
      return true;
    });
    churn();
    return holder;
  }
  void churn() const {
    const int wanted = ++board.churns_wanted;
    ASSERT_TRUE(eventually([&] { return board.churns_done == wanted; }));
  }

  // It stops before and after each read, and has a lease at the first of these stops.
  std::unique_ptr<ChildProcess> start_traced_guest(Read how) const {
    return std::make_unique<ChildProcess>([this, how] {
      const auto db = connect();
      board.lacks_ptrace = ::ptrace(PTRACE_TRACEME, 0, nullptr, nullptr) != 0;
      if (board.lacks_ptrace) return true;
      while (true) {
        static_cast<void>(db->snapshot());
        check(read(*db, how));
        ::raise(SIGUSR1);
        check(read(*db, how));
        ::raise(SIGUSR1);
        check(read(*db, Read::kGet));
      }
    });
  }
  // The signal that it has stopped at; 0 if it has ended.
  static int wait_for(const ChildProcess& guest) {
    int status = 0;
    ::waitpid(guest.id(), &status, 0);
    return WIFSTOPPED(status) ? WSTOPSIG(status) : 0;
  }
  static int resume(const ChildProcess& guest, auto request) {
    ::ptrace(request, guest.id(), nullptr, nullptr);
    return wait_for(guest);
  }

  // Stops the guest ever later in its read, and calls `fault` there. A step is an instruction of a
  // read on a lease, or a system call of one that must take a new lease. `fault` returns whether
  // the guest is to be killed.
  void at_each_step(Read how, bool renews, const std::function<bool()>& fault) {
    constexpr int kMaximumSteps = 3000;
    const auto growth = static_cast<int>(environment_number("ASHLAR_STRIDE", 6));
    std::unique_ptr<ChildProcess> guest;
    for (int steps = 1; steps < kMaximumSteps && board.failures == 0; steps += 1 + steps / growth) {
      const bool is_new = guest == nullptr;
      if (is_new) guest = start_traced_guest(how);
      const int stop = is_new ? wait_for(*guest) : resume(*guest, PTRACE_CONT);
      if (board.lacks_ptrace) GTEST_SKIP() << "needs ptrace";
      ASSERT_EQ(stop, SIGUSR1);
      if (renews) churn();
      int left = steps;
      while (left > 0 && resume(*guest, renews ? PTRACE_SYSCALL : PTRACE_SINGLESTEP) == SIGTRAP)
        --left;
      if (left > 0) break;
      if (fault()) {
        guest.reset();
      } else {
        ASSERT_EQ(resume(*guest, PTRACE_CONT), SIGUSR1) << "after " << steps << " steps";
      }
    }
    EXPECT_EQ(board.failures, 0);
  }
  void at_each_step_of_each_read(const std::function<bool()>& fault) {
    at_each_step(Read::kGet, false, fault);
    at_each_step(Read::kScan, false, fault);
    at_each_step(Read::kTransaction, true, fault);
  }

  TemporaryFolder folder;
  std::string path = folder / "db";
  ConnectOptions options{{.memory_budget = 32 << 20, .durability = Durability::kProcess}, 60s};
  Board& board = *new (::mmap(nullptr, sizeof(Board), PROT_READ | PROT_WRITE,
                              MAP_SHARED | MAP_ANONYMOUS, -1, 0)) Board();
};

TEST_F(LeaseFaults, AStoppedGuestBlocksNobodyAndGoesOnRightly) {
  const auto holder = start_holder();
  at_each_step_of_each_read([&] {
    churn();
    return false;
  });
}

TEST_F(LeaseFaults, AKilledGuestLeavesNothingBehind) {
  const auto holder = start_holder();
  at_each_step_of_each_read([] { return true; });
  churn();
  const auto db = connect();
  EXPECT_TRUE(eventually([&] { return db->statistics().open_snapshots == 0; }));
  EXPECT_TRUE(db->verify()->problems.empty());
}

TEST_F(LeaseFaults, AGuestOutlivesItsHolderAtEachStep) {
  auto holder = start_holder();
  at_each_step_of_each_read([&] {
    holder.reset();
    holder = start_holder();
    return false;
  });
}

// Any worker may be the holder.
TEST_F(LeaseFaults, ReadsAreRightWhileProcessesAreStoppedAndKilled) {
  const uint64_t seed = test_seed();
  SCOPED_TRACE(seed_text(seed));
  Random random(seed);
  const auto work = [&, this](uint64_t own_seed) {
    Random own(own_seed);
    for (auto db = connect(); true;) {
      if (const uint64_t kind = own.below(1000); kind < 850) {
        check(read(*db, static_cast<Read>(own.below(3))));
      } else if (kind < 985) {
        acknowledge(
            write_generation(*db, own.one_in(4) ? Durability::kDisk : Durability::kProcess));
      } else if (kind < 995) {
        check(own.one_in(2) ? db->flush() : db->compact());
      } else if (kind < 998) {
        static_cast<void>(toggle_index(*db));  // rivals and takeovers may fail it
      } else {
        db.reset();
        db = connect();
      }
    }
    return true;
  };
  start_holder().reset();
  std::array<std::unique_ptr<ChildProcess>, 4> workers;
  const auto replace = [&](std::unique_ptr<ChildProcess>& worker) {
    worker = std::make_unique<ChildProcess>(std::bind_front(work, random.next()));
  };
  std::ranges::for_each(workers, replace);
  const auto end = std::chrono::steady_clock::now() +
                   std::chrono::milliseconds(environment_number("ASHLAR_MS", 4000));
  uint64_t kills = 0;
  while (std::chrono::steady_clock::now() < end && board.failures == 0) {
    std::this_thread::sleep_for(std::chrono::microseconds(random.below(40'000)));
    std::unique_ptr<ChildProcess>& worker = workers[random.below(workers.size())];
    ::kill(worker->id(), SIGSTOP);
    int status = 0;
    ::waitpid(worker->id(), &status, WUNTRACED);
    ASSERT_TRUE(WIFSTOPPED(status)) << "a worker has ended by itself, with " << status;
    std::this_thread::sleep_for(std::chrono::microseconds(random.below(30'000)));
    if (random.one_in(3)) {
      replace(worker);
      ++kills;
    } else {
      worker->resume();
    }
  }
  workers = {};
  std::cout << board.checks << " reads, " << board.acknowledged << " generations, " << kills
            << " kills\n";
  EXPECT_EQ(board.failures, 0);
  const auto db = connect();
  EXPECT_OK(read(*db, Read::kScan));
  EXPECT_TRUE(db->verify()->problems.empty());
}

}  // namespace
}  // namespace ashlar::lease_faults_test
