# The store without RocksDB, then the one library that sees RocksDB.
file(GLOB store_sources CONFIGURE_DEPENDS *.cc)
set(rocks_sources ${store_sources})
list(FILTER store_sources EXCLUDE REGEX "/(rocks_|file_disk)[^/]*$")
list(FILTER rocks_sources INCLUDE REGEX "/(rocks_|file_disk)[^/]*$")
decree_library(decree_store SOURCES ${store_sources}
               DEPS decree_api decree_consensus Threads::Threads)
decree_alone(mem_log.cc rocks_engine.cc)
decree_library(decree_rocks SOURCES ${rocks_sources} DEPS decree_store ${DECREE_ROCKSDB})
