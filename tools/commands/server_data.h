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

// Tells the user if the databases 1 to 15 have keys in [from, to).
void note_other_databases(Session& session, std::string_view from, std::string_view to);
// For a listing of entries, which also gets that note. kWrongType if it skips a key of [from, to).
Status require_only_entries(Session& session, std::string_view from, std::string_view to);
// For an export that can hold only entries. kWrongType if any database has such a key.
Status require_no_server_keys(Backend& db, std::string_view prefix);

// The command `serverkeys`.
Outcome list_server_keys(Session& session, const Arguments& arguments);

// Names the function libraries, for an export that does not have them.
void note_left_out_libraries(Session& session);

}  // namespace ashlar::tools
