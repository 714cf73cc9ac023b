file(GLOB_RECURSE node_sources CONFIGURE_DEPENDS node/*.cc)
decree_alone(node/control/gathering.cc node/admin/shard_check.cc)
decree_library(decree_node_core SOURCES ${node_sources}
  DEPS decree_store decree_rebalance Boost::json)
decree_sanitizer_headers(decree_node_core node/replica/host_env.h node/node_rpc.h)

add_subdirectory(net)

# decree::Node, the embeddable node, and backups as files.
file(GLOB backup_sources CONFIGURE_DEPENDS backup/*.cc)
decree_library(decree_node
  SOURCES embedded/public_node.cc embedded/local_backend.cc ${backup_sources}
  DEPS decree_net decree_client Boost::json)
target_include_directories(decree_node PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
add_library(decree::node ALIAS decree_node)

# decreed, the daemon: a thin wrapper around net::Server.
find_package(spdlog REQUIRED)
find_package(CLI11 REQUIRED)
find_package(tomlplusplus REQUIRED)
file(GLOB daemon_sources CONFIGURE_DEPENDS daemon/*.cc)
list(FILTER daemon_sources EXCLUDE REGEX "/main.cc$")
decree_library(decree_daemon EDGE SOURCES ${daemon_sources}
  DEPS decree_net spdlog::spdlog CLI11::CLI11 tomlplusplus::tomlplusplus)
target_compile_definitions(decree_daemon PRIVATE DECREE_VERSION="${PROJECT_VERSION}")
decree_program(decreed SOURCES daemon/main.cc DEPS decree_daemon)
decree_malloc(decreed)
target_compile_definitions(decreed PRIVATE DECREE_VERSION="${PROJECT_VERSION}")
