// JSON values in replies: as text, or as values of the protocol.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "commands/data/json_selection.h"
#include "resp/reply.h"

namespace ashlar::redis::json_commands {

// The options of JSON.GET.
struct Layout {
  std::string_view indent;   // once for each level
  std::string_view newline;  // before each element, member and closing bracket
  std::string_view space;    // after a member's colon

  bool is_compact() const { return indent.empty() && newline.empty() && space.empty(); }
};

// Builds a JSON text, and charges it to the budget as it grows.
class TextWriter {
 public:
  TextWriter(const Layout& layout, Budget* budget) : layout_(layout), budget_(budget) {}

  Status write(const JsonValue& value);
  // As an array.
  Status write(const Matches& matches);

  // An array or object, part by part.
  void open(char bracket);
  Status begin_element();
  Status begin_member(std::string_view name);
  Status close(char bracket);

  const std::string& text() const { return text_; }

 private:
  Status break_line();
  Status charge();

  const Layout layout_;
  Budget* const budget_;
  std::string text_;
  std::size_t charged_ = 0;
  int depth_ = 0;
  bool is_empty_ = false;  // of the innermost open array or object
};

// An integer, a double or a big number; in RESP2 the last two are bulk strings.
void reply_number(const JsonValue& number, Reply* reply);
// As JSON.RESP answers.
void reply_structure(const JsonValue& value, Reply* reply);

}  // namespace ashlar::redis::json_commands
