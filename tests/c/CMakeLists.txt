# The tests of the C API are a C99 program. The C++ driver compiles it, so that the project needs no
# second compiler setting. tests/install_test builds it again with cc, against libashlar.so.
file(GLOB sources CONFIGURE_DEPENDS *.c)
set(objects "")
foreach(source IN LISTS sources)
  get_filename_component(name ${source} NAME)
  add_custom_command(OUTPUT ${name}.o VERBATIM
    COMMAND ${CMAKE_CXX_COMPILER} -x c -std=c99 -pedantic -Wall -Wextra -Werror -g -fPIC
      -I${PROJECT_SOURCE_DIR}/include -c ${source} -o ${name}.o
    DEPENDS ${source} check.h ${PROJECT_SOURCE_DIR}/include/ashlar/c.h)
  list(APPEND objects ${CMAKE_CURRENT_BINARY_DIR}/${name}.o)
endforeach()
add_executable(c_test ${objects})
set_target_properties(c_test PROPERTIES LINKER_LANGUAGE CXX)
target_link_libraries(c_test PRIVATE ashlar_c)
ashlar_add_test(c c_test ${CMAKE_CURRENT_BINARY_DIR})
ashlar_sanitize(ci c)

if(ASHLAR_SANITIZE OR ASHLAR_FUZZ)
  set_tests_properties(c PROPERTIES ENVIRONMENT ASHLAR_SANITIZED=1)
else()
  add_test(NAME c_exports COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/exports_test
    ${PROJECT_SOURCE_DIR}/include/ashlar $<TARGET_FILE:ashlar_shared>)
endif()
