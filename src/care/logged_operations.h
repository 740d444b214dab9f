// The operations of a commit in the WAL, and their huge values.
#pragma once

#include <string>
#include <string_view>

#include "base/operation.h"
#include "env/env.h"

namespace ashlar {

// Removes the first of verified operations, of which there must be one.
inline Operation take_operation(std::string_view* operations) {
  // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): operations know their lengths
  const char* const bytes = operations->data();
  operations->remove_prefix(trusted_operation_bytes(bytes));
  return decode_trusted_operation(bytes);
}

// The value of a set whose `value_is_pointer`, in the WAL of the database in `folder`.
//   kNotFound  its file is gone.
Status read_logged_value(Env& env, const std::string& folder, const Operation& set,
                         std::string* value);

}  // namespace ashlar
