// The members or items inside a head: a sequence of a prefixed key and a prefixed value.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "ashlar/range.h"

namespace ashlar::redis {

// Where a key is, or where it belongs.
struct PairPlace {
  std::size_t offset = 0;
  std::size_t bytes = 0;  // 0: the key is absent
  std::string_view value;

  bool is_found() const { return bytes != 0; }
};

// An absent key belongs at its place in the order if `is_sorted`, and otherwise at the end.
PairPlace find_pair(std::string_view pairs, std::string_view key, bool is_sorted);
// `key` and `value` must not be views of *pairs.
void put_pair(std::string* pairs, const PairPlace& place, std::string_view key,
              std::string_view value);

// A copy of the pairs whose keys are in [from, to); an empty `to` means no end.
EntryRange range_of_pairs(std::string_view pairs, std::string_view from = {},
                          std::string_view to = {}, bool reverse = false);

}  // namespace ashlar::redis
