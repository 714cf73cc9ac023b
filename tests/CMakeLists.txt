find_package(GTest REQUIRED)
set(testdata DECREE_TESTDATA="${CMAKE_CURRENT_SOURCE_DIR}/testdata")
# Ninja compiles in this order. formats is one long bundle, which would run alone if it came last.
foreach(area support formats base api consensus store rebalance node net backup objects client
        linearizability sim model txn embedding cluster browser python recipes level languages
        install fuzz)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${area}/CMakeLists.txt)
    add_subdirectory(${area})
  endif()
endforeach()
if(DECREE_FUZZ)  # What scripts/test.sh --asan-share runs: no model checker, and no real processes.
  add_custom_target(asan_share)
  add_dependencies(asan_share fuzzers)
  get_directory_property(areas SUBDIRECTORIES)
  list(FILTER areas EXCLUDE REGEX "/tests/model$")
  foreach(area ${areas})
    get_directory_property(programs DIRECTORY ${area} BUILDSYSTEM_TARGETS)
    list(FILTER programs INCLUDE REGEX "_test$")
    if(programs)
      add_dependencies(asan_share ${programs})
    endif()
  endforeach()
endif()
if(NOT DECREE_SANITIZE)  # it reads the sources, and runs nothing of them
  add_subdirectory(tidy)
  add_subdirectory(openapi)
  add_subdirectory(scripts)
endif()

get_property(programs GLOBAL PROPERTY DECREE_TEST_PROGRAMS)
foreach(program ${programs})  # only now are all their libraries defined
  decree_link_libraries_first(${program})
endforeach()

# What the tests with real processes run or preload.
add_custom_target(test_processes)
foreach(target decreed decree decree-plan-sim decree_installable decree_faults slow_reads mock_host
        mock_space failing_calls lock_peer_of_python_test decree-drop-rows decree-dump-rows
        decree-checked-node decree-cached-reader)
  if(TARGET ${target})
    add_dependencies(test_processes ${target})
  endif()
endforeach()

# What scripts/test.sh builds by default: all that the tests declare, but for two slow programs.
get_property(needs GLOBAL PROPERTY DECREE_TEST_NEEDS)
list(REMOVE_ITEM needs for_fuzz_test for_model_bugs_test)
add_custom_target(quick_tests)
add_dependencies(quick_tests test_processes decree-sim ${needs})
