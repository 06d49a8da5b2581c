# SPDX-License-Identifier: Apache-2.0
find_package(doctest 2.4 REQUIRED)

add_library(joinery_test_main OBJECT main.cpp)
target_link_libraries(joinery_test_main PUBLIC doctest::doctest PRIVATE joinery_dev)
target_compile_features(joinery_test_main PUBLIC cxx_std_20)

# What most tests include is read once. A test with options of its own reads it itself.
file(CONFIGURE OUTPUT "${CMAKE_CURRENT_BINARY_DIR}/precompiled.cpp" CONTENT "")
add_library(joinery_precompiled OBJECT "${CMAKE_CURRENT_BINARY_DIR}/precompiled.cpp")
target_link_libraries(joinery_precompiled PRIVATE
  joinery::joinery joinery::testing doctest::doctest joinery_dev)
target_precompile_headers(joinery_precompiled PRIVATE <doctest/doctest.h> <joinery.hpp>
  <testing/laws.hpp> <testing/nemesis.hpp> <testing/random_history.hpp>
  <algorithm> <random> <set> <sstream>)

option(JOINERY_ALL_TESTS "With planted bugs, nested maps, extras and pages, which take longest" ON)
set(JOINERY_TEST_PART all CACHE STRING
  "all tests, only those with generated cases, or only those of programs: all, generated, programs")
set_property(CACHE JOINERY_TEST_PART PROPERTY STRINGS all generated programs)
set(JOINERY_TEST_TIMEOUT 1200 CACHE STRING "Seconds after which a test has failed")

include(modules.cmake)

# An xxHash below 0.8.1 has other digests or does not compile inline (fault O18, O19).
add_test(NAME wire.old_xxhash COMMAND "${CMAKE_CXX_COMPILER}" -std=c++20 -fsyntax-only
  "-I${CMAKE_CURRENT_SOURCE_DIR}/wire/old_xxhash" "-I${PROJECT_SOURCE_DIR}/include"
  -x c++ "${PROJECT_SOURCE_DIR}/include/wire/detail/xxhash.hpp")
set_tests_properties(wire.old_xxhash PROPERTIES LABELS wire
  PASS_REGULAR_EXPRESSION "Joinery needs xxHash 0.8.1")

option(JOINERY_FUZZ "Build the fuzz targets, with clang" OFF)
if(NOT JOINERY_TEST_PART STREQUAL "programs")
  add_subdirectory(golden)
endif()
if(JOINERY_TEST_PART STREQUAL "all")
  add_subdirectory(fuzz)
elseif(JOINERY_TEST_PART STREQUAL "generated")
  return()
endif()

# Programs that do little but hold an engine take half of the time to compile, and run as processes:
# sanitizers are for the tests of the library itself.
if(NOT JOINERY_SANITIZE)
  add_subdirectory(compat)
endif()
if(NOT JOINERY_SANITIZE AND JOINERY_ALL_TESTS)
  add_subdirectory(debugger)
  add_subdirectory(deploy)
  add_subdirectory(docs)
  add_subdirectory(extras)
endif()
add_subdirectory(headers)
add_subdirectory(maelstrom)
if(NOT JOINERY_SANITIZE AND JOINERY_ALL_TESTS)
  add_subdirectory(misuse)
endif()
add_subdirectory(package)
add_subdirectory(style)
if(NOT JOINERY_SANITIZE)
  add_subdirectory(trace_driver)
endif()
