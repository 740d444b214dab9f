# ashlar_pkg_check_modules(ARGUMENT...): pkg_check_modules() with a bounded search. Installed too.
#
# Since 2023, RE2 requires Abseil, whose dependency graph takes pkgconf 1.8 several seconds to walk,
# and CMake calls it some twenty times. A shared RE2 links its indirect dependencies itself, so three
# levels are enough. A static one gets the full search. Ashlar must then not call Abseil, not even
# through an inline function of RE2; tests/layers_test.cmake checks the known case.
macro(ashlar_pkg_check_modules)
  find_library(ASHLAR_RE2_LIBRARY re2)
  mark_as_advanced(ASHLAR_RE2_LIBRARY)
  if(ASHLAR_RE2_LIBRARY MATCHES "\\.so$" AND NOT DEFINED ENV{PKG_CONFIG_MAXIMUM_TRAVERSE_DEPTH})
    set(ENV{PKG_CONFIG_MAXIMUM_TRAVERSE_DEPTH} 3)
    pkg_check_modules(${ARGN})
    unset(ENV{PKG_CONFIG_MAXIMUM_TRAVERSE_DEPTH})
  else()
    pkg_check_modules(${ARGN})
  endif()
endmacro()
