# The short suite of ./test: tests of the full suite that need only the programs and the Python
# binding. scripts/mutants checks that it finds planted bugs.
add_custom_target(short_suite DEPENDS ashlar_program ashlar_server_program ashlar_python)

# ashlar_short_test(NAME FOLDER SELECTION FILE...): the cases of FOLDER/test_FILE.py that pytest's
# expression SELECTION matches.
function(ashlar_short_test name folder selection)
  list(TRANSFORM ARGN REPLACE ".+" ${PROJECT_SOURCE_DIR}/${folder}/test_\\0.py)
  ashlar_pytest(short-${name} ${ARGN} -m "not long" -k ${selection})
  set(environment PYTHONDONTWRITEBYTECODE=1 PYTEST_DISABLE_PLUGIN_AUTOLOAD=1
    PYTHONPATH=${PROJECT_BINARY_DIR}/bindings/python ASHLAR_BUILD=${PROJECT_BINARY_DIR}
    ASHLAR_SERVER=$<TARGET_FILE:ashlar_server_program> ASHLAR_PROGRAM=$<TARGET_FILE:ashlar_program>)
  set_tests_properties(short-${name} PROPERTIES ENVIRONMENT "${environment}")
endfunction()

ashlar_short_test(cluster tests/server "transfers_keep_their_total" gateway_faults)
ashlar_short_test(commands tests/server "random and not resp3"
  strings keys hashes lists sets sorted_sets streams)
ashlar_short_test(model bindings/python/tests test model)
ashlar_short_test(engine bindings/python/tests test engine)
ashlar_short_test(crashes bindings/python/tests kill_9 processes)
ashlar_short_test(transactions bindings/python/tests test transactions)
ashlar_short_test(queries bindings/python/tests test queries)
ashlar_short_test(readme bindings/python/tests test readme)
ashlar_short_test(replica tests/server "everything_arrives or last_write" replication)
ashlar_short_test(stored_servers tests/server stored upgrade)
