// Tells an update of a table from an import of another table that has the same ids.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "ashlar/database.h"
#include "tools/import/entry_source.h"

namespace ashlar::tools {

// Compares documents with those that they would replace. It is the same table if no field
// disappears, and if a table that gains fields keeps some value other than its ids.
//
// Threads: one.
class ReplacedFields {
 public:
  // Errors are those of Database::get_many().
  Status add(const Database& db, std::span<const SourceEntry> entries);

  uint64_t count() const { return count_; }  // of the replaced entries
  // "line N, …" with the cause and the remedy; empty if it is the same table.
  std::string problem() const;

 private:
  struct Place {
    uint64_t line = 0;
    std::string key;
  };

  void compare(std::string_view old, const SourceEntry& read);

  uint64_t count_ = 0;
  std::set<std::string> old_names_;
  std::set<std::string> new_names_;
  std::optional<uint64_t> kept_names_;  // the hash of an old document's names, if all of them stay
  std::map<std::string, Place> lost_;   // the fields that have a value, and are in no new document
  Place other_value_;                   // the first entry that is no document
  Place changed_;                       // the first document in which a value changes
  bool keeps_value_ = false;
};

}  // namespace ashlar::tools
