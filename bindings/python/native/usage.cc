#include "usage.h"

#include "convert.h"

namespace ashlar::python {
namespace {

PyObject* show_function = nullptr;
PyObject* get_surrounding = nullptr;

}  // namespace

void import_warnings() {
  const Ref warnings(PyImport_ImportModule("ashlar._warnings"));
  show_function = Ref(PyObject_GetAttrString(warnings.get(), "show")).release();
  const Ref surrounding(PyObject_GetAttrString(warnings.get(), "SURROUNDING"));
  get_surrounding = Ref(PyObject_GetAttrString(surrounding.get(), "get")).release();
}

void show(const Warning& warning) {
  call_function(show_function, make_number(static_cast<uint64_t>(warning.kind)).get(),
                make_str(warning.problem).get(), make_str(warning.advice).get());
}

void check_duration(std::chrono::duration<double> duration) {
  constexpr std::chrono::years kSinceEpochIn2020{50}, kMargin{2};
  if (duration < kSinceEpochIn2020 ||
      std::chrono::abs(duration - std::chrono::system_clock::now().time_since_epoch()) > kMargin)
    return;
  show({Warning::Kind::kArgument,
        "a number that looks like a timestamp is taken as seconds from now",
        "pass a duration, or give expire() a datetime"});
}

Ref surrounding_transactions() {
  return Ref(PyObject_CallNoArgs(get_surrounding));
}

}  // namespace ashlar::python
