# Bulk writes to a running cluster, for imports and restores.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
decree_library(decree_bulk SOURCES ${sources} DEPS decree_client Boost::json)
