find_package(GTest REQUIRED)
set(testdata DECREE_TESTDATA="${CMAKE_CURRENT_SOURCE_DIR}/testdata")
foreach(area support base api consensus store rebalance node net backup client linearizability
        sim model txn embedding cluster browser install fuzz formats)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${area}/CMakeLists.txt)
    add_subdirectory(${area})
  endif()
endforeach()
if(NOT DECREE_SANITIZE)  # it reads the sources, and runs nothing of them
  add_subdirectory(tidy)
  add_subdirectory(openapi)
  add_subdirectory(scripts)
endif()
