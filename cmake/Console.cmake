# Bundles console/ and compiles it into the layer web. Without Node.js, npm or the packages, the
# server gets a page that says how to add the console.
option(ASHLAR_CONSOLE "build the server's console, which needs Node.js and npm" ON)

block()
  set(source ${PROJECT_SOURCE_DIR}/console)
  set(files ${PROJECT_BINARY_DIR}/console/files)
  set(generated ${PROJECT_BINARY_DIR}/console/assets.cc)
  set(embed ${CMAKE_CURRENT_LIST_DIR}/EmbedConsole.cmake)

  if(ASHLAR_CONSOLE)
    ashlar_find_node()
  endif()
  find_program(ASHLAR_NPM_PROGRAM npm)
  set(problem "")
  if(NOT ASHLAR_CONSOLE)
    set(problem "ASHLAR_CONSOLE is OFF.")
  elseif(NOT ASHLAR_NODE_PROGRAM OR NOT ASHLAR_NPM_PROGRAM)
    set(problem "it needs Node.js 26 or later, and npm.")
  else()
    # Installing now turns a missing network into this warning instead of a failed build.
    execute_process(COMMAND ${PROJECT_SOURCE_DIR}/scripts/node_packages --optional ${source}
      RESULT_VARIABLE status OUTPUT_QUIET ERROR_VARIABLE errors)
    if(NOT status EQUAL 0)
      set(problem "its npm packages could not be installed.\n${errors}")
    endif()
  endif()

  if(problem)
    message(WARNING "The server is built without its console: ${problem}")
    set(inputs ${source}/missing.html)
    set(fill ${CMAKE_COMMAND} -E copy ${inputs} ${files}/index.html)
  else()
    file(GLOB_RECURSE inputs CONFIGURE_DEPENDS ${source}/src/* ${source}/static/*)
    list(APPEND inputs ${source}/build ${source}/package-lock.json ${source}/tsconfig.json)
    set(fill ${source}/build ${files})
  endif()
  add_custom_command(OUTPUT ${generated}
    COMMAND ${CMAKE_COMMAND} -E rm -rf ${files}
    COMMAND ${fill}
    COMMAND ${CMAKE_COMMAND} -D FOLDER=${files} -D OUTPUT=${generated} -P ${embed}
    DEPENDS ${inputs} ${embed}
    COMMENT "Bundling the console"
    VERBATIM)
  # As a target of its own, it neither recompiles the layer nor makes that wait for the others.
  add_library(ashlar_console OBJECT ${generated})
  target_include_directories(ashlar_console PRIVATE ${PROJECT_BINARY_DIR}/include-roots/web)
  target_compile_options(ashlar_console PRIVATE -Wno-overlength-strings)
  target_sources(ashlar_web PRIVATE $<TARGET_OBJECTS:ashlar_console>)

  if(ASHLAR_TESTS AND ASHLAR_CONSOLE AND NOT ASHLAR_SANITIZE)
    add_test(NAME console-check COMMAND ${source}/test/check)
    set_tests_properties(console-check PROPERTIES TIMEOUT 900)
  endif()
endblock()
