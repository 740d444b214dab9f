// Documents in an array inside an object, such as {"total": 2, "users": [{…}, {…}]}.
//
// An array's name is the names of the members that lead to it, as written, joined with dots.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tools/import/read_buffer.h"

namespace ashlar::tools {

// The names of the first few arrays of objects in `object`, without those inside other arrays.
std::vector<std::string> arrays_of_objects(std::string_view object);

// The name of the only array of objects, if the text is a single object that does not have
// `key_field` (by default _id, id or key) itself; otherwise empty. It consumes nothing, and reads
// only as far as it must to rule that out.
Result<std::string> find_wrapped_array(ReadBuffer& buffer, std::string_view key_field);

// Replaces all but the array `name` of each object by blanks, which keeps lines and columns.
//   kInvalidArgument  an object lacks the array or is cut short, or there is other text.
ReadBytes only_array(std::unique_ptr<ReadBuffer> input, std::string name, std::string file_name);

}  // namespace ashlar::tools
