# How Decree's targets are made: one place for flags, so that a target names only its sources and
# what it uses. Nothing here is set globally: Decree also builds inside other projects.
include_guard(GLOBAL)

set(DECREE_SOURCE_DIR ${CMAKE_CURRENT_SOURCE_DIR})

include(${CMAKE_CURRENT_LIST_DIR}/dependencies.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/bundles.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/statics.cmake)

if(PROJECT_IS_TOP_LEVEL)
  find_program(DECREE_CCACHE ccache)
  if(DECREE_CCACHE)
    # With a base directory, checkouts in different places share the cache.
    set(ccache_settings CCACHE_BASEDIR=${DECREE_SOURCE_DIR})
    if(DECREE_SANITIZE)  # With line tables, ccache would otherwise hash the build directory.
      list(APPEND ccache_settings CCACHE_NOHASHDIR=1)
    endif()
    set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env ${ccache_settings} ${DECREE_CCACHE})
  endif()
  find_program(DECREE_MOLD mold)
  if(DECREE_MOLD)
    add_link_options(-fuse-ld=mold)
  endif()
endif()

# The variable is local to Decree's directories. Tests follow it, because they link the libraries.
if(DECREE_LTO)
  include(CheckIPOSupported)
  check_ipo_supported(LANGUAGES CXX)
  set(CMAKE_INTERPROCEDURAL_OPTIMIZATION ON)
endif()

if((CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16) OR
   (CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 22))
  message(FATAL_ERROR "Decree needs GCC 16 or Clang 22, but ${CMAKE_CXX_COMPILER} has version "
    "${CMAKE_CXX_COMPILER_VERSION}. See docs/installation.md.")
endif()
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # There are none, and ccache does not cache scanned sources.

add_library(decree_flags INTERFACE)
# The public headers also serve programs that are written in C++20.
target_compile_features(decree_flags INTERFACE cxx_std_20)
target_include_directories(decree_flags INTERFACE
  $<BUILD_INTERFACE:${DECREE_SOURCE_DIR}>
  $<BUILD_INTERFACE:${DECREE_SOURCE_DIR}/kv/include>)
if(DECREE_BUGS)
  target_compile_definitions(decree_flags INTERFACE $<BUILD_INTERFACE:DECREE_BUGS>)
