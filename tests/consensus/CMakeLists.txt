file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
file(GLOB harness CONFIGURE_DEPENDS *.cc)
list(REMOVE_ITEM harness ${tests})
# The random schedules spend their time here, so it is optimised, unlike the tests.
decree_library(decree_consensus_harness COLD ${harness} DEPS decree_test_support GTest::gtest)
decree_alone(announce_test.cc lease_scenarios_test.cc)
decree_test(consensus_test SOURCES ${tests} DEPS decree_consensus_harness)
target_compile_definitions(consensus_test PRIVATE ${testdata})
if(NOT DECREE_SANITIZE)  # It takes all of the random schedules to reach every coverage mark.
  set_property(TEST consensus_test APPEND PROPERTY ENVIRONMENT DECREE_TEST_PERCENT=100)
endif()
