// The patterns of SQL's LIKE, translated to regular expressions.
#pragma once

#include <memory>
#include <string_view>

#include "ashlar/result.h"
#include "filter/pattern.h"

namespace ashlar {

// The pattern must match the whole string: % is any text, and _ is one character. `escape` is one
// character that makes the next one literal, or empty for none.
//   kInvalidArgument  `escape` is longer, or the pattern ends with it; errors of
//   Pattern::compile().
Result<std::shared_ptr<const Pattern>> compile_like(std::string_view pattern,
                                                    std::string_view escape, bool ignores_case);

}  // namespace ashlar
