# SPDX-License-Identifier: Apache-2.0
# For edit.sh, which writes the sources 01.cpp and 23.cpp into the build folder. Each becomes two
# programs: library_<number>, and precompiled_<number>.
cmake_minimum_required(VERSION 4.4)
project(edit LANGUAGES CXX)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

add_subdirectory(../../.. joinery)

# example(<number> <precompiled target> <library>...)
function(example number precompiled)
  foreach(mode library precompiled)
    add_executable(${mode}_${number} "${PROJECT_BINARY_DIR}/${number}.cpp")
    target_link_libraries(${mode}_${number} PRIVATE ${ARGN})
  endforeach()
  target_link_libraries(precompiled_${number} PRIVATE ${precompiled})
endfunction()

example(01 joinery::precompiled joinery::compiled_host)
example(23 joinery::precompiled_checkpointer
  joinery::compiled_checkpointer joinery::compiled_host joinery::sqlite)
