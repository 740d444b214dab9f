// Counts the keys of compacted data without visiting them.
//
// In a settled table without TTLs and heads, each record is one key that every reader sees. So the
// table's summary and the headers of its pages tell how many keys a range has there. Each key of
// that range in a memtable or a newer table then corrects the number by one at most.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "ashlar/result.h"
#include "read/expiry_clock.h"
#include "read/read_view.h"

namespace ashlar {

// Which entries count; see UserCursor.
struct CountedEntries {
  SequenceNumber visible;
  uint64_t now_ms;
  const ExpiryClock* clock;  // may be null
  bool counts_heads;
  bool may_have_heads;
};

struct SettledCount {
  // Where the counted keys end. With no keys: where another attempt may succeed, or empty if none.
  std::string end;
  uint64_t keys = 0;                        // 0 also if they have to be visited
  uint64_t first_deadline_ms = UINT64_MAX;  // of those keys
};

// Counts from `from` to the end of its table in the oldest level, or to `to` if that is not empty
// and comes first. Keys are stored keys. The caller holds the view. Errors of reading.
Result<SettledCount> count_settled(const ReadView& view, const CountedEntries& wanted,
                                   std::string_view from, std::string_view to);

}  // namespace ashlar
