// Explains results that surprise only because of a habit from another database. A hint changes
// neither standard output nor the exit code.
#pragma once

#include <string_view>
#include <vector>

#include "tools/commands/arguments.h"
#include "tools/commands/session.h"

namespace ashlar::tools {

// Whether the command's outcome does not tell if anything matched. hint_why_nothing() checks that.
bool prints_without_matches(std::string_view command);

// For a command that found nothing. It reads a few entries, outside any
// open transaction. The database must be open.
void hint_why_nothing(Session& session, std::string_view command, const Arguments& arguments);

// For a query that was refused: gives a hint if it has a filter without `where`.
void hint_missing_where(Session& session, std::string_view command, std::string_view text);

// For an import of an AOF's folder or of several of its files, which is going to be refused.
void hint_aof_folder(Session& session, const Arguments& arguments);

}  // namespace ashlar::tools
