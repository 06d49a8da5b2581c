# SPDX-License-Identifier: Apache-2.0
# See README.md.
add_executable(joinery_compat_write write.cpp)
target_link_libraries(joinery_compat_write PRIVATE joinery::joinery joinery_dev)
add_executable(joinery_compat_tests stored_test.cpp)
target_compile_definitions(joinery_compat_tests PRIVATE
  "JOINERY_STORED_FOLDER=\"${CMAKE_CURRENT_SOURCE_DIR}/stored\"")
target_link_libraries(joinery_compat_tests PRIVATE
  joinery::joinery joinery_test_main joinery_dev)
joinery_precompile(joinery_compat_tests)
set_source_files_properties(write.cpp stored_test.cpp PROPERTIES COMPILE_OPTIONS -O0)

set(today "${CMAKE_CURRENT_BINARY_DIR}/today")
add_test(NAME compat.write COMMAND joinery_compat_write "${today}")
add_test(NAME compat.stored COMMAND joinery_compat_tests)
set_tests_properties(compat.write PROPERTIES LABELS compat FIXTURES_SETUP compat_today)
set_tests_properties(compat.stored PROPERTIES LABELS compat FIXTURES_REQUIRED compat_today
  ENVIRONMENT "JOINERY_STORED_TODAY=${today}")

if(NOT JOINERY_ALL_TESTS)
  return()
endif()

if(joinery_asio_FOUND AND joinery_sqlite_FOUND)
  add_executable(joinery_compat_write_folders write_folders.cpp)
  add_executable(joinery_compat_folders folders_test.cpp)
  foreach(program joinery_compat_write_folders joinery_compat_folders)
    target_link_libraries(${program} PRIVATE joinery::asio joinery::sqlite joinery_dev)
    target_compile_options(${program} PRIVATE -O0)
  endforeach()
  target_compile_definitions(joinery_compat_folders PRIVATE
    "JOINERY_STORED_FOLDER=\"${CMAKE_CURRENT_SOURCE_DIR}/stored\"")
  target_link_libraries(joinery_compat_folders PRIVATE joinery::testing joinery_test_main)
  if(joinery_sodium_FOUND AND joinery_zstd_FOUND)
    target_link_libraries(joinery_compat_folders PRIVATE joinery::sodium joinery::zstd)
    target_compile_definitions(joinery_compat_folders PRIVATE JOINERY_HAS_CODEC)
  endif()
  joinery_precompile(joinery_compat_folders)
  add_test(NAME compat.write_folders COMMAND joinery_compat_write_folders "${today}")
  add_test(NAME compat.folders COMMAND joinery_compat_folders)
  set_tests_properties(compat.write_folders PROPERTIES LABELS compat TIMEOUT 300
    FIXTURES_SETUP compat_folders)
  set_tests_properties(compat.folders PROPERTIES LABELS compat TIMEOUT 300
    FIXTURES_REQUIRED compat_folders ENVIRONMENT "JOINERY_STORED_TODAY=${today}")
endif()

# One application in three versions, and a cluster of them.
set(programs)
foreach(version 1 2 3)
  add_executable(joinery_compat_node_${version} node.cpp)
  target_compile_definitions(joinery_compat_node_${version} PRIVATE VERSION=${version})
  target_link_libraries(joinery_compat_node_${version} PRIVATE joinery::gossip joinery_dev)
  list(APPEND programs "$<TARGET_FILE:joinery_compat_node_${version}>")
endforeach()
set_source_files_properties(node.cpp PROPERTIES COMPILE_OPTIONS -O0)

find_package(Python3 3.9 COMPONENTS Interpreter)
if(Python3_FOUND)
  foreach(case field_added_or_removed content_member_added_or_removed content_member_retyped
      element_member_added element_that_holds_unknown_members alternative_added_or_integer_widened
      enumerator_added initialiser_changed rollback_refused field_retyped quiet_at_rest random)
    add_test(NAME compat.${case} COMMAND "${Python3_EXECUTABLE}" -B
      "${CMAKE_CURRENT_SOURCE_DIR}/versions.py" ${programs} ${case})
    set_tests_properties(compat.${case} PROPERTIES LABELS compat TIMEOUT 300)
  endforeach()
endif()
