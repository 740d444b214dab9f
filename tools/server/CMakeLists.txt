# The `ashlar-server` program: its settings, its log and its signals. The server is in src/server/.
ashlar_dependency(cli11 CLI11)
ashlar_dependency(spdlog spdlog)
find_path(ASHLAR_TOML_INCLUDE toml++/toml.h REQUIRED)

# Included as "tools/server/x.h".
set(root ${PROJECT_BINARY_DIR}/include-roots/server-program)
file(MAKE_DIRECTORY ${root}/tools)
file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR} ${root}/tools/server SYMBOLIC)

file(GLOB sources CONFIGURE_DEPENDS *.cc)
add_executable(ashlar_server_program ${sources})
set_target_properties(ashlar_server_program PROPERTIES OUTPUT_NAME ashlar-server
  RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tools)
target_include_directories(ashlar_server_program PRIVATE ${root})
target_include_directories(ashlar_server_program SYSTEM PRIVATE ${ASHLAR_TOML_INCLUDE})
target_compile_definitions(ashlar_server_program PRIVATE ASHLAR_VERSION="${PROJECT_VERSION}")
# The linker keeps the first copy of an inline function, so the optimised layers come first.
get_property(layers GLOBAL PROPERTY ASHLAR_LAYERS)
list(REMOVE_ITEM layers web cluster raft simulation c)
list(REVERSE layers)
list(TRANSFORM layers PREPEND ashlar_)
target_link_libraries(ashlar_server_program PRIVATE ${layers} ashlar_web ashlar_flags
  ashlar_dep_cli11 ashlar_dep_spdlog)
ashlar_carry_runtime(ashlar_server_program)
if(ASHLAR_HAS_BRIDGE)
  add_dependencies(ashlar_server_program ashlar_raft_bridge)
endif()
# Nothing here is on the path of a request, and optimising CLI11 and toml++ takes half a minute.
target_compile_options(ashlar_server_program PRIVATE $<IF:$<CXX_COMPILER_ID:GNU>,-Og,-O0>)

if(ASHLAR_INSTALL)
  set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME server)
  install(TARGETS ashlar_server_program RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
  install(FILES ${PROJECT_SOURCE_DIR}/docs/man/ashlar-server.1
    DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
endif()
