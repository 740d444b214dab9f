// Checks whether a field that was only guessed to be the key identifies every document.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "ashlar/status.h"
#include "tools/import/repeated_keys.h"

namespace ashlar::tools {

// Threads: one.
class KeySurvey {
 public:
  // Errors are those of Spool.
  Status add(std::string_view id, uint64_t line);
  // One document without an id is a bad line, such as units or totals. More rule the field out.
  void add_missing(uint64_t line);

  bool is_usable() const { return flaw_.empty(); }
  uint64_t first_missing_line() const { return first_missing_line_; }
  // Explains why `documents` are numbered in spite of `field`.
  std::string note(std::string_view field, std::string_view documents = "the documents") const;

 private:
  RepeatedKeys seen_;
  std::string flaw_;
  uint64_t first_missing_line_ = 0;
};

}  // namespace ashlar::tools
