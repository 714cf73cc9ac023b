# What earlier releases wrote, read by today's code. The command line is there to record a backup.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
decree_test(formats_test SOURCES ${sources} DEPS decree_cli decree_test_support)
target_compile_definitions(formats_test PRIVATE ${testdata})
