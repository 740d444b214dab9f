// What files take when they are in memory as a whole, uncompressed.
#pragma once

#include <cstdint>

namespace ashlar {

struct ImageBytes {
  uint64_t of_tables = 0;
  uint64_t of_values = 0;  // of value files

  uint64_t of_all() const { return of_tables + of_values; }
};

}  // namespace ashlar
