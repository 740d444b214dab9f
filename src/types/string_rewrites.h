// Stores a string of which little has changed, without writing all its bytes again.
//
// If the store prefers chunks (base/chunked_string.h), both functions split a large string. They do
// not under an index, which would have to assemble it after each change.
#pragma once

#include <cstdint>
#include <string_view>

#include "ashlar/status.h"
#include "types/store.h"

namespace ashlar::redis {

// Gives the key another expiry time, 0 meaning none. `entry`, of any type, is from
// Store::load_entry(). A string is split when its expiry time is postponed, as a session's is.
Status put_with_expiry(Store& store, Key key, Object* entry, uint64_t expires_at_ms);

// Replaces the string `old`, which is from Store::load(), and keeps its expiry time.
Status put_edited_string(Store& store, Key key, const Object& old, std::string_view value);

}  // namespace ashlar::redis
