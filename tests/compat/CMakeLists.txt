# SPDX-License-Identifier: Apache-2.0
# See README.md.
function(joinery_compat_test name program)
  add_executable(${program} ${ARGN})
  target_compile_options(${program} PRIVATE -O0)
  target_link_libraries(${program} PRIVATE joinery::joinery joinery_test_main joinery_dev)
  set_target_properties(${program} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
  joinery_precompile(${program})
  add_test(NAME compat.${name} COMMAND ${program})
  set_tests_properties(compat.${name} PROPERTIES LABELS compat TIMEOUT 300)
endfunction()

joinery_compat_test(stored joinery_compat_tests stored_test.cpp)

if(NOT JOINERY_ALL_TESTS)
  return()
endif()

if(joinery_asio_FOUND AND joinery_sqlite_FOUND)
  joinery_compat_test(folders joinery_compat_folders documents_test.cpp folders_test.cpp)
  target_link_libraries(joinery_compat_folders PRIVATE
    joinery::asio joinery::sqlite joinery::testing)
endif()
if(TARGET joinery_compat_folders AND joinery_sodium_FOUND AND joinery_zlib_FOUND
    AND joinery_zstd_FOUND)
  set(codecs joinery::sodium joinery::zlib joinery::zstd)
  target_sources(joinery_compat_folders PRIVATE
    clusters_test.cpp consumers_test.cpp processors_test.cpp services_test.cpp
    totals_test.cpp waits_test.cpp)
  target_link_libraries(joinery_compat_folders PRIVATE ${codecs})
  target_compile_definitions(joinery_compat_folders PRIVATE JOINERY_HAS_CODEC)

  # Needed once for each release. The tests call the same writers in each run.
  add_executable(joinery_compat_write EXCLUDE_FROM_ALL write.cpp)
  target_link_libraries(joinery_compat_write PRIVATE
    joinery::joinery joinery::asio joinery::sqlite ${codecs} joinery_dev)
  joinery_precompile(joinery_compat_write)
else()
  joinery_skip(compat.services "it needs Asio, SQLite, libsodium, zlib and zstd")
  set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT tests/compat/services.hpp
    tests/compat/services_test.cpp tests/compat/write.cpp tests/compat/write_services.hpp
    tests/compat/clusters.hpp tests/compat/clusters_test.cpp
    tests/compat/write_clusters.hpp tests/compat/processors.hpp tests/compat/processors_test.cpp
    tests/compat/write_processors.hpp tests/compat/consumers.hpp tests/compat/consumers_test.cpp
    tests/compat/write_consumers.hpp tests/compat/totals.hpp tests/compat/totals_test.cpp
    tests/compat/write_totals.hpp tests/compat/waits.hpp tests/compat/waits_test.cpp
    tests/compat/write_waits.hpp)
endif()

if(JOINERY_CI)
  return()
endif()

# One application in three versions, and a cluster of them.
set(programs)
foreach(version 1 2 3)
  add_executable(joinery_compat_node_${version} node.cpp)
  target_compile_definitions(joinery_compat_node_${version} PRIVATE VERSION=${version})
  target_link_libraries(joinery_compat_node_${version} PRIVATE joinery::gossip joinery_dev)
  joinery_precompile(joinery_compat_node_${version})
  list(APPEND programs "$<TARGET_FILE:joinery_compat_node_${version}>")
endforeach()
set_source_files_properties(node.cpp PROPERTIES COMPILE_OPTIONS -O0)

find_package(Python3 3.15 COMPONENTS Interpreter)
if(Python3_FOUND)
  foreach(case field_added_or_removed content_member_added_or_removed content_member_retyped
      element_member_added element_that_holds_unknown_members alternative_added_or_integer_widened
      enumerator_added initialiser_changed rollback_refused field_retyped quiet_at_rest random)
    add_test(NAME compat.${case} COMMAND "${Python3_EXECUTABLE}" -B
      "${CMAKE_CURRENT_SOURCE_DIR}/versions.py" ${programs} ${case})
    set_tests_properties(compat.${case} PROPERTIES LABELS compat TIMEOUT 300)
  endforeach()
endif()

# Example 27 beside that of release 0.8, if the checkout has its history.
set(release "${CMAKE_CURRENT_BINARY_DIR}/0.8")
if(NOT EXISTS "${release}")
  execute_process(COMMAND git archive "--output=${release}.tar" 3d164b33
    include examples/27_offline_list.cpp
    WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}" RESULT_VARIABLE failed ERROR_QUIET)
  if(NOT failed)
    file(ARCHIVE_EXTRACT INPUT "${release}.tar" DESTINATION "${release}")
  endif()
endif()
if(Python3_FOUND AND joinery_httplib_FOUND AND JOINERY_EXAMPLES AND EXISTS "${release}")
  add_executable(joinery_offline_list_0_8 "${release}/examples/27_offline_list.cpp")
  target_include_directories(joinery_offline_list_0_8 BEFORE PRIVATE "${release}/include")
  target_compile_options(joinery_offline_list_0_8 PRIVATE -O0 -g0)
  target_link_libraries(joinery_offline_list_0_8 PRIVATE joinery::gossip joinery_httplib)
  set_target_properties(joinery_offline_list_0_8 PROPERTIES EXPORT_COMPILE_COMMANDS OFF)
  add_test(NAME compat.offline_list COMMAND "${Python3_EXECUTABLE}" -B
    "${CMAKE_CURRENT_SOURCE_DIR}/offline_list.py" $<TARGET_FILE:joinery_example_27_offline_list>
    $<TARGET_FILE:joinery_offline_list_0_8>)
  set_tests_properties(compat.offline_list PROPERTIES LABELS compat TIMEOUT 300)
elseif(JOINERY_EXAMPLES)
  joinery_skip(compat.offline_list "it needs Python, cpp-httplib and the git history")
endif()
