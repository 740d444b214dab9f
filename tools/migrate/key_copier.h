// Makes named keys of a target equal to those of the source.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "tools/migrate/backlog.h"
#include "tools/migrate/ledger.h"

namespace ashlar::tools::migrate {

// It tells the backlog what it learns of each key, and the ledger what it writes. A key is deleted
// in the target if the source says that it is absent, or if the target refuses its new value. One
// that cannot be read stays as it is. Keys that are not copied go to the source's `unread`.
//
// Ownership: what it is made with must outlive it. It sets `postpone` of both datasets meanwhile.
// Threads:   one.
class KeyCopier {
 public:
  struct Mode {
    bool asks_source = true;  // otherwise all keys are deleted
    // Hashes are then read to their end, and compared with the target's.
    bool is_draining = false;
  };
  // Whether the key has changed again, and will come back through the backlog.
  using HasChanged = std::function<bool(redis::Key key)>;

  KeyCopier(Dataset* source, Dataset* target, KeyWriter* writer, Backlog* backlog, Ledger* ledger,
            HasChanged has_changed);
  ~KeyCopier();
  KeyCopier(const KeyCopier&) = delete;
  KeyCopier& operator=(const KeyCopier&) = delete;

  // After a failure, any of the keys may have been written.
  Status copy(const Backlog::Batch& batch, Mode mode);
  // Of the last batch: a key that the source had. In a drain, a hash does not count if it differs
  // from the target's only in fields that have expired.
  const std::optional<std::string>& written_key() const { return written_key_; }

 private:
  // In two parts if the target refuses one key, and so on down to that key.
  Status copy_or_divide(int database, std::span<const std::string> names, bool asks_source);
  Status try_copy(int database, std::span<const std::string> names, bool asks_source);
  // Commits what a failure has left in the writer, so that its refusal is not blamed on other keys.
  Status commit_rest();
  bool postpone(redis::Key key, redis::KeyType type, uint64_t bytes);
  Status write_and_compare(int database, CopiedKey& copy, Backlog::Clock::duration reading);
  // Also adds the elements to `compared`, unless that is null.
  Status write(int database, CopiedKey& copy, Backlog::Clock::duration reading,
               KeyDigest* compared);

  Dataset& source_;
  Dataset& target_;
  KeyWriter& writer_;
  Backlog& backlog_;
  Ledger& ledger_;
  const HasChanged has_changed_;

  // Of the last batch.
  bool is_draining_ = false;
  std::set<std::string> due_at_end_;
  std::set<std::string, std::less<>> absent_;  // the names of which the source has shown nothing
  bool has_deadlines_ = false;  // until a key has one, the ledger needs no entries for them
  LedgerEntries entries_;
  std::optional<std::string> written_key_;
  uint64_t batch_weight_ = 0;
};

}  // namespace ashlar::tools::migrate
