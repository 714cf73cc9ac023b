# Locations and their stores. The S3 client meets faults here, and MinIO in tests/cluster.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
decree_test(objects_test SOURCES ${sources} DEPS decree_objects)
decree_threads(objects_test)
