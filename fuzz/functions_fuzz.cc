// The first line of a library, and the record of all libraries.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "commands/script/function_catalogue.h"
#include "fuzz.h"
#include "types/function_libraries.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, std::size_t size) {
  namespace scripts = ashlar::redis::script_commands;
  using ashlar::redis::LibraryRecord;
  const std::string_view bytes = ashlar::fuzz_input(data, size);
  if (const auto library = scripts::parse_library(bytes); library.ok()) {
    ASHLAR_CHECK(scripts::is_function_name(library->name) && library->code == bytes);
  }
  ASHLAR_CHECK(ashlar::redis::library_name_in(bytes).find('\n') == std::string_view::npos);
  if (const auto decoded = LibraryRecord::decode(bytes); decoded.ok()) {
    const std::string record = decoded->encode();
    const auto again = LibraryRecord::decode(record);
    ASHLAR_CHECK(again.ok() && again->encode() == record);
  }
  return 0;
}
