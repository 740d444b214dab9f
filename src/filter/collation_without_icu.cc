// Replaces collation.cc in a build with ASHLAR_ICU=OFF, which refuses every collation.
#include <utility>

#include "base/check.h"
#include "filter/collation.h"

namespace ashlar {

Status require_icu(std::string_view feature) {
  return Status::unsupported(std::string(feature) +
                             " needs ICU, and this Ashlar was built with ASHLAR_ICU=OFF");
}

struct Collation::Rules {};

Collation::Collation(std::unique_ptr<const Rules> rules, std::string version)
    : rules_(std::move(rules)), version_(std::move(version)) {}

Collation::~Collation() = default;

const Collation& Collation::ignoring_case() {
  // Never destroyed: static objects may still query.
  static const auto* const rules = new Collation(nullptr, "");
  return *rules;
}

Result<std::shared_ptr<const Collation>> Collation::open(const std::string& locale) {
  return require_icu("collation '" + locale + "'");
}

// NOLINTNEXTLINE(readability-convert-member-functions-to-static)
std::string Collation::sort_key(std::string_view) const {
  check_failed("require_icu()", __FILE__, __LINE__);
}

}  // namespace ashlar
