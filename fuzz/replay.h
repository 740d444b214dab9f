// The fuzz targets that are linked into a replay program.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace ashlar {

using FuzzFunction = int (*)(const uint8_t* data, size_t size);

// Called during static initialization, once for each target. `name` must outlive main(). Returns
// true, so that the call can initialize a variable.
bool register_fuzz_target(std::string_view name, FuzzFunction entry);

}  // namespace ashlar
