# SPDX-License-Identifier: Apache-2.0
# The benchmarks still compile, with all their optional rows. No code is generated.
find_package(benchmark QUIET)
list(TRANSFORM joinery_adapters PREPEND joinery:: OUTPUT_VARIABLE adapters)
joinery_missing(missing ${adapters})
if(missing OR NOT benchmark_FOUND)
  joinery_skip(headers.bench "it needs Google Benchmark and the libraries of all adapters")
  return()
endif()

file(GLOB_RECURSE sources CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/bench/*.cpp")
set_source_files_properties(${sources} PROPERTIES COMPILE_OPTIONS -fsyntax-only)
add_library(joinery_bench_syntax OBJECT EXCLUDE_FROM_ALL ${sources})
target_link_libraries(joinery_bench_syntax PRIVATE
  joinery::testing ${adapters} benchmark::benchmark doctest::doctest)
# The cores are instantiated once, in the precompiled header.
target_precompile_headers(joinery_bench_syntax PRIVATE
  "${PROJECT_SOURCE_DIR}/tests/precompiled.hpp" <compiled.ipp> <benchmark/benchmark.h>)

list(TRANSFORM joinery_adapters PREPEND HAS_joinery_ OUTPUT_VARIABLE definitions)
foreach(path BACKLOG_PROGRAM JOINERY_VALKEY KAFKA_TOOL NATS_SERVER_PROGRAM NEXMARK_PROGRAM)
  list(APPEND definitions "${path}=\"\"")
endforeach()
target_compile_definitions(joinery_bench_syntax PRIVATE JOINERY_COMPILED NDEBUG ${definitions})

add_test(NAME headers.bench
  COMMAND "${CMAKE_COMMAND}" --build "${CMAKE_BINARY_DIR}" --target joinery_bench_syntax)
set_tests_properties(headers.bench PROPERTIES RUN_SERIAL ON)
