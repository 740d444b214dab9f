// Carries a program's changes over to a stored document, of which it may have read only a part.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "ashlar/result.h"

namespace ashlar {

using AsRead = std::function<std::string(std::string_view document)>;

// See rewritten_document() in ashlar/rewrite.h. Errors of parse_json().
Result<std::string> merge_changes(std::string_view stored, std::string_view before,
                                  std::string_view after, const AsRead& as_read = {});

}  // namespace ashlar
