add_test(NAME scripts_test
  COMMAND ${DECREE_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/scripts_test.py)
add_test(NAME mutation_conditions_test
  COMMAND ${DECREE_PYTHON} -B ${DECREE_SOURCE_DIR}/tests/mutation/conditions_test.py)
