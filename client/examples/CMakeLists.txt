# Builds by itself against an installed Decree:
#   cmake -S client/examples -B build-examples -DCMAKE_PREFIX_PATH=/where/decree/is
#   cmake --build build-examples
# With -DDECREE_EXAMPLES_NODE=OFF only the client is needed, and no RocksDB.
cmake_minimum_required(VERSION 4.4)
project(decree_examples LANGUAGES CXX)
option(DECREE_EXAMPLES_NODE "Also build what embeds a node" ON)

if(NOT TARGET decree::client)
  set(components client)
  if(DECREE_EXAMPLES_NODE)
    list(APPEND components node)
  endif()
  find_package(decree 0.1 REQUIRED COMPONENTS ${components})
endif()

foreach(source use_client.cc async_client.cc leader_lock.cc work_queue.cc seats.cc)
  cmake_path(GET source STEM example)
  add_executable(${example} ${source})
  target_link_libraries(${example} PRIVATE decree::client)
endforeach()
if(DECREE_EXAMPLES_NODE AND TARGET decree::node)
  foreach(source embed_node.cc three_nodes.cc auto_shards.cc bank_transfer.cc
      cluster_member.cc session_service.cc)
    cmake_path(GET source STEM example)
    add_executable(${example} ${source})
    target_link_libraries(${example} PRIVATE decree::node)
  endforeach()
  find_package(RocksDB QUIET)
  if(RocksDB_FOUND)
    add_executable(from_rocksdb from_rocksdb.cc)
    target_link_libraries(from_rocksdb PRIVATE decree::node
      $<IF:$<TARGET_EXISTS:RocksDB::rocksdb>,RocksDB::rocksdb,RocksDB::rocksdb-shared>)
  endif()
endif()
