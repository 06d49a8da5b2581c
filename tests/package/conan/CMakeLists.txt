# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
project(conan_consumer LANGUAGES CXX)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

find_package(joinery ${VERSION} EXACT REQUIRED COMPONENTS joinery extras compiled)

add_executable(counter counter.cpp)
target_link_libraries(counter PRIVATE joinery::joinery)

# Configured only: package.find_package builds the archives from the same installed files.
add_executable(counter_compiled EXCLUDE_FROM_ALL counter.cpp)
target_link_libraries(counter_compiled PRIVATE joinery::compiled)
