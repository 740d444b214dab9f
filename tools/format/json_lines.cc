#include "tools/format/json_lines.h"

#include <fmt/format.h>

#include "base/base64.h"
#include "base/try.h"
#include "document/json_reader.h"
#include "document/json_string.h"
#include "tools/format/collection_json.h"
#include "tools/format/json_text.h"
#include "tools/format/text.h"
#include "tools/format/units.h"

namespace ashlar::tools {

namespace {

// The text behind the quotes of a valid JSON string.
std::string string_of(std::string_view token) {
  return unescape_json(token.substr(1, token.size() - 2));
}

// Reads the members of one object.
class LineReader {
 public:
  LineReader(std::string_view line, JsonFault* fault)
      : line_(line), fault_(fault), collection_(line, fault) {}

  Result<JsonLine> run() {
    skip_space();
    // Before the syntax, as an array that goes on in other lines is no JSON either.
    if (!line_.substr(at_).starts_with('{')) return form_error_at(at_ + 1, "an object is expected");
    line_is_document_ = check_json_document(line_).ok();
    if (!line_is_document_) ASHLAR_TRY(check_json(line_, fault_));
    ++at_;
    for (skip_space(); line_[at_] != '}'; skip_space()) {
      if (line_[at_] == ',') {
        ++at_;
        skip_space();
      }
      ASHLAR_TRY(read_member());
    }
    if (!has_key_) return form_error_at(at_ + 1, "\"key\" or \"key_base64\" is missing");
    if (!collection_.is_empty()) {
      if (has_value_) return form_error_at(at_ + 1, "a collection has no value");
      ASHLAR_TRY_ASSIGN(entry_.part, collection_.read());
    } else if (!has_value_) {
      return form_error_at(at_ + 1, "\"value\", \"value_text\" or \"value_base64\" is missing");
    }
    return std::move(entry_);
  }

 private:
  Status error_at(std::size_t column, std::string_view reason) const {
    return report_fault(column, reason, fault_);
  }

  // For lines that are not meant to be entries, as those of other programs.
  Status form_error_at(std::size_t column, std::string_view reason) const {
    return error_at(column, fmt::format("{}; a line is {{\"key\": …, \"value\": …}}", reason));
  }

  void skip_space() {
    while (at_ < line_.size() && std::string_view(" \t\r\n").find(line_[at_]) != line_.npos) ++at_;
  }

  std::string_view take_value() {
    const std::string_view token = line_.substr(at_, json_extent(line_.substr(at_)));
    at_ += token.size();
    return token;
  }

  Status read_member() {
    const std::size_t name_column = at_ + 1;
    const std::string name = string_of(take_value());
    skip_space();
    ++at_;  // the colon
    skip_space();
    value_column_ = at_ + 1;
    const std::string_view token = take_value();
    if (name == "key") return read_text(token, &entry_.key, &has_key_);
    if (name == "key_base64") return read_base64(token, &entry_.key, &has_key_);
    if (name == "value") return read_json(token);
    if (name == "value_text") return read_text(token, &entry_.value, &has_value_);
    if (name == "value_base64") return read_base64(token, &entry_.value, &has_value_);
    if (name == "function_library" || name == "function_library_base64") {
      ASHLAR_TRY(claim(&has_key_));
      entry_.is_library = true;
      return name.ends_with("64") ? read_base64(token, &entry_.value, &has_value_)
                                  : read_text(token, &entry_.value, &has_value_);
    }
    if (name == "expires_at_ms") return read_expiry(token);
    if (name == "db") return read_database(token);
    if (CollectionReader::has_member(name)) return collection_.take(name, token);
    return form_error_at(name_column, fmt::format("unknown member {}", json_string(name)));
  }

  Status claim(bool* has) {
    if (*has) return error_at(value_column_, "a second key or value");
    *has = true;
    return {};
  }

  Status read_text(std::string_view token, std::string* to, bool* has) {
    ASHLAR_TRY(claim(has));
    if (token[0] != '"') return error_at(value_column_, "a string is expected");
    if (has_lone_surrogate(token)) {
      return error_at(value_column_, "a lone surrogate has no UTF-8 form; use base64");
    }
    *to = string_of(token);
    return {};
  }

  Status read_base64(std::string_view token, std::string* to, bool* has) {
    std::string text;
    ASHLAR_TRY(read_text(token, &text, has));
    if (!from_base64(text, to)) return error_at(value_column_, "not base64");
    return {};
  }

  Status read_json(std::string_view token) {
    ASHLAR_TRY(claim(&has_value_));
    entry_.value = compact_json(token);
    entry_.is_document = line_is_document_;
    return {};
  }

  Status read_expiry(std::string_view token) {
    if (entry_.expires_at_ms) return error_at(value_column_, "a second \"expires_at_ms\"");
    const auto moment = parse_count(token);
    if (!moment.ok()) return error_at(value_column_, "milliseconds since 1970 are expected");
    entry_.expires_at_ms = *moment;
    return {};
  }

  Status read_database(std::string_view token) {
    if (entry_.database) return error_at(value_column_, "a second \"db\"");
    const auto number = parse_count(token);
    if (!number.ok() || *number >= redis::kDatabaseCount) {
      return error_at(value_column_, "a database from 0 to 15 is expected");
    }
    entry_.database = static_cast<int>(*number);
    return {};
  }

  std::string_view line_;
  JsonFault* fault_;
  CollectionReader collection_;
  std::size_t at_ = 0;
  std::size_t value_column_ = 0;
  bool line_is_document_ = false;
  bool has_key_ = false;
  bool has_value_ = false;
  JsonLine entry_;
};

std::string key_member(std::string_view key) {
  return is_utf8(key) ? "\"key\": " + json_string(key)
                      : fmt::format("\"key_base64\": \"{}\"", to_base64(key));
}

std::string value_member(std::string_view value) {
  if (is_compact_json(value)) return fmt::format("\"value\": {}", value);
  if (is_utf8(value)) return "\"value_text\": " + json_string(value);
  return fmt::format("\"value_base64\": \"{}\"", to_base64(value));
}

}  // namespace

Result<JsonLine> parse_json_line(std::string_view line, JsonFault* fault) {
  return LineReader(line, fault).run();
}

std::string format_json_line(std::string_view key, std::string_view value,
                             std::optional<uint64_t> expires_at_ms) {
  std::string line = fmt::format("{{{}, {}", key_member(key), value_member(value));
  if (expires_at_ms) line += fmt::format(", \"expires_at_ms\": {}", *expires_at_ms);
  return line + "}";
}

std::string format_json_line(const JsonLine& line) {
  if (line.is_library) {
    return is_utf8(line.value)
               ? fmt::format(R"({{"function_library": {}}})", json_string(line.value))
               : fmt::format(R"({{"function_library_base64": "{}"}})", to_base64(line.value));
  }
  std::string text = line.database ? fmt::format("{{\"db\": {}, ", *line.database) : "{";
  text += key_member(line.key) + ", ";
  text += line.part ? collection_members(*line.part) : value_member(line.value);
  if (line.expires_at_ms) text += fmt::format(", \"expires_at_ms\": {}", *line.expires_at_ms);
  return text + "}";
}

std::string format_json_key(std::string_view key) {
  return fmt::format("{{{}}}", key_member(key));
}

}  // namespace ashlar::tools
