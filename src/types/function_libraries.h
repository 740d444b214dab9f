// The libraries of functions, and their two records in a database (docs/internals/FORMAT.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "types/store.h"

namespace ashlar::redis {

inline constexpr uint64_t kFunctionFormat = 5;
inline constexpr std::size_t kMaximumCatalogueBytes = std::size_t{8} << 20;
// The record of all libraries begins with its stamp, which is also stored alone, so that FCALL
// reads little. Every change gives it a new stamp, which sorts after the one before.
inline constexpr std::string_view kFunctionCatalogueKey{"\xff\xff\x1el"};
inline constexpr std::string_view kFunctionStampKey{"\xff\xff\x1es"};

struct Function {
  enum Flag : uint8_t { kNoWrites = 1, kNoCluster = 8 };  // see kScriptFlags

  std::string name;
  std::optional<std::string> description;
  uint8_t flags = 0;
};

struct Library {
  std::string name;
  uint64_t id = 0;                  // random; under it the Lua states keep the library
  std::string code;                 // with its first line
  std::vector<Function> functions;  // empty after import_library(), which has no Lua
};
using Libraries = std::map<std::string, Library, std::less<>>;  // by name

struct LibraryRecord {
  // kCorruption if it is malformed. An empty record has no libraries.
  static Result<LibraryRecord> decode(std::string_view record);
  static Result<LibraryRecord> read(Store& store);
  std::string encode() const;

  std::string stamp;
  Libraries libraries;
};

// Empty if no library was ever stored.
Result<std::string> read_function_stamp(Store& store);
// Stores the libraries under a stamp after record.stamp. kTooLarge above the limit.
Status store_changed_libraries(Store& store, LibraryRecord record);
// Stores a record from another shard, unless the store has that one or a later one.
Status store_newer_catalogue(Store& store, std::string_view record);

// The name in the first line, without quotes and unchecked. Empty if there is none.
std::string_view library_name_in(std::string_view code);
// Adds or replaces a library without running it; the server does so when it is first used.
//   kUnsupported  the code has no name, or the database cannot take the format version.
//   kTooLarge     the libraries exceed their limit.
Status import_library(Store& store, std::string_view code);

}  // namespace ashlar::redis
