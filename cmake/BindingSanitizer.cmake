# Sets ASHLAR_BINDING_ENVIRONMENT: the variables with which an ordinary Python or Node can load a
# module that was built with AddressSanitizer.
set(ASHLAR_BINDING_ENVIRONMENT "")
if(NOT ASHLAR_SANITIZE STREQUAL "address")
  return()
endif()

set(runtime libasan.so)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  set(runtime libclang_rt.asan-${CMAKE_SYSTEM_PROCESSOR}.so)
endif()
execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=${runtime}
  OUTPUT_VARIABLE runtime OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)

# The runtime must be loaded first, and needs libstdc++ at once to intercept exceptions. The
# interpreters do not free everything at exit. Python's own allocator would hide its objects.
set(ASHLAR_BINDING_ENVIRONMENT LD_PRELOAD=${runtime}:libstdc++.so.6
  ASAN_OPTIONS=detect_leaks=0:detect_stack_use_after_return=1 PYTHONMALLOC=malloc)
