# SPDX-License-Identifier: Apache-2.0
find_package(doctest 2.4 REQUIRED)

add_library(joinery_test_main OBJECT main.cpp)
target_link_libraries(joinery_test_main PUBLIC doctest::doctest PRIVATE joinery_dev)
target_compile_features(joinery_test_main PUBLIC cxx_std_23)

option(JOINERY_ALL_TESTS
  "With planted bugs, nested maps, pages, packages, and all extras and examples" ON)
option(JOINERY_SLOW_TESTS "With more tests than a plain scripts/test runs: see quick.cmake" ON)
option(JOINERY_CI "Only what scripts/test --ci runs in this build" OFF)
set(JOINERY_TEST_PART all CACHE STRING
  "Which tests: all, or those of generated cases, of programs, or of what threads share")
set_property(CACHE JOINERY_TEST_PART PROPERTY STRINGS all generated programs threads)
set(JOINERY_TEST_TIMEOUT 1200 CACHE STRING "Seconds after which a test has failed")

include(cases.cmake)

# joinery_file_test(<label>.<name> <program> <file>): the test cases of one file of a program. So a
# failure names the file, and files run side by side. A file without a test case fails.
function(joinery_file_test test program file)
  string(REGEX REPLACE "[.].*" "" label "${test}")
  add_test(NAME ${test} COMMAND ${program} "--source-file=*/${file}")
  set_tests_properties(${test} PROPERTIES LABELS ${label} PROCESSORS 2 SKIP_RETURN_CODE 77
    TIMEOUT ${JOINERY_TEST_TIMEOUT} FAIL_REGULAR_EXPRESSION "test cases: +0 \\|")
  joinery_check_cases(${test} "${file}")
endfunction()

# joinery_use_archives(<name>...): this build compiles no other archive of joinery::compiled.
function(joinery_use_archives)
  list(TRANSFORM ARGN PREPEND joinery::compiled_ OUTPUT_VARIABLE wanted)
  list(JOIN wanted "|" wanted)
  get_target_property(archives joinery::compiled INTERFACE_LINK_LIBRARIES)
  list(FILTER archives INCLUDE REGEX "^(${wanted})$")
  set_property(TARGET joinery::compiled PROPERTY INTERFACE_LINK_LIBRARIES ${archives})
endfunction()

if(JOINERY_TEST_PART STREQUAL "threads")
  add_subdirectory(extras)
  return()
endif()

# A plain scripts/test.
if(NOT JOINERY_SLOW_TESTS AND NOT JOINERY_ALL_TESTS)
  joinery_use_archives(gossip checkpointer host)
  include(modules.cmake)
  add_subdirectory(compat)
  add_subdirectory(golden)
  add_subdirectory(style)
  return()
endif()

if(JOINERY_TEST_PART STREQUAL "generated")
  include(users_compiler.cmake)
endif()

# CI's optimised build has only the core.
if(JOINERY_CI AND JOINERY_TEST_PART STREQUAL "generated")
  joinery_use_archives(gossip)
  include(modules.cmake)
  return()
endif()

if(NOT JOINERY_ALL_TESTS) # nothing uses the archive of the tools
  joinery_use_archives(gossip stream checkpointer shards connectors host)
endif()

# These choose by JOINERY_TEST_PART and JOINERY_SANITIZE what they build.
include(modules.cmake)
option(JOINERY_FUZZ "Build the fuzz targets, with clang" OFF)
if(NOT JOINERY_TEST_PART STREQUAL "programs")
  add_subdirectory(golden)
  if(JOINERY_SLOW_TESTS OR JOINERY_FUZZ)
    add_subdirectory(fuzz) # before extras, or the build ends with one large unit on one core
  endif()
endif()
if(JOINERY_ALL_TESTS)
  add_subdirectory(docs)
endif()
add_subdirectory(extras)

# An xxHash below 0.8.1 has other digests or does not compile inline.
add_test(NAME wire.old_xxhash COMMAND "${CMAKE_CXX_COMPILER}" -std=c++23 -fsyntax-only
  "-I${CMAKE_CURRENT_SOURCE_DIR}/wire/old_xxhash" "-I${PROJECT_SOURCE_DIR}/include"
  -x c++ "${PROJECT_SOURCE_DIR}/include/wire/detail/xxhash.hpp")
set_tests_properties(wire.old_xxhash PROPERTIES LABELS wire
  PASS_REGULAR_EXPRESSION "Joinery needs xxHash 0.8.1")

if(JOINERY_TEST_PART STREQUAL "generated")
  return()
endif()

# The rest are scripts, and programs that run as processes. Sanitizers are for the tests above.
if(JOINERY_SANITIZE)
  return()
endif()
add_subdirectory(compat)
if(JOINERY_ALL_TESTS AND NOT JOINERY_CI)
  add_subdirectory(debugger)
  add_subdirectory(deploy)
  add_subdirectory(maelstrom)
  add_subdirectory(misuse)
  add_subdirectory(package)
  add_subdirectory(proofs)
  add_subdirectory(state_unit)
endif()
add_subdirectory(headers)
add_subdirectory(style)
if(JOINERY_SLOW_TESTS AND NOT JOINERY_CI)
  add_subdirectory(trace_driver)
endif()
