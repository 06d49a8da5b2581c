# SPDX-License-Identifier: Apache-2.0
# The program of scripts/demo --totals, its unit test and its tutorial.
joinery_missing(missing joinery::asio joinery::sqlite joinery::zlib joinery_httplib)
if(missing OR NOT LINUX)
  joinery_skip(examples.26_totals "it needs Linux, Asio, SQLite, zlib and cpp-httplib")
  set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT
    "examples/26_totals/kafka.hpp" "examples/26_totals/main.cpp")
  return()
endif()

set(program joinery_example_26_totals)
add_executable(${program} 26_totals/main.cpp)
target_link_libraries(${program} PRIVATE
  joinery::joinery joinery_dev joinery::asio joinery::sqlite joinery::zlib joinery_httplib)
target_compile_options(${program} PRIVATE -O0) # to optimise it takes longer than the demo
joinery_use_compiled(${program} checkpointer connectors host)
if(joinery_kafka_FOUND)
  target_link_libraries(${program} PRIVATE joinery::kafka)
  target_compile_definitions(${program} PRIVATE WITH_KAFKA)
endif()

if(NOT JOINERY_TESTS)
  return()
endif()

find_package(doctest 2.4 REQUIRED)
add_executable(${program}_test 26_totals/job_test.cpp)
target_link_libraries(${program}_test PRIVATE
  joinery::joinery joinery_dev joinery::compiled_checkpointer doctest::doctest)
target_compile_options(${program}_test PRIVATE -O0)
add_test(NAME examples.26_totals_test COMMAND ${program}_test)
set_tests_properties(examples.26_totals_test PROPERTIES LABELS examples TIMEOUT 60)

joinery_tutorial(26_totals docs/checkpointer/first-consumer.md curl sqlite3)

find_package(Python3 3.15 COMPONENTS Interpreter)
if(NOT Python3_FOUND)
  joinery_skip(examples.26_totals_demo "it needs Python")
  return()
endif()
add_test(NAME examples.26_totals_demo COMMAND "${Python3_EXECUTABLE}" -B
  "${CMAKE_CURRENT_LIST_DIR}/totals_demo.py" $<TARGET_FILE:${program}>)
set_tests_properties(examples.26_totals_demo PROPERTIES LABELS "examples;cluster" TIMEOUT 600)
