# SPDX-License-Identifier: Apache-2.0
# The main job, see README.md. The target `cluster` is all that scripts/demo needs.

if(NOT joinery_zlib_FOUND)
  joinery_skip(cluster_demo "it needs zlib")
  return()
endif()

# The reference answer: it sees no header of the library.
add_executable(cluster_sequential sequential.cpp)
target_compile_features(cluster_sequential PRIVATE cxx_std_23)
target_include_directories(cluster_sequential SYSTEM PRIVATE "${JOINERY_ZLIB_INCLUDE_DIR}")
target_link_libraries(cluster_sequential PRIVATE "${JOINERY_ZLIB_LIBRARY}")

if(joinery_asio_FOUND)
  add_executable(cluster_worker worker.cpp)
  target_link_libraries(cluster_worker PRIVATE
    joinery::joinery joinery_dev joinery::asio joinery::zlib)
  joinery_use_compiled(cluster_worker host stream)

  add_executable(cluster_demo demo.cpp)
  target_link_libraries(cluster_demo PRIVATE joinery::joinery joinery_dev)

  add_custom_target(cluster DEPENDS cluster_worker cluster_demo cluster_sequential)

  set(tests "${CMAKE_CURRENT_SOURCE_DIR}/tests.sh")
  set(subjects small refusals)
  if(JOINERY_ALL_TESTS)
    list(APPEND subjects restore rescale notes one_file empty)
  endif()
  foreach(subject IN LISTS subjects)
    add_test(NAME cluster_demo_${subject}
             COMMAND bash "${tests}" ${subject} $<TARGET_FILE_DIR:cluster_demo>)
    set_tests_properties(cluster_demo_${subject} PROPERTIES
      LABELS "examples;cluster" TIMEOUT 300)
  endforeach()
else()
  joinery_skip(cluster_demo "it needs Asio")
endif()

if(JOINERY_TESTS)
  add_executable(cluster_tests text_test.cpp text_source_test.cpp)
  target_link_libraries(cluster_tests PRIVATE
    joinery::joinery joinery::testing joinery_test_main joinery_dev joinery::zlib)
  set_target_properties(cluster_tests PROPERTIES UNITY_BUILD ON)
  joinery_precompile(cluster_tests)
  add_test(NAME cluster_tests COMMAND cluster_tests)
  set_tests_properties(cluster_tests PROPERTIES LABELS "examples;cluster" TIMEOUT 60)
endif()

# A second store, where SQLite is installed (libsqlite3-dev).
if(joinery_sqlite_FOUND)
  add_executable(cluster_sqlite_store sqlite_store.cpp)
  target_link_libraries(cluster_sqlite_store PRIVATE
    joinery::joinery joinery::testing joinery_dev joinery::sqlite)
  joinery_use_compiled(cluster_sqlite_store)
  set(place "${CMAKE_CURRENT_BINARY_DIR}/sqlite_store")
  add_test(NAME cluster_sqlite_store COMMAND "${CMAKE_COMMAND}" -E env bash -c
    "rm -rf '${place}' && mkdir '${place}' && '$<TARGET_FILE:cluster_sqlite_store>' '${place}' 200")
  set_tests_properties(cluster_sqlite_store PROPERTIES LABELS "examples;cluster" TIMEOUT 600)
else()
  joinery_skip(cluster_sqlite_store "it needs SQLite")
endif()
