// The keys of a dump file (RDB) of Redis or Valkey.
#pragma once

#include <memory>
#include <string_view>

#include "tools/import/entry_source.h"
#include "tools/import/source_options.h"
#include "tools/import/text_input.h"

namespace ashlar::tools {

// The magic word and the version.
inline constexpr std::size_t kRdbHeaderBytes = 9;
bool starts_like_rdb(std::string_view bytes);

// Reads the whole file once before it returns, so that no key of a damaged file is stored. It holds
// one string, or one page of a collection, at a time.
//   kInvalidArgument  the file is damaged, or has a type whose end cannot be found.
Result<std::unique_ptr<EntrySource>> open_rdb_source(std::unique_ptr<TextInput> input,
                                                     const SourceOptions& options,
                                                     const OnNote& on_note);

}  // namespace ashlar::tools
