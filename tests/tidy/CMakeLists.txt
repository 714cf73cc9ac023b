set(python ${CMAKE_COMMAND} -E env PYTHONDONTWRITEBYTECODE=1 ${DECREE_PYTHON})

# The house rules, on every file of the tree; its self-test runs first.
add_test(NAME tidy_test COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/tidy.py
  --root ${DECREE_SOURCE_DIR} --build ${CMAKE_BINARY_DIR})

# Public headers compile alone, with nothing but the public include folders; --all adds the others.
add_test(NAME headers_test COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/headers_test.py
  --root ${DECREE_SOURCE_DIR} --compiler ${CMAKE_CXX_COMPILER})
decree_label(packaging headers_test)

# Every public name has a comment that the reference can show.
if(TARGET docs)
  add_test(NAME docs_test COMMAND Doxygen::doxygen ${CMAKE_BINARY_DIR}/Doxyfile.docs
    WORKING_DIRECTORY ${DECREE_SOURCE_DIR})
  decree_label(packaging docs_test)
endif()

foreach(test tidy_test headers_test docs_test)
  decree_needs(${test})
endforeach()
