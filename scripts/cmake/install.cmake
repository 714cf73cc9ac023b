# Installation, in components: decree_client (the client library and its headers), decree_node (the
# embeddable node, on top of the client), decree_library (the client as a shared library),
# decree_library_dev (what links it, on top of the client), decree_c (the C API's shared library),
# decree_c_dev (what links it; find_package also needs decree_client), decree_server (decreed) and
# decree_tools (decree).
#   cmake --install build --prefix /opt/decree [--component decree_client]
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/decree)
set(client_targets decree_flags decree_base decree_api decree_trust decree_client)
set(node_targets decree_consensus decree_store decree_rocks decree_rebalance decree_node_core
  decree_net decree_objects decree_bulk decree_backup decree_node)
set_target_properties(decree_client PROPERTIES EXPORT_NAME client)
set_target_properties(decree_client_shared PROPERTIES EXPORT_NAME client_shared)
set(parts client)
if(DECREE_WITH_NODE)
  list(APPEND parts node)
  set_target_properties(decree_node PROPERTIES EXPORT_NAME node)
  install(DIRECTORY ${PROJECT_SOURCE_DIR}/server/include/decree
    DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT decree_node FILES_MATCHING PATTERN "*.h"
    PATTERN c.h EXCLUDE)
  # Reading a backup needs RocksDB, which only the node's package brings.
  install(FILES ${PROJECT_SOURCE_DIR}/client/include/decree/backup.h
    DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/decree COMPONENT decree_node)
endif()
target_include_directories(decree_flags INTERFACE $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)

foreach(part ${parts})
  install(TARGETS ${${part}_targets} EXPORT decree_${part}_targets
    ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT decree_${part})
  install(EXPORT decree_${part}_targets NAMESPACE decree:: FILE decree-${part}.cmake
    DESTINATION ${package_dir} COMPONENT decree_${part})
endforeach()
install(TARGETS decree_client_shared EXPORT decree_client_shared_targets
  LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT decree_library
  NAMELINK_COMPONENT decree_library_dev)
install(EXPORT decree_client_shared_targets NAMESPACE decree:: FILE decree-client_shared.cmake
  DESTINATION ${package_dir} COMPONENT decree_library_dev)
install(DIRECTORY
  ${PROJECT_SOURCE_DIR}/kv/include/decree ${PROJECT_SOURCE_DIR}/client/include/decree
  DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT decree_client FILES_MATCHING PATTERN "*.h"
  PATTERN backup.h EXCLUDE)

configure_package_config_file(${CMAKE_CURRENT_LIST_DIR}/decreeConfig.cmake.in
  ${PROJECT_BINARY_DIR}/decreeConfig.cmake INSTALL_DESTINATION ${package_dir})
write_basic_package_version_file(${PROJECT_BINARY_DIR}/decreeConfigVersion.cmake
  COMPATIBILITY AnyNewerVersion)
install(FILES ${PROJECT_BINARY_DIR}/decreeConfig.cmake
  ${PROJECT_BINARY_DIR}/decreeConfigVersion.cmake
  DESTINATION ${package_dir} COMPONENT decree_client)

