// Writes a document back that a program has read into a type of its own, and loses nothing that the
// type lacks. modify() uses this in every language.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "ashlar/database.h"

#pragma GCC visibility push(default)
namespace ashlar {

// `before` is the JSON text of the value that was read from `stored`, and `after` its text after
// the changes. Returns `after` with the members that `before` lacks, at any depth. Unchanged values
// keep their stored text. An array's element is recognised by a member that identifies it, by its
// whole value, or else by its place.
// `as_read`, if given, makes `before` of any document. A member that would change what it makes of
// the result is not unknown, and is dropped.
Result<std::string> rewritten_document(
    std::string_view stored, std::string_view before, std::string_view after,
    const std::function<std::string(std::string_view)>& as_read = {});

namespace document_internal {

// The keys of which a transaction has read only a part, each with a tag of the type that read it.
using PartialReads = std::set<std::pair<std::string, const void*>>;
// Null for a read-only transaction, and for a thread whose calls on the database join none.
std::shared_ptr<PartialReads> partial_reads(const Database& database);
std::shared_ptr<PartialReads> partial_reads(const Transaction& transaction);

}  // namespace document_internal
}  // namespace ashlar
#pragma GCC visibility pop
