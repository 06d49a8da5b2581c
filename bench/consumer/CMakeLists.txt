# SPDX-License-Identifier: Apache-2.0
# The program that has the rows, and the worker, which it finds by its own path.
set(driver joinery_bench_consumer)
add_executable(${driver} EXCLUDE_FROM_ALL main.cpp unit_test.cpp)
add_executable(${driver}_worker EXCLUDE_FROM_ALL worker.cpp)
add_dependencies(${driver} ${driver}_worker joinery_bench_kafka_tool)
target_link_libraries(${driver} PRIVATE
  benchmark::benchmark Threads::Threads joinery::compiled_checkpointer)
target_compile_definitions(${driver} PRIVATE
  "KAFKA_TOOL=\"$<TARGET_FILE:joinery_bench_kafka_tool>\"")
target_link_libraries(${driver}_worker PRIVATE joinery::compiled_checkpointer
  joinery::compiled_host joinery::sqlite joinery_bench_rocksdb)

foreach(program ${driver} ${driver}_worker)
  target_link_libraries(${program} PRIVATE joinery::kafka joinery_dev)
  target_compile_options(${program} PRIVATE -O3)
  target_compile_definitions(${program} PRIVATE NDEBUG)
  set_target_properties(${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ..)
endforeach()
