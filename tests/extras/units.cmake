# SPDX-License-Identifier: Apache-2.0
# What tests/extras and tests/docs share: a program is one unit of many files, and each is a test.

# joinery_unit_file(<test> <program> <file> <filter> <library>...): adds the file to the program.
# The test runs the cases whose source matches the filter.
function(joinery_unit_file test program file filter)
  if(NOT TARGET ${program})
    add_executable(${program})
    set_target_properties(${program} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
    target_include_directories(${program} PRIVATE "${PROJECT_SOURCE_DIR}/tests")
    target_link_libraries(${program} PRIVATE
      joinery::joinery joinery::asio joinery::testing joinery_test_main joinery_dev)
    if(NOT JOINERY_TEST_PART STREQUAL "generated")
      target_compile_options(${program} PRIVATE -O0) # to optimise takes longer than to run
    endif()
    joinery_precompile(${program})
  endif()
  target_sources(${program} PRIVATE ${file})
  target_link_libraries(${program} PRIVATE ${ARGN})
  add_test(NAME ${test} COMMAND ${program} "--source-file=${filter}")
  cmake_path(GET test STEM label)
  set_tests_properties(${test} PROPERTIES LABELS ${label} TIMEOUT 900 SKIP_RETURN_CODE 77
    FAIL_REGULAR_EXPRESSION "test cases: +0 \\|")
endfunction()

# joinery_examples_of(<name> <page> <target> <option of extract.cmake>...): the target can include
# <name>_examples.inc, which has the C++ blocks of that name in the page.
function(joinery_examples_of name page target)
  set(text "${PROJECT_SOURCE_DIR}/${page}")
  set(script "${PROJECT_SOURCE_DIR}/tests/docs/extract.cmake")
  set(examples "${CMAKE_CURRENT_BINARY_DIR}/${name}_examples.inc")
  add_custom_command(OUTPUT "${examples}" DEPENDS "${text}" "${script}"
    COMMAND "${CMAKE_COMMAND}" "-DPAGE=${text}" "-DNAME=${name}" "-DOUT=${examples}" ${ARGN}
      -P "${script}")
  target_sources(${target} PRIVATE "${examples}")
  target_include_directories(${target} PRIVATE "${CMAKE_CURRENT_BINARY_DIR}")
endfunction()
