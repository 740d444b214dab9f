// Finds the disk reads that commands are going to need (env/read_ahead.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "commands/core/call.h"
#include "commands/core/session.h"
#include "env/read_ahead.h"
#include "types/collection.h"

namespace ashlar::redis {

// For a loop that looks up every `stride`th of these keys.
inline auto keys_ahead(const Call& call, Arguments names, bool wants_strings,
                       std::size_t stride = 1) {
  return ReadAhead((names.size() + stride - 1) / stride, [=, &call](std::size_t i) {
    call.store.probe({call.database, names[i * stride]}, wants_strings);
  });
}

// The same for members.
inline auto members_ahead(Collection& collection, Arguments names, std::size_t stride = 1) {
  return ReadAhead((names.size() + stride - 1) / stride,
                   [=, &collection](std::size_t i) { collection.probe_member(names[i * stride]); });
}

// Calls `work` with a small allowance on a new transaction of the store's database, and discards
// that. This and the next two are for use under a NoWaitScope.
void probe_with_trial(Store& store, const std::function<void(Store& trial)>& work);
// Runs a command in that way. Of a script it looks up the declared keys.
void probe_command(Store& store, int database, const Command& command, Arguments arguments,
                   uint64_t request_seed);
void probe_queued(Store& store, const Session& session, const QueuedCommand& queued);

}  // namespace ashlar::redis
