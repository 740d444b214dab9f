// Explains why a text is not JSON, in terms of the mistakes that people and programs make.
#pragma once

#include <string_view>

#include "tools/format/json_text.h"
#include "tools/import/text_input.h"

namespace ashlar::tools {

// The first fault of `text`, which is a part of `input` and is not a JSON object.
JsonFault find_json_fault(std::string_view text, const TextInput& input);

}  // namespace ashlar::tools
