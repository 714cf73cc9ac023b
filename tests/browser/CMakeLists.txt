# The dashboard in Debian's headless Chromium, served by real processes, and the
# pages of benchmarks.
if(TARGET decreed AND NOT DECREE_SANITIZE)  # cluster_test runs those processes under sanitizers
  # Debian installs Selenium for the system's Python, which need not be the first on PATH.
  find_program(DECREE_BROWSER_PYTHON python3 HINTS /usr/bin DOC "Python 3 with Selenium")
  set(slow_tests key_browser_test node_life_test overview_test report_test split_view_test)
  foreach(name browser_test ${slow_tests})
    add_test(NAME ${name} COMMAND ${CMAKE_COMMAND} -E env PYTHONDONTWRITEBYTECODE=1
      ${DECREE_BROWSER_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py --build ${CMAKE_BINARY_DIR})
    set_tests_properties(${name} PROPERTIES RUN_SERIAL TRUE)
    decree_needs(${name} decreed decree)
  endforeach()
  decree_label(slow ${slow_tests})
endif()
