file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
if(sources)
  decree_test(api_test INSTRUMENTED SOURCES ${sources} DEPS decree_test_support)
endif()
# It counts allocations by replacing operator new and delete; GCC takes the pair for mismatched.
target_compile_options(api_test PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete>)
