# What the network, the disk and people may send, thrown at what reads it. Each target runs in two
# ways: a few thousand mutated inputs in fuzz_test, and without end under libFuzzer:
#   cmake --preset fuzz && cmake --build --preset fuzz && tests/fuzz/run.sh build-asan 60 log
set(fuzz_targets frame wire placement plan log snapshot http admin records config)
set(frame_deps decree_base)
set(wire_deps decree_node_core)
set(placement_deps decree_rebalance)
set(plan_deps decree_plan_script)
set(log_deps decree_store decree_sim_fs)
set(snapshot_deps decree_node_core decree_test_support GTest::gtest)
set(http_deps decree_net)
set(admin_deps decree_node_core decree_test_support GTest::gtest)
set(records_deps decree_cli)
set(config_deps decree_daemon decree_client)
set(asio_as_compiled BOOST_ASIO_SEPARATE_COMPILATION BOOST_BEAST_SEPARATE_COMPILATION)

file(GLOB sources CONFIGURE_DEPENDS *_fuzz.cc)
set(deps)
foreach(target ${fuzz_targets})
  list(APPEND deps ${${target}_deps})
endforeach()
list(REMOVE_DUPLICATES deps)
decree_alone(${sources})  # each has its Run and its Seeds
decree_test(fuzz_test SOURCES fuzz_test.cc fuzz_target.cc ${sources} DEPS ${deps})
target_compile_definitions(fuzz_test PRIVATE ${asio_as_compiled}
  DECREE_FUZZ_CORPUS="${CMAKE_CURRENT_SOURCE_DIR}/corpus")

if(DECREE_FUZZ)
  add_custom_target(fuzzers)
  foreach(target ${fuzz_targets})
    decree_program(${target}_fuzz SOURCES ${target}_fuzz.cc fuzz_target.cc fuzzer_entry.cc
      DEPS ${${target}_deps})
    target_compile_definitions(${target}_fuzz PRIVATE ${asio_as_compiled})
    target_compile_options(${target}_fuzz PRIVATE -O0)  # as tests; the product keeps its own
    target_link_options(${target}_fuzz PRIVATE -fsanitize=fuzzer)
    add_dependencies(fuzzers ${target}_fuzz)
  endforeach()
endif()
