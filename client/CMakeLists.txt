# The client library sees kv/api and Asio, and nothing of the store.
file(GLOB_RECURSE client_sources CONFIGURE_DEPENDS src/*.cc)
decree_library(decree_client EDGE SOURCES ${client_sources}
  DEPS decree_api decree_trust Threads::Threads Boost::headers)
target_include_directories(decree_client PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
add_library(decree::client ALIAS decree_client)

# The same objects once more as a shared library, for programs of others; Decree's own link the
# static one. What it shows is in exports.map. The soname stays while programs that were linked to
# the previous release still run.
add_library(decree_client_shared SHARED $<TARGET_OBJECTS:decree_base> $<TARGET_OBJECTS:decree_api>
  $<TARGET_OBJECTS:decree_trust> $<TARGET_OBJECTS:decree_client>)
set(exports ${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
set_target_properties(decree_client_shared PROPERTIES OUTPUT_NAME decree_client
  VERSION ${PROJECT_VERSION} SOVERSION 0.8 LINK_DEPENDS ${exports})
if(NOT DECREE_INSTALL)
  set_target_properties(decree_client_shared PROPERTIES EXCLUDE_FROM_ALL TRUE)
endif()
target_link_options(decree_client_shared PRIVATE -Wl,--version-script=${exports})
target_link_libraries(decree_client_shared PUBLIC decree_flags Threads::Threads Boost::headers
  PRIVATE PkgConfig::XXHASH OpenSSL::SSL ${DECREE_CLIENT_BOOST})
target_include_directories(decree_client_shared PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
decree_check_statics(decree_client_shared)
add_library(decree::client_shared ALIAS decree_client_shared)
