# The seeded simulation of a cluster (tests/cluster_sim/).
if(NOT ASHLAR_SERVER OR NOT ASHLAR_HAS_BRIDGE OR ASHLAR_SANITIZE STREQUAL "thread")
  list(APPEND tests_left_out cluster_simulation_test.cc)
  return()
endif()

# The group layer is compiled again with its planted bugs, so that every run of the suite shows
# that the simulation finds them.
set(src ${PROJECT_SOURCE_DIR}/src)
file(GLOB simulated_sources CONFIGURE_DEPENDS ${src}/raft/*.cc ${src}/cluster/model/*.cc
  ${src}/cluster/commit/*.cc ${src}/cluster/span/*.cc ${src}/cluster/group/*.cc
  ${src}/cluster/control/plan.cc ${src}/cluster/control/redundancy.cc
  ${src}/cluster/control/set_up.cc)
list(FILTER simulated_sources EXCLUDE REGEX "_test\\.cc$")
add_library(ashlar_simulated_groups OBJECT ${simulated_sources})
target_include_directories(ashlar_simulated_groups PUBLIC
  ${PROJECT_BINARY_DIR}/include-roots/raft ${PROJECT_BINARY_DIR}/include-roots/cluster)
target_compile_definitions(ashlar_simulated_groups
  PUBLIC ASHLAR_MUTANTS=1 PRIVATE ASHLAR_BRIDGE_FOLDER=".")
target_link_libraries(ashlar_simulated_groups
  PUBLIC ashlar_server ${CMAKE_DL_LIBS} PRIVATE ashlar_test_flags)
set_target_properties(ashlar_simulated_groups PROPERTIES EXPORT_COMPILE_COMMANDS OFF)

ashlar_test(cluster_simulation)
file(GLOB simulation_sources CONFIGURE_DEPENDS cluster_sim/*.cc)
target_sources(cluster_simulation_test PRIVATE ${simulation_sources})
target_link_libraries(cluster_simulation_test PRIVATE ashlar_simulated_groups)
# It looks for libashlar_raft.so beside itself.
set_target_properties(cluster_simulation_test PROPERTIES
  RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tools)
add_dependencies(cluster_simulation_test ashlar_raft_bridge)
set_tests_properties(cluster_simulation PROPERTIES TIMEOUT 1200 COST 100)
if(ASHLAR_SANITIZE)
  set_tests_properties(cluster_simulation PROPERTIES
    ENVIRONMENT "ASHLAR_SEEDS=20;GTEST_FILTER=-*PlantedBug*")
endif()
# 10,000 seeds take up to two hours of processor time, so they run in parts.
ashlar_long_test(cluster_simulation ASHLAR_SEEDS=1000 ASHLAR_STRIDE=20)
foreach(seed RANGE 1001 9001 1000)
  ashlar_long_test(cluster_simulation AS cluster_simulation-long-${seed}
    ASHLAR_SEED=${seed} ASHLAR_SEEDS=1000 ASHLAR_STRIDE=20 GTEST_FILTER=*EverySeed*)
endforeach()
