# Warnings, sanitizers, compiler cache and linker, the same for every target of the project.
find_program(ASHLAR_CCACHE ccache)
if(ASHLAR_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # ccache does not recognise g++ behind a script, and would then share no precompiled header.
  set(ccache_compiler auto)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    set(ccache_compiler gcc)
  endif()
  # Precompiled headers need the sloppiness (ccache's manual says why). With the other settings,
  # ./test reuses what ./quickstart or another clone has compiled.
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env CCACHE_SLOPPINESS=pch_defines,time_macros
    CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_COMPILERTYPE=${ccache_compiler}
    sh ${CMAKE_CURRENT_LIST_DIR}/cached_compile ${ASHLAR_CCACHE})
endif()

# The suite links the whole library into some thirty programs.
if(ASHLAR_TESTS)
  include(CheckLinkerFlag)
  check_linker_flag(CXX -fuse-ld=mold ASHLAR_HAS_MOLD)
  add_link_options($<$<BOOL:${ASHLAR_HAS_MOLD}>:-fuse-ld=mold>)
endif()

# A parent project's flags hold.
if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -g1")
  # As it is shipped: -O3 and no frame pointers save a get 13 % of its instructions, a set 8 %.
  # The other builds can be profiled, and are compiled sooner.
  set(CMAKE_CXX_FLAGS_RELEASE "-O3")
endif()
# Checks that guard what would reach the disk are on in every build; assert() is for tests' builds.
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
# Nobody replaces a function of this library at load time, so that the compiler may look into those
# of other visibility than its own file's: a plain set takes 4 % fewer instructions. Clang does so.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:-fno-semantic-interposition>)
# A fused multiply-add rounds differently, so that a place's distance from itself is not zero.
# Compilers emit it by default wherever the base instruction set has it.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  add_compile_options(-ffp-contract=off)
endif()
# g++ spends a sixth of its time collecting garbage, unless it may use this much memory (KiB) first.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=800000>)
# Failed checks name files as the repository does. The compiler cache can then give another clone
# what this one compiled: with the whole path in __FILE__, hardly any file was the same.
add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)

# What another compiler warns of must not end the build of whoever ships this project, or takes it
# into his own.
set(ships $<CONFIG:Release>)
set(develops $<AND:$<BOOL:${PROJECT_IS_TOP_LEVEL}>,$<OR:$<BOOL:${ASHLAR_WERROR}>,$<NOT:${ships}>>>)
add_library(ashlar_flags INTERFACE)
target_compile_options(ashlar_flags INTERFACE
  -Wall -Wextra $<${develops}:-Werror> -Wshadow -Wnon-virtual-dtor
  -Woverloaded-virtual -Wcast-qual -Wimplicit-fallthrough
  $<$<AND:$<BOOL:${PROJECT_IS_TOP_LEVEL}>,$<NOT:${ships}>>:-fno-omit-frame-pointer>)
# Clang checks the GUARDED_BY annotations. Naming the warning keeps it an error in the sanitizer
# builds, whose -Wno-error would otherwise cover it.
target_compile_options(ashlar_flags INTERFACE
  $<$<AND:${develops},$<CXX_COMPILER_ID:Clang>>:-Wthread-safety;-Werror=thread-safety>)
if(CMAKE_UNITY_BUILD AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # It takes a file that is compiled with others for a header, and the others' names for its own.
  target_compile_options(ashlar_flags INTERFACE -Wno-subobject-linkage -Wno-shadow)
endif()
# Tests and examples take longer to compile than to run. g++ is fastest with -Og, because -O0 emits
# every small inline function.
add_library(ashlar_test_flags INTERFACE)
target_link_libraries(ashlar_test_flags INTERFACE ashlar_flags)
if(CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo" OR CMAKE_BUILD_TYPE STREQUAL "Release")
  target_compile_options(ashlar_test_flags INTERFACE
    $<IF:$<STREQUAL:${ASHLAR_SANITIZE},address>,-O0,-Og>)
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

# ashlar_optimize(TARGET [HOT|COLD] [PROGRAMS_ONLY]): sets how much a library is optimised, and gives
# it the precompiled header for that setting. The options are those of ashlar_layer().
function(ashlar_optimize target)
  cmake_parse_arguments(CODE "HOT;COLD;PROGRAMS_ONLY" "" "" ${ARGN})
  set(option "")
  if(ASHLAR_SANITIZE)
    # Optimising this code takes longer than its tests run.
    if(CODE_PROGRAMS_ONLY AND NOT CODE_HOT AND NOT ASHLAR_FUZZ)
      set(option $<IF:$<CXX_COMPILER_ID:GNU>,-Og,-O0>)
    endif()
  elseif(CMAKE_BUILD_TYPE STREQUAL "Release" AND PROJECT_IS_TOP_LEVEL)
    if(CODE_COLD)
      set(option -O1)
    elseif(NOT CODE_HOT)
      set(option -O2)
    elseif(CMAKE_UNITY_BUILD AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
      # g++ limits how much inlining may grow a large unit, which costs a get 14 % more instructions.
      set(option --param=inline-unit-growth=100)
    endif()
  endif()
  target_compile_options(${target} PRIVATE ${option})
  # A plug-in that links the static library then exports only what the public headers declare.
  set_target_properties(${target} PROPERTIES CXX_VISIBILITY_PRESET hidden
    VISIBILITY_INLINES_HIDDEN ON)
  ashlar_precompile(${target} ${option})
endfunction()
