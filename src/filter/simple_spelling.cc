#include "filter/simple_spelling.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "document/json_number.h"
#include "document/utf8.h"
#include "filter/filter.h"
#include "filter/path_text.h"
#include "filter/text_spelling.h"

namespace ashlar {
namespace {

// More would be too deep, or is rare.
constexpr std::size_t kMaximumComparisons = 16;

bool is_blank(char byte) {
  return byte == ' ' || byte == '\t' || byte == '\r' || byte == '\n';
}
bool is_name_byte(char byte) {
  return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') || byte == '_' ||
         (byte >= '0' && byte <= '9') || static_cast<unsigned char>(byte) >= 0x80;
}

struct SimpleOperator {
  std::string_view sign;
  std::string_view name;  // in JSON, with its quotes
  FilterOperator op;
  bool is_negated = false;
};
// A sign comes before those that it starts with.
constexpr SimpleOperator kSimpleOperators[] = {
    {"==", R"("$eq")", FilterOperator::kEqual},
    {"=", R"("$eq")", FilterOperator::kEqual},
    {"!=", R"("$ne")", FilterOperator::kEqual, true},
    {"<>", R"("$ne")", FilterOperator::kEqual, true},
    {"<=", R"("$lte")", FilterOperator::kLessEqual},
    {">=", R"("$gte")", FilterOperator::kGreaterEqual},
    {"<", R"("$lt")", FilterOperator::kLess},
    {">", R"("$gt")", FilterOperator::kGreater},
};

// A function that returns false has met something that is not simple.
class SimpleReader {
 public:
  explicit SimpleReader(std::string_view text) : rest_(text) {}

  FilterNodePtr read() {
    if (!(take("{") ? read_members() : read_conjunction())) return nullptr;
    pass_blanks();
    if (!rest_.empty()) return nullptr;
    if (others_.empty()) return std::move(first_);
    others_.insert(others_.begin(), std::move(first_));
    return make_and(std::move(others_));
  }

 private:
  void pass_blanks() {
    while (!rest_.empty() && is_blank(rest_.front())) rest_.remove_prefix(1);
  }
  bool take_adjacent(std::string_view sign) {
    if (!rest_.starts_with(sign)) return false;
    rest_.remove_prefix(sign.size());
    return true;
  }
  [[gnu::always_inline]] bool take(std::string_view sign) {
    pass_blanks();
    return take_adjacent(sign);
  }
  std::string_view take_path() {
    const std::string_view path = rest_.substr(0, plain_path_size(rest_));
    rest_.remove_prefix(path.size());
    return path;
  }
  const SimpleOperator* take_operator(std::string_view SimpleOperator::* spelling) {
    pass_blanks();
    for (const SimpleOperator& each : kSimpleOperators) {
      if (take_adjacent(each.*spelling)) return &each;
    }
    return nullptr;
  }

  bool read_conjunction() {
    do {
      pass_blanks();
      const std::string_view path = take_path();
      if (path.empty() || is_reserved_word(path.substr(0, path.find('.')))) return false;
      const SimpleOperator* const op = take_operator(&SimpleOperator::sign);
      if (op == nullptr || !read_comparison(path, *op)) return false;
      pass_blanks();
    } while (rest_.size() > 3 && !is_name_byte(rest_[3]) && take("and"));
    return true;
  }

  // Behind the first brace. A name that comes twice is an error.
  bool read_members() {
    std::vector<std::string_view> earlier;
    while (take("\"")) {
      const std::string_view path = take_path();
      if (path.empty() || std::ranges::contains(earlier, path) || !take_adjacent("\"") ||
          !take(":"))
        return false;
      if (!(take("{") ? read_operators(path) : read_comparison(path, kSimpleOperators[0])))
        return false;
      if (!take(",")) return take("}");
      earlier.push_back(path);
    }
    return false;
  }

  bool read_operators(std::string_view path) {
    std::array<bool, std::size(kSimpleOperators)> was_read{};
    do {
      const SimpleOperator* const op = take_operator(&SimpleOperator::name);
      if (op == nullptr || std::exchange(was_read[op - kSimpleOperators], true) || !take(":") ||
          !read_comparison(path, *op))
        return false;
    } while (take(","));
    return take("}");
  }

  bool read_comparison(std::string_view path, const SimpleOperator& op) {
    std::optional<JsonValue> operand = read_value();
    if (!operand || others_.size() + 1 == kMaximumComparisons) return false;
    FilterNodePtr filter =
        make_comparison(op.op, SingularPath::parse(path).value(), *std::move(operand));
    (first_ == nullptr ? first_ : others_.emplace_back()) =
        op.is_negated ? make_not(std::move(filter)) : std::move(filter);
    return true;
  }

  std::optional<JsonValue> read_value() {
    if (take("\"")) return read_string();
    const auto end = std::find_if_not(rest_.begin(), rest_.end(), [](char byte) {
      return is_name_byte(byte) || byte == '-' || byte == '+' || byte == '.';
    });
    const auto size = static_cast<std::size_t>(end - rest_.begin());
    const std::string_view token = rest_.substr(0, size);
    rest_.remove_prefix(size);
    if (token == "true" || token == "false") return JsonValue::boolean(token == "true");
    if (token == "null") return JsonValue();
    return parse_number(token);
  }

  // Behind the quote; without escapes.
  std::optional<JsonValue> read_string() {
    const auto end = std::find_if(rest_.begin(), rest_.end(), [](char byte) {
      return byte == '"' || byte == '\\' || static_cast<unsigned char>(byte) < 0x20;
    });
    if (end == rest_.end() || *end != '"') return std::nullopt;
    const auto size = static_cast<std::size_t>(end - rest_.begin());
    std::string content(rest_.substr(0, size));
    rest_.remove_prefix(size + 1);
    if (!is_utf8(content)) return std::nullopt;
    return JsonValue::string(std::move(content));
  }

  std::string_view rest_;
  FilterNodePtr first_;  // of the comparisons
  std::vector<FilterNodePtr> others_;
};

}  // namespace

FilterNodePtr parse_simple_filter(std::string_view text) {
  return text.size() <= kMaximumFilterBytes ? SimpleReader(text).read() : nullptr;
}

}  // namespace ashlar
