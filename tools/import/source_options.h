// What the user has said about a file to import. Whatever is left out is guessed from the content.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace ashlar::tools {

enum class SourceFormat : unsigned char {
  kGuess,
  kEntries,  // the lines of an export
  kJson,     // objects, one after another or in an array; entries or documents
  kTable,    // CSV or TSV
};

struct SourceOptions {
  SourceFormat format = SourceFormat::kGuess;
  std::string encoding;
  std::string key_field;
  std::string key_prefix;
  std::string array_name;     // the documents are in this array inside an object
  bool numbers_keys = false;  // the keys are 1, 2, 3 and so on
  bool skips_bad = false;

  // For tables. Zero or empty means not given.
  char delimiter = 0;
  char decimal_mark = 0;
  uint64_t header_line = 0;
  std::vector<std::string> column_names;  // there is no header
  std::vector<std::string> text_columns;
  std::vector<std::string> null_texts;
};

}  // namespace ashlar::tools
