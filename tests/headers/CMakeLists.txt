# SPDX-License-Identifier: Apache-2.0
# Each public header compiles alone. All of them in two translation units link into one program, and
# compile with JOINERY_COMPILED too.
get_property(headers GLOBAL PROPERTY JOINERY_HEADERS)

# Without its library, an adapter's folder is left out, with the files that include from it.
set(libraries joinery::joinery joinery::testing joinery_dev)
file(GLOB_RECURSE users RELATIVE "${PROJECT_SOURCE_DIR}"
  "${PROJECT_SOURCE_DIR}/include/extras/*.[hi]pp" "${PROJECT_SOURCE_DIR}/tests/fuzz/*.cpp")
foreach(adapter IN LISTS joinery_adapters)
  if(joinery_${adapter}_FOUND)
    list(APPEND libraries joinery::${adapter})
    continue()
  endif()
  joinery_skip(headers.${adapter} "it needs joinery::${adapter}")
  foreach(file IN LISTS users)
    file(STRINGS "${PROJECT_SOURCE_DIR}/${file}" uses REGEX "^#include.*[\"/]${adapter}/")
    if(uses OR file MATCHES "/${adapter}/" OR adapter STREQUAL "asio") # the host has no folder
      set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT "${file}")
      string(REGEX REPLACE "^include/" "" header "${file}")
      list(REMOVE_ITEM headers "${header}")
    endif()
  endforeach()
endforeach()

list(FILTER headers EXCLUDE REGEX "/detail/|[.]ipp$")
list(JOIN headers ">\n#include <" includes)
set(all "${CMAKE_CURRENT_BINARY_DIR}/all_headers.hpp")
file(CONFIGURE OUTPUT "${all}" CONTENT "#include <${includes}>\n")

# One object is linked twice, so the linker finds each definition that is not inline.
add_library(joinery_all_headers OBJECT EXCLUDE_FROM_ALL all.cpp)
target_include_directories(joinery_all_headers PUBLIC "${CMAKE_CURRENT_BINARY_DIR}")
target_link_libraries(joinery_all_headers PUBLIC ${libraries})
add_executable(joinery_headers EXCLUDE_FROM_ALL main.cpp)
target_link_libraries(joinery_headers PRIVATE joinery_all_headers)
target_link_options(joinery_headers PRIVATE $<TARGET_OBJECTS:joinery_all_headers>)
add_executable(joinery_headers_early EXCLUDE_FROM_ALL early.cpp)
target_link_libraries(joinery_headers_early PRIVATE joinery::joinery joinery_dev)
add_dependencies(joinery_headers joinery_headers_early)

# The build is a test, so that an ordinary build does not pay for it.
add_test(NAME headers.linked_build
  COMMAND "${CMAKE_COMMAND}" --build "${CMAKE_BINARY_DIR}" --target joinery_headers)
add_test(NAME headers.linked COMMAND joinery_headers)
add_test(NAME headers.early COMMAND joinery_headers_early)
set_tests_properties(headers.linked_build PROPERTIES FIXTURES_SETUP headers_linked)
set_tests_properties(headers.linked headers.early PROPERTIES FIXTURES_REQUIRED headers_linked)

separate_arguments(flags NATIVE_COMMAND "${CMAKE_CXX_FLAGS}")
set(options "-I${PROJECT_SOURCE_DIR}/include"
  "$<FILTER:$<TARGET_PROPERTY:joinery_headers,COMPILE_OPTIONS>,INCLUDE,.>"
  "-idirafter$<JOIN:$<FILTER:$<TARGET_PROPERTY:joinery_headers,INCLUDE_DIRECTORIES>,EXCLUDE,\
^${PROJECT_SOURCE_DIR}/include$>,$<SEMICOLON>-idirafter>")
set(compile "${CMAKE_CXX_COMPILER}" -std=c++23 ${flags} ${options})
add_test(NAME headers.compiled COMMAND ${compile} -DJOINERY_COMPILED -fsyntax-only -x c++ "${all}"
  COMMAND_EXPAND_LISTS)

find_package(Python3 3.15 COMPONENTS Interpreter)
if(Python3_FOUND)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    set(precompile --precompile)
  endif()
  if(JOINERY_CI)
    set(selection --only-changed)
  endif()
  add_test(NAME headers.alone COMMAND "${Python3_EXECUTABLE}" -B
    "${CMAKE_CURRENT_SOURCE_DIR}/alone.py" ${precompile} ${selection} "${all}" ${compile}
    COMMAND_EXPAND_LISTS)
  set_tests_properties(headers.alone PROPERTIES RUN_SERIAL ON)
else()
  joinery_skip(headers.alone "it needs Python 3.15")
endif()

if(joinery_asio_FOUND AND NOT JOINERY_CI)
  add_test(NAME headers.macos COMMAND "${CMAKE_COMMAND}" -DSYSTEM=aarch64-macos
    "-DFOLDERS=$<TARGET_PROPERTY:joinery_headers,INCLUDE_DIRECTORIES>"
    "-DWORK=${CMAKE_CURRENT_BINARY_DIR}/macos" -P "${CMAKE_CURRENT_SOURCE_DIR}/systems.cmake")
  set_tests_properties(headers.macos PROPERTIES SKIP_REGULAR_EXPRESSION "SKIPPED: ")
endif()

# headers_with(<test> <compiler> <standard>): skipped unless the compiler has that standard.
function(headers_with test compiler standard)
  execute_process(COMMAND ${compiler} -std=${standard} -fsyntax-only -x c++ /dev/null
    RESULT_VARIABLE status OUTPUT_QUIET ERROR_QUIET)
  if(status EQUAL 0)
    add_test(NAME ${test} COMMAND_EXPAND_LISTS
      COMMAND ${compiler} -std=${standard} ${options} -fsyntax-only -x c++ "${all}")
  else()
    joinery_skip(${test} "it needs ${compiler} with -std=${standard}")
  endif()
endfunction()

if(NOT JOINERY_CI)
  headers_with(headers.newest_standard g++ c++26)
  include(bench.cmake)
endif()

get_property(tests DIRECTORY PROPERTY TESTS)
set_tests_properties(${tests} PROPERTIES LABELS headers TIMEOUT 2400)
