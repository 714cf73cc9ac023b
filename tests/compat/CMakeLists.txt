# test_programs.py compiles this against the headers of a release. The target is for the linter.
add_library(released_watch OBJECT EXCLUDE_FROM_ALL released_watch.cc)
target_link_libraries(released_watch PRIVATE decree::client)
