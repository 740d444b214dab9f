// The keys under which jobs in batches store their records (bulk/job_record.h).
//
// They are users' keys, so that every target and release can read and write them by name. Ranges,
// counts and feeds skip them, unless they ask for nothing else. Bounds here are users' keys, and an
// empty `to` means no end.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/key_space.h"

namespace ashlar {

inline constexpr std::string_view kJobKeyPrefix = "ashlar:job:";
inline constexpr std::string_view kJobKeysEnd = "ashlar:job;";

inline bool has_only_job_keys(std::string_view from, std::string_view to) {
  return from >= kJobKeyPrefix && !to.empty() && to <= kJobKeysEnd;
}

// Whether [from, to) has both job keys and others.
inline bool crosses_job_keys(std::string_view from, std::string_view to) {
  return from < kJobKeysEnd && (to.empty() || (to > kJobKeyPrefix && from < to)) &&
         !has_only_job_keys(from, to);
}

// Whether a deletion of [from, to) must spare the records. That of all keys takes them too, or a
// job would skip the documents that are stored afterwards.
inline bool spares_job_keys(std::string_view from, std::string_view to) {
  return crosses_job_keys(from, to) && (!to.empty() || from > std::string_view("\0", 1));
}

// The one or two parts of [from, to) that a range shows, in ascending order.
inline std::vector<StoredRange> without_job_keys(std::string_view from, std::string_view to) {
  if (!crosses_job_keys(from, to)) return {{std::string(from), std::string(to)}};
  std::vector<StoredRange> parts;
  if (from < kJobKeyPrefix) parts.push_back({std::string(from), std::string(kJobKeyPrefix)});
  if (to.empty() || to > kJobKeysEnd) parts.push_back({std::string(kJobKeysEnd), std::string(to)});
  return parts;
}

}  // namespace ashlar
