// Gives the library's warnings to _warnings.py. All functions need the GIL.
#pragma once

#include <chrono>
#include <string_view>
#include <vector>

#include "ashlar/warnings.h"
#include "python.h"

namespace ashlar::python {

// Must be called once before the others.
void import_warnings();
void show(const Warning& warning);
// Returns work(), after showing the warnings of its calls. Showing one may switch greenlets, so the
// scope ends first.
template <typename Work>
auto showing_warnings(const Work& work) {
  std::vector<Warning> warnings;
  auto result = [&] {
    WarningScope scope(Dialect::kSigned);
    auto own_result = work();
    warnings.swap(scope.warnings());
    return own_result;
  }();
  for (const Warning& warning : warnings) show(warning);
  return result;
}
// Warns of a duration that is probably a time since 1970.
void check_duration(std::chrono::duration<double> duration);
// Returns the value of SURROUNDING.
Ref surrounding_transactions();

}  // namespace ashlar::python
