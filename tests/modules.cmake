# SPDX-License-Identifier: Apache-2.0
# The tests of the modules of include/. <module>/<name> is the file <name>_test.cpp in the module's
# folder or in one of its subfolders.

set(JOINERY_TEST_FILTER "." CACHE STRING
  "Builds only the tests of modules that match this expression, such as crdt/or_set")

# To optimise these takes longer than to run them, so they are in the part `programs`.
set(unoptimised "^(crdt/(planted_|element_types|mixed_programs)|merkle/planted)")
# Sanitizers find no more in these generated cases than in what they use, and would slow them most.
string(CONCAT unsanitized "^(testing/exhaustive|stream/exhaustive|merkle/reconciler"
  "|crdt/(hyperloglog|or_set_columns)|gossip/(placement|scenarios_members|never_at_rest)"
  "|gossip/matrix_scenes|stream/worker$)")
# These take longest to compile, and need JOINERY_ALL_TESTS.
set(costly "planted|laws_nested|element_types|mixed_programs")
include(quick.cmake)
include(ci.cmake)
# These begin first, so that nothing waits for them in the end.
string(CONCAT longest "^(stream/(worker|gossiped)|merkle/random_sessions|testing/exhaustive_causal"
  "|gossip/(scenarios_members|scenarios_data|replica_runs)|crdt/planted_causal_bugs"
  "|shards/schedules)$")

# The files of a module instantiate much the same, which takes longer than all the rest, so they are
# compiled as one unit. For that each has a namespace of its own. A file whose path matches one of
# these patterns goes into the first such unit instead.
set(units planted elements plain searches jobs sync sets)
set(files_of_planted "^crdt/.*/planted_")
set(files_of_elements "^crdt/.*/(element_types|mixed_programs)")
string(CONCAT files_of_plain "^crdt/(counters/|rich/|sequences/"
  # only one unit may include scarce_memory.hpp
  "|.*/(allocations|exceptions|ordered_chunks|scattered|undo_history)_test"
  "|.*_(counters|logs|registers?|sequences|text|text_model|non_causal)_test)")
set(files_of_searches "/exhaustive|^merkle/(random_sessions|reconciler)")
set(files_of_jobs "^stream/(live|worker)/")
set(files_of_sync "^gossip/sync/")
set(files_of_sets "^gossip/set/")

if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
  set(options_of_planted -O0)
endif()
# Searches are optimised more than most tests are, so that they end. Sampled ones are shorter.
if(JOINERY_CASES_DIVISOR EQUAL 1)
  set(options_of_searches -O2 -DJOINERY_SEARCH_DEPTH=$<IF:$<CONFIG:Release>,6,5>)
else()
  list(REMOVE_ITEM units searches)
endif()

# joinery_is_built(<variable> <test> <file>): whether this build has the test.
function(joinery_is_built variable test file)
  joinery_has_generated_cases(is_generated "${file}")
  set(${variable} TRUE)
  if(NOT test MATCHES "${JOINERY_TEST_FILTER}"
      OR (NOT JOINERY_ALL_TESTS AND test MATCHES "${costly}")
      OR (JOINERY_TEST_PART STREQUAL "generated" AND NOT is_generated)
      OR (JOINERY_TEST_PART STREQUAL "programs" AND NOT test MATCHES "${unoptimised}")
      OR ((JOINERY_SANITIZE OR JOINERY_CI) AND test MATCHES "${unoptimised}")
      OR (JOINERY_SANITIZE AND is_generated AND test MATCHES "${unsanitized}"))
    set(${variable} FALSE)
  elseif(JOINERY_CI AND is_generated)
    joinery_is_built_in_ci(${variable} ${test})
  endif()
  return(PROPAGATE ${variable})
endfunction()

