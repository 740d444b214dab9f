// Values of a file that is not in memory, read in the order of their keys or in any other.
#include "table/values/value_windows.h"

#include <gtest/gtest.h>

#include <optional>
#include <random>
#include <string>
#include <vector>

#include "env/sim/sim_env.h"
#include "table/values/value_file.h"

namespace ashlar {
namespace {

class ValueWindowsTest : public testing::TestWithParam<Compression> {
 protected:
  static constexpr std::size_t kValues = 2000;

  ValueWindowsTest() {
    env_.record_history(false);
    std::mt19937_64 random(3);
    for (uint64_t number : {1, 2}) {
      auto builder =
          ValueFileBuilder::create(env_, path(number), number, false, nullptr, GetParam()).value();
      for (std::size_t i = 0; i < kValues; ++i) {
        std::string value(1000 + random() % 100, 'v');
        for (std::size_t at = 0; at < value.size() / 2; ++at) {
          value[at] = static_cast<char>(random());
        }
        pointers_[number - 1].push_back(builder->add(key(i), value).value());
        values_[number - 1].push_back(std::move(value));
      }
      files_[number - 1] =
          ValueFile::open(env_, path(number), builder->finish().value(), nullptr).value();
    }
  }
  static std::string path(uint64_t number) { return "values" + std::to_string(number); }
  static std::string key(std::size_t i) { return "key" + std::to_string(i); }

  Result<std::string_view> read(std::size_t file, std::size_t i) {
    return files_[file]->read_in_order(pointers_[file][i], key(i), &*windows_, &copy_);
  }
  void expect_value(std::size_t file, std::size_t i) {
    const Result<std::string_view> found = read(file, i);
    ASSERT_TRUE(found.ok()) << found.status().to_string();
    ASSERT_EQ(*found, values_[file][i]);
  }
  uint64_t reads() { return env_.calls(SimCall::kRead); }

