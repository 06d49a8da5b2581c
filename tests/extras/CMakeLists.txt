# SPDX-License-Identifier: Apache-2.0
add_compile_options(-O0) # to optimise these tests takes longer than to run them

# What touches the machine: each header compiled alone, and one program for each test file, since
# each needs libraries of its own.

# joinery_extra(<name> <library>...): include/extras/[<folder>/]<name>.hpp and <name>_test.cpp, if
# there are such files, with the libraries that both need: `asio` for joinery::asio.
function(joinery_extra name)
  # A header that has moved into a folder has a namesake at its old path.
  get_property(headers GLOBAL PROPERTY JOINERY_HEADERS)
  list(FILTER headers INCLUDE REGEX "^extras/([^/]+/)?${name}[.]h(pp)?$")
  list(FILTER headers EXCLUDE REGEX "/detail/")
  set(test "${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.cpp")
  set_property(GLOBAL APPEND PROPERTY JOINERY_EXTRAS ${headers})
  set(libraries ${ARGN})
  list(TRANSFORM libraries PREPEND joinery_)
  list(JOIN joinery_adapters "|" adapters)
  list(TRANSFORM libraries REPLACE "^joinery_(${adapters})$" "joinery::\\1")
  joinery_missing(missing ${libraries})
  if(missing)
    message(STATUS "extras/${name} is not tested: it needs ${missing}, see scripts/setup")
    list(TRANSFORM headers PREPEND include/)
    set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT ${headers} "tests/extras/${name}_test.cpp")
    return()
  endif()
  if(headers)
    set(unit "${CMAKE_CURRENT_BINARY_DIR}/alone/${name}.cpp")
    list(JOIN headers ">\n#include <" includes)
    file(CONFIGURE OUTPUT "${unit}" CONTENT "#include <${includes}>\n#include <${includes}>\n")
    add_library(joinery_extras_${name}_alone OBJECT EXCLUDE_FROM_ALL "${unit}")
    target_link_libraries(joinery_extras_${name}_alone PRIVATE
      joinery::extras joinery_dev ${libraries})
    add_dependencies(joinery_extras_alone joinery_extras_${name}_alone)
  endif()
  if(EXISTS "${test}")
    set(program joinery_extras_${name}_test)
    add_executable(${program} "${test}")
    target_include_directories(${program} PRIVATE "${PROJECT_SOURCE_DIR}/tests")
    target_link_libraries(${program} PRIVATE joinery::extras joinery::testing
      joinery_test_main joinery_dev ${libraries} Threads::Threads)
    if(NOT name STREQUAL "shared_worker") # it has a sanitizer
      joinery_precompile(${program})
    endif()
    add_test(NAME extras.${name} COMMAND ${program})
    set_tests_properties(extras.${name} PROPERTIES LABELS extras TIMEOUT 300
      FAIL_REGULAR_EXPRESSION "test cases: +0 \\|")
  endif()
endfunction()

add_custom_target(joinery_extras_alone)
add_test(NAME headers.extras
  COMMAND "${CMAKE_COMMAND}" --build "${CMAKE_BINARY_DIR}" -j 2 --target joinery_extras_alone)
set_tests_properties(headers.extras PROPERTIES LABELS headers TIMEOUT 1200 RUN_SERIAL ON)

# One line each, in the order of the alphabet.
joinery_extra(access_log)
joinery_extra(advance)
joinery_extra(any_cipher)
joinery_extra(backup)
joinery_extra(circuit_breaker)
joinery_extra(component)
joinery_extra(csv)
joinery_extra(csv_options)
joinery_extra(curl_transport curl)
joinery_extra(describe)
joinery_extra(etcd_cells etcd)
joinery_extra(feed_pool)
joinery_extra(export_job)
joinery_extra(file_sink)
joinery_extra(files)
joinery_extra(folder)
joinery_extra(formats simdjson zlib)
joinery_extra(host asio)
joinery_extra(host_encryption asio sodium)
joinery_extra(host_parts)
joinery_extra(host_service asio)
joinery_extra(host_settings)
joinery_extra(http_server asio)
joinery_extra(job asio)
joinery_extra(job_interface)
joinery_extra(json_lines simdjson)
joinery_extra(kafka_broker kafka asio)
joinery_extra(kafka_sink kafka)
joinery_extra(kafka_source kafka)
joinery_extra(kafka_transaction kafka)
joinery_extra(keeper sqlite)
joinery_extra(key_value)
joinery_extra(live_sink)
joinery_extra(log_record)
joinery_extra(logs zlib)
joinery_extra(logs_job sqlite zlib)
joinery_extra(logs_options)
joinery_extra(nats_loss nats asio)
joinery_extra(nats_source nats)
joinery_extra(pool)
joinery_extra(postgres_cells postgres)
joinery_extra(postgres_operations postgres)
joinery_extra(postgres_sink postgres)
joinery_extra(process_message asio kafka kafka_cpp)
joinery_extra(retry)
joinery_extra(shards_tool asio)
joinery_extra(shared_node asio sodium)
joinery_extra(shared_replica asio)
joinery_extra(shared_worker asio)
joinery_extra(sink_error)
joinery_extra(sodium_cipher sodium)
joinery_extra(sodium_code sodium)
joinery_extra(sqlite_cells sqlite)
joinery_extra(sqlite_sink sqlite)
joinery_extra(status)
joinery_extra(status_hosts asio)
joinery_extra(status_page)
joinery_extra(step_refused)
joinery_extra(store_result)
joinery_extra(text_files zlib)
joinery_extra(tool)
joinery_extra(udp_port asio)
joinery_extra(update_handle)
joinery_extra(update_refused)
joinery_extra(zstd_compressor zstd)

