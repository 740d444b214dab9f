// A hash, whose fields may have deadlines (FORMAT.md). Its fields are the members of a
// collection, and its deadlines are items, once by name and once in their order.
//
// [FIELD-1] An expired field stays stored until reclaim() removes it, and no reader sees it.
// [FIELD-2] If all fields have deadlines, the head expires with the last of them, so the key
//           disappears without a write. The metadata then keeps the key's own expiry time.
// [FIELD-3] A hash that can outlive one of its fields is not inline, so that the sweeper finds it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "types/collection.h"

namespace ashlar::redis {

inline constexpr uint64_t kFieldDeadlineFormat = 5;
// As in Redis.
inline constexpr uint64_t kLatestFieldDeadline = (uint64_t{1} << 46) - 1;

// The metadata of a hash. It is stored only while a field has a deadline.
struct DeadlineSummary {
  // kCorruption unless the bytes are empty or a summary.
  static Result<DeadlineSummary> decode(std::string_view metadata);
  std::string encode() const;

  uint64_t count = 0;
  uint64_t first_ms = 0;  // no deadline is earlier
  uint64_t last_ms = 0;   // no deadline is later
  bool has_last = false;  // a field has last_ms; always true if all fields have deadlines
  uint64_t key_ms = 0;    // the key's own expiry time, if the head expires at last_ms
};

// [FIELD-2] For Store, with a head of any type. If the stored entry must differ from `head` and
// *expires_at_ms, this returns its value and changes the time.
std::optional<std::string> fold_field_deadlines(std::string_view head, uint64_t* expires_at_ms);
// The inverse: the key's own expiry time, from that of its stored entry.
uint64_t own_expiry_of(std::string_view head, uint64_t stored_ms);
// The number of fields if the stored entry expires because the last of them does, and otherwise 0.
uint64_t fields_ending_with(std::string_view head, uint64_t stored_ms);
// No field of this head, of any type, expires earlier. UINT64_MAX if none has a deadline.
uint64_t first_field_deadline(std::string_view head);

// The calls mean what those of Collection do, and its rules apply. A hash without deadlines costs
// no more than its collection.
class Hash {
 public:
  using VisitField =
      std::function<Status(std::string_view name, std::string_view value, uint64_t deadline_ms)>;

  // The hash at `key`, or a new empty one if the key is absent. kWrongType for another type.
  static Result<Hash> open(Store& store, Key key);
  // From a collection of the type kHash.
  static Result<Hash> open(Collection&& collection);

  bool exists() const { return collection_.exists(); }
  Collection& collection() { return collection_; }
  // False if no stored field has expired.
  bool may_have_expired() const { return deadlines_.count > 0 && deadlines_.first_ms <= now_ms_; }
  // Takes a step for each expired field that is still stored.
  Status count_expired();
  // Includes the expired fields, unless count_expired() was called after the last change.
  uint64_t size() const { return collection_.size() - expired_count_; }

  Result<bool> get_member(std::string_view name, std::string* value);
  // The field loses its deadline, unless `keeps_deadline`.
  Result<bool> put_member(std::string_view name, std::string_view value,
                          bool keeps_deadline = false);
  Result<bool> erase_member(std::string_view name);
  EntryRange members();
  Result<uint64_t> scan_members(uint64_t cursor, uint64_t count,
                                const Collection::VisitMember& visit);
  // Call count_expired() first.
  Status random_member(uint64_t random, const Collection::VisitMember& visit);

  // Of a field that exists; 0 means none.
  Result<uint64_t> deadline(std::string_view name);
  // Returns whether that was a change. The caller has checked kFieldDeadlineFormat, and `at_ms` is
  // at most kLatestFieldDeadline.
  Result<bool> set_deadline(std::string_view name, uint64_t at_ms);
  // The earliest that has not passed, or 0.
  Result<uint64_t> first_deadline();
  // Visits all stored fields, also the expired ones.
  Status for_each_stored(const VisitField& visit);
  // Removes expired fields until that has written about `bytes`, and returns their number.
  Result<uint64_t> reclaim(std::size_t bytes);

  // Deletes the key if only expired fields remain. Then size() is 0, and nothing else may be
  // called.
  Status save();
  // Reads all records. kCorruption unless they agree with each other and with the head.
  Status verify();

 private:
  class LiveCursor;

  explicit Hash(Collection&& collection) : collection_(std::move(collection)) {}

  bool has_passed(uint64_t deadline_ms) const;
  Result<bool> is_expired(std::string_view name);
  Status change_deadline(std::string_view name, uint64_t old_ms, uint64_t new_ms);
  // The items of the deadlines in [from_ms, to_ms].
  EntryRange deadlines_between(uint64_t from_ms, uint64_t to_ms, bool reverse = false);

  Collection collection_;
  DeadlineSummary deadlines_;
  uint64_t now_ms_ = 0;  // not read for a hash without deadlines
  uint64_t expired_count_ = 0;
  std::string old_value_;
};

}  // namespace ashlar::redis
