# The layer net. The library has its outgoing connections, which need no further package: TLS is
# compiled if OpenSSL's headers are there, and loads OpenSSL at run time. The event loops and
# listeners use Asio, and are the target ashlar_net_server.
set(server_sources event_loop.cc listener.cc socket.cc stream_accept.cc)
if(ASHLAR_TOOLS OR ASHLAR_SERVER)
  pkg_check_modules(ASHLAR_OPENSSL REQUIRED libssl>=3)
else()
  pkg_check_modules(ASHLAR_OPENSSL libssl>=3)
endif()

if(ASHLAR_OPENSSL_FOUND)
  ashlar_layer(net DEPS base EXCEPT ${server_sources})
  target_include_directories(ashlar_net SYSTEM PRIVATE ${ASHLAR_OPENSSL_INCLUDE_DIRS})
else()
  message(STATUS "Ashlar is built without TLS; for rediss://, install libssl-dev")
  ashlar_layer(net DEPS base EXCEPT ${server_sources} openssl.cc tls.cc tls_session.cc)
  target_compile_definitions(ashlar_net PUBLIC ASHLAR_WITHOUT_TLS)
endif()

if(ASHLAR_SERVER)
  ashlar_dependency(crypto libcrypto)
  find_path(ASHLAR_ASIO_INCLUDE asio.hpp REQUIRED)
  list(TRANSFORM server_sources PREPEND ${PROJECT_SOURCE_DIR}/src/net/)
  add_library(ashlar_net_server STATIC ${server_sources})
  target_include_directories(ashlar_net_server SYSTEM PRIVATE ${ASHLAR_ASIO_INCLUDE})
  target_link_libraries(ashlar_net_server PRIVATE ashlar_flags PUBLIC ashlar_net)
  ashlar_optimize(ashlar_net_server PROGRAMS_ONLY)
endif()
