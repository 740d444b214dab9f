#include "tools/import/key_numbers.h"

#include <algorithm>
#include <charconv>

#include "base/try.h"
#include "tools/input/interrupt.h"

namespace ashlar::tools {

Status KeyNumbers::skip_used(Backend& db) {
  for (const char digit : std::string_view("123456789")) {
    const KeyRange keys = db.db().keys(prefix_ + digit, {});
    for (const std::string_view key : keys) {
      if (interrupted()) return interrupted_error();
      // Numbers beyond int64_t stay 0 here, so that counting cannot overflow.
      int64_t number = 0;
      const char* const end = key.data() + key.size();
      if (std::from_chars(&key[prefix_.size()], end, number).ptr != end) continue;
      last_ = std::max(last_, static_cast<uint64_t>(number));
    }
    ASHLAR_TRY(keys.status());
  }
  return {};
}

}  // namespace ashlar::tools
