#include "types/collection_ids.h"

#include <algorithm>

#include "base/coding.h"
#include "base/key_prefix.h"
#include "base/try.h"
#include "db/engine.h"
#include "types/key.h"

namespace ashlar::redis {

std::string collection_prefix(std::string_view prefix, uint64_t id) {
  std::string bytes(prefix);
  append_fixed(&bytes, __builtin_bswap64(id));
  return bytes;
}

uint64_t collection_id_of(std::string_view stored) {
  return order_prefix64(stored.substr(kOwnerPrefix.size()));
}

Result<uint64_t> first_free_collection_id(Engine& engine) {
  uint64_t id = std::max<uint64_t>(1, engine.env().wall_clock_us());
  // Only ids above the clock matter, so the search does not pass the tombstones of older ones.
  for (const std::string_view prefix : {kMemberPrefix, kItemPrefix, kOwnerPrefix}) {
    const CursorBounds bounds{.from = collection_prefix(prefix, id),
                              .to = end_of_prefix(prefix),
                              .reverse = true,
                              .limit = 1,
                              .keys_only = true};
    const auto last = engine.new_cursor(bounds, nullptr);
    ASHLAR_TRY(last->status());
    if (last->valid()) id = collection_id_of(last->entry().key) + 1;
  }
  return id;
}

}  // namespace ashlar::redis
