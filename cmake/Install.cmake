# What `cmake --install` and CPack hand out: the libraries, their headers, and what lets CMake and
# pkg-config find them. The programs' own files are installed by tools/CMakeLists.txt.
#
# A program that links the static library also links its dependencies; both ways of finding Ashlar
# name these by their pkg-config modules.
#
# Every installed file belongs to a component: library, development, program or server.
include(CMakePackageConfigHelpers)
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME development)

set(ASHLAR_PKGCONFIG_MODULES libisal libxxhash liblz4 libzstd snappy simdjson re2 libmd
  libtommath ${ASHLAR_ICU_MODULES})
if(NOT ashlar_pc_snappy_FOUND)
  list(REMOVE_ITEM ASHLAR_PKGCONFIG_MODULES snappy)
  get_target_property(snappy Snappy::snappy LOCATION)
  target_link_libraries(ashlar INTERFACE $<INSTALL_INTERFACE:${snappy}>)
  set(ASHLAR_PC_SNAPPY " ${snappy}")
endif()
set(ASHLAR_CMAKE_DIR ${CMAKE_INSTALL_LIBDIR}/cmake/Ashlar)
# A C program must name the C++ library.
set(ASHLAR_CXX_LIBRARY stdc++)
if("c++" IN_LIST CMAKE_CXX_IMPLICIT_LINK_LIBRARIES)
  set(ASHLAR_CXX_LIBRARY c++)
endif()

target_link_libraries(ashlar INTERFACE
  $<INSTALL_INTERFACE:PkgConfig::ashlar_libraries> $<INSTALL_INTERFACE:Threads::Threads>
  $<$<LINK_LANGUAGE:C>:${ASHLAR_CXX_LIBRARY}> $<$<LINK_LANGUAGE:C>:m>)

install(TARGETS ashlar EXPORT AshlarTargets
  ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR}
  FILE_SET HEADERS DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(EXPORT AshlarTargets NAMESPACE Ashlar:: DESTINATION ${ASHLAR_CMAKE_DIR})
install(TARGETS ashlar_shared ashlar_reflection EXPORT AshlarSharedTargets
  LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT library NAMELINK_COMPONENT development
  INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(EXPORT AshlarSharedTargets NAMESPACE Ashlar:: DESTINATION ${ASHLAR_CMAKE_DIR})

# -lashlar finds the shared library first, so ashlar.pc needs a name that only the static one has.
# CMake's pkg_check_modules() mishandles the alternatives, -l:libashlar.a and a full path.
file(CREATE_LINK libashlar.a ${PROJECT_BINARY_DIR}/libashlar-static.a SYMBOLIC)
install(FILES ${PROJECT_BINARY_DIR}/libashlar-static.a DESTINATION ${CMAKE_INSTALL_LIBDIR})

configure_package_config_file(${CMAKE_CURRENT_LIST_DIR}/AshlarConfig.cmake.in
  ${PROJECT_BINARY_DIR}/AshlarConfig.cmake INSTALL_DESTINATION ${ASHLAR_CMAKE_DIR})
# Source code that was written against an earlier minor version still compiles.
write_basic_package_version_file(${PROJECT_BINARY_DIR}/AshlarConfigVersion.cmake
  COMPATIBILITY SameMajorVersion)
install(FILES ${PROJECT_BINARY_DIR}/AshlarConfig.cmake ${CMAKE_CURRENT_LIST_DIR}/AshlarPkgConfig.cmake
  ${PROJECT_BINARY_DIR}/AshlarConfigVersion.cmake DESTINATION ${ASHLAR_CMAKE_DIR})

# The .pc file finds its prefix from where it lies, so that the installed tree can be moved.
file(RELATIVE_PATH ASHLAR_PC_PREFIX /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
string(REGEX REPLACE "/$" "" ASHLAR_PC_PREFIX ${ASHLAR_PC_PREFIX})
list(JOIN ASHLAR_PKGCONFIG_MODULES ", " ASHLAR_PC_REQUIRES)
foreach(module ashlar ashlar-shared)
  configure_file(${CMAKE_CURRENT_LIST_DIR}/${module}.pc.in ${PROJECT_BINARY_DIR}/${module}.pc @ONLY)
  install(FILES ${PROJECT_BINARY_DIR}/${module}.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
endforeach()

install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT library)

if(ASHLAR_SERVER)
  install(DIRECTORY ${PROJECT_SOURCE_DIR}/dist/ DESTINATION ${CMAKE_INSTALL_DATADIR}/ashlar
    COMPONENT server PATTERN debian EXCLUDE PATTERN container EXCLUDE)
endif()
