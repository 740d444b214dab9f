# Precompiled headers: a third of a file's compile time goes into the standard library's headers.
# The preset clang does without, so that a missing include is found.
option(ASHLAR_PRECOMPILE "compile the standard library's headers once" OFF)

set(ASHLAR_PRECOMPILED_HEADERS <algorithm> <array> <atomic> <chrono> <condition_variable> <cstdint>
  <deque> <functional> <map> <memory> <memory_resource> <mutex> <optional>
  <shared_mutex> <span> <string> <string_view> <thread> <unordered_map> <utility>
  <variant> <vector> <charconv> <cmath> <cstring> <ranges> <set> <unordered_set>)

# ashlar_precompile(TARGET [OPTION]): the first library and the first test that ask for it compile the
# headers, with position-independent code of their kind; all others use what those made. Each
# optimisation OPTION needs a copy of its own.
function(ashlar_precompile target)
  if(NOT ASHLAR_PRECOMPILE)
    return()
  endif()
  get_target_property(type ${target} TYPE)
  get_property(owner GLOBAL PROPERTY ASHLAR_PRECOMPILED_FOR_${type}${ARGN})
  if(owner)
    target_precompile_headers(${target} REUSE_FROM ${owner})
    return()
  endif()
  set(headers ${ASHLAR_PRECOMPILED_HEADERS})
  if(type STREQUAL "EXECUTABLE")
    list(APPEND headers <gmock/gmock.h> <gtest/gtest.h>)
  endif()
  target_precompile_headers(${target} PRIVATE ${headers})
  set_property(GLOBAL PROPERTY ASHLAR_PRECOMPILED_FOR_${type}${ARGN} ${target})
endfunction()
