find_package(rapidcheck REQUIRED)
file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
if(sources)
  decree_test(rebalance_test SOURCES ${sources} DEPS decree_plan_script rapidcheck_gtest)
  target_compile_definitions(rebalance_test PRIVATE ${testdata})
  set(stories 200)
  if(DECREE_SANITIZE)  # each takes many times as long
    set(stories 20)
  endif()
  set_property(TEST rebalance_test APPEND PROPERTY
    ENVIRONMENT "RC_PARAMS=seed=1 max_success=${stories}")
endif()
