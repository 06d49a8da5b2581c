# SPDX-License-Identifier: Apache-2.0

# joinery_precompile(<target>...): these targets link joinery::compiled. In a build with tests they
# also start from tests/precompiled.hpp, unless they have options that it was not compiled with.
function(joinery_precompile)
  foreach(target IN LISTS ARGN)
    target_link_libraries(${target} PRIVATE joinery::compiled joinery_dev)
    if(TARGET joinery_precompiled_header) # at the end of the directory, when options are known
      cmake_language(EVAL CODE "cmake_language(DEFER CALL joinery_reuse_header ${target})")
    endif()
  endforeach()
endfunction()

# joinery_has_own_options(<variable> <TARGET or SOURCE> <name>)
function(joinery_has_own_options variable kind name)
  get_property(options ${kind} "${name}" PROPERTY COMPILE_OPTIONS)
  list(FILTER options INCLUDE REGEX "(^|:)-(O|f|m|std|pthread)")
  if(CMAKE_BUILD_TYPE STREQUAL "Debug" AND NOT CMAKE_CXX_FLAGS_DEBUG MATCHES "-O[^0]")
    list(FILTER options EXCLUDE REGEX "^-O0$|<CONFIG:Release>")
  endif()
  set(${variable} "${options}" PARENT_SCOPE)
endfunction()

function(joinery_reuse_header target)
  joinery_has_own_options(differs TARGET ${target})
  get_target_property(is_pic ${target} POSITION_INDEPENDENT_CODE)
  if(differs OR is_pic)
    return()
  endif()
  get_target_property(sources ${target} SOURCES)
  foreach(source IN LISTS sources)
    joinery_has_own_options(differs SOURCE "${source}")
    if(differs)
      set_source_files_properties("${source}" PROPERTIES SKIP_PRECOMPILE_HEADERS ON)
    endif()
  endforeach()
  target_precompile_headers(${target} REUSE_FROM joinery_precompiled_header)
  target_link_libraries(${target} PRIVATE $<TARGET_NAME_IF_EXISTS:joinery_precompiled_code>)
endfunction()

if(NOT JOINERY_TESTS)
  return()
endif()

file(CONFIGURE OUTPUT "${PROJECT_BINARY_DIR}/precompiled.cpp" CONTENT "")
add_library(joinery_precompiled_header OBJECT EXCLUDE_FROM_ALL
  "${PROJECT_BINARY_DIR}/precompiled.cpp")
target_link_libraries(joinery_precompiled_header PRIVATE joinery::compiled joinery_dev)
set_target_properties(joinery_precompiled_header PROPERTIES OPTIMIZE_DEPENDENCIES ON)
target_precompile_headers(joinery_precompiled_header PRIVATE
  "${PROJECT_SOURCE_DIR}/tests/precompiled.hpp")

if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang" OR NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
  return()
endif()

# clang can also generate the object code of the header's functions once.
target_compile_options(joinery_precompiled_header PRIVATE -fpch-codegen)
block()
  set(header "${PROJECT_BINARY_DIR}/CMakeFiles/joinery_precompiled_header.dir/cmake_pch.hxx.pch")
  set(code "${PROJECT_BINARY_DIR}/precompiled_code.o")
  separate_arguments(flags NATIVE_COMMAND "${CMAKE_CXX_FLAGS} ${CMAKE_CXX_FLAGS_DEBUG}")
  # The linker prefers this object to each unit's copy of a function. CI runs enough cases under
  # ASan to repay optimising it.
  if(JOINERY_CI AND JOINERY_SANITIZE MATCHES "address")
    list(APPEND flags -O1)
  endif()
  add_custom_command(OUTPUT "${code}"
    COMMAND ${CMAKE_CXX_COMPILER_LAUNCHER} "${CMAKE_CXX_COMPILER}" ${flags} ${joinery_sanitize}
      -w -c "${header}" -o "${code}"
    DEPENDS joinery_precompiled_header "${header}")
  add_custom_target(joinery_precompiled_object DEPENDS "${code}")
  add_library(joinery_precompiled_code INTERFACE)
  add_dependencies(joinery_precompiled_code joinery_precompiled_object)
  # It has every inline function of those headers, also some that refer to what nothing defines.
  target_link_options(joinery_precompiled_code INTERFACE "${code}" -Wl,--gc-sections)
  set_property(TARGET joinery_precompiled_code PROPERTY INTERFACE_LINK_DEPENDS "${code}")
endblock()
