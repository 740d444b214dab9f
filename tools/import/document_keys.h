// Chooses the field that holds a document's key, and makes the keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/import/source_options.h"
#include "tools/io/entry_source.h"

namespace ashlar::tools {

bool equal_ignoring_case(std::string_view a, std::string_view b);

// A user's text for a message: in quotes, and shortened.
std::string quoted_excerpt(std::string_view text);

// The position of `wanted` in `names`. An exact match is preferred to one in another case.
std::optional<std::size_t> find_name(const std::vector<std::string>& names,
                                     std::string_view wanted);
// The same for `key_field` or, if that is empty, for the first of _id, id and key that is there.
std::optional<std::size_t> find_key_field(const std::vector<std::string>& names,
                                          std::string_view key_field);

// Says that find_key_field() found nothing, and what to type. `noun` is "field" or "column".
std::string missing_key_problem(const std::vector<std::string>& names, std::string_view key_field,
                                std::string_view noun);

// Threads: one.
class KeyMaker {
 public:
  // `options` must outlive it.
  KeyMaker(const SourceOptions& options, OnNote on_note);

  // The key for the text `id` in `field`. The first call names the field, if it was a guess.
  std::string from_field(std::string_view field, std::string_view id);
  std::string next_number();

 private:
  const SourceOptions& options_;
  const OnNote on_note_;
  uint64_t count_ = 0;
  bool has_warned_ = false;
};

}  // namespace ashlar::tools
