# Builds by itself against an installed Decree, with only a C compiler:
#   cmake -S client/examples/c -B build-c -DCMAKE_PREFIX_PATH=/where/decree/is
#   cmake --build build-c
cmake_minimum_required(VERSION 4.4)
project(decree_c_example LANGUAGES C)
find_package(decree REQUIRED COMPONENTS c)
add_executable(accounts accounts.c)
target_link_libraries(accounts PRIVATE decree::c)
