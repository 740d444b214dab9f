#include "read/value_size_limit.h"

#include <string>
#include <utility>

namespace ashlar {

ValueSizeLimit::ValueSizeLimit(uint64_t bytes)
    : outer_(std::exchange(innermost_, this)), bytes_(bytes) {}

ValueSizeLimit::~ValueSizeLimit() {
  innermost_ = outer_;
}

Status ValueSizeLimit::refuse() {
  innermost_->was_exceeded_ = true;
  return Status::too_large("a value has more than " + std::to_string(innermost_->bytes_) +
                           " bytes");
}

}  // namespace ashlar
