add_test(NAME openapi_test COMMAND ${CMAKE_COMMAND} -E env PYTHONDONTWRITEBYTECODE=1
  ${DECREE_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/openapi_test.py)
decree_needs(openapi_test)
add_test(NAME value_lists_test COMMAND ${DECREE_PYTHON} -B
  ${CMAKE_CURRENT_SOURCE_DIR}/value_lists_test.py)
decree_needs(value_lists_test)
if(TARGET decreed)
  add_test(NAME typescript_client_test COMMAND ${DECREE_PYTHON} -B
    ${PROJECT_SOURCE_DIR}/tests/cluster/run.py --build ${CMAKE_BINARY_DIR}
    --directory ${CMAKE_CURRENT_SOURCE_DIR})
  decree_needs(typescript_client_test decreed decree)
  decree_label(ci typescript_client_test)
endif()