  SimEnv env_{1};
  std::shared_ptr<ValueFile> files_[2];
  std::vector<ValuePointer> pointers_[2];
  std::vector<std::string> values_[2];
  std::optional<ValueWindows> windows_{std::in_place};
  std::string copy_;
};

INSTANTIATE_TEST_SUITE_P(Compressions, ValueWindowsTest,
                         testing::Values(Compression::kNone, Compression::kLz4));

TEST_P(ValueWindowsTest, NeighboursAreReadTogetherInEitherDirection) {
  uint64_t before = reads();
  // What lies between two that are asked for, and files that take turns, are no hindrance.
  for (std::size_t i = 0; i < kValues; i += 1 + i % 3) {
    expect_value(0, i);
    expect_value(1, i);
  }
  EXPECT_LT(reads() - before, kValues / 20);
  before = reads();
  for (std::size_t i = kValues; i-- > 0;) expect_value(0, i);
  EXPECT_LT(reads() - before, kValues / 40);
}

TEST_P(ValueWindowsTest, ARangeOfKnownLengthIsReadAtOnce) {
  for (const bool backwards : {false, true}) {
    windows_->expect(50, backwards);
    const uint64_t before = reads();
    for (std::size_t i = 0; i < 50; ++i) expect_value(0, backwards ? 1500 - i : 500 + i);
    EXPECT_LE(reads() - before, 2u) << backwards;
  }
}

TEST_P(ValueWindowsTest, LittleIsReadBehindARangeOfKnownLength) {
  const std::size_t of_a_group = GetParam() == Compression::kNone ? 0 : 17;
  for (const std::size_t count : {5u, 150u}) {  // of one window, and of two
    windows_.emplace();
    windows_->expect(count, false);
    for (std::size_t i = 0; i < count; ++i) expect_value(0, 500 + i);
    EXPECT_EQ(windows_->find(1, pointers_[0][504 + count + of_a_group].offset, 1), nullptr)
        << count;
  }
}

TEST_P(ValueWindowsTest, NeighboursAreCachedOnlyIfTheyAreDecompressedAgainAndAgain) {
  ValueCache cache(nullptr);
  cache.set_capacity(std::size_t{16} << 20);
  files_[0] = ValueFile::open(env_, path(1), files_[0]->summary(), nullptr, {}, &cache).value();
  const auto kept_behind_a_range = [&] {
    windows_.emplace();
    for (std::size_t i = 0; i < 100; ++i) expect_value(0, i);
    return cache.statistics().records;
  };
  EXPECT_EQ(kept_behind_a_range(), 0u);
  const uint64_t second = kept_behind_a_range();
  EXPECT_TRUE(second > 0 && second < 10) << second << ": those that a read begins with";
  const uint64_t third = kept_behind_a_range();
  EXPECT_TRUE(GetParam() == Compression::kNone ? third < 10 : third == 100) << third;
  files_[0].reset();
}

TEST_P(ValueWindowsTest, ScatteredValuesAreReadOneByOne) {
  const uint64_t before = reads();
  std::size_t i = 0;
  for (std::size_t count = 0; count < 100; ++count, i = (i + 777) % kValues) expect_value(0, i);
  EXPECT_EQ(reads() - before, 100u);
}

TEST_P(ValueWindowsTest, AFailedReadIsToldAndTheNextOneIsRight) {
  expect_value(0, 10);
  env_.inject({.call = SimCall::kRead, .lasting = true});
  EXPECT_TRUE(read(0, 900).status().is(StatusCode::kIoError));
  env_.clear_faults();
  for (const std::size_t i : {10, 900, 901}) expect_value(0, i);
}

TEST_P(ValueWindowsTest, DamageFurtherOnConcernsNobodyWhoDoesNotGetThere) {
  ASSERT_TRUE(env_.flip_bit(path(1), files_[0]->summary().file_bytes * 4).ok());
  std::size_t good = 0;
  while (read(0, good).ok()) ++good;
  ASSERT_GT(good, 100u);
  ASSERT_LT(good, kValues);
  for (const bool is_known : {false, true}) {
    windows_.emplace();
    if (is_known) windows_->expect(50, false);
    for (std::size_t i = good - 50; i < good; ++i) expect_value(0, i);
  }
}

TEST(ValueWindows, ADamagedValueIsNamedAndItsNeighboursAreRead) {
  SimEnv env{1};
  const std::string value(1000, 'v');
  auto builder = ValueFileBuilder::create(env, "values", 1, false, nullptr).value();
  std::vector<ValuePointer> pointers;
  for (int i = 0; i < 20; ++i) pointers.push_back(builder->add("key", value).value());
  const auto file = ValueFile::open(env, "values", builder->finish().value(), nullptr).value();
  ASSERT_TRUE(env.flip_bit("values", (pointers[7].offset + 500) * 8).ok());
  ValueWindows windows;
  windows.expect(20, false);
  std::string copy;
  for (std::size_t i = 0; i < 20; ++i) {
    const Result<std::string_view> found = file->read_in_order(pointers[i], "key", &windows, &copy);
    ASSERT_EQ(found.ok(), i != 7) << i;
    EXPECT_TRUE(found.ok() ? *found == value : found.status().is(StatusCode::kCorruption));
  }
}

TEST(ValueWindows, AValueLongerThanAWindowIsRead) {
  SimEnv env{1};
  const std::string value(ValueWindows::kMostBytes, 'v');
  auto builder = ValueFileBuilder::create(env, "values", 1, false, nullptr).value();
  const ValuePointer pointer = builder->add("key", value).value();
  const auto file = ValueFile::open(env, "values", builder->finish().value(), nullptr).value();
  ValueWindows windows;
  std::string copy;
  EXPECT_EQ(file->read_in_order(pointer, "key", &windows, &copy).value(), value);
}

}  // namespace
}  // namespace ashlar
