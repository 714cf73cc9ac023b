add_test(NAME scripts_test
  COMMAND ${DECREE_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/scripts_test.py)
add_test(NAME mutation_conditions_test
  COMMAND ${DECREE_PYTHON} -B ${DECREE_SOURCE_DIR}/tests/mutation/conditions_test.py)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  add_test(NAME check_statics_test COMMAND ${DECREE_PYTHON} -B
    ${CMAKE_CURRENT_SOURCE_DIR}/check_statics_test.py ${CMAKE_COMMAND} ${CMAKE_CXX_COMPILER})
endif()
get_directory_property(tests TESTS)
decree_label(ci ${tests})
foreach(test ${tests})
  decree_needs(${test})
endforeach()
