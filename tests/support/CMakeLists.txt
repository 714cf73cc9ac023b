# In-memory storage and the consensus invariant checker, shared by the tests and the simulator.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
decree_alone(mem_log.cc)
decree_library(decree_test_support COLD ${sources} DEPS decree_store)
