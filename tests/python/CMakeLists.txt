# The package in client/python against real nodes. Debian installs gunicorn for the system's
# Python, which tests/browser found.
if(TARGET decreed AND TARGET decree AND NOT DECREE_SANITIZE)
  foreach(source lock_peer.cc follow_peer.cc)
    cmake_path(GET source STEM peer)
    add_executable(${peer}_of_python_test ${source})
    target_link_libraries(${peer}_of_python_test PRIVATE decree::client)
    set_target_properties(${peer}_of_python_test PROPERTIES
      RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
  endforeach()
  add_test(NAME python_test COMMAND ${DECREE_BROWSER_PYTHON} -B
    ${PROJECT_SOURCE_DIR}/tests/cluster/run.py --build ${CMAKE_BINARY_DIR}
    --directory ${CMAKE_CURRENT_SOURCE_DIR} -j 4)
  set_tests_properties(python_test PROPERTIES RESOURCE_LOCK cluster)
  decree_needs(python_test decreed decree lock_peer_of_python_test follow_peer_of_python_test
    decree_faults)
endif()
