# The simulated file system, which the tests of the store use, too; then the simulated world.
file(GLOB_RECURSE fs_sources CONFIGURE_DEPENDS libc_ban.cc sim_f*.cc rocks_*.cc)
list(FILTER fs_sources EXCLUDE REGEX "/[^/]*_test\\.cc$")
decree_library(decree_sim_fs COLD ${fs_sources} DEPS decree_rocks decree_test_support)
file(GLOB_RECURSE sim_sources CONFIGURE_DEPENDS *.cc)
list(FILTER sim_sources EXCLUDE REGEX "/(main|[^/]*_test|libc_ban|sim_f[^/]*|rocks_[^/]*)\\.cc$")
# What consensus messages say, for --trace.
list(APPEND sim_sources ${DECREE_SOURCE_DIR}/tests/consensus/describe.cc)
decree_library(decree_sim_world COLD ${sim_sources}
  DEPS decree_node_core decree_sim_fs decree_linearizability Boost::json)
target_compile_options(decree_sim_world PRIVATE  # as in tests/support
  $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
decree_program(decree-sim COLD runner/main.cc DEPS decree_sim_world decree_planted_bugs
  CLI11::CLI11)
file(GLOB_RECURSE test_sources CONFIGURE_DEPENDS *_test.cc)
decree_test(sim_test SOURCES ${test_sources} DEPS decree_sim_world)
decree_in_every_stage(sim_test)
set_tests_properties(sim_test PROPERTIES COST 500)  # the longest under a sanitizer: first
if(DECREE_SANITIZE)  # in two parts, or one core would be idle at the end
  set(parts 2)
  if(DECREE_SANITIZE_SHARE)
    set(parts 8)  # The six that CI leaves out would take up to 13 minutes of CPU time.
  endif()
  add_test(NAME sim_test_2 COMMAND sim_test --gtest_brief=1)
  set_tests_properties(sim_test_2 PROPERTIES LABELS unit COST 500
    ENVIRONMENT "${DECREE_TEST_ENVIRONMENT};GTEST_TOTAL_SHARDS=${parts};GTEST_SHARD_INDEX=1")
  set_tests_properties(sim_test PROPERTIES
    ENVIRONMENT "${DECREE_TEST_ENVIRONMENT};GTEST_TOTAL_SHARDS=${parts};GTEST_SHARD_INDEX=0")
else()
  # Every fault, every stage of a move and every seed that once failed: too long for the quick run.
  set(exhaustive "Every/FaultsTest.*:EveryStage/*:SeedsTest.SeedsThatFailedOnce*")
  set_property(TEST sim_test APPEND PROPERTY ENVIRONMENT GTEST_FILTER=-${exhaustive})
  add_test(NAME sim_exhaustive_test COMMAND sim_test --gtest_brief=1 --gtest_filter=${exhaustive})
  set_tests_properties(sim_exhaustive_test PROPERTIES
    LABELS "unit;seeds;slow;exhaustive" COST 500 ENVIRONMENT DECREE_TEST_PERCENT=100)
  decree_needs(sim_exhaustive_test sim_test)
endif()
add_test(NAME sim_command_line COMMAND ${CMAKE_COMMAND} -E env PYTHONDONTWRITEBYTECODE=1
  ${DECREE_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/runner/command_line_test.py
  --program $<TARGET_FILE:decree-sim>)
decree_needs(sim_command_line decree-sim)
