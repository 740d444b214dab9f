# The Node addon, ashlar.node, and its tests. It uses only Node-API, so one binary serves every Node
# version from 26 on.
ashlar_find_node()
if(ASHLAR_NODE_PROGRAM)
  file(REAL_PATH ${ASHLAR_NODE_PROGRAM} node_program)
  cmake_path(GET node_program PARENT_PATH node_folder)
  find_path(ASHLAR_NODE_INCLUDE node_api.h HINTS ${node_folder}/../include PATH_SUFFIXES node)
endif()
if(NOT ASHLAR_NODE_INCLUDE)
  set(problem "The Node binding needs Node.js 26 or later, with its headers")
  # The option is on by default only in a build with tests.
  if(NOT ASHLAR_TESTS)
    message(FATAL_ERROR "${problem}")
  endif()
  message(STATUS "${problem}")
  add_test(NAME node COMMAND ${CMAKE_COMMAND} -E echo "SKIPPED ${problem}")
  set_tests_properties(node PROPERTIES SKIP_REGULAR_EXPRESSION "needs Node")
  return()
endif()

file(GLOB sources CONFIGURE_DEPENDS native/*.cc)
add_library(ashlar_node MODULE ${sources})
set_target_properties(ashlar_node PROPERTIES OUTPUT_NAME ashlar PREFIX "" SUFFIX .node
  CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
target_include_directories(ashlar_node SYSTEM PRIVATE ${ASHLAR_NODE_INCLUDE})
target_compile_definitions(ashlar_node PRIVATE NAPI_VERSION=8)
target_link_libraries(ashlar_node PRIVATE ashlar ashlar_flags)
# The engine's symbols stay private. The addon stays loaded after the worker thread that loaded it,
# because pool threads still have its thread_local objects.
target_link_options(ashlar_node PRIVATE LINKER:--exclude-libs,ALL LINKER:-z,nodelete)
ashlar_carry_runtime(ashlar_node)

if(NOT ASHLAR_TESTS)
  return()
endif()

# Each test/NAME.test.js is the CTest entry node-NAME.
set(run ${CMAKE_CURRENT_SOURCE_DIR}/test/run)
set(environment ASHLAR_NODE_ADDON=$<TARGET_FILE:ashlar_node> ${ASHLAR_BINDING_ENVIRONMENT})
if(ASHLAR_TOOLS)
  list(APPEND environment ASHLAR_PROGRAM=$<TARGET_FILE:ashlar_program>)
endif()
if(TARGET ashlar_python)
  list(APPEND environment ASHLAR_PYTHON=${Python3_EXECUTABLE}
    PYTHONPATH=${PROJECT_BINARY_DIR}/bindings/python)
endif()
set(modes guest)
if(ASHLAR_SERVER)
  list(APPEND environment ASHLAR_SERVER=$<TARGET_FILE:ashlar_server_program>)
  list(APPEND modes server)
  if(TARGET ashlar_raft_bridge)
    list(APPEND modes gateway)
  endif()
endif()
file(GLOB tests CONFIGURE_DEPENDS test/*.test.js)
if(ASHLAR_SANITIZE)  # an instrumented module is never packaged
  list(FILTER tests EXCLUDE REGEX "/(package|types).test.js$")
endif()
foreach(file IN LISTS tests)
  cmake_path(GET file STEM name)
  add_test(NAME node-${name} COMMAND ${run} ${file})
  set_tests_properties(node-${name} PROPERTIES TIMEOUT 900 ENVIRONMENT "${environment}")
endforeach()

if(ASHLAR_SANITIZE)
  return()
endif()

# The same tests through connect(): a sample, and in the long suite all that depend on the mode.
list(FILTER tests EXCLUDE REGEX "/(connect|languages|package|types).test.js$")
set(folder ${CMAKE_CURRENT_SOURCE_DIR}/test)
foreach(mode IN LISTS modes)
  set(sample ${folder}/transactions.test.js ${folder}/changes.test.js ${folder}/keys.test.js)
  if(mode STREQUAL "gateway")  # where those files' thousands of transactions take long
    set(sample ${folder}/queries.test.js)
  endif()
  list(APPEND sample ${folder}/round_trips.test.js ${folder}/joining.test.js)
  add_test(NAME node-${mode} COMMAND ${run} ${sample})
  add_test(NAME node-${mode}-long COMMAND ${run} ${tests})
  set_tests_properties(node-${mode} node-${mode}-long PROPERTIES TIMEOUT 900
    ENVIRONMENT "${environment};ASHLAR_MODE=${mode}")
  set_tests_properties(node-${mode}-long PROPERTIES LABELS long)
endforeach()

# Without ASHLAR_NODE_ADDON, the packages compile the engine themselves.
add_test(NAME node-package-long COMMAND ${run} ${CMAKE_CURRENT_SOURCE_DIR}/test/package.test.js)
add_test(NAME node-kill-long COMMAND ${run} ${CMAKE_CURRENT_SOURCE_DIR}/test/kill.test.js)
set_tests_properties(node-package-long node-kill-long PROPERTIES TIMEOUT 3000 LABELS long)
set_tests_properties(node-kill-long PROPERTIES ENVIRONMENT "${environment};ASHLAR_CYCLES=100")
