#include "table/cache/cached_values.h"

#include "base/hash.h"

namespace ashlar {
namespace {

// A record is the pointer's checksum, the key and the value.
std::string_view front_of(const ValuePointer& pointer) {
  return {reinterpret_cast<const char*>(&pointer.checksum), sizeof(pointer.checksum)};
}

// The hash itself stands for the key's entries in tables, which are asked for by the same get.
ValueCache::Name name_of(const ValuePointer& pointer, std::string_view key) {
  return {.subject = ~hash_key(key), .file_number = pointer.file_number, .offset = pointer.offset};
}

}  // namespace

std::optional<std::string_view> find_cached_value(ValueCache& cache, const ValuePointer& pointer,
                                                  std::string_view key, std::string* memory) {
  if (!cache.find(name_of(pointer, key), memory)) return std::nullopt;
  const std::string_view record = *memory;
  const std::string_view front = front_of(pointer);
  const bool is_the_one = record.size() == front.size() + key.size() + pointer.length &&
                          record.starts_with(front) && record.substr(front.size()).starts_with(key);
  if (!is_the_one) return std::nullopt;
  return record.substr(front.size() + key.size());
}

bool has_cached_value(const ValueCache& cache, const ValuePointer& pointer, std::string_view key) {
  return cache.has(name_of(pointer, key));
}

bool offer_value(ValueCache& cache, ValueCache::Occasion occasion, const ValuePointer& pointer,
                 std::string_view key, std::string_view value) {
  return cache.offer(name_of(pointer, key), occasion, {front_of(pointer), key, value});
}

}  // namespace ashlar
