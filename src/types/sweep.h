// Removing the members and items of collections whose heads are gone.
//
// DEL, SET, expiry and embedded writes remove only a collection's head. Its owner record remains,
// and names the key at which the head should be.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "ashlar/result.h"
#include "types/store.h"

namespace ashlar::redis {

struct OwnerSurvey {
  std::vector<uint64_t> orphans;          // ids whose head is gone or has another id
  std::vector<uint64_t> due_hashes;       // ids of hashes that may have expired fields
  uint64_t next_id = 0;                   // where to go on; 0 at the end
  uint64_t first_expiry_ms = UINT64_MAX;  // of the other collections, and of their fields
  // The database and name of each large sorted set that lacks a complete rank index.
  std::vector<std::pair<int, std::string>> unranked;
};

// Looks at up to `count` owner records, from `first_id` on.
Result<OwnerSurvey> survey_owners(Store& store, uint64_t first_id, std::size_t count);

// Removes all records of the collection if it is an orphan, and tells whether it was. The
// transaction must be serializable. If it writes and returns false, it has removed a part of a
// chunked string, and must be called again.
//
// [SWEEP-1] An expired head gets a tombstone. An older transaction may still see it as unexpired;
//           it then conflicts instead of reviving a collection without members. A deleted key gets
//           no second one, which feeds and WATCH would take for a change.
Result<bool> remove_orphan(Store& store, uint64_t id);

struct SweptFields {
  int database = 0;
  std::string name{};  // of the key
  uint64_t count = 0;
  bool has_more = false;
};

// Removes some expired fields of the hash with this id.
Result<SweptFields> remove_expired_fields(Store& store, uint64_t id);

}  // namespace ashlar::redis
