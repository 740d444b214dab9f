// The server's hashes, lists, sets and sorted sets.
#include <algorithm>
#include <cstdlib>
#include <utility>

#include "c/arguments.h"
#include "c/boundary.h"

namespace ashlar::c {
namespace {

static_assert(ASHLAR_SORTED_SET == static_cast<int>(CollectionValue::Type::kSortedSet));

// One block holds the collection, then its elements, and then their bytes.
Result<ashlar_collection*> collection_for_caller(const CollectionValue& value) {
  const std::size_t count = value.elements.size();
  std::size_t size = sizeof(ashlar_collection) + count * sizeof(ashlar_element);
  for (const auto& element : value.elements)
    size += element.member.size() + element.value.size() + 2;
  auto* const collection = static_cast<ashlar_collection*>(std::malloc(size));
  if (collection == nullptr) return Status::out_of_memory("no memory for the collection");
  auto* next = reinterpret_cast<ashlar_element*>(collection + 1);
  *collection = {static_cast<int>(value.type), count, next};
  auto* end = reinterpret_cast<char*>(next + count);
  const auto append = [&end](const std::string& part) {
    return std::exchange(end, std::copy_n(part.c_str(), part.size() + 1, end));
  };
  for (const auto& element : value.elements) {
    *next++ = {append(element.member), element.member.size(), append(element.value),
               element.value.size(), element.score};
  }
  return collection;
}

}  // namespace

#pragma GCC visibility push(default)
extern "C" ashlar_status ashlar_get_collection(ashlar_db* db, const ashlar_snapshot* snapshot,
                                               const void* key, size_t key_size,
                                               ashlar_collection** collection) {
  return produce(collection, [&]() -> Result<ashlar_collection*> {
    ASHLAR_TRY_ASSIGN(const CollectionValue value,
                      call(&Database::get_collection, use(db), bytes(key, key_size, "key"),
                           read_options(snapshot)));
    return collection_for_caller(value);
  });
}
#pragma GCC visibility pop

}  // namespace ashlar::c
