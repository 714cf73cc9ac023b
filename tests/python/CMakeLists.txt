# The package in client/python against real nodes. Debian installs httpx for the system's Python,
# which tests/browser found.
if(TARGET decreed AND TARGET decree AND NOT DECREE_SANITIZE)
  add_test(NAME python_test COMMAND ${DECREE_BROWSER_PYTHON} -B
    ${PROJECT_SOURCE_DIR}/tests/cluster/run.py --build ${CMAKE_BINARY_DIR}
    --directory ${CMAKE_CURRENT_SOURCE_DIR} -j 4)
  set_tests_properties(python_test PROPERTIES RESOURCE_LOCK cluster)
endif()
