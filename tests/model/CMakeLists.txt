file(GLOB model_sources CONFIGURE_DEPENDS *.cc)
list(FILTER model_sources EXCLUDE REGEX "/(main|[^/]*_test)\\.cc$")
list(APPEND model_sources ../consensus/bare_host.cc ../consensus/describe.cc
  ../support/invariants.cc)
decree_library(decree_model SOURCES ${model_sources} DEPS decree_consensus)
decree_test(model_test SOURCES model_test.cc DEPS decree_model)
decree_program(model-check COLD main.cc DEPS decree_model decree_planted_bugs CLI11::CLI11)

# The same once more with the planted bugs, whatever the build: only the core has to be compiled
# for it.
file(GLOB core_sources CONFIGURE_DEPENDS ${DECREE_SOURCE_DIR}/kv/base/*.cc
  ${DECREE_SOURCE_DIR}/consensus/*.cc)
list(FILTER core_sources EXCLUDE REGEX "/(url|base64).cc$")
decree_library(decree_model_bugs SOURCES ../support/planted_bugs.cc
  COLD ${core_sources} ${model_sources} DEPS Boost::headers PkgConfig::XXHASH)
target_compile_definitions(decree_model_bugs PUBLIC DECREE_BUGS)
decree_test(model_bugs_test SOURCES model_bugs_test.cc DEPS decree_model_bugs)
decree_label(ci model_bugs_test)  # It compiles the core a second time.
decree_program(model-check-bugs COLD main.cc DEPS decree_model_bugs CLI11::CLI11)
if(DECREE_SANITIZE)  # the tests run the same searches
  set_target_properties(model-check model-check-bugs PROPERTIES EXCLUDE_FROM_ALL ON)
endif()
