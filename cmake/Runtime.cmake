# Lets what is installed start on Debian 12 and 13, whose libstdc++ is older than the compiler's. The
# test `runtime` checks that.
find_file(ASHLAR_STATIC_RUNTIME libstdc++.a NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH
  PATHS ${CMAKE_CXX_IMPLICIT_LINK_DIRECTORIES})

# ashlar_carry_runtime(TARGET): links the compiler's libstdc++ into a program or a module, with hidden
# symbols. Libraries such as RE2 still load the system's, so pass them no stream or locale.
#
# libashlar.so cannot do this: it must use the operator new and the exception state of its program.
# See shared_runtime.cc.
function(ashlar_carry_runtime target)
  if(ASHLAR_STATIC_RUNTIME AND "stdc++" IN_LIST CMAKE_CXX_IMPLICIT_LINK_LIBRARIES AND
      NOT ASHLAR_SANITIZE)
    target_link_options(${target} PRIVATE -static-libstdc++ LINKER:--exclude-libs,libstdc++.a)
  endif()
endfunction()
