# SPDX-License-Identifier: Apache-2.0
include(units.cmake)

# joinery_extra(<unit> <name> <library>... [QUICK] [CI] [THREADS] [OPTIMISED]
#               [ONLY <part>] [WITH <file>...] [PAGE <page>])
# The test extras.<name>, of <folder>/<name>_test.cpp in the program joinery_extras_<unit>. A library
# is `zlib` for joinery::zlib. The test is in the JOINERY_TEST_PART `all`, and in `generated` if the
# file has generated cases.
#   QUICK      also without JOINERY_ALL_TESTS
#   CI         under ASan in CI, even with ONLY, with a server's client, or in the unit `jobs`
#   THREADS    also in `threads`, for ThreadSanitizer
#   OPTIMISED  also in `generated`
#   ONLY       in that part, instead of under sanitizers
#   WITH       further files, whose cases share a server with the first
#   PAGE       the file includes the C++ blocks of this page
function(joinery_extra unit name)
  cmake_parse_arguments(PARSE_ARGV 2 arg "QUICK;CI;THREADS;OPTIMISED" "ONLY;PAGE" "WITH")
  file(GLOB_RECURSE file ${name}_test.cpp)
  file(GLOB_RECURSE files RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" ${name}_test.cpp ${arg_WITH})
  set(listed ${listed} ${files} PARENT_SCOPE)

  list(TRANSFORM arg_UNPARSED_ARGUMENTS PREPEND joinery:: OUTPUT_VARIABLE libraries)
  list(TRANSFORM libraries REPLACE "::kafka_cpp" "_kafka_cpp")
  joinery_missing(missing joinery::asio ${libraries})
  if(missing)
    joinery_leave_out(${files})
  endif()

  set(parts ${arg_ONLY})
  if(JOINERY_CI)
    set(parts)
    set(clients "etcd|kafka|nats|postgres|redis|s3")
    if(arg_CI OR NOT (arg_ONLY OR libraries MATCHES "${clients}" OR unit STREQUAL "jobs"))
      set(parts all)
    endif()
  elseif(NOT arg_ONLY OR NOT JOINERY_SANITIZE)
    list(APPEND parts all)
  endif()
  if(arg_THREADS)
    list(APPEND parts threads)
  endif()
  joinery_has_generated_cases(is_generated "${file}")
  if(is_generated OR arg_OPTIMISED)
    list(APPEND parts generated)
  endif()
  if(NOT JOINERY_TEST_PART IN_LIST parts OR NOT (JOINERY_ALL_TESTS OR arg_QUICK))
    return()
  elseif(missing)
    joinery_skip(extras.${name} "it needs ${missing}")
    return()
  elseif(NOT JOINERY_TEST_PART STREQUAL "all") # the other parts are one unit each
    set(unit ${JOINERY_TEST_PART})
  elseif(NOT JOINERY_ALL_TESTS)
    set(unit quick)
  endif()

  list(JOIN files ",*/" filter)
  if(arg_PAGE)
    cmake_path(GET arg_PAGE STEM examples)
    string(APPEND filter ",*/${examples}_examples.inc")
  endif()
  joinery_unit_file(extras.${name} joinery_extras_${unit} "${files}" "*/${filter}" ${libraries})
  joinery_check_cases(extras.${name} "${file}")
  if(arg_PAGE)
    joinery_examples_of(${examples} ${arg_PAGE} joinery_extras_${unit})
  endif()
endfunction()

# joinery_leave_out(<file>...): clang-tidy cannot read these, for lack of a library.
function(joinery_leave_out)
  list(TRANSFORM ARGN PREPEND tests/extras/ OUTPUT_VARIABLE files)
  set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT ${files})
endfunction()

