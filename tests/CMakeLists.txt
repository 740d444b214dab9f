# Tests across layers. TESTING.md says which promise each of them tests. Those labelled `long`
# are the same programs with more work.

add_library(ashlar_test_support STATIC
  support/acknowledged_writers.cc
  support/crash_explorer.cc
  support/crash_sequence.cc
  support/key_space.cc
  support/layered_database.cc
  support/loop_disk.cc
  support/model.cc
  support/model_run.cc
  support/random.cc
  support/recipe.cc
  support/sample_database.cc
  support/temporary_folder.cc
  support/write_script.cc)
target_include_directories(ashlar_test_support PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(ashlar_test_support PUBLIC ashlar_api GTest::gtest PRIVATE ashlar_test_flags)
# In the other builds it is optimised less than the library, whose precompiled header g++ refuses.
if(CMAKE_BUILD_TYPE STREQUAL "Debug")
  ashlar_precompile(ashlar_test_support)
endif()

# cmake/Tests.cmake explains these functions. The files are joined into three programs:
#
#   threaded_tests  several threads or processes; the group ci has them under both sanitizers
#   fault_tests     models, crashes and injected faults; CI runs them under AddressSanitizer
#   feature_tests   the rest; under the sanitizers in `./test --long` only
#
# A joined file keeps its names in a namespace of its own, ashlar::NAME_test.
ashlar_test(backup IN feature_tests)
ashlar_test(continuous_backup IN feature_tests)
target_link_libraries(continuous_backup_test PRIVATE GTest::gmock)
ashlar_long_test(continuous_backup ASHLAR_FOLLOWED_SECONDS=604800)
ashlar_test(batch_job IN fault_tests)
target_link_libraries(batch_job_test PRIVATE ashlar_bulk)
ashlar_test(bit_flips IN fault_tests)
ashlar_long_test(bit_flips ASHLAR_STRIDE=29)
if(ASHLAR_CCACHE)
  add_test(NAME cached_compile COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/cached_compile_test
    ${PROJECT_SOURCE_DIR}/cmake/cached_compile ${ASHLAR_CCACHE} ${CMAKE_CXX_COMPILER})
endif()
ashlar_test(changes IN threaded_tests)
ashlar_long_test(changes ASHLAR_OPS=20000)
ashlar_test(checkpoint IN threaded_tests)
ashlar_test(chunked_strings IN feature_tests)
target_link_libraries(chunked_strings_test PRIVATE GTest::gmock)
ashlar_test(collection_check IN feature_tests)
target_link_libraries(collection_check_test PRIVATE GTest::gmock)
ashlar_test(collection_heads IN fault_tests)
ashlar_test(concurrency IN threaded_tests)
ashlar_long_test(concurrency ASHLAR_MS=5000)
ashlar_test(crash IN fault_tests)
ashlar_long_test(crash ASHLAR_IMAGES=20000)
ashlar_test(corrected_clock IN fault_tests)
ashlar_test(damaged_ring IN fault_tests)
ashlar_test(deleted_ranges IN threaded_tests)
ashlar_long_test(deleted_ranges ASHLAR_CYCLES=60 ASHLAR_MS=5000)
ashlar_test(disk_faults IN fault_tests)
ashlar_long_test(disk_faults ASHLAR_FAULTS=5000)
ashlar_test(disk_space IN feature_tests)
ashlar_long_test(disk_space ASHLAR_DISK_MIB=128 ASHLAR_IMAGES=1000)
ashlar_test(full_disk IN feature_tests)
target_link_libraries(full_disk_test PRIVATE ashlar_bulk)
ashlar_long_test(full_disk ASHLAR_HISTORIES=300 ASHLAR_LEAST_BYTES=100)
ashlar_test(endings IN threaded_tests)
ashlar_test(every_crash IN fault_tests)
# It opens a small database some ten thousand times: what one has freed is kept for the next, as
# memory from the system costs most of the time where a host keeps the page tables.
set_tests_properties(every_crash PROPERTIES ENVIRONMENT
  "MALLOC_TRIM_THRESHOLD_=1000000000;MALLOC_MMAP_THRESHOLD_=30000000;MALLOC_TOP_PAD_=67108864")
ashlar_long_test(every_crash ASHLAR_SEQUENCES=10)
ashlar_test(fallbacks)
ashlar_test(faults IN fault_tests)
ashlar_long_test(faults ASHLAR_FLIPS=500)
ashlar_test(file_systems IN feature_tests)
ashlar_test(folder_path IN feature_tests)
ashlar_test(format IN feature_tests)
ashlar_test(full_memory IN threaded_tests)
target_compile_definitions(format_test PRIVATE
  ASHLAR_FORMAT_CORPUS="${CMAKE_CURRENT_SOURCE_DIR}/format")
ashlar_test(host_folder IN feature_tests)
ashlar_test(kill IN threaded_tests)
ashlar_long_test(kill ASHLAR_CYCLES=50)
ashlar_test(lock_wait IN feature_tests)
ashlar_test(memory_database IN threaded_tests)
target_link_libraries(memory_database_test PRIVATE GTest::gmock)
# A program of its own, as it measures the resident memory of its process.
ashlar_test(metadata_memory)
ashlar_test(metamorphic IN fault_tests)
# 1,000 sequences, in four pieces that can run beside each other. A piece plays each of them under
# five of the settings, so that four neighbours have met all of them; scripts/metamorphic plays each
# under all.
foreach(seed 1 251 501 751)
  ashlar_long_test(metamorphic AS metamorphic-long-${seed}
    ASHLAR_SEED=${seed} ASHLAR_SEQUENCES=250 ASHLAR_SETTINGS=5)
  set_tests_properties(metamorphic-long-${seed} PROPERTIES COST 200)
endforeach()
ashlar_test(model IN fault_tests)
ashlar_long_test(model ASHLAR_OPS=500000)
ashlar_test(moving_keys IN threaded_tests)
ashlar_long_test(moving_keys ASHLAR_IMAGES=400)
ashlar_test(out_of_memory)
target_sources(out_of_memory_test PRIVATE support/replaced_new.cc)
ashlar_long_test(out_of_memory ASHLAR_ALLOCATIONS=1)
ashlar_test(real_disk IN fault_tests)
ashlar_long_test(real_disk ASHLAR_CYCLES=60)
ashlar_test(repair IN fault_tests)
ashlar_long_test(repair ASHLAR_DAMAGES=1000)
if(ASHLAR_SERVER)
  ashlar_test(replication_crash IN fault_tests)
  target_link_libraries(replication_crash_test PRIVATE ashlar_replication)
else()
  list(APPEND tests_left_out replication_crash_test.cc)
endif()
ashlar_test(server_support IN threaded_tests)
ashlar_test(shared_folder IN threaded_tests)
target_link_libraries(shared_folder_test PRIVATE ashlar_connect)
ashlar_long_test(shared_folder ASHLAR_CYCLES=200)
ashlar_test(local_reads IN threaded_tests)
target_link_libraries(local_reads_test PRIVATE ashlar_connect GTest::gmock)
ashlar_long_test(local_reads ASHLAR_OPS=50000)
ashlar_test(lease_faults IN threaded_tests)
target_link_libraries(lease_faults_test PRIVATE ashlar_connect)
ashlar_long_test(lease_faults ASHLAR_STRIDE=100 ASHLAR_MS=120000)
ashlar_test(small_database IN threaded_tests)
target_link_libraries(small_database_test PRIVATE ashlar_connect)
ashlar_test(small_stack IN feature_tests)
ashlar_test(upkeep IN feature_tests)
# The linker redirects all calls of this program that map memory, so it cannot be joined.
ashlar_test(large_pages)
foreach(call sysconf mmap munmap mremap madvise mincore)
  target_link_options(large_pages_test PRIVATE LINKER:--wrap=${call})
endforeach()
ashlar_test(large_values IN feature_tests)
ashlar_test(values_in_log IN fault_tests)
ashlar_long_test(values_in_log ASHLAR_IMAGES=200)

add_executable(make_format_corpus make_format_corpus.cc)
target_link_libraries(make_format_corpus PRIVATE ashlar_test_support ashlar_test_flags)
find_program(ASHLAR_ANY_PYTHON python3)
if(ASHLAR_ANY_PYTHON AND NOT ASHLAR_SANITIZE)
  add_test(NAME format_reader COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/format_reader_test
    ${PROJECT_SOURCE_DIR} $<TARGET_FILE:make_format_corpus>)
  set_tests_properties(format_reader PROPERTIES TIMEOUT 600)
endif()

include(checks.cmake OPTIONAL)
include(transactions.cmake OPTIONAL)
include(indexes.cmake)
include(queries.cmake)
include(program.cmake)
include(server.cmake)
include(cluster_simulation.cmake)
ashlar_finish_tests(EXCEPT ${tests_left_out})

get_target_property(threaded_tests threaded_tests ASHLAR_TESTS)
get_target_property(fault_tests fault_tests ASHLAR_TESTS)
ashlar_sanitize(ci ${threaded_tests})
if(ASHLAR_SANITIZE STREQUAL "address")
  ashlar_sanitize(ci ${fault_tests} out_of_memory)
endif()

# What `./test --sanitize LAYER` runs besides the layer's unit tests and fuzz corpora. The group api
# has every test of this folder.
ashlar_sanitize(db concurrency crash model)
ashlar_sanitize(care backup continuous_backup repair)
ashlar_sanitize(txn isolation serializability transactions)
ashlar_sanitize(index index_concurrency index_crash index_model)
ashlar_sanitize(query queries query_limits query_model)

# The longest random tests run fewer rounds than their programs do by default; NAME-long runs more.
if(NOT ASHLAR_SANITIZE)
  set_tests_properties(faults PROPERTIES ENVIRONMENT "ASHLAR_OPENERS=20;ASHLAR_FLIPS=30")
  set_tests_properties(model PROPERTIES ENVIRONMENT ASHLAR_OPS=25000)
  set_tests_properties(query_model PROPERTIES ENVIRONMENT ASHLAR_ROUNDS=1)
  set_tests_properties(real_disk PROPERTIES ENVIRONMENT ASHLAR_CYCLES=2)
  set_tests_properties(repair PROPERTIES ENVIRONMENT
    "ASHLAR_DAMAGES=20;ASHLAR_IMAGES=20;ASHLAR_FAULTS=20")
  set_tests_properties(every_crash faults file_systems PROPERTIES COST 50)
endif()

# What takes longest does less under a sanitizer; `crash` opens the same kind of images as
# `every_crash`.
if(ASHLAR_SANITIZE)
  set_tests_properties(every_crash PROPERTIES DISABLED TRUE)
  set_tests_properties(shared_folder PROPERTIES ENVIRONMENT GTEST_FILTER=-SharedFolderFork.*:*Fifty*)
  # The sanitizers do not follow ptrace, or the child of a process with threads.
  set_tests_properties(lease_faults PROPERTIES ENVIRONMENT GTEST_FILTER=*StoppedAndKilled)
  set_tests_properties(local_reads PROPERTIES ENVIRONMENT GTEST_FILTER=-*AForkedChild*)
  set_tests_properties(serializability PROPERTIES ENVIRONMENT GTEST_FILTER=-*OfProcesses.*)
endif()
if(ASHLAR_SANITIZE STREQUAL "address")
  # Clang's sanitizer before version 18 leaves a forked process locks that other threads held.
  set_tests_properties(faults PROPERTIES ENVIRONMENT
    "ASHLAR_OPENERS=10;ASHLAR_FLIPS=30;GTEST_FILTER=-ForkedChild.*:*/Snappy:*/Zstd")
  set_tests_properties(model PROPERTIES ENVIRONMENT ASHLAR_OPS=20000)
  set_tests_properties(repair PROPERTIES ENVIRONMENT
    "ASHLAR_DAMAGES=20;ASHLAR_IMAGES=15;ASHLAR_FAULTS=15;GTEST_FILTER=-*/Kind2:*/Kind3")
  set_tests_properties(bit_flips PROPERTIES ENVIRONMENT ASHLAR_STRIDE=2999)
  set_tests_properties(backup PROPERTIES ENVIRONMENT GTEST_FILTER=-Backup.CutShort*:*ToPowerCuts)
  set_tests_properties(upkeep PROPERTIES ENVIRONMENT GTEST_FILTER=-Compact.SettlesEverything*)
  set_tests_properties(large_values PROPERTIES ENVIRONMENT GTEST_FILTER=-*HoweverOftenTheyCome)
  set_tests_properties(index_crash PROPERTIES ENVIRONMENT ASHLAR_IMAGES=800)
  set_tests_properties(query_model PROPERTIES ENVIRONMENT "ASHLAR_ROUNDS=1;ASHLAR_STEPS=400")
endif()

# Tests of few threads, which ThreadSanitizer would make the longest of all, do less there.
if(ASHLAR_SANITIZE STREQUAL "thread")
  set_tests_properties(backup PROPERTIES ENVIRONMENT GTEST_FILTER=-*CutShort*:*AnyFailing*:ToAMoment.*)
  set_tests_properties(changes PROPERTIES ENVIRONMENT GTEST_FILTER=LiveFeed.*)
  set_tests_properties(checkpoint PROPERTIES ENVIRONMENT GTEST_FILTER=-*CutShort*:*AnyFailing*)
  set_tests_properties(crash PROPERTIES ENVIRONMENT ASHLAR_IMAGES=150)
  set_tests_properties(bit_flips PROPERTIES ENVIRONMENT ASHLAR_STRIDE=19999)
  set_tests_properties(model PROPERTIES ENVIRONMENT ASHLAR_OPS=8000)
  set_tests_properties(repair PROPERTIES ENVIRONMENT "ASHLAR_DAMAGES=10;GTEST_FILTER=*Kind1*:RepairCall*:RepairIndexes*")
  set_tests_properties(upkeep PROPERTIES ENVIRONMENT GTEST_FILTER=-Compact.*:Merges.*:*FullDisk.*:SmallDisk.*)
  set_tests_properties(values_in_log PROPERTIES ENVIRONMENT GTEST_FILTER=*AreReadChecked*:*NotWrittenOver*)
  set_tests_properties(disk_faults PROPERTIES ENVIRONMENT ASHLAR_FAULTS=50)
  set_tests_properties(large_values PROPERTIES ENVIRONMENT GTEST_FILTER=*AHugeOne*)
  set_tests_properties(metadata_memory PROPERTIES ENVIRONMENT ASHLAR_SHRINK=8 TIMEOUT 1200)
  set_tests_properties(out_of_memory PROPERTIES ENVIRONMENT ASHLAR_ALLOCATIONS=29)
  set_tests_properties(index_crash PROPERTIES ENVIRONMENT ASHLAR_IMAGES=100)
  set_tests_properties(metamorphic PROPERTIES ENVIRONMENT ASHLAR_OPS=3000)
  set_tests_properties(faults PROPERTIES ENVIRONMENT "ASHLAR_OPENERS=5;ASHLAR_FLIPS=30;GTEST_FILTER=-*/Snappy:*/Zstd:*/None")
  set_tests_properties(query_model PROPERTIES ENVIRONMENT "ASHLAR_ROUNDS=1;ASHLAR_STEPS=150")
  if(TEST sqlite_differential)
    set_tests_properties(sqlite_differential PROPERTIES DISABLED TRUE)
  endif()
endif()
