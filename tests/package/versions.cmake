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

ask("${PREFIX}" "0.3" "-- joinery ")
ask("${PREFIX}" "0.4" "-- joinery ")
ask("${PREFIX}" "0.5" "-- joinery ")
ask("${PREFIX}" "0.6" "-- joinery ")
ask("${PREFIX}" "0.7" "-- joinery ")
ask("${PREFIX}" "0.8" "-- joinery ")
ask("${PREFIX}" "0.9" "-- joinery ")
ask("${PREFIX}" "99.0" "compatible with requested version")
ask("${PREFIX}" "0.1;COMPONENTS;crdts" "no component 'crdts'. It has: containers wire crdt")

# What asks for 0.1 takes every later release.
foreach(version 0.10.0 1.0.0)
  set(later "${BUILD}/${version}")
  file(COPY "${PREFIX}/" DESTINATION "${later}" PATTERN include EXCLUDE)
  set(file "${later}/share/cmake/joinery/joinery-config-version.cmake")
  file(READ "${file}" text)
  string(REGEX REPLACE "(PACKAGE_VERSION \")[0-9.]+\"" "\\1${version}\"" text "${text}")
  file(WRITE "${file}" "${text}")
  file(MAKE_DIRECTORY "${later}/include")
  ask("${later}" "0.1" "joinery ${version}")
endforeach()
