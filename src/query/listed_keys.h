// One batch of a job (ashlar/batch_job.h): an update_where or delete_where that considers only
// listed keys. It reads no range, so it conflicts only with writes to those keys.
//
// The list travels in QueryOptions::after, which reaches every kind of target.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "document/json_update.h"
#include "query/limited_matcher.h"
#include "query/query_spec.h"

namespace ashlar {

std::string token_of_keys(std::span<const std::string> keys);
bool lists_keys(std::string_view token);

// Adds the option's name to the kTooLarge of an update_where or delete_where, unless the filter is
// at fault. It is for the process that has tried to commit.
Status advise_batches(std::string_view filter, const Status& status);

// Decides what becomes of each listed key.
//
// Ownership: refers to the token.
// Threads:   one at a time.
class ListedChange {
 public:
  enum class Action : unsigned char { kNone, kSet, kDelete };

  // Without `update` it deletes. kInvalidArgument for a key outside the prefix.
  static Result<ListedChange> make(std::string_view prefix, std::string_view filter,
                                   std::optional<std::string_view> update, std::string_view token);

  const std::vector<std::string_view>& keys() const { return keys_; }
  // For kSet, `*changed` is the new value. kTooLarge once several values exceed kMaximumBytes.
  Result<Action> decide(std::string_view key, std::string_view value, std::string* changed);
  // Includes documents that the update has left as they were.
  uint64_t matches() const { return matches_; }

 private:
  // Bounds the memory of a batch, since large values do not count towards the limit of a commit.
  static constexpr std::size_t kMaximumBytes = std::size_t{4} << 20;

  explicit ListedChange(const QuerySpec& spec)
      : wanted_(spec.wanted_parts()), matcher_(spec.filter) {}

  Result<Action> action_for(std::string_view key, std::string_view value, std::string* changed);

  WantedParts wanted_;
  LimitedMatcher matcher_;
  std::optional<JsonUpdate> update_;
  std::vector<std::string_view> keys_;
  JsonValue parts_;  // kept for its memory
  std::size_t bytes_ = 0;
  uint64_t matches_ = 0;
};

}  // namespace ashlar
