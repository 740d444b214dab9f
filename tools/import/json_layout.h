// Decides whether a file that is one JSON object is a document, or holds the documents.
#pragma once

#include "tools/import/entry_source.h"
#include "tools/import/source_options.h"
#include "tools/import/text_input.h"

namespace ashlar::tools {

// Sets `array_name` or `members_name` if the object holds them, and says so. Consumes nothing.
//   kInvalidArgument  it may be either, or its rows must be converted; the message says how.
Status find_json_layout(TextInput& input, const OnNote& on_note, SourceOptions* options);

}  // namespace ashlar::tools
