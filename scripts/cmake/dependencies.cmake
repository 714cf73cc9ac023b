# Finds the libraries that the requested parts of Decree need, and sets
#   DECREE_WITH_NODE      the embeddable node is built
#   DECREE_WITH_PROGRAMS  decreed, decree and decree-plan-sim are built
# Inside another project, a part whose libraries are missing is left out. The other project may not
# use that part at all.
include_guard(GLOBAL)

set(required QUIET)
if(PROJECT_IS_TOP_LEVEL)
  set(required REQUIRED)
endif()

# Ends this file without the node. Inside another project, that is an error only if it links it.
macro(decree_without_node reason)
  if(PROJECT_IS_TOP_LEVEL)
    message(FATAL_ERROR "The Decree node ${reason} To build only the client, set "
      "DECREE_CLIENT_ONLY=ON.")
  endif()
  message(STATUS "Decree: only decree::client is available. The node ${reason}")
  return()
endmacro()

set(THREADS_PREFER_PTHREAD_FLAG ON)
find_package(Threads REQUIRED)
find_package(Boost 1.81 REQUIRED)
# With Boost 1.81, Boost.URL is compiled into Decree (kv/CMakeLists.txt), so that a client links no
# Boost library, as in release 0.1.0. Later versions of Boost dropped that mode.
set(DECREE_CLIENT_BOOST_COMPONENTS "")
if(Boost_VERSION VERSION_GREATER_EQUAL 1.82)
  set(DECREE_CLIENT_BOOST_COMPONENTS url)
  find_package(Boost 1.81 REQUIRED COMPONENTS url)
endif()
list(TRANSFORM DECREE_CLIENT_BOOST_COMPONENTS PREPEND Boost:: OUTPUT_VARIABLE DECREE_CLIENT_BOOST)
find_package(OpenSSL 3 REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)

set(DECREE_WITH_NODE OFF)
set(DECREE_WITH_PROGRAMS OFF)
if(DECREE_CLIENT_ONLY)
  return()
endif()

if(DECREE_ROCKSDB_ROOT)
  list(PREPEND CMAKE_PREFIX_PATH ${DECREE_ROCKSDB_ROOT})
endif()
find_package(RocksDB QUIET)
if(NOT RocksDB_FOUND OR (RocksDB_VERSION AND RocksDB_VERSION VERSION_LESS 7.8))
  decree_without_node("needs RocksDB 7.8 or later. Install it, or set DECREE_ROCKSDB_ROOT.")
endif()
if(RocksDB_VERSION VERSION_GREATER_EQUAL 8.1 AND RocksDB_VERSION VERSION_LESS 8.7)
  decree_without_node("cannot use RocksDB ${RocksDB_VERSION}: in 8.1 to 8.6, a compaction loses \
rows after a failed read. Install another version, or set DECREE_ROCKSDB_ROOT.")
endif()
# tests/tsan.supp names the shared library, and some distributions ship no static one.
set(DECREE_ROCKSDB RocksDB::rocksdb)
if(DECREE_SANITIZE STREQUAL "thread" OR NOT TARGET RocksDB::rocksdb)
  set(DECREE_ROCKSDB RocksDB::rocksdb-shared)
  if(NOT TARGET ${DECREE_ROCKSDB})
    message(FATAL_ERROR "This build needs RocksDB's shared library.")
  endif()
endif()
find_package(Boost 1.81 QUIET COMPONENTS json)
find_package(ZLIB QUIET)
if(NOT TARGET Boost::json OR NOT ZLIB_FOUND)
  decree_without_node("needs Boost.JSON and zlib.")
endif()

# The first python3 on PATH may be a virtual environment that lacks the system's PyYAML.
function(decree_has_yaml result python)
  execute_process(COMMAND ${python} -c "import yaml" RESULT_VARIABLE failed ERROR_QUIET)
  if(failed)
    set(${result} FALSE PARENT_SCOPE)
  endif()
endfunction()
find_program(DECREE_PYTHON python3 VALIDATOR decree_has_yaml DOC "Python 3 with PyYAML")
if(NOT DECREE_PYTHON)
  decree_without_node("needs Python 3 with PyYAML (Debian: python3-yaml).")
endif()
set(DECREE_WITH_NODE ON)

if(NOT DECREE_PROGRAMS)
  return()
endif()
foreach(package spdlog CLI11 tomlplusplus)
  find_package(${package} ${required})
  if(NOT ${package}_FOUND)
    message(STATUS "Decree: ${package} not found, so decreed and decree are not available")
    return()
  endif()
endforeach()
set(DECREE_WITH_PROGRAMS ON)
