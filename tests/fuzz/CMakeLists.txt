# SPDX-License-Identifier: Apache-2.0
# What fails when memory runs out, with every compiler.
add_executable(joinery_memory_tests memory_test.cpp growth_test.cpp peer_memory_test.cpp
  channel_memory_test.cpp memory.cpp)
if(JOINERY_ALL_TESTS) # these take longest to compile
  target_sources(joinery_memory_tests PRIVATE merge_memory_test.cpp stream_memory_test.cpp
    multiples_test.cpp)
endif()
set_target_properties(joinery_memory_tests PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
set_source_files_properties(memory_test.cpp growth_test.cpp peer_memory_test.cpp
  channel_memory_test.cpp PROPERTIES UNITY_GROUP memory)
set_source_files_properties(merge_memory_test.cpp stream_memory_test.cpp multiples_test.cpp
  PROPERTIES UNITY_GROUP merge_memory)
target_link_libraries(joinery_memory_tests PRIVATE
  joinery::joinery joinery::testing joinery_test_main joinery_dev)
joinery_precompile(joinery_memory_tests)
add_test(NAME fuzz.memory COMMAND joinery_memory_tests)
set_tests_properties(fuzz.memory PROPERTIES LABELS fuzz TIMEOUT 1200)

if(NOT JOINERY_FUZZ)
  return()
endif()
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  message(FATAL_ERROR "JOINERY_FUZZ needs clang: libFuzzer is its own")
endif()

# The tests run each target for a moment, from its seeds and its kept corpus; scripts/test --fuzz
# runs them for longer.
set(JOINERY_FUZZ_SECONDS 4 CACHE STRING "Seconds that the tests spend on each fuzz target")

add_executable(joinery_fuzz_seeds seeds.cpp memory.cpp)
target_link_libraries(joinery_fuzz_seeds PRIVATE
  joinery_golden joinery::testing joinery_dev)
set(seeds "${CMAKE_CURRENT_BINARY_DIR}/seeds")
add_test(NAME fuzz.seeds COMMAND joinery_fuzz_seeds "${seeds}")
set_tests_properties(fuzz.seeds PROPERTIES LABELS fuzz FIXTURES_SETUP fuzz_seeds)

add_library(joinery_fuzz INTERFACE)
target_sources(joinery_fuzz INTERFACE "${CMAKE_CURRENT_SOURCE_DIR}/memory.cpp")
target_compile_options(joinery_fuzz INTERFACE -fsanitize=fuzzer-no-link)
target_link_options(joinery_fuzz INTERFACE -fsanitize=fuzzer)
target_link_libraries(joinery_fuzz INTERFACE joinery::joinery joinery::testing joinery_dev)

# joinery_fuzz_target(<name> <source> [<definition>]): corpus/<name> is kept, seeds/<name> is made.
function(joinery_fuzz_target name source)
  set(kept "${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name}")
  set(program joinery_fuzz_${name})
  add_executable(${program} ${source})
  target_compile_definitions(${program} PRIVATE ${ARGN})
  target_link_libraries(${program} PRIVATE joinery_fuzz)
  set_property(GLOBAL APPEND PROPERTY JOINERY_FUZZ_TARGETS ${name})
  if(NOT IS_DIRECTORY "${kept}")
    set(kept)
  endif()
  set(found "${CMAKE_CURRENT_BINARY_DIR}/found/${name}")
  file(MAKE_DIRECTORY "${found}")
  add_test(NAME fuzz.${name} COMMAND ${program} -seed=1 -runs=100000 -timeout=60
    -max_total_time=${JOINERY_FUZZ_SECONDS} -max_len=4096 -print_final_stats=0
    -artifact_prefix=${found}/failed- "${seeds}/${name}" ${kept})
  set_tests_properties(fuzz.${name} PROPERTIES LABELS fuzz TIMEOUT 600
    FIXTURES_REQUIRED fuzz_seeds)
endfunction()

foreach(family wire counters sets maps registers causal logs sequences stream gossip)
  joinery_fuzz_target(${family} decode.cpp JOINERY_FUZZ_FAMILY=${family}_family)
  target_link_libraries(joinery_fuzz_${family} PRIVATE joinery_golden)
endforeach()
foreach(name receive repair files members recovery cuts live trace backup sinks channel
    shard_node job_archive)
  joinery_fuzz_target(${name} ${name}.cpp)
endforeach()
if(joinery_simdjson_FOUND)
  joinery_fuzz_target(formats formats.cpp)
  target_link_libraries(joinery_fuzz_formats PRIVATE joinery::simdjson)
endif()
joinery_fuzz_target(aggregate aggregate.cpp)
if(joinery_sodium_FOUND)
  joinery_fuzz_target(store_operations store_operations.cpp)
  target_link_libraries(joinery_fuzz_store_operations PRIVATE joinery::sodium)
endif()
if(joinery_sodium_FOUND AND joinery_zstd_FOUND)
  joinery_fuzz_target(at_rest at_rest.cpp)
  target_link_libraries(joinery_fuzz_at_rest PRIVATE joinery::sodium joinery::zstd)
endif()
if(joinery_zlib_FOUND)
  joinery_fuzz_target(text_files text_files.cpp)
  target_link_libraries(joinery_fuzz_text_files PRIVATE joinery::zlib)
  joinery_fuzz_target(log_reader log_reader.cpp)
  target_link_libraries(joinery_fuzz_log_reader PRIVATE joinery::zlib)
endif()

get_property(targets GLOBAL PROPERTY JOINERY_FUZZ_TARGETS)
list(TRANSFORM targets PREPEND joinery_fuzz_ OUTPUT_VARIABLE programs)
add_custom_target(joinery_fuzz_all DEPENDS joinery_fuzz_seeds ${programs})
list(JOIN targets "\n" lines)
file(WRITE "${CMAKE_CURRENT_BINARY_DIR}/targets.txt" "${lines}\n")
