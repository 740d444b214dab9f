# A project outside Ashlar's tree, which uses an installed Ashlar. Two ways to find it:
#
#   cmake -B build -D CMAKE_PREFIX_PATH=PREFIX && cmake --build build      (this file)
#   g++ -std=c++23 main.cc $(pkg-config --cflags --libs ashlar)            (no CMake)
cmake_minimum_required(VERSION 4.4)
project(ashlar_consumer LANGUAGES CXX)

find_package(Ashlar 0.7 REQUIRED)

add_executable(consumer main.cc)
target_link_libraries(consumer PRIVATE Ashlar::ashlar)
