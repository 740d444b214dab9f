#include "query/misread_names.h"

#include <re2/re2.h>

#include <algorithm>

#include "base/printable.h"
#include "document/utf8.h"
#include "filter/path_text.h"

namespace ashlar {
namespace {

constexpr std::size_t kMaximumShownBytes = 100;
constexpr std::size_t kMaximumCheckedNameBytes = 1000;

constexpr std::string_view kControlCharacter = R"([\x00-\x1f\x7f]|\xc2[\x80-\x9f])";
constexpr std::string_view kCaseFolding = R"((?i)^(lower|upper) ?\(.*\)$| collate \w+$)";
// SQL's operators and common functions. A short argument is more likely a unit: length(cm).
constexpr std::string_view kExpression =
    R"((?i)^(count|sum|avg|min|max|abs|round|len|length|substr|substring|trim|concat|coalesce|)"
    R"(ifnull|cast|date|datetime|strftime|json_extract|md5|rand|random)\((\*?|.{3,})\)( \w+)?$|)"
    R"(->|\|\|| as \w+$| nulls \w+$)";
// SQL is written in one case, so this is more likely a column's title: Length(inch).
constexpr std::string_view kTitleWithUnit = R"(^[A-Z][a-z]+\([^*()]+\)$)";
constexpr std::string_view kAnyCall = R"(^[\w.]+\((.+)\)(?: \w+)?$)";
constexpr std::string_view kWordsOrSum = R"(^([\w.]+)(?: *[+*/;|] *| - | +)([\w.]+))";
constexpr std::string_view kList = R"(,|^\s.|\s$)";
constexpr std::string_view kDirection = R"((?i)^(.+?)[\s:]+(asc|desc|ascending|descending|-1)$)";
constexpr std::string_view kDirectionAlone = R"((?i)^(asc|desc)$)";
// A prefix such as "year=2024/" ends with a separator.
constexpr std::string_view kFilterText =
    R"(^\s*(\{\s*"|(not |\()*[\w$.\[\]-]+(\s*[!<>=]| (not )?(in ?\(|between |)"
    R"(exists|is |contains |matches |starts with |i?like )))(.*[^:/=#|!;_-])?$)";
constexpr char kExpressionAdvice[] =
    "there are no expressions or aliases, so store the value as a field of its own";

// The pattern is compiled on first use, and never freed: other threads may use it during exit.
template <const std::string_view& kPattern>
bool has_match(std::string_view text, auto*... groups) {
  static const RE2& pattern = *new RE2(std::string(kPattern), RE2::Latin1);
  return RE2::PartialMatch({text.data(), text.size()}, pattern, groups...);
}

bool is_plain_byte(char byte) {
  return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
         (byte >= '0' && byte <= '9') || byte == '_' || byte == '.';
}

bool needs_no_check(std::string_view name) {
  return std::ranges::all_of(name, is_plain_byte) || name.starts_with('$') ||
         name.size() > kMaximumCheckedNameBytes;
}

std::string spell_field(std::string_view path, bool descends) {
  return (descends ? "\"-" : "\"") + shown_text(path) + '"';
}

std::string spell_direction(std::string_view path, std::string_view direction) {
  return "write " + spell_field(path, !direction.starts_with('a') && !direction.starts_with('A'));
}

std::string spell_list(std::string_view name) {
  std::string text;
  for (const auto& [path, descends] : read_field_list(name))
    text += (text.empty() ? "" : ", ") + spell_field(path, descends);
  return "give each field by itself: " + text;
}

}  // namespace

// A field may well have a name such as "Price (USD)".
std::optional<Misreading> misread_name(std::string_view name) {
  if (needs_no_check(name)) return std::nullopt;
  if (has_match<kCaseFolding>(name))
    return {{name, R"(to ignore case, give the field alone, with the collation "nocase")"}};
  if (has_match<kExpression>(name) && !has_match<kTitleWithUnit>(name))
    return {{name, kExpressionAdvice}};
  if (name.ends_with(':'))
    return {{name, "it looks like a key prefix, so check the order of the arguments"}};
  if (has_match<kList>(name)) return {{name, spell_list(name)}};
  if (name.starts_with('-')) return {{name, "to leave a field out, name it in 'without'"}};
  if (name == "*") return {{name, "to get all fields, name none"}};
  // Only the data can tell soundex(name) from Weight(kg), and "hash salt" from "First name".
  std::string first;
  std::string second;
  if (has_match<kAnyCall>(name, &first)) return {{name, kExpressionAdvice, {first}}};
  if (has_match<kWordsOrSum>(name, &first, &second))
    return {{name, "give each field by itself, since there are no expressions", {first, second}}};
  return std::nullopt;
}

std::optional<Misreading> misread_order(std::string_view name, std::string_view previous) {
  if (!previous.empty() && name.size() <= 4 && has_match<kDirectionAlone>(name))
    return {{name, spell_direction(previous, name)}};
  if (needs_no_check(name)) return std::nullopt;
  if (name.contains(',')) return {{name, spell_list(name)}};
  std::string path;
  std::string direction;
  if (has_match<kDirection>(name, &path, &direction))
    return {{name, spell_direction(path, direction)}};
  return misread_name(name.substr(name.starts_with('-') || name.starts_with('+') ? 1 : 0));
}

bool looks_like_filter(std::string_view prefix) {
  return prefix.find_first_of(" <>={") != prefix.npos && has_match<kFilterText>(prefix);
}

std::string shown_text(std::string_view text) {
  const std::string_view start = text.substr(0, kMaximumShownBytes);
  const bool is_plain = is_utf8(start) && !has_match<kControlCharacter>(start);
  return (is_plain ? std::string(start) : printable(start)) + (start == text ? "" : "…");
}

}  // namespace ashlar
