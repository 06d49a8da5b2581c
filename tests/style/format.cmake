# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
# Every source is as clang-format 22 lays it out. One call takes them all: its start costs more than
# a file does.
file(GLOB_RECURSE sources RELATIVE "${SOURCE}"
  "${SOURCE}/include/*.[hi]pp" "${SOURCE}/tests/*.[ch]pp" "${SOURCE}/examples/*.[ch]pp"
  "${SOURCE}/include/*.h" "${SOURCE}/bindings/*.[ch]pp")
list(FILTER sources EXCLUDE REGEX "^include/joinery/") # links to the others
execute_process(COMMAND "${CLANG_FORMAT}" --dry-run -Werror --ferror-limit=1 ${sources}
  WORKING_DIRECTORY "${SOURCE}" RESULT_VARIABLE result ERROR_VARIABLE findings)
if(NOT result EQUAL 0)
  string(REGEX MATCHALL "[^\n:]+:[0-9]+:[0-9]+: error" places "${findings}")
  list(TRANSFORM places REPLACE ":.*" "")
  list(REMOVE_DUPLICATES places)
  list(JOIN places " " wrong)
  message(FATAL_ERROR "Laid out differently; run: clang-format-22 -i ${wrong}\n${findings}")
endif()
