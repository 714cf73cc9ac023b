file(GLOB_RECURSE node_sources CONFIGURE_DEPENDS node/*.cc)
file(GLOB_RECURSE control_plane CONFIGURE_DEPENDS
  node/admin/*.cc node/control/*.cc node/health/*.cc node/placement/*.cc node/repair/*.cc
  node/upgrade/*.cc)
decree_library(decree_node_core SOURCES ${node_sources} COLD ${control_plane}
  DEPS decree_store decree_rebalance Boost::json)

add_subdirectory(net)

# decree::Node, the embeddable node.
decree_library(decree_node
  SOURCES embedded/public_node.cc embedded/local_backend.cc embedded/open_stores.cc
    embedded/node_admin.cc embedded/node_access.cc
  COLD embedded/node_backup.cc embedded/backup_host.cc embedded/membership.cc
  DEPS decree_backup decree_net decree_client Boost::json)
target_include_directories(decree_node PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
add_library(decree::node ALIAS decree_node)

# decree_shared_node(NAME EXPORTS): the node as a shared library with this version script.
function(decree_shared_node name exports)
  add_library(${name} SHARED)
  foreach(part node bulk objects backup net node_core rebalance rocks store consensus client trust
      api base)
    target_sources(${name} PRIVATE $<TARGET_OBJECTS:decree_${part}>)
  endforeach()
  set_target_properties(${name} PROPERTIES LINKER_LANGUAGE CXX LINK_DEPENDS ${exports})
  if(NOT DECREE_INSTALL)
    set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL TRUE)
  endif()
  # nodelete: RocksDB's background threads and thread-local destructors outlive a dlclose.
  target_link_options(${name} PRIVATE -Wl,--version-script=${exports} -Wl,-z,nodelete)
  if(NOT DECREE_SANITIZE)  # the program supplies a sanitizer's runtime
    target_link_options(${name} PRIVATE -Wl,--no-undefined)
  endif()
  target_link_libraries(${name} PRIVATE decree_flags RocksDB::rocksdb-shared Boost::json
    ${DECREE_CLIENT_BOOST} PkgConfig::XXHASH OpenSSL::SSL ZLIB::ZLIB Threads::Threads)
endfunction()

add_subdirectory(c_api)

# The archive's C++ library: it exports the client's symbols and the node's. NodeOptions grows with
# each release, so the soname does too.
if(DECREE_INSTALL AND TARGET decree_c)
  set(client_exports ${PROJECT_SOURCE_DIR}/client/exports.map)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${client_exports})
  file(READ ${client_exports} exports)
  string(REPLACE "decree::Client::*;"
    "decree::Client::*; decree::Node::*; decree::Backup*; decree::RecordTotals::*;"
    exports "${exports}")
  file(CONFIGURE OUTPUT node_exports.map CONTENT "${exports}" @ONLY)
  decree_shared_node(decree_node_shared ${CMAKE_CURRENT_BINARY_DIR}/node_exports.map)
  set_target_properties(decree_node_shared PROPERTIES OUTPUT_NAME decree_node
    SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})
  # The program's copies of inline functions may come from other versions of Boost's headers.
  target_link_options(decree_node_shared PRIVATE -Wl,-Bsymbolic-functions)
endif()
