# Backups as files, without a cluster; tests/cluster makes them of a live one.
file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
decree_test(backup_test SOURCES ${sources} ../store/system_call_faults.cc DEPS decree_node)
target_compile_definitions(backup_test PRIVATE ${testdata})
