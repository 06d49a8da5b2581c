# SPDX-License-Identifier: Apache-2.0
find_program(JOINERY_GDB gdb)
mark_as_advanced(JOINERY_GDB)
if(NOT JOINERY_GDB)
  joinery_skip(debugger.values "it needs gdb")
  return()
endif()
add_executable(joinery_debugger_values values.cpp)
target_link_libraries(joinery_debugger_values PRIVATE joinery::crdt joinery_dev)
target_compile_options(joinery_debugger_values PRIVATE -O0 -g
  $<$<CXX_COMPILER_ID:Clang>:-fstandalone-debug>)
add_test(NAME debugger.values COMMAND sh "${CMAKE_CURRENT_SOURCE_DIR}/show.sh" "${JOINERY_GDB}"
  "$<TARGET_FILE:joinery_debugger_values>")
set_tests_properties(debugger.values PROPERTIES LABELS debugger TIMEOUT 120)