foreach(adapter IN LISTS joinery_adapters)
  if(NOT joinery_${adapter}_FOUND)
    file(GLOB_RECURSE headers RELATIVE "${PROJECT_SOURCE_DIR}"
      "${PROJECT_SOURCE_DIR}/include/extras/${adapter}/*.hpp")
    set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT ${headers})
  endif()
endforeach()
if(NOT joinery_simdjson_FOUND)
  set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT tests/fuzz/formats.cpp)
endif()
if(NOT joinery_kafka_FOUND)
  set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT tests/extras/kafka_producer.hpp
    tests/extras/kafka_shared.hpp)
endif()

# A broker takes long to start, so all that need one are one program.
if(TARGET joinery_extras_kafka_broker_test)
  target_sources(joinery_extras_kafka_broker_test PRIVATE kafka_sink_broker_test.cpp)
  if(JOINERY_EXAMPLES AND joinery_kafka_cpp_FOUND)
    set(consumer joinery_example_11_existing_consumer)
    add_dependencies(joinery_extras_kafka_broker_test ${consumer})
    target_compile_definitions(joinery_extras_kafka_broker_test PRIVATE
      "JOINERY_EXISTING_CONSUMER=\"$<TARGET_FILE:${consumer}>\"")
  endif()
else()
  set_property(GLOBAL APPEND PROPERTY JOINERY_LEFT_OUT tests/extras/kafka_sink_broker_test.cpp
    tests/extras/kafka_consumers.hpp)
endif()

# On a busy machine they wait for their disks.
foreach(name etcd_cells kafka_broker postgres_cells postgres_operations postgres_sink
    sqlite_cells)
  if(TEST extras.${name})
    set_tests_properties(extras.${name} PROPERTIES TIMEOUT 900)
  endif()
endforeach()

# Threads share that one, so the thread sanitizer watches, where it runs.
if(TARGET joinery_extras_shared_worker_test AND NOT JOINERY_SANITIZE)
  include(CheckCXXSourceRuns)
  set(CMAKE_REQUIRED_FLAGS -fsanitize=thread)
  check_cxx_source_runs("int main() {}" JOINERY_HAS_THREAD_SANITIZER)
  unset(CMAKE_REQUIRED_FLAGS)
  if(JOINERY_HAS_THREAD_SANITIZER)
    target_compile_options(joinery_extras_shared_worker_test PRIVATE
      -fsanitize=thread $<$<CXX_COMPILER_ID:GNU>:-Wno-tsan>)
    target_link_options(joinery_extras_shared_worker_test PRIVATE -fsanitize=thread)
  endif()
endif()

add_subdirectory(runs)

# The page in a browser.
find_package(Python3 3.9 COMPONENTS Interpreter)
find_program(JOINERY_CHROMIUM NAMES chromium google-chrome)
mark_as_advanced(JOINERY_CHROMIUM)
if(NOT JOINERY_CHROMIUM)
  message(STATUS "extras/status_page is not tested: it needs chromium, see scripts/setup")
elseif(Python3_FOUND AND joinery_asio_FOUND AND JOINERY_EXAMPLES AND NOT JOINERY_SANITIZE)
  add_test(NAME extras.status_page COMMAND "${Python3_EXECUTABLE}" -B
    "${CMAKE_CURRENT_SOURCE_DIR}/status_page.py" "$<TARGET_FILE:joinery_example_10_word_count>"
    "${JOINERY_CHROMIUM}")
  set_tests_properties(extras.status_page PROPERTIES LABELS extras TIMEOUT 300 RUN_SERIAL ON)
endif()

if(Python3_FOUND AND joinery_asio_FOUND AND JOINERY_EXAMPLES)
  add_test(NAME extras.shards_tool COMMAND "${Python3_EXECUTABLE}" -B
    "${CMAKE_CURRENT_SOURCE_DIR}/shards_tool.py" "$<TARGET_FILE:joinery_example_15_shards>")
  set_tests_properties(extras.shards_tool PROPERTIES LABELS extras TIMEOUT 600
    ENVIRONMENT "SHARDS_MEMBER=$<$<TARGET_EXISTS:shards_member>:$<TARGET_FILE:shards_member>>")
endif()

# A header without a line here would not be tested.
get_property(headers GLOBAL PROPERTY JOINERY_HEADERS)
list(FILTER headers INCLUDE REGEX "^extras/")
list(FILTER headers EXCLUDE REGEX "/detail/")
get_property(tested GLOBAL PROPERTY JOINERY_EXTRAS)
list(REMOVE_ITEM headers ${tested})
if(headers)
  message(FATAL_ERROR "tests/extras/CMakeLists.txt has no line for ${headers}")
endif()
