# decreed, the daemon: a thin wrapper around net::Server.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "/main.cc$")
decree_library(decree_daemon EDGE COLD ${sources}
  DEPS decree_net spdlog::spdlog CLI11::CLI11 tomlplusplus::tomlplusplus)
target_compile_definitions(decree_daemon PRIVATE DECREE_VERSION="${PROJECT_VERSION}")
decree_program(decreed COLD main.cc DEPS decree_daemon decree_node)
decree_malloc(decreed)
target_compile_definitions(decreed PRIVATE DECREE_VERSION="${PROJECT_VERSION}")
