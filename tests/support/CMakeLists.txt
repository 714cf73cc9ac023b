# In-memory storage and the consensus invariant checker, shared by the tests and the simulator.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "/planted_bugs\\.cc$")
# Only this library reads the list, so that a new bug relinks few programs.
decree_library(decree_planted_bugs COLD planted_bugs.cc)
decree_library(decree_test_support COLD ${sources} DEPS decree_store)
# GCC takes a source in a bundle for a header, in which a member of a file-local type is a mistake.
target_compile_options(decree_test_support PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
