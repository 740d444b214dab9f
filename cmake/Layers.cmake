# One folder under src/ is one layer is one library target, which sees only the layers below it.
#
# A layer gets an include root of its own: a folder in the build tree that holds a link to that one
# source folder. So `#include "db/db.h"` in a layer that does not depend on db ends in "No such
# file". The test tests/layers_test.cmake bans the way around it and compares the table printed in
# ARCHITECTURE.md with this one.

set_property(GLOBAL PROPERTY ASHLAR_LAYERS "")
set(ASHLAR_SYSTEM_LIBRARIES ashlar_dep_isal ashlar_dep_xxhash ashlar_dep_lz4 ashlar_dep_zstd
  ashlar_dep_snappy ashlar_dep_simdjson ashlar_dep_re2 ashlar_dep_icu ashlar_dep_md
  ashlar_dep_tommath Threads::Threads)

if(ASHLAR_TOOLS OR ASHLAR_SERVER OR ASHLAR_TESTS OR ASHLAR_FUZZ OR ASHLAR_BENCH)
  set(ASHLAR_BUILDS_PROGRAMS ON)
endif()

# ashlar_layer(NAME DEPS below... [ONE_THREAD] [HOT|COLD] [PROGRAMS_ONLY]): every .cc in
# src/NAME, and NAME_test from every _test.cc.
# ONE_THREAD: the tests start no threads, and are left out under ThreadSanitizer.
# HOT: sets, gets or range scans run through the layer, so it is compiled with -O3, not -O2.
# COLD: little processor time is spent in the layer, so it is compiled with -O1.
# PROGRAMS_ONLY: it is left out of the installed library.
# EXCEPT FILE...: these sources are left out.
function(ashlar_layer name)
  cmake_parse_arguments(LAYER "ONE_THREAD;HOT;COLD;PROGRAMS_ONLY" "" "DEPS;EXCEPT" ${ARGN})
  set(folder ${PROJECT_SOURCE_DIR}/src/${name})
  set(root ${PROJECT_BINARY_DIR}/include-roots/${name})
  file(MAKE_DIRECTORY ${root})
  file(CREATE_LINK ${folder} ${root}/${name} SYMBOLIC)

  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${folder}/*.cc)
  file(GLOB_RECURSE headers CONFIGURE_DEPENDS RELATIVE ${folder} ${folder}/*.h)
  list(TRANSFORM headers PREPEND ${root}/${name}/)
  list(TRANSFORM LAYER_EXCEPT PREPEND ${folder}/)
  list(REMOVE_ITEM sources ${LAYER_EXCEPT})
  set(tests ${sources})
  list(FILTER sources EXCLUDE REGEX "_test\\.cc$")
  list(FILTER tests INCLUDE REGEX "_test\\.cc$")
  if(ASHLAR_SANITIZE STREQUAL "thread" AND LAYER_ONE_THREAD)
    set(tests "")
  endif()

  if(NOT sources)  # a layer that has nothing yet
    file(WRITE ${PROJECT_BINARY_DIR}/empty_layer.cc "")
    set(sources ${PROJECT_BINARY_DIR}/empty_layer.cc)
  endif()
  add_library(ashlar_${name} STATIC ${sources})
  target_include_directories(ashlar_${name} PUBLIC ${root} ${PROJECT_SOURCE_DIR}/include)
  target_link_libraries(ashlar_${name} PRIVATE ashlar_flags PUBLIC ${ASHLAR_SYSTEM_LIBRARIES})
  ashlar_optimize(ashlar_${name} ${ARGN})
  foreach(dep IN LISTS LAYER_DEPS)
    target_link_libraries(ashlar_${name} PUBLIC ashlar_${dep})
  endforeach()
  target_sources(ashlar_${name} PUBLIC FILE_SET private_headers TYPE HEADERS
    BASE_DIRS ${root} FILES ${headers})
  set_target_properties(ashlar_${name} PROPERTIES VERIFY_INTERFACE_HEADER_SETS ON
    OPTIMIZE_DEPENDENCIES ON)

  set_property(GLOBAL APPEND PROPERTY ASHLAR_LAYERS ${name})
  set_property(GLOBAL PROPERTY ASHLAR_LAYER_${name}_PROGRAMS_ONLY ${LAYER_PROGRAMS_ONLY})
  list(JOIN LAYER_DEPS ", " deps)
  set_property(GLOBAL PROPERTY ASHLAR_LAYER_${name}_DEPS "${deps}")

  if(ASHLAR_TESTS AND tests)
    add_executable(${name}_test ${tests})
    target_link_libraries(${name}_test PRIVATE ashlar_${name} ashlar_test_flags GTest::gmock
      GTest::gtest_main)
    ashlar_precompile(${name}_test)
    ashlar_add_test(${name} ${name}_test)
    set_tests_properties(${name} PROPERTIES TIMEOUT 900)
    if(ASHLAR_SANITIZE STREQUAL "address")
      # Of the four compressions of the table that has everything, two are enough there.
      set_tests_properties(${name} PROPERTIES ENVIRONMENT
        "ASHLAR_STRIDE=23;ASHLAR_FAULTS=7;ASHLAR_SEEDS=2;GTEST_FILTER=-*TableShapeTest*/38:*TableShapeTest*/39")
    elseif(ASHLAR_SANITIZE STREQUAL "thread")
      # These have one thread, and would take longer than all others together.
      set_tests_properties(${name} PROPERTIES
        ENVIRONMENT "GTEST_FILTER=-*Fault*:LogCrash*:TableDamageTest*:*TableShapeTest*:*Flipped*:EngineUpkeep*:FewLargeValues*:ScannedMemtable*:EarlyFlushes*")
    endif()
  endif()
