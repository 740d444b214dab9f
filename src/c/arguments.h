// Checks C arguments and converts them to those of the C++ API. Errors are kInvalidArgument, or
// kTooLarge for a size beyond every limit; `name` is the argument's name for the message.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "c/handles.h"

namespace ashlar::c {

// Of fields, changes or aggregates. It catches a negative count before the array is read.
inline constexpr std::size_t kMaximumArrayElements = std::size_t{1} << 20;

Status null_argument(const char* name);
Status check_process(const Registration& handle);

Result<Database*> use(ashlar_db* db);
Result<Transaction*> use(ashlar_txn* txn);
Result<std::reference_wrapper<const Batch>> use(const ashlar_batch* batch);

Result<std::string_view> bytes(const void* data, std::size_t size, const char* name);
// Null with a size of 0 is nullopt.
Result<std::optional<std::string_view>> optional_bytes(const void* data, std::size_t size,
                                                       const char* name);
Result<std::string_view> text(const char* data, const char* name);
// Null is empty.
std::string_view optional_text(const char* data);

template <typename Element>
Result<std::span<const Element>> array(const Element* data, std::size_t count, const char* name) {
  if (data == nullptr && count != 0) return null_argument(name);
  if (count > kMaximumArrayElements) {
    return Status::too_large(std::string(name) + " has " + std::to_string(count) + " elements");
  }
  return std::span(data, count);
}

// Checks a constant of an enumeration that runs from 0 to `last`.
Status check_constant(int value, int last, const char* name);
Result<std::optional<Durability>> durability(int value);
Result<std::chrono::milliseconds> duration(int64_t ms, const char* name);
Result<std::vector<IndexField>> index_fields(const ashlar_field* fields, std::size_t count,
                                             const char* name);

// The caller's options, or zeroed ones.
template <typename Given>
Given or_defaults(const Given* options) {
  return options != nullptr ? *options : Given{};
}
inline uint64_t limit_or_all(uint64_t limit) {
  return limit == 0 ? UINT64_MAX : limit;
}
inline const Snapshot* snapshot_of(const ashlar_snapshot* snapshot) {
  return snapshot != nullptr ? snapshot->snapshot.get() : nullptr;
}

Result<Options> open_options(const ashlar_options& given);
Database::MemoryOptions memory_options(const ashlar_memory_options& given);
Result<ReadOptions> read_options(const ashlar_snapshot* snapshot);
Result<WriteOptions> write_options(const ashlar_write_options* options);

}  // namespace ashlar::c
