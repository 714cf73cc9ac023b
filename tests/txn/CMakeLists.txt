# The model checker is a library, because tests are compiled without optimisation.
file(GLOB model_sources CONFIGURE_DEPENDS model/*.cc)
list(FILTER model_sources EXCLUDE REGEX "/main\\.cc$")
decree_library(decree_txn_model COLD ${model_sources} DEPS decree_test_support)
decree_program(txn-check COLD model/main.cc DEPS decree_txn_model decree_planted_bugs)
if(DECREE_SANITIZE)  # the test runs the same search
  set_target_properties(txn-check PROPERTIES EXCLUDE_FROM_ALL ON)
endif()

file(GLOB sources CONFIGURE_DEPENDS *.cc)
decree_test(txn_test SOURCES ${sources} DEPS decree_txn_model)
