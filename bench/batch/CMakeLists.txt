# SPDX-License-Identifier: Apache-2.0
# The programs that main.py runs beside the batch engines.
add_executable(joinery_bench_batch_generate EXCLUDE_FROM_ALL generate.cpp)
add_executable(joinery_bench_batch_traffic EXCLUDE_FROM_ALL traffic_job.cpp)
target_link_libraries(joinery_bench_batch_traffic PRIVATE
  joinery::asio joinery::simdjson joinery::zlib)

add_custom_target(joinery_bench_batch)
add_dependencies(joinery_bench_batch joinery_bench_flink_generate joinery_bench_flink_aggregate)
foreach(program joinery_bench_batch_generate joinery_bench_batch_traffic)
  target_link_libraries(${program} PRIVATE joinery::joinery joinery_dev)
  target_compile_options(${program} PRIVATE -O3)
  target_compile_definitions(${program} PRIVATE NDEBUG)
  add_dependencies(joinery_bench_batch ${program})
endforeach()
