// A database that is used when its thread or the program ends: from the destructors of thread_local
// and static objects, behind those of what the library keeps for itself.
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <functional>
#include <memory>
#include <string>
#include <thread>

#include "ashlar/database.h"
#include "support/expect.h"
#include "support/temporary_folder.h"

namespace ashlar::endings_test {
namespace {

constexpr int kDocuments = 2000;

std::string key_of(int number) {
  return "document:" + std::to_string(10'000 + number);
}

Options small_and_compressed() {
  Options options;
  options.memory_budget = Options::kMinimumMemoryBudget;
  options.durability = Durability::kProcess;
  options.compression = Compression::kZstd;
  return options;
}

// Documents in compressed tables, none of which has been read.
std::unique_ptr<Database> open_with_documents(const std::string& path) {
  auto database = Database::open(path, small_and_compressed()).value();
  for (int i = 0; i < kDocuments; ++i) {
    const std::string text(500, static_cast<char>('a' + i % 26));
    EXPECT_OK(
        database->set(key_of(i), R"({"n":)" + std::to_string(i) + R"(,"text":")" + text + "\"}"));
  }
  EXPECT_OK(database->compact());
  database.reset();
  return Database::open(path, small_and_compressed()).value();
}

// Whether calls that need what a thread keeps for itself do what they should.
bool works(Database& database, int number) {
  const std::string key = key_of(number);
  const std::string n = std::to_string(number);
  return database.get_path(key, "n").value_or("") == n &&
         database.set("last", n + std::string(200, '.')).ok() &&
         database.get("last").value_or("").starts_with(n) &&
         database.transact([&](Transaction& tx) { return tx.set("last", n); }).ok() &&
         database.get("last").value_or("") == n &&
         database.count_where("document:", "n >= 100 and n < 110 and none = null").value_or(0) ==
             10;
}

struct AtThreadEnd {
  std::function<void()> call;
  ~AtThreadEnd() { call(); }
};

TEST(Endings, ThreadLocalObjectsUseTheDatabase) {
  const TemporaryFolder folder;
  const auto database = open_with_documents(folder / "db");
  bool worked = false;
  std::thread([&] {
    thread_local AtThreadEnd last;  // made first, and so gone last
    last.call = [&] { worked = works(*database, kDocuments - 1); };
    EXPECT_TRUE(works(*database, 0));
  }).join();
  EXPECT_TRUE(worked);
  EXPECT_TRUE(database->verify()->problems.empty());
}

// Made before the first call, and so gone behind everything that calls have made.
struct Program {
  TemporaryFolder folder;
  std::unique_ptr<Database> database;
  ~Program() {
    if (!works(*database, kDocuments - 1)) _exit(1);
  }
};

TEST(Endings, StaticObjectsUseTheDatabase) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(
      {
        static Program program;
        program.database = open_with_documents(program.folder / "db");
        std::exit(works(*program.database, 0) ? 0 : 2);
      },
      testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace ashlar::endings_test
