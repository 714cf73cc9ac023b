file(GLOB consensus_sources CONFIGURE_DEPENDS *.cc)
decree_library(decree_consensus SOURCES ${consensus_sources} DEPS decree_base)