# joinery_add_to_unit(<module> <file>): the first file of a unit or a program creates it.
function(joinery_add_to_unit module file)
  set(program joinery_${module}_tests)
  if(NOT TARGET ${program})
    add_executable(${program})
    target_link_libraries(${program} PRIVATE joinery_test_main)
  endif()
  foreach(unit IN LISTS units ITEMS unit)
    set(objects joinery_${module}_${unit})
    set(options ${options_of_${unit}})
    if(file MATCHES "${files_of_${unit}}")
      break()
    endif()
  endforeach()
  if(NOT TARGET ${objects})
    add_library(${objects} OBJECT)
    set_target_properties(${objects} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
    target_compile_options(${objects} PRIVATE ${options})
    target_include_directories(${objects} PRIVATE "${CMAKE_CURRENT_SOURCE_DIR}")
    target_link_libraries(${objects} PRIVATE joinery::testing doctest::doctest)
    joinery_precompile(${objects})
    target_link_libraries(${program} PRIVATE ${objects})
  endif()
  target_sources(${objects} PRIVATE "${file}")
endfunction()

# One program per module, one test per source file.
foreach(module gossip crdt stream shards testing coordination merkle storage wire containers)
  set(patterns ${module}/*_test.cpp)
  if(module MATCHES "crdt|gossip|stream") # these have a subfolder for each subject
    list(APPEND patterns ${module}/*/*_test.cpp)
  endif()
  file(GLOB files CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" ${patterns})
  set(unknown ${quick_tests_of_${module}})
  foreach(file IN LISTS files)
    string(REGEX REPLACE "^.*/(.*)_test.cpp$" "\\1" name "${file}")
    list(REMOVE_ITEM unknown ${name})
    joinery_is_built(is_built ${module}/${name} "${file}")
    if(is_built AND (JOINERY_SLOW_TESTS OR name IN_LIST quick_tests_of_${module}))
      joinery_add_to_unit(${module} "${file}")
      joinery_file_test(${module}.${name} joinery_${module}_tests "${file}")
      if("${module}/${name}" MATCHES "${longest}")
        set_tests_properties(${module}.${name} PROPERTIES COST 100)
      endif()
      if(JOINERY_CI)
        joinery_size_in_ci(${module} ${name})
      endif()
    endif()
  endforeach()
  if(unknown)
    message(FATAL_ERROR "tests/quick.cmake names what tests/${module} does not have: ${unknown}")
  endif()
endforeach()

# Simulations spend most of their time in the engine. Its optimised code comes first, so that the
# linker prefers it to the unoptimised copies of its inline functions.
if(JOINERY_SANITIZE MATCHES "address" AND TARGET joinery_gossip_tests)
  target_compile_options(joinery_compiled_gossip PRIVATE -O1 ${joinery_ci_ubsan})
  foreach(program joinery_gossip_tests joinery_shards_tests joinery_stream_tests)
    if(TARGET ${program})
      target_link_options(${program} BEFORE PRIVATE $<TARGET_OBJECTS:joinery_compiled_gossip>)
    endif()
  endforeach()
endif()

if(JOINERY_SANITIZE AND TEST crdt.bounded_history)
  # Its frames are so large that most of the time went into frames on the heap.
  set_tests_properties(crdt.bounded_history PROPERTIES
    ENVIRONMENT ASAN_OPTIONS=detect_stack_use_after_return=0)
endif()

if(JOINERY_TEST_PART STREQUAL "programs" OR NOT JOINERY_SLOW_TESTS)
  return()
endif()

find_library(JOINERY_LZ4_LIBRARY lz4)
find_path(JOINERY_LZ4_INCLUDE lz4hc.h)
if(JOINERY_LZ4_LIBRARY AND JOINERY_LZ4_INCLUDE)
  add_executable(joinery_lz4_tests gossip/datagram/interop/lz4_test.cpp)
  target_include_directories(joinery_lz4_tests SYSTEM PRIVATE "${JOINERY_LZ4_INCLUDE}")
  target_link_libraries(joinery_lz4_tests PRIVATE
    joinery::testing joinery_test_main "${JOINERY_LZ4_LIBRARY}")
  joinery_file_test(gossip.lz4 joinery_lz4_tests gossip/datagram/interop/lz4_test.cpp)
else()
  joinery_skip(gossip.lz4 "it needs liblz4")
endif()

# The same bytes whatever flags a program is compiled with.
function(joinery_bytes_with name)
  add_executable(joinery_bytes_${name} wire/flags/bytes_test.cpp)
  target_link_libraries(joinery_bytes_${name} PRIVATE joinery::crdt joinery_dev)
  target_compile_options(joinery_bytes_${name} PRIVATE ${ARGN})
  add_test(NAME wire.flags_${name} COMMAND joinery_bytes_${name})
  set_tests_properties(wire.flags_${name} PROPERTIES LABELS wire)
endfunction()
joinery_bytes_with(extensions -std=gnu++23)
joinery_bytes_with(unsigned_char -funsigned-char)
if(JOINERY_ALL_TESTS AND NOT JOINERY_SANITIZE) # optimised
  joinery_bytes_with(fast -O3 -ffast-math -DXXH_FORCE_MEMORY_ACCESS=2)
  add_executable(joinery_typed_memory wire/flags/typed_memory_test.cpp)
  target_link_libraries(joinery_typed_memory PRIVATE joinery::wire joinery_test_main joinery_dev)
  target_compile_options(joinery_typed_memory PRIVATE -O3 -DXXH_FORCE_MEMORY_ACCESS=2)
  add_test(NAME wire.typed_memory COMMAND joinery_typed_memory)
  set_tests_properties(wire.typed_memory PROPERTIES LABELS wire)
endif()
