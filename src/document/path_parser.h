// Reads the text of a JSONPath (RFC 9535, its whole grammar and its rules of types).
#pragma once

#include <string_view>

#include "ashlar/result.h"
#include "ashlar/status.h"
#include "document/path_functions.h"
#include "document/path_query.h"
#include "document/path_scanner.h"

namespace ashlar {

// Deepest nesting of filters, parentheses and calls, and segments of a path with all the queries in
// it. Together with kMaximumJsonDepth they bound the stack that an evaluation takes.
inline constexpr int kMaximumPathNesting = 32;
inline constexpr int kMaximumPathSegments = 1000;

enum class PathDialect : unsigned char {
  kRfc9535,
  // As RedisJSON reads paths. A name needs quotes only if it has a blank or a sign of the grammar,
  // a dot may precede a bracket, and any query may be compared: it has a value if it selects
  // exactly one. `a =~ b` searches for an RE2 expression. There are no functions.
  kRedisJson,
};

class PathParser {
 public:
  // The text must stay where it is. For `allow_digits` see SingularPath::parse_with_digits().
  explicit PathParser(std::string_view text, bool allow_digits = false)
      : text_(text), scanner_(text), allow_digits_(allow_digits) {}
  PathParser(std::string_view text, PathDialect dialect)
      : text_(text), scanner_(text), allow_digits_(false), dialect_(dialect) {}

  // A whole path that begins with $.
  Result<PathQuery> parse();
  // The same, but "$." in front may be missing: address.city
  Result<PathQuery> parse_shorthand();

 private:
  // Every taking function is behind what it took when it returns, blanks that follow not included.
  Status take_segments(PathQuery* query);
  Result<PathSegment> take_segment();
  Status take_unquoted_name(PathSelector* selector);
  Status take_brackets(PathSegment* segment);
  Result<PathSelector> take_selector();
  Result<PathSelector> take_index_or_slice();
  Status take_slice_end(PathSelector* selector);

  Result<PathFilter> take_filter();
  Result<PathFilter> take_conjunction();
  Result<PathFilter> take_term();
  Result<PathFilter> take_parentheses();
  Result<PathFilter> take_test_or_comparison(bool test_only);
  Result<PathFilter> take_pattern_test(PathOperand text);
  Status make_comparable(PathOperand* operand, std::size_t offset) const;
  Result<PathOperand> take_operand();
  Result<PathOperand> take_query_operand();
  Result<PathOperand> take_call(std::size_t start, std::string_view name);
  Status take_arguments(PathCall* call);
  Status check_argument(const PathOperand& argument, PathType wanted, std::size_t offset) const;
  Status check_test(const PathOperand& operand, std::size_t offset) const;
  Status check_comparable(const PathOperand& operand, std::size_t offset) const;
  Status enter();
  bool is_redis_json() const { return dialect_ == PathDialect::kRedisJson; }

  std::string_view text_;
  PathScanner scanner_;
  bool allow_digits_;
  int nesting_ = 0;
  int segments_ = 0;
  PathDialect dialect_ = PathDialect::kRfc9535;
};

}  // namespace ashlar
