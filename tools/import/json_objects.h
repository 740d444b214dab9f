// The objects of a JSON file, also where it writes them as rows or as the members of one object.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/format/json_text.h"
#include "tools/import/entry_source.h"
#include "tools/import/json_scanner.h"
#include "tools/import/source_options.h"

namespace ashlar::tools {

// Whether the text starts with two lines that are each an array of plain values.
bool starts_with_row_lines(std::string_view text);

// One pass. If the first record is an array, the arrays are the rows of a table. With
// SourceOptions::members_name, each record yields the members of that object.
//
// Ownership: `input` and `options` must outlive it. Threads: one.
class JsonObjects {
 public:
  JsonObjects(TextInput& input, const SourceOptions& options, OnNote on_note);

  // As JsonScanner::next(). Also kInvalidArgument if rows have no column names.
  Result<bool> next(JsonRecord* record);
  // The name of the last record. Only with SourceOptions::members_name.
  std::string member_name() const { return members_.name(); }
  // Whether the last record is in the file as it is, and not inside anything.
  bool is_outermost() const {
    return !scanner_.in_array() && columns_.empty() && options_.members_name.empty();
  }

 private:
  Result<bool> next_member(JsonRecord* record);
  Status read_header(const JsonRecord& record);
  void convert_row(JsonRecord* record);

  const TextInput& input_;
  const SourceOptions& options_;
  const OnNote on_note_;
  JsonScanner scanner_;
  bool is_first_ = true;
  std::vector<std::string> columns_;
  std::string text_;  // of the last record or its problem
  JsonRecord rest_;   // the part of the outer record from the last member on
  JsonMembers members_{""};
};

}  // namespace ashlar::tools
