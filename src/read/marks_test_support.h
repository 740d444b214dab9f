// For tests of who marks what deletions hide: a tree of tables in memory, and a memtable above it.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "compaction/compaction_test_support.h"
#include "memtable/memtable_test_support.h"

namespace ashlar {

class MarksTest : public testing::Test {
 protected:
  static constexpr int kKeys = 1000;

  MarksTest() {
    tree_.context.table_bytes = 1 << 20;
    tree_.context.may_keep_image = [](std::size_t) { return true; };
  }

  static std::string key_of(int number) { return "key" + std::to_string(10'000 + number); }
  void set_all() {
    for (int i = 0; i < kKeys; ++i) tree_.set(key_of(i), "value");
  }
  // In the memtable, behind everything in the tree.
  void delete_in_memtable(int from, int to) {
    for (int i = from; i < to; ++i) {
      memtable_.add({key_of(i), ++sequence_, "", EntryKind::kDelete});
    }
  }
  // The first key that a range has to look at, by what the tables know, or have found behind so
  // many steps; "-" if there is none.
  static std::string first_live(const std::vector<std::shared_ptr<StoredTable>>& tables,
                                SequenceNumber visible = kMaximumSequence,
                                std::size_t steps = 2 * kKeys) {
    for (const auto& table : tables) {
      const auto entries = table->reader->new_iterator();
      entries->seek_first();
      std::string nearest;
      uint64_t passed = 0;
      if (entries->find_live(visible, steps, &nearest, &passed)) return nearest;
    }
    return "-";
  }
  std::vector<std::shared_ptr<StoredTable>> newest_run() const {
    return tree_.versions.current()->runs.front()->tables;
  }
  std::vector<std::shared_ptr<StoredTable>> bottom() const {
    return {tree_.versions.current()->partitions.front()->bottom};
  }

  TestTree tree_;
  TestMemtable memtable_;
  SequenceNumber sequence_ = 1'000'000;
};

}  // namespace ashlar
