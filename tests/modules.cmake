# SPDX-License-Identifier: Apache-2.0
# The tests of the modules of include/. <module>/<name> is the file <name>_test.cpp in the module's
# folder or in one of its subfolders.

# Laws, searches and random runs. Their number of cases is what counts, so they are optimised.
string(CONCAT generated "^(crdt/(laws_|causality|composites|equal_keys|event_log|hyperloglog"
  "|merge_encoded|or_set_columns|traps_causal|bounded_history)"
  "|merkle/(random_sessions|reconciler)|testing/(exhaustive|nemesis)"
  "|gossip/(simulation|replica_runs|scenarios_|membership|nemesis|relay|placement|channel)"
  "|stream/(laws|exhaustive|crash|worker|outage|archive_disk)"
  "|coordination/lock_search)")
# To optimise these takes longer than to run them.
set(unoptimised "^(crdt/(planted_|element_types|mixed_programs)|merkle/planted)")
# Sanitizers find no more in these than in what they use, and would slow them most.
string(CONCAT unsanitized "${unoptimised}|^(testing/exhaustive|stream/exhaustive|merkle/reconciler"
  "|crdt/(hyperloglog|or_set_columns)|gossip/(placement|scenarios_members)|stream/worker$)")

# These begin first, so that nothing waits for them in the end.
string(CONCAT longest "^(stream.worker|merkle.random_sessions|testing.exhaustive_causal"
  "|gossip.(scenarios_members|scenarios_data|replica_runs)|crdt.planted_causal_bugs)$")

