// What a transaction has read: the keys and the ranges, present or not.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <memory_resource>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/byte_arena.h"
#include "db/write/latest_state.h"
#include "txn/key_ranges.h"
#include "txn/scan_stop.h"

namespace ashlar {

struct TransactionRecord;
class WriteSet;

// [TXN-8] The reader of a filtered range has used only the entries that pass the filter. So a
//         change there is no conflict if its key passes neither at the snapshot nor at the commit.
class RangeFilter {
 public:
  // What the layer that has made a filter needs to make it again in another process.
  struct Form {
    std::string text{};
    std::vector<uint64_t> numbers{};
    std::vector<std::string> places{};
  };

  virtual ~RangeFilter() = default;
  virtual Form form() const = 0;
  // Takes a user's key, and runs under the commit lock. True if in doubt.
  virtual bool may_pass(std::string_view key, std::string_view value) = 0;
};

// A range as far as it was consumed: [from, to), empty `to` for no end.
struct ReadRange {
  std::string from;
  std::string to;
  bool touched = false;                   // something, or the absence of it, was seen
  std::shared_ptr<RangeFilter> filter{};  // may be null
  uint64_t scan = 0;                      // see CursorBounds
  bool is_closed = false;                 // its cursor is gone

  bool is_filtered() const;
  bool operator==(const ReadRange&) const = default;
};

// Threads: one at a time.
class ReadSet {
 public:
  using PassesFilter = std::function<bool(RangeFilter& filter, std::string_view key)>;

  void add_key(std::string_view key);
  // Beyond this many bytes, further keys only widen a range, which can cause false conflicts.
  void limit_keys(std::size_t bytes) { key_limit_ = bytes; }
  bool has_key(std::string_view key) const;
  // For a cursor to widen while it moves; stays valid as long as the set.
  // `bound_bytes`: of the cursor's bounds.
  ReadRange* add_range(std::size_t bound_bytes = 0);
  // See TransactionState.
  void stop_scans(const ScanStops& stops);
  // For the ranges that are added from now on.
  void set_filter(std::shared_ptr<RangeFilter> filter) { filter_ = std::move(filter); }
  // About how much memory it takes.
  std::size_t bytes() const { return key_bytes_ + ranges_.size() * kBytesPerRange; }
  // How many keys may have to be moved or hashed again if `added` more are recorded.
  std::size_t moved_by(std::size_t added) const {
    const std::size_t size = keys_.size() + added;
    const bool grows = many_keys_ && size >= std::min(keys_.capacity(), many_keys_->bucket_count());
    return grows ? size : 0;
  }
  // Where ranges have looked, each key in one of them only. Valid until a cursor moves.
  KeyRanges joined_ranges(bool includes_filtered = true) const;
  void add_to(TransactionRecord* record) const;

  // Ok if nothing of it was changed by a commit later than `since`; else kConflict with a key.
  // It leaves out the filtered ranges, which need the newest values.
  Status validate(const LatestState& latest, SequenceNumber since) const;
  Status validate_filtered(const LatestState& latest, SequenceNumber since,
                           const PassesFilter& passes) const;
  // Ok if none of the uncommitted `writes` changes it; else kConflict with a key.
  Status validate(const WriteSet& writes, const PassesFilter& passes) const;

 private:
  struct Key {
    uint64_t hash;
    std::string_view key;

    friend bool operator==(const Key&, const Key&) = default;
  };
  struct HashOfKey {
    std::size_t operator()(const Key& key) const { return key.hash; }
  };
  // So many keys are compared one by one; a set is made for more.
  static constexpr std::size_t kFewKeys = 16;

  // Besides its bytes; and with bounds of a usual length.
  static constexpr std::size_t kBytesPerKey = 96;
  static constexpr std::size_t kBytesPerRange = 256;

  using KeySet = std::unordered_set<Key, HashOfKey>;

  bool contains(const Key& key) const;
  void widen_to(std::string_view key);

  ByteArena bytes_;                      // of the keys
  std::pmr::vector<Key> keys_{&bytes_};  // distinct
  std::unique_ptr<KeySet> many_keys_;    // the same, once they are many
  std::vector<std::unique_ptr<ReadRange>> ranges_;
  std::shared_ptr<RangeFilter> filter_;
  std::size_t key_bytes_ = 0;
  std::size_t key_limit_ = SIZE_MAX;
  ReadRange* further_user_keys_ = nullptr;
  ReadRange* further_system_keys_ = nullptr;
};

// A conflict's message shows at most this much of the key.
inline constexpr std::size_t kShownKeyBytes = 64;

// The kConflict for a stored key that another commit has changed.
Status conflict_on(std::string_view key);
// The kConflict for a stored key that has expired since the transaction began.
Status expiry_conflict(std::string_view key);

// kConflict if a commit later than `since` changed the key, or one in the range.
// `hash` is hash_key(key).
Status check_unchanged(const LatestState& latest, std::string_view key, uint64_t hash,
                       SequenceNumber since);
Status check_range_unchanged(const LatestState& latest, std::string_view from, std::string_view to,
                             SequenceNumber since, const LatestState::IsIgnored& is_ignored = {});

// kConflict if one of the uncommitted `writes` changes the key, or one in the range.
Status check_unwritten(const WriteSet& writes, std::string_view key);
Status check_range_unwritten(const WriteSet& writes, std::string_view from, std::string_view to);

}  // namespace ashlar
