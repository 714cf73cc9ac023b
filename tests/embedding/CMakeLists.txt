# The C API and decree::Lock, against an embedded node.
file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
decree_test(embedding_test SOURCES ${sources} DEPS decree_c_api)
decree_threads(embedding_test)
