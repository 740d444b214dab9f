#include "table/storage/page_groups.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>

#include "base/coding.h"
#include "env/sim/sim_env.h"
#include "table/storage/table_file.h"
#include "table/table_builder.h"

namespace ashlar {
namespace {

std::string noise(std::mt19937_64& random, std::size_t bytes) {
  std::string out(bytes, '\0');
  for (char& byte : out) byte = static_cast<char>(random());
  return out;
}

// What is left on the stack would verify, being sealed pages.
TEST(PageGroups, ADamagedGroupGivesNothingOfTheOneBefore) {
  SimEnv env(1);
  const auto builder =
      TableBuilder::create(env, "table", {.file_number = 7, .compression = Compression::kLz4})
          .value();
  const std::string value(100, 'v');
  for (int i = 1000; i < 1200; ++i) {
    ASSERT_TRUE(builder->add({.key = std::to_string(i), .value = value}).ok());
  }
  ASSERT_TRUE(builder->finish().ok());
  const std::string file = env.contents("table").value();
  const uint64_t directory = file.size() - 3 * kPageBytes;  // before fences and maplet
  const auto stored_bytes = load<uint32_t>(file.data() + directory + 4);
  const std::string sound = file.substr(kPageBytes, stored_bytes);
  std::string damaged = sound;
  std::fill(damaged.begin() + kGroupHeaderBytes, damaged.end(), '\xff');
  std::string pages(kCompressedGroupBytes, '\0');
  ASSERT_TRUE(decompress_group(sound, pages.data(), pages.size()));
  ASSERT_TRUE(page_is_sealed(pages.data(), 7, 1));
  pages.assign(pages.size(), '\0');
  EXPECT_FALSE(decompress_group(damaged, pages.data(), pages.size()));
  EXPECT_FALSE(page_is_sealed(pages.data(), 7, 1));
}

TEST(PageGroups, SomePagesOfGroupsAreThoseOfTheWhole) {
  for (const Compression compression :
       {Compression::kLz4, Compression::kSnappy, Compression::kZstd}) {
    SimEnv env(1);
    std::mt19937_64 random(3);
    const auto builder =
        TableBuilder::create(env, "table",
                             {.file_number = 7, .compression = compression, .keep_image = true})
            .value();
    // Groups that are packed, that are not, and that don't compress at all.
    for (int i = 1000; i < 1900; ++i) {
      const std::size_t bytes = i < 1300 ? 100 : i < 1600 ? 900 : 10;
      const std::string value = i % 2 == 0 ? std::string(bytes, 'v') : noise(random, bytes);
      ASSERT_TRUE(builder->add({.key = std::to_string(i), .value = value}).ok());
    }
    ASSERT_TRUE(builder->finish().ok());
    const HugeBuffer image = builder->take_image();
    const auto file = TableFile::open(env, "table", nullptr).value();
    const uint32_t pages = file->header().data_page_count;
    ASSERT_GT(pages, 3 * kPagesPerGroup);
    std::string read(std::size_t{pages} * kPageBytes, '\0');
    for (uint32_t first = 1; first <= pages; ++first) {
      for (uint32_t count = 1; count <= std::min(pages - first + 1, 2 * kPagesPerGroup); ++count) {
        ASSERT_TRUE(file->load(first, count, read.data()).ok()) << first << " " << count;
        const std::string_view wanted(image.data() + std::size_t{first} * kPageBytes,
                                      std::size_t{count} * kPageBytes);
        ASSERT_EQ(std::string_view(read).substr(0, wanted.size()), wanted) << first << " " << count;
      }
    }
  }
}

// Random values of about the length at which compressing a page begins to pay.
TEST(PageGroups, PackingMakesNoTableLonger) {
  for (const Compression compression : {Compression::kLz4, Compression::kZstd}) {
    for (std::size_t value_bytes = 12; value_bytes <= 60; value_bytes += 6) {
      SimEnv env(1);
      std::mt19937_64 random(value_bytes);
      std::map<std::string, std::string> entries;
      for (int i = 0; i < 5000; ++i) entries["k" + noise(random, 8)] = noise(random, value_bytes);
      const auto builder =
          TableBuilder::create(env, "table", {.file_number = 7, .keep_image = true}).value();
      for (const auto& [key, value] : entries) {
        ASSERT_TRUE(builder->add({.key = key, .value = value}).ok());
      }
      ASSERT_TRUE(builder->finish().ok());
      const HugeBuffer image = builder->take_image();
      const auto bytes_as = [&](PageGroupWriter::Holds what) {
        const auto file = FileAppender::create(env, "groups", nullptr).value();
        PageGroupWriter writer(compression, 7, what);
        EXPECT_TRUE(
            writer.append({image.data() + kPageBytes, builder->data_bytes()}, file.get()).ok());
        EXPECT_TRUE(writer.finish(file.get()).ok());
        return file->offset();
      };
      EXPECT_LE(bytes_as(PageGroupWriter::Holds::kLeaves),
                bytes_as(PageGroupWriter::Holds::kRecords))
          << value_bytes;
    }
  }
}

}  // namespace
}  // namespace ashlar
