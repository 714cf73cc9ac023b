# The C API (decree/c.h). The static library is for the tests; programs link libdecree.so.
file(GLOB c_api_sources CONFIGURE_DEPENDS *.cc)
decree_library(decree_c_api EDGE SOURCES ${c_api_sources} DEPS decree_node)
target_compile_definitions(decree_c_api PRIVATE DECREE_VERSION="${PROJECT_VERSION}")

# RocksDB's static library is usually not position-independent.
if(NOT TARGET RocksDB::rocksdb-shared)
  message(STATUS "Decree: no shared RocksDB library, so decree::c is not available")
  return()
endif()

decree_shared_node(decree_c ${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
target_sources(decree_c PRIVATE $<TARGET_OBJECTS:decree_c_api>)
# The ABI only grows, so its version is independent of the release.
set_target_properties(decree_c PROPERTIES OUTPUT_NAME decree EXPORT_NAME c
  VERSION 1.${PROJECT_VERSION} SOVERSION 1)
target_include_directories(decree_c INTERFACE
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/server/include>)
add_library(decree::c ALIAS decree_c)
