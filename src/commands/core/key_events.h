// Keyspace events: how a handler reports what it has done to a key. An event is one of the call's
// effects, so it is dropped if the command is undone, and published only after the commit.
#pragma once

#include <string_view>

#include "commands/core/call.h"
#include "commands/core/effects.h"
#include "commands/core/session.h"

namespace ashlar::redis {

inline void notify(const Call& call, EventClass type, std::string_view event, Key key) {
  if ((call.session.event_classes & type) != 0) [[unlikely]] {
    call.effects.add_event(type, event, key);
  }
}

// For the key in the first argument.
inline void notify(const Call& call, EventClass type, std::string_view event) {
  notify(call, type, event, call.key(1));
}

// For a removal from a collection. "del" follows if no element remains.
inline void notify_removal(const Call& call, EventClass type, std::string_view event, Key key,
                           uint64_t remaining) {
  notify(call, type, event, key);
  if (remaining == 0) notify(call, kGenericEvent, "del", key);
}

// For a result of `size` elements or bytes that is about to replace the key. An empty result gives
// "del" if the key exists, so this must be called before the write.
inline Status notify_replacement(const Call& call, EventClass type, std::string_view event, Key key,
                                 uint64_t size) {
  if (size > 0) {
    notify(call, type, event, key);
  } else if (call.session.event_classes != 0) {
    ASHLAR_TRY_ASSIGN(const bool exists, call.store.exists(key));
    if (exists) notify(call, kGenericEvent, "del", key);
  }
  return {};
}

}  // namespace ashlar::redis
