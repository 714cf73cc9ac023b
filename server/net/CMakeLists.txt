# The edges of a node: threads, sockets, HTTP. Asio and Beast are compiled here once.
file(GLOB_RECURSE net_sources CONFIGURE_DEPENDS *.cc)
# The command line uses it too. It is not in decree_api, so that clients need no Boost.JSON.
set(batch_json ${PROJECT_SOURCE_DIR}/kv/json/batch_json.cc)
list(APPEND net_sources ${batch_json})
decree_alone(asio_impl.cc ${batch_json})

# The files of the dashboard become a source: a table with types and tags (http_ui.h).
set(ui_source ${PROJECT_SOURCE_DIR}/server/ui)
set(ui_table ${CMAKE_CURRENT_BINARY_DIR}/ui_files.cc)
file(GLOB ui_files CONFIGURE_DEPENDS ${ui_source}/*.html ${ui_source}/*.css ${ui_source}/*.js
  ${ui_source}/*.svg)
add_custom_command(OUTPUT ${ui_table}
  COMMAND ${CMAKE_COMMAND} -D SOURCE=${ui_source} -D TARGET=${ui_table} -P ${ui_source}/embed.cmake
  DEPENDS ${ui_files} ${ui_source}/embed.cmake VERBATIM)

set(openapi ${CMAKE_CURRENT_BINARY_DIR}/openapi.cc)
add_custom_command(OUTPUT ${openapi}
  COMMAND ${DECREE_PYTHON} ${PROJECT_SOURCE_DIR}/scripts/openapi.py ${openapi}
  DEPENDS ${PROJECT_SOURCE_DIR}/server/openapi.yaml ${PROJECT_SOURCE_DIR}/scripts/openapi.py
  VERBATIM)
# The document is longer than the 64 KiB that the standard guarantees for a string literal.
set_property(SOURCE ${openapi} APPEND PROPERTY COMPILE_OPTIONS -Wno-overlength-strings)

decree_library(decree_net EDGE SOURCES ${net_sources} ${ui_table} ${openapi}
  DEPS decree_node_core decree_objects decree_rocks decree_trust Threads::Threads ZLIB::ZLIB)
target_include_directories(decree_net PUBLIC
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/server/include>)
# Nothing that changes what Asio's functions do (as BOOST_ASIO_NO_DEPRECATED does): a program that
# links this library may use Asio from its headers, and gets the functions compiled here.
target_compile_definitions(decree_net PRIVATE
  BOOST_ASIO_SEPARATE_COMPILATION BOOST_BEAST_SEPARATE_COMPILATION
  DECREE_VERSION="${PROJECT_VERSION}")
# GCC mistakes the sources that a bundle includes for headers.
target_compile_options(decree_net PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
