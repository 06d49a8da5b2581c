# SPDX-License-Identifier: Apache-2.0
# What fails when memory runs out, with every compiler.
set(names memory growth peer_memory channel_memory stored_memory set_memory)
if(JOINERY_ALL_TESTS) # these take longest to compile
  list(APPEND names merge_memory stream_memory multiples key_copies)
endif()
add_executable(joinery_memory_tests memory.cpp)
set_target_properties(joinery_memory_tests PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
target_link_libraries(joinery_memory_tests PRIVATE joinery::testing joinery_test_main)
joinery_precompile(joinery_memory_tests)
set_source_files_properties(memory.cpp PROPERTIES SKIP_PRECOMPILE_HEADERS ON)
foreach(name IN LISTS names)
  joinery_has_generated_cases(is_generated ${name}_test.cpp)
  if(is_generated OR NOT JOINERY_TEST_PART STREQUAL "generated")
    target_sources(joinery_memory_tests PRIVATE ${name}_test.cpp)
    set_source_files_properties(${name}_test.cpp PROPERTIES UNITY_GROUP memory)
    joinery_file_test(fuzz.${name} joinery_memory_tests ${name}_test.cpp)
  endif()
endforeach()

if(NOT JOINERY_FUZZ)
  return()
endif()
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  message(FATAL_ERROR "JOINERY_FUZZ needs clang: libFuzzer is its own")
endif()

# The tests run each target for a moment, from its seeds and its kept corpus; scripts/test --fuzz
# runs them for longer.
set(JOINERY_FUZZ_SECONDS 4 CACHE STRING "Seconds that the tests spend on each fuzz target")
if(JOINERY_CI) # libFuzzer runs all seeds and the whole corpus, whatever the time limit
  set(JOINERY_FUZZ_SECONDS 1)
endif()
option(JOINERY_FUZZ_CORES "Compile the cores anew, so that libFuzzer sees their branches" ON)

add_executable(joinery_fuzz_seeds seeds.cpp memory.cpp)
target_link_libraries(joinery_fuzz_seeds PRIVATE joinery_golden joinery::testing)
joinery_precompile(joinery_fuzz_seeds)
set(seeds "${CMAKE_CURRENT_BINARY_DIR}/seeds")
add_test(NAME fuzz.seeds COMMAND joinery_fuzz_seeds "${seeds}")
set_tests_properties(fuzz.seeds PROPERTIES LABELS fuzz FIXTURES_SETUP fuzz_seeds)

add_library(joinery_fuzz_main OBJECT main.cpp memory.cpp)
target_link_libraries(joinery_fuzz_main PUBLIC joinery::joinery joinery::testing joinery_dev)
target_compile_options(joinery_fuzz_main PUBLIC ${joinery_ci_ubsan})
add_custom_target(joinery_fuzz_all DEPENDS joinery_fuzz_seeds)

# Targets that use the same code share a program and a unit.
set(programs decoders engines)
if(NOT JOINERY_CI)
  list(APPEND programs streams stores)
endif()
foreach(program IN LISTS programs)
  set(program joinery_fuzz_${program})
  add_executable(${program})
  set_target_properties(${program} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
  target_compile_options(${program} PRIVATE -fsanitize=fuzzer-no-link)
  target_link_options(${program} PRIVATE -fsanitize=fuzzer)
  target_link_libraries(${program} PRIVATE joinery_fuzz_main)
  if(NOT JOINERY_FUZZ_CORES)
    target_link_libraries(${program} PRIVATE joinery::compiled)
  endif()
  add_dependencies(joinery_fuzz_all ${program})
endforeach()
file(WRITE "${CMAKE_CURRENT_BINARY_DIR}/targets.txt" "")

# joinery_fuzz_test(<program> <name>): corpus/<name> is kept, seeds/<name> is made. The script
# joinery_fuzz_<name> runs the target with libFuzzer's arguments.
function(joinery_fuzz_test program name)
  set(script "${CMAKE_CURRENT_BINARY_DIR}/joinery_fuzz_${name}")
  file(GENERATE OUTPUT "${script}"
    CONTENT "#!/bin/sh
export JOINERY_FUZZ_TARGET=${name} ${environment_of_${name}}
exec \"$<TARGET_FILE:joinery_fuzz_${program}>\" \"$@\"\n"
    FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE)
  file(APPEND "${CMAKE_CURRENT_BINARY_DIR}/targets.txt" "${name}\n")
  set(kept "${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name}")
  if(NOT IS_DIRECTORY "${kept}")
    set(kept)
  endif()
  set(found "${CMAKE_CURRENT_BINARY_DIR}/found/${name}")
  file(MAKE_DIRECTORY "${found}")
  add_test(NAME fuzz.${name} COMMAND "${script}" -seed=1 -runs=100000 -timeout=60
    -max_total_time=${JOINERY_FUZZ_SECONDS} -max_len=4096 -print_final_stats=0
    -artifact_prefix=${found}/failed- "${seeds}/${name}" ${kept})
  set_tests_properties(fuzz.${name} PROPERTIES LABELS fuzz TIMEOUT 600 PROCESSORS 2
    FIXTURES_REQUIRED fuzz_seeds)
endfunction()

# joinery_fuzz_target(<program> <name> <library>...): the target of <name>.cpp.
function(joinery_fuzz_target program name)
  joinery_missing(missing ${ARGN})
  if(missing)
    joinery_skip(fuzz.${name} "it needs ${missing}")
    return()
  endif()
  target_sources(joinery_fuzz_${program} PRIVATE ${name}.cpp)
  target_link_libraries(joinery_fuzz_${program} PRIVATE ${ARGN})
  joinery_fuzz_test(${program} ${name})
endfunction()

target_sources(joinery_fuzz_decoders PRIVATE decode.cpp)
target_link_libraries(joinery_fuzz_decoders PRIVATE joinery_golden)
foreach(family wire counters sets maps registers causal logs sequences stream gossip)
  joinery_fuzz_test(decoders ${family})
endforeach()
joinery_fuzz_target(decoders brief)
joinery_fuzz_target(decoders ordered_tree)
joinery_fuzz_target(decoders rich_text)

foreach(name receive repair transfer sweep files members recovery trace channel shard_node
    checkpointer journal compression bundle stored_document set_folder)
  joinery_fuzz_target(engines ${name})
endforeach()

target_sources(joinery_fuzz_engines PRIVATE sync.cpp)
joinery_fuzz_test(engines sync_server)
joinery_fuzz_test(engines sync_client)
joinery_fuzz_target(engines set_link)

if(JOINERY_CI)
  return()
endif()

foreach(name cuts live aggregate sinks job_archive)
  joinery_fuzz_target(streams ${name})
endforeach()

joinery_fuzz_target(stores backup)
joinery_fuzz_target(stores store_operations joinery::sodium)
joinery_fuzz_target(stores at_rest joinery::sodium joinery::zstd)
joinery_fuzz_target(stores text_files joinery::zlib)
joinery_fuzz_target(stores log_reader joinery::zlib)
# With frames on the heap, most of the time goes into collecting them after each exception.
set(environment_of_formats [[ASAN_OPTIONS="detect_stack_use_after_return=0:$ASAN_OPTIONS"]])
joinery_fuzz_target(stores formats joinery::simdjson)
set(environment_of_log_blocks "${environment_of_formats}")
joinery_fuzz_target(stores log_blocks joinery::simdjson joinery::zlib)
