add_test(NAME scripts_test
  COMMAND ${DECREE_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/scripts_test.py)
