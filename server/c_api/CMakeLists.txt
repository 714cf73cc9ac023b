# The C API (decree/c.h). The static library is for the tests; programs link libdecree.so.
file(GLOB c_api_sources CONFIGURE_DEPENDS *.cc)
decree_library(decree_c_api EDGE SOURCES ${c_api_sources} DEPS decree_node)
target_compile_definitions(decree_c_api PRIVATE DECREE_VERSION="${PROJECT_VERSION}")

# RocksDB's static library is usually not position-independent.
if(NOT TARGET RocksDB::rocksdb-shared)
  message(STATUS "Decree: no shared RocksDB library, so decree::c is not available")
  return()
endif()

# It takes the objects of the static libraries, because linking those would bring in static RocksDB.
add_library(decree_c SHARED)
foreach(part c_api node bulk backup net node_core rebalance rocks store consensus client trust api
    base)
  target_sources(decree_c PRIVATE $<TARGET_OBJECTS:decree_${part}>)
endforeach()
set(exports ${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
# The ABI only grows, so its version is independent of the release.
set_target_properties(decree_c PROPERTIES OUTPUT_NAME decree EXPORT_NAME c LINKER_LANGUAGE CXX
  VERSION 1.${PROJECT_VERSION} SOVERSION 1 LINK_DEPENDS ${exports})
if(NOT DECREE_INSTALL)
  set_target_properties(decree_c PROPERTIES EXCLUDE_FROM_ALL TRUE)
endif()
# nodelete: RocksDB's background threads and thread-local destructors outlive a dlclose.
target_link_options(decree_c PRIVATE -Wl,--version-script=${exports} -Wl,-z,nodelete)
if(NOT DECREE_SANITIZE)  # the program supplies a sanitizer's runtime
  target_link_options(decree_c PRIVATE -Wl,--no-undefined)
endif()
target_link_libraries(decree_c PRIVATE decree_flags RocksDB::rocksdb-shared Boost::json
  ${DECREE_CLIENT_BOOST} PkgConfig::XXHASH OpenSSL::SSL ZLIB::ZLIB Threads::Threads)
target_include_directories(decree_c INTERFACE
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/server/include>)
add_library(decree::c ALIAS decree_c)
