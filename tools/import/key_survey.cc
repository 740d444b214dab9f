#include "tools/import/key_survey.h"

#include <fmt/format.h>

#include "base/try.h"
#include "tools/import/document_keys.h"

namespace ashlar::tools {

Status KeySurvey::add(std::string_view id, uint64_t line) {
  if (!is_usable()) return {};
  bool repeats = seen_.add(id);
  // Most files have ascending ids, which need no search on disk.
  if (id.size() > highest_.size() || (id.size() == highest_.size() && id > highest_)) {
    highest_ = id;
  } else if (!repeats) {
    ASHLAR_TRY_ASSIGN(repeats, seen_.is_spooled(id));
  }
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

std::string KeySurvey::warning(std::string_view field, std::string_view documents) const {
  return fmt::format(
      "warning: the field {0} {1}, so {2} are numbered, as with --number; --key {0},FIELD makes "
      "the key of several fields, and --key {0} lets later lines replace earlier ones",
      quoted_excerpt(field), flaw_, documents);
}

}  // namespace ashlar::tools
