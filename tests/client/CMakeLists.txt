decree_alone(pause_free_clock.cc)
set(fixtures fake_server.cc fake_store.cc pause_free_clock.cc)
file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
decree_test(client_test INSTRUMENTED SOURCES ${sources} ${fixtures} DEPS decree_client)

# Commands in the test's own process.
file(GLOB cli_sources CONFIGURE_DEPENDS cli/*_test.cc)
decree_test(cli_test SOURCES ${cli_sources} ${fixtures} DEPS decree_cli)
decree_threads(client_test cli_test)
foreach(test client_test cli_test)  # for pause_free_clock.cc
  target_link_options(${test} PRIVATE LINKER:--wrap=clock_gettime)
endforeach()
