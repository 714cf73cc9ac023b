file(GLOB tests CONFIGURE_DEPENDS *_test.cc)
file(GLOB harness CONFIGURE_DEPENDS *.cc)
list(REMOVE_ITEM harness ${tests})
# The random schedules spend their time here, so it is optimised, unlike the tests.
decree_library(decree_consensus_harness COLD ${harness} DEPS decree_test_support GTest::gtest)
decree_test(consensus_test SOURCES ${tests} DEPS decree_consensus_harness)
decree_in_every_stage(consensus_test)
target_compile_definitions(consensus_test PRIVATE ${testdata})
if(NOT DECREE_SANITIZE)
  # Marks are global, so the random schedules get a process of their own: otherwise they would be
  # credited with the marks of earlier tests. It takes all schedules to reach every mark.
  set(random RandomScheduleTest.InvariantsHold*)
  set_property(TEST consensus_test APPEND PROPERTY ENVIRONMENT GTEST_FILTER=-${random})
  add_test(NAME consensus_random_test COMMAND consensus_test --gtest_filter=${random})
  set_tests_properties(consensus_random_test PROPERTIES
    LABELS unit COST 100 ENVIRONMENT DECREE_TEST_PERCENT=100)
  decree_needs(consensus_random_test consensus_test)
  decree_label(seeds consensus_random_test)
  decree_label(ci consensus_random_test)
endif()
