# SPDX-License-Identifier: Apache-2.0
# The build's side of cases.hpp.

# joinery_has_generated_cases(<variable> <file>): whether the file declares them.
function(joinery_has_generated_cases variable file)
  file(STRINGS "${file}" declared REGEX "^// Has generated cases[.]$" LIMIT_COUNT 1)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${file}")
  if(declared)
    set(${variable} TRUE PARENT_SCOPE)
  else()
    set(${variable} FALSE PARENT_SCOPE)
  endif()
endfunction()

# joinery_check_cases(<test> <file>): the test fails if it has generated cases that its file does
# not declare, since no stage would run them at full size.
function(joinery_check_cases test file)
  joinery_has_generated_cases(declared "${file}")
  if(NOT declared)
    set_property(TEST ${test} APPEND PROPERTY ENVIRONMENT_MODIFICATION
      "JOINERY_CASES_UNDECLARED=set:${file}")
  endif()
endfunction()

# joinery_divide_cases(<test> <divisor>): in place of the build's JOINERY_CASES_DIVISOR.
function(joinery_divide_cases test divisor)
  set_property(TEST ${test} APPEND PROPERTY ENVIRONMENT_MODIFICATION
    JOINERY_CASES_DIVISOR=set:${divisor})
endfunction()
