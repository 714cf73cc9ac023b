# Locations and their stores. The S3 client meets faults here, and real servers in tests/cluster.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
decree_test(objects_test SOURCES ${sources} DEPS decree_objects)
decree_threads(objects_test)
# See failing_calls.h.
target_link_options(objects_test PRIVATE
  LINKER:--wrap=fsync,--wrap=rename,--wrap=pread,--wrap=EVP_md5)