joinery_extra(runtime backend_of postgres s3 sqlite)
joinery_extra(runtime backup)
joinery_extra(runtime cache THREADS)
joinery_extra(runtime consumer sqlite zlib THREADS)
joinery_extra(runtime consumer_bad_records zlib)
joinery_extra(runtime consumer_changes)
joinery_extra(runtime consumer_driver)
joinery_extra(runtime consumer_joins)
joinery_extra(runtime consumer_operations sqlite THREADS)
joinery_extra(runtime consumer_outliers zlib)
joinery_extra(runtime consumer_rules)
joinery_extra(runtime consumer_queries sqlite THREADS)
joinery_extra(runtime consumer_schedules)
joinery_extra(runtime consumer_seek sqlite zlib)
joinery_extra(runtime consumer_sources)
joinery_extra(runtime consumer_time)
joinery_extra(runtime consumer_topics sqlite zlib)
joinery_extra(runtime consumer_windows)
joinery_extra(runtime encrypted_set sodium zstd)
joinery_extra(runtime encryption sodium sqlite zstd)
joinery_extra(runtime export_job)
joinery_extra(runtime feed_pool THREADS)
joinery_extra(runtime folder QUICK THREADS)
joinery_extra(runtime host QUICK)
joinery_extra(runtime host_calls)
joinery_extra(runtime host_encryption sodium)
joinery_extra(runtime host_farewell)
joinery_extra(runtime host_overrides)
joinery_extra(runtime host_service THREADS)
joinery_extra(runtime http_server)
joinery_extra(runtime mechanisms THREADS)
joinery_extra(runtime rocksdb_state rocksdb sodium sqlite zstd)
joinery_extra(runtime shared_checkpointer sqlite THREADS)
joinery_extra(runtime shared_copies THREADS)
joinery_extra(runtime shared_keys THREADS)
joinery_extra(runtime shared_node sodium THREADS)
joinery_extra(runtime shared_replica THREADS)
joinery_extra(runtime sodium_cipher sodium OPTIMISED)
joinery_extra(runtime sodium_code sodium)
joinery_extra(runtime status)
joinery_extra(runtime status_hosts)
joinery_extra(runtime tool)

joinery_extra(jobs encodings zlib CI)
joinery_extra(jobs field_scan simdjson)
joinery_extra(jobs file_sink THREADS)
joinery_extra(jobs files QUICK THREADS)
joinery_extra(jobs formats simdjson zlib CI)
joinery_extra(jobs job THREADS)
joinery_extra(jobs job_archive postgres s3 THREADS)
joinery_extra(jobs kafka_broker kafka sqlite
  WITH kafka_consumer_test.cpp kafka_pushed_source_test.cpp kafka_seek_test.cpp
    kafka_sink_broker_test.cpp kafka_sink_sharing_test.cpp kafka_slow_test.cpp)
joinery_extra(jobs kafka_failover kafka) # it runs the job of kafka_broker_test.cpp
joinery_extra(jobs kafka_lost_marker kafka)
joinery_extra(jobs kafka_source kafka THREADS)
joinery_extra(jobs locate_zone cctz)
joinery_extra(jobs logs zlib)
joinery_extra(jobs logs_blocks simdjson zlib)
joinery_extra(jobs logs_identity zlib)
joinery_extra(jobs logs_job sqlite zlib)
joinery_extra(jobs logs_patterns zlib)
joinery_extra(jobs logs_writers zlib)
joinery_extra(jobs nats_loss nats)
joinery_extra(jobs nats_reconnect nats)
joinery_extra(jobs nats_source nats THREADS)
joinery_extra(jobs postgres_sink postgres CI)
joinery_extra(jobs process_message kafka kafka_cpp)
joinery_extra(jobs server_logs simdjson)
joinery_extra(jobs shared_worker THREADS)
joinery_extra(jobs sqlite_sink sqlite CI)
joinery_extra(jobs text_files zlib THREADS)

joinery_extra(stores adapters cctz curl etcd kafka nats postgres redis rocksdb s3 sodium sqlite
  zstd CI ONLY generated)
joinery_extra(stores curl_transport curl)
joinery_extra(stores etcd_lock_store etcd)
joinery_extra(stores lease_renewer sqlite THREADS)
joinery_extra(stores key_value)
joinery_extra(stores lost_disks s3 sqlite ONLY programs)
joinery_extra(stores pool THREADS)
joinery_extra(stores pool_postgres postgres)
joinery_extra(stores postgres postgres)
joinery_extra(stores postgres_lock_store postgres CI)
joinery_extra(stores postgres_operations postgres)
joinery_extra(stores records)
joinery_extra(stores records_churn)
joinery_extra(stores records_servers postgres redis s3 sqlite)
joinery_extra(stores redis redis)
joinery_extra(stores redlock redis THREADS)
joinery_extra(stores s3 s3)
joinery_extra(stores s3_credentials s3)
joinery_extra(stores s3_requests s3)
joinery_extra(stores sharing curl sodium sqlite zlib zstd THREADS)
joinery_extra(stores slow_links curl etcd postgres redis)
joinery_extra(stores sqlite sqlite)
joinery_extra(stores sqlite_lock_store sqlite)
joinery_extra(stores store_operations curl postgres sodium sqlite THREADS
  PAGE docs/extras/monitor.md)
joinery_extra(stores tracer curl THREADS)
joinery_extra(stores work_queue postgres redis)
joinery_extra(stores zstd_compressor zstd)

joinery_extra(resolver udp_port) # it replaces getaddrinfo for its whole program

