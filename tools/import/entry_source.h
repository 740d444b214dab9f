// What an import reads: the entries of a file in any format. See tools/import/open_source.h.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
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
  // Whether the user has not said which field makes them.
  virtual bool guesses_keys() const { return false; }
  // Whether the source has already looked for bad lines.
  virtual bool has_checked_rows() const { return false; }
  // Whether restart() may be called, after which next() begins with the first entry again.
  virtual bool can_restart() const { return false; }
  virtual Status restart() { return {}; }
  // The number of entries that the keys overwrite, if it is known and no key comes twice.
  virtual std::optional<uint64_t> overwrites() const { return std::nullopt; }
  // Whether the keys may be stored in any order: none comes twice, or any of its copies will do.
  virtual bool has_distinct_keys() const { return false; }
  // For a source without lines: takes over the report of a key that the database refuses, and drops
  // the key's remaining parts. False leaves it to the importer.
  virtual bool leave_out(redis::Key /*key*/, const Status& /*problem*/) { return false; }
  // What such a source has left out so far; null for any other.
  virtual const LeftOut* left_out() const { return nullptr; }
  // The indexes to create once all entries are stored. Their prefixes are those of the source.
  virtual std::vector<IndexInfo> indexes() const { return {}; }
};

}  // namespace ashlar::tools
