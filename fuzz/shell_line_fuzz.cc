// A line of the shell, as a library call, as the words of a command and as a time. What the call
// parser accepts has balanced brackets and valid scalars. Any bytes survive being printed and typed
// back.
#include <chrono>
#include <string>
#include <vector>

#include "fuzz.h"
#include "tools/format/json_text.h"
#include "tools/format/text.h"
#include "tools/input/backslashes.h"
#include "tools/input/call_syntax.h"
#include "tools/input/moments.h"
#include "tools/input/words.h"

namespace ashlar::shell_line_fuzz {
namespace {

using Kind = tools::Expression::Kind;

void check_expression(const tools::Expression& expression) {
  ASHLAR_CHECK(expression.kind != Kind::kScalar || tools::is_json(expression.text));
  ASHLAR_CHECK(expression.kind != Kind::kDict || expression.items.size() % 2 == 0);
  for (const tools::Expression& item : expression.items) check_expression(item);
}

void check_call(std::string_view text) {
  const auto statement = tools::parse_call(text);
  if (!statement.ok()) {
    ASHLAR_CHECK(statement.status().is(StatusCode::kInvalidArgument) ||
                 statement.status().is(StatusCode::kTooLarge));
    return;
  }
  ASHLAR_CHECK(statement->length > 0 && statement->length <= text.size());
  ASHLAR_CHECK(tools::bracket_balance(text.substr(0, statement->length)) == 0);
  check_expression(statement->value);
}

void check_words(std::string_view text) {
  static_cast<void>(tools::split_words(text));
  ASHLAR_CHECK(tools::is_printable(tools::check_backslashes(text).message()));
  ASHLAR_CHECK(tools::decode_argument(tools::encode_argument(text)) == text);
  ASHLAR_CHECK(tools::split_words(tools::quote_word(text)).value() ==
               std::vector<std::string>{std::string(text)});
}

void check_moment(std::string_view text) {
  const std::chrono::sys_days now = std::chrono::year(2030) / 1 / 31;
  const auto moment = tools::parse_moment(text, now);
  ASHLAR_CHECK(moment.ok() || moment.status().is(StatusCode::kInvalidArgument));
  ASHLAR_CHECK(!moment.ok() || !text.ends_with("ago") || *moment <= now);
}

}  // namespace
}  // namespace ashlar::shell_line_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ashlar::shell_line_fuzz::check_call(ashlar::fuzz_input(data, size));
  ashlar::shell_line_fuzz::check_words(ashlar::fuzz_input(data, size));
  ashlar::shell_line_fuzz::check_moment(ashlar::fuzz_input(data, size));
  return 0;
}
