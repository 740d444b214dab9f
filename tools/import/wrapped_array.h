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

// A text that is one object, which may hold the documents.
struct SingleObject {
  std::string_view text;   // in the buffer, and not validated; empty if there is no such object
  std::string array_name;  // of its array of objects, if it has exactly one
  std::string_view array_text;     // from the first element of that array on
  std::vector<std::string> names;  // of its first members, nested ones included
};

// Finds the object, unless it has `key_field` (by default _id, id or key) itself, or has neither an
// inner object nor an array. It consumes nothing, and reads only as far as it must.
Result<SingleObject> find_single_object(ReadBuffer& buffer, std::string_view key_field);

// Replaces all but the array `name` of each object by blanks, which keeps lines and columns.
//   kInvalidArgument  an object lacks the array or is cut short, or there is other text.
ReadBytes only_array(std::unique_ptr<ReadBuffer> input, std::string name, std::string file_name);

}  // namespace ashlar::tools
