#include "tools/import/document_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "document/json_number.h"
#include "tools/format/text.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kExcerptBytes = 60;
constexpr std::size_t kMostListedNames = 12;

// Such as 1.79E+18, which is what spreadsheets and jq 1.6 make of a long id.
bool looks_rounded(std::string_view id) {
  return id.find('+') != std::string_view::npos && spell_number(id).has_value();
}

// Turns 1.0 into 1. 1.000 may be a thousand, and stays.
std::string_view as_integer(std::string_view id) {
  const std::string_view integer = id.substr(0, id.find_first_of(".,"));
  const std::string_view rest = id.substr(integer.size());
  return (rest == ".0" || rest == ",0" || rest == ".00") && spell_number(integer) ? integer : id;
}

}  // namespace

bool ends_with_any(std::string_view name, std::initializer_list<std::string_view> endings) {
  return std::ranges::any_of(endings, [&](auto ending) { return name.ends_with(ending); });
}

std::string quoted_excerpt(std::string_view text) {
  std::size_t end = std::min(text.size(), kExcerptBytes);
  while (end > 0 && end < text.size() && (text[end] & 0xc0) == 0x80) --end;
  return fmt::format("\"{}{}\"", escape(text.substr(0, end)), end < text.size() ? "…" : "");
}

std::vector<std::string> split_at_commas(std::string_view list) {
  std::vector<std::string> items;
  while (!list.empty()) {
    std::string_view item = list.substr(0, list.find(','));
    list.remove_prefix(std::min(list.size(), item.size() + 1));
    item.remove_prefix(std::min(item.size(), item.find_first_not_of(' ')));
    items.emplace_back(item);
  }
  return items;
}

std::string name_list(const std::vector<std::string>& names) {
  std::string list;
  for (std::size_t at = 0; at < std::min(names.size(), kMostListedNames); ++at) {
    list += (at == 0 ? "" : ", ") + quoted_excerpt(names[at]);
  }
  return names.size() > kMostListedNames ? list + ", …" : list;
}

std::optional<std::size_t> find_name(const std::vector<std::string>& names,
                                     std::string_view wanted) {
  auto found = std::ranges::find(names, wanted);
  if (found == names.end()) {
    found = std::ranges::find_if(
        names, [&](const std::string& name) { return is_word(name, to_lower(wanted)); });
  }
  if (found == names.end()) return std::nullopt;
  return static_cast<std::size_t>(found - names.begin());
}

std::vector<std::string> key_parts(const std::vector<std::string>& names,
                                   std::string_view key_field) {
  if (find_name(names, key_field)) return {std::string(key_field)};
  return split_at_commas(key_field);
}

std::optional<std::size_t> find_key_field(const std::vector<std::string>& names,
                                          std::string_view key_field) {
  if (!key_field.empty()) return find_name(names, key_parts(names, key_field).front());
  for (const std::string_view usual : {"_id", "id", "key"}) {
    if (const auto found = find_name(names, usual)) return found;
  }
  return std::nullopt;
}

std::string missing_key_problem(const std::vector<std::string>& names, std::string_view key_field,
                                std::string_view noun) {
  const std::string wanted = key_field.empty() ? "_id, id or key" : quoted_excerpt(key_field);
  const std::string present =
      names.empty() ? "" : fmt::format(" (the {}s are {})", noun, name_list(names));
  return fmt::format(
      "there is no {0} {1} to take the key from{2}; choose one with --key FIELD, or number the "
      "documents with --number; --prefix TEXT puts text before each key",
      noun, wanted, present);
}

std::string numbering_note(const std::vector<std::string>& names, std::string_view noun) {
  return fmt::format(
      "the documents are numbered, because there is no {0} _id, id or key (the {0}s are {1}); "
      "--key FIELD or --key FIELD,FIELD chooses the key, and --prefix TEXT puts text before it",
      noun, name_list(names));
}

void append_key_part(std::string_view part, bool is_last, std::string* id) {
  if (is_last) {
    *id += part;
    return;
  }
  for (const char byte : part) {
    *id += byte == ':' ? "%3A" : byte == '%' ? "%25" : std::string_view(&byte, 1);
  }
  *id += ':';
}

KeyMaker::KeyMaker(const SourceOptions& options, OnNote on_note)
    : options_(options), on_note_(std::move(on_note)) {}

std::string KeyMaker::from_field(std::string_view field, std::string_view id, bool is_text) {
  std::string key = options_.key_prefix;
  key += options_.has_integer_keys ? as_integer(id) : id;
  if (!is_text && !has_fractions_ && id.find_first_of(".,") != std::string_view::npos) {
    has_fractions_ = as_integer(id) == id;
    if (float_id_.empty()) float_id_ = id;
  }
  if (++count_ == 1 && options_.key_field.empty()) {
    on_note_(fmt::format(
        "keys come from the field {}, starting with {}; --key FIELD chooses another{}",
        quoted_excerpt(field), quoted_excerpt(key),
        options_.key_prefix.empty() ? ", and --prefix TEXT puts text before each key" : ""));
  }
  if (!has_warned_ && looks_rounded(id)) {
    has_warned_ = true;
    on_note_(fmt::format("warning: the id {} seems to have been rounded by another program",
                         quoted_excerpt(id)));
  }
  return key;
}

void KeyMaker::finish() const {
  if (float_id_.empty() || has_fractions_ || options_.has_integer_keys) return;
  on_note_(fmt::format("warning: keys such as {} have a fraction; --integer-keys makes that {}",
                       float_id_, as_integer(float_id_)));
}

}  // namespace ashlar::tools
