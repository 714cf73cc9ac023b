# Appended to the manual's project by linked_programs.py.
enable_language(C)
add_library(plugin MODULE ${CMAKE_CURRENT_LIST_DIR}/plugin.cc)
target_link_libraries(plugin PRIVATE decree::node)
add_executable(load_plugin ${CMAKE_CURRENT_LIST_DIR}/load_plugin.c)
