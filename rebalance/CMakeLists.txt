file(GLOB sources CONFIGURE_DEPENDS move/*.cc placement/*.cc scheduler/*.cc)
# A plan holds up a worker, and takes half as long again if the planner is compiled as cold code.
file(GLOB planner CONFIGURE_DEPENDS monitor/*.cc planner/*.cc planner/goals/*.cc)
decree_library(decree_rebalance SOURCES ${planner} COLD ${sources} DEPS decree_api decree_consensus)
