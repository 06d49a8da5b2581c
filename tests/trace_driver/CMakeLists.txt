# SPDX-License-Identifier: Apache-2.0
# Answers traces on standard input, so that other implementations can be compared with this one.
add_executable(joinery_trace_driver
  main.cpp text.cpp counters.cpp maps.cpp registers.cpp sets.cpp)
target_link_libraries(joinery_trace_driver PRIVATE joinery::crdt)
joinery_precompile(joinery_trace_driver)
set_target_properties(joinery_trace_driver PROPERTIES OUTPUT_NAME trace_driver
  UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
set_source_files_properties(counters.cpp maps.cpp registers.cpp sets.cpp
  PROPERTIES UNITY_GROUP types)

# Each trace has its answers beside it.
file(GLOB traces CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/traces/*.trace")
foreach(trace IN LISTS traces)
  cmake_path(GET trace STEM name)
  add_test(NAME trace_driver.${name}
    COMMAND ${CMAKE_COMMAND}
      "-DDRIVER=$<TARGET_FILE:joinery_trace_driver>"
      "-DTRACE=${trace}"
      "-DANSWERS=${CMAKE_CURRENT_SOURCE_DIR}/traces/${name}.answers"
      -P "${CMAKE_CURRENT_SOURCE_DIR}/compare.cmake")
  set_tests_properties(trace_driver.${name} PROPERTIES LABELS trace_driver TIMEOUT 120)
endforeach()
