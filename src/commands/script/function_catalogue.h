// The libraries of functions as the server uses them: checked, and searchable by function.
#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/mutex.h"
#include "types/function_libraries.h"

namespace ashlar::redis::script_commands {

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
  static Result<Pointer> make(LibraryRecord record);

  const std::string& stamp() const { return record_.stamp; }
  const Libraries& libraries() const { return record_.libraries; }
  std::size_t function_count() const { return functions_.size(); }
  // Whether a library has not been run since its import.
  bool has_imports() const { return has_imports_; }
  // By a name in any case; null if there is none.
  const Entry* find(std::string_view function) const;

 private:
  LibraryRecord record_;
  bool has_imports_ = false;
  std::map<std::string, Entry> functions_;  // by name in lower case
};

// Replaces the libraries of `old`, which was read from `store`. kTooLarge above the limit.
Status store_libraries(Store& store, const FunctionCatalogue& old, Libraries libraries);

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
