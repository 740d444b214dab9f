# Transactions: anomalies by name, histories of many threads, and the judge of those.
target_sources(ashlar_test_support PRIVATE support/history_checker.cc)

ashlar_test(history_checker IN feature_tests)
ashlar_test(isolation IN feature_tests)
ashlar_test(joining IN threaded_tests)
ashlar_test(transactions IN threaded_tests)
ashlar_test(serializability IN threaded_tests)
target_link_libraries(serializability_test PRIVATE ashlar_connect)
ashlar_long_test(serializability ASHLAR_MS=20000 ASHLAR_TRANSACTIONS=200000)
ashlar_test(change_conflicts IN feature_tests)
ashlar_test(expiry_conflicts IN feature_tests)
ashlar_test(rebase IN feature_tests)
