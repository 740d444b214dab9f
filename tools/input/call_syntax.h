// Parses the subset of Python in which library calls are typed into the shell:
//
//   statement   [NAME =] expression [;] [# comment]
//   expression  string | number | True | False | None | NAME | [list] | (tuple) | {dict} | call
//   call        NAME[.NAME]...(expression, ..., NAME=expression, ...)
//
// Strings have Python's quotes, escapes and the prefixes r, b and u. JSON's true, false, null, \/
// and surrogate pairs are accepted too. A string does not span lines.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"

namespace ashlar::tools {

// The limits of one statement.
inline constexpr std::size_t kMaximumCallBytes = std::size_t{64} << 20;
inline constexpr std::size_t kMaximumCallValues = std::size_t{1} << 20;
inline constexpr int kMaximumCallDepth = 256;

struct Expression {
  enum class Kind : unsigned char { kString, kScalar, kName, kList, kDict, kCall };
  Kind kind = Kind::kScalar;
  // A string's bytes, a scalar's JSON, or the name of a variable or function: "db.get".
  std::string text;
  // Elements, a dict's keys and values in turn, or arguments.
  std::vector<Expression> items;
  // Of an argument that is given as NAME=expression.
  std::string keyword;
};

struct CallStatement {
  std::string target;  // the variable that is assigned; may be empty
  Expression value;
  std::size_t length = 0;  // bytes of the input that it takes
};

// The name, with its dots, that `text` starts with; empty if there is none.
std::string_view leading_name(std::string_view text);

// Parses the statement that `text` starts with.
//   kInvalidArgument  a syntax error, with its column.
//   kTooLarge         beyond one of the limits.
Result<CallStatement> parse_call(std::string_view text);

// Opening minus closing brackets, outside strings and comments. It adds up over lines.
int64_t bracket_balance(std::string_view text);

}  // namespace ashlar::tools
