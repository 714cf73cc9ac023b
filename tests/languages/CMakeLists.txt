# The Node and Go clients of docs/other-languages.md, and that page, against real nodes.
if(TARGET decreed AND NOT DECREE_SANITIZE)
  add_test(NAME languages_test COMMAND ${DECREE_PYTHON} -B
    ${PROJECT_SOURCE_DIR}/tests/cluster/run.py --build ${CMAKE_BINARY_DIR}
    --directory ${CMAKE_CURRENT_SOURCE_DIR})
  decree_needs(languages_test decreed decree)
  decree_label(ci languages_test)
endif()
