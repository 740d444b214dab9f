# Warnings, sanitizers, compiler cache and linker, the same for every target of the project.
find_program(ASHLAR_CCACHE ccache)
if(ASHLAR_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # The settings that it needs for files with precompiled headers (ccache's manual says why).
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env
    CCACHE_SLOPPINESS=pch_defines,time_macros ${ASHLAR_CCACHE})
endif()

# The suite links the whole library into some thirty programs.
if(ASHLAR_TESTS)
  include(CheckLinkerFlag)
  check_linker_flag(CXX -fuse-ld=mold ASHLAR_HAS_MOLD)
  add_link_options($<$<BOOL:${ASHLAR_HAS_MOLD}>:-fuse-ld=mold>)
endif()

set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -g1")
# As it is shipped: -O3 and no frame pointers save a get 13 % of its instructions, a set 8 %
# (docs/OPTIMIZATIONS.md). The other builds can be profiled, and are compiled sooner.
set(CMAKE_CXX_FLAGS_RELEASE "-O3")
# Checks that guard what would reach the disk are on in every build; assert() is for tests' builds.
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
# Nobody replaces a function of this library at load time, so that the compiler may look into those
# of other visibility than its own file's: a plain set takes 4 % fewer instructions. Clang does so.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:-fno-semantic-interposition>)
# Failed checks name files as the repository does. The compiler cache can then give another clone
# what this one compiled: with the whole path in __FILE__, hardly any file was the same.
add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)

# What another compiler warns of must not end the build of whoever ships this project, or takes it
# into his own. Of -O3 gcc 12 has warnings about std::string and std::optional where there is
# nothing (gcc.gnu.org/bugzilla, 105329).
set(ships $<CONFIG:Release>)
set(develops $<AND:$<BOOL:${PROJECT_IS_TOP_LEVEL}>,$<OR:$<BOOL:${ASHLAR_WERROR}>,$<NOT:${ships}>>>)
add_library(ashlar_flags INTERFACE)
target_compile_options(ashlar_flags INTERFACE
  -Wall -Wextra $<${develops}:-Werror> -Wshadow -Wnon-virtual-dtor
  -Woverloaded-virtual -Wcast-qual -Wimplicit-fallthrough
  $<$<NOT:${ships}>:-fno-omit-frame-pointer>
  $<$<AND:${ships},$<CXX_COMPILER_ID:GNU>>:-Wno-maybe-uninitialized;-Wno-restrict>)
# Clang checks the GUARDED_BY annotations. Naming the warning keeps it an error in the sanitizer
# builds, whose -Wno-error would otherwise cover it.
target_compile_options(ashlar_flags INTERFACE
  $<$<AND:${develops},$<CXX_COMPILER_ID:Clang>>:-Wthread-safety;-Werror=thread-safety>)
# Clang 19 reports a deprecated call inside std::stable_sort of libstdc++ 12. g++ keeps the warning.
target_compile_options(ashlar_flags INTERFACE $<$<CXX_COMPILER_ID:Clang>:-Wno-deprecated-declarations>)
if(CMAKE_UNITY_BUILD AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # It takes a file that is compiled with others for a header, and the others' names for its own.
  target_compile_options(ashlar_flags INTERFACE -Wno-subobject-linkage -Wno-shadow)
endif()
# Tests are compiled more often than they run: by gcc a third faster so, under AddressSanitizer by
# clang in a third of the time.
add_library(ashlar_test_flags INTERFACE)
target_link_libraries(ashlar_test_flags INTERFACE ashlar_flags)
if(CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo" OR (CMAKE_BUILD_TYPE STREQUAL "Release" AND ASHLAR_TESTS))
  target_compile_options(ashlar_test_flags INTERFACE
    $<IF:$<STREQUAL:${ASHLAR_SANITIZE},address>,-O0,-O1>)
endif()
if(ASHLAR_SANITIZE)
  # Half the time of -O2 to compile, and reports that name each function. Instrumented code makes
  # gcc warn of what is not there; the other builds are the judges of warnings.
  add_compile_options(-O1)
  target_compile_options(ashlar_flags INTERFACE -Wno-error)
endif()
if(ASHLAR_SANITIZE STREQUAL "address")
  # The checks left out double the time to compile; what is behind a null pointer or outside an
  # object, AddressSanitizer reports.
  add_compile_options(-fsanitize=address,undefined -fno-sanitize=null,vptr,object-size
    -fno-sanitize-recover=all)
  add_link_options(-fsanitize=address,undefined)
elseif(ASHLAR_SANITIZE STREQUAL "thread")
  # gcc warns that it does not instrument std::atomic_thread_fence; the code uses none.
  add_compile_options(-fsanitize=thread $<$<CXX_COMPILER_ID:GNU>:-Wno-error=tsan>)
  add_link_options(-fsanitize=thread)
elseif(ASHLAR_SANITIZE)
  message(FATAL_ERROR "ASHLAR_SANITIZE is '${ASHLAR_SANITIZE}'; it may be address or thread")
endif()

# ashlar_compile_quickly_if_sanitized(TARGET...): for code that takes longer to optimise than its
# tests take to run.
function(ashlar_compile_quickly_if_sanitized)
  if(ASHLAR_SANITIZE AND NOT ASHLAR_FUZZ)
    foreach(target IN LISTS ARGN)
      target_compile_options(${target} PRIVATE -O0)
    endforeach()
  endif()
endfunction()
