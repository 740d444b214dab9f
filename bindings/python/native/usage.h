// Gives the library's warnings to _warnings.py. All functions need the GIL.
#pragma once

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "ashlar/warnings.h"
#include "ashlar/write_hold.h"
#include "python.h"

namespace ashlar::python {

// Must be called once before the others.
void import_warnings();
void show(const Warning& warning);
// Returns work(), after showing the warnings of its calls. Showing one may raise an exception, so a
// write that has warnings is held back, and runs after them. It may also switch greenlets, so the
// scope ends first.
template <typename Work>
auto showing_warnings(const Work& work) {
  std::vector<Warning> shown;
  for (;;) {
    std::vector<Warning> warnings;
    bool was_held = false;
    auto result = [&] {
      WarningScope scope(Dialect::kSigned);
      WriteHold hold(shown.empty());  // NOLINT(misc-const-correctness): the library changes it
      auto own_result = work();
      warnings.swap(scope.warnings());
      was_held = hold.has_held();
      return own_result;
    }();
    for (const Warning& warning : warnings) {
      if (std::ranges::count(shown, warning.problem, &Warning::problem) == 0) show(warning);
    }
    if (!was_held) return result;
    shown = std::move(warnings);
  }
}

}  // namespace ashlar::python
