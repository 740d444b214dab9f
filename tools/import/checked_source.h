// Checks the entries of a file, and what they would replace, before the first one is stored.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "ashlar/database.h"
#include "tools/import/entry_source.h"

namespace ashlar::tools {

struct CheckOptions {
  std::string name;  // of the file
  std::string key_prefix;
  Database* target = nullptr;  // null if it does not exist yet
  uint64_t batch_entries = 1;
  bool skips_bad = false;
  bool keeps_last = false;  // a document may replace an earlier one of the file
  bool replaces = false;    // a guessed key may replace a document with other fields
};

// What the engine would refuse, found earlier so that the line can be named.
Status check_limits(const JsonLine& entry);

// Returns a source with the same entries. A file is checked here, as a whole. A pipe is checked
// while it is read, one batch ahead.
//   kInvalidArgument  a line is bad, documents with one key differ, or a guessed key would replace
//                     the documents of another table.
//   kTooLarge         a key or a value is.
Result<std::unique_ptr<EntrySource>> check_source(std::unique_ptr<EntrySource> source,
                                                  CheckOptions options);

}  // namespace ashlar::tools
