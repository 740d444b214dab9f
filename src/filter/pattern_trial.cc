#include "filter/pattern_trial.h"

#include <algorithm>
#include <string_view>

#include "base/cpu_time.h"
#include "filter/path_values.h"
#include "filter/pattern.h"

namespace ashlar {
namespace {

// Width times bytes of one piece: about a tenth of a second at worst.
constexpr std::size_t kStepsPerPiece = 5'000'000;

// Each function returns false as soon as the time is over.
class PatternTrial {
 public:
  explicit PatternTrial(int64_t allowed_ns) : deadline_ns_(thread_cpu_ns() + allowed_ns) {}

  bool try_filter(const FilterNode& filter, const JsonValue& document) {
    if (filter.pattern == nullptr && filter.op != FilterOperator::kAnyElement) {
      return std::ranges::all_of(filter.children, [&](const FilterNodePtr& child) {
        return try_filter(*child, document);
      });
    }
    bool in_time = true;
    visit_path_values(document, filter.path, [&](const JsonValue* value) {
      in_time = value == nullptr || try_condition(filter, *value);
      return !in_time;
    });
    return in_time;
  }

 private:
  bool try_condition(const FilterNode& condition, const JsonValue& value) {
    if (!value.is_array()) {
      return condition.pattern == nullptr || try_pattern(*condition.pattern, value);
    }
    return std::ranges::all_of(value.as_array(), [&](const JsonValue& element) {
      return condition.pattern != nullptr ? try_pattern(*condition.pattern, element)
                                          : try_filter(*condition.children.front(), element);
    });
  }

  bool try_pattern(const Pattern& pattern, const JsonValue& value) {
    if (!value.is_string()) return true;
    const std::string_view text = value.as_text();
    const std::size_t width = std::clamp<std::size_t>(pattern.width(), 1, kStepsPerPiece);
    const std::size_t piece_bytes = kStepsPerPiece / width;
    for (std::size_t at = 0; at < text.size(); at += piece_bytes) {
      const std::string_view piece = text.substr(at, piece_bytes);
      pattern.is_found_in(piece);
      steps_ += width * piece.size();
      if (steps_ < kStepsPerPiece / 2) continue;
      steps_ = 0;
      if (thread_cpu_ns() > deadline_ns_) return false;
    }
    return true;
  }

  const int64_t deadline_ns_;
  std::size_t steps_ = 0;  // since the clock was read
};

}  // namespace

bool patterns_are_fast(const FilterNode& filter, const JsonValue& document,
                       std::size_t text_bytes) {
  PatternTrial trial(kPatternTrialNs + kPatternTrialNsPerByte * static_cast<int64_t>(text_bytes));
  return trial.try_filter(filter, document);
}

}  // namespace ashlar