# One program per module, one test per source file: a failure names the file, and files run side by
# side. A file whose filter finds no test case fails.
foreach(module containers wire crdt merkle storage gossip stream coordination shards testing)
  set(patterns ${module}/*_test.cpp)
  if(module MATCHES "crdt|gossip") # these have a subfolder for each subject
    list(APPEND patterns ${module}/*/*_test.cpp)
  endif()
  file(GLOB files CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" ${patterns})
  set(tests "")
  foreach(file IN LISTS files)
    string(REGEX REPLACE "^.*/(.*)_test.cpp$" "${module}/\\1" test "${file}")
    if(DEFINED file_of_${test})
      message(FATAL_ERROR "tests/${file} and tests/${file_of_${test}} need different names")
    endif()
    set(file_of_${test} "${file}")
    list(APPEND tests "${test}")
  endforeach()
  if(JOINERY_TEST_PART STREQUAL "generated")
    list(FILTER tests INCLUDE REGEX "${generated}")
  elseif(JOINERY_TEST_PART STREQUAL "programs")
    list(FILTER tests INCLUDE REGEX "${unoptimised}")
  endif()
  if(JOINERY_SANITIZE)
    list(FILTER tests EXCLUDE REGEX "${unsanitized}")
  endif()
  if(NOT JOINERY_ALL_TESTS)
    list(FILTER tests EXCLUDE REGEX "planted|laws_nested|element_types|mixed_programs")
  endif()
  if(NOT tests)
    continue()
  endif()
  set(program joinery_${module}_tests)
  add_executable(${program})
  target_include_directories(${program} PRIVATE "${CMAKE_CURRENT_SOURCE_DIR}")
  target_link_libraries(${program} PRIVATE
    joinery::joinery joinery::testing joinery_test_main joinery_dev)
  set_target_properties(${program} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  target_precompile_headers(${program} REUSE_FROM joinery_precompiled)
  foreach(test IN LISTS tests)
    cmake_path(GET test FILENAME name)
    target_sources(${program} PRIVATE ${file_of_${test}})
    add_test(NAME ${module}.${name} COMMAND ${program} "--source-file=*/${file_of_${test}}")
    set_tests_properties(${module}.${name} PROPERTIES LABELS "${module}"
      TIMEOUT ${JOINERY_TEST_TIMEOUT} FAIL_REGULAR_EXPRESSION "test cases: +0 \\|")
    if("${module}.${name}" MATCHES "${longest}")
      set_tests_properties(${module}.${name} PROPERTIES COST 100)
    endif()
  endforeach()
endforeach()

# joinery_together(<group> <test>...): files that are compiled as one, because they instantiate much
# the same, which takes longer than all the rest. For that a file has a namespace of its own.
function(joinery_together group)
  foreach(test IN LISTS ARGN)
    set_source_files_properties(${file_of_${test}} PROPERTIES UNITY_GROUP ${group})
  endforeach()
endfunction()

joinery_together(wire wire/cereal wire/codec wire/error wire/fields wire/hash wire/mac wire/reader
  wire/schema wire/structs wire/versions wire/writer)
joinery_together(plain crdt/bounded_counter crdt/bounded_history crdt/causal_context
  crdt/causal_counter crdt/counter_columns crdt/event_log crdt/g_counter crdt/hybrid_clock
  crdt/hyperloglog crdt/kept_fields crdt/laws_counters crdt/laws_logs crdt/laws_signed_counters
  crdt/laws_choosing_registers crdt/laws_registers crdt/lww_map crdt/lww_register crdt/max_register
  crdt/min_register crdt/mv_register crdt/pn_counter crdt/replica_id crdt/traps_contexts
  crdt/traps_counters crdt/traps_non_causal crdt/traps_registers crdt/two_p_set crdt/version_vector
  crdt/sketches crdt/versions crdt/voted_register)
joinery_together(sets crdt/causality crdt/composites crdt/element_index crdt/equal_keys crdt/g_map
  crdt/g_set crdt/laws_maps crdt/laws_sets crdt/many_replicas crdt/merge_encoded crdt/or_set
  crdt/or_set_columns crdt/renamed crdt/rw_set crdt/struct crdt/traps_bytes crdt/traps_identity
  crdt/traps_maps crdt/traps_sets crdt/trust)
joinery_together(causal crdt/cancelled crdt/dw_flag crdt/ew_flag crdt/footprint
  crdt/laws_causal crdt/laws_nested crdt/laws_or_map crdt/limits crdt/merge_reporting crdt/or_map
  crdt/expiring_map crdt/laws_expiring
  crdt/printing crdt/ranges crdt/row_map crdt/traps_causal crdt/tree)
joinery_together(sequences crdt/json crdt/laws_sequences crdt/laws_text_model crdt/text
  crdt/traps_text)
joinery_together(memory crdt/exceptions crdt/ordered_chunks crdt/scattered crdt/text_memory)
joinery_together(planted crdt/planted_bugs crdt/planted_causal_bugs crdt/planted_log_bugs
  crdt/planted_non_causal_bugs crdt/planted_set_bugs crdt/planted_sketch_bugs)
joinery_together(merkle merkle/chunks merkle/golden merkle/hostile merkle/index
  merkle/random_sessions merkle/reconciler)
joinery_together(engine gossip/announcement gossip/blob gossip/engine gossip/event gossip/exactness
  gossip/history_gap gossip/hostile gossip/joining gossip/limits gossip/mixed_schema gossip/mixture
  gossip/names gossip/nemesis gossip/peers gossip/repair gossip/repair_lag gossip/repairing
  gossip/scenarios_data gossip/seal gossip/session gossip/settings gossip/simulation gossip/telling
  gossip/trust gossip/trust_model gossip/liar gossip/update_cost gossip/updates
  gossip/hosts gossip/leaving gossip/secrets gossip/steady_writer gossip/application)
joinery_together(parts gossip/asking gossip/claims gossip/counting gossip/detector gossip/fetching
  gossip/journal gossip/log_file gossip/membership gossip/message gossip/news gossip/placement
  gossip/prometheus gossip/pulls gossip/relay gossip/replica gossip/replica_runs gossip/restart
  gossip/reusing gossip/roster gossip/scenarios_members gossip/send_queue gossip/tickets
  gossip/parts gossip/versions)
joinery_together(shop gossip/caught_up gossip/replica_messages)
joinery_together(checkpoints stream/aggregate
  stream/archive stream/archive_disk stream/byte_image stream/checkpoint
  stream/crash stream/directory_store stream/forged stream/frontier stream/gossiped stream/laws
  stream/many_members stream/mixed_schema stream/offset_filter stream/open_epochs stream/outage
  stream/overlap stream/partitioned stream/reset stream/source_keyed stream/transfer
  stream/many_keys stream/windowed stream/message)
joinery_together(workers stream/worker stream/worker_bytes stream/worker_disk stream/worker_runs)
joinery_together(live stream/job_archive stream/live_bytes stream/live_runs stream/live_scenarios)
joinery_together(coordination coordination/barrier coordination/checkers coordination/claims
  coordination/election coordination/lock coordination/lock_search coordination/once
  coordination/etcd_parsers coordination/failures)
file(GLOB shard_tests RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" shards/*_test.cpp)
list(TRANSFORM shard_tests REPLACE "_test.cpp$" "")
joinery_together(shards ${shard_tests})
joinery_together(searches testing/exhaustive testing/exhaustive_causal testing/exhaustive_more
  testing/exhaustive_planted)
joinery_together(simulations testing/nemesis testing/network testing/source_suite)

# joinery_options(<test> <option>...)
function(joinery_options test)
  set_source_files_properties(${file_of_${test}}
    PROPERTIES COMPILE_OPTIONS "${ARGN}" SKIP_PRECOMPILE_HEADERS ON)
endfunction()

# That a planted bug is found needs no optimising, which takes longer than to find it.
if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
  foreach(which bugs causal_bugs log_bugs non_causal_bugs set_bugs sketch_bugs)
    joinery_options(crdt/planted_${which} -O0)
  endforeach()
endif()

# Searches are optimised more than most tests are, so that they end; where cases are sampled they are
# shorter instead.
set(searches testing/exhaustive testing/exhaustive_causal testing/exhaustive_more
  testing/exhaustive_planted stream/exhaustive)
if(JOINERY_TEST_PART STREQUAL "programs")
  return()
endif()
if(JOINERY_CASES_DIVISOR GREATER 1)
  target_compile_definitions(joinery_testing_tests PRIVATE JOINERY_SEARCH_DEPTH=4)
  joinery_options(stream/exhaustive -O1)
else()
  target_compile_definitions(joinery_testing_tests PRIVATE
    JOINERY_SEARCH_DEPTH=$<IF:$<CONFIG:Release>,6,5>)
  foreach(search IN LISTS searches)
    joinery_options(${search} -O2)
  endforeach()
endif()

if(JOINERY_SANITIZE)
  # Its frames are so large that most of the time went into frames on the heap.
  set_tests_properties(crdt.bounded_history PROPERTIES
    ENVIRONMENT ASAN_OPTIONS=detect_stack_use_after_return=0)
elseif(JOINERY_CASES_DIVISOR EQUAL 1)
  joinery_options(merkle/random_sessions -O2)
endif()

# The same bytes whatever flags a program is compiled with.
function(joinery_bytes_with name)
  add_executable(joinery_bytes_${name} wire/flags/bytes_test.cpp)
  target_link_libraries(joinery_bytes_${name} PRIVATE joinery::crdt joinery_dev)
  target_compile_options(joinery_bytes_${name} PRIVATE ${ARGN})
  add_test(NAME wire.flags_${name} COMMAND joinery_bytes_${name})
  set_tests_properties(wire.flags_${name} PROPERTIES LABELS wire)
endfunction()
joinery_bytes_with(extensions -std=gnu++20)
joinery_bytes_with(unsigned_char -funsigned-char)
if(JOINERY_ALL_TESTS AND NOT JOINERY_SANITIZE) # optimised
  joinery_bytes_with(fast -O3 -ffast-math -DXXH_FORCE_MEMORY_ACCESS=2)
  add_executable(joinery_typed_memory wire/flags/typed_memory_test.cpp)
  target_link_libraries(joinery_typed_memory PRIVATE joinery::wire joinery_test_main joinery_dev)
  target_compile_options(joinery_typed_memory PRIVATE -O3 -DXXH_FORCE_MEMORY_ACCESS=2)
  add_test(NAME wire.typed_memory COMMAND joinery_typed_memory)
  set_tests_properties(wire.typed_memory PROPERTIES LABELS wire)
endif()
