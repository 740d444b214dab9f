# Fuzz targets, one for each parser. The program fuzz_replay holds all of them and runs a corpus
# with any compiler. With ASHLAR_FUZZ, each is also built with libFuzzer, which scripts/fuzz runs.
# The files are compiled as one, so each keeps its names in a namespace, ashlar::NAME_fuzz.
include_directories(${CMAKE_CURRENT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/tests)
add_executable(fuzz_replay replay.cc)
target_link_libraries(fuzz_replay PRIVATE ashlar_test_flags)

# ashlar_fuzz(NAME libraries...): the target in NAME_fuzz.cc, as the CTest entry fuzz-NAME and the
# libFuzzer program fuzz_NAME. The program fuzz_NAME_replay has this target alone and is built on
# request only.
function(ashlar_fuzz name)
  set(entry ${CMAKE_CURRENT_BINARY_DIR}/${name}_entry.cc)
  configure_file(replay_entry.cc.in ${entry} @ONLY)
  target_sources(fuzz_replay PRIVATE ${entry})
  target_link_libraries(fuzz_replay PRIVATE ${ARGN})
  add_executable(fuzz_${name}_replay EXCLUDE_FROM_ALL replay.cc ${entry})
  target_link_libraries(fuzz_${name}_replay PRIVATE ${ARGN} ashlar_test_flags)
  if(ASHLAR_TESTS)
    ashlar_add_test(fuzz-${name} fuzz_replay --target=${name}
      ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
    set_tests_properties(fuzz-${name} PROPERTIES TIMEOUT 300)
    string(REGEX REPLACE "^ashlar_([a-z]+).*" "\\1" layer ${ARGV1})
    ashlar_sanitize(${layer} fuzz-${name})
    ashlar_sanitize(ci fuzz-${name})
  endif()
  if(ASHLAR_FUZZ)
    add_executable(fuzz_${name} ${name}_fuzz.cc)
    target_link_libraries(fuzz_${name} PRIVATE ${ARGN} ashlar_flags)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
  endif()
endfunction()

ashlar_fuzz(log ashlar_wal)
ashlar_fuzz(operation ashlar_base)
ashlar_fuzz(current ashlar_version)
ashlar_fuzz(manifest ashlar_version)
ashlar_fuzz(table ashlar_table)
ashlar_fuzz(value_file ashlar_table)
ashlar_fuzz(salvage ashlar_care)
ashlar_fuzz(json_document ashlar_document)
ashlar_fuzz(json_path ashlar_document)
ashlar_fuzz(filter_text ashlar_filter)
ashlar_fuzz(filter_json ashlar_filter)
ashlar_fuzz(index ashlar_index)
ashlar_fuzz(query ashlar_query)
if(ASHLAR_TOOLS)
  ashlar_fuzz(json_line ashlar_tools_io)
endif()
