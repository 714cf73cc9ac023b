# Imports, backups and restores of a running cluster, for the command line and the embedded node.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
decree_library(decree_bulk SOURCES ${sources}
  DEPS decree_backup decree_objects decree_client Boost::json)
