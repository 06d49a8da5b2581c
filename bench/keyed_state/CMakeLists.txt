# SPDX-License-Identifier: Apache-2.0
# The program that has the rows, and the workers that it starts. It finds them by its own path.
if(NOT joinery_s3_FOUND)
  return()
endif()
set(driver joinery_bench_keyed_state)
add_executable(${driver} EXCLUDE_FROM_ALL ../keyed_state.cpp)
add_executable(${driver}_worker EXCLUDE_FROM_ALL worker.cpp)
add_executable(${driver}_consumer EXCLUDE_FROM_ALL warm_up/consumer.cpp)
add_dependencies(${driver} ${driver}_worker ${driver}_consumer)
target_link_libraries(${driver} PRIVATE joinery::testing benchmark::benchmark)

foreach(program ${driver} ${driver}_worker ${driver}_consumer)
  target_link_libraries(${program} PRIVATE joinery::compiled_checkpointer joinery::compiled_host
    joinery::s3 joinery_bench_rocksdb joinery_dev)
  target_compile_options(${program} PRIVATE -O3)
  target_compile_definitions(${program} PRIVATE NDEBUG)
  set_target_properties(${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ..)
endforeach()
