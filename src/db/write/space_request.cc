#include "db/write/space_request.h"

#include <algorithm>

#include "base/chunked_string.h"
#include "base/format_version.h"
#include "base/head_mark.h"
#include "base/job_keys.h"
#include "base/key_space.h"

namespace ashlar {
namespace {

// The few small records that a guest or a job stores with its deletions.
bool is_bookkeeping(const Operation& set) {
  return !set.value_is_pointer && (set.key.starts_with(kReceiptPrefix) ||
                                   set.key.starts_with(kJobKeyPrefix) || set.key == kFormatKey);
}

bool set_shrinks_data(const Operation& set, bool deletes_elements, const LatestState& latest) {
  if (is_bookkeeping(set)) return true;
  if (set.expires_at_ms == 0 || set.value_is_pointer) return false;
  if (ChunkRecord::of_key(set.key).kind == ChunkRecord::Kind::kRemoval) return true;
  FoundEntry old;
  old.wants_head = true;
  if (!latest.find(set.key, &old).ok()) return false;
  if (marks_head(set.expires_at_ms) && (deletes_elements || set.value.size() < old.value.size())) {
    return true;
  }
  const uint64_t deadline_ms = deadline_of(set.expires_at_ms);
  const uint64_t old_deadline_ms = deadline_of(old.expires_at_ms);
  return deadline_ms != 0 && (old_deadline_ms == 0 || deadline_ms < old_deadline_ms) &&
         set.value == old.value;
}

}  // namespace

bool shrinks_data(const Commit& commit, const LatestState& latest) {
  const bool deletes_elements = std::ranges::any_of(commit.items(), [](const Commit::Item& item) {
    return item.operation.kind != EntryKind::kSet && is_server_key(item.operation.key);
  });
  return std::ranges::all_of(commit.items(), [&](const Commit::Item& item) {
    return item.operation.kind != EntryKind::kSet ||
           set_shrinks_data(item.operation, deletes_elements, latest);
  });
}

}  // namespace ashlar
