# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
# Configures, builds and runs the consumer in BUILD, which has Joinery in the way WAY.
file(REMOVE_RECURSE "${BUILD}")
if(WAY MATCHES "fetch|without_links")
  # What a clone of a release has.
  set(repository "${BUILD}/repository")
  file(COPY "${SOURCE}/CMakeLists.txt" "${SOURCE}/LICENSE" "${SOURCE}/cmake" "${SOURCE}/include"
    "${SOURCE}/scripts" DESTINATION "${repository}")
  set(git git -C "${repository}" -c user.name=test -c user.email=test@localhost
    -c core.hooksPath=/dev/null -c commit.gpgsign=false)
  execute_process(COMMAND ${git} init -q -b main COMMAND_ERROR_IS_FATAL ANY)
  execute_process(COMMAND ${git} add . COMMAND_ERROR_IS_FATAL ANY)
  execute_process(COMMAND ${git} commit -q -m release COMMAND_ERROR_IS_FATAL ANY)
endif()
if(WAY STREQUAL "without_links")
  # As Git checks out on Windows. Joinery is built as the main project first, then as a part.
  set(SOURCE "${BUILD}/checkout")
  set(WAY add_subdirectory)
  execute_process(COMMAND git clone -q -c core.symlinks=false "${repository}" "${SOURCE}"
    COMMAND_ERROR_IS_FATAL ANY)
  file(COPY "${CMAKE_CURRENT_LIST_DIR}/../../examples/00_cart.cpp" DESTINATION "${SOURCE}/examples")
  file(WRITE "${SOURCE}/examples/CMakeLists.txt"
    "add_executable(cart 00_cart.cpp)\ntarget_link_libraries(cart joinery::crdt)\n")
  execute_process(COMMAND "${CMAKE_COMMAND}" -S "${SOURCE}" -B "${BUILD}/main" -G "${GENERATOR}"
    "-DCMAKE_CXX_COMPILER=${COMPILER}" -DJOINERY_TESTS=OFF -DJOINERY_EXAMPLES=ON
    COMMAND_ERROR_IS_FATAL ANY)
  execute_process(COMMAND "${CMAKE_COMMAND}" --build "${BUILD}/main" --target cart
    COMMAND_ERROR_IS_FATAL ANY)
endif()
execute_process(COMMAND "${CMAKE_COMMAND}" -S "${CMAKE_CURRENT_LIST_DIR}/consumer" -B "${BUILD}"
  -G "${GENERATOR}" "-DCMAKE_CXX_COMPILER=${COMPILER}" "-DWAY=${WAY}" "-Djoinery_ROOT=${PREFIX}"
  "-DSOURCE=${SOURCE}" "-DREPOSITORY=file://${repository}"
  "-DCMAKE_CXX_COMPILER_LAUNCHER=${SOURCE}/scripts/cached" COMMAND_ERROR_IS_FATAL ANY)
execute_process(COMMAND "${CMAKE_COMMAND}" --build "${BUILD}" -j 1 COMMAND_ERROR_IS_FATAL ANY)
execute_process(COMMAND "${BUILD}/consumer" COMMAND_ERROR_IS_FATAL ANY)

file(GLOB_RECURSE unused "${BUILD}/libjoinery_compiled_*")
if(WAY STREQUAL "find_package")
  list(FILTER unused EXCLUDE REGEX "_(gossip|host)[.]a$")
endif()
if(unused)
  message(FATAL_ERROR "Archives were built that nothing links: ${unused}")
endif()
