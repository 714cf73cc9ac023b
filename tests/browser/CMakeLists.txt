# The dashboard in Debian's headless Chromium, served by real processes, and the
# pages of benchmarks.
if(TARGET decreed AND NOT DECREE_SANITIZE)  # cluster_test runs those processes under sanitizers
  foreach(name browser_test report_test)
    add_test(NAME ${name} COMMAND ${CMAKE_COMMAND} -E env PYTHONDONTWRITEBYTECODE=1
      ${DECREE_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py --build ${CMAKE_BINARY_DIR})
    set_tests_properties(${name} PROPERTIES RUN_SERIAL TRUE)
  endforeach()
  decree_label(slow report_test)
endif()
