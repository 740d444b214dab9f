#include "web/api_json.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/base64.h"
#include "base/json_object.h"
#include "base/try.h"
#include "document/json_reader.h"
#include "document/utf8.h"
#include "filter/filter_limits.h"
#include "filter/path_text.h"
#include "resp/numbers.h"

namespace ashlar::web {
namespace {

using redis::ReplyValue;

// JavaScript's numbers hold every integer up to this one.
constexpr int64_t kLargestExactInteger = (int64_t{1} << 53) - 1;

Result<JsonValue> parse_body(std::string_view body) {
  Result<JsonValue> value = read_json(body, {.most_values = kMostValuesPerRequest});
  if (value.ok()) return value;
  if (value.status().code() != StatusCode::kTooLarge)
    return Status::invalid_argument("the body is not valid JSON");
  return Status::too_large("the body has more than " + std::to_string(kMostValuesPerRequest) +
                           " values");
}

Result<std::string> parse_argument(const JsonValue& value) {
  if (value.is_string() && is_utf8(value.as_text())) return value.as_text();
  const JsonValue* const encoded = value.find("base64");
  if (encoded != nullptr && encoded->is_string()) {
    if (std::string bytes; from_base64(encoded->as_text(), &bytes)) return bytes;
  }
  return Status::invalid_argument(
      R"(an argument must be a string of Unicode text, or {"base64": "..."} with padding)");
}

// Stops early once `out` is over the limit, as escapes make text up to six times longer.
void append_string(std::string_view bytes, std::string* out) {
  if (!is_utf8(bytes)) {
    out->append(R"({"base64":")").append(to_base64(bytes)).append("\"}");
    return;
  }
  out->push_back('"');
  for (std::size_t i = 0; i < bytes.size() && out->size() <= kLargestRepliesBytes; ++i)
    append_escaped_byte(bytes[i], '"', out);
  out->push_back('"');
}

void append_tagged(std::string_view tag, std::string_view text, std::string* out) {
  out->append("{\"").append(tag).append("\":");
  append_string(utf8_or_printable(text), out);
  out->push_back('}');
}

void append_reply(const ReplyValue& reply, std::string* out);

void append_replies(const std::vector<ReplyValue>& items, bool are_pairs, std::string* out) {
  out->push_back('[');
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (i > 0) out->push_back(',');
    if (are_pairs && i % 2 == 0) out->push_back('[');
    append_reply(items[i], out);
    if (are_pairs && i % 2 == 1) out->push_back(']');
  }
  out->push_back(']');
}

// ReplyParser limits the depth.
void append_reply(const ReplyValue& reply, std::string* out) {
  using Kind = ReplyValue::Kind;
  switch (reply.kind) {
    case Kind::kNull:
      out->append("null");
      return;
    case Kind::kBoolean:
      out->append(reply.number != 0 ? "true" : "false");
      return;
    case Kind::kStatus:
    case Kind::kBulk:
    case Kind::kVerbatim:
      return append_string(reply.text, out);
    case Kind::kError:
      return append_tagged("error", reply.text, out);
    case Kind::kBigNumber:
      return append_tagged("number", reply.text, out);
    case Kind::kInteger:
      if (reply.number > kLargestExactInteger || reply.number < -kLargestExactInteger)
        return append_tagged("number", std::to_string(reply.number), out);
      out->append(std::to_string(reply.number));
      return;
    case Kind::kDouble: {
      const std::optional<double> number = redis::parse_double(reply.text);
      if (!number || !std::isfinite(*number)) return append_tagged("number", reply.text, out);
      out->append(redis::format_double(*number));
      return;
    }
    case Kind::kArray:
    case Kind::kSet:
      return append_replies(reply.items, false, out);
    case Kind::kMap:
      out->append(R"({"map":)");
      append_replies(reply.items, true, out);
      out->push_back('}');
      return;
  }
}

}  // namespace

Result<Credentials> parse_login(std::string_view body) {
  ASHLAR_TRY_ASSIGN(const JsonValue login, parse_body(body));
  const JsonValue* const user = login.find("user");
  const JsonValue* const password = login.find("password");
  if (password == nullptr || !password->is_string() || (user != nullptr && !user->is_string()))
    return Status::invalid_argument(R"(the body must be {"user": "...", "password": "..."})");
  const bool names_user = user != nullptr && !user->as_text().empty();
  return Credentials{names_user ? user->as_text() : "default", password->as_text()};
}

Result<std::string> filter_problem_json(std::string_view body) {
  ASHLAR_TRY_ASSIGN(const JsonValue request, parse_body(body));
  const JsonValue* const filter = request.find("filter");
  if (filter == nullptr || !filter->is_string())
    return Status::invalid_argument(R"(the body must be {"filter": "..."})");
  const Status parsed =
      filter->as_text().empty() ? Status() : parse_limited_filter(filter->as_text()).status();
  JsonObject response;
  response.raw("problem", parsed.ok() ? "null" : json_quoted(utf8_or_printable(parsed.message())));
  for (const std::string_view list : {"sort", "fields"}) {
    const JsonValue* const text = request.find(list);
    if (text == nullptr || !text->is_string()) continue;
    JsonValue::Array fields;
    for (const auto& [path, descending] : read_field_list(text->as_text())) {
      fields.push_back(JsonValue::array(
          {JsonValue::string(path), JsonValue::string(descending ? "DESC" : "ASC")}));
    }
    response.raw(list, to_json(JsonValue::array(std::move(fields))));
  }
  return response.finish() + "\n";
}

Result<std::vector<CommandLine>> parse_commands(std::string_view body) {
  ASHLAR_TRY_ASSIGN(const JsonValue request, parse_body(body));
  const auto wrong_shape = [] {
    return Status::invalid_argument(
        R"(the body must be {"commands": [[NAME, ARGUMENT, ...], ...]})");
  };
  const JsonValue* const list = request.find("commands");
  if (list == nullptr || !list->is_array()) return wrong_shape();
  if (list->as_array().size() > kMostCommandsPerRequest) {
    return Status::too_large("a request may have at most " +
                             std::to_string(kMostCommandsPerRequest) + " commands");
  }
  std::vector<CommandLine> commands;
  for (const JsonValue& command : list->as_array()) {
    if (!command.is_array() || command.as_array().empty()) return wrong_shape();
    CommandLine& line = commands.emplace_back();
    for (const JsonValue& argument : command.as_array()) {
      ASHLAR_TRY_ASSIGN(line.emplace_back(), parse_argument(argument));
    }
  }
  return commands;
}

Result<std::string> replies_json(const std::vector<ReplyValue>& replies) {
  std::string out = R"({"replies":)";
  append_replies(replies, false, &out);
  out.append("}\n");
  if (out.size() > kLargestRepliesBytes) return replies_too_large();
  return out;
}

Status replies_too_large() {
  return Status::too_large("the replies are larger than " +
                           std::to_string(kLargestRepliesBytes >> 20) +
                           " MiB, so ask for less at a time");
}

}  // namespace ashlar::web
