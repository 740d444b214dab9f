// A database on real files whose system has no memory left to cache them
// (docs/internals/decisions/0033-misses-pass-the-system-cache.md).
#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <string>
#include <thread>

#include "ashlar/database.h"
#include "env/posix/cache_bypass.h"
#include "support/expect.h"
#include "support/recipe.h"
#include "support/temporary_folder.h"

namespace ashlar::full_memory_test {
namespace {

namespace fs = std::filesystem;

constexpr uint64_t kKeys = 6000;

std::string value_of(uint64_t key) {
  return Recipe{key, 3000}.make();
}

void fill_memory(CacheAdmission* admission) {
  admission->note_memory(uint64_t{1} << 40, 0);
}

// Whether the system lets any of them be read past its cache.
bool uncache_value_files(const std::string& folder) {
  bool can_pass = false;
  for (const auto& file : fs::directory_iterator(folder)) {
    if (file.path().extension() != ".values") continue;
    const int descriptor = open(file.path().c_str(), O_RDONLY);
    posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED);
    posix_fadvise(descriptor, 0, 0, POSIX_FADV_RANDOM);
    const auto admission = std::make_unique<CacheAdmission>();
    fill_memory(admission.get());
    char last = 0;
    can_pass |= CacheBypass(descriptor).read(file.file_size() - 1, &last, 1, admission.get());
    close(descriptor);
  }
  return can_pass;
}

bool has_direct_descriptor() {
  for (const auto& link : fs::directory_iterator("/proc/self/fd")) {
    std::error_code closed;
    if (fs::read_symlink(link, closed).extension() != ".values") continue;
    const int flags = fcntl(std::stoi(link.path().filename()), F_GETFL);
    if (flags >= 0 && (flags & O_DIRECT) != 0) return true;
  }
  return false;
}

TEST(FullMemory, ValuesComePastTheSystemsCacheWhereItAllowsThat) {
  const TemporaryFolder folder;
  Options options;
  options.memory_budget = Options::kMinimumMemoryBudget;
  options.durability = Durability::kProcess;
  options.compression = Compression::kNone;
  auto opened = Database::open(folder / "db", options);
  ASSERT_OK(opened);
  Database& database = **opened;
  for (uint64_t key = 0; key < kKeys; ++key) {
    ASSERT_OK(database.set(std::to_string(key), value_of(key)));
  }
  ASSERT_OK(database.flush());
  ASSERT_OK(database.wait_for_background());
  const bool can_pass = uncache_value_files(folder / "db");
  ASSERT_FALSE(has_direct_descriptor());

  // A thread that reads more than a few hundred times finds out how much memory there really is.
  constexpr uint64_t kGetsOfThread = 50;
  for (uint64_t first = 0; first < kKeys; first += kGetsOfThread) {
    std::thread([&] {
      fill_memory(&process_cache_admission());
      for (uint64_t i = first; i < first + kGetsOfThread; ++i) {
        const uint64_t key = i * 1237 % kKeys;
        const auto value = database.get(std::to_string(key));
        ASSERT_OK(value);
        ASSERT_TRUE(*value == value_of(key)) << key;
      }
    }).join();
  }
  EXPECT_EQ(has_direct_descriptor(), can_pass);
  RecordProperty("passed_the_cache", can_pass);
}

}  // namespace
}  // namespace ashlar::full_memory_test
