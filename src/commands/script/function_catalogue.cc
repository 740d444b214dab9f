#include "commands/script/function_catalogue.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/try.h"
#include "commands/core/arguments.h"
#include "commands/core/errors.h"

namespace ashlar::redis::script_commands {

bool is_function_name(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
  });
}

Result<Library> parse_library(std::string_view code) {
  constexpr std::size_t kMaximumFirstLineBytes = 4096;
  if (!code.starts_with("#!")) return command_error("ERR Missing library metadata");
  const std::size_t line_end = code.find('\n');
  if (line_end > kMaximumFirstLineBytes) return command_error("ERR Invalid library metadata");
  const std::vector<std::string_view> words = split_words(code.substr(0, line_end));
  std::optional<std::string_view> name;
  for (const std::string_view word : Arguments(words).subspan(1)) {
    if (!is_word(word.substr(0, 5), "name=")) {
      return command_error("ERR Invalid metadata value given: " + excerpt(word));
    }
    if (name) {
      return command_error("ERR Invalid metadata value, name argument was given multiple times");
    }
    name = word.substr(5);
  }
  if (!name) return command_error("ERR Library name was not given");
  if (name->size() >= 2 && name->front() == name->back() && name->find_first_of("\"'") == 0) {
    name = name->substr(1, name->size() - 2);
  }
  if (!is_function_name(*name)) return command_error(kBadFunctionName);
  if (!is_word(words[0], "#!lua")) {
    return command_error("ERR Engine '" + excerpt(words[0].substr(2)) + "' not found");
  }
  return Library{std::string(*name), 0, std::string(code), {}};
}

Result<FunctionCatalogue::Pointer> FunctionCatalogue::make(LibraryRecord record) {
  const auto catalogue = std::make_shared<FunctionCatalogue>();
  catalogue->record_ = std::move(record);
  for (const auto& [name, library] : catalogue->libraries()) {
    if (library.functions.empty()) catalogue->has_imports_ = true;
    for (const Function& function : library.functions) {
      const Entry entry{&library, &function};
      if (!catalogue->functions_.emplace(to_lower(function.name), entry).second) {
        return command_error("ERR Function " + excerpt(function.name) + " already exists");
      }
    }
  }
  return Pointer(catalogue);
}

const FunctionCatalogue::Entry* FunctionCatalogue::find(std::string_view function) const {
  const auto found = functions_.find(to_lower(function));
  return found == functions_.end() ? nullptr : &found->second;
}

Status store_libraries(Store& store, const FunctionCatalogue& old, Libraries libraries) {
  LibraryRecord record{old.stamp(), std::move(libraries)};
  ASHLAR_TRY(FunctionCatalogue::make(record).status());
  return store_changed_libraries(store, std::move(record));
}

Result<FunctionCatalogue::Pointer> CatalogueCache::read(Store& store) {
  ASHLAR_TRY_ASSIGN(const std::string stamp, read_function_stamp(store));
  {
    const Locked lock(mutex_);
    for (const FunctionCatalogue::Pointer& known : recent_) {
      if (known != nullptr && known->stamp() == stamp) return known;
    }
  }
  ASHLAR_TRY_ASSIGN(LibraryRecord record, LibraryRecord::read(store));
  ASHLAR_TRY_ASSIGN(FunctionCatalogue::Pointer catalogue,
                    FunctionCatalogue::make(std::move(record)));
  const Locked lock(mutex_);
  recent_[1] = std::exchange(recent_[0], catalogue);
  return catalogue;
}

}  // namespace ashlar::redis::script_commands