# The .pc file finds its prefix from its own place, so that the tree can be moved.
file(RELATIVE_PATH pc_to_prefix /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
list(TRANSFORM DECREE_CLIENT_BOOST_COMPONENTS PREPEND -lboost_ OUTPUT_VARIABLE pc_boost)
configure_file(${CMAKE_CURRENT_LIST_DIR}/decree-client.pc.in
  ${PROJECT_BINARY_DIR}/decree-client.pc @ONLY)
install(FILES ${PROJECT_BINARY_DIR}/decree-client.pc
  DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT decree_client)

if(TARGET decree_c)
  target_include_directories(decree_c INTERFACE $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
  install(TARGETS decree_c EXPORT decree_c_targets
    LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT decree_c NAMELINK_COMPONENT decree_c_dev)
  install(EXPORT decree_c_targets NAMESPACE decree:: FILE decree-c.cmake
    DESTINATION ${package_dir} COMPONENT decree_c_dev)
  install(FILES ${PROJECT_SOURCE_DIR}/server/include/decree/c.h
    DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/decree COMPONENT decree_c_dev)
  configure_file(${CMAKE_CURRENT_LIST_DIR}/decree.pc.in ${PROJECT_BINARY_DIR}/decree.pc @ONLY)
  install(FILES ${PROJECT_BINARY_DIR}/decree.pc
    DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT decree_c_dev)
endif()

# What only the archive has (scripts/make_archive.py). Its package file replaces the one above.
if(TARGET decree_node_shared)
  set(archive_only COMPONENT decree_archive EXCLUDE_FROM_ALL)
  install(TARGETS decree_node_shared LIBRARY DESTINATION lib ${archive_only})
  install(DIRECTORY ${PROJECT_SOURCE_DIR}/kv/include/decree
    ${PROJECT_SOURCE_DIR}/client/include/decree ${PROJECT_SOURCE_DIR}/server/include/decree
    DESTINATION include ${archive_only} FILES_MATCHING PATTERN "*.h")
  include(${CMAKE_CURRENT_LIST_DIR}/archive/abi.cmake)
  decree_describe_abi(DECREE_ABI error)
  if(error)
    message(FATAL_ERROR "Cannot describe the ABI of this compiler:\n${error}")
  endif()
  configure_file(${CMAKE_CURRENT_LIST_DIR}/archive/decreeConfig.cmake.in
    ${PROJECT_BINARY_DIR}/archive/decreeConfig.cmake @ONLY)
  install(FILES ${PROJECT_BINARY_DIR}/archive/decreeConfig.cmake
    ${PROJECT_BINARY_DIR}/decreeConfigVersion.cmake ${CMAKE_CURRENT_LIST_DIR}/archive/abi.cmake
    ${CMAKE_CURRENT_LIST_DIR}/archive/abi_probe.cc.in DESTINATION ${package_dir} ${archive_only})
endif()

if(TARGET decreed)
  install(TARGETS decreed RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT decree_server)
  install(FILES ${PROJECT_SOURCE_DIR}/server/packaging/decreed.8
    DESTINATION ${CMAKE_INSTALL_MANDIR}/man8 COMPONENT decree_server)
  install(FILES ${PROJECT_SOURCE_DIR}/server/packaging/decreed.service
    ${PROJECT_SOURCE_DIR}/server/packaging/decreed-init.service
    DESTINATION lib/systemd/system COMPONENT decree_server)
  install(FILES ${PROJECT_SOURCE_DIR}/server/packaging/decreed.env
    ${PROJECT_SOURCE_DIR}/server/packaging/alerts.yaml
    ${PROJECT_SOURCE_DIR}/server/packaging/grafana.json
    DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/decree-server/examples COMPONENT decree_server)
endif()

# What man and the shells know of decree, told by decree itself.
if(TARGET decree)
  set(words ${PROJECT_BINARY_DIR}/words)
  add_custom_command(OUTPUT ${words}/decree.1 ${words}/decree ${words}/_decree
    COMMAND ${CMAKE_COMMAND} -E make_directory ${words}
    COMMAND decree man > ${words}/decree.1
    COMMAND decree completion bash > ${words}/decree
    COMMAND decree completion zsh > ${words}/_decree
    DEPENDS decree VERBATIM)
  add_custom_target(decree_words ALL DEPENDS ${words}/decree.1)
  install(TARGETS decree RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT decree_tools)
  install(FILES ${words}/decree.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1
    COMPONENT decree_tools)
  install(FILES ${words}/decree DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions
    COMPONENT decree_tools)
  install(FILES ${words}/_decree DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions
    COMPONENT decree_tools)
endif()

# Everything that `cmake --install` needs, without tests, benchmarks and examples.
add_custom_target(decree_installable)
foreach(target decree_client_shared decree_client decree_node decree_c decree_node_shared
    decreed decree_words)
  if(TARGET ${target})
    add_dependencies(decree_installable ${target})
  endif()
endforeach()
