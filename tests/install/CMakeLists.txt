# What a user does: install, find_package, build, run; the same from Debian packages.
if(NOT DECREE_INSTALL)
  return()
endif()

function(install_test name)
  add_test(NAME ${name} COMMAND ${CMAKE_COMMAND} -E env PYTHONDONTWRITEBYTECODE=1
    DECREE_BUILD=${CMAKE_BINARY_DIR} DECREE_BOOST=${Boost_VERSION} ${DECREE_PYTHON}
    ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py ${ARGN})
  set_tests_properties(${name} PROPERTIES TIMEOUT 1200)
endfunction()

install_test(install_test --build ${CMAKE_BINARY_DIR} --source ${DECREE_SOURCE_DIR})
install_test(library_test)
install_test(manual_test)
if(TARGET decree_c)
  install_test(c_library_test)
  install_test(host_program_test)
  # The order of destructors depends on how a program is linked.
  add_executable(exit_static exit_program.cc)
  target_link_libraries(exit_static PRIVATE decree_c_api decree_warnings)
  add_executable(exit_shared exit_program.cc)
  target_link_libraries(exit_shared PRIVATE decree_c decree_flags decree_warnings)
  install_test(exit_test)
  install_test(archive_test)
  decree_label(packaging archive_test c_library_test host_program_test exit_test)
endif()
install_test(fetch_content_test ClientTest)
# This half compiles the whole node again.
add_test(NAME fetch_content_test_node COMMAND ${CMAKE_COMMAND} -E env
  DECREE_BUILD=${CMAKE_BINARY_DIR} ${DECREE_PYTHON} -B
  ${CMAKE_CURRENT_SOURCE_DIR}/fetch_content_test.py NodeTest)
set_tests_properties(fetch_content_test fetch_content_test_node PROPERTIES
  RESOURCE_LOCK fetch_content)
install_test(package_test --build ${CMAKE_BINARY_DIR})
install_test(container_test)
install_test(service_test)
install_test(alerts_test)
set_tests_properties(alerts_test PROPERTIES SKIP_RETURN_CODE 77)
install_test(debian_test --build ${CMAKE_BINARY_DIR} --source ${DECREE_SOURCE_DIR})
install_test(image_test)
set_tests_properties(image_test PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 3600)
# The packages are made once; who installs them waits for the network, so that this begins early.
set_tests_properties(package_test PROPERTIES FIXTURES_SETUP packages COST 1000)
set_tests_properties(container_test debian_test PROPERTIES FIXTURES_REQUIRED packages)
set_tests_properties(debian_test PROPERTIES SKIP_RETURN_CODE 77 COST 999)
decree_label(packaging install_test library_test fetch_content_test package_test container_test
  service_test alerts_test manual_test)
decree_label(slow debian_test image_test fetch_content_test_node)
