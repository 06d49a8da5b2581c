# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
# Builds and runs precompiled/ with the package in PREFIX. Its source includes headers of each
# precompiled target, and the compiler must read none of them again.
file(REMOVE_RECURSE "${BUILD}")
execute_process(COMMAND "${CMAKE_COMMAND}" -S "${CMAKE_CURRENT_LIST_DIR}/precompiled" -B "${BUILD}"
  -G "${GENERATOR}" "-DCMAKE_CXX_COMPILER=${COMPILER}" "-Djoinery_ROOT=${PREFIX}"
  COMMAND_ERROR_IS_FATAL ANY)
execute_process(COMMAND "${CMAKE_COMMAND}" --build "${BUILD}" -j 1
  OUTPUT_VARIABLE output ERROR_VARIABLE output ECHO_OUTPUT_VARIABLE ECHO_ERROR_VARIABLE
  COMMAND_ERROR_IS_FATAL ANY)
execute_process(COMMAND "${BUILD}/counter" COMMAND_ERROR_IS_FATAL ANY)

if(NOT output MATCHES "\n[.]+ [^\n]*/amount[.]h\n")
  message(FATAL_ERROR "The compiler does not name the headers that it reads")
endif()
if(output MATCHES "\n[.]+ ([^\n]*/include/joinery/[^\n]*)")
  message(FATAL_ERROR "The compiler has read ${CMAKE_MATCH_1} again")
endif()
