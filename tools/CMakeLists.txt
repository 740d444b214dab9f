# The `ashlar` program. All but main() is a library, so that its parts can be tested.
#
# CLI11 is headers only; libedit reads lines; fmt prints; ICU knows how wide a character is, and
# converts encodings; zlib reads and writes gzip.
ashlar_dependency(libedit libedit)
ashlar_dependency(cli11 CLI11)
ashlar_dependency(fmt fmt)
ashlar_dependency(zlib zlib)
ashlar_dependency(icu_common icu-uc)
target_compile_definitions(ashlar_dep_zlib INTERFACE ZLIB_CONST)

# Included as "tools/x.h", through a root of its own, as the layers are.
set(root ${PROJECT_BINARY_DIR}/include-roots/tools)
file(MAKE_DIRECTORY ${root})
file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR} ${root}/tools SYMBOLIC)

file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "/server/[^/]*$")
set(tests ${sources})
list(FILTER tests INCLUDE REGEX "_test\\.cc$")
list(FILTER sources EXCLUDE REGEX "(_test|main)\\.cc$")
file(GLOB_RECURSE common_sources CONFIGURE_DEPENDS backend/*.cc format/*.cc input/*.cc output/*.cc)
list(FILTER common_sources EXCLUDE REGEX "_test\\.cc$")
file(GLOB_RECURSE import_sources CONFIGURE_DEPENDS import/*.cc)
list(FILTER import_sources EXCLUDE REGEX "_test\\.cc$")
list(REMOVE_ITEM sources ${common_sources} ${import_sources})

# The lowest folders and import/ are separate libraries, so that their fuzz targets do not need the
# whole program.
add_library(ashlar_tools_common STATIC ${common_sources})
target_include_directories(ashlar_tools_common PUBLIC ${root})
target_link_libraries(ashlar_tools_common PRIVATE ashlar_flags ashlar_connect PUBLIC ashlar_api
  ashlar_types ashlar_dep_fmt ashlar_dep_icu ashlar_dep_zlib)
ashlar_optimize(ashlar_tools_common PROGRAMS_ONLY)

add_library(ashlar_tools_import STATIC ${import_sources})
target_link_libraries(ashlar_tools_import PRIVATE ashlar_flags PUBLIC ashlar_tools_common
  ashlar_dep_icu_common)
ashlar_optimize(ashlar_tools_import PROGRAMS_ONLY)

add_library(ashlar_tools STATIC ${sources})
target_compile_definitions(ashlar_tools PRIVATE ASHLAR_VERSION="${PROJECT_VERSION}")
target_link_libraries(ashlar_tools PRIVATE ashlar_flags PUBLIC ashlar_tools_import ashlar_simulation
  ashlar_connect ashlar_bulk ashlar_dep_libedit ashlar_dep_cli11)
ashlar_optimize(ashlar_tools COLD PROGRAMS_ONLY)
set_target_properties(ashlar_tools PROPERTIES OPTIMIZE_DEPENDENCIES ON)

add_executable(ashlar_program main.cc)
set_target_properties(ashlar_program PROPERTIES OUTPUT_NAME ashlar)
target_link_libraries(ashlar_program PRIVATE ashlar_tools ashlar_flags)
ashlar_carry_runtime(ashlar_program)

if(ASHLAR_INSTALL)
  set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME program)
  install(TARGETS ashlar_program RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
  install(FILES ${PROJECT_SOURCE_DIR}/docs/man/ashlar.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
  install(PROGRAMS backup/rclone-upload DESTINATION ${CMAKE_INSTALL_DATADIR}/ashlar)
  install(FILES completion/ashlar.bash RENAME ashlar
    DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
endif()

if(ASHLAR_TESTS)
  add_executable(tools_test ${tests})
  target_link_libraries(tools_test PRIVATE ashlar_tools ashlar_test_flags GTest::gmock GTest::gtest_main)
  ashlar_precompile(tools_test)
  ashlar_add_test(tools tools_test)
  add_test(NAME tools_program
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/program_test.sh $<TARGET_FILE:ashlar_program>
      ${PROJECT_SOURCE_DIR}/docs/man/ashlar.1)
  set_tests_properties(tools tools_program PROPERTIES TIMEOUT 300)
  set_tests_properties(tools_program PROPERTIES ASHLAR_PROGRAM ashlar_program)
  ashlar_sanitize(tools tools_program)
endif()
