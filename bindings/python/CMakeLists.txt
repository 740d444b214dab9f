# The Python binding. The target ashlar_python puts the importable package in this build folder:
#   PYTHONPATH=build/dev/bindings/python python3 -c 'import ashlar'

# The distribution's Python has pytest and Hypothesis; the first one on PATH may not.
find_program(Python3_EXECUTABLE python3 HINTS /usr/bin)
find_package(Python3 3.11 COMPONENTS Interpreter Development.Module)
if(NOT Python3_FOUND)
  set(reason "The Python binding needs Python 3.11 or later with its headers: apt-get install python3-dev")
  # Building the tests turns ASHLAR_PYTHON on by default; otherwise it was asked for.
  if(NOT ASHLAR_TESTS)
    message(FATAL_ERROR ${reason})
  endif()
  message(WARNING "${reason}. It is left out of this build.")
  add_test(NAME python COMMAND ${CMAKE_COMMAND} -E echo "SKIPPED ${reason}")
  set_tests_properties(python PROPERTIES SKIP_REGULAR_EXPRESSION "needs Python")
  return()
endif()

set(package ${CMAKE_CURRENT_BINARY_DIR}/ashlar)
file(MAKE_DIRECTORY ${package})
file(GLOB package_files CONFIGURE_DEPENDS ashlar/*.py ashlar/*.pyi ashlar/py.typed)
file(GLOB old_links ${package}/*.py ${package}/*.pyi)
file(REMOVE ${package}/py.typed ${old_links})
foreach(file IN LISTS package_files)
  cmake_path(GET file FILENAME name)
  file(CREATE_LINK ${file} ${package}/${name} SYMBOLIC)
endforeach()

file(GLOB sources CONFIGURE_DEPENDS native/*.cc)
if(Python3_SOABI MATCHES "^cpython-[0-9]+t")  # a free-threaded Python has no limited API
  Python3_add_library(ashlar_python MODULE WITH_SOABI ${sources})
else()
  Python3_add_library(ashlar_python MODULE ${sources})
  set_target_properties(ashlar_python PROPERTIES SUFFIX .abi3.so)
  target_compile_definitions(ashlar_python PRIVATE Py_LIMITED_API=0x030b0000)
endif()
# The limited API has function calls in place of macros.
target_compile_options(ashlar_python PRIVATE -fno-plt)
set_target_properties(ashlar_python PROPERTIES OUTPUT_NAME _native
  LIBRARY_OUTPUT_DIRECTORY ${package} CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
# NDEBUG turns off the assertions in CPython's inline functions, as every extension module does.
target_compile_definitions(ashlar_python PRIVATE ASHLAR_VERSION="${PROJECT_VERSION}"
  $<$<CONFIG:Release>:NDEBUG>)
target_link_libraries(ashlar_python PRIVATE ashlar ashlar_flags)
# The engine's symbols stay private, so that a libashlar.so in the same process cannot replace them.
target_link_options(ashlar_python PRIVATE LINKER:--exclude-libs,ALL LINKER:--as-needed)
ashlar_carry_runtime(ashlar_python)

if(NOT ASHLAR_TESTS)
  return()
endif()

set(environment PYTHONPATH=${CMAKE_CURRENT_BINARY_DIR} PYTHONDONTWRITEBYTECODE=1
  ASHLAR_BUILD=${PROJECT_BINARY_DIR} ${ASHLAR_BINDING_ENVIRONMENT})
set(ASHLAR_SYSTEM_PYTHON ${Python3_EXECUTABLE})  # for ashlar_pytest()

# Each tests/test_NAME.py is the CTest entry python-NAME.
file(GLOB tests CONFIGURE_DEPENDS tests/test_*.py)
list(FILTER tests EXCLUDE REGEX "_at_scale.py$")  # only long
if(ASHLAR_SANITIZE)  # an instrumented module is never packaged
  list(FILTER tests EXCLUDE REGEX "/test_packaging.py$")
endif()
foreach(file IN LISTS tests)
  string(REGEX REPLACE ".*/test_(.*)\\.py$" "python-\\1" name ${file})
  ashlar_pytest(${name} ${file} -m "not long")
  set_tests_properties(${name} PROPERTIES TIMEOUT 900 ENVIRONMENT "${environment}")
endforeach()

if(ASHLAR_SANITIZE)
  return()
endif()

# The tests that take the fixture `db` or `target`, through connect(): a sample, and all in the long suite.
set(folder ${CMAKE_CURRENT_SOURCE_DIR}/tests)
foreach(mode guest server gateway)
  set(sample ${folder}/test_transactions.py ${folder}/test_changes.py
    ${folder}/test_writing_loops.py ${folder}/test_turns.py ${folder}/test_pages.py
    ${folder}/test_query_conflicts.py)
  if(NOT mode STREQUAL "gateway")  # where each test starts a cluster
    list(APPEND sample ${folder}/test_queries.py ${folder}/test_refusals.py
      ${folder}/test_joining.py)
  endif()
  ashlar_pytest(python-${mode} ${sample})
  ashlar_pytest(python-${mode}-long ${folder})
  set_tests_properties(python-${mode} python-${mode}-long PROPERTIES TIMEOUT 900
    ENVIRONMENT "${environment};ASHLAR_MODE=${mode}")
  set_tests_properties(python-${mode}-long PROPERTIES LABELS long)
endforeach()

# More examples and rounds, more web servers, and packaging from source.
foreach(name applications asyncio batches batches_at_scale hot_keys immediate json model
    orders pages processes properties packaging same_bodies same_everywhere)
  ashlar_pytest(python-${name}-long ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_${name}.py)
  set_tests_properties(python-${name}-long PROPERTIES TIMEOUT 3000 LABELS long
    ENVIRONMENT "${environment};ASHLAR_SCALE=20")
endforeach()
set_tests_properties(python-batches_at_scale-long PROPERTIES TIMEOUT 10800)
