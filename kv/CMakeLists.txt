file(GLOB base_sources CONFIGURE_DEPENDS base/*.cc text/*.cc)
decree_library(decree_base SOURCES ${base_sources}
  DEPS Boost::headers ${DECREE_CLIENT_BOOST} PkgConfig::XXHASH OpenSSL::Crypto)
if(NOT DECREE_CLIENT_BOOST)
  # An object of its own, which the linker skips if the application brings its own Boost.URL.
  set(boost_url ${CMAKE_CURRENT_BINARY_DIR}/boost_url.cc)
  file(CONFIGURE OUTPUT ${boost_url} CONTENT "#include <boost/url/src.hpp>\n")
  set_source_files_properties(${boost_url} PROPERTIES COMPILE_OPTIONS ${DECREE_COLD_OPTIONS})
  target_sources(decree_base PRIVATE ${boost_url})
endif()

file(GLOB api_sources CONFIGURE_DEPENDS api/*.cc routing/*.cc routing/cache/*.cc
  routing/watch/*.cc)
decree_library(decree_api SOURCES ${api_sources} DEPS decree_base)

# Dialling, framing and TLS for the connections of nodes and clients.
file(GLOB trust_sources CONFIGURE_DEPENDS auth/*.cc dial/*.cc)
decree_library(decree_trust EDGE SOURCES ${trust_sources}
  DEPS decree_base OpenSSL::SSL Threads::Threads)
