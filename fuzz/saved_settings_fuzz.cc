// The file of CONFIG REWRITE: whatever is accepted is written and read back unchanged.
#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "fuzz.h"
#include "server/state/saved_settings.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, std::size_t size) {
  namespace redis = ashlar::redis;
  const auto changes = redis::parse_setting_changes(ashlar::fuzz_input(data, size));
  if (!changes.ok()) return 0;
  const auto again = redis::parse_setting_changes(redis::encode_setting_changes(*changes));
  ASHLAR_CHECK(again.ok() && *again == *changes);
  return 0;
}