endif()
# Warnings are for Decree's own sources, not for the programs that link it.
add_library(decree_warnings INTERFACE)
target_compile_options(decree_warnings INTERFACE
  -Wall -Wextra -Wpedantic -Wno-missing-field-initializers
  $<$<BOOL:${DECREE_WERROR}>:-Werror>
  $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
if(DECREE_SANITIZE)
  set(sanitize -fsanitize=${DECREE_SANITIZE})
  # Not beside the thread sanitizer, to which its checks look like races.
  if(NOT DECREE_SANITIZE STREQUAL "thread")
    set(sanitize ${sanitize},undefined)
  endif()
  target_compile_options(decree_flags INTERFACE "$<BUILD_INTERFACE:${sanitize}>"
    $<BUILD_INTERFACE:-fno-sanitize-recover=undefined> $<BUILD_INTERFACE:-fno-omit-frame-pointer>)
  target_link_options(decree_flags INTERFACE "$<BUILD_INTERFACE:${sanitize}>")
  # LLVM's fast instruction selector saves a seventh of the compile time.
  target_compile_options(decree_warnings INTERFACE
    "$<$<CXX_COMPILER_ID:Clang>:SHELL:-mllvm -fast-isel>")
endif()
if(DECREE_SANITIZE_SHARE)
  # A call for each comparison guides long fuzzing runs, but slows every test of the same build.
  # ccache knows the list's flag only by its old name, and a relative path lets checkouts share.
  file(RELATIVE_PATH ignored ${CMAKE_BINARY_DIR} ${DECREE_SOURCE_DIR}/tests/ubsan_share.ignore)
  target_compile_options(decree_warnings INTERFACE -fsanitize-blacklist=${ignored}
    -fno-sanitize-coverage=trace-cmp,indirect-calls,stack-depth)
endif()
# The same seed is the same run on every processor, whether or not it multiplies and adds in one.
target_compile_options(decree_warnings INTERFACE -ffp-contract=off)
# Position-independent code is otherwise compiled as if any function could be replaced by another at
# run time: GCC then inlines none but those of headers and unnamed namespaces.
target_compile_options(decree_warnings INTERFACE
  $<$<CXX_COMPILER_ID:GNU>:-fno-semantic-interposition>)
# GCC collects garbage from a heap of 128 MiB on, which costs a tenth of a bundle's compile time.
target_compile_options(decree_warnings INTERFACE
  $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=1000000>)

# What tests under a sanitizer need in their environment.
set(DECREE_TEST_ENVIRONMENT)
if(DECREE_SANITIZE)
  find_program(DECREE_SYMBOLIZER NAMES llvm-symbolizer-22 llvm-symbolizer
    HINTS /usr/lib/llvm-22/bin)
  set(suppressions ${DECREE_SOURCE_DIR}/tests/tsan.supp)
  set(symbolizer)
  if(DECREE_SYMBOLIZER)
    set(symbolizer :external_symbolizer_path=${DECREE_SYMBOLIZER})
  endif()
  set(DECREE_TEST_ENVIRONMENT
    ASAN_OPTIONS=strict_string_checks=1${symbolizer}
    UBSAN_OPTIONS=print_stacktrace=1${symbolizer}
    TSAN_OPTIONS=second_deadlock_stack=1:suppressions=${suppressions}${symbolizer})
endif()

# For code that is on no request's path: command-line parsing, administration, reports.
set(DECREE_COLD_OPTIONS $<$<CONFIG:Release>:-O1>)

# decree_library(NAME [EDGE] SOURCES... [COLD SOURCE...] [DEPS ...])
# EDGE: it parses, prints or waits for others. The sanitizers' builds leave it unoptimised, which
# takes 40 % of the time to compile; what the simulator runs a million times stays optimised.
# COLD: compiled with DECREE_COLD_OPTIONS, whether or not SOURCES names them too.
function(decree_library name)
  cmake_parse_arguments(ARG "EDGE" "" "SOURCES;COLD;DEPS" ${ARGN})
  add_library(${name} STATIC)
  list(REMOVE_ITEM ARG_SOURCES ${ARG_COLD})
  decree_bundle(${name} main ${ARG_SOURCES})
  decree_bundle(${name} cold ${ARG_COLD} OPTIONS ${DECREE_COLD_OPTIONS})
  set_target_properties(${name} PROPERTIES POSITION_INDEPENDENT_CODE ON)
  target_link_libraries(${name} PUBLIC decree_flags ${ARG_DEPS}
    PRIVATE $<BUILD_INTERFACE:decree_warnings>)
  decree_check_statics(${name})
  if(ARG_EDGE AND DECREE_SANITIZE)
    target_compile_options(${name} PRIVATE $<BUILD_INTERFACE:-O0>)
  endif()
  if(DECREE_FUZZ)  # the fuzzer follows the product's branches, not the targets'
    target_compile_options(${name} PRIVATE $<BUILD_INTERFACE:-fsanitize=fuzzer-no-link>)
  endif()
endfunction()

# decree_program(NAME [SOURCES ...] [COLD SOURCE...] [DEPS ...]); the binary lands at the top of the
# build folder.
function(decree_program name)
  cmake_parse_arguments(ARG "" "" "SOURCES;COLD;DEPS" ${ARGN})
  add_executable(${name})
  decree_bundle(${name} main ${ARG_SOURCES})
  decree_bundle(${name} cold ${ARG_COLD} OPTIONS ${DECREE_COLD_OPTIONS})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
  target_link_libraries(${name} PRIVATE decree_flags decree_warnings ${ARG_DEPS})
  if(DECREE_SANITIZE)
    target_compile_options(${name} PRIVATE -O0)
  endif()
endfunction()

# decree_label(LABEL TEST...): scripts/test.sh leaves out the labels ci, packaging and slow by
# default. .ci/run adds ci, packaging and exhaustive.
function(decree_label label)
  set_property(TEST ${ARGN} APPEND PROPERTY LABELS ${label})
endfunction()

# decree_threads(TEST...): these have more than one thread. The target with_threads builds them, for
# the thread sanitizer. To keep CI short, node_test and formats_test are left to test.sh --tsan.
function(decree_threads)
  if(NOT TARGET with_threads)
    add_custom_target(with_threads)
  endif()
  decree_label(threads ${ARGN})
  foreach(test ${ARGN})
    if(TARGET ${test})
      add_dependencies(with_threads ${test})
    endif()
  endforeach()
endfunction()

# decree_test_code(TARGET [INSTRUMENTED]): DECREE_SHARED_TESTS applies to it. CI's ASan build then
# instruments it only if asked to, which suits tests of code in headers.
function(decree_test_code target)
  if(DECREE_SHARED_TESTS AND (NOT DECREE_SANITIZE OR (DECREE_SANITIZE_SHARE AND NOT ARGN)))
    set_target_properties(${target} PROPERTIES
      CXX_COMPILER_LAUNCHER ${DECREE_SOURCE_DIR}/scripts/cmake/gcc-for-tests.sh)
  endif()
endfunction()

# decree_test(NAME [INSTRUMENTED] SOURCES... [DEPS ...]): a gtest program registered with ctest as
# one test.
function(decree_test name)
  cmake_parse_arguments(ARG "INSTRUMENTED" "" "SOURCES;DEPS" ${ARGN})
  add_executable(${name})
  if(ARG_INSTRUMENTED)
    decree_test_code(${name} INSTRUMENTED)
  else()
    decree_test_code(${name})
  endif()
  decree_bundle(${name} main ${ARG_SOURCES})
  if(NOT DECREE_UNIT_TESTS)
    set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
  target_link_libraries(${name} PRIVATE
    decree_flags decree_warnings ${ARG_DEPS} GTest::gmock GTest::gtest_main)
  # Optimising a test takes longer than running it. The product under test keeps its own flags.
  target_compile_options(${name} PRIVATE -O0)
  set_property(GLOBAL APPEND PROPERTY DECREE_TEST_PROGRAMS ${name})
  decree_needs(${name} ${name})
  add_test(NAME ${name} COMMAND ${name} --gtest_brief=1)
  set_tests_properties(${name} PROPERTIES LABELS unit ENVIRONMENT "${DECREE_TEST_ENVIRONMENT}")
endfunction()

# decree_needs(TEST TARGET...): what `scripts/test.sh -R TEST` builds. The default is everything.
function(decree_needs test)
  add_custom_target(for_${test})
  set_property(GLOBAL APPEND PROPERTY DECREE_TEST_NEEDS for_${test})
  if(ARGN)
    add_dependencies(for_${test} ${ARGN})
  endif()
endfunction()

# Appends the static libraries that a target links, each after those that it uses.
function(decree_collect_libraries target list)
  get_target_property(used ${target} LINK_LIBRARIES)
  list(FILTER used INCLUDE REGEX "^decree_|_object$")
  foreach(library ${used})
    if(NOT library IN_LIST ${list})
      decree_collect_libraries(${library} ${list})
    endif()
  endforeach()
  get_target_property(type ${target} TYPE)
  if(type STREQUAL "STATIC_LIBRARY")
    list(APPEND ${list} ${target})
  endif()
  return(PROPAGATE ${list})
endfunction()

# decree_link_libraries_first(PROGRAM): the linker keeps the first copy of each template and inline
# function. A test's unoptimised copies would otherwise replace those of the product.
function(decree_link_libraries_first program)
  set(archives "")
  decree_collect_libraries(${program} archives)
  list(TRANSFORM archives REPLACE ".+" "$<TARGET_FILE:\\0>")
  target_link_options(${program} PRIVATE LINKER:--whole-archive ${archives}
    LINKER:--no-whole-archive)
endfunction()

# decree_in_every_stage(TEST): it runs many seeds, and is built even with DECREE_UNIT_TESTS=OFF.
function(decree_in_every_stage name)
  set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL OFF)
  decree_label(seeds ${name})
endfunction()

# decree_malloc(PROGRAM): its malloc is mimalloc's, where that is installed: a write takes a tenth
# less processor time than with that of glibc, in a node and in a client.
function(decree_malloc name)
  find_package(mimalloc QUIET)
  if(mimalloc_FOUND AND NOT DECREE_SANITIZE)
    target_link_libraries(${name} PRIVATE -Wl,--push-state,--no-as-needed mimalloc -Wl,--pop-state)
    target_compile_definitions(${name} PRIVATE DECREE_MIMALLOC)
  endif()
endfunction()
