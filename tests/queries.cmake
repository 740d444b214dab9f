# Queries.
add_library(ashlar_query_model STATIC support/query_model.cc support/update_model.cc)
target_include_directories(ashlar_query_model PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(ashlar_query_model PRIVATE ashlar_test_flags ashlar_test_support)
ashlar_test(commit_state IN feature_tests)
ashlar_test(document_limits IN feature_tests)
ashlar_test(queries IN feature_tests)
ashlar_test(query_options IN feature_tests)
ashlar_test(query_costs IN feature_tests)
ashlar_test(query_shortcuts IN feature_tests)
ashlar_test(times IN feature_tests)
ashlar_test(counts IN fault_tests)
ashlar_long_test(counts ASHLAR_ROUNDS=200)
ashlar_test(immediate_reads IN fault_tests)
ashlar_long_test(immediate_reads ASHLAR_ROUNDS=100)
ashlar_test(query_effort)
target_sources(query_effort_test PRIVATE support/replaced_new.cc)
ashlar_test(query_limits IN feature_tests)
ashlar_long_test(query_limits ASHLAR_FAULTS=3000)
ashlar_test(query_model IN fault_tests)
target_link_libraries(query_model_test PRIVATE ashlar_query_model)
ashlar_long_test(query_model ASHLAR_ROUNDS=30)

# SQLite as a second evaluator, where it is installed.
find_path(ASHLAR_SQLITE_INCLUDE sqlite3.h)
find_library(ASHLAR_SQLITE_LIBRARY sqlite3)
if(ASHLAR_SQLITE_INCLUDE AND ASHLAR_SQLITE_LIBRARY)
  ashlar_test(sqlite_differential IN feature_tests)
  target_sources(sqlite_differential_test PRIVATE support/sqlite_documents.cc)
  target_link_libraries(sqlite_differential_test PRIVATE ${ASHLAR_SQLITE_LIBRARY})
  ashlar_long_test(sqlite_differential ASHLAR_ROUNDS=300)
else()
  message(STATUS "sqlite_differential left out (no sqlite3.h or libsqlite3)")
  list(APPEND tests_left_out sqlite_differential_test.cc)
endif()

# Its cases are other people's data and are not in the repository; without them it is skipped.
ashlar_test(jsonpath IN feature_tests)
target_compile_definitions(jsonpath_test PRIVATE
  ASHLAR_JSONPATH_CASES="${PROJECT_SOURCE_DIR}/../shared/jsonpath/cases.json")

# For bindings/python/tests/test_calls.py.
find_package(nlohmann_json 3.11 REQUIRED)
add_executable(call_runner calls/main.cc calls/cpp_runner.cc calls/header_runner.cc
  calls/c_runner.cc)
target_link_libraries(call_runner PRIVATE ashlar_c ashlar_test_flags nlohmann_json::nlohmann_json)
set_target_properties(call_runner PROPERTIES UNITY_BUILD ON)

# A program of its own, because the names of its header, such as open(), would hide others.
ashlar_test(application_header)
target_link_libraries(application_header_test PRIVATE ashlar_connect ashlar_bulk GTest::gmock
  nlohmann_json::nlohmann_json)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  ashlar_test(plain_structs)
  target_link_libraries(plain_structs_test PRIVATE ashlar_connect ashlar_bulk ashlar_reflection
    GTest::gmock nlohmann_json::nlohmann_json)
  set_target_properties(plain_structs_test PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
else()
  list(APPEND tests_left_out plain_structs_test.cc)
endif()
ashlar_test(value_properties)
target_link_libraries(value_properties_test PRIVATE ashlar_connect ashlar_bulk
  nlohmann_json::nlohmann_json)
ashlar_test(lifetimes IN threaded_tests)
target_link_libraries(lifetimes_test PRIVATE ashlar_connect)