endfunction()

# ashlar_separate_unit(NAME FILE...): a unity build compiles these sources of the layer, given without
# .cc, as a second object.
function(ashlar_separate_unit name)
  get_target_property(sources ashlar_${name} SOURCES)
  list(TRANSFORM ARGN REPLACE ".+" "${PROJECT_SOURCE_DIR}/src/${name}/\\0.cc")
  set_target_properties(ashlar_${name} PROPERTIES UNITY_BUILD_MODE GROUP)
  set_source_files_properties(${sources} PROPERTIES UNITY_GROUP main)
  set_source_files_properties(${ARGN} PROPERTIES UNITY_GROUP rest)
endfunction()

# ashlar_programs_only(NAME FILE...): no public call reaches these sources of the layer, so the
# installed library leaves them out, and a build of the library alone does not compile them. They are
# given without .cc, and may be globs.
function(ashlar_programs_only name)
  list(TRANSFORM ARGN REPLACE ".+" "${PROJECT_SOURCE_DIR}/src/${name}/\\0.cc")
  file(GLOB files RELATIVE ${PROJECT_SOURCE_DIR}/src/${name} ${ARGN})
  list(FILTER files EXCLUDE REGEX "_test[.]cc$")
  if(NOT ASHLAR_BUILDS_PROGRAMS)
    list(TRANSFORM files PREPEND ${PROJECT_SOURCE_DIR}/src/${name}/)
    set_source_files_properties(${files} PROPERTIES HEADER_FILE_ONLY ON)
    return()
  endif()
  list(TRANSFORM files REPLACE "[.]cc$" "")
  ashlar_separate_unit(${name} ${files})
  list(JOIN files "|" files)
  set_property(GLOBAL PROPERTY ASHLAR_LAYER_${name}_LEFT_OUT
    "/(unity_rest_cxx[.]cxx|${name}/(${files})[.]cc)[.]o$")
endfunction()

# ashlar_sample_layer(NAME VARIABLE=VALUE...): the layer's unit tests inject only the sample of faults
# that these environment variables select. The CTest entry NAME-long injects all.
function(ashlar_sample_layer name)
  if(ASHLAR_TESTS AND NOT ASHLAR_SANITIZE)
    set_tests_properties(${name} PROPERTIES ENVIRONMENT "${ARGN}" COST 50)
    add_test(NAME ${name}-long COMMAND ${name}_test)
    set_tests_properties(${name}-long PROPERTIES TIMEOUT 3000 LABELS long)
  endif()
endfunction()

# The library that is installed: the objects that public calls reach, in one archive.
function(ashlar_library)
  get_property(layers GLOBAL PROPERTY ASHLAR_LAYERS)
  set(table "")
  add_library(ashlar STATIC)
  foreach(layer IN LISTS layers)
    get_property(programs_only GLOBAL PROPERTY ASHLAR_LAYER_${layer}_PROGRAMS_ONLY)
    get_property(left_out GLOBAL PROPERTY ASHLAR_LAYER_${layer}_LEFT_OUT)
    if(left_out)
      target_sources(ashlar PRIVATE $<FILTER:$<TARGET_OBJECTS:ashlar_${layer}>,EXCLUDE,${left_out}>)
    elseif(NOT programs_only)
      target_sources(ashlar PRIVATE $<TARGET_OBJECTS:ashlar_${layer}>)
    endif()
    get_property(deps GLOBAL PROPERTY ASHLAR_LAYER_${layer}_DEPS)
    string(APPEND table "${layer}: ${deps}\n")
  endforeach()
  file(WRITE ${PROJECT_BINARY_DIR}/layers.txt "${table}")

  file(GLOB public_headers CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/include/ashlar/*.h)
  target_sources(ashlar PUBLIC FILE_SET HEADERS BASE_DIRS ${PROJECT_SOURCE_DIR}/include
    FILES ${public_headers})
  target_compile_features(ashlar PUBLIC cxx_std_23)
  # Linked beside either library, it lets a program store plain structs.
  add_library(ashlar_reflection INTERFACE)
  add_library(Ashlar::reflection ALIAS ashlar_reflection)
  set_target_properties(ashlar_reflection PROPERTIES EXPORT_NAME reflection)
  target_compile_features(ashlar_reflection INTERFACE cxx_std_26)
  target_compile_options(ashlar_reflection INTERFACE $<$<COMPILE_LANGUAGE:CXX>:-freflection>)
  set_target_properties(ashlar PROPERTIES LINKER_LANGUAGE CXX)
  foreach(library IN LISTS ASHLAR_SYSTEM_LIBRARIES)
    target_link_libraries(ashlar PUBLIC $<BUILD_INTERFACE:${library}>)
  endforeach()
  add_library(Ashlar::ashlar ALIAS ashlar)
endfunction()
