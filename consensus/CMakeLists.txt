file(GLOB consensus_sources CONFIGURE_DEPENDS *.cc)
decree_library(decree_consensus SOURCES ${consensus_sources} DEPS decree_base)
# One class in many files: as one bundle, a step of a replica is compiled as a whole.
set_target_properties(decree_consensus PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
decree_alone(alone.cc)
