#include "types/function_libraries.h"

#include <algorithm>
#include <random>
#include <utility>

#include "base/coding.h"
#include "base/try.h"
#include "types/format_record.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kFunctionStampBytes = 16;

// The time keeps the order among shards that were restored from backups of different ages.
std::string next_function_stamp(std::string_view old, uint64_t now_ms) {
  std::string stamp;
  append_fixed(&stamp, __builtin_bswap64(std::max(order_prefix64(old) + 1, now_ms)));
  std::random_device device;
  append_fixed(&stamp, std::uniform_int_distribution<uint64_t>()(device));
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
  return store.write(kFunctionStampKey, record.substr(0, kFunctionStampBytes));
}

// Empty if there is none.
Result<std::string> read_function_record(Store& store, std::string_view key) {
  std::string record;
  ASHLAR_TRY_ASSIGN(const bool exists, store.read(key, &record));
  return exists ? std::move(record) : std::string();
}

}  // namespace

Result<LibraryRecord> LibraryRecord::decode(std::string_view record) {
  LibraryRecord decoded;
  if (record.empty()) return decoded;
  ByteReader in(record);
  decoded.stamp = in.bytes(kFunctionStampBytes);
  bool has_first_lines = true;
  while (in.ok() && in.left() > 0) {
    Library library = decode_library(in);
    has_first_lines = has_first_lines && library.code.find('\n') != std::string::npos;
    Library& place = decoded.libraries[library.name];
    place = std::move(library);
  }
  if (in.ok() && has_first_lines) return decoded;
  return Status::corruption("the record of the function libraries is malformed");
}

Result<LibraryRecord> LibraryRecord::read(Store& store) {
  ASHLAR_TRY_ASSIGN(const std::string record, read_function_record(store, kFunctionCatalogueKey));
  return decode(record);
}

std::string LibraryRecord::encode() const {
  std::string record = stamp;
  for (const auto& [name, library] : libraries) {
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

Result<std::string> read_function_stamp(Store& store) {
  return read_function_record(store, kFunctionStampKey);
}

Status store_changed_libraries(Store& store, LibraryRecord record) {
  record.stamp = next_function_stamp(record.stamp, store.now_ms());
  const std::string bytes = record.encode();
  if (bytes.size() <= kMaximumCatalogueBytes) return write_catalogue(store, bytes);
  return Status::too_large("the function libraries would have more than " +
                           std::to_string(kMaximumCatalogueBytes) + " bytes together");
}

Status store_newer_catalogue(Store& store, std::string_view record) {
  ASHLAR_TRY_ASSIGN(const std::string stamp, read_function_stamp(store));
  return record.substr(0, kFunctionStampBytes) > stamp ? write_catalogue(store, record) : Status();
}

std::string_view library_name_in(std::string_view code) {
  const std::size_t line_end = code.find('\n');
  const std::size_t equals = code.find('=');  // the name is the only setting
  if (!code.starts_with("#!") || line_end == std::string_view::npos || equals > line_end) return {};
  std::string_view name = code.substr(equals + 1);
  if (name.starts_with('"') || name.starts_with('\'')) name.remove_prefix(1);
  return name.substr(0, name.find_first_of("\"' \t\r\n"));
}

Status import_library(Store& store, std::string_view code) {
  const std::string name(library_name_in(code));
  if (name.empty()) return Status::unsupported("the first line has no name");
  ASHLAR_TRY_ASSIGN(LibraryRecord record, LibraryRecord::read(store));
  Library& library = record.libraries[name];
  if (library.code == code) return {};
  ASHLAR_TRY_ASSIGN(const bool has_format, store.try_format(kFunctionFormat));
  if (!has_format) return Status::unsupported(format_refusal("a library", kFunctionFormat));
  library = {name, 0, std::string(code), {}};
  return store_changed_libraries(store, std::move(record));
}

}  // namespace ashlar::redis
