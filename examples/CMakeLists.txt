# Programs to learn from. examples/consumer/ is a project of its own, which finds an installed
# Ashlar; tests/install_test builds it.
find_package(nlohmann_json 3.11 REQUIRED)

add_library(debian_index STATIC debian_index.cc debian_index.h)
target_include_directories(debian_index PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(debian_index PRIVATE ashlar_test_flags nlohmann_json::nlohmann_json)

add_executable(quickstart quickstart.cc console.cc crash_demo.cc package_loader.cc
  query_demo.cc)
# Only the layers that the demo uses, so that it does not wait for the rest of Ashlar::ashlar.
target_link_libraries(quickstart PRIVATE ashlar_api ashlar_test_flags debian_index
  nlohmann_json::nlohmann_json)
ashlar_carry_runtime(quickstart)

if(ASHLAR_TESTS)
  add_executable(debian_index_test debian_index_test.cc)
  target_link_libraries(debian_index_test PRIVATE debian_index ashlar_test_flags
    nlohmann_json::nlohmann_json GTest::gtest_main)
  add_test(NAME debian_index COMMAND debian_index_test)

  # For bindings/python/tests/test_blog.py.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    add_executable(blog_runner blog/runner.cc)
    target_link_libraries(blog_runner PRIVATE ashlar ashlar_reflection ashlar_test_flags
      nlohmann_json::nlohmann_json)
  endif()

  add_test(NAME quickstart COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/quickstart_test
    $<TARGET_FILE:quickstart> ${CMAKE_CURRENT_BINARY_DIR}/quickstart-test)
  set_tests_properties(quickstart PROPERTIES TIMEOUT 120)
endif()
