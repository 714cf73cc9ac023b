file(GLOB sources CONFIGURE_DEPENDS *.cc)
decree_alone(lease_scenarios_test.cc)
decree_test(consensus_test SOURCES ${sources} DEPS decree_test_support)
decree_in_every_stage(consensus_test)
