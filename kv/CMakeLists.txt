file(GLOB base_sources CONFIGURE_DEPENDS base/*.cc)
decree_library(decree_base SOURCES ${base_sources} DEPS Boost::headers PkgConfig::XXHASH)

file(GLOB api_sources CONFIGURE_DEPENDS api/*.cc routing/*.cc)
decree_library(decree_api SOURCES ${api_sources} DEPS decree_base)

# TLS under the connections of nodes and clients; its users compile Asio's part of it.
decree_library(decree_trust EDGE SOURCES auth/tls_context.cc auth/token.cc
  DEPS decree_base OpenSSL::SSL)
