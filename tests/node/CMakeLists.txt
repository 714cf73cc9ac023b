file(GLOB_RECURSE sources CONFIGURE_DEPENDS *_test.cc)
if(sources)
  decree_test(node_test SOURCES ${sources} ${PROJECT_SOURCE_DIR}/tests/store/test_disk.cc
    ${PROJECT_SOURCE_DIR}/tests/store/faulty_files.cc
    ${PROJECT_SOURCE_DIR}/tests/store/power_loss.cc
    DEPS decree_node_core decree_rocks decree_sim_fs)
  target_compile_definitions(node_test PRIVATE ${testdata})
endif()
