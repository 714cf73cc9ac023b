file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
if(sources)
  decree_test(net_test SOURCES ${sources} DEPS decree_net decree_node decree_daemon)
  target_compile_definitions(net_test PRIVATE
    BOOST_ASIO_SEPARATE_COMPILATION BOOST_BEAST_SEPARATE_COMPILATION
    DECREE_SOURCE_DIR="${DECREE_SOURCE_DIR}")
  decree_threads(net_test)
endif()
