// Entries from CSV or TSV: a document for each row.
#pragma once

#include <memory>

#include "tools/import/entry_source.h"
#include "tools/import/source_options.h"
#include "tools/import/text_input.h"

namespace ashlar::tools {

// Reads the whole table once, to check its rows and to give each column one type. The source then
// reads it a second time.
//   kInvalidArgument  the layout or a column's type is unclear, or a row is bad and not skipped.
//   kTooLarge         a row has more than 64 MiB.
Result<std::unique_ptr<EntrySource>> open_csv_source(std::unique_ptr<TextInput> input,
                                                     SourceOptions options, OnNote on_note);

}  // namespace ashlar::tools
