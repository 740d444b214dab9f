# Every library that Ashlar links, once. DEPENDENCIES.md has the reasons; scripts/dependencies
# installs the packages.
find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)
include(${CMAKE_CURRENT_LIST_DIR}/AshlarPkgConfig.cmake)

# ashlar_dependency(NAME pkg-config-module...): an imported target ashlar_dep_NAME.
function(ashlar_dependency name)
  if(TARGET ashlar_dep_${name})
    return()
  endif()
  ashlar_pkg_check_modules(ashlar_pc_${name} REQUIRED IMPORTED_TARGET ${ARGN})
  add_library(ashlar_dep_${name} INTERFACE)
  target_link_libraries(ashlar_dep_${name} INTERFACE PkgConfig::ashlar_pc_${name})
endfunction()

ashlar_dependency(isal libisal)      # CRC32C
ashlar_dependency(xxhash libxxhash)  # hash of keys
ashlar_dependency(md libmd)          # SHA-256 of long names
ashlar_dependency(tommath libtommath)  # index keys of integers beyond 64 bits
ashlar_dependency(lz4 liblz4)
ashlar_dependency(zstd libzstd)
# Some distributions add a pkg-config file to Snappy. Its own build installs only a CMake package.
ashlar_pkg_check_modules(ashlar_pc_snappy QUIET snappy)
if(ashlar_pc_snappy_FOUND)
  ashlar_dependency(snappy snappy)
else()
  find_package(Snappy REQUIRED)
  add_library(ashlar_dep_snappy INTERFACE)
  target_link_libraries(ashlar_dep_snappy INTERFACE Snappy::snappy)
endif()
ashlar_dependency(simdjson simdjson)  # UTF-8 validation
ashlar_dependency(re2 re2)            # patterns in filters
if(ASHLAR_ICU)
  set(ASHLAR_ICU_MODULES icu-i18n icu-uc)
  ashlar_dependency(icu ${ASHLAR_ICU_MODULES})  # collation of strings in indexes
else()
  add_library(ashlar_dep_icu INTERFACE)
  add_compile_definitions(ASHLAR_WITHOUT_ICU)
endif()

# The grammar of filters in text; headers alone, seen by the one file that includes them.
find_path(ASHLAR_PEGTL_INCLUDE tao/pegtl.hpp REQUIRED)
add_library(ashlar_dep_pegtl INTERFACE)
target_include_directories(ashlar_dep_pegtl SYSTEM INTERFACE ${ASHLAR_PEGTL_INCLUDE})

if(ASHLAR_TESTS)
  find_package(GTest REQUIRED)
endif()
