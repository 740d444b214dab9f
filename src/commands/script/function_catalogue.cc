#include "commands/script/function_catalogue.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/try.h"
#include "commands/core/arguments.h"
#include "commands/core/errors.h"

namespace ashlar::redis::script_commands {
namespace {

constexpr std::size_t kStampBytes = 16;

// The time keeps the order among shards that were restored from backups of different ages.
std::string next_stamp(std::string_view old, uint64_t now_ms) {
  const uint64_t version = std::max(order_prefix64(old) + 1, now_ms);
  std::string stamp;
  for (int shift = 56; shift >= 0; shift -= 8) stamp.push_back(static_cast<char>(version >> shift));
  append_fixed(&stamp, random_number());
  return stamp;
}

Library decode_library(ByteReader& in) {
  Library library;
  library.name = in.prefixed();
  library.id = in.fixed<uint64_t>();
  library.code = in.prefixed();
  for (uint64_t count = in.varint(); count > 0 && in.ok(); --count) {
    Function& function = library.functions.emplace_back();
    function.name = in.prefixed();
    function.flags = in.fixed<uint8_t>();
    if (in.fixed<uint8_t>() != 0) function.description = in.prefixed();
  }
  return library;
}

Status write_catalogue(Store& store, std::string_view record) {
  ASHLAR_TRY(store.write(kFunctionCatalogueKey, record));
  return store.write(kFunctionStampKey, record.substr(0, kStampBytes));
}

// Empty if there is none.
Result<std::string> read_function_record(Store& store, std::string_view key) {
  std::string record;
  ASHLAR_TRY_ASSIGN(const bool exists, store.read(key, &record));
  return exists ? std::move(record) : std::string();
}

}  // namespace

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

Result<FunctionCatalogue::Pointer> FunctionCatalogue::make(std::string stamp, Libraries libraries) {
  const auto catalogue = std::make_shared<FunctionCatalogue>();
  catalogue->stamp_ = std::move(stamp);
  catalogue->libraries_ = std::move(libraries);
  for (const auto& [name, library] : catalogue->libraries_) {
    for (const Function& function : library.functions) {
      const Entry entry{&library, &function};
      if (!catalogue->functions_.emplace(to_lower(function.name), entry).second) {
        return command_error("ERR Function " + excerpt(function.name) + " already exists");
      }
    }
  }
  return Pointer(catalogue);
}

Result<FunctionCatalogue::Pointer> FunctionCatalogue::decode(std::string_view record) {
  if (record.empty()) return make({}, {});
  ByteReader in(record);
  const std::string_view stamp = in.bytes(kStampBytes);
  Libraries libraries;
  bool has_first_lines = true;
  while (in.ok() && in.left() > 0) {
    Library library = decode_library(in);
    has_first_lines = has_first_lines && library.code.find('\n') != std::string::npos;
    Library& place = libraries[library.name];
    place = std::move(library);
  }
  Result<Pointer> catalogue = make(std::string(stamp), std::move(libraries));
  if (in.ok() && has_first_lines && catalogue.ok()) return catalogue;
  return Status::corruption("the record of the function libraries is malformed");
}

std::string FunctionCatalogue::encode() const {
  std::string record = stamp_;
  for (const auto& [name, library] : libraries_) {
    append_prefixed(&record, name);
    append_fixed(&record, library.id);
    append_prefixed(&record, library.code);
    append_varint(&record, library.functions.size());
    for (const Function& function : library.functions) {
      append_prefixed(&record, function.name);
      append_fixed(&record, function.flags);
      append_fixed<uint8_t>(&record, function.description ? 1 : 0);
      if (function.description) append_prefixed(&record, *function.description);
    }
  }
  return record;
}

const FunctionCatalogue::Entry* FunctionCatalogue::find(std::string_view function) const {
  const auto found = functions_.find(to_lower(function));
  return found == functions_.end() ? nullptr : &found->second;
}

Status store_libraries(Store& store, const FunctionCatalogue& old, Libraries libraries) {
  ASHLAR_TRY_ASSIGN(
      const FunctionCatalogue::Pointer catalogue,
      FunctionCatalogue::make(next_stamp(old.stamp(), store.now_ms()), std::move(libraries)));
  const std::string record = catalogue->encode();
  if (record.size() <= kMaximumCatalogueBytes) return write_catalogue(store, record);
  return Status::too_large("the function libraries would have more than " +
                           std::to_string(kMaximumCatalogueBytes) + " bytes together");
}

Status store_newer_catalogue(Store& store, std::string_view record) {
  ASHLAR_TRY_ASSIGN(const std::string stamp, read_function_record(store, kFunctionStampKey));
  return record.substr(0, kStampBytes) > stamp ? write_catalogue(store, record) : Status();
}

Result<FunctionCatalogue::Pointer> CatalogueCache::read(Store& store) {
  ASHLAR_TRY_ASSIGN(const std::string stamp, read_function_record(store, kFunctionStampKey));
  {
    const Locked lock(mutex_);
    for (const FunctionCatalogue::Pointer& known : recent_) {
      if (known != nullptr && known->stamp() == stamp) return known;
    }
  }
  ASHLAR_TRY_ASSIGN(const std::string record, read_function_record(store, kFunctionCatalogueKey));
  ASHLAR_TRY_ASSIGN(FunctionCatalogue::Pointer catalogue, FunctionCatalogue::decode(record));
  const Locked lock(mutex_);
  recent_[1] = std::exchange(recent_[0], catalogue);
  return catalogue;
}

}  // namespace ashlar::redis::script_commands
