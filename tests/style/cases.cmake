# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
# Tests get the divisor from cases.hpp alone, which notices a file that has not declared its cases.
file(GLOB_RECURSE sources RELATIVE "${SOURCE}" "${SOURCE}/tests/*.[ch]pp")
list(REMOVE_ITEM sources tests/cases.hpp)
foreach(source IN LISTS sources)
  file(STRINGS "${SOURCE}/${source}" uses REGEX "JOINERY_CASES_DIVISOR")
  list(FILTER uses EXCLUDE REGEX "^ *//")
  if(uses)
    message(SEND_ERROR "${source}: call joinery_test::divisor() of tests/cases.hpp")
  endif()
endforeach()
