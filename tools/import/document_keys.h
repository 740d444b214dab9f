// Chooses the field that holds a document's key, and makes the keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/import/entry_source.h"
#include "tools/import/source_options.h"

namespace ashlar::tools {

bool ends_with_any(std::string_view name, std::initializer_list<std::string_view> endings);

std::vector<std::string> split_at_commas(std::string_view list);

// A user's text for a message: in quotes, and shortened.
std::string quoted_excerpt(std::string_view text);

// The first few names as quoted excerpts.
std::string name_list(const std::vector<std::string>& names);

// The position of `wanted` in `names`. An exact match is preferred to one in another case.
std::optional<std::size_t> find_name(const std::vector<std::string>& names,
                                     std::string_view wanted);
// The fields that `key_field` lists. One of `names` may itself contain commas.
std::vector<std::string> key_parts(const std::vector<std::string>& names,
                                   std::string_view key_field);
// The position of the first field of `key_field` or, if that is empty, of _id, id or key.
std::optional<std::size_t> find_key_field(const std::vector<std::string>& names,
                                          std::string_view key_field);

// Says that find_key_field() found nothing, and what to type. `noun` is "field" or "column".
std::string missing_key_problem(const std::vector<std::string>& names, std::string_view key_field,
                                std::string_view noun);

// Says that the documents are numbered because none of `names` is a usual key field.
std::string numbering_note(const std::vector<std::string>& names, std::string_view noun);

// Whether an id is like 1.79E+18, which is what spreadsheets and jq 1.6 make of a long one.
bool looks_rounded(std::string_view id);
Status rounded_id_error(std::string_view id);

// Turns 1.0 into 1. 1.000 may be a thousand, and stays.
std::string_view as_integer(std::string_view id);

// Threads: one.
class KeyMaker {
 public:
  // `options` must outlive it.
  KeyMaker(const SourceOptions& options, OnNote on_note);

  // The key for the texts of its fields. Several are joined as make_key() joins them. The first
  // call names `field`, if it was a guess.
  std::string from_parts(std::string_view field, const std::vector<std::string>& parts);

 private:
  const SourceOptions& options_;
  const OnNote on_note_;
  bool has_noted_ = false;
};

}  // namespace ashlar::tools
