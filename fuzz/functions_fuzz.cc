// The first line of a library, and the record of all libraries.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "commands/script/function_catalogue.h"
#include "fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, std::size_t size) {
  namespace scripts = ashlar::redis::script_commands;
  const std::string_view bytes = ashlar::fuzz_input(data, size);
  if (const auto library = scripts::parse_library(bytes); library.ok()) {
    ASHLAR_CHECK(scripts::is_function_name(library->name) && library->code == bytes);
  }
  if (const auto catalogue = scripts::FunctionCatalogue::decode(bytes); catalogue.ok()) {
    const std::string record = (*catalogue)->encode();
    const auto again = scripts::FunctionCatalogue::decode(record);
    ASHLAR_CHECK(again.ok() && (*again)->encode() == record);
  }
  return 0;
}
