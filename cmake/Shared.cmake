# libashlar.so, linked from the objects of the static library. Include it after ashlar_library().
get_target_property(objects ashlar SOURCES)
list(FILTER objects INCLUDE REGEX "TARGET_OBJECTS")
add_library(ashlar_shared SHARED ${objects})
add_library(Ashlar::shared ALIAS ashlar_shared)

set(exports ${CMAKE_CURRENT_LIST_DIR}/exports.map)
# Before 1.0, a minor version may change the ABI, so it is part of the SONAME.
set_target_properties(ashlar_shared PROPERTIES OUTPUT_NAME ashlar EXPORT_NAME shared
  VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR}
  LINKER_LANGUAGE CXX LINK_DEPENDS ${exports})
target_include_directories(ashlar_shared INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>)
target_compile_features(ashlar_shared INTERFACE cxx_std_23)
target_link_libraries(ashlar_shared PRIVATE ${ASHLAR_SYSTEM_LIBRARIES})
target_sources(ashlar_shared PRIVATE $<$<CXX_COMPILER_ID:GNU>:${CMAKE_CURRENT_LIST_DIR}/shared_runtime.cc>)
# nodelete: background threads and thread_local destructors may run after dlclose().
target_link_options(ashlar_shared PRIVATE "LINKER:--version-script=${exports}" LINKER:-z,nodelete
  LINKER:-Bsymbolic-functions LINKER:--gc-sections LINKER:--as-needed)

if(NOT ASHLAR_INSTALL AND NOT ASHLAR_TESTS)
  set_target_properties(ashlar_shared PROPERTIES EXCLUDE_FROM_ALL TRUE)
endif()
