// The keys that only the server reads: collections, databases 1 to 15, and the empty key.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "types/store.h"

namespace ashlar::redis {

// Calls visit(key) for those with a name in [from, to), in the order of databases and names, until
// it returns false. An empty `to` means no end. It scans all keys of the range.
using VisitServerKey = std::function<Result<bool>(Key key)>;
Status for_each_server_key(Store& store, std::string_view from, std::string_view to,
                           const VisitServerKey& visit);

// For messages: "key 'name'", or "key 'name' of database 3". A long name is cut.
std::string key_text(Key key);

}  // namespace ashlar::redis
