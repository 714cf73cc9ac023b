file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
list(FILTER sources EXCLUDE REGEX "/process_exit_test\\.cc$")
if(sources)
  decree_test(base_test INSTRUMENTED SOURCES ${sources} DEPS decree_base decree_planted_bugs)
  decree_threads(base_test)
endif()

# A program of its own, because it replaces steady_clock::now and atexit.
decree_test(process_exit_test INSTRUMENTED SOURCES process_exit_test.cc DEPS decree_base)
target_link_options(process_exit_test PRIVATE
  LINKER:--wrap=_ZNSt6chrono3_V212steady_clock3nowEv,--wrap=atexit)
decree_threads(process_exit_test)
