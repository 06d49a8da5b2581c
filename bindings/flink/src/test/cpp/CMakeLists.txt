# SPDX-License-Identifier: Apache-2.0
# What the tests of Java load and start, built as a user's project is: from the installed package.
cmake_minimum_required(VERSION 4.4)
project(flink_tests LANGUAGES C CXX)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
find_package(joinery REQUIRED COMPONENTS asio)
add_compile_options(-Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror)

joinery_add_job(words words.cpp)
target_link_libraries(words PRIVATE joinery::compiled_stream)

set(page "${CMAKE_CURRENT_SOURCE_DIR}/../../../../../docs/extras/flink.md")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${page}")
file(READ "${page}" text)
string(REGEX MATCH "```cpp\n([^`]+)```" example "${text}")
file(CONFIGURE OUTPUT sales.cpp CONTENT "${CMAKE_MATCH_1}" @ONLY)
joinery_add_job(sales "${CMAKE_CURRENT_BINARY_DIR}/sales.cpp")
target_link_libraries(sales PRIVATE joinery::compiled_stream)
set_target_properties(sales PROPERTIES LIBRARY_OUTPUT_DIRECTORY for_jar) # not on any path

add_library(newer SHARED newer.c)
target_link_libraries(newer PRIVATE joinery::extras)

add_executable(worker worker.cpp)
target_link_libraries(worker PRIVATE joinery::compiled_host joinery::compiled_stream)
