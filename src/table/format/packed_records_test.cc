#include "table/format/packed_records.h"

#include <gtest/gtest.h>

#include <random>
#include <vector>

#include "base/coding.h"
#include "env/sim/sim_env.h"
#include "table/values/value_file.h"

namespace ashlar {
namespace {

void append_value_record(std::string_view key, std::string_view value, std::string* stretch) {
  const uint64_t end = next_value_record(stretch->size(), key.size(), value.size());
  stretch->append("CRC!");
  append_fixed(stretch, static_cast<uint32_t>(key.size()));
  append_fixed(stretch, static_cast<uint32_t>(value.size()));
  stretch->append(key).append(value).resize(end);
}

// In memory of their own, so that a sanitizer sees what goes beyond.
std::string unpacked_stretch(std::string_view packed, std::size_t bytes) {
  const std::vector<char> from(packed.begin(), packed.end());
  std::vector<char> to(bytes, '#');
  return {to.data(), unpack_records({from.data(), from.size()}, to.data(), bytes)};
}

std::string stretch_of_all_lengths() {
  std::string stretch(8, '.');
  for (std::size_t i = 0; i < 20; ++i) {
    append_value_record("key" + std::to_string(i * i), std::string(7 * i, 'v'), &stretch);
  }
  return stretch.append(40, '\0');
}

TEST(PackedRecords, ExampleOfTheFormat) {
  std::string stretch(8, '.');
  append_value_record("k1", "vv", &stretch);
  append_value_record("k2", "wwww", &stretch);
  std::string packed;
  pack_records(stretch.substr(0, 40), 8, &packed);
  EXPECT_EQ(packed, std::string("\3\10\2\2\0\2k1\4\1\1", 11) + "2CRC!CRC!........vvww");
}

TEST(PackedRecords, ComeBackWhereverTheStretchEnds) {
  const std::string all = stretch_of_all_lengths();
  for (std::size_t end = 16; end <= all.size(); end += kValueRecordAlignment) {
    std::string packed;
    pack_records(all.substr(0, end), 8, &packed);
    ASSERT_EQ(unpacked_stretch(packed, end), all.substr(0, end)) << end;
  }
}

TEST(PackedRecords, TheirFrontGivesAFrontOfTheStretchAndDamageDoesNoHarm) {
  const std::string stretch = stretch_of_all_lengths();
  std::string packed;
  pack_records(stretch, 8, &packed);
  ASSERT_FALSE(packed.empty());
  for (std::size_t at = 0; at < packed.size(); ++at) {
    ASSERT_TRUE(stretch.starts_with(unpacked_stretch(packed.substr(0, at), stretch.size()))) << at;
    for (const char wrong : {'\0', '\x7f', '\xff'}) {
      std::string damaged = packed;
      damaged[at] = wrong;
      ASSERT_LE(unpacked_stretch(damaged, stretch.size()).size(), stretch.size());
    }
  }
}

TEST(PackedRecords, WhatWouldNotComeBackIsNotPacked) {
  std::string stretch;
  append_value_record("k", "v", &stretch);
  stretch.back() = 'x';
  std::string packed;
  pack_records(stretch, 0, &packed);
  EXPECT_EQ(packed, "");
}

std::string file_of_one_value(SimEnv& env, std::string_view value) {
  auto builder = ValueFileBuilder::create(env, "v", 7, false, nullptr, Compression::kLz4).value();
  EXPECT_TRUE(builder->add("key", value).ok() && builder->finish().ok());
  return env.contents("v").value();
}

TEST(PackedRecords, WhatDoesNotCompressLiesAsItIs) {
  SimEnv env(1);
  std::mt19937_64 random(1);
  std::string value(kCompressedGroupBytes - 100, '\0');
  for (char& byte : value) byte = static_cast<char>(random());
  EXPECT_EQ(load<uint32_t>(file_of_one_value(env, value).data() + kPageBytes), 0u);
}

// The group's checksum does not cover it.
TEST(PackedRecords, AreNotTakenForTheImageWhereTheirLengthIsLost) {
  SimEnv env(1);
  const std::string bytes = file_of_one_value(env, std::string(2000, 'v'));
  auto file = env.open_file("v", {.mode = OpenMode::kReadWrite}).value();
  ASSERT_TRUE(file->write(kPageBytes + 1, std::string(3, '\0')).ok());
  const ValueFileHeader header = decode_value_file_header(bytes.data(), "v").value();
  const auto image = StoredImage::open(std::move(file), header, nullptr).value();
  std::string part(100, '\0');
  EXPECT_TRUE(image->read(kPageBytes, part.data(), part.size()).is(StatusCode::kCorruption));
}

// Of unlike keys the fronts take more than a reader of one value decompresses at first.
TEST(PackedRecords, AreWhatCompressedFilesHaveAndAreReadOneByOne) {
  for (const std::size_t key_bytes : {8, 400}) {
    SimEnv env(1);
    std::mt19937_64 random(1);
    auto builder = ValueFileBuilder::create(env, "v", 7, false, nullptr, Compression::kLz4).value();
    std::vector<std::pair<std::string, ValuePointer>> written;
    for (char letter = '0'; letter < 'z'; ++letter) {
      const std::string key(key_bytes, letter);
      const std::string value(letter == 'a' ? 50'000 : 640 + random() % 1000, letter);
      written.emplace_back(key, builder->add(key, value).value());
    }
    const auto file = ValueFile::open(env, "v", builder->finish().value(), nullptr).value();
    EXPECT_NE(load<uint32_t>(env.contents("v").value().data() + kPageBytes) >> 8, 0u);
    for (const auto& [key, pointer] : written) {
      std::string value;
      ASSERT_TRUE(file->read(pointer, key, &value).ok()) << key;
      ASSERT_EQ(value, std::string(pointer.length, key.front()));
    }
  }
}

}  // namespace
}  // namespace ashlar
