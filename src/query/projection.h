// Parts of documents.
#pragma once

#include <string>

#include "document/json_value.h"
#include "query/query_spec.h"

namespace ashlar {

// Only the fields wanted, or all but those: a name chooses the member of an object and, in an
// array, of each object in it; a number chooses an element, unless objects in the array have a
// member of that name. Members keep their order. What is left of a document none of whose fields is
// wanted is {}.
JsonValue project(const JsonValue& document, const Projection& projection);

// The text of the same result, by copying members, if every path is one name. False if project()
// has to decide. `text` is a document.
bool project_by_copying(std::string_view text, const Projection& projection, std::string* out);

}  // namespace ashlar
