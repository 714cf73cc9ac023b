# decree-plan-sim runs the planner on a simulated cluster.
decree_library(decree_plan_script COLD plan_script.cc plan_sim.cc
  cluster_model.cc generated_cluster.cc layout_checker.cc
  DEPS decree_rebalance Boost::json)
decree_program(decree-plan-sim COLD plan_sim_main.cc DEPS decree_plan_script CLI11::CLI11)
