// What only ashlar-server reads: collections, databases 1 to 15, and the empty key.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "tools/commands/session.h"
#include "tools/output/output_file.h"

namespace ashlar::tools {

// Writes the lines of such keys that begin with `prefix`, and calls on_key() after each key. It
// reads the thread's transaction if there is one, and else the newest commit. Without a prefix, the
// function libraries follow.
Status export_server_keys(Backend& db, std::string_view prefix, OutputFile& output,
                          const std::function<void()>& on_key);

// Tells the user that a listing of [from, to) has left such keys out. It looks at a bounded number
// of keys, and also gives the note if these do not settle the question.
void note_server_keys(Session& session, std::string_view from, std::string_view to);

// The command `serverkeys`.
Outcome list_server_keys(Session& session, const Arguments& arguments);

// Names the function libraries, for an export that does not have them.
void note_left_out_libraries(Session& session);

}  // namespace ashlar::tools
