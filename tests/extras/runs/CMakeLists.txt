# SPDX-License-Identifier: Apache-2.0
# Real processes that are killed, stopped and started again: a few runs of each kind. runs.py takes
# any number of them.
if(NOT joinery_kafka_cpp_FOUND)
  set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT
    "examples/11_existing_consumer.cpp" "tests/extras/runs/kafka_tool.cpp"
    "tests/extras/runs/kafka_topic.cpp")
endif()
if(NOT joinery_nats_FOUND)
  set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT
    "examples/demos/broker/demo.cpp" "examples/demos/broker/publisher.hpp" "examples/demos/broker/worker.cpp")
endif()
if(NOT joinery_nats_FOUND OR NOT joinery_sqlite_FOUND)
  set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT "tests/extras/runs/nats_word_count.cpp")
endif()
joinery_missing(missing_for_live joinery::sodium
  joinery::asio joinery::kafka joinery::postgres joinery::s3 joinery::sqlite joinery::zlib)
if(missing_for_live)
  set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT "tests/extras/runs/live_windows.cpp")
endif()
joinery_missing(missing_for_consumer
  joinery::asio joinery::kafka joinery::postgres joinery::sqlite joinery::zlib)
if(missing_for_consumer)
  set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT
    "examples/25_sessions.cpp" "tests/extras/runs/consumer_worker.cpp")
endif()

if(NOT JOINERY_EXAMPLES)
  return()
endif()
find_package(Python3 3.15 COMPONENTS Interpreter)
if(NOT Python3_FOUND OR NOT joinery_asio_FOUND)
  joinery_skip(extras.runs "it needs Python and Asio")
  return()
endif()

# joinery_processor_run(<store>): the faults of scripts/demo --checkpoints.
function(joinery_processor_run store)
  set(test extras.runs_processor_${store})
  if(LINUX AND joinery_sqlite_FOUND AND joinery_${store}_FOUND)
    add_test(NAME ${test} COMMAND "${Python3_EXECUTABLE}" -B
      "${CMAKE_CURRENT_SOURCE_DIR}/processor.py" ${store} "$<TARGET_FILE:processor>"
      "$<$<STREQUAL:${store},s3>:$<TARGET_FILE:joinery_s3_tool>>")
    set_tests_properties(${test} PROPERTIES
      LABELS "extras;cluster" TIMEOUT 600 SKIP_RETURN_CODE 77)
  else()
    joinery_skip(${test} "it needs Linux, SQLite and joinery::${store}")
  endif()
endfunction()

joinery_processor_run(sqlite)
if(JOINERY_CI)
  return()
endif()

# One run in a hundred takes minutes where syncs are slow, so they are no part of the usual tests.
option(JOINERY_RUNS "Among the tests: real processes under random faults" OFF)
if(NOT JOINERY_RUNS)
  set(on_demand EXCLUDE_FROM_ALL)
endif()
function(joinery_runs kind)
  if(NOT JOINERY_RUNS)
    return()
  endif()
  add_test(NAME extras.runs_${kind} COMMAND "${Python3_EXECUTABLE}" -B
    "${CMAKE_CURRENT_SOURCE_DIR}/runs.py" --runs 3 ${kind} ${ARGN})
  set_tests_properties(extras.runs_${kind} PROPERTIES LABELS "extras;cluster" TIMEOUT 900)
endfunction()

joinery_runs(files "$<TARGET_FILE:joinery_example_10_word_count>")

if(joinery_kafka_cpp_FOUND)
  add_executable(joinery_kafka_topic ${on_demand} kafka_topic.cpp)
  target_link_libraries(joinery_kafka_topic PRIVATE doctest::doctest joinery_dev joinery::kafka)
  target_compile_features(joinery_kafka_topic PRIVATE cxx_std_23)
  add_executable(joinery_kafka_tool kafka_tool.cpp)
  target_link_libraries(joinery_kafka_tool PRIVATE joinery::extras doctest::doctest joinery_dev
    joinery::kafka joinery::compiled)
  target_include_directories(joinery_kafka_tool PRIVATE "${PROJECT_SOURCE_DIR}/tests")
  target_compile_options(joinery_kafka_tool PRIVATE -O0)
  joinery_runs(kafka "$<TARGET_FILE:joinery_example_11_existing_consumer>"
    "$<TARGET_FILE:joinery_kafka_topic>")
elseif(JOINERY_RUNS)
  joinery_skip(extras.runs_kafka "it needs librdkafka++")
endif()

