# The store without RocksDB, then the one library that sees RocksDB.
file(GLOB store_sources CONFIGURE_DEPENDS *.cc ../fs/*.cc ../state/*.cc ../txn/*.cc ../wal/*.cc)
file(GLOB_RECURSE rocks_sources CONFIGURE_DEPENDS rocksdb/*.cc)
decree_library(decree_store SOURCES ${store_sources}
               DEPS decree_api decree_consensus Threads::Threads)

# RocksDB's static library is usually not position-independent, so only an executable links it.
set(for_executable "$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>")
set(rocksdb ${DECREE_ROCKSDB})
if(TARGET RocksDB::rocksdb-shared)
  set(rocksdb "$<IF:${for_executable},${DECREE_ROCKSDB},RocksDB::rocksdb-shared>")
endif()
decree_library(decree_rocks SOURCES ${rocks_sources} DEPS decree_store ${rocksdb})
# RocksDB's background threads and thread-local destructors outlive a dlclose.
target_link_options(decree_rocks INTERFACE "$<$<NOT:${for_executable}>:LINKER:-z,nodelete>")
