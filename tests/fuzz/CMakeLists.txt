# What the network, the disk and people may send, thrown at what reads it. Each target runs in two
# ways: a few thousand mutated inputs in fuzz_test, and without end under libFuzzer:
#   cmake --preset fuzz && cmake --build --preset fuzz && tests/fuzz/run.sh build-asan 60 log
file(GLOB fuzz_targets CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *_fuzz.cc)
list(TRANSFORM fuzz_targets REPLACE "_fuzz.cc$" "")
set(frame_deps decree_base)
set(wire_deps decree_node_core)
set(placement_deps decree_rebalance)
set(plan_deps decree_plan_script)
set(log_deps decree_store decree_sim_fs)
set(snapshot_deps decree_node_core decree_test_support GTest::gtest)
set(http_deps decree_net)
set(admin_deps decree_node_core decree_test_support GTest::gtest)
set(records_deps decree_cli)
set(batch_deps decree_cli)
set(objects_deps decree_objects)
set(text_deps decree_base)
set(location_deps decree_backup)
set(config_deps decree_daemon decree_client)
set(asio_as_compiled BOOST_ASIO_SEPARATE_COMPILATION BOOST_BEAST_SEPARATE_COMPILATION)

# Each target is compiled once, for fuzz_test and for its fuzzer.
set(objects "")
foreach(target ${fuzz_targets})
  set(object ${target}_fuzz_object)
  add_library(${object} OBJECT EXCLUDE_FROM_ALL ${target}_fuzz.cc)
  target_link_libraries(${object} PUBLIC ${${target}_deps} PRIVATE decree_warnings)
  target_compile_definitions(${object} PRIVATE ${asio_as_compiled})
  target_compile_options(${object} PRIVATE -O0)  # as tests; the product keeps its own
  decree_test_code(${object} INSTRUMENTED)
  list(APPEND objects ${object})
endforeach()
decree_test(fuzz_test SOURCES fuzz_test.cc fuzz_target.cc DEPS ${objects})
decree_label(ci fuzz_test)  # It takes two minutes to compile.
target_compile_definitions(fuzz_test PRIVATE
  DECREE_FUZZ_CORPUS="${CMAKE_CURRENT_SOURCE_DIR}/corpus")

if(DECREE_FUZZ)
  add_custom_target(fuzzers)
  add_library(fuzzer_entry OBJECT fuzz_target.cc fuzzer_entry.cc)
  target_link_libraries(fuzzer_entry PRIVATE decree_base decree_warnings)
  foreach(target ${fuzz_targets})
    decree_program(${target}_fuzz DEPS ${target}_fuzz_object)
    target_sources(${target}_fuzz PRIVATE $<TARGET_OBJECTS:fuzzer_entry>)
    target_link_options(${target}_fuzz PRIVATE -fsanitize=fuzzer)
    add_dependencies(fuzzers ${target}_fuzz)
  endforeach()
endif()
