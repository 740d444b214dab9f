// Reads what a write replaces, in order to remove its index entries.
#pragma once

#include <string_view>

#include "base/chunked_string.h"
#include "base/try.h"
#include "db/engine.h"

namespace ashlar {

// As Engine::find(), with a collection's head, and with a chunked string as a plain value.
inline Status find_replaced(const Engine& engine, std::string_view key, const Snapshot& snapshot,
                            FoundEntry* found) {
  found->wants_value = found->wants_head = true;
  ASHLAR_TRY(engine.find(key, &snapshot, found));
  if (!is_chunked_head(found->value, found->expires_at_ms)) return {};
  found->wants_head = false;
  return engine.find(key, &snapshot, found);
}

}  // namespace ashlar
