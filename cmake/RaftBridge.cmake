# libashlar_raft.so: etcd's raft library behind a C interface, built offline from Debian's Go
# packages. Without them everything but a cluster works.
find_program(ASHLAR_GO go HINTS /usr/bin)
find_path(ASHLAR_GOPATH src/go.etcd.io/etcd/raft/rawnode.go PATHS /usr/share/gocode ENV GOPATH
  NO_DEFAULT_PATH)
set(ASHLAR_HAS_BRIDGE OFF)
if(NOT ASHLAR_GO OR NOT ASHLAR_GOPATH)
  message(STATUS "No cluster support: `scripts/dependencies cluster` installs Go and etcd's raft")
  return()
endif()
set(ASHLAR_HAS_BRIDGE ON)

set(bridge_folder ${PROJECT_SOURCE_DIR}/src/raft/bridge)
set(bridge ${PROJECT_BINARY_DIR}/tools/libashlar_raft.so)
file(GLOB bridge_sources CONFIGURE_DEPENDS ${bridge_folder}/*)
# Go keeps its cache in the home folder, if there is one.
set(go_cache "")
if(NOT IS_DIRECTORY "$ENV{HOME}")
  set(go_cache GOCACHE=${PROJECT_BINARY_DIR}/go-cache)
endif()
add_custom_command(OUTPUT ${bridge}
  COMMAND ${CMAKE_COMMAND} -E env GO111MODULE=off GOPATH=${ASHLAR_GOPATH} GOPROXY=off GOFLAGS=
    CGO_ENABLED=1 ${go_cache} ${ASHLAR_GO} build -buildmode=c-shared -o ${bridge} .
  COMMAND ${CMAKE_COMMAND} -E touch ${bridge}
  DEPENDS ${bridge_sources}
  WORKING_DIRECTORY ${bridge_folder}
  COMMENT "Building libashlar_raft.so with Go"
  VERBATIM)
add_custom_target(ashlar_raft_bridge ALL DEPENDS ${bridge})
if(ASHLAR_INSTALL)
  install(FILES ${bridge} DESTINATION ${CMAKE_INSTALL_LIBDIR}/ashlar COMPONENT server)
endif()