find_program(JOINERY_NATS_SERVER nats-server PATHS /usr/sbin)
mark_as_advanced(JOINERY_NATS_SERVER)
if(JOINERY_NATS_SERVER AND joinery_nats_FOUND AND joinery_sqlite_FOUND AND joinery_zlib_FOUND)
  add_executable(joinery_nats_word_count ${on_demand} nats_word_count.cpp)
  target_link_libraries(joinery_nats_word_count PRIVATE joinery::joinery joinery::extras
    doctest::doctest joinery_dev joinery::asio joinery::nats joinery::sqlite joinery::zlib)
  target_link_libraries(joinery_nats_word_count PRIVATE joinery::compiled)
  joinery_runs(nats "$<TARGET_FILE:joinery_nats_word_count>" "${JOINERY_NATS_SERVER}")
elseif(JOINERY_RUNS)
  joinery_skip(extras.runs_nats "it needs nats-server, libnats, SQLite and zlib")
endif()

# These are short, and always among the tests.
add_executable(joinery_killed_writer killed_writer.cpp)
target_link_libraries(joinery_killed_writer PRIVATE joinery::asio)
joinery_precompile(joinery_killed_writer)
add_test(NAME extras.runs_killed_writer COMMAND joinery_killed_writer 5)
set_tests_properties(extras.runs_killed_writer PROPERTIES LABELS "extras;cluster" TIMEOUT 900)

if(joinery_s3_FOUND)
  add_executable(joinery_s3_tool s3_tool.cpp)
  target_link_libraries(joinery_s3_tool PRIVATE joinery::s3 joinery_dev)
endif()
joinery_processor_run(postgres)
joinery_processor_run(s3)

if(LINUX AND NOT missing_for_consumer AND TARGET joinery_kafka_tool
    AND Python3_VERSION VERSION_GREATER_EQUAL 3.10)
  add_executable(joinery_consumer_worker consumer_worker.cpp)
  target_link_libraries(joinery_consumer_worker PRIVATE joinery::joinery joinery::asio
    joinery::kafka joinery::postgres joinery::sqlite joinery::zlib)
  joinery_precompile(joinery_consumer_worker)
  add_test(NAME extras.runs_consumer COMMAND "${Python3_EXECUTABLE}" -B
    "${CMAKE_CURRENT_SOURCE_DIR}/consumer.py" "$<TARGET_FILE:joinery_consumer_worker>"
    "$<TARGET_FILE:joinery_kafka_tool>" --topics)
  set_tests_properties(extras.runs_consumer PROPERTIES
    LABELS "extras;cluster" TIMEOUT 900 SKIP_RETURN_CODE 77)
else()
  joinery_skip(extras.runs_consumer
    "it needs Linux, Python 3.15 and the libraries of consumer_worker.cpp")
endif()

if(NOT missing_for_live AND Python3_VERSION VERSION_GREATER_EQUAL 3.10)
  add_executable(joinery_live_windows live_windows.cpp)
  target_link_libraries(joinery_live_windows PRIVATE joinery::joinery joinery_dev joinery::sodium
    joinery::asio joinery::kafka joinery::postgres joinery::s3 joinery::sqlite joinery::zlib)
  joinery_precompile(joinery_live_windows)
  set(runs "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/runs.py" --parallel 2)
  add_test(NAME extras.runs_live_logs
    COMMAND ${runs} --runs 2 live_logs "$<TARGET_FILE:joinery_live_windows>")
  set_tests_properties(extras.runs_live_logs PROPERTIES LABELS "extras;cluster" TIMEOUT 900)
  add_test(NAME extras.runs_exit
    COMMAND "${Python3_EXECUTABLE}" -B "${CMAKE_CURRENT_SOURCE_DIR}/runs_exit.py")
  set_tests_properties(extras.runs_exit PROPERTIES LABELS extras TIMEOUT 60)
  add_test(NAME extras.runs_job_backup COMMAND "${Python3_EXECUTABLE}" -B
    "${CMAKE_CURRENT_SOURCE_DIR}/job_backup.py" "$<TARGET_FILE:joinery_live_windows>")
  set_tests_properties(extras.runs_job_backup PROPERTIES LABELS "extras;cluster" TIMEOUT 900)
  if(TARGET joinery_kafka_tool)
    add_test(NAME extras.runs_live_kafka COMMAND ${runs} live_kafka
      "$<TARGET_FILE:joinery_live_windows>" "$<TARGET_FILE:joinery_kafka_tool>")
    set_tests_properties(extras.runs_live_kafka PROPERTIES
      LABELS "extras;cluster" TIMEOUT 900 SKIP_RETURN_CODE 77)
  else()
    joinery_skip(extras.runs_live_kafka "it needs librdkafka++")
  endif()
else()
  joinery_skip(extras.runs_live "it needs Python 3.15 and the libraries of live_windows.cpp")
endif()
