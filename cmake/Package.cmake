# cpack -G DEB: one Debian package for each install component. INSTALL.md describes them, and
# cmake/PackageFiles.cmake adds the files that `cmake --install` leaves out.
set(CPACK_PACKAGE_CONTACT "The Ashlar authors <maintainers@ashlar.invalid>" CACHE STRING
  "the maintainer of the Debian packages")
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME ashlar)
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SOURCE ashlar)
find_program(ASHLAR_SHLIBDEPS dpkg-shlibdeps)  # package dpkg-dev
if(ASHLAR_SHLIBDEPS)
  set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
endif()
# Otherwise CPack gives every package the project's description as its summary.
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "")
set(CPACK_VERBATIM_VARIABLES ON)

set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_LIST_DIR}/PackageFiles.cmake)
set(CPACK_ASHLAR_SOURCES ${PROJECT_SOURCE_DIR})
set(CPACK_ASHLAR_CONSOLE ${ASHLAR_CONSOLE})
set(CPACK_ASHLAR_STRIP ${CMAKE_STRIP})

# ashlar_package(COMPONENT NAME SECTION SUMMARY TEXT [BUNDLES DEBIAN-PACKAGE...])
#
# BUNDLES names the libraries, besides the engine's, whose code is compiled into the package. That
# includes the templates and inline functions of shared libraries. A name may be a glob, because a
# metapackage such as libboost-dev has only the notice of its packaging.
set(engine_bundles tao-pegtl-dev libxxhash-dev libsimdjson-dev libre2-dev libicu-dev)
function(ashlar_package component name section summary text)
  cmake_parse_arguments(PACKAGE "" "" "BUNDLES" ${ARGN})
  string(TOUPPER ${component} upper)
  set(prefix CPACK_DEBIAN_${upper})
  set(${prefix}_PACKAGE_NAME ${name} PARENT_SCOPE)
  set(${prefix}_PACKAGE_SECTION ${section} PARENT_SCOPE)
  string(CONCAT description "key-value and JSON database (${summary})\n"
    "Ashlar is an ordered key-value and JSON database with transactions, secondary\n"
    "indexes and queries. It runs inside a program or as a server.\n\n${text}")
  set(${prefix}_DESCRIPTION "${description}" PARENT_SCOPE)
  set(CPACK_ASHLAR_${upper}_BUNDLES ${engine_bundles} ${PACKAGE_BUNDLES} PARENT_SCOPE)
endfunction()

set(debian ${PROJECT_SOURCE_DIR}/dist/debian)
get_target_property(soversion ashlar_shared SOVERSION)
set(library_package libashlar${soversion})

ashlar_package(library ${library_package} libs "shared library"
  "This package contains the shared library.")
# CPack 4.4's strict permissions would make triggers executable, so both files get their mode here.
file(GENERATE OUTPUT debian/triggers CONTENT "activate-noawait ldconfig\n" NO_SOURCE_PERMISSIONS)
file(GENERATE OUTPUT debian/shlibs
  CONTENT "libashlar ${soversion} ${library_package} (>= ${PROJECT_VERSION})\n"
  NO_SOURCE_PERMISSIONS)
set(CPACK_DEBIAN_LIBRARY_PACKAGE_CONTROL_EXTRA
  ${PROJECT_BINARY_DIR}/debian/shlibs ${PROJECT_BINARY_DIR}/debian/triggers)

ashlar_package(development libashlar-dev libdevel "development files"
  "This package contains the C and C++ headers, the static library, and the files
for CMake and pkg-config.")
string(JOIN ", " CPACK_DEBIAN_DEVELOPMENT_PACKAGE_DEPENDS
  "${library_package} (= ${PROJECT_VERSION})" libisal-dev libxxhash-dev liblz4-dev libzstd-dev
  libsnappy-dev libsimdjson-dev libre2-dev libicu-dev libmd-dev libtommath-dev nlohmann-json3-dev
  "pkgconf | pkg-config")

ashlar_package(program ashlar database "command-line program"
  "This package contains the ashlar program: a shell, queries, import and export,
backup and repair, for a database folder or a running server."
  BUNDLES libcli11-dev libfmt-dev)
# OpenSSL is loaded at run time, so dpkg-shlibdeps does not see it.
set(CPACK_DEBIAN_PROGRAM_PACKAGE_DEPENDS "libssl3 | libssl3t64")
set(CPACK_DEBIAN_LIBRARY_PACKAGE_RECOMMENDS "libssl3 | libssl3t64")
set(CPACK_DEBIAN_PROGRAM_PACKAGE_RECOMMENDS ca-certificates)
set(CPACK_DEBIAN_PROGRAM_PACKAGE_SUGGESTS "ashlar-server, libashlar-dev, rclone")

ashlar_package(server ashlar-server database "server"
  "This package contains the server, which speaks the Redis protocol, with
replication, a Raft cluster, metrics, a web console and a systemd unit."
  BUNDLES libcli11-dev libasio-dev libboost1.*-dev libtomlplusplus-dev
    libfmt-dev libspdlog-dev prometheus-cpp-dev)
if(ASHLAR_HAS_BRIDGE)
  list(APPEND CPACK_ASHLAR_SERVER_BUNDLES golang-1.*-src golang-etcd-server-dev
    golang-github-gogo-protobuf-dev golang-github-golang-protobuf-1-*-dev golang-google-protobuf-dev)
endif()
set(CPACK_DEBIAN_SERVER_PACKAGE_DEPENDS adduser)
set(CPACK_DEBIAN_SERVER_PACKAGE_RECOMMENDS "ashlar, ca-certificates")
set(CPACK_DEBIAN_SERVER_PACKAGE_SUGGESTS redis-tools)
set(CPACK_DEBIAN_SERVER_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_SERVER_PACKAGE_CONTROL_EXTRA
  ${debian}/conffiles ${debian}/postinst ${debian}/prerm ${debian}/postrm)

include(CPack)

if(ASHLAR_TESTS AND ASHLAR_HAS_BRIDGE AND TARGET ashlar_python AND TARGET ashlar_node
    AND NOT ASHLAR_SANITIZE)
  add_test(NAME packages COMMAND ${PROJECT_SOURCE_DIR}/scripts/packages_test ${PROJECT_BINARY_DIR}
    ${PROJECT_BINARY_DIR}/packages-test)
  add_test(NAME portable COMMAND ${PROJECT_SOURCE_DIR}/tests/portable/run ${PROJECT_BINARY_DIR}
    ${PROJECT_BINARY_DIR}/portable-test)
  # The lock is for `npm pack`, which writes into the source tree.
  set_tests_properties(packages portable PROPERTIES TIMEOUT 5400 LABELS long SKIP_RETURN_CODE 77
    RESOURCE_LOCK npm_pack)
endif()
