# SPDX-License-Identifier: Apache-2.0

# joinery_precompile(<target>...): these programs take the host, the core of the engine and a
# worker's progress from one header that clang has compiled, object code included. That is most of
# the time that an unoptimised program takes to compile. Elsewhere it does nothing.
function(joinery_precompile)
  if(NOT TARGET joinery_precompiled_code)
    return()
  endif()
  foreach(target IN LISTS ARGN)
    target_precompile_headers(${target} REUSE_FROM joinery_precompiled_header)
    target_link_libraries(${target} PRIVATE joinery_precompiled_code)
  endforeach()
endfunction()

if(NOT JOINERY_TESTS OR JOINERY_SANITIZE OR NOT joinery_asio_FOUND
    OR NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang" OR NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
  return()
endif()

file(CONFIGURE OUTPUT "${PROJECT_BINARY_DIR}/precompiled.cpp" CONTENT "")
add_library(joinery_precompiled_header OBJECT "${PROJECT_BINARY_DIR}/precompiled.cpp")
target_link_libraries(joinery_precompiled_header PRIVATE joinery::joinery joinery::asio joinery_dev)
target_compile_options(joinery_precompiled_header PRIVATE -fpch-codegen)
target_precompile_headers(joinery_precompiled_header PRIVATE
  "${PROJECT_SOURCE_DIR}/tests/precompiled.hpp")

set(header "${PROJECT_BINARY_DIR}/CMakeFiles/joinery_precompiled_header.dir/cmake_pch.hxx.pch")
set(code "${PROJECT_BINARY_DIR}/precompiled_code.o")
add_custom_command(OUTPUT "${code}"
  COMMAND "${CMAKE_CXX_COMPILER}" -O0 -c "${header}" -o "${code}"
  DEPENDS joinery_precompiled_header "${header}")
add_library(joinery_precompiled_code STATIC "${code}")
set_target_properties(joinery_precompiled_code PROPERTIES LINKER_LANGUAGE CXX)
# It has every inline function of those headers, also some that refer to what nothing defines.
target_link_options(joinery_precompiled_code INTERFACE -Wl,--gc-sections)
