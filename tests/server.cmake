# The server: in this process on a simulated disk, and as a process of its own (tests/server/).
if(NOT ASHLAR_SERVER)
  list(APPEND tests_left_out same_results_test.cc format_version_test.cc server_crash_test.cc
    round_trips_test.cc)
  return()
endif()

ashlar_test(same_results IN feature_tests)
target_link_libraries(same_results_test PRIVATE ashlar_c)
target_compile_definitions(same_results_test PRIVATE
  ASHLAR_SERVER_PROGRAM="${PROJECT_BINARY_DIR}/tools/ashlar-server")
if(ASHLAR_SANITIZE)
  add_dependencies(sanitize-same_results ashlar_server_program)
  add_dependencies(sanitize-api ashlar_server_program)
endif()

ashlar_test(round_trips)
target_link_libraries(round_trips_test PRIVATE ashlar_connect)
target_link_options(round_trips_test PRIVATE
  LINKER:--wrap=send,--wrap=recv,--wrap=recvmsg,--wrap=clock_gettime,--wrap=fdatasync,--wrap=pwritev2)
target_compile_definitions(round_trips_test PRIVATE
  ASHLAR_SERVER_PROGRAM="${PROJECT_BINARY_DIR}/tools/ashlar-server")
add_dependencies(round_trips_test ashlar_server_program)

ashlar_test(format_version)
target_link_libraries(format_version_test PRIVATE ashlar_server)
if(ASHLAR_HAS_BRIDGE)
  # A node looks for libashlar_raft.so beside its program.
  set_target_properties(format_version_test PROPERTIES
    RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tools)
  target_compile_definitions(format_version_test PRIVATE ASHLAR_TESTS_CLUSTER)
  target_link_libraries(format_version_test PRIVATE ashlar_cluster)
  add_dependencies(format_version_test ashlar_raft_bridge)
endif()

ashlar_test(server_crash)
target_link_libraries(server_crash_test PRIVATE ashlar_server)
ashlar_long_test(server_crash ASHLAR_SERVER_STEPS=400)
ashlar_sanitize(server server_crash)

add_executable(check_history check_history.cc)
target_link_libraries(check_history PRIVATE ashlar_test_support ashlar_test_flags)

set(server_environment ASHLAR_SERVER=$<TARGET_FILE:ashlar_server_program> PYTHONDONTWRITEBYTECODE=1
  PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 ASHLAR_HISTORY_CHECKER=$<TARGET_FILE:check_history>)
if(ASHLAR_TOOLS)
  list(APPEND server_environment ASHLAR_PROGRAM=$<TARGET_FILE:ashlar_program>)
endif()
if(ASHLAR_SANITIZE)
  list(APPEND server_environment ASHLAR_SANITIZED=${ASHLAR_SANITIZE})
endif()

# Each tests/server/test_NAME.py is the CTest entry server-NAME, and with its long tests and more
# steps server-NAME-long. Pytest exits with 5 if a file has only long tests.
file(GLOB server_tests CONFIGURE_DEPENDS server/test_*.py)
if(NOT ASHLAR_TOOLS)
  list(FILTER server_tests EXCLUDE REGEX "test_folder_tools|test_redis_import|test_cluster_backup|test_continuous_backup|test_backup_|test_remote|test_gateway_clients|test_stored_releases")
endif()
foreach(file IN LISTS server_tests)
  string(REGEX REPLACE ".*/test_(.*)\\.py$" "server-\\1" name ${file})
  if(NOT name MATCHES "server-(applications|backup_upload|gateway_applications|real_disk|rolling_upgrade)")
    ashlar_pytest(${name} ${file} -m "not long")
    set_tests_properties(${name} PROPERTIES TIMEOUT 900 ENVIRONMENT "${server_environment}"
      ASHLAR_PROGRAM ashlar_server_program)
    if(ASHLAR_SANITIZE STREQUAL "thread")
      set_tests_properties(${name} PROPERTIES TIMEOUT 1800)
    endif()
    ashlar_sanitize(server ${name})
  endif()
  ashlar_pytest(${name}-long ${file})
  set_tests_properties(${name}-long PROPERTIES TIMEOUT 3000 LABELS long
    ENVIRONMENT "${server_environment};ASHLAR_STEPS=50000;ASHLAR_SEED=2")
endforeach()
if(TEST server-cluster_histories-long)
  set_tests_properties(server-cluster_histories-long server-gateway_histories-long
    PROPERTIES TIMEOUT 7200)
endif()
if(TEST server-backup_upload-long)
  set_tests_properties(server-backup_upload-long PROPERTIES TIMEOUT 7200)
endif()
# Other files' tests once more, on servers without caches and with slow reads.
function(add_cold_tests name selection)
  list(TRANSFORM ARGN REPLACE ".+" "${CMAKE_CURRENT_SOURCE_DIR}/server/test_\\0.py")
  foreach(entry ${name} ${name}-long)
    ashlar_pytest(${entry} -p slow_reads -m "not long" -k "${selection}" ${ARGN})
    set_tests_properties(${entry} PROPERTIES TIMEOUT 1800
      ENVIRONMENT "${server_environment};PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}/server")
  endforeach()
  set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT ASHLAR_STEPS=300)
  set_tests_properties(${name} PROPERTIES ASHLAR_PROGRAM ashlar_server_program)
  set_tests_properties(${name}-long PROPERTIES LABELS long)
  ashlar_sanitize(server ${name})
endfunction()
add_cold_tests(server-cold "(random_commands and not resp3) or test_transactions or follow_a_model"
  hashes sets sorted_sets lists streams stream_groups queries transactions)
add_cold_tests(server-cluster_cold "partitions or strictly_serializable"
  cluster_histories gateway_histories)
# They measure latency or throughput.
foreach(name console_tree continuous_backup gateway_costs real_disk)
  if(TEST server-${name}-long)
    set_tests_properties(server-${name}-long PROPERTIES RUN_SERIAL ON)
  endif()
endforeach()
set_tests_properties(server-gateway PROPERTIES COST 50)  # the longest of the groups below
if(ASHLAR_SANITIZE)  # its latency limits need all cores there
  set_tests_properties(server-gateway_isolation PROPERTIES RUN_SERIAL ON)
endif()
# The paths on which clients move between threads. `./test --all` runs the group ci under
# AddressSanitizer, and the group handoffs under ThreadSanitizer.
foreach(group ci handoffs)
  ashlar_sanitize(${group} server_crash server-blocking server-connections server-pubsub
    server-transactions server-replication server-cluster server-gateway server-tls server-reload)
endforeach()
if(ASHLAR_SANITIZE STREQUAL "address")
  ashlar_sanitize(ci server-scripts server-admin_port)
endif()
if(ASHLAR_SANITIZE)
  add_dependencies(sanitize-server check_history)
endif()
if(ASHLAR_SANITIZE AND ASHLAR_TOOLS)
  add_dependencies(sanitize-server ashlar_program)
endif()

add_test(NAME server-redis_suite COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/server/redis_suite)
add_test(NAME server-gateway_redis_suite
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/server/redis_suite --gateway)
set_tests_properties(server-redis_suite server-gateway_redis_suite PROPERTIES TIMEOUT 7200 LABELS long
  ENVIRONMENT "${server_environment}")
