# SPDX-License-Identifier: Apache-2.0
# Clients, a network and a checker for examples/13_maelstrom.cpp. A few runs are among the tests;
# runs.py takes any number of them.
find_package(Python3 3.15 COMPONENTS Interpreter)
if(NOT JOINERY_EXAMPLES)
  return()
elseif(NOT Python3_FOUND)
  joinery_skip(maelstrom.runs "it needs Python")
  return()
endif()
foreach(what runs bugs clock)
  set(options --${what})
  if(what STREQUAL "runs")
    list(APPEND options 24)
  endif()
  add_test(NAME maelstrom.${what} COMMAND "${Python3_EXECUTABLE}" -B
    "${CMAKE_CURRENT_SOURCE_DIR}/runs.py" $<TARGET_FILE:joinery_example_13_maelstrom> ${options})
  set_tests_properties(maelstrom.${what} PROPERTIES LABELS maelstrom TIMEOUT 300)
endforeach()
