# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
# Each `(rule V3)` of a test has exactly one line in docs/internals/invariants.md, in the section of its
# letter, and each line there has a test. Several stand in one pair of parentheses: `(rules W4, W5)`.
# No test has the number of a bug, such as `(fault P2)`.
# The rules of a set of documents are on their own page.
set(pages docs/internals/invariants.md docs/internals/document-set.md)
list(JOIN pages " or " page)
set(wrong "")

set(listed "")
set(letter "")
set(lines "")
foreach(each IN LISTS pages)
  file(STRINGS "${SOURCE}/${each}" more REGEX "^(##|- )")
  list(APPEND lines "${more}")
endforeach()
foreach(line IN LISTS lines)
  if(line MATCHES "^## ([A-Z]): ")
    set(letter "${CMAKE_MATCH_1}")
  elseif(line MATCHES "^- ([A-Z])([0-9]+): ")
    set(number "${CMAKE_MATCH_1}${CMAKE_MATCH_2}")
    if(NOT CMAKE_MATCH_1 STREQUAL letter)
      string(APPEND wrong "${page}: rule ${number} is in section ${letter}\n")
    endif()
    if(number IN_LIST listed)
      string(APPEND wrong "${page}: rule ${number} is listed twice\n")
    endif()
    list(APPEND listed "${number}")
  endif()
endforeach()

# cited(<variable> <fault or rule> <text>): the numbers of that kind.
function(cited variable kind text)
  string(REGEX MATCHALL "\\(${kind}s? [A-Z][0-9][^()]*\\)" mentions "${text}")
  string(REGEX MATCHALL "[A-Z][0-9]+" numbers "${mentions}")
  set(${variable} "${numbers}" PARENT_SCOPE)
endfunction()

set(untested "${listed}")
file(GLOB_RECURSE tests RELATIVE "${SOURCE}"
  "${SOURCE}/tests/*.[ch]pp" "${SOURCE}/tests/*.cmake" "${SOURCE}/tests/CMakeLists.txt"
  "${SOURCE}/tests/*.py" "${SOURCE}/tests/*.sh"
  "${SOURCE}/examples/*.sh" "${SOURCE}/examples/*_test.cpp")
list(REMOVE_ITEM tests tests/style/numbers.cmake)
foreach(test IN LISTS tests)
  file(READ "${SOURCE}/${test}" text)
  string(REGEX REPLACE "\"\n *\"" "" text "${text}") # a long title goes on in a second literal
  cited(rules rule "${text}")
  foreach(number IN LISTS rules)
    if(NOT number IN_LIST listed)
      string(APPEND wrong "${test}: rule ${number} has no line in ${page}\n")
    endif()
    list(REMOVE_ITEM untested "${number}")
  endforeach()
  cited(faults fault "${text}")
  foreach(number IN LISTS faults)
    string(APPEND wrong "${test}: say what holds, without (fault ${number})\n")
  endforeach()
endforeach()
foreach(number IN LISTS untested)
  string(APPEND wrong "${page}: no test says (rule ${number})\n")
endforeach()
if(wrong)
  message(FATAL_ERROR "${wrong}")
endif()
