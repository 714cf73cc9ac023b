# Judges histories of one key and of transactions; used by the simulator and by the cluster tests.
decree_library(decree_linearizability SOURCES checker.cc list_append.cc model.cc)
decree_test(linearizability_test SOURCES checker_test.cc anomalies_test.cc list_append_test.cc
  DEPS decree_linearizability decree_base)
