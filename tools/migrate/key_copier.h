// Makes named keys of a target equal to those of the source.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "tools/migrate/backlog.h"

namespace ashlar::tools::migrate {

// It tells the backlog what it learns of each key. A key that cannot be read or stored is deleted
// in the target, and added to the source's `unread`.
//
// Ownership: what it is made with must outlive it.
// Threads:   one.
class KeyCopier {
 public:
  KeyCopier(Dataset* source, KeyWriter* writer, Backlog* backlog)
      : source_(*source), writer_(*writer), backlog_(*backlog) {}

  // After a failure, any of the keys may have been written. Without `asks_source`, all are deleted.
  Status copy(const Backlog::Batch& batch, bool asks_source);
  // Of the last batch: the keys that the source had.
  const Names& found() const { return found_; }

 private:
  // In two parts if the target refuses one key, and so on down to that key.
  Status copy_or_divide(int database, std::span<const std::string> names, bool asks_source);
  Status try_copy(int database, std::span<const std::string> names, bool asks_source);
  Status write(int database, CopiedKey& copy, Backlog::Clock::duration reading);

  Dataset& source_;
  KeyWriter& writer_;
  Backlog& backlog_;
  Names found_;
  uint64_t batch_weight_ = 0;
};

}  // namespace ashlar::tools::migrate
