// Reads a chunked string (base/chunked_string.h) that a transaction has changed.
#pragma once

#include <string>
#include <string_view>

#include "ashlar/status.h"

namespace ashlar {

class TransactionState;

// The whole string with that head, of the chunks that the transaction sees.
Status read_written_string(TransactionState& transaction, std::string_view head,
                           std::string* value);

}  // namespace ashlar
