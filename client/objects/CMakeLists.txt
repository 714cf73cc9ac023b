# Object stores for backups: S3 and directories.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
decree_library(decree_objects EDGE COLD ${sources} DEPS decree_trust decree_store Boost::headers)
