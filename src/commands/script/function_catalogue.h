// The libraries of functions, and their two records in a database (docs/FORMAT.md).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "types/store.h"

namespace ashlar::redis::script_commands {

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
  uint64_t id = 0;   // random; under it the Lua states keep the library
  std::string code;  // with its first line
  std::vector<Function> functions;
};
using Libraries = std::map<std::string, Library, std::less<>>;  // by name

// Whether it may name a library or a function.
bool is_function_name(std::string_view name);
inline constexpr char kBadFunctionName[] =
    "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least "
    "one character long";
// Reads the first line. The library has no id and no functions yet.
Result<Library> parse_library(std::string_view code);

// Threads: any; it does not change.
class FunctionCatalogue {
 public:
  struct Entry {
    const Library* library = nullptr;
    const Function* function = nullptr;
  };
  using Pointer = std::shared_ptr<const FunctionCatalogue>;

  // Fails with Redis's error if two functions have one name.
  static Result<Pointer> make(std::string stamp, Libraries libraries);
  // kCorruption if it is malformed. An empty record has no libraries.
  static Result<Pointer> decode(std::string_view record);
  std::string encode() const;

  const std::string& stamp() const { return stamp_; }
  const Libraries& libraries() const { return libraries_; }
  std::size_t function_count() const { return functions_.size(); }
  // By a name in any case; null if there is none.
  const Entry* find(std::string_view function) const;

 private:
  std::string stamp_;
  Libraries libraries_;
  std::map<std::string, Entry> functions_;  // by name in lower case
};

// Replaces the libraries of `old`, which was read from `store`. kTooLarge above the limit.
Status store_libraries(Store& store, const FunctionCatalogue& old, Libraries libraries);
// Stores a record from another shard, unless the store has that one or a later one.
Status store_newer_catalogue(Store& store, std::string_view record);

// The catalogues that were decoded last. It keeps two, since a snapshot or a shard may be behind.
//
// Threads: any.
class CatalogueCache {
 public:
  // The catalogue as `store` sees it.
  Result<FunctionCatalogue::Pointer> read(Store& store);

 private:
  Mutex mutex_;
  std::array<FunctionCatalogue::Pointer, 2> recent_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::redis::script_commands
