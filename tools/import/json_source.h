// Entries from JSON: the lines of an export, or plain documents.
#pragma once

#include <memory>

#include "tools/import/entry_source.h"
#include "tools/import/source_options.h"
#include "tools/import/text_input.h"

namespace ashlar::tools {

// The first object decides for the whole file. Unless the options say how to make keys, one with
// the members of an export's line means entries, and any other means documents.
//
// If the key field is a guess, the documents are numbered from the first repeated id on, and after
// restart() all are.
Result<std::unique_ptr<EntrySource>> open_json_source(std::unique_ptr<TextInput> input,
                                                      SourceOptions options, OnNote on_note);

}  // namespace ashlar::tools
