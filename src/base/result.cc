#include "ashlar/result.h"

#include <cstdio>
#include <cstdlib>

#include "ashlar/arguments.h"
#include "ashlar/error.h"

namespace ashlar {

void end_for_missing_value(const Status& status) noexcept {
  std::fprintf(stderr, "ashlar: value of a failed Result: %s\n", status.to_string().c_str());
  std::abort();
}

void argument_internal::refuse(std::string_view problem) {
  throw Error(Status::invalid_argument(std::string(problem)));
}

}  // namespace ashlar
