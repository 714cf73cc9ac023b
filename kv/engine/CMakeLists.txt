# The store without RocksDB, then the one library that sees RocksDB.
file(GLOB store_sources CONFIGURE_DEPENDS *.cc ../fs/*.cc ../state/*.cc ../txn/*.cc ../wal/*.cc)
file(GLOB rocks_sources CONFIGURE_DEPENDS rocksdb/*.cc)
decree_library(decree_store SOURCES ${store_sources}
               DEPS decree_api decree_consensus Threads::Threads)
decree_library(decree_rocks SOURCES ${rocks_sources} DEPS decree_store ${DECREE_ROCKSDB})
