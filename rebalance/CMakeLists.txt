file(GLOB_RECURSE rebalance_sources CONFIGURE_DEPENDS *.cc)
list(FILTER rebalance_sources EXCLUDE REGEX "/(plan_script|[^/]*_main).cc$")
decree_library(decree_rebalance SOURCES ${rebalance_sources} DEPS decree_api decree_consensus)

find_package(CLI11 REQUIRED)
decree_library(decree_plan_script EDGE SOURCES tools/plan_script.cc
  DEPS decree_rebalance Boost::json)
decree_program(decree-plan-sim SOURCES tools/plan_sim_main.cc
  DEPS decree_plan_script CLI11::CLI11)
