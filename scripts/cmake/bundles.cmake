# Unity builds. Every translation unit spends 5 to 8 seconds on the standard library, Boost and the
# codec's templates before it reaches its own code, so a target is compiled as one or two bundles.
# CMake's UNITY_BUILD cannot give two bundles of a target different compiler options.
include_guard(GLOBAL)

# decree_alone(SOURCE...): keeps sources out of bundles, for example because a file-local name
# collides with one in another source. Call it before the target is defined.
function(decree_alone)
  set_source_files_properties(${ARGN} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endfunction()

# decree_bundle(TARGET NAME SOURCE... [OPTIONS OPTION...]): adds the sources to the target, as one
# translation unit if DECREE_UNITY is on.
function(decree_bundle target name)
  cmake_parse_arguments(ARG "" "" "OPTIONS" ${ARGN})
  set(units "")
  set(includes "")
  foreach(source ${ARG_UNPARSED_ARGUMENTS})
    cmake_path(ABSOLUTE_PATH source NORMALIZE)
    get_source_file_property(alone ${source} SKIP_UNITY_BUILD_INCLUSION)
    get_source_file_property(generated ${source} GENERATED)
    if(DECREE_UNITY AND NOT alone AND NOT generated)
      cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${DECREE_SOURCE_DIR})
      string(APPEND includes "#include \"${source}\"\n")
    else()
      list(APPEND units ${source})
    endif()
  endforeach()
  if(includes)
    set(bundle ${CMAKE_CURRENT_BINARY_DIR}/Unity/${target}_${name}.cxx)
    file(CONFIGURE OUTPUT ${bundle} CONTENT "${includes}" @ONLY)
    list(APPEND units ${bundle})
  endif()
  target_sources(${target} PRIVATE ${units})
  set_property(SOURCE ${units} APPEND PROPERTY COMPILE_OPTIONS ${ARG_OPTIONS})
endfunction()
