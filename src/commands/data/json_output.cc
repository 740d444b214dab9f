#include "commands/data/json_output.h"

#include <utility>

#include "base/try.h"
#include "commands/data/json_document.h"
#include "document/json_text.h"

namespace ashlar::redis::json_commands {

Status TextWriter::write(const JsonValue& value) {
  if (!layout_.is_compact() && value.is_array()) {
    open('[');
    for (const JsonValue& element : value.as_array()) {
      ASHLAR_TRY(begin_element());
      ASHLAR_TRY(write(element));
    }
    return close(']');
  }
  if (!layout_.is_compact() && value.is_object()) {
    open('{');
    for (const auto& [name, member] : value.as_object()) {
      ASHLAR_TRY(begin_member(name));
      ASHLAR_TRY(write(member));
    }
    return close('}');
  }
  append_json(value, &text_);
  return charge();
}

Status TextWriter::write(const Matches& matches) {
  open('[');
  for (const JsonValue* match : matches) {
    ASHLAR_TRY(begin_element());
    ASHLAR_TRY(write(*match));
  }
  return close(']');
}

void TextWriter::open(char bracket) {
  text_.push_back(bracket);
  ++depth_;
  is_empty_ = true;
}

Status TextWriter::begin_element() {
  if (!std::exchange(is_empty_, false)) text_.push_back(',');
  return break_line();
}

Status TextWriter::begin_member(std::string_view name) {
  ASHLAR_TRY(begin_element());
  append_json_string(name, &text_);
  text_.append(":").append(layout_.space);
  return charge();
}

Status TextWriter::close(char bracket) {
  --depth_;
  if (!std::exchange(is_empty_, false)) ASHLAR_TRY(break_line());
  text_.push_back(bracket);
  return {};
}

Status TextWriter::break_line() {
  text_.append(layout_.newline);
  for (int level = 0; level < depth_ && !layout_.indent.empty(); ++level) {
    text_.append(layout_.indent);
    ASHLAR_TRY(charge());
  }
  return charge();
}

Status TextWriter::charge() {
  constexpr std::size_t kWrittenBytesPerStep = 32;
  const std::size_t added = text_.size() - std::exchange(charged_, text_.size());
  ASHLAR_TRY(budget_->spend(added / kWrittenBytesPerStep));
  return budget_->allowance().charge(added);
}

void reply_number(const JsonValue& number, Reply* reply) {
  if (number.kind() == JsonValue::Kind::kInt) return reply->integer(number.as_int());
  const std::string text = to_json(number);
  if (type_name(number) == "integer") return reply->big_number(text);
  // Reply::real() would show 0.1 with 17 digits. A JSON number is also a valid RESP3 double.
  reply->is_resp3() ? reply->raw("," + text + "\r\n") : reply->bulk(text);
}

void reply_structure(const JsonValue& value, Reply* reply) {
  if (value.is_array()) {
    reply->array(1 + value.as_array().size());
    reply->status("[");
    for (const JsonValue& element : value.as_array()) reply_structure(element, reply);
  } else if (value.is_object()) {
    reply->array(1 + 2 * value.as_object().size());
    reply->status("{");
    for (const auto& [name, member] : value.as_object()) {
      reply->bulk(name);
      reply_structure(member, reply);
    }
  } else if (value.is_number()) {
    reply_number(value, reply);
  } else if (value.is_string()) {
    reply->bulk(value.as_text());
  } else if (value.is_null()) {
    reply->null();
  } else {
    reply->status(value.as_bool() ? "true" : "false");
  }
}

}  // namespace ashlar::redis::json_commands
