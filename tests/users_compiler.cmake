# SPDX-License-Identifier: Apache-2.0
# Header-only programs as users compile them. In CI, g++ sees no other code of stream/ or extras/.

find_package(Python3 3.15 COMPONENTS Interpreter)
if(Python3_FOUND)
  add_test(NAME docs.first_steps_as_typed COMMAND "${Python3_EXECUTABLE}" -B
    "${CMAKE_CURRENT_SOURCE_DIR}/docs/tutorial.py" "${PROJECT_SOURCE_DIR}/docs/core/first-steps.md")
  set_tests_properties(docs.first_steps_as_typed PROPERTIES
    LABELS docs TIMEOUT 300 PROCESSORS 2 COST 100)
else()
  joinery_skip(docs.first_steps_as_typed "it needs Python")
endif()

# The names of a plain struct's fields come from the compiler, so g++ must give the bytes too.
add_executable(joinery_plain_struct crdt/maps/plain_struct_test.cpp)
target_link_libraries(joinery_plain_struct PRIVATE joinery::crdt joinery_test_main joinery_dev)
target_compile_options(joinery_plain_struct PRIVATE -O0)
joinery_file_test(crdt.plain_struct_as_typed joinery_plain_struct crdt/maps/plain_struct_test.cpp)

joinery_missing(missing joinery::asio joinery::kafka joinery::sqlite joinery::zlib)
if(missing)
  joinery_skip(examples.consumer_syntax "it needs ${missing}")
  return()
endif()
add_test(NAME examples.consumer_syntax COMMAND "${CMAKE_CXX_COMPILER}" -std=c++23 -fsyntax-only
  "$<TARGET_PROPERTY:joinery_dev,INTERFACE_COMPILE_OPTIONS>" -DWITH_KAFKA
  "-I${PROJECT_SOURCE_DIR}/include" "${PROJECT_SOURCE_DIR}/examples/25_sessions.cpp"
  COMMAND_EXPAND_LISTS)
set_tests_properties(examples.consumer_syntax PROPERTIES
  LABELS examples TIMEOUT 600 PROCESSORS 2 COST 100)
