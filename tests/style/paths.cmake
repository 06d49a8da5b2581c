# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
# Under scripts/cached, __FILE__ is relative and does not lead to the file.
file(GLOB_RECURSE sources RELATIVE "${SOURCE}"
  "${SOURCE}/tests/*.[ch]pp" "${SOURCE}/examples/*.[ch]pp" "${SOURCE}/bench/*.[ch]pp")
list(REMOVE_ITEM sources tests/checkout.hpp)
foreach(source IN LISTS sources)
  file(STRINGS "${SOURCE}/${source}" uses REGEX "[({]__FILE__[)}]")
  if(uses)
    message(SEND_ERROR "${source}: call joinery_test::checkout() of tests/checkout.hpp")
  endif()
endforeach()
