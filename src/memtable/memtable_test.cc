#include "memtable/memtable.h"

#include <gtest/gtest.h>

#include <map>

#include "base/coding.h"
#include "memtable/memtable_test_support.h"

namespace ashlar {
namespace {

TEST(Memtable, IsEmptyAtFirst) {
  TestMemtable memtable;
  EXPECT_TRUE(memtable->empty());
  EXPECT_EQ(memtable->entry_count(), 0u);
  EXPECT_EQ(memtable->largest_sequence(), 0u);
  EXPECT_EQ(memtable->log_position(), 4096u);
  EXPECT_EQ(memtable.get("a"), "none");
}

TEST(Memtable, FindsTheNewestVersionThatIsVisible) {
  TestMemtable memtable;
  memtable.set("k", 3, "three");
  memtable.set("other", 4, "x");
  ASSERT_TRUE(memtable.add({"k", 5, "", EntryKind::kDelete}));
  memtable.set("k", 9, "nine");
  EXPECT_EQ(memtable.get("k"), "nine@9");
  EXPECT_EQ(memtable.get("k", 9), "nine@9");
  EXPECT_EQ(memtable.get("k", 8), "deleted@5");
  EXPECT_EQ(memtable.get("k", 5), "deleted@5");
  EXPECT_EQ(memtable.get("k", 4), "three@3");
  EXPECT_EQ(memtable.get("k", 2), "none");
  EXPECT_EQ(memtable->largest_sequence(), 9u);
}

TEST(Memtable, OfOneCommitTheLaterOperationCounts) {
  TestMemtable memtable;
  memtable.set("k", 3, "first");
  memtable.set("k", 3, "second");
  EXPECT_EQ(memtable.get("k", 3), "second@3");
  EXPECT_EQ(memtable.get("k", 2), "none");
}

TEST(Memtable, KeepsKeysThatArePrefixesOfEachOtherApart) {
  TestMemtable memtable;
  const std::vector<std::string> keys = {
      "a", std::string("a\0", 2), std::string("a\0\0", 3), "aa", "\xff", "\xff\xff"};
  for (std::size_t i = 0; i < keys.size(); ++i) memtable.set(keys[i], i + 1, std::to_string(i));
  for (std::size_t i = 0; i < keys.size(); ++i) {
    EXPECT_EQ(memtable.get(keys[i]), std::to_string(i) + "@" + std::to_string(i + 1));
  }
  EXPECT_EQ(memtable.get(std::string("\0", 1)), "none");
}

TEST(Memtable, HoldsTheLongestKey) {
  TestMemtable memtable;
  const std::string longest(kMaximumKeyBytes, 'k');
  memtable.set(longest, 1, "v");
  memtable.set(longest.substr(1), 2, "w");
  EXPECT_EQ(memtable.get(longest), "v@1");
  EXPECT_EQ(memtable.get(longest.substr(1)), "w@2");
  EXPECT_EQ(memtable.get(longest.substr(2)), "none");
}

// --- Keys that ascend ---

std::vector<std::string> flushed_keys(const Memtable& memtable) {
  std::vector<std::string> keys;
  const auto entries = memtable.new_flush_iterator(0);
  for (entries->seek_first(); entries->valid(); entries->next()) {
    keys.emplace_back(entries->entry().key);
  }
  return keys;
}

TEST(AscendingMemtable, IsFlushedAsItLies) {
  TestMemtable memtable;
  EXPECT_TRUE(flushed_keys(*memtable.shared()).empty());
  memtable.del_range("a", "b", 1);
  EXPECT_TRUE(flushed_keys(*memtable.shared()).empty());
  memtable.set("a", 2, "first");
  ASSERT_TRUE(memtable.add({"b", 3, "", EntryKind::kDelete}));
  memtable.del_range("a", "x", 4);
  memtable.set("ba", 5, std::string(3000, 'v'));
  memtable.del_range("c", "d", 6);
  EXPECT_TRUE(memtable->ascends());
  EXPECT_EQ(flushed_keys(*memtable.shared()), (std::vector<std::string>{"a", "b", "ba"}));

  const auto entries = memtable->new_flush_iterator(0);
  entries->seek_last();
  ASSERT_TRUE(entries->valid());
  EXPECT_TRUE(same_record(entries->entry(), {"ba", 5, std::string(3000, 'v')}));
  entries->next();
  EXPECT_FALSE(entries->valid());
  entries->seek_first();
  ASSERT_TRUE(entries->valid());
  EXPECT_TRUE(same_record(entries->entry(), {"a", 2, "first"}));
  EXPECT_TRUE(entries->status().ok());
}

TEST(AscendingMemtable, IsOneNoMoreBehindAKeyThatIsNotAboveTheLast) {
  for (const std::string last : {"b", "a", ""}) {
    TestMemtable memtable;
    memtable.set("a", 1, "v");
    memtable.set("b", 2, "w");
    EXPECT_TRUE(memtable->ascends());
    memtable.set(last, 3, "x");
    EXPECT_FALSE(memtable->ascends()) << last;
    memtable.set("c", 4, "y");
    EXPECT_FALSE(memtable->ascends()) << last;
    std::vector<std::string> wanted = {"a", "b", "c", last};
    std::sort(wanted.begin(), wanted.end());
    EXPECT_EQ(flushed_keys(*memtable.shared()), wanted);
  }
}

// By their order at first; by hash once a key is out of order, or many were asked for.
TEST(AscendingMemtable, FindsPoints) {  // [MEM-2]
  constexpr uint64_t kKeys = 5000;
  const auto key_of = [](uint64_t number) { return "key" + std::to_string(100'000 + number); };
  const auto find = [](TestMemtable& memtable, const std::string& key,
                       SequenceNumber visible) -> SequenceNumber {
    EntryView entry;
    if (!memtable->get(key, hash_key(key), visible, &entry)) return 0;
    EXPECT_EQ(entry.key, key);
    return entry.sequence;
  };
  for (const bool asked_often : {false, true}) {
    TestMemtable memtable(std::size_t{16} << 20);
    SequenceNumber sequence = 0;
    const auto expect_all = [&] {
      for (SequenceNumber i = 1; i <= kKeys; ++i) {
        if (i % 100 == 0) continue;
        ASSERT_EQ(find(memtable, key_of(2 * i), i), i);
        ASSERT_EQ(find(memtable, key_of(2 * i), i - 1), 0u) << "not visible yet";
        ASSERT_EQ(find(memtable, key_of(2 * i + 1), sequence), 0u);
      }
      EXPECT_EQ(find(memtable, "a", sequence), 0u);
      EXPECT_EQ(find(memtable, "z", sequence), 0u);
    };
    while (sequence < kKeys) {
      ++sequence;
      if (sequence % 100 == 0) {
        memtable.del_range("x", "y", sequence);
      } else {
        memtable.set(key_of(2 * sequence), sequence, std::string(sequence % 300, 'v'));
      }
    }
    if (asked_often) expect_all();
    memtable.set("last", ++sequence, "v");
    EXPECT_EQ(memtable->is_indexed(), asked_often);
    EXPECT_EQ(find(memtable, "last", sequence), sequence);
    expect_all();
    memtable.set(key_of(14), ++sequence, "newer");
    EXPECT_FALSE(memtable->ascends());
    EXPECT_TRUE(memtable->is_indexed());
    EXPECT_EQ(find(memtable, key_of(14), sequence), sequence);
    expect_all();
  }
}

TEST(AscendingMemtable, EndsEarlyAndIsNotSortedAhead) {
  for (const bool ascending : {true, false}) {
    TestMemtable memtable(std::size_t{128} << 20);
    SequenceNumber sequence = 0;
    if (!ascending) memtable.set("z", ++sequence, "v");
    const std::string value(100'000, 'v');
    const auto set_next = [&] {
      ++sequence;
      memtable.set("key" + std::to_string(100'000 + sequence), sequence, value);
    };
    while (memtable->used_bytes() <= std::size_t{32} << 20) {
      EXPECT_FALSE(memtable->ends_early());
      set_next();
    }
    EXPECT_EQ(memtable->ends_early(), ascending);
    // It goes on while a flush takes long, and nobody needs an order for that.
    while (memtable->used_bytes() <= std::size_t{80} << 20) set_next();
    EXPECT_EQ(memtable->wants_sorting(), !ascending);
    memtable->new_iterator_at(sequence)->seek("key", kMaximumSequence);
    EXPECT_FALSE(memtable->wants_sorting()) << "ranges need an order only where keys don't ascend";
    const auto looked_at = memtable->new_iterator(0);
    memtable.set("kez", ++sequence, std::string(std::size_t{4} << 20, 'v'));
    EXPECT_TRUE(memtable->wants_sorting()) << "somebody has asked for an order";
  }
}

// Eight bytes behind what all keys begin with are the same for each tenant.
TEST(AscendingMemtable, HasAnOrderAlsoWhereHeadsAreTheSame) {
  TestMemtable memtable;
  SequenceNumber sequence = 0;
  std::vector<std::string> keys;
  for (const std::string tenant : {"tenant-a", "tenant-b"}) {
    for (int i = 0; i < 3000; ++i) {
      keys.push_back(tenant + ":number:" + std::to_string(10'000 + i));
      memtable.set(keys.back(), ++sequence, "v");
    }
  }
  EXPECT_TRUE(memtable->ascends());
  const auto entries = memtable->new_iterator(0);
  std::vector<std::string> ordered;
  for (entries->seek_first(); entries->valid(); entries->next()) {
    ordered.emplace_back(entries->entry().key);
  }
  EXPECT_EQ(ordered, keys);
  EXPECT_EQ(flushed_keys(*memtable.shared()), keys);
}

// --- Large values, and where the log has them ---

class LoggedValues : public testing::Test {
 protected:
  // As if the log had the operation at `position`.
  std::string add(const std::string& key, std::size_t value_bytes, uint64_t position,
                  EntryKind kind = EntryKind::kSet) {
    return add_to(memtable_, key, value_bytes, position, kind);
  }
  std::string add_to(TestMemtable& memtable, const std::string& key, std::size_t value_bytes,
                     uint64_t position, EntryKind kind = EntryKind::kSet) {
    Operation operation;
    operation.kind = kind;
    operation.key = key;
    const std::string value(value_bytes, 'v');
    operation.value = value;
    std::string bytes;
    encode_operation(operation, &bytes);
    memtable->add(++sequence_, bytes, operation, hash_key(key), position);
    return bytes;
  }

  TestMemtable memtable_;
  SequenceNumber sequence_ = 0;
};

TEST_F(LoggedValues, AreListedInTheLogsOrderWithWhatBecameOfThem) {
  const std::string first = add("b", kLargeValueBytes, 5000);
  add("small", 20, 6000);
  add("c", 3000, 7000);
  add("a", kLargeValueBytes - 1, 9000);  // the operation is large, the value is not
  add("unknown", 3000, 0);
  add("a", 2000, 10'000);
  add("b", 10, 12'000);  // a small value replaces a large one, too
  add("c", 4000, 13'000);
  const std::vector<LoggedValue> values = memtable_->logged_values();
  ASSERT_EQ(values.size(), 4u);
  const std::vector<uint64_t> positions = {5000, 7000, 10'000, 13'000};
  const std::vector<uint64_t> bytes = {kLargeValueBytes, 3000, 2000, 4000};
  const std::vector<bool> superseded = {true, true, false, false};
  const std::vector<bool> ascends = {true, true, false, true};
  for (std::size_t i = 0; i < values.size(); ++i) {
    EXPECT_EQ(values[i].log_position, positions[i]);
    EXPECT_EQ(values[i].value_bytes, bytes[i]);
    EXPECT_EQ(values[i].superseded, superseded[i]) << i;
    EXPECT_EQ(values[i].ascends, ascends[i]) << i;
  }
  EXPECT_EQ(values[0].operation, first);
  EXPECT_TRUE(memtable_->verify_checksums().ok());
}

TEST_F(LoggedValues, ADeletionReplacesThemToo) {
  add("a", 2000, 5000);
  add("a", 0, 8000, EntryKind::kDelete);
  const std::vector<LoggedValue> values = memtable_->logged_values();
  ASSERT_EQ(values.size(), 1u);
  EXPECT_TRUE(values[0].superseded);
}

TEST_F(LoggedValues, AnEntryLeadsToItsOperationAndItsPlace) {
  const std::string long_key(300, 'k');  // its length takes two bytes
  std::map<std::string, std::pair<std::string, uint64_t>> wanted;
  uint64_t position = 4096;
  for (const std::string& key : {std::string("a"), long_key, std::string("z")}) {
    for (const std::size_t bytes : {std::size_t{10}, std::size_t{990}, std::size_t{5000}}) {
      position += 10'000;
      const std::string name = key + std::to_string(bytes);
      const std::string operation = add(name, bytes, position);
      const bool large = operation.size() >= kLeastLargeValueBytes;
      wanted[name] = {operation, large ? position : 0};
    }
  }
  const auto entries = memtable_->new_iterator(0);
  std::size_t found = 0;
  for (entries->seek_first(); entries->valid(); entries->next(), ++found) {
    const auto& [bytes, place] = wanted.at(std::string(entries->entry().key));
    const LoggedOperation operation = memtable_->operation_of(entries->entry());
    EXPECT_EQ(operation.bytes, bytes);
    EXPECT_EQ(operation.log_position, place);
  }
  EXPECT_EQ(found, wanted.size());
}

TEST_F(LoggedValues, DoNotEndAnAscendingMemtableEarly) {
  TestMemtable memtable(std::size_t{64} << 20);
  for (int i = 0; memtable->used_bytes() < std::size_t{33} << 20; ++i) {
    add_to(memtable, "key" + std::to_string(100'000 + i), 100'000, 4096);
  }
  EXPECT_TRUE(memtable->ascends());
  EXPECT_FALSE(memtable->ends_early());
}

TEST_F(LoggedValues, EndAMemtableWithASegmentUnlessTheyReplaceEachOther) {
  for (const int keys : {100, 1000}) {
    TestMemtable memtable(std::size_t{64} << 20);
    for (int i = 0; memtable->used_bytes() < kMaximumLogSegmentBytes * 3 / 2; ++i) {
      const bool is_short = memtable->used_bytes() <= kMaximumLogSegmentBytes;
      EXPECT_FALSE(is_short && memtable->ends_with_segment());
      add_to(memtable, "key" + std::to_string(i % keys), 100'000, 4096);
    }
    EXPECT_EQ(memtable->ends_with_segment(), keys == 1000);
  }
}

TEST_F(LoggedValues, FillAMemtableToItsEndAndNoFurther) {
  std::size_t count = 0;
  while (memtable_->fits(kLargeValueBytes + 17, 1)) add("k" + std::to_string(count++), 1024, 4096);
  EXPECT_GT(count, 3000u);
  EXPECT_EQ(memtable_->logged_values().size(), count);
  EXPECT_TRUE(memtable_->verify_checksums().ok());
}

TEST(Memtable, GivesBackExpiryAndPointerMarkAsWritten) {
  TestMemtable memtable;
  Operation operation;
  operation.kind = EntryKind::kSet;
  operation.key = "k";
  operation.value = "pointer";
  operation.value_is_pointer = true;
  operation.expires_at_ms = 77;
  std::string bytes;
  encode_operation(operation, &bytes);
  memtable->add(8, bytes, operation, hash_key("k"));
  EntryView entry;
  ASSERT_TRUE(memtable->get("k", hash_key("k"), 8, &entry));
  EXPECT_TRUE(entry.value_is_pointer);
  EXPECT_EQ(entry.expires_at_ms, 77u);
  EXPECT_EQ(entry.value, "pointer");
}

TEST(Memtable, OneKeyUpdatedAHundredThousandTimesKeepsEveryVersion) {
  TestMemtable memtable(std::size_t{16} << 20);
  constexpr SequenceNumber kVersions = 100'000;
  for (SequenceNumber i = 1; i <= kVersions; ++i) memtable.set("counter", i, std::to_string(i));
  EXPECT_EQ(memtable->entry_count(), kVersions);
  for (const SequenceNumber visible : {SequenceNumber{1}, SequenceNumber{50'000}, kVersions}) {
    EXPECT_EQ(memtable.get("counter", visible),
              std::to_string(visible) + "@" + std::to_string(visible));
  }
  const auto it = memtable->new_iterator(0);
  SequenceNumber expected = kVersions;
  for (it->seek_first(); it->valid(); it->next()) ASSERT_EQ(it->entry().sequence, expected--);
  EXPECT_EQ(expected, 0u);
  it->seek("counter", 500);
  ASSERT_TRUE(it->valid());
  EXPECT_EQ(it->entry().sequence, 500u);
}

TEST(Memtable, AnswersLikeAMap) {  // [MEM-1]
  std::mt19937_64 random(7);
  TestMemtable memtable;
  std::map<std::string, std::vector<TestRecord>> oracle;
  for (const TestRecord& record : random_records(random, 5000)) {
    ASSERT_TRUE(memtable.add(record));
    oracle[record.key].push_back(record);
  }
  for (const auto& [key, versions] : oracle) {
    for (int i = 0; i < 5; ++i) {
      const SequenceNumber visible = random() % 5000;
      std::string wanted = "none";
      for (const TestRecord& version : versions) {
        if (version.sequence > visible) continue;
        wanted = (version.kind == EntryKind::kSet ? version.value : "deleted") + "@" +
                 std::to_string(version.sequence);
      }
      ASSERT_EQ(memtable.get(key, visible), wanted);
    }
    ASSERT_EQ(memtable.get(key + "?"), "none");
  }
}

// --- Room --------------------------------------------------------------------------------------

void fill(TestMemtable& memtable, std::size_t key_bytes, std::size_t value_bytes) {
  const std::string value(value_bytes, 'v');
  for (SequenceNumber i = 1;; ++i) {
    std::string key = std::to_string(i);
    key.insert(0, key_bytes > key.size() ? key_bytes - key.size() : 0, '0');
    if (!memtable.add({key, i, value})) break;
  }
}

TEST(Memtable, AddNeverOverflowsWhatFitsAllowed) {
  for (const std::size_t key_bytes : {std::size_t{1}, std::size_t{16}, std::size_t{1000}}) {
    for (const std::size_t value_bytes :
         {std::size_t{0}, std::size_t{1}, std::size_t{100}, std::size_t{5000}}) {
      TestMemtable memtable(std::size_t{1} << 20);
      fill(memtable, key_bytes, value_bytes);
      ASSERT_GT(memtable.records().size(), 50u);
      EXPECT_LE(memtable->used_bytes(), memtable.budget().used(MemoryUse::kMemtable));
      for (const TestRecord& record : memtable.records()) {
        ASSERT_EQ(memtable.get(record.key), record.value + "@" + std::to_string(record.sequence));
      }
      EXPECT_TRUE(memtable->verify_checksums().ok());
    }
  }
}

TEST(Memtable, TakesNoMoreMemoryThanItsCapacity) {
  constexpr std::size_t kCapacity = std::size_t{4} << 20;
  TestMemtable memtable(kCapacity);
  EXPECT_LE(memtable.budget().used(MemoryUse::kMemtable), kCapacity);
  EXPECT_GT(memtable.budget().used(MemoryUse::kMemtable), kCapacity / 2);
}

TEST(Memtable, GivesItsMemoryBack) {
  MemoryBudget budget(std::size_t{1} << 30);
  MemtableMemory memory(&budget);
  {
    const auto memtable = Memtable::create(std::size_t{1} << 20, 0, &memory).value();
  }
  EXPECT_EQ(budget.used(), 0u);
}

// A commit lies in one memtable as a whole: one made for it must take it.
TEST(Memtable, IsTouchedAheadOfItsWriterUpToSomeWayAndToItsEnd) {
  constexpr std::size_t kCapacity = std::size_t{100} << 20;
  TestMemtable memtable(kCapacity);
  const auto steps = [&] {
    int count = 0;
    while (memtable->touch_ahead()) ++count;
    return count;
  };
  EXPECT_EQ(steps(), 0);
  SequenceNumber sequence = 0;
  const std::string value(1 << 20, 'v');
  ASSERT_TRUE(memtable.add({"key0", ++sequence, "a few bytes"}));
  EXPECT_EQ(steps(), 0);
  ASSERT_TRUE(memtable.add({"key1", ++sequence, value}));
  const int first = steps();
  EXPECT_GE(first, 4);
  EXPECT_LT(first, 8) << "little while there is little in it";
  EXPECT_EQ(steps(), 0);
  int others = 0;
  while (memtable.add({"key" + std::to_string(sequence), sequence + 1, value})) {
    ++sequence;
    others += steps();
  }
  EXPECT_GT(sequence, 80u);
  EXPECT_GT(first + others, 40) << "steps of 2 MiB";
  for (SequenceNumber i = 1; i < sequence; ++i) {
    ASSERT_EQ(memtable.get("key" + std::to_string(i)), value + "@" + std::to_string(i + 1));
  }
}

TEST(Memtable, FindsAllVersionsBehindTheGrowthOfItsIndex) {
  TestMemtable memtable(std::size_t{32} << 20);
  constexpr SequenceNumber kKeys = 30'000;
  const auto key = [](SequenceNumber i) { return "key" + std::to_string(i % kKeys); };
  for (SequenceNumber i = 0; i < 2 * kKeys; ++i) ASSERT_TRUE(memtable.add({key(i), i + 1, "v"}));
  for (SequenceNumber i = 0; i < kKeys; ++i) {
    ASSERT_EQ(memtable.get(key(i)), "v@" + std::to_string(i + kKeys + 1));
    ASSERT_EQ(memtable.get(key(i), i + kKeys), "v@" + std::to_string(i + 1));
  }
}

TEST(Memtable, ManySmallOperationsOfOneCommitFit) {  // [HASH-3]
  TestMemtable memtable(std::size_t{1} << 20);
  constexpr std::size_t kCount = 10'000;
  ASSERT_TRUE(memtable->fits(kCount * 20, kCount));
  for (std::size_t i = 0; i < kCount; ++i) {
    Operation operation;
    operation.kind = EntryKind::kDelete;
    const std::string key = std::to_string(i);
    operation.key = key;
    std::string bytes;
    encode_operation(operation, &bytes);
    memtable->add(1, bytes, operation, hash_key(key));
  }
  EXPECT_EQ(memtable->entry_count(), kCount);
}

TEST(Memtable, DoesNotFitWhatIsLargerThanItself) {
  TestMemtable memtable(std::size_t{1} << 20);
  EXPECT_FALSE(memtable->fits(std::size_t{1} << 20, 1));
  EXPECT_FALSE(memtable->fits(0, std::size_t{1} << 20));
}

TEST(Memtable, KnowsAboutWhereTheCommitsSinceAMomentBegin) {
  TestMemtable memtable;
  constexpr SequenceNumber kCommits = 1000;
  for (SequenceNumber i = 1; i <= kCommits; ++i) memtable.set("key", i, std::string(500, 'v'));
  const std::size_t end = memtable->complete_end();
  for (SequenceNumber since = 0; since <= kCommits; ++since) {
    const std::size_t place = memtable->place_behind(since);
    const RecordNumber first = memtable->first_record_from(place, end);
    if (first == 0) {
      EXPECT_EQ(since, kCommits);
      continue;
    }
    EXPECT_LE(memtable->sequence_at(first), since + 1);
    EXPECT_GE(memtable->sequence_at(first) + 100, since);
  }
}

// --- Range tombstones ----------------------------------------------------------------------------

TEST(Memtable, RangeTombstonesAreKeptApartFromEntries) {
  TestMemtable memtable;
  memtable.set("b", 1, "v");
  memtable.del_range("a", "c", 2);
  EXPECT_EQ(memtable->entry_count(), 1u);
  EXPECT_EQ(memtable.get("b"), "v@1");
  EXPECT_EQ(memtable.get("a"), "none");
  EXPECT_EQ(memtable->range_tombstones().covering("b", 2), 2u);
  EXPECT_EQ(memtable->range_tombstones().covering("b", 1), 0u);
  EXPECT_EQ(memtable->range_tombstones().covering("c", 2), 0u);
  const auto it = memtable->new_iterator(0);
  it->seek_first();
  ASSERT_TRUE(it->valid());
  EXPECT_EQ(it->entry().key, "b");
  it->next();
  EXPECT_FALSE(it->valid());
}

TEST(Memtable, WithNothingButARangeTombstoneIsNotEmpty) {
  TestMemtable memtable;
  memtable.del_range("a", "", 2);
  EXPECT_FALSE(memtable->empty());
  EXPECT_EQ(memtable->largest_sequence(), 2u);
  const auto it = memtable->new_iterator(0);
  it->seek_first();
  EXPECT_FALSE(it->valid());
  it->seek_last();
  EXPECT_FALSE(it->valid());
  it->seek("a", kMaximumSequence);
  EXPECT_FALSE(it->valid());
}

TEST(Memtable, OldSetsOfRangeTombstonesStayValid) {
  TestMemtable memtable;
  memtable.del_range("a", "b", 1);
  const TombstoneLayers& before = memtable->range_tombstones();
  for (SequenceNumber i = 2; i <= 100; ++i) memtable.del_range("a", "c", i);
  EXPECT_EQ(before.size(), 1u);
  EXPECT_EQ(memtable->range_tombstones().size(), 100u);
}

TEST(Memtable, IsFullAfterManyRangeTombstones) {
  TestMemtable memtable;
  SequenceNumber count = 0;
  while (count < 10'000 && memtable.add({"a", count + 1, "b", EntryKind::kDeleteRange})) ++count;
  EXPECT_GE(count, 2000u);
  EXPECT_LT(count, 5000u);
}

TEST(Memtable, TakesManyRangeTombstonesOfOneCommit) {
  TestMemtable memtable;
  constexpr SequenceNumber kCommit = 7;
  constexpr int kCount = 20'000;
  memtable.set("a", 1, "v");
  ASSERT_TRUE(memtable->fits(std::size_t{kCount} * 30, kCount));
  for (int i = 0; i < kCount; ++i) {
    const std::string from = std::to_string(100'000 + 2 * i);
    const std::string to = std::to_string(100'001 + 2 * i);
    Operation operation;
    operation.kind = EntryKind::kDeleteRange;
    operation.key = from;
    operation.value = to;
    std::string bytes;
    encode_operation(operation, &bytes);
    memtable->add(kCommit, bytes, operation, 0);
  }
  EXPECT_TRUE(memtable->range_tombstones().empty());  // nobody sees half a commit
  memtable->end_commit();
  EXPECT_EQ(memtable->range_tombstones().size(), std::size_t{kCount});
  EXPECT_EQ(memtable->range_tombstones().covering("100002", kMaximumSequence), kCommit);
  EXPECT_EQ(memtable->range_tombstones().covering("100003", kMaximumSequence), 0u);
  EXPECT_TRUE(memtable->is_indexed()) << "a get by order would walk all of them";
  EXPECT_EQ(memtable.get("a"), "v@1");
}

// --- Damage --------------------------------------------------------------------------------------

TEST(Memtable, ChecksumsFindEveryFlippedByteOfAnOperation) {
  TestMemtable memtable;
  memtable.set("one", 1, "first");
  memtable.set("two", 2, "second");
  ASSERT_TRUE(memtable->verify_checksums().ok());
  EntryView entry;
  ASSERT_TRUE(memtable->get("two", hash_key("two"), 2, &entry));
  for (const std::string_view part : {entry.key, entry.value}) {
    for (std::size_t i = 0; i < part.size(); ++i) {
      char* const byte = const_cast<char*>(part.data()) + i;
      *byte = static_cast<char>(*byte ^ 0x20);
      const Status damaged = memtable->verify_checksums();
      EXPECT_TRUE(damaged.is(StatusCode::kCorruption));
      EXPECT_NE(damaged.message().find("offset"), std::string_view::npos);
      *byte = static_cast<char>(*byte ^ 0x20);
    }
  }
  EXPECT_TRUE(memtable->verify_checksums().ok());
}

TEST(Memtable, ADamagedLengthIsFoundAndNotFollowed) {
  TestMemtable memtable;
  memtable.set("one", 1, "first");
  memtable.set("two", 2, "second");
  EntryView entry;
  ASSERT_TRUE(memtable->get("one", hash_key("one"), 2, &entry));
  // In front of the key: its length 1, operation 1, timestamp 8, and before them "operation bytes".
  char* const length = const_cast<char*>(entry.key.data()) - 1 - 1 - 8 - 4;
  const auto before = load<uint32_t>(length);
  for (const uint32_t wrong : {0u, 3u, before + 8, 0xffffffffu}) {
    store<uint32_t>(length, wrong);
    EXPECT_TRUE(memtable->verify_checksums().is(StatusCode::kCorruption)) << wrong;
  }
  store<uint32_t>(length, before);
  EXPECT_TRUE(memtable->verify_checksums().ok());
}

// For ranges over what was deleted, which then need not look at it.
TEST(Memtable, KnowsWhenAllOfItsKeysAreDeleted) {
  TestMemtable memtable;
  const auto del = [&](std::string key, SequenceNumber sequence) {
    ASSERT_TRUE(memtable.add({std::move(key), sequence, "", EntryKind::kDelete}));
  };
  EXPECT_FALSE(memtable->may_show_keys(0));
  del("of a table", 1);
  EXPECT_FALSE(memtable->may_show_keys(1));
  memtable.set("x", 2, "in order");
  memtable.set("y", 3, "in order");
  memtable.set("a", 4, "out of order");
  memtable.set("a", 5, "again");
  for (const char* key : {"y", "a", "x"}) {
    EXPECT_TRUE(memtable->may_show_keys(kMaximumSequence)) << key;
    del(key, memtable->largest_sequence() + 1);
  }
  EXPECT_EQ(memtable->largest_sequence(), 8u);
  EXPECT_FALSE(memtable->may_show_keys(8));
  EXPECT_TRUE(memtable->may_show_keys(7)) << "who reads before the last deletion";
  del("x", 9);
  EXPECT_FALSE(memtable->may_show_keys(9));
  memtable.set("x", 10, "is back");
  EXPECT_TRUE(memtable->may_show_keys(10));
}

// What was appended is found as if it had been added, also behind what is added later.
void expect_appending_to_be_adding(const std::vector<TestRecord>& records, std::size_t appended) {
  TestMemtable memtable(std::size_t{16} << 20);
  TestMemtable model(std::size_t{16} << 20);
  for (std::size_t i = 0; i < records.size(); ++i) {
    ASSERT_TRUE(model.add(records[i]));
    ASSERT_TRUE(memtable.add(records[i],
                             i < appended ? TestMemtable::Way::kAppend : TestMemtable::Way::kAdd));
    if (i + 1 != appended) continue;
    memtable->end_appending();
    EXPECT_EQ(memtable->is_indexed(), model->is_indexed());
  }
  EXPECT_EQ(memtable->entry_count(), model->entry_count());
  for (const TestRecord& record : records) {
    for (const SequenceNumber visible : {record.sequence - 1, record.sequence, kMaximumSequence}) {
      ASSERT_EQ(memtable.get(record.key, visible), model.get(record.key, visible));
    }
  }
}

TEST(AppendedMemtable, HasEveryVersion) {
  std::mt19937_64 random(7);
  for (const std::size_t appended :
       {std::size_t{1}, std::size_t{15}, std::size_t{500}, std::size_t{20'000}}) {
    expect_appending_to_be_adding(random_records(random, appended + 100), appended);
  }
  expect_appending_to_be_adding(records_of_few_keys(random, 2000), 1900);
}

TEST(AppendedMemtable, NeedsNoIndexWhileKeysAscendAndFewRangesAreDeleted) {
  for (const EntryKind kind : {EntryKind::kSet, EntryKind::kDeleteRange}) {
    std::vector<TestRecord> records;
    for (SequenceNumber sequence = 1; sequence <= 1000; ++sequence) {
      records.push_back({std::to_string(1000 + sequence), sequence, "9",
                         sequence % 2 == 0 ? kind : EntryKind::kSet});
    }
    expect_appending_to_be_adding(records, 900);
  }
}

TEST(AppendedMemtable, IsNotIndexedTwice) {
  TestMemtable memtable;
  memtable.set("b", 1, "v");
  memtable.set("a", 2, "v");
  memtable->end_appending();
  EXPECT_TRUE(memtable->may_show_keys(2));
}

TEST(AppendedMemtable, HasNoFreeShareOnceNothingFits) {
  TestMemtable memtable;
  EXPECT_NEAR(memtable->free_share(), 1, 0.01);
  const std::string value(100, 'v');
  for (SequenceNumber sequence = 1; memtable->fits(200, 1); ++sequence) {
    ASSERT_TRUE(memtable.add({"key", sequence, value}, TestMemtable::Way::kAppend));
  }
  EXPECT_NEAR(memtable->free_share(), 0, 0.01);
}

// So that no writer has to wait for the index of that one to grow.
TEST(AppendedMemtable, WithManyKeysHasASuccessorWhoseIndexIsWhole) {
  constexpr std::size_t kCapacity = std::size_t{16} << 20;
  TestMemtable memtable(kCapacity);
  for (SequenceNumber sequence = 1; sequence <= 20'000; ++sequence) {
    ASSERT_TRUE(
        memtable.add({std::to_string(sequence), sequence, "v"}, TestMemtable::Way::kAppend));
  }
  for (const bool writer_waits : {false, true}) {
    MemtableMemory memory(kCapacity, 1, nullptr);
    Memtable::create(kCapacity, 0, &memory)
        .value()
        ->prepare_to_follow(*memtable.shared(), writer_waits);
    const MemtableMemory::Piece piece = memory.take(kCapacity, 0, 0).value();
    EXPECT_TRUE(piece.index_is_touched) << writer_waits;
    EXPECT_EQ(piece.touched >> 20, writer_waits ? 2u : 4u);  // the first step counts anyway
  }
}

TEST(AppendedMemtable, KnowsWhenAllOfItsKeysAreDeleted) {
  TestMemtable memtable;
  SequenceNumber sequence = 0;
  const auto append = [&](const char* key, EntryKind kind) {
    ASSERT_TRUE(memtable.add({key, ++sequence, "", kind}, TestMemtable::Way::kAppend));
  };
  for (const char* key : {"b", "a", "a", "c"}) append(key, EntryKind::kSet);
  for (const char* key : {"c", "c", "b", "of a table"}) append(key, EntryKind::kDelete);
  append("b", EntryKind::kSet);
  memtable->end_appending();
  for (const char* key : {"a", "b"}) {
    EXPECT_TRUE(memtable->may_show_keys(sequence)) << key;
    ASSERT_TRUE(memtable.add({key, ++sequence, "", EntryKind::kDelete}));
  }
  EXPECT_FALSE(memtable->may_show_keys(sequence));
}

}  // namespace
}  // namespace ashlar
