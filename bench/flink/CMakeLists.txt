# SPDX-License-Identifier: Apache-2.0
# The programs that main.py runs beside Flink.
add_custom_target(joinery_bench_flink)

# flink_program(NAME SOURCE [LIBRARY...])
function(flink_program name source)
  set(target joinery_bench_flink_${name})
  add_executable(${target} EXCLUDE_FROM_ALL ${source})
  target_link_libraries(${target} PRIVATE joinery::joinery joinery_dev ${ARGN})
  target_compile_options(${target} PRIVATE -O3)
  target_compile_definitions(${target} PRIVATE NDEBUG)
  add_dependencies(joinery_bench_flink ${target})
endfunction()

flink_program(generate generate.cpp)
flink_program(plain plain.cpp)
flink_program(aggregate aggregate_job.cpp joinery::asio joinery::zlib)
flink_program(nexmark nexmark_job.cpp joinery::asio joinery::zlib)
flink_program(nexmark_events nexmark_events.cpp)

joinery_add_job(joinery_bench_flink_inside EXCLUDE_FROM_ALL inside_job.cpp)
target_link_libraries(joinery_bench_flink_inside PRIVATE joinery_dev)
target_compile_options(joinery_bench_flink_inside PRIVATE -O3)
target_compile_definitions(joinery_bench_flink_inside PRIVATE NDEBUG)
add_dependencies(joinery_bench_flink joinery_bench_flink_inside)
