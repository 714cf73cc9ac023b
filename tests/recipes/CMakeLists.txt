# The programs of docs/recipes.md against real nodes. One of them runs in Chromium, so this uses
# the Python that tests/browser found.
if(TARGET decreed AND NOT DECREE_SANITIZE)
  add_test(NAME recipes_test COMMAND ${DECREE_BROWSER_PYTHON} -B
    ${PROJECT_SOURCE_DIR}/tests/cluster/run.py --build ${CMAKE_BINARY_DIR}
    --directory ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(recipes_test PROPERTIES RESOURCE_LOCK cluster)
  decree_needs(recipes_test test_processes)
endif()
