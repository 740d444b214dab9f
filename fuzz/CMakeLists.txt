# Fuzz targets: one for each reader of bytes. Each is built twice: as NAME_replay, which runs over
# files and with any compiler, and, with ASHLAR_FUZZ, as NAME with libFuzzer. scripts/fuzz runs them.

# ashlar_fuzz(NAME libraries...): fuzz_NAME from NAME_fuzz.cc.
function(ashlar_fuzz name)
  add_executable(fuzz_${name}_replay ${name}_fuzz.cc replay.cc)
  target_include_directories(fuzz_${name}_replay PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}
    ${PROJECT_SOURCE_DIR}/tests)
  target_link_libraries(fuzz_${name}_replay PRIVATE ${ARGN} ashlar_test_flags)
  if(ASHLAR_TESTS)
    add_test(NAME fuzz-${name} COMMAND fuzz_${name}_replay ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
    set_tests_properties(fuzz-${name} PROPERTIES TIMEOUT 300)
  endif()
  if(ASHLAR_FUZZ)
    add_executable(fuzz_${name} ${name}_fuzz.cc)
    target_include_directories(fuzz_${name} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}
      ${PROJECT_SOURCE_DIR}/tests)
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
  ashlar_fuzz(json_line ashlar_tools)
endif()
