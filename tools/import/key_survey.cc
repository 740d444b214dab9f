#include "tools/import/key_survey.h"

#include <fmt/format.h>

#include "base/try.h"
#include "tools/import/document_keys.h"

namespace ashlar::tools {

Status KeySurvey::add(std::string_view id, uint64_t line) {
  if (!is_usable()) return {};
  ASHLAR_TRY_ASSIGN(const bool repeats, seen_.add_exactly(id));
  if (repeats) flaw_ = fmt::format("repeats {} in line {}", quoted_excerpt(id), line);
  return {};
}

void KeySurvey::add_missing(uint64_t line) {
  if (first_missing_line_ == 0) {
    first_missing_line_ = line;
  } else if (is_usable()) {
    flaw_ = fmt::format("has no usable value in lines {} and {}", first_missing_line_, line);
  }
}

std::string KeySurvey::note(std::string_view field, std::string_view documents) const {
  return fmt::format(
      "the field {0} {1}, so {2} are numbered, as with --number; --key {0},FIELD makes "
      "the key of several fields, and --key {0} --keep-last lets the last line win",
      quoted_excerpt(field), flaw_, documents);
}

}  // namespace ashlar::tools
