# The command line is a library too, so that tests can run commands in their own process. It
# includes `decree bench` and `decree demo`, whose sources are in bench/.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc ../../bench/cluster/*.cc ../../bench/demo/*.cc)
list(FILTER sources EXCLUDE REGEX "/main.cc$")
# What runs once per record or request is fully optimised.
file(GLOB hot CONFIGURE_DEPENDS encoding.cc bulk/rows.cc
  ../../bench/cluster/load/*.cc)
list(REMOVE_ITEM sources ${hot})

# The page of `decree bench --html` becomes a source.
set(page_source ${PROJECT_SOURCE_DIR}/bench/report)
set(page ${CMAKE_CURRENT_BINARY_DIR}/bench_page.cc)
file(GLOB page_files CONFIGURE_DEPENDS ${page_source}/*)
add_custom_command(OUTPUT ${page}
  COMMAND ${CMAKE_COMMAND} -D SOURCE=${page_source} -D TARGET=${page} -P ${page_source}/embed.cmake
  DEPENDS ${page_files} VERBATIM)

decree_library(decree_cli EDGE SOURCES ${hot} ${page} COLD ${sources}
  DEPS decree_backup decree_client decree_node Boost::json CLI11::CLI11 ZLIB::ZLIB)
# Benchmark reports name the RocksDB build that they measured.
target_compile_definitions(decree_cli PUBLIC DECREE_VERSION="${PROJECT_VERSION}"
  PRIVATE "DECREE_ROCKSDB_BUILD=\"${RocksDB_VERSION} $<TARGET_FILE:${DECREE_ROCKSDB}>\"")
decree_program(decree COLD main.cc DEPS decree_cli)
decree_malloc(decree)
