#include "tools/import/document_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "ashlar/key.h"
#include "base/ascii.h"
#include "document/json_number.h"
#include "tools/format/text.h"
#include "tools/import/cell_number.h"

namespace ashlar::tools {
namespace {

constexpr std::size_t kExcerptBytes = 60;
constexpr std::size_t kMostListedNames = 12;

}  // namespace

bool looks_rounded(std::string_view id) {
  if (!id.contains('+')) return false;
  const auto number = read_cell_number(id, id.contains(',') ? ',' : '.');
  return number && number->exponent.contains('+');
}

Status rounded_id_error(std::string_view id) {
  return Status::invalid_argument(
      fmt::format("the id {} seems to have been rounded by another program; save the ids as text, "
                  "or choose other keys with --key FIELD or --number",
                  quoted_excerpt(id)));
}

std::string_view as_integer(std::string_view id) {
  const std::string_view integer = id.substr(0, id.find_first_of(".,"));
  const std::string_view rest = id.substr(integer.size());
  return (rest == ".0" || rest == ",0" || rest == ".00") && spell_number(integer) ? integer : id;
}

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

KeyMaker::KeyMaker(const SourceOptions& options, OnNote on_note)
    : options_(options), on_note_(std::move(on_note)) {}

std::string KeyMaker::from_parts(std::string_view field, const std::vector<std::string>& parts) {
  std::string key = options_.key_prefix;
  if (parts.size() > 1) {
    key += join_key(std::vector<KeyPart>(parts.begin(), parts.end()));
  } else {
    key += options_.has_integer_keys ? as_integer(parts[0]) : std::string_view(parts[0]);
  }
  if (!has_noted_ && options_.key_field.empty()) {
    has_noted_ = true;
    on_note_(fmt::format(
        "keys come from the field {}, starting with {}; --key FIELD chooses another{}",
        quoted_excerpt(field), quoted_excerpt(key),
        options_.key_prefix.empty() ? ", and --prefix TEXT puts text before each key" : ""));
  }
  return key;
}

}  // namespace ashlar::tools
