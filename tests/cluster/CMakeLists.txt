# Real processes: decreed and decree from the build folder, on ports of the kernel's choice.

# decree_cluster_test(NAME PROGRAM [ARGUMENT...])
function(decree_cluster_test name program)
  add_test(NAME ${name} COMMAND ${CMAKE_COMMAND} -E env PYTHONDONTWRITEBYTECODE=1
    ${DECREE_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${program} --build ${CMAKE_BINARY_DIR}
    ${ARGN})
  set_tests_properties(${name} PROPERTIES RUN_SERIAL TRUE ENVIRONMENT "${DECREE_TEST_ENVIRONMENT}")
  decree_threads(${name})
  decree_needs(${name} test_processes)
endfunction()

if(TARGET decreed AND TARGET decree)
  decree_program(decree-drop-rows COLD drop_rows.cc DEPS decree_rocks)
  decree_program(decree-dump-rows COLD dump_rows.cc DEPS decree_rocks)
  decree_program(decree-cached-reader COLD cached_reader.cc DEPS decree_client)
  if(DECREE_SANITIZE)
    decree_cluster_test(cluster_test run.py --group plain -j 2)
  else()
    decree_cluster_test(cluster_test run.py --group plain --speed quick -j 4)
    decree_cluster_test(cluster_test_slow run.py --group plain --speed slow -j 4)
  endif()
  add_dependencies(with_threads decreed decree-plan-sim decree decree-cached-reader)
  # Five nodes and a load that wants half of the machine: not where each is several times slower.
  if(NOT DECREE_SANITIZE STREQUAL "thread")
    decree_cluster_test(cluster_alone_test run.py --group alone)
    decree_cluster_test(demo_test run.py -k documents.the_demo)
    decree_label(slow cluster_alone_test)
  endif()
  # The modules in which most threads meet: moves, watches, backups, compactions, transactions.
  if(DECREE_SANITIZE STREQUAL "thread")
    set(modules backup/live_cluster data/cache data/scan data/single_node data/transactions
      data/watch failures/kill nodes/restarts placement/grow placement/moves
      resources/memory_and_compaction storage/blobs storage/directories storage/large_data)
    decree_cluster_test(cluster_share_test run.py --group plain -j 2 --modules ${modules})
  endif()
  if(NOT DECREE_SANITIZE)  # a preloaded library and a sanitizer want the same functions
    add_library(decree_faults MODULE faults.cc)
    target_link_libraries(decree_faults PRIVATE decree_flags decree_warnings ${CMAKE_DL_LIBS})
    set_target_properties(decree_faults PROPERTIES OUTPUT_NAME faults)
    foreach(source slow_reads.cc mock_host.cc mock_space.cc failing_calls.cc)
      cmake_path(GET source STEM library)
      add_library(${library} MODULE ${source})
      target_link_libraries(${library} PRIVATE decree_flags decree_warnings ${CMAKE_DL_LIBS})
    endforeach()
    decree_cluster_test(cluster_hurt_test run.py --group hurt --speed quick -j 4)
    decree_cluster_test(cluster_hurt_test_slow run.py --group hurt --speed slow -j 4)
    decree_label(ci cluster_test_slow cluster_hurt_test_slow)
    decree_cluster_test(stress_test stress.py --minutes 2)
    decree_cluster_test(chaos_test chaos.py --minutes 0.3)
    decree_cluster_test(chaos_zone_test chaos.py --minutes 0.05 --only lose_a_zone)
    decree_cluster_test(embedded_chaos_test embedded_chaos.py --minutes 0.3)
    decree_cluster_test(cache_chaos_test embedded_chaos.py --minutes 0.3 --cache)
    set_tests_properties(chaos_test chaos_zone_test embedded_chaos_test cache_chaos_test
      PROPERTIES SKIP_RETURN_CODE 77)
    decree_label(slow chaos_test chaos_zone_test embedded_chaos_test cache_chaos_test)
    # These mostly wait, so unit tests run beside them.
    set_tests_properties(cluster_test cluster_test_slow cluster_hurt_test cluster_hurt_test_slow
      stress_test PROPERTIES RUN_SERIAL FALSE RESOURCE_LOCK cluster COST 2000)
  endif()
endif()
