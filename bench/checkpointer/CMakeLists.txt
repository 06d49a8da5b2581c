# SPDX-License-Identifier: Apache-2.0
# The program that has the rows, and the two that it starts. It finds them by its own path.
set(driver joinery_bench_checkpointer)
add_executable(${driver} EXCLUDE_FROM_ALL ../checkpointer.cpp)
add_executable(${driver}_worker EXCLUDE_FROM_ALL worker.cpp)
add_executable(${driver}_example EXCLUDE_FROM_ALL ../../examples/processor/main.cpp)
add_dependencies(${driver} ${driver}_worker ${driver}_example)
target_link_libraries(${driver} PRIVATE joinery::testing benchmark::benchmark)
target_compile_definitions(${driver}_example PRIVATE PROCESSOR_WITH_POSTGRES)

foreach(program ${driver} ${driver}_worker ${driver}_example)
  target_link_libraries(${program} PRIVATE joinery::compiled_checkpointer joinery::compiled_host
    joinery::postgres joinery::sqlite joinery_dev)
  target_compile_options(${program} PRIVATE -O3)
  target_compile_definitions(${program} PRIVATE NDEBUG)
  set_target_properties(${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ..)
endforeach()
configure_file(flink/config.yaml ../${driver}_flink/config.yaml COPYONLY)