file(GLOB_RECURSE unlisted CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" *_test.cpp)
list(REMOVE_ITEM unlisted ${listed})
if(unlisted)
  message(FATAL_ERROR "tests/extras/CMakeLists.txt has no line for ${unlisted}")
endif()

if(NOT joinery_s3_FOUND)
  joinery_leave_out(stores/diskless.hpp s3/s3_server.hpp runs/s3_tool.cpp)
endif()
if(NOT joinery_redis_FOUND)
  joinery_leave_out(redis/redis_server.hpp)
endif()
if(NOT joinery_kafka_FOUND)
  joinery_leave_out(kafka/kafka_consumers.hpp kafka/kafka_outboxes.hpp kafka/kafka_producer.hpp
    kafka/kafka_shared.hpp)
endif()

if(TARGET joinery_extras_threads AND joinery_kafka_FOUND)
  target_sources(joinery_extras_threads PRIVATE c11_threads.cpp)
  set_source_files_properties(c11_threads.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endif()

# These begin first, so that nothing waits for them in the end.
foreach(name adapters etcd_lock_store kafka_broker kafka_failover lost_disks postgres_lock_store
    postgres_operations redis sqlite_lock_store work_queue)
  if(TEST extras.${name})
    set_tests_properties(extras.${name} PROPERTIES COST 100)
  endif()
endforeach()

# A broker takes long to start, so its test also runs the example that needs one.
if(TARGET joinery_extras_jobs AND NOT JOINERY_CI AND joinery_kafka_FOUND AND joinery_kafka_cpp_FOUND)
  set(consumer joinery_example_11_existing_consumer)
  if(NOT JOINERY_EXAMPLES)
    add_executable(${consumer} "${PROJECT_SOURCE_DIR}/examples/11_existing_consumer.cpp")
    target_link_libraries(${consumer} PRIVATE
      joinery::asio joinery::kafka joinery_kafka_cpp joinery_dev)
    joinery_precompile(${consumer})
  endif()
  add_dependencies(joinery_extras_jobs ${consumer})
  set(path "$<PATH:RELATIVE_PATH,$<TARGET_FILE:${consumer}>,${PROJECT_SOURCE_DIR}>")
  target_compile_definitions(joinery_extras_jobs PRIVATE "JOINERY_EXISTING_CONSUMER=\"${path}\"")
endif()

# The rest runs examples as processes. They are paced by the clock, which sanitizers slow.
if(JOINERY_SANITIZE OR NOT JOINERY_ALL_TESTS OR NOT JOINERY_TEST_PART MATCHES "^(all|programs)$")
  return()
endif()
add_subdirectory(runs)
if(NOT JOINERY_EXAMPLES OR JOINERY_CI)
  return()
endif()

set(live "$<$<TARGET_EXISTS:joinery_live_windows>:$<TARGET_FILE:joinery_live_windows>>")
set(member "$<$<TARGET_EXISTS:shards_member>:$<TARGET_FILE:shards_member>>")
set_property(TEST extras.lost_disks APPEND PROPERTY
  ENVIRONMENT "LIVE_WINDOWS=${live}" "SHARDS_MEMBER=${member}")

find_package(Python3 3.15 COMPONENTS Interpreter)
find_program(JOINERY_CHROMIUM NAMES chromium google-chrome)
mark_as_advanced(JOINERY_CHROMIUM)
if(JOINERY_CHROMIUM AND Python3_FOUND AND joinery_asio_FOUND AND joinery_zlib_FOUND)
  add_test(NAME extras.status_page COMMAND "${Python3_EXECUTABLE}" -B
    "${CMAKE_CURRENT_SOURCE_DIR}/runtime/status_page.py"
    "$<TARGET_FILE:joinery_example_10_word_count>"
    "${JOINERY_CHROMIUM}")
  set_tests_properties(extras.status_page PROPERTIES LABELS extras TIMEOUT 300 PROCESSORS 3)
else()
  joinery_skip(extras.status_page "it needs chromium, Python, Asio and zlib")
endif()

if(Python3_FOUND AND joinery_asio_FOUND)
  add_test(NAME extras.shards_tool COMMAND "${Python3_EXECUTABLE}" -B
    "${CMAKE_CURRENT_SOURCE_DIR}/tools/shards_tool.py"
    "$<TARGET_FILE:joinery_example_15_shards>")
  set_tests_properties(extras.shards_tool PROPERTIES LABELS extras TIMEOUT 600
    ENVIRONMENT "SHARDS_MEMBER=$<TARGET_FILE:shards_member>")
else()
  joinery_skip(extras.shards_tool "it needs Python and Asio")
endif()
