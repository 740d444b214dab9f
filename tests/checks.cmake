# Checks of the project rather than of the engine: layers, documents, installation, scripts.
add_test(NAME layers COMMAND ${CMAKE_COMMAND} -D SOURCES=${PROJECT_SOURCE_DIR}
  -D BUILD=${PROJECT_BINARY_DIR} -P ${CMAKE_CURRENT_LIST_DIR}/layers_test.cmake)

# Once is enough; and a sanitizer's run-time library would have to be linked by the consumer too.
if(NOT ASHLAR_SANITIZE AND NOT ASHLAR_FUZZ)
  add_test(NAME documents COMMAND ${CMAKE_CURRENT_LIST_DIR}/documents_test ${PROJECT_SOURCE_DIR})
  add_test(NAME build_jobs COMMAND ${CMAKE_CURRENT_LIST_DIR}/build_jobs_test ${PROJECT_SOURCE_DIR})
  add_test(NAME probes COMMAND ${CMAKE_CURRENT_LIST_DIR}/probes_test ${PROJECT_SOURCE_DIR})
  add_test(NAME skips COMMAND ${CMAKE_CURRENT_LIST_DIR}/skips_test ${PROJECT_SOURCE_DIR})
  ashlar_pytest(compile ${CMAKE_CURRENT_LIST_DIR}/compile_test.py)
  add_test(NAME install COMMAND ${CMAKE_CURRENT_LIST_DIR}/install_test ${PROJECT_SOURCE_DIR}
    ${PROJECT_BINARY_DIR} ${PROJECT_BINARY_DIR}/install-test)
  set_tests_properties(install PROPERTIES TIMEOUT 600)
  add_test(NAME subproject COMMAND ${CMAKE_CURRENT_LIST_DIR}/subproject_test ${PROJECT_SOURCE_DIR}
    ${PROJECT_BINARY_DIR}/subproject-test)
  set_tests_properties(subproject PROPERTIES TIMEOUT 300)
  foreach(consumer subdirectory plugin modules without-icu tsan libcxx)
    add_test(NAME consumer-${consumer} COMMAND ${PROJECT_SOURCE_DIR}/scripts/consumers
      ${PROJECT_BINARY_DIR} ${consumer})
    set_tests_properties(consumer-${consumer} PROPERTIES TIMEOUT 600 SKIP_RETURN_CODE 77)
  endforeach()
  set_tests_properties(consumer-without-icu consumer-tsan consumer-libcxx
    PROPERTIES TIMEOUT 3000 LABELS long COST 100)
  set(installed ashlar_shared ashlar_program ashlar_server_program ashlar_python ashlar_node)
  list(TRANSFORM installed REPLACE ".+" "$<$<TARGET_EXISTS:\\0>:$<TARGET_FILE:\\0>>")
  add_test(NAME runtime COMMAND ${CMAKE_CURRENT_LIST_DIR}/runtime_test "${installed}"
    COMMAND_EXPAND_LISTS)
  add_test(NAME linux_calls COMMAND ${CMAKE_CURRENT_LIST_DIR}/linux_calls_test ${PROJECT_SOURCE_DIR})
endif()

add_subdirectory(c)

if(ASHLAR_TOOLS AND NOT ASHLAR_SANITIZE)
  add_test(NAME tour COMMAND ${CMAKE_CURRENT_LIST_DIR}/tour_test $<TARGET_FILE:ashlar_program>
    ${PROJECT_SOURCE_DIR}/docs/guides/TOUR.md)
  # Pages that ran at the same time could choose the same free ports.
  set_tests_properties(tour PROPERTIES RESOURCE_LOCK guide_ports)
  foreach(guide backup scaling production troubleshooting)
    string(TOUPPER ${guide} page)
    add_test(NAME ${guide}_guide COMMAND ${CMAKE_CURRENT_LIST_DIR}/tour_test
      $<TARGET_FILE:ashlar_program> ${PROJECT_SOURCE_DIR}/docs/guides/${page}.md)
    set_tests_properties(${guide}_guide PROPERTIES RESOURCE_LOCK guide_ports)
  endforeach()
endif()
