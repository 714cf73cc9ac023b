# The reference of the public headers: cmake --build build --target docs, then build/docs/html.
# A public name without a comment is an error. Only where doxygen is installed.
find_package(Doxygen QUIET)
if(NOT DOXYGEN_FOUND)
  return()
endif()

set(DOXYGEN_PROJECT_NAME Decree)
set(DOXYGEN_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/docs)
set(DOXYGEN_USE_MDFILE_AS_MAINPAGE docs/cpp.md)
set(DOXYGEN_FILTER_PATTERNS *.h=${PROJECT_SOURCE_DIR}/scripts/doc_filter.py)
set(DOXYGEN_STRIP_FROM_INC_PATH client/include server/include kv/include)
# What other libraries of Decree need of the headers, not programs that use them.
set(DOXYGEN_EXCLUDE_PATTERNS */detail/* */client_backend.h)
set(DOXYGEN_EXCLUDE_SYMBOLS decree::detail*)
set(DOXYGEN_JAVADOC_AUTOBRIEF YES)
set(DOXYGEN_HIDE_SCOPE_NAMES YES)
set(DOXYGEN_SORT_MEMBER_DOCS NO)
set(DOXYGEN_HAVE_DOT NO)
set(DOXYGEN_QUIET YES)
set(DOXYGEN_WARN_AS_ERROR FAIL_ON_WARNINGS)
doxygen_add_docs(docs docs/cpp.md client/include server/include kv/include
  COMMENT "The reference: ${DOXYGEN_OUTPUT_DIRECTORY}/html/index.html")
