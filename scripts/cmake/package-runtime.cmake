# Run by CPack on the staged Debian packages. Debian's libstdc++ is older than the compiler's, so
# each package with a program or a shared library gets a copy that only its own binary loads.
find_program(DECREE_PATCHELF patchelf REQUIRED)
file(GLOB binaries RELATIVE ${CPACK_TEMPORARY_DIRECTORY} ${CPACK_TEMPORARY_DIRECTORY}/*/usr/bin/*
  ${CPACK_TEMPORARY_DIRECTORY}/*/usr/lib/libdecree*.so.*.*.*
  ${CPACK_TEMPORARY_DIRECTORY}/*/usr/lib/*/libdecree*.so.*.*.*)
foreach(binary ${binaries})
  string(REGEX MATCH "^[^/]+" package ${binary})
  cmake_path(GET binary FILENAME name)
  cmake_path(GET binary PARENT_PATH origin)
  set(folder ${package}/usr/lib/decree/${name})
  cmake_path(RELATIVE_PATH folder BASE_DIRECTORY ${origin} OUTPUT_VARIABLE search_path)
  file(MAKE_DIRECTORY ${CPACK_TEMPORARY_DIRECTORY}/${folder})
  execute_process(COMMAND strip ${CPACK_DECREE_RUNTIME} -o ${folder}/libstdc++.so.6
    COMMAND ${DECREE_PATCHELF} --set-rpath $ORIGIN/${search_path} ${binary}
    WORKING_DIRECTORY ${CPACK_TEMPORARY_DIRECTORY} COMMAND_ERROR_IS_FATAL ANY)
endforeach()
