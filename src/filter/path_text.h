// Paths as the two spellings of filters write them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "ashlar/index.h"
#include "ashlar/result.h"
#include "document/json_path.h"

namespace ashlar {

// How many bytes at the front of the text, up to 128, are ASCII names with dots between them. Every
// syntax reads such a path alike.
std::size_t plain_path_size(std::string_view text);

// Names and numbers between dots: address.city, items.0.price. A component of digits alone selects
// an element of an array, or a member of an object. What begins with "$." or "$[", or is "$", is a
// JSONPath; so can every name be written: $['a.b'].
//   kInvalidArgument  it is no path.
Result<SingularPath> parse_dotted_path(std::string_view text);
// Reading it gives the path again.
std::string to_dotted_path(const SingularPath& path);

// A field in the options of a query or in an update: a dotted path, which may also have brackets
// (items[0].price).
//   kInvalidArgument  it is no path, or has a positional operator.
Result<SingularPath> parse_field(std::string_view text);
// A field of an index, or the path of get_path() and Update: as SingularPath::parse_with_digits()
// reads it, or else as names of any characters between dots (first name, @type).
Result<SingularPath> parse_path_or_names(std::string_view text);

// Whether a field of a sort or index starts with a sign that gives its direction.
inline bool has_sign(std::string_view field) {
  return field.size() > 1 && (field.front() == '-' || field.front() == '+');
}
// The fields with their signs moved into `descending`.
//   kInvalidArgument  a field has two directions.
Result<std::vector<IndexField>> read_signs(std::vector<IndexField> fields);
// Up to release 0.6.0, a sign was part of an index field's name. This spells such stored fields so
// that read_signs() keeps their meaning.
void quote_signs(std::vector<IndexField>* fields);

// Reads a list as a person types it: "age desc, name". A comma in quotes is part of a name.
std::vector<IndexField> read_field_list(std::string_view text);

// Whether dots alone do: each name is of letters, digits and "_", and does not begin with a digit.
bool has_plain_names(const SingularPath& path);

}  // namespace ashlar
