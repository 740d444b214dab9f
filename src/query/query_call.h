// The arguments of a query, or of an update or deletion by a filter.
#pragma once

#include <cstdint>
#include <string_view>

#include "ashlar/query.h"
#include "filter/filter_source.h"

namespace ashlar {

// Ownership: refers to the caller's arguments. A cursor copies what it needs later.
struct QueryCall {
  enum class Kind : unsigned char {
    kFind,
    kCount,
    kExplain,
    kDistinct,
    kGroup,
    kUpdate,
    kUpdateOne,  // has a limit of 1
    kDelete,
  };

  bool has_groups() const { return kind == Kind::kDistinct || kind == Kind::kGroup; }
  bool writes() const { return kind >= Kind::kUpdate; }

  Kind kind = Kind::kFind;
  std::string_view prefix{};
  FilterSource filter{};
  const QueryOptions* options = nullptr;
  std::string_view operand{};  // the field of kDistinct, or the update
  const Grouping* grouping = nullptr;
  uint64_t first_rows = 0;  // if not 0, another process sends at most so many at first
};

}  // namespace ashlar
