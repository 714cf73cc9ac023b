# Micro benchmarks of what every request passes through:
#   build/decree-bench-micro --benchmark_filter=Frame
find_package(benchmark REQUIRED)
file(GLOB_RECURSE micro_sources CONFIGURE_DEPENDS micro/*.cc)
decree_program(decree-bench-micro SOURCES ${micro_sources}
  DEPS decree_node decree_rocks decree_plan_script benchmark::benchmark_main)
# The comparison leaves out a store whose library is not installed.
# Not by pkg-config, for which conda-forge's LMDB has no file.
foreach(peer LMDB SQLITE)
  string(TOLOWER ${peer} name)
  string(REPLACE sqlite sqlite3 name ${name})
  find_path(${peer}_HEADERS ${name}.h)
  find_library(${peer}_LIBRARY ${name})
  if(${peer}_HEADERS AND ${peer}_LIBRARY)
    target_include_directories(decree-bench-micro SYSTEM PRIVATE ${${peer}_HEADERS})
    target_link_libraries(decree-bench-micro PRIVATE ${${peer}_LIBRARY})
    target_compile_definitions(decree-bench-micro PRIVATE DECREE_WITH_${peer})
  endif()
endforeach()
# The load generator of large.py.
decree_program(decree-bench-load SOURCES load/valkey_client.cc COLD load/main.cc DEPS decree_cli)
decree_malloc(decree-bench-load)
decree_program(decree-bench-quota COLD quota/main.cc DEPS decree_cli)
decree_program(decree-bench-lock SOURCES lock/main.cc DEPS decree_client)
decree_program(decree-bench-range SOURCES range/main.cc DEPS decree_client)
decree_program(decree-bench-reads SOURCES reads/main.cc DEPS decree_node)
decree_program(decree-bench-cache COLD cache/main.cc DEPS decree_cli decree_node)
# The baseline of large.py's row "floor". It has the allocator of decreed.
decree_program(decree-bench-floor SOURCES floor/main.cc floor/floor_store.cc
  DEPS decree_base ${DECREE_ROCKSDB})
decree_malloc(decree-bench-floor)
if(DECREE_TESTS)
  # Proves that each benchmark runs; its figures mean nothing here.
  add_test(NAME bench_test COMMAND decree-bench-micro --benchmark_min_time=0.001)
  set_tests_properties(bench_test PROPERTIES FAIL_REGULAR_EXPRESSION "ERROR OCCURRED")
  decree_label(slow bench_test)
  add_test(NAME large_bench_test
    COMMAND ${DECREE_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/large_test.py)
endif()
