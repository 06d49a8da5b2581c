# SPDX-License-Identifier: Apache-2.0
# The live job, see README.md. The target `live` is all that scripts/demo --live needs.

# The reference answer: it sees no header of the library.
add_executable(live_sequential sequential.cpp)
target_compile_features(live_sequential PRIVATE cxx_std_23)
target_include_directories(live_sequential SYSTEM PRIVATE "${JOINERY_ZLIB_INCLUDE_DIR}")
target_link_libraries(live_sequential PRIVATE "${JOINERY_ZLIB_LIBRARY}")

joinery_live_example(live_worker worker.cpp)

add_executable(live_demo demo.cpp)
target_link_libraries(live_demo PRIVATE
  joinery::joinery joinery_dev joinery::asio joinery::sqlite joinery::zlib)
target_compile_options(live_demo PRIVATE -O0) # it mostly waits
joinery_use_compiled(live_demo connectors host)

add_custom_target(live)
add_dependencies(live live_worker live_demo live_sequential)

find_package(Python3 3.15 COMPONENTS Interpreter)
find_program(JOINERY_CHROMIUM NAMES chromium google-chrome)
mark_as_advanced(JOINERY_CHROMIUM)
if(JOINERY_TESTS AND Python3_FOUND)
  add_test(NAME live_demo COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/test.py"
    "$<TARGET_FILE:live_demo>" "$<$<BOOL:${JOINERY_CHROMIUM}>:${JOINERY_CHROMIUM}>")
  set_tests_properties(live_demo PROPERTIES LABELS "examples;cluster" TIMEOUT 400)
elseif(JOINERY_TESTS)
  joinery_skip(live_demo "it needs Python")
endif()
