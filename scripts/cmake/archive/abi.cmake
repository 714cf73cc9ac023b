# decree_describe_abi(DESCRIPTION ERROR): compiles abi_probe.cc.in with the current compiler, flags
# and Boost::headers. DESCRIPTION is a list of two: for the standard library, and for Boost. ERROR
# is the compiler's output if that fails, and otherwise empty.
function(decree_describe_abi description error)
  set(work ${CMAKE_BINARY_DIR}/CMakeFiles/decree_abi)
  configure_file(${CMAKE_CURRENT_FUNCTION_LIST_DIR}/abi_probe.cc.in ${work}/probe.cc COPYONLY)
  set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
  set(CMAKE_TRY_COMPILE_CONFIGURATION ${CMAKE_BUILD_TYPE})
  try_compile(decree_probe_compiled ${work}/build ${work}/probe.cc CXX_STANDARD 20
    LINK_LIBRARIES Boost::headers COMPILE_DEFINITIONS -fno-lto OUTPUT_VARIABLE output
    COPY_FILE ${work}/probe.a)
  set(${error} "${output}" PARENT_SCOPE)
  if(decree_probe_compiled)
    file(STRINGS ${work}/probe.a line REGEX "ABI: [0-9]" LIMIT_COUNT 1)
    string(REGEX REPLACE ".*ABI: ([0-9 ]+), ([0-9 ]+).*" "\\1;\\2" parts "${line}")
    set(${description} "${parts}" PARENT_SCOPE)
    set(${error} "" PARENT_SCOPE)
  endif()
  unset(decree_probe_compiled CACHE)
endfunction()
