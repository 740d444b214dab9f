// A lookup in the tables of a version, in steps.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "version/version.h"

namespace ashlar {

// Each step asks for the memory that the next one looks at, and waits for none if something else is
// done between them: several keys are looked for in the time that one waits.
//
// Ownership: version and key must outlive it.
// Threads:   one at a time, each step and what finish() gives under the same EpochGuard.
class KeySearch {
 public:
  static constexpr int kSteps = 3;

  void begin(const Version& version, std::string_view key, uint64_t hash);
  // `step` counts from 1 to kSteps - 1.
  void go_on(int step);
  // Whether finish() may have to read a file. Behind step 1.
  bool may_wait_for_disk() const;
  // As of Version::get(). Steps may have been left out.
  Result<bool> finish(SequenceNumber visible, TableLookup* lookup) const;

  // Instead of the last step and finish(), for whoever has deleted the key: as of
  // Version::mark_dead().
  void prefetch_to_mark() const;
  void mark_dead(SequenceNumber deletion) const;

 private:
  // Where there are more tables, none of them is asked for ahead.
  static constexpr std::size_t kMostTables = 32;

  const Version* version_ = nullptr;
  std::string_view key_;
  uint64_t hash_ = 0;
  bool has_all_tables_ = false;
  std::size_t count_ = 0;
  std::array<const Table*, kMostTables> tables_;  // that may hold the key, newest first
};

}  // namespace ashlar
