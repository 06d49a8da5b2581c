# SPDX-License-Identifier: Apache-2.0
# Each header compiles alone, and everything in two translation units links into one program. Those
# of extras need libraries that may be missing: tests/extras has them.
get_property(headers GLOBAL PROPERTY JOINERY_HEADERS)
list(FILTER headers EXCLUDE REGEX "^extras/|[.]ipp$")

set(all "")
set(units "")
foreach(header IN LISTS headers)
  if(header MATCHES "/detail/")
    continue()
  endif()
  string(APPEND all "#include <${header}>\n")
  string(MAKE_C_IDENTIFIER "${header}" name)
  set(unit "${CMAKE_CURRENT_BINARY_DIR}/alone/${name}.cpp")
  file(CONFIGURE OUTPUT "${unit}" CONTENT "#include <${header}>\n#include <${header}>\n")
  list(APPEND units "${unit}")
endforeach()
file(CONFIGURE OUTPUT "${CMAKE_CURRENT_BINARY_DIR}/all_headers.hpp" CONTENT "${all}")

add_library(joinery_headers_alone OBJECT EXCLUDE_FROM_ALL ${units})
target_link_libraries(joinery_headers_alone PRIVATE joinery::joinery joinery::testing joinery_dev)

add_executable(joinery_headers_linked EXCLUDE_FROM_ALL first.cpp second.cpp)
target_include_directories(joinery_headers_linked PRIVATE "${CMAKE_CURRENT_BINARY_DIR}")
target_link_libraries(joinery_headers_linked PRIVATE joinery::joinery joinery::testing joinery_dev)

# The builds are the test, so that an ordinary build does not pay for them.
add_test(NAME headers.alone
  COMMAND "${CMAKE_COMMAND}" --build "${CMAKE_BINARY_DIR}" -j 2 --target joinery_headers_alone)
add_test(NAME headers.linked_build
  COMMAND "${CMAKE_COMMAND}" --build "${CMAKE_BINARY_DIR}" -j 2 --target joinery_headers_linked)
add_test(NAME headers.linked COMMAND joinery_headers_linked)
set_tests_properties(headers.alone headers.linked_build headers.linked PROPERTIES
  LABELS headers TIMEOUT 1200 RUN_SERIAL ON)
set_tests_properties(headers.linked_build PROPERTIES FIXTURES_SETUP headers_linked)
set_tests_properties(headers.linked PROPERTIES FIXTURES_REQUIRED headers_linked)
add_custom_target(joinery_headers DEPENDS joinery_headers_alone joinery_headers_linked)
