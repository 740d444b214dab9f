# Sanitizer groups, and the test programs of tests/.

# ashlar_sanitize(GROUP TEST...): adds tests to a group. The target sanitize-GROUP builds the programs
# of a group and the CTest label sanitize-GROUP selects its tests. `./test --all` runs the group ci,
# and `./test --sanitize GROUP` any other. Call it in the folder that defines the tests.
function(ashlar_sanitize group)
  if(NOT ASHLAR_SANITIZE)
    return()
  endif()
  if(NOT TARGET sanitize-${group})
    add_custom_target(sanitize-${group})
  endif()
  foreach(test IN LISTS ARGN)
    get_test_property(${test} ASHLAR_PROGRAM program)
    add_dependencies(sanitize-${group} ${program})
    set_property(TEST ${test} APPEND PROPERTY LABELS sanitize-${group})
  endforeach()
endfunction()

# ashlar_add_test(NAME PROGRAM ARGUMENT...): a CTest entry that is also a sanitizer group of its own.
function(ashlar_add_test name program)
  add_test(NAME ${name} COMMAND ${program} ${ARGN})
  set_tests_properties(${name} PROPERTIES ASHLAR_PROGRAM ${program})
  ashlar_sanitize(${name} ${name})
endfunction()

# ashlar_pytest(NAME ARGUMENT...): a CTest entry that runs pytest. It counts as skipped if the last
# line of the output counts skipped cases and no others.
function(ashlar_pytest name)
  # The distribution's Python has pytest and the clients; the first one on PATH may not.
  find_program(ASHLAR_SYSTEM_PYTHON python3 HINTS /usr/bin)
  add_test(NAME ${name} COMMAND ${ASHLAR_SYSTEM_PYTHON} -m pytest -q -p no:cacheprovider --tb=short
    --color=no -rfEs ${ARGN})
  # CMake 4.4 drops a newline at the start of a property, so the pattern does not begin with one.
  set_tests_properties(${name} PROPERTIES SKIP_REGULAR_EXPRESSION
    "(^|\n)[0-9]+ skipped(, [0-9]+ (deselected|warnings?))* in [^\n]*\n*$")
endfunction()

# ashlar_test(NAME [IN PROGRAM]): the CTest entry NAME, which runs the tests of NAME_test.cc.
#
# The target NAME_test is a program of that file alone. With IN, it is built on request only, and
# CTest uses PROGRAM, which compiles several files as one. PROGRAM gets the sources, definitions and
# libraries of NAME_test. A file that replaces a function of libc or operator new cannot be joined.
function(ashlar_test name)
  cmake_parse_arguments(TEST "" "IN" "" ${ARGN})
  add_executable(${name}_test ${name}_test.cc)
  target_link_libraries(${name}_test PRIVATE ashlar_test_support ashlar_test_flags GTest::gtest_main)
  ashlar_precompile(${name}_test)
  set(command ${name}_test)
  if(TEST_IN)
    if(NOT TARGET ${TEST_IN})
      add_executable(${TEST_IN} support/joined_main.cc)
      ashlar_precompile(${TEST_IN})
    endif()
    set_target_properties(${name}_test PROPERTIES EXCLUDE_FROM_ALL TRUE ASHLAR_JOINED_IN ${TEST_IN})
    set_property(TARGET ${TEST_IN} APPEND PROPERTY ASHLAR_TESTS ${name})
    set(command ${TEST_IN} --file=${name}_test.cc)
  endif()
  set_target_properties(${name}_test PROPERTIES ASHLAR_COMMAND "${command}")
  ashlar_add_test(${name} ${command})
  set_tests_properties(${name} PROPERTIES TIMEOUT 600 SKIP_RETURN_CODE 77)
  ashlar_sanitize(api ${name})
endfunction()

# ashlar_long_test(NAME [AS ENTRY] VARIABLE=VALUE...): the tests of NAME again, with these environment
# variables, as the CTest entry NAME-long or ENTRY.
function(ashlar_long_test name)
  cmake_parse_arguments(LONG "" "AS" "" ${ARGN})
  if(NOT LONG_AS)
    set(LONG_AS ${name}-long)
  endif()
  get_target_property(command ${name}_test ASHLAR_COMMAND)
  add_test(NAME ${LONG_AS} COMMAND ${command})
  # The longest start first, so that none is left to run alone.
  set_tests_properties(${LONG_AS} PROPERTIES TIMEOUT 3000 LABELS long COST 100 SKIP_RETURN_CODE 77
    ENVIRONMENT "${LONG_UNPARSED_ARGUMENTS}")
endfunction()

# ashlar_finish_tests([EXCEPT FILE...]): fills the joined programs, and stops if a _test.cc file of
# this folder is in no program. EXCEPT names the files that this configuration leaves out on purpose.
function(ashlar_finish_tests)
  cmake_parse_arguments(FINISH "" "" "EXCEPT" ${ARGN})
  file(GLOB_RECURSE unlisted CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *_test.cc)
  list(REMOVE_ITEM unlisted ${FINISH_EXCEPT})
  get_directory_property(targets BUILDSYSTEM_TARGETS)
  foreach(target IN LISTS targets)
    get_property(sources TARGET ${target} PROPERTY SOURCES)
    get_property(command TARGET ${target} PROPERTY ASHLAR_COMMAND)
    if(command)
      list(REMOVE_ITEM unlisted ${sources})
    endif()
    get_property(program TARGET ${target} PROPERTY ASHLAR_JOINED_IN)
    if(NOT program)
      continue()
    endif()
    # The program selects tests by file, and the CTest entry names one.
    list(FILTER sources INCLUDE REGEX "_test\\.cc$")
    if(NOT sources STREQUAL "${target}.cc")
      message(FATAL_ERROR "${target} is joined, so each of ${sources} needs its own ashlar_test().")
    endif()
    foreach(property SOURCES COMPILE_DEFINITIONS INCLUDE_DIRECTORIES LINK_LIBRARIES)
      get_property(joined TARGET ${program} PROPERTY ${property})
      get_property(own TARGET ${target} PROPERTY ${property})
      list(APPEND joined ${own})
      list(REMOVE_DUPLICATES joined)
      list(REMOVE_ITEM joined GTest::gtest_main)
      set_property(TARGET ${program} PROPERTY ${property} ${joined})
    endforeach()
  endforeach()
  if(unlisted)
    message(FATAL_ERROR "No CTest entry runs ${unlisted}. Add ashlar_test() to tests/CMakeLists.txt.")
  endif()
endfunction()
