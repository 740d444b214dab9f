// Checks a listing of keys against the numbers that the servers keep themselves.
#pragma once

#include <cstdint>

#include "tools/migrate/survey.h"

namespace ashlar::tools::migrate {

struct KeyCount {
  uint64_t keys = 0;
  uint64_t lasting = 0;  // at least so many of them have no expiry time
  // False for an estimate, and for Redis, which also counts expired keys until it deletes them. It
  // does not delete them on a replica or under CLIENT PAUSE.
  bool is_exact = true;
  bool may_hide_keys = false;  // by the user's rules, and no exact count tells whether it does
};

// Asks INFO and DBSIZE, which share nothing with SCAN. A server that refuses both counts as empty.
// Errors are those of client::Connection.
Result<KeyCount> count_keys(const Survey& survey, const client::ConnectionOptions& options);

// For a count that was taken after the listing. Keys that are certainly missing become keys of
// `left_out`, and a shortfall that may have other causes is only named there.
void note_unlisted_keys(const KeyCount& counted, const KeyCount& listed, LeftOut* left_out);

}  // namespace ashlar::tools::migrate
