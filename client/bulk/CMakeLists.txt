# Imports, backups and restores of a running cluster, for the command line and the embedded node.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
file(GLOB location_sources CONFIGURE_DEPENDS location/*.cc)
decree_library(decree_bulk SOURCES ${sources} COLD ${location_sources}
  DEPS decree_backup decree_objects decree_client Boost::json)
