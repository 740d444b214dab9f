# The compilers and the Node.js that the build accepts. cmake/check_tools has the same versions.
if((CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16) OR
    (CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 22))
  message(FATAL_ERROR "Ashlar needs GCC 16 or Clang 22, or later, but ${CMAKE_CXX_COMPILER} is "
    "version ${CMAKE_CXX_COMPILER_VERSION}. Name another in CXX, and configure a new build folder.")
endif()

# Sets ASHLAR_NODE_PROGRAM, if there is a Node.js.
function(ashlar_find_node)
  find_program(ASHLAR_NODE_PROGRAM node)
  if(ASHLAR_NODE_PROGRAM)
    execute_process(COMMAND ${ASHLAR_NODE_PROGRAM} --print process.versions.node
      OUTPUT_VARIABLE version OUTPUT_STRIP_TRAILING_WHITESPACE)
    if(version VERSION_LESS 26)
      message(FATAL_ERROR "Ashlar needs Node.js 26 or later, but ${ASHLAR_NODE_PROGRAM} is version "
        "${version}. Name another with -DASHLAR_NODE_PROGRAM.")
    endif()
  endif()
endfunction()
