// Recognises the format of a file to import, and opens the reader for it.
//
//   bytes -> gunzip -> transcode -> TextInput -+-> JsonObjects -> json_source -+-> check_source
//                                              +-> DataRows    -> csv_source  -+   -> Importer
//                                              +----------------> rdb_source  -+
#pragma once

#include <memory>

#include "tools/import/entry_source.h"
#include "tools/import/source_options.h"
#include "tools/import/text_input.h"

namespace ashlar::tools {

// `on_note` is told of every guess that affects the result.
//   kInvalidArgument  the file cannot be imported; the message has the cause and the remedy.
Result<std::unique_ptr<EntrySource>> open_source(RawInput raw, SourceOptions options,
                                                 OnNote on_note);

}  // namespace ashlar::tools
