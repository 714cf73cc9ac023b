# Backups and restores, for the command line and the embedded node. A folder includes only those
# that tests/tidy/config.py lists before it.
file(GLOB_RECURSE objects CONFIGURE_DEPENDS objects/*.cc)
decree_library(decree_objects EDGE COLD ${objects}
  DEPS decree_trust decree_store Boost::headers Boost::json)

file(GLOB sources CONFIGURE_DEPENDS directory/*.cc copy/*.cc restore/*.cc)
file(GLOB cold_sources CONFIGURE_DEPENDS location/*.cc schedule/*.cc)
decree_library(decree_backup SOURCES ${sources} COLD ${cold_sources}
  DEPS decree_bulk decree_objects decree_client decree_rocks Boost::json)
