#include "filter/path_text.h"

#include <re2/re2.h>

#include <algorithm>
#include <cstdio>

namespace ashlar {
namespace {

bool is_digit(char character) {
  return character >= '0' && character <= '9';
}

// As RFC 9535 writes it in a normalized path.
void append_quoted_name(std::string_view name, std::string* out) {
  out->append("['");
  for (const char character : name) {
    if (character == '\'' || character == '\\') out->push_back('\\');
    if (static_cast<unsigned char>(character) < 0x20) {
      char escape[8];
      std::snprintf(escape, sizeof(escape), "\\u%04x", static_cast<unsigned>(character));
      out->append(escape);
    } else {
      out->push_back(character);
    }
  }
  out->append("']");
}

bool is_dotted_component(const PathStep& step, bool is_first) {
  if (step.is_index) return is_position_text(step.name);
  return !step.name.empty() && step.name.find('.') == std::string::npos &&
         !is_position_text(step.name) && !(is_first && step.name.front() == '$');
}

bool is_letter(char character) {
  return (character >= 'a' && character <= 'z') || (character >= 'A' && character <= 'Z') ||
         character == '_' || static_cast<unsigned char>(character) >= 0x80;
}

bool is_plain_name(const std::string& name) {
  return !name.empty() && is_letter(name.front()) &&
         std::all_of(name.begin(), name.end(),
                     [](char character) { return is_letter(character) || is_digit(character); });
}

// MongoDB's items.$.n, items.$[].n and items.$[name].n. Quoted names are not searched.
bool has_positional_operator(std::string_view field) {
  if (field.starts_with('$')) field = field.substr(0, field.find_first_of("'\""));
  return field.ends_with(".$") || field.find(".$.") != field.npos ||
         field.find(".$[") != field.npos;
}

}  // namespace

std::size_t plain_path_size(std::string_view text) {
  constexpr std::size_t kMaximumSize = 128;
  text = text.substr(0, kMaximumSize);
  const auto starts_name = [&](std::size_t at) {
    return at < text.size() && is_letter(text[at]) && static_cast<unsigned char>(text[at]) < 0x80;
  };
  std::size_t size = 0;
  while (starts_name(size) ||
         (size > 0 && size < text.size() &&
          (is_digit(text[size]) || (text[size] == '.' && starts_name(size + 1)))))
    ++size;
  return size;
}

Result<SingularPath> parse_dotted_path(std::string_view text) {
  if (text == "$" || text.starts_with("$.") || text.starts_with("$[")) {
    return SingularPath::parse_with_digits(text);
  }
  if (!text.empty() && plain_path_size(text) == text.size()) return SingularPath::parse(text);
  std::string path;
  for (std::size_t at = 0; at <= text.size();) {
    const std::size_t end = std::min(text.find('.', at), text.size());
    const std::string_view component = text.substr(at, end - at);
    if (component.empty()) {
      return Status::invalid_argument("a path with an empty name: \"" + std::string(text) + '"');
    }
    if (is_position_text(component)) {
      path.append(path.empty() ? "" : ".").append(component);
    } else {
      append_quoted_name(component, &path);
    }
    at = end + 1;
  }
  return SingularPath::parse_with_digits(path);
}

std::string to_dotted_path(const SingularPath& path) {
  std::string text;
  for (const PathStep& step : path.steps()) {
    if (!is_dotted_component(step, text.empty())) return path.to_string();
    if (!text.empty()) text.push_back('.');
    text.append(step.name);
  }
  return text.empty() ? "$" : text;
}

Result<SingularPath> parse_field(std::string_view text) {
  if (has_positional_operator(text)) {
    return Status::invalid_argument(
        "field \"" + std::string(text) +
        "\": the positional operators $ and $[name] are not supported; $[] works only in "
        "the fields of an update");
  }
  // items[0].price, of which a filter would take items[0] for a name; and * is refused.
  const bool has_selectors = !text.starts_with('$') && text.find_first_of("[*") != text.npos;
  auto path = has_selectors ? SingularPath::parse_with_digits(text) : parse_dotted_path(text);
  if (path.ok()) return path;
  return Status::invalid_argument("field \"" + std::string(text) +
                                  "\": " + std::string(path.status().message()));
}

Result<SingularPath> parse_path_or_names(std::string_view text) {
  auto path = SingularPath::parse_with_digits(text);
  if (path.ok() || text.starts_with('$') || text.find_first_of("[]*") != text.npos) return path;
  return parse_field(text);
}

Result<std::vector<IndexField>> read_signs(std::vector<IndexField> fields) {
  for (auto& [path, descending] : fields) {
    if (!has_sign(path)) continue;
    if (descending || has_sign(path.substr(1))) {
      return Status::invalid_argument("field \"" + path + "\" has two directions; give one, or " +
                                      "write $['" + path + "'] if the sign is part of the name");
    }
    descending = path.front() == '-';
    path.erase(0, 1);
  }
  return fields;
}

void quote_signs(std::vector<IndexField>* fields) {
  for (IndexField& field : *fields) {
    if (!has_sign(field.path)) continue;
    if (const auto path = parse_path_or_names(field.path); path.ok())
      field.path = path->to_string();
  }
}

std::vector<IndexField> read_field_list(std::string_view text) {
  static const RE2& item = *new RE2(R"((?is)[\s,]*((?:'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"|[^,])+?))"
                                    R"((?:\s+(?:asc|(desc))(?:ending)?)?\s*(?:,[\s,]*|$))",
                                    RE2::Latin1);
  std::vector<IndexField> fields;
  std::string path;
  std::string direction;
  re2::StringPiece rest(text.data(), text.size());
  if (text.find_first_not_of(" \t,") == std::string_view::npos) return fields;
  while (RE2::Consume(&rest, item, &path, &direction))
    fields.emplace_back(path).descending = !direction.empty();
  return fields;
}

bool has_plain_names(const SingularPath& path) {
  return std::all_of(path.steps().begin(), path.steps().end(), [](const PathStep& step) {
    return step.is_index || is_plain_name(step.name);
  });
}

}  // namespace ashlar
