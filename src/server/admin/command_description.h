// Writes a command's declaration in the forms of Redis's COMMAND.
#pragma once

#include "commands/core/command.h"
#include "resp/reply.h"

namespace ashlar::redis::command_description {

// Whether COMMAND reports the specification: it finds keys or shard channels among the arguments.
bool is_reported(const KeySpec& spec);

void reply_key_flags(Reply& reply, KeyFlags flags);
// One element of the array of COMMAND INFO.
void reply_info(Reply& reply, const Command& command);
// One name and its value in the map of COMMAND DOCS.
void reply_docs(Reply& reply, const Command& command);

}  // namespace ashlar::redis::command_description
