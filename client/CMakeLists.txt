# The client library sees kv/api and Asio, and nothing of the store.
file(GLOB_RECURSE client_sources CONFIGURE_DEPENDS src/*.cc)
decree_library(decree_client EDGE SOURCES ${client_sources}
  DEPS decree_api decree_trust Threads::Threads Boost::headers)
target_include_directories(decree_client PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
add_library(decree::client ALIAS decree_client)

# The same objects once more as a shared library, for programs of others; Decree's own link the
# static one. What it shows is in exports.map. Before 1.0 each minor version has an interface of its
# own, as the CMake package says, too.
add_library(decree_client_shared SHARED $<TARGET_OBJECTS:decree_base> $<TARGET_OBJECTS:decree_api>
  $<TARGET_OBJECTS:decree_trust> $<TARGET_OBJECTS:decree_client>)
set(exports ${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
set_target_properties(decree_client_shared PROPERTIES OUTPUT_NAME decree_client
  VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR}
  LINK_DEPENDS ${exports})
if(NOT DECREE_INSTALL)
  set_target_properties(decree_client_shared PROPERTIES EXCLUDE_FROM_ALL TRUE)
endif()
target_link_options(decree_client_shared PRIVATE -Wl,--version-script=${exports})
target_link_libraries(decree_client_shared PUBLIC decree_flags Threads::Threads Boost::headers
  PRIVATE PkgConfig::XXHASH OpenSSL::SSL)
target_include_directories(decree_client_shared PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
add_library(decree::client_shared ALIAS decree_client_shared)

# The command line is a library too, so that tests can run commands in their own process.
find_package(CLI11 REQUIRED)
file(GLOB_RECURSE cli_sources CONFIGURE_DEPENDS cli/*.cc
  ../bench/cluster/*.cc ../bench/demo/*.cc)
list(FILTER cli_sources EXCLUDE REGEX "/main.cc$")
# The page of `decree bench --html` becomes a source.
set(page_source ${PROJECT_SOURCE_DIR}/bench/report)
set(page ${CMAKE_CURRENT_BINARY_DIR}/bench_page.cc)
file(GLOB page_files CONFIGURE_DEPENDS ${page_source}/*)
add_custom_command(OUTPUT ${page}
  COMMAND ${CMAKE_COMMAND} -D SOURCE=${page_source} -D TARGET=${page} -P ${page_source}/embed.cmake
  DEPENDS ${page_files} VERBATIM)
set_source_files_properties(${page} PROPERTIES SKIP_PRECOMPILE_HEADERS ON)

decree_library(decree_cli EDGE SOURCES ${cli_sources} ${page}
  DEPS decree_client decree_node Boost::json CLI11::CLI11)
target_compile_definitions(decree_cli PUBLIC DECREE_VERSION="${PROJECT_VERSION}")
# Which RocksDB figures were taken with: reports of benchmarks say it.
set_source_files_properties(cli/bench_machine.cc PROPERTIES COMPILE_DEFINITIONS
  "DECREE_ROCKSDB_BUILD=\"${RocksDB_VERSION} $<TARGET_FILE:${DECREE_ROCKSDB}>\"")
target_precompile_headers(decree_cli PRIVATE
  <CLI/CLI.hpp> <boost/json.hpp> <iostream> <string> <vector> <memory> <functional>)
decree_program(decree SOURCES cli/main.cc DEPS decree_cli)
decree_malloc(decree)
