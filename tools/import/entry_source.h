// What an import reads: the entries of a file in any format. See tools/import/open_source.h.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "ashlar/index.h"
#include "ashlar/result.h"
#include "tools/format/json_lines.h"
#include "tools/import/left_out.h"

namespace ashlar::tools {

// Receives a message for the user.
using OnNote = std::function<void(const std::string& message)>;

struct SourceEntry {
  uint64_t line = 0;  // where the entry begins, or where the problem is; 0 without lines
  Status problem;     // why this part of the file is not an entry
  JsonLine entry;
  // The key is only a prefix, to which the importer appends an unused number. All later entries are
  // then numbered too, with the same prefix.
  bool is_numbered = false;
};

// Threads: one.
class EntrySource {
 public:
  virtual ~EntrySource() = default;

  // Reads the next entry or problem; false at the end. After an error, nothing more can be read.
  virtual Result<bool> next(SourceEntry* read) = 0;
  // Whether keys are made from documents, as opposed to the lines of an export, which state them.
  virtual bool makes_keys() const = 0;
  // Whether the keys may be stored in any order: none comes twice, or any of its copies will do.
  virtual bool has_distinct_keys() const { return false; }
  // For a source without lines: takes over the report of a key that the database refuses, and drops
  // the key's remaining parts. False leaves it to the importer.
  virtual bool leave_out(redis::Key /*key*/, const Status& /*problem*/) { return false; }
  // What such a source has left out so far; null for any other.
  virtual const LeftOut* left_out() const { return nullptr; }
  // Whether what was read is the start of a Redis AOF, whose later writes are in other files.
  virtual bool is_aof_base() const { return false; }
  // The indexes to create once all entries are stored. Their prefixes are those of the source.
  virtual std::vector<IndexInfo> indexes() const { return {}; }
};

}  // namespace ashlar::tools
