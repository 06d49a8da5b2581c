# SPDX-License-Identifier: Apache-2.0
# What the compiler says to mistakes, and to what only looks like one.
set(check "${CMAKE_CXX_COMPILER}" -std=c++20 -fsyntax-only "-I${PROJECT_SOURCE_DIR}/include")

foreach(file macros right)
  add_test(NAME misuse.${file} COMMAND ${check} "${CMAKE_CURRENT_SOURCE_DIR}/${file}.cpp")
endforeach()

# joinery_misuse(<file> <words> [<option>...]): the first error has these words.
function(joinery_misuse file words)
  list(JOIN check "|" compile)
  list(JOIN ARGN "|" options)
  add_test(NAME misuse.${file} COMMAND "${CMAKE_COMMAND}" "-DWORDS=${words}"
    "-DCOMPILE=${compile}|${CMAKE_CURRENT_SOURCE_DIR}/${file}.cpp|${options}"
    -P "${CMAKE_CURRENT_SOURCE_DIR}/first_error.cmake")
endfunction()

# (fault A5, N2, U5, U6)
joinery_misuse(left_out_base "is missing in its BOOST_HANA macro")
joinery_misuse(left_out_member "is missing in its BOOST_HANA macro")
joinery_misuse(multimap "use std::map<K, std::vector<V>>")
joinery_misuse(no_delta "returns the delta of its one change")
joinery_misuse(no_encoding "has no encoding: name its members")
joinery_misuse(no_equality "has no operator==: add to it")
joinery_misuse(no_order "has no order: add to its type")
joinery_misuse(old_language "compile with -std=c++20" -std=c++17)
joinery_misuse(plain_struct "name the members of the struct")
joinery_misuse(pointer "store what it points to")

get_property(tests DIRECTORY PROPERTY TESTS)
set_tests_properties(${tests} PROPERTIES LABELS misuse TIMEOUT 600)
