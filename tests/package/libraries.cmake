# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
# The targets of outside libraries, from the package in PREFIX or from the subdirectory SOURCE.
# FOUND names those whose library this machine has.
file(REMOVE_RECURSE "${BUILD}")

# configure(<WORKS or FAILS> <expected output> <targets> <components> <option>...)
function(configure outcome expected targets components)
  execute_process(COMMAND "${CMAKE_COMMAND}" -S "${CMAKE_CURRENT_LIST_DIR}/libraries" -B "${BUILD}"
    -G "${GENERATOR}" "-DCMAKE_CXX_COMPILER=${COMPILER}" "-Djoinery_ROOT=${PREFIX}"
    "-DSOURCE=${SOURCE}" "-DTARGETS=${targets}" "-DCOMPONENTS=${components}" ${ARGN}
    RESULT_VARIABLE failed OUTPUT_VARIABLE output ERROR_VARIABLE output)
  string(REGEX REPLACE "[ \n]+" " " output "${output}")
  if(NOT output MATCHES "${expected}" OR (failed AND outcome STREQUAL "WORKS")
     OR (NOT failed AND outcome STREQUAL "FAILS"))
    message(FATAL_ERROR "${targets} ${components}: expected ${outcome}, '${expected}':\n${output}")
  endif()
  if(NOT failed)
    execute_process(COMMAND "${CMAKE_COMMAND}" --build "${BUILD}" -j 1 COMMAND_ERROR_IS_FATAL ANY)
  endif()
endfunction()

# Where no library can be found, only a program that links one fails, and reads what to install.
set(needs "joinery::postgres needs libpq-dev: install it, or set JOINERY_POSTGRES_INCLUDE_DIR")
configure(WORKS "postgres is found: FALSE" "extras;etcd" "OPTIONAL_COMPONENTS;postgres"
  "-DCMAKE_FIND_ROOT_PATH=${BUILD}/nothing" -DCMAKE_FIND_ROOT_PATH_MODE_LIBRARY=ONLY)
configure(FAILS "${needs}" postgres "")
if(NOT SOURCE)
  configure(FAILS "${needs}" "" "COMPONENTS;crdt;postgres")
endif()

# The application's own target of a library is used instead of a search.
if(zlib IN_LIST FOUND)
  configure(WORKS "" zlib "COMPONENTS;zlib" -DOWN_ZLIB=ON)
endif()

# Once the libraries are there, the same build folder finds them.
configure(WORKS "" "${FOUND}" "COMPONENTS;${FOUND}" -DOWN_ZLIB=OFF
  -DCMAKE_FIND_ROOT_PATH_MODE_LIBRARY=NEVER)
