// The parts of get_collection() that do not depend on where the collection is stored.
#pragma once

#include <string_view>

#include "ashlar/collection.h"
#include "ashlar/result.h"

namespace ashlar {

// `name` is a type as the command TYPE spells it. The errors are those of get_collection().
Result<CollectionValue::Type> collection_type(std::string_view key, std::string_view name);
// Sorts the elements of a hash or a set.
void put_in_order(CollectionValue* collection);

}  // namespace ashlar
