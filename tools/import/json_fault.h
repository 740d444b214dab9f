// Explains why a text is not JSON, in terms of the mistakes that people and programs make.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "tools/import/text_input.h"

namespace ashlar::tools {

struct JsonFault {
  std::size_t offset = 0;
  std::string reason;
};

// Splits a message "column N: reason" of check_json() or parse_json_line().
JsonFault fault_of(const Status& error);

// The first fault of `text`, which is a part of `input` and is not a JSON object.
JsonFault find_json_fault(std::string_view text, const TextInput& input);

}  // namespace ashlar::tools
