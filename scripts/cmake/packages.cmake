# Debian packages: decree-server, decree-tools, the shared client library (libdecree-client0.8,
# named as Debian does after its soname), the C library (libdecree1) and libdecree-dev. They land
# in build/packages.
#   cd build && cpack
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME decree)
set(CPACK_PACKAGE_CONTACT "The Decree authors <decree@localhost>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "${PROJECT_DESCRIPTION}")
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_PACKAGE_DIRECTORY ${PROJECT_BINARY_DIR}/packages)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_GROUPING ONE_PER_GROUP)
set(CPACK_COMPONENTS_ALL decree_server decree_tools decree_library decree_library_dev decree_client
  decree_node)
foreach(part LIBRARY_DEV CLIENT NODE C_DEV)
  set(CPACK_COMPONENT_DECREE_${part}_GROUP dev)
endforeach()

execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=libstdc++.so.6
  OUTPUT_VARIABLE CPACK_DECREE_RUNTIME OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_LIST_DIR}/package-runtime.cmake)

set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_DECREE_SERVER_PACKAGE_NAME decree-server)
set(CPACK_DEBIAN_DECREE_SERVER_DESCRIPTION "one node of a Decree store, as a service")
set(CPACK_DEBIAN_DECREE_SERVER_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_DECREE_SERVER_PACKAGE_DEPENDS passwd)  # postinst creates a user
set(CPACK_DEBIAN_DECREE_SERVER_PACKAGE_SUGGESTS decree-tools)
set(CPACK_DEBIAN_DECREE_SERVER_PACKAGE_CONTROL_EXTRA
  ${PROJECT_SOURCE_DIR}/server/packaging/postinst ${PROJECT_SOURCE_DIR}/server/packaging/prerm
  ${PROJECT_SOURCE_DIR}/server/packaging/postrm)
set(CPACK_DEBIAN_DECREE_TOOLS_PACKAGE_NAME decree-tools)
set(CPACK_DEBIAN_DECREE_TOOLS_DESCRIPTION "command line of the Decree store")
set(CPACK_DEBIAN_DECREE_TOOLS_PACKAGE_SHLIBDEPS ON)
get_target_property(soversion decree_client_shared SOVERSION)
set(library libdecree-client${soversion})
set(CPACK_DEBIAN_DECREE_LIBRARY_PACKAGE_NAME ${library})
set(CPACK_DEBIAN_DECREE_LIBRARY_DESCRIPTION "client library of the Decree store")
set(CPACK_DEBIAN_DECREE_LIBRARY_PACKAGE_SECTION libs)
set(CPACK_DEBIAN_DECREE_LIBRARY_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
set(CPACK_DEBIAN_DEV_PACKAGE_NAME libdecree-dev)
set(CPACK_DEBIAN_DEV_DESCRIPTION "client library and embeddable node of the Decree store")
set(CPACK_DEBIAN_DEV_PACKAGE_SECTION libdevel)
set(boost ${Boost_VERSION_MAJOR}.${Boost_VERSION_MINOR})
set(CPACK_DEBIAN_DEV_PACKAGE_DEPENDS "${library} (= ${PROJECT_VERSION})"
  libboost${boost}-dev libboost-json${boost}-dev libboost-url${boost}-dev
  librocksdb-dev libxxhash-dev libssl-dev zlib1g-dev)
if(TARGET decree_c)
  list(APPEND CPACK_COMPONENTS_ALL decree_c decree_c_dev)
  get_target_property(c_soversion decree_c SOVERSION)
  set(CPACK_DEBIAN_DECREE_C_PACKAGE_NAME libdecree${c_soversion})
  set(CPACK_DEBIAN_DECREE_C_DESCRIPTION "C library of the Decree store, with the embeddable node")
  set(CPACK_DEBIAN_DECREE_C_PACKAGE_SECTION libs)
  set(CPACK_DEBIAN_DECREE_C_PACKAGE_SHLIBDEPS ON)
  list(APPEND CPACK_DEBIAN_DEV_PACKAGE_DEPENDS "libdecree${c_soversion} (= ${PROJECT_VERSION})")
endif()
list(JOIN CPACK_DEBIAN_DEV_PACKAGE_DEPENDS ", " CPACK_DEBIAN_DEV_PACKAGE_DEPENDS)
include(CPack)
