# A C project that uses an installed Ashlar. Two ways to build it:
#
#   cmake -B build -D CMAKE_PREFIX_PATH=PREFIX && cmake --build build      (this file)
#   cc -std=c99 users.c $(pkg-config --cflags --libs ashlar-shared)        (no CMake)
cmake_minimum_required(VERSION 4.4)
project(ashlar_c_example LANGUAGES C)

find_package(Ashlar 0.7 REQUIRED COMPONENTS shared)

add_executable(users users.c)
target_link_libraries(users PRIVATE Ashlar::shared)
