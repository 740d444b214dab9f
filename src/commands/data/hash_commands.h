// What the files of the hash commands share.
#pragma once

#include "commands/core/call.h"
#include "commands/core/command_table.h"
#include "types/hash.h"

namespace ashlar::redis::hash_commands {

// The hash in the first argument, after some of its expired fields have been removed.
Result<Hash> open_for_writing(const Call& call);
// Saves it and reports the event, and then "del" if no field remains.
Status save_removal(const Call& call, Hash& hash, std::string_view event);

void add_deadline_commands(CommandTable* table);

}  // namespace ashlar::redis::hash_commands
