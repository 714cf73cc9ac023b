# The C API and decree::Lock, against an embedded node.
file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
if(DECREE_SANITIZE)  # their runtimes do not support threads in the child of a threaded process
  list(FILTER sources EXCLUDE REGEX "/fork_test\\.cc$")
endif()
decree_test(embedding_test INSTRUMENTED SOURCES ${sources} DEPS decree_c_api)
decree_threads(embedding_test)
if(NOT DECREE_SANITIZE)
  decree_program(decree-checked-node COLD checked_node.cc DEPS decree_node)
endif()
