# The abstract-level example in client/examples/level. It needs the npm registry once.
if(TARGET decreed AND NOT DECREE_SANITIZE)
  add_test(NAME level_test COMMAND ${DECREE_PYTHON} -B
    ${PROJECT_SOURCE_DIR}/tests/cluster/run.py --build ${CMAKE_BINARY_DIR}
    --directory ${CMAKE_CURRENT_SOURCE_DIR})
  decree_needs(level_test decreed decree)
  decree_label(ci level_test)
endif()
