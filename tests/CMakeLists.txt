# Tests across layers. docs/TESTING.md says which promise each of them tests. Those labelled `long`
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
ashlar_precompile(ashlar_test_support)

# ashlar_test(NAME): the program NAME_test from NAME_test.cc, as the test NAME.
function(ashlar_test name)
  add_executable(${name}_test ${name}_test.cc)
  target_link_libraries(${name}_test PRIVATE ashlar_test_support ashlar_test_flags GTest::gtest_main)
  ashlar_precompile(${name}_test)
  add_test(NAME ${name} COMMAND ${name}_test)
  set_tests_properties(${name} PROPERTIES TIMEOUT 600)
endfunction()

# ashlar_long_test(NAME settings...): the test NAME-long, with these environment variables.
function(ashlar_long_test name)
  add_test(NAME ${name}-long COMMAND ${name}_test)
  # The longest begin first, so that none is left to run alone.
  set_tests_properties(${name}-long PROPERTIES TIMEOUT 3000 LABELS long COST 100
    ENVIRONMENT "${ARGN}")
endfunction()

ashlar_test(backup)
ashlar_test(bit_flips)
ashlar_long_test(bit_flips ASHLAR_STRIDE=29)
ashlar_test(checkpoint)
ashlar_test(concurrency)
ashlar_long_test(concurrency ASHLAR_MS=5000)
ashlar_test(crash)
ashlar_long_test(crash ASHLAR_IMAGES=20000)
ashlar_test(deleted_ranges)
ashlar_long_test(deleted_ranges ASHLAR_CYCLES=60 ASHLAR_MS=5000)
ashlar_test(disk_faults)
ashlar_long_test(disk_faults ASHLAR_FAULTS=5000)
ashlar_test(endings)
ashlar_test(every_crash)
# It opens a small database some ten thousand times: what one has freed is kept for the next, as
# memory from the system costs most of the time where a host keeps the page tables.
set_tests_properties(every_crash PROPERTIES ENVIRONMENT
  "MALLOC_TRIM_THRESHOLD_=1000000000;MALLOC_MMAP_THRESHOLD_=30000000;MALLOC_TOP_PAD_=67108864")
ashlar_long_test(every_crash ASHLAR_SEQUENCES=10)
ashlar_test(fallbacks)
ashlar_test(faults)
ashlar_long_test(faults ASHLAR_FLIPS=500)
ashlar_test(format)
ashlar_test(full_memory)
target_compile_definitions(format_test PRIVATE
  ASHLAR_FORMAT_CORPUS="${CMAKE_CURRENT_SOURCE_DIR}/format")
ashlar_test(kill)
ashlar_long_test(kill ASHLAR_CYCLES=50)
ashlar_test(metamorphic)
# 1,000 sequences, in four pieces that can run beside each other. A piece plays each of them under
# five of the settings, so that four neighbours have met all of them; scripts/metamorphic plays each
# under all.
foreach(seed 1 251 501 751)
  add_test(NAME metamorphic-long-${seed} COMMAND metamorphic_test)
  set_tests_properties(metamorphic-long-${seed} PROPERTIES TIMEOUT 3000 LABELS long COST 200
    ENVIRONMENT "ASHLAR_SEED=${seed};ASHLAR_SEQUENCES=250;ASHLAR_SETTINGS=5")
endforeach()
ashlar_test(model)
ashlar_long_test(model ASHLAR_OPS=500000)
ashlar_test(moving_keys)
ashlar_long_test(moving_keys ASHLAR_IMAGES=400)
ashlar_test(out_of_memory)
target_sources(out_of_memory_test PRIVATE support/replaced_new.cc)
ashlar_long_test(out_of_memory ASHLAR_ALLOCATIONS=1)
ashlar_test(real_disk)
ashlar_long_test(real_disk ASHLAR_CYCLES=60)
# Not to be taken for passed where no file system can be mounted.
set_tests_properties(real_disk real_disk-long PROPERTIES SKIP_REGULAR_EXPRESSION "lacking: ")
ashlar_test(repair)
ashlar_long_test(repair ASHLAR_DAMAGES=1000)
ashlar_test(upkeep)
ashlar_test(large_values)
ashlar_test(values_in_log)
ashlar_long_test(values_in_log ASHLAR_IMAGES=200)

add_executable(make_format_corpus make_format_corpus.cc)
target_link_libraries(make_format_corpus PRIVATE ashlar_test_support ashlar_test_flags)
find_program(ASHLAR_PYTHON python3)
if(ASHLAR_PYTHON AND NOT ASHLAR_SANITIZE)
  add_test(NAME format_reader COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/format_reader_test
    ${PROJECT_SOURCE_DIR} $<TARGET_FILE:make_format_corpus>)
  set_tests_properties(format_reader PROPERTIES TIMEOUT 600)
endif()

include(checks.cmake OPTIONAL)
include(transactions.cmake OPTIONAL)
include(indexes.cmake)
include(queries.cmake)

# What takes longest does less under a sanitizer; `crash` opens the same kind of images as
# `every_crash`.
if(ASHLAR_SANITIZE)
  set_tests_properties(every_crash PROPERTIES DISABLED TRUE)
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
  set_tests_properties(checkpoint PROPERTIES ENVIRONMENT GTEST_FILTER=-*CutShort*:*AnyFailing*)
  set_tests_properties(crash PROPERTIES ENVIRONMENT ASHLAR_IMAGES=150)
  set_tests_properties(bit_flips PROPERTIES ENVIRONMENT ASHLAR_STRIDE=19999)
  set_tests_properties(model PROPERTIES ENVIRONMENT ASHLAR_OPS=8000)
  set_tests_properties(repair PROPERTIES ENVIRONMENT "ASHLAR_DAMAGES=10;GTEST_FILTER=*Kind1*:RepairCall*:RepairIndexes*")
  set_tests_properties(upkeep PROPERTIES ENVIRONMENT GTEST_FILTER=-Compact.*:Merges.*:*FullDisk.*:SmallDisk.*)
  set_tests_properties(values_in_log PROPERTIES ENVIRONMENT GTEST_FILTER=*AreReadChecked*:*NotWrittenOver*)
  set_tests_properties(disk_faults PROPERTIES ENVIRONMENT ASHLAR_FAULTS=50)
  set_tests_properties(large_values PROPERTIES ENVIRONMENT GTEST_FILTER=*AHugeOne*)
  set_tests_properties(out_of_memory PROPERTIES ENVIRONMENT ASHLAR_ALLOCATIONS=29)
  set_tests_properties(index_crash PROPERTIES ENVIRONMENT ASHLAR_IMAGES=100)
  set_tests_properties(metamorphic PROPERTIES ENVIRONMENT ASHLAR_OPS=3000)
  set_tests_properties(faults PROPERTIES ENVIRONMENT "ASHLAR_OPENERS=5;ASHLAR_FLIPS=30;GTEST_FILTER=-*/Snappy:*/Zstd:*/None")
  set_tests_properties(query_model PROPERTIES ENVIRONMENT "ASHLAR_ROUNDS=1;ASHLAR_STEPS=150")
  if(TEST sqlite_differential)
    set_tests_properties(sqlite_differential PROPERTIES DISABLED TRUE)
  endif()
endif()
