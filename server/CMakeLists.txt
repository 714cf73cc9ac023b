file(GLOB_RECURSE node_sources CONFIGURE_DEPENDS node/*.cc)
file(GLOB_RECURSE control_plane CONFIGURE_DEPENDS
  node/admin/*.cc node/control/*.cc node/health/*.cc node/placement/*.cc node/worker/*repair*.cc)
decree_library(decree_node_core SOURCES ${node_sources} COLD ${control_plane}
  DEPS decree_store decree_rebalance Boost::json)

add_subdirectory(net)

# Backups as files (decree/backup.h).
file(GLOB backup_sources CONFIGURE_DEPENDS backup/*.cc)
decree_library(decree_backup SOURCES ${backup_sources} DEPS decree_rocks Boost::json)
target_include_directories(decree_backup PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)

# decree::Node, the embeddable node.
decree_library(decree_node
  SOURCES embedded/public_node.cc embedded/local_backend.cc embedded/open_stores.cc
    embedded/node_admin.cc embedded/node_backup.cc
  DEPS decree_bulk decree_net decree_client Boost::json)
target_include_directories(decree_node PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
add_library(decree::node ALIAS decree_node)

add_subdirectory(c_api)
