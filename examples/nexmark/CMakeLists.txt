# SPDX-License-Identifier: Apache-2.0
# Five queries of Nexmark, see README.md.
joinery_missing(missing joinery::asio joinery::sqlite)
if(missing)
  joinery_skip(examples.nexmark "it needs ${missing}")
  set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT examples/nexmark/main.cpp
    examples/nexmark/sequential.cpp)
  return()
endif()

add_executable(nexmark main.cpp)
target_link_libraries(nexmark PRIVATE joinery::joinery joinery::asio joinery::sqlite joinery_dev)
joinery_use_compiled(nexmark host stream)

# The reference answer: it sees no header of the library.
add_executable(nexmark_sequential sequential.cpp)
target_compile_features(nexmark_sequential PRIVATE cxx_std_23)

if(JOINERY_TESTS) # to optimise them takes longer than to run them
  target_compile_options(nexmark PRIVATE -O0)
  target_compile_options(nexmark_sequential PRIVATE -O0)
endif()

find_package(Python3 3.15 COMPONENTS Interpreter)
if(Python3_FOUND)
  add_test(NAME examples.nexmark COMMAND "${Python3_EXECUTABLE}" -B
    "${CMAKE_CURRENT_SOURCE_DIR}/test.py" $<TARGET_FILE:nexmark> $<TARGET_FILE:nexmark_sequential>)
  set_tests_properties(examples.nexmark PROPERTIES LABELS examples TIMEOUT 300 PROCESSORS 3)
else()
  joinery_skip(examples.nexmark "it needs Python")
endif()
