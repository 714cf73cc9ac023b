file(GLOB sources CONFIGURE_DEPENDS move/*.cc placement/*.cc planner/*.cc)
decree_library(decree_rebalance COLD ${sources} DEPS decree_api decree_consensus)
