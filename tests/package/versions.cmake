# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
# Which versions and components of the package in PREFIX an application gets.
file(REMOVE_RECURSE "${BUILD}")

# ask(<package> <what> <expected output>)
function(ask package wanted expected)
  execute_process(COMMAND "${CMAKE_COMMAND}" -S "${CMAKE_CURRENT_LIST_DIR}/versions" -B "${BUILD}"
    -G Ninja # the default needs make, which a bare system lacks
    "-Djoinery_ROOT=${package}" "-DWANTED=${wanted}" "-DCMAKE_LIBRARY_ARCHITECTURE=${ARCHITECTURE}" --fresh
    OUTPUT_VARIABLE output ERROR_VARIABLE output)
  string(REGEX REPLACE "[ \n]+" " " output "${output}")
  if(NOT output MATCHES "${expected}")
    message(FATAL_ERROR "find_package(joinery ${wanted}) does not say '${expected}':\n${output}")
  endif()
endfunction()

ask("${PREFIX}" "0.9" "-- joinery ")
ask("${PREFIX}" "1.0" "-- joinery ")
ask("${PREFIX}" "99.0" "compatible with requested version")
ask("${PREFIX}" "1.0;COMPONENTS;crdts" "no component 'crdts'. It has: containers wire crdt")
