# SPDX-License-Identifier: Apache-2.0
# The programs of scripts/demo --sessions.
joinery_missing(missing joinery::asio joinery::sqlite joinery::zlib)
if(missing OR NOT LINUX)
  joinery_skip(examples.25_sessions "it needs Linux, Asio, SQLite and zlib")
  return()
endif()

set(program joinery_example_25_sessions)
if(TARGET joinery_consumer_worker)
  joinery_linked_example(${program} joinery_consumer_worker)
else()
  add_executable(${program} 25_sessions.cpp)
  target_link_libraries(${program} PRIVATE
    joinery::joinery joinery_dev joinery::asio joinery::sqlite joinery::zlib)
  target_compile_options(${program} PRIVATE -O0) # to optimise it takes longer than the demo
  joinery_use_compiled(${program} checkpointer connectors host)
  if(joinery_kafka_FOUND)
    target_link_libraries(${program} PRIVATE joinery::kafka)
    target_compile_definitions(${program} PRIVATE WITH_KAFKA)
  endif()
endif()

# The broker is that of the tests.
find_package(doctest QUIET)
if(NOT JOINERY_TESTS AND joinery_kafka_FOUND AND TARGET doctest::doctest)
  add_executable(joinery_kafka_tool EXCLUDE_FROM_ALL
    "${PROJECT_SOURCE_DIR}/tests/extras/runs/kafka_tool.cpp")
  target_link_libraries(joinery_kafka_tool PRIVATE joinery::kafka doctest::doctest)
  target_compile_options(joinery_kafka_tool PRIVATE -O0)
endif()

find_package(Python3 3.15 COMPONENTS Interpreter)
if(NOT Python3_FOUND)
  joinery_skip(examples.25_sessions "it needs Python")
  return()
endif()
add_test(NAME examples.25_sessions COMMAND "${Python3_EXECUTABLE}" -B
  "${CMAKE_CURRENT_LIST_DIR}/sessions_demo.py" "${CMAKE_CURRENT_BINARY_DIR}/${program}")
set_tests_properties(examples.25_sessions PROPERTIES LABELS "examples;cluster" TIMEOUT 600)
