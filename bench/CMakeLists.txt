# All of kvbench that knows of no engine. The suite tests it, also where no benchmark is built.
ashlar_dependency(nlohmann_json nlohmann_json)
ashlar_dependency(fmt fmt)
file(GLOB sources CONFIGURE_DEPENDS harness/*.cc workloads/*.cc)
set(tests ${sources})
list(FILTER tests INCLUDE REGEX "_test\\.cc$")
list(FILTER sources EXCLUDE REGEX "_test\\.cc$")
add_library(kvbench_workloads STATIC ${sources})
target_include_directories(kvbench_workloads PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(kvbench_workloads PRIVATE ashlar_flags ashlar_dep_nlohmann_json
  PUBLIC ashlar_dep_fmt Threads::Threads)

if(ASHLAR_TESTS)
  add_executable(kvbench_test ${tests})
  target_link_libraries(kvbench_test PRIVATE kvbench_workloads ashlar_test_support ashlar_test_flags
    GTest::gtest_main)
  ashlar_precompile(kvbench_test)
  add_test(NAME kvbench COMMAND kvbench_test)
endif()
if(NOT ASHLAR_BENCH)
  target_link_libraries(kvbench_workloads PRIVATE ashlar_test_flags)
  return()
endif()

# kvbench: Ashlar and its peers on identical work. An engine whose library is not installed is left
# out; `kvbench engines` shows what was built in.
set(CMAKE_UNITY_BUILD OFF)  # the engines' adapters name alike what they do alike
ashlar_dependency(cli11 CLI11)
add_executable(kvbench main.cc engines/null.cc engines/ashlar.cc)
# Not ashlar_flags, which the peers' headers need not satisfy; cmake/Compiler.cmake says why these two
# warnings are off.
target_compile_options(kvbench PRIVATE -Wall -Wextra
  $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized -Wno-restrict>)
target_link_libraries(kvbench PRIVATE kvbench_workloads ashlar ashlar_dep_cli11)

# kv_peer(NAME header library): engines/NAME.cc. KV_NAME_INC, KV_NAME_LIB may point at another build
# of the library, a release build of RocksDB, say, and KV_NAME_EXTRA at what a static one needs.
function(kv_peer name header library)
  find_path(KV_${name}_INC ${header})
  find_library(KV_${name}_LIB ${library})
  if(KV_${name}_INC AND KV_${name}_LIB)
    target_sources(kvbench PRIVATE engines/${name}.cc)
    # The system's own folder must not be moved to the front.
    if(NOT KV_${name}_INC STREQUAL "/usr/include")
      set_source_files_properties(engines/${name}.cc PROPERTIES
        INCLUDE_DIRECTORIES ${KV_${name}_INC})
    endif()
    target_link_libraries(kvbench PRIVATE ${KV_${name}_LIB} ${KV_${name}_EXTRA})
    message(STATUS "bench: ${name}: ${KV_${name}_LIB}")
  else()
    message(STATUS "bench: ${name} left out (no ${header} or ${library})")
  endif()
endfunction()

kv_peer(rocksdb rocksdb/db.h rocksdb)
kv_peer(leveldb leveldb/db.h leveldb)
kv_peer(lmdb lmdb.h lmdb)
kv_peer(wiredtiger wiredtiger.h wiredtiger)
kv_peer(sqlite sqlite3.h sqlite3)

# docbench: documents, indexes and queries beside SQLite.
if(KV_sqlite_INC AND KV_sqlite_LIB)
  add_executable(docbench documents/main.cc documents/document_set.cc documents/ashlar_store.cc
    documents/sqlite_store.cc)
  target_compile_options(docbench PRIVATE -Wall -Wextra)
  target_link_libraries(docbench PRIVATE ashlar ${KV_sqlite_LIB})

  # callbench: the C++ and C runner of bench/calls.
  add_executable(callbench calling/callbench.cc calling/cpp_side.cc calling/c_side.cc
    calling/sqlite_side.cc)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")  # it does not link without reflection
    target_sources(callbench PRIVATE calling/struct_side.cc)
    target_link_libraries(callbench PRIVATE ashlar_reflection)
  else()
    set_target_properties(callbench PROPERTIES EXCLUDE_FROM_ALL TRUE)
  endif()
  target_compile_options(callbench PRIVATE -Wall -Wextra)
  target_link_libraries(callbench PRIVATE ashlar ashlar_dep_nlohmann_json ${KV_sqlite_LIB})

  # smallbench: what small databases cost, beside SQLite.
  add_executable(smallbench small.cc)
  target_compile_options(smallbench PRIVATE -Wall -Wextra)
  target_link_libraries(smallbench PRIVATE ashlar ${KV_sqlite_LIB})
endif()

# txbench: transactions beside the plain calls.
add_executable(txbench transactions.cc)
target_compile_options(txbench PRIVATE -Wall -Wextra)
target_link_libraries(txbench PRIVATE ashlar Threads::Threads)
